import { concat } from 'uint8arrays/concat';
import { equals } from 'uint8arrays/equals';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { decodeJson } from '../../../protocols/json.ts';
import { NodeBuffer } from '../../../protocols/platform.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import { deflateBytes, inflateBytes, inflateText } from '../../common/storage/deflate.ts';
import { hashEntry, type ChainedEntry, type JournalEntry, type NewEntry } from './journal.ts';

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

/** A row's first byte identifies its format. Format 1 contains a single entry, without its wire bytes. */
const SINGLE = 1;
/**
 * Format 2 has three parts:
 * 1. The length of the deflated text, in 4 bytes.
 * 2. The deflated text. It has one line per entry, and each hex string is replaced by its length in bytes.
 * 3. For each entry, the replaced hex strings in binary, followed by the entry's hash.
 */
const SEVERAL = 2;
/**
 * Format 3, the current format, has three parts:
 * 1. The length of the deflated data, in 4 bytes.
 * 2. The deflated data: one line of text per entry, a zero byte, and then all long hex strings in binary.
 * 3. The first entry's hash, if the row has several entries. The last entry's hash has its own column, and the hashes
 *    in between are recomputed.
 *
 * In the text, each long hex string and each long run of zeros is replaced by its length, enclosed in a pair of marker
 * characters.
 */
const CHAINED = 3;
const HASH_BYTES = 32;
/** These markers are unambiguous, since JSON cannot contain raw control characters. */
const [HEX_MARK, ZEROS_MARK] = ['\u0001', '\u0002'];
const MARKED_RUN = new RegExp(`([${HEX_MARK}${ZEROS_MARK}])(\\d{1,8})\\1`, 'g');

/**
 * The deflate dictionary. The most frequent strings come last, since closer matches compress better (RFC 1951). Never
 * change the dictionary, or stored entries will become unreadable.
 */
