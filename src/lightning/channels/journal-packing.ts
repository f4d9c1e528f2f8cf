import { concat } from 'uint8arrays/concat';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { decodeJson } from '../../../protocols/json.ts';
import { NodeBuffer } from '../../../protocols/platform.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { StorageError } from '../../common/storage/database.ts';
import { deflateText, inflateText } from '../../common/storage/deflate.ts';
import type { NewEntry, ChainedEntry, JournalEntry } from './journal.ts';

/** The first byte of a row names its format. Earlier versions packed a single entry, without its wire bytes. */
const SINGLE = 1;
/**
 * A row of several entries has the format, the length of the deflated text in four bytes, that text, and raw bytes. The
 * text has a line for each entry, and the number of bytes wherever the entry has hex. The raw bytes are those of each
 * entry in their order, and then its hash. Onions and signatures are random, so deflating them would only take time.
 */
export const SEVERAL = 2;
const HASH_BYTES = 32;
/** `encodeJson` writes this before hex and nowhere else, since the quotes in strings are escaped. */
const BEFORE_HEX = '{"$x":"';

/**
 * The parts that entries are made of, the most frequent last, since near matches cost least (RFC 1951). The dictionary
 * must never change: entries on disk could not be read with another one.
 */
const DICTIONARY = new TextEncoder().encode(
  [
    'checkpoint,"previous":{"$x":"","revokedSecrets":[{"index":281474976710655,"secret":{"$x":"","snapshot":{"data":{',
    '{"event":{"feeratePerKw":,"type":"setFeerate"},"htlcs":{},',
    '{"event":{"policy":{"dustLimitSatoshis":{"$n":"354"},"htlcMinimumMsat":{"$n":"1"},"type":"restored"},',
    '{"event":{"type":"disconnected"},{"event":{"type":"connected"},"transitions":{"connection":"reestablishing"}"offline","online"',
    '{"event":{"height":,"transactions":[{"$x":"020000000001"}],"type":"blockConnected"},',
    '{"event":{"name":"channel_reestablish","type":"message"},',
    '{"event":{"name":"update_fail_htlc","type":"message"},"htlcs":{},"points":{},"sequence":,"signed":[],"time":17,"transitions":{}}',
    '{"event":{"name":"update_add_htlc","type":"message"},"htlcs":{},"points":{},"sequence":,"signed":[],"time":17,"transitions":{"localCommitment":"outdated"}}',
    '{"event":{"name":"update_fulfill_htlc","type":"message"},',
    '{"event":{"id":{"$n":""},"removal":{"kind":"failed","reason":{"$x":""}},"type":"removeHtlc"},"htlcs":{},"points":{},',
    '{"event":{"id":{"$n":""},"removal":{"kind":"fulfilled","paymentPreimage":{"$x":""}},"type":"removeHtlc"},"htlcs":{},"points":{},"sequence":,"signed":[],',
    '"time":17,"transitions":{"remoteCommitment":"readyToSign"}}',
    '{"event":{"amountMsat":{"$n":"000"},"cltvExpiry":,"onionRoutingPacket":{"$x":""},"paymentHash":{"$x":""},"reference":"","type":"addHtlc"},',
    '"htlcs":{},"points":{},"sequence":,"signed":[],"time":17,"transitions":{}}',
    '"offered:":"received:":"RCVD_ADD_ACK_REVOCATION","SENT_ADD_ACK_REVOCATION","RCVD_REMOVE_HTLC","SENT_REMOVE_HTLC","SENT_ADD_REVOCATION",',
    '"SENT_ADD_ACK_COMMIT","SENT_REMOVE_ACK_COMMIT","SENT_REMOVE_COMMIT","SENT_ADD_COMMIT","ended"',
    '{"event":{"name":"revoke_and_ack","type":"message"},"htlcs":{"offered:":"SENT_ADD_ACK_COMMIT"},"points":{},"sequence":,"signed":[],"stateHash":{"$x":""},',
    '"time":17,"transitions":{"localCommitment":"outdated","remoteCommitment":"readyToSign"}}',
    '{"event":{"type":"turnEnded"},"htlcs":{"received:":"SENT_ADD_ACK_COMMIT"},"points":{},"sequence":,"signed":[{"$x":"0084"}],"stateHash":{"$x":""},',
    '"time":17,"transitions":{"remoteCommitment":{"awaitingRevocation":"revokedLast","signedLast"}}}',
    '{"event":{"name":"commitment_signed","type":"message"},"htlcs":{"received:"ended"},"points":{"":{"$x":"02"}},"sequence":,"signed":[{"$x":"0085"}],',
    '"time":17,"transitions":{"localCommitment":"current","remoteCommitment":"readyToSign"}}',
  ].join(''),
);

