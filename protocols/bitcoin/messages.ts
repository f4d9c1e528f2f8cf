/** The Bitcoin P2P messages that a light client needs. The maximum list lengths match those of Bitcoin Core. */
import { blob, bytes, compactSize, hash, list, port, rest, struct, uint, uint64 } from './fields.ts';
import type { Field, ValueOf } from './fields.ts';

/** The P2P protocol version that introduced wtxid-based transaction relay (BIP 339). */
export const PROTOCOL_VERSION = 70_016;
export const MAX_HEADERS = 2_000;
/** The maximum number of filters per `getcfilters`, and of filter hashes per `getcfheaders` (BIP 157). */
export const [MAX_FILTERS, MAX_FILTER_HASHES] = [1_000, 2_000];
/** BIP 158 defines only this type of filter. */
export const BASIC_FILTER = 0;
/** A `stopHash` of zeros makes `getheaders` request the maximum number of headers. */
export const NO_HASH = '0'.repeat(64);

/** The bits of `services`. */
export const SERVICES = {
  /** The node has all blocks. */
  network: 1n,
  /** The node serves witness data (BIP 144). */
  witness: 8n,
  /** The node serves compact block filters (BIP 157). */
  compactFilters: 64n,
  /** BIP 159: the node has at least the newest 288 blocks. */
  networkLimited: 1_024n,
  /** Bitcoin Knots sets this bit to signal that it follows a fork with a different proof-of-work algorithm. */
  blake2b: 1n << 28n,
} as const;

/**
 * The values of an inventory item's `type`. `witnessTx` and `witnessBlock` (BIP 144) appear only in `getdata` and
 * `notfound`.
 */
export const INVENTORY = { tx: 1, block: 2, wtx: 5, witnessTx: 0x4000_0001, witnessBlock: 0x4000_0002 } as const;

/** The network ids of `addrv2` (BIP 155). */
export const ADDRESS_NETWORKS = { ipv4: 1, ipv6: 2, torV3: 4 } as const;

const [uint8, uint32] = [uint(1), uint(4)];
const nothing = struct({});
const item = struct({ type: uint32, hash });
const inventory = struct({ items: list(item, 50_000) });
const nonce = struct({ nonce: uint64 });
/** `ip` is always 16 bytes long. An IPv4 address is written as an IPv4-mapped IPv6 address. */
const endpoint = { services: uint64, ip: bytes(16), port };
const filterRange = struct({ filterType: uint8, startHeight: uint32, stopHash: hash });

/** In `headers`, each header is followed by a count of transactions, which is always 0. */
const header: Field<Uint8Array> = {
  read: (reader) => reader.bytes(81).subarray(0, 80),
  write(writer, value) {
    writer.bytes(value);
    writer.uint(0, 1);
  },
};

/** The optional `relay` flag at the end of a `version` message (BIP 37). It defaults to true. */
const relay: Field<boolean> = {
  read: (reader) => reader.remaining === 0 || reader.uint(1) !== 0,
  write: (writer, value) => writer.uint(Number(value), 1),
};

export const MESSAGES = {
  version: struct({
    version: uint32,
    services: uint64,
    /** Unix seconds */
    time: uint64,
    receiver: struct(endpoint),
    sender: struct(endpoint),
    nonce: uint64,
    userAgent: blob(256),
    height: uint32,
    relay,
  }),
  verack: nothing,
  /** Asks the peer to announce transactions by wtxid (BIP 339). */
  wtxidrelay: nothing,
  /** Asks the peer to announce new blocks with `headers` rather than `inv` (BIP 130). */
  sendheaders: nothing,
  /** Signals that the sender accepts `addrv2` messages (BIP 155). */
  sendaddrv2: nothing,
  getaddr: nothing,
  addr: struct({ addresses: list(struct({ time: uint32, ...endpoint }), 1_000) }),
  /** Announces node addresses in the format of BIP 155. */
  addrv2: struct({
    addresses: list(struct({ time: uint32, services: compactSize, network: uint8, address: blob(512), port }), 1_000),
  }),
  /** A `pong` echoes the nonce of the `ping` (BIP 31). */
  ping: nonce,
  pong: nonce,
  /** Asks the peer not to announce transactions below this feerate (BIP 133). */
  feefilter: struct({ satPerKvb: uint64 }),
  inv: inventory,
  getdata: inventory,
  notfound: inventory,
  getheaders: struct({ version: uint32, locator: list(hash, 101), stopHash: hash }),
  headers: struct({ headers: list(header, MAX_HEADERS) }),
  block: struct({ bytes: rest }),
  tx: struct({ bytes: rest }),
  /** The messages for compact block filters (BIP 157). */
  getcfheaders: filterRange,
  cfheaders: struct({
    filterType: uint8,
    stopHash: hash,
    previousHeader: hash,
    filterHashes: list(hash, MAX_FILTER_HASHES),
  }),
  getcfilters: filterRange,
  cfilter: struct({ filterType: uint8, blockHash: hash, filter: blob(4_000_000) }),
} as const;

export type Command = keyof typeof MESSAGES;
export type InventoryItem = ValueOf<typeof item>;
export type MessageOf<C extends Command> = { readonly command: C } & ValueOf<(typeof MESSAGES)[C]>;
export type BitcoinMessage = { [C in Command]: MessageOf<C> }[Command];
