import CRC32 from 'crc-32';
import { nodeZlib } from '../../../protocols/platform.ts';
import type { GraphColumns } from '../routing/graph/graph-arrays.ts';
import type { TypedArray } from '../routing/graph/typed-arrays.ts';
import type { KnownColumns } from './known-channels.ts';

export interface GraphImage extends GraphColumns, KnownColumns {
  /** The time of each node's announcement, or `NOT_ANNOUNCED`. */
  readonly nodeTimestamp: Uint32Array;
  /** The alias in each node's announcement, filled up with zeros. */
  readonly nodeAlias: Uint8Array;
}

export const NOT_ANNOUNCED = 0xffff_ffff;
export const ALIAS_BYTES = 32;

const crc32 = (bytes: Uint8Array): number => nodeZlib?.crc32(bytes) ?? CRC32.buf(bytes) >>> 0;

type ColumnType = new (buffer: ArrayBuffer, byteOffset: number, length: number) => TypedArray;

/**
 * Lists the columns in their order, with the number of elements that each has for a channel or node. Wider types come
 * first, so that every column begins at an address that its type allows.
 */
const COLUMNS: { readonly [Name in keyof GraphImage]: readonly [ColumnType, number, 'channel' | 'node'] } = {
  shortChannelId: [BigUint64Array, 1, 'channel'],
  capacity: [Float64Array, 1, 'channel'],
  htlcMinimum: [Float64Array, 2, 'channel'],
  htlcMaximum: [Float64Array, 2, 'channel'],
  ends: [Uint32Array, 2, 'channel'],
  timestamp: [Uint32Array, 2, 'channel'],
  feeBase: [Uint32Array, 2, 'channel'],
  feePpm: [Uint32Array, 2, 'channel'],
  inboundBase: [Int32Array, 2, 'channel'],
  inboundPpm: [Int32Array, 2, 'channel'],
  checksum: [Uint32Array, 2, 'channel'],
  addedAt: [Uint32Array, 1, 'channel'],
  spentHeight: [Uint32Array, 1, 'channel'],
  nodeTimestamp: [Uint32Array, 1, 'node'],
  cltvExpiryDelta: [Uint16Array, 2, 'channel'],
  policyFlags: [Uint8Array, 2, 'channel'],
  channelUsable: [Uint8Array, 1, 'channel'],
  featuresKnown: [Uint8Array, 1, 'channel'],
  fundingTxid: [Uint8Array, 32, 'channel'],
  nodeUsable: [Uint8Array, 1, 'node'],
  nodeId: [Uint8Array, 33, 'node'],
  nodeAlias: [Uint8Array, ALIAS_BYTES, 'node'],
};
const NAMES = Object.keys(COLUMNS) as (keyof GraphImage)[];

const VERSION = 4;
/**
 * The header has four numbers of 32 bits: the version, a checksum (CRC32) of all that follows the header, and the
 * counts of channels and nodes.
 */
const HEADER_BYTES = 16;
const CHECKED_FROM = 8;

/**
 * Packs all that is known of the network into one piece of bytes: a header, then the columns as they are in memory
 * (little-endian on little-endian machines). The image holds nothing that the messages do not hold, but a start reads
 * it in a fraction of the time.
 */
export function encodeImage(image: GraphImage): Uint8Array {
  const columns = NAMES.map((name) => image[name]);
  const bytes = new Uint8Array(columns.reduce((sum, { byteLength }) => sum + byteLength, HEADER_BYTES));
  let at = HEADER_BYTES;
  for (const { buffer, byteOffset, byteLength } of columns) {
    bytes.set(new Uint8Array(buffer, byteOffset, byteLength), at);
    at += byteLength;
  }
  const header = new Uint32Array(bytes.buffer, 0, 4);
  header.set([VERSION, 0, image.shortChannelId.length, image.nodeUsable.length]);
  header[1] = crc32(bytes.subarray(CHECKED_FROM));
  return bytes;
}

/**
 * Returns the columns that `encodeImage` was given, in new memory. Returns undefined for an image that is damaged or of
 * another version; the caller then reads the messages.
 */
export function decodeImage(image: Uint8Array): GraphImage | undefined {
  if (image.length < HEADER_BYTES) return undefined;
  const { buffer } = new Uint8Array(image);
  const [version, checksum, channels = 0, nodes = 0] = new Uint32Array(buffer, 0, 4);
  if (version !== VERSION || checksum !== crc32(new Uint8Array(buffer, CHECKED_FROM))) return undefined;
  const rows = { channel: channels, node: nodes };
  let at = HEADER_BYTES;
  return Object.fromEntries(
    NAMES.map((name) => {
      const [Column, each, of] = COLUMNS[name];
      const column = new Column(buffer, at, each * rows[of]);
      at += column.byteLength;
      return [name, column];
    }),
  ) as unknown as GraphImage;
}
