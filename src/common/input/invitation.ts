/**
 * Writes and reads the link that `runnel join` takes: see docs/reference/formats.md. A link is untrusted, so its format
 * has no room for anything but a network and addresses.
 */
import { bech32m } from '@scure/base';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { Writer } from '../../../protocols/wire/writer.ts';
import { withoutInvisible } from './clean.ts';
import { InputError } from './errors.ts';
import { isMultiaddr } from './peer-address.ts';

/** A link has a network's index in this list, so new networks go at the end. */
const NETWORKS = ['regtest', 'signet', 'testnet4', 'test', 'main', 'custom signet'] as const;

/** A node of the mesh, with a multiaddr. */
export interface EntryPoint {
  readonly nodeId: NodeId;
  readonly address: string;
}

/** Where a shared cluster's chain and faucet are. */
export interface ClusterAccess {
  /** An IPv4 address or a host name. */
  readonly host: string;
  readonly chainPort: number;
  readonly faucetPort: number;
  /** In hex. */
  readonly secret: string;
}

export interface Invitation {
  readonly network: (typeof NETWORKS)[number];
  readonly entryPoints: readonly EntryPoint[];
  /** Only on regtest. */
  readonly cluster?: ClusterAccess | undefined;
}

export const SECRET_BYTES = 12;
export const MAX_ENTRY_POINTS = 5;
export const MAX_ADDRESS_LENGTH = 255;
/** A whole mail may be pasted. */
const MAX_TEXT_LENGTH = 65_536;

const SCHEME = 'runnel:';
const PREFIX = 'join';
const VERSION = 0;
const ALPHABET = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
/** The version, and the number of words that follow, which tells a cut link from a mistyped one. */
const HEADER_WORDS = 4;
const CHECKSUM_WORDS = 6;
const NODE_ID_BYTES = 33;
const LINK = new RegExp(`(?:${SCHEME}(?://)?|^[^a-z0-9]*)${PREFIX}1([a-z0-9]*)`);
/** A host and its port, with or without WebSockets. An address at a relay is no entry point. */
const DIALLED = /^\/(?:(?:ip[46]|dns[46]?)\/[^/]+\/tcp\/|onion3\/\w+:)[1-9]\d{0,4}(?:\/(?:wss?|tls\/ws))?$/;
/** Line breaks, and what mail programs, chats and shells put at them. No link contains any of these. */
const WRAPPING = /%0[ad]|%20|=20|[\s>=|\\\u2010-]/g;

export function encodeInvitation({ network, entryPoints, cluster }: Invitation): string {
  const writer = new Writer();
  const text = (value: string): void => {
    writer.uint(value.length, 1);
    writer.bytes(new TextEncoder().encode(value));
  };
  writer.uint(NETWORKS.indexOf(network), 1);
  text(cluster?.host ?? '');
  if (cluster !== undefined) {
    writer.uint(cluster.chainPort, 2);
    writer.uint(cluster.faucetPort, 2);
    writer.bytes(bytesOf(cluster.secret));
  }
  for (const { nodeId, address } of entryPoints) {
    writer.bytes(bytesOf(nodeId));
    text(address);
  }
  const words = bech32m.toWords(writer.finish());
  const { length } = words;
  return SCHEME + bech32m.encode(PREFIX, [VERSION, length >> 10, (length >> 5) & 31, length & 31, ...words], false);
}

/** Finds the link in a text, however it was wrapped or quoted. Throws `InputError`. */
export function readInvitation(pasted: string): Invitation {
  if (pasted.length > MAX_TEXT_LENGTH) throw invalid(`expected a link, got ${pasted.length} characters`);
  const text = withoutInvisible(pasted.normalize('NFKC')).toLowerCase().replaceAll('%3a', ':').replace(WRAPPING, '');
  const found = LINK.exec(text)?.[1];
  if (found === undefined)
    throw invalid(`expected a link that begins with ${SCHEME}${PREFIX}1: if yours does not, it is cut off`);
  const header = Array.from(found.slice(0, HEADER_WORDS), (character) => ALPHABET.indexOf(character));
  const length = HEADER_WORDS + header.slice(1).reduce((sum, word) => 32 * sum + word, 0) + CHECKSUM_WORDS;
  if (found.length < length) throw cut(header.length === HEADER_WORDS ? length - found.length : undefined);
  const words = bech32m.decodeUnsafe(`${PREFIX}1${found.slice(0, length)}`, false)?.words;
  if (words === undefined) throw invalid('the link has a wrong or a missing character: copy it again');
  if (header[0] !== VERSION) throw invalid('the link is from a later version of Runnel: upgrade this one');
  const invitation = contentOf(words.slice(HEADER_WORDS));
  if (invitation === undefined || !isValid(invitation))
    throw invalid('the link is complete, but is no valid invitation: ask for another one');
  return invitation;
}

function contentOf(words: number[]): Invitation | undefined {
  try {
    const reader = new Reader(bech32m.fromWords(words));
    const text = (): string => new TextDecoder().decode(reader.bytes(reader.uint(1)));
    const [network, host] = [NETWORKS[reader.uint(1)], text()];
    const cluster =
      host === ''
        ? undefined
        : { host, chainPort: reader.uint(2), faucetPort: reader.uint(2), secret: hexOf(reader.bytes(SECRET_BYTES)) };
    const entryPoints: EntryPoint[] = [];
    while (reader.remaining > 0) entryPoints.push({ nodeId: hexOf(reader.bytes(NODE_ID_BYTES)), address: text() });
    return network && { network, entryPoints, ...(cluster && { cluster }) };
  } catch {
    return undefined;
  }
}

function isValid({ network, entryPoints, cluster }: Invitation): boolean {
  if (entryPoints.length > MAX_ENTRY_POINTS || !entryPoints.every(isEntryPoint)) return false;
  if (cluster === undefined) return entryPoints.length > 0;
  // `join` spends for a channel only where a faucet has paid, so no link may bring a faucet to real money.
  return network === 'regtest' && isClusterHost(cluster.host) && cluster.chainPort > 0 && cluster.faucetPort > 0;
}

export const isEntryPoint = ({ nodeId, address }: EntryPoint): boolean =>
  /^0[23][0-9a-f]{64}$/.test(nodeId) &&
  address.length <= MAX_ADDRESS_LENGTH &&
  /^[\w/.:-]+$/.test(address) &&
  isMultiaddr(address) &&
  DIALLED.test(address);

export const isClusterHost = (host: string): boolean => ['ipv4', 'dns'].includes(fromHostPort(`${host}:1`)?.type ?? '');

const invalid = (message: string): InputError => new InputError('invalid_link', message);

function cut(missing?: number): InputError {
  const lack = missing === undefined ? '' : `, and lacks ${missing === 1 ? '1 character' : `${missing} characters`}`;
  return invalid(`the link is cut off${lack}: copy all of it, and put it in quotes if it has several lines`);
}
