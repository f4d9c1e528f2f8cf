import { sha3_256 } from '@noble/hashes/sha3.js';
import { concat } from 'uint8arrays/concat';
import { ADDRESS_NETWORKS, SERVICES, type MessageOf } from '../../../protocols/bitcoin/messages.ts';
import { decodeAddresses } from '../../../protocols/gossip/addresses.ts';
import { atomically, type Database } from '../../common/storage/database.ts';
import type { BitcoinAddress } from './transport.ts';

/** One source fills only so much of the book, so that a single peer cannot make it name only its friends. */
const MAX_PER_SOURCE = 100;
const MAX_ADDRESSES = 5_000;
const WANTED_SERVICES = SERVICES.witness | SERVICES.network;
const ADDRESS_BYTES: Readonly<Record<number, number>> = {
  [ADDRESS_NETWORKS.ipv4]: 4,
  [ADDRESS_NETWORKS.ipv6]: 16,
  [ADDRESS_NETWORKS.torV3]: 32,
};

export const addressText = ({ host, port }: BitcoinAddress): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;

/** Addresses of one group are likely to have one owner: a /16 of IPv4, a /32 of IPv6, and all of Tor. */
export function groupOf(host: string): string {
  if (host.endsWith('.onion')) return 'onion';
  if (host.includes(':')) return host.split(':', 2).join(':');
  return /^[\d.]+$/.test(host) ? host.split('.', 2).join('.') : host;
}

/** An address, and whether the node there is said to serve compact filters. */
export interface NamedAddress extends BitcoinAddress {
  readonly hasFilters: boolean;
}

/** Returns the full nodes that a message `addrv2` names (BIP 155), except those with one of `forkServices`. */
export function addressesIn({ addresses }: MessageOf<'addrv2'>, forkServices = 0n): NamedAddress[] {
  return addresses.flatMap(({ services, network, address, port }) => {
    if ((services & (WANTED_SERVICES | forkServices)) !== WANTED_SERVICES || ADDRESS_BYTES[network] !== address.length)
      return [];
    const host = network === ADDRESS_NETWORKS.torV3 ? onionBytes(address) : address;
    // BOLT 7 gives these three networks the same numbers.
    const decoded = decodeAddresses(concat([Uint8Array.of(network), host, Uint8Array.of(port >> 8, port & 0xff)]));
    return decoded.addresses.map((each) => ({ ...each, hasFilters: (services & SERVICES.compactFilters) !== 0n }));
  });
}

/** An onion address is the key, a checksum and the version (BIP 155, Appendix B). */
function onionBytes(key: Uint8Array): Uint8Array {
  const version = Uint8Array.of(3);
  const checksum = sha3_256(concat([new TextEncoder().encode('.onion checksum'), key, version]));
  return concat([key, checksum.subarray(0, 2), version]);
}

export interface AddressDemands {
  readonly hasAnswered?: boolean;
  readonly hasFilters?: boolean;
}

/** Keeps the addresses of Bitcoin nodes on disk. */
export class AddressBook {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns all addresses, or only those at which a node has answered before, or serves filters. */
  all({ hasAnswered = false, hasFilters = false }: AddressDemands = {}): BitcoinAddress[] {
    const sql = 'SELECT host, port FROM bitcoin_addresses WHERE has_answered >= ? AND has_filters >= ?';
    return this.#database.all(sql, hasAnswered, hasFilters);
  }

  add(addresses: readonly NamedAddress[], source: string): void {
    const database = this.#database;
    const count = 'SELECT count(*) AS total, count(*) FILTER (WHERE source = ?) AS own FROM bitcoin_addresses';
    const { total = 0, own = 0 } = database.get<{ total: number; own: number }>(count, source) ?? {};
    const room = Math.min(MAX_PER_SOURCE - own, MAX_ADDRESSES - total);
    if (room <= 0 || addresses.length === 0) return;
    atomically(database, () => {
      for (const { host, port, hasFilters } of addresses.slice(0, room))
        database.run('INSERT OR IGNORE INTO bitcoin_addresses VALUES (?, ?, ?, 0, ?)', host, port, source, hasFilters);
    });
  }

  answered({ host, port }: BitcoinAddress, hasFilters: boolean): void {
    const sql = 'UPDATE bitcoin_addresses SET has_answered = 1, has_filters = ? WHERE host = ? AND port = ?';
    this.#database.run(sql, hasFilters, host, port);
  }

  /** Forgets a silent address, but gives one that has answered before a second chance. Tells whether it is kept. */
  failed(address: BitcoinAddress): boolean {
    const sql = 'UPDATE bitcoin_addresses SET has_answered = 0 WHERE host = ? AND port = ? AND has_answered = 1';
    const isKept = this.#database.run(sql, address.host, address.port).changes > 0;
    if (!isKept) this.forget(address);
    return isKept;
  }

  forget({ host, port }: BitcoinAddress): void {
    this.#database.run('DELETE FROM bitcoin_addresses WHERE host = ? AND port = ?', host, port);
  }
}