/** Entries are short, so a small window compresses as well as a large one and is set up faster. */
const OPTIONS = { level: 2, windowBits: 13, memLevel: 4, chunkSize: 2_048, dictionary: DICTIONARY } as const;

/** A row of the journal has these columns. Only rows of earlier versions have text or `wire`. */
export interface PackedEntries {
  readonly hash: Uint8Array;
  readonly entry: Uint8Array | string;
  readonly wire: Uint8Array | null;
}

/** Returns entries as they are stored, in less than half the space of their text. */
export function packEntries(entries: readonly Pick<NewEntry, 'text' | 'hash'>[]): Uint8Array {
  const raw: (string | Uint8Array)[] = [];
  const lines = entries.map(({ text, hash }) => {
    const line = replaceHex(text, (hex) => {
      raw.push(hex);
      return String(hex.length / 2);
    });
    raw.push(hash);
    return line;
  });
  const deflated = deflateText(lines.join('\n'), OPTIONS);
  const { length } = deflated;
  const header = Uint8Array.of(SEVERAL, length >>> 24, length >>> 16, length >>> 8, length);
  return joined([header, deflated, ...raw]);
}

/** Joins bytes, of which some are given as hex. */
function joined(parts: readonly (string | Uint8Array)[]): Uint8Array {
  const size = parts.reduce((sum, part) => sum + (typeof part === 'string' ? part.length / 2 : part.length), 0);
  const bytes = NodeBuffer?.allocUnsafe(size);
  if (bytes === undefined) return concat(parts.map((part) => (typeof part === 'string' ? bytesOf(part) : part)));
  let at = 0;
  for (const part of parts) {
    if (typeof part === 'string') at += bytes.write(part, at, 'hex');
    else {
      bytes.set(part, at);
      at += part.length;
    }
  }
  return new Uint8Array(bytes.buffer, bytes.byteOffset, size);
}

/** Returns the entries of a row that any version wrote. Throws `StorageError` if the row is damaged. */
export function unpackEntries({ hash, entry, wire }: PackedEntries): ChainedEntry[] {
  try {
    if (typeof entry === 'string') return [{ hash, entry: readEntry(entry, wire) }];
    if (entry[0] === SINGLE) return [{ hash, entry: readEntry(inflate(entry.subarray(1)), wire) }];
    if (entry[0] === SEVERAL) return unpackSeveral(entry);
  } catch (error) {
    throw new StorageError('storage_damaged', `expected packed journal entries: ${(error as Error).message}`);
  }
  throw new StorageError('storage_damaged', `expected journal entries in format 1 or 2, got ${entry[0]}`);
}

function unpackSeveral(packed: Uint8Array): ChainedEntry[] {
  const reader = new Reader(packed, 1);
  const lines = inflate(reader.bytes(reader.uint(4))).split('\n');
  const entries = lines.map((line) => ({
    entry: readEntry(
      replaceHex(line, (length) => hexOf(reader.bytes(Number(length)))),
      null,
    ),
    hash: reader.bytes(HASH_BYTES),
  }));
  reader.expectEnd();
  return entries;
}

function replaceHex(text: string, replace: (content: string) => string): string {
  let result = '';
  let end = 0;
  for (let at = text.indexOf(BEFORE_HEX); at !== -1; at = text.indexOf(BEFORE_HEX, end)) {
    const start = at + BEFORE_HEX.length;
    result += text.slice(end, start);
    end = text.indexOf('"', start);
    if (end === -1) throw new RangeError('a text ends within its bytes');
    result += replace(text.slice(start, end));
  }
  return result + text.slice(end);
}

const inflate = (deflated: Uint8Array): string => inflateText(deflated, OPTIONS);

function readEntry(text: string, wire: Uint8Array | null): JournalEntry {
  const entry = decodeJson(text) as JournalEntry;
  return Object.assign(entry, { wire: wire ?? entry.wire });
}