const DICTIONARY = encoder.encode(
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

/**
 * We use a small deflate window because it is faster to set up. Entries are short, so a larger window would not
 * compress them any better.
 */
const OPTIONS = { level: 6, windowBits: 13, memLevel: 4, chunkSize: 2_048, dictionary: DICTIONARY } as const;

/**
 * The columns of a journal row. `entry` is binary and `wire` is null, except in rows written by earlier versions of
 * Runnel.
 */
export interface PackedEntries {
  readonly hash: Uint8Array;
  readonly entry: Uint8Array | string;
  readonly wire: Uint8Array | null;
}

/** Packs entries for storage. The last entry's hash is not included, since it has its own column. */
export function packEntries(entries: readonly Pick<NewEntry, 'text' | 'hash'>[]): Uint8Array {
  const raw: string[] = [];
  const lines = entries
    .map(({ text }) => withoutZeros(text))
    .join('\n')
    .replace(/[0-9a-f]{32}[0-9a-f]*/g, (hex) => {
      const length = hex.length >> 1;
      raw.push(hex.slice(0, 2 * length));
      return `${HEX_MARK}${length}${HEX_MARK}${hex.slice(2 * length)}`;
    });
  const deflated = deflateBytes(joined([encoder.encode(`${lines}\0`), raw.join('')]), OPTIONS);
  const { length } = deflated;
  const header = Uint8Array.of(CHAINED, length >>> 24, length >>> 16, length >>> 8, length);
  return joined([header, deflated, ...entries.slice(0, entries.length > 1 ? 1 : 0).map(({ hash }) => hash)]);
}

const ZEROS = '0'.repeat(64);
const MORE_ZEROS = /0*/y;

/**
 * Run-length encodes long runs of zeros. We search for the runs with `indexOf`, which is several times faster than a
 * regular expression.
 */
function withoutZeros(text: string): string {
  let [result, end] = ['', 0];
  for (let at = text.indexOf(ZEROS); at !== -1; at = text.indexOf(ZEROS, end)) {
    MORE_ZEROS.lastIndex = at;
    MORE_ZEROS.test(text);
    result += `${text.slice(end, at)}${ZEROS_MARK}${MORE_ZEROS.lastIndex - at}${ZEROS_MARK}`;
    end = MORE_ZEROS.lastIndex;
  }
  return result + text.slice(end);
}

/** Concatenates byte arrays and hex strings. */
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

/**
 * Unpacks a row in any of the formats. Throws if the row is corrupt. Deflate has no checksum, so we also verify the
 * hashes of a row in the current format. `before` is the hash of the preceding entry, if it is known.
 */
export function unpackEntries(row: PackedEntries, before: Uint8Array | null = null): ChainedEntry[] {
  const isChained = row.entry[0] === CHAINED;
  let previous = before;
  return textsOf(row).map(({ text, hash: stored }) => {
    const computed = isChained && previous !== null ? hashEntry(previous, text) : undefined;
    const hash = stored ?? computed ?? row.hash;
    if (computed !== undefined && !equals(hash, computed)) throw new InvalidValue('it does not match its hash');
    previous = hash;
    const entry = decodeJson(text) as JournalEntry;
    return { entry: Object.assign(entry, { wire: row.wire ?? entry.wire }), hash };
  });
}

/**
 * Searches the journal entries in `row` for `hex`. Returns the positions of the matching entries, counted from the end
 * of the row, so 0 is the last entry.
 */
export const placesWith = (row: PackedEntries, hex: string): number[] =>
  textsOf(row).flatMap(({ text }, place, all) =>
    text.includes(hex) || (row.wire !== null && hexOf(row.wire).includes(hex)) ? [all.length - 1 - place] : [],
  );

/**
 * A journal entry's text and hash. If `hash` was not stored, it is recomputed from `text` and the previous entry's
 * hash.
 */
interface EntryText {
  readonly text: string;
  readonly hash?: Uint8Array | undefined;
}

function textsOf({ hash, entry }: PackedEntries): EntryText[] {
  if (typeof entry === 'string') return [{ text: entry, hash }];
  if (entry[0] === SINGLE) return [{ text: inflateText(entry.subarray(1), OPTIONS), hash }];
  if (entry[0] !== SEVERAL && entry[0] !== CHAINED) throw new RangeError(`there is no format ${entry[0]}`);
  const reader = new Reader(entry, 1);
  const deflated = reader.bytes(reader.uint(4));
  const texts = entry[0] === SEVERAL ? severalTexts(deflated, reader) : chainedTexts(deflated, reader, hash);
  reader.expectEnd();
  return texts;
}

function chainedTexts(deflated: Uint8Array, rest: Reader, lastHash: Uint8Array): EntryText[] {
  const bytes = inflateBytes(deflated, OPTIONS);
  const end = bytes.indexOf(0);
  const raw = new Reader(bytes, end + 1);
  const lines = decoder
    .decode(bytes.subarray(0, end))
    .replace(MARKED_RUN, (_, mark, size) => (mark === HEX_MARK ? hexOf(raw.bytes(Number(size))) : '0'.repeat(size)))
    .split('\n');
  raw.expectEnd();
  return lines.map((text, place) => ({
    text,
    hash: place === lines.length - 1 ? lastHash : place === 0 ? rest.bytes(HASH_BYTES) : undefined,
  }));
}

/**
 * Decodes format 2, in which `{"$x":"` marks the place of each hex string. This marker cannot occur by accident inside
 * a JSON string, because the quotes would be escaped there.
 */
const severalTexts = (deflated: Uint8Array, raw: Reader): EntryText[] =>
  inflateText(deflated, OPTIONS)
    .split('\n')
    .map((line) => ({
      text: line.replace(/(\{"\$x":")(\d+)/g, (_, before, size) => `${before}${hexOf(raw.bytes(Number(size)))}`),
      hash: raw.bytes(HASH_BYTES),
    }));
