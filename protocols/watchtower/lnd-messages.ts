/**
 * These are the messages between an lnd watchtower and its client (lnd's `watchtower/wtwire`). They travel over BOLT 8
 * on a connection of their own, and are not among the messages of peers.
 */
import { bytes, struct, u16Bytes, type Codec, type Fields } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { encodeFeatureBits, featureBits } from '../wire/features.ts';
import { messageSet, type MessageIn } from '../wire/message-set.ts';
import type { MessageTable } from '../wire/message.ts';
import { bytes32, u16, u32, u64, u8 } from '../wire/types.ts';
import { HINT_BYTES } from './lnd-blob.ts';

/** A reply has one of these codes. Those from 60 on belong to one kind of reply each. */
export const LND_CODES = {
  ok: 0,
  temporaryFailure: 40,
  permanentFailure: 50,
  sessionExists: 60,
  maxUpdatesRefused: 61,
  rewardRefused: 62,
  feerateRefused: 63,
  blobTypeRefused: 64,
  clientBehind: 70,
  sessionFull: 71,
  outOfOrder: 72,
  sessionNotFound: 80,
} as const;

/**
 * A session's blob type says which commitments its blobs punish. Runnel builds justice transactions for these two. lnd
 * also has 3, which pays the tower a reward, and 10 and 26 for taproot channels.
 */
export const BLOB_TYPES = { legacy: 2, anchors: 6 } as const;

export type BlobType = (typeof BLOB_TYPES)[keyof typeof BLOB_TYPES];

export const isBlobType = (value: number): value is BlobType =>
  value === BLOB_TYPES.legacy || value === BLOB_TYPES.anchors;

/** lnd grants no session with a lower feerate. */
export const MIN_SESSION_FEERATE_PER_KW = 1000;

/** The even bit of a feature makes it compulsory. The odd bit above it makes it optional. */
export const LND_FEATURES = { altruistSessions: 0, anchors: 2, taproot: 4 } as const;

/** A client of anchor channels sends these features in its `init`. */
export const CLIENT_FEATURES = encodeFeatureBits([LND_FEATURES.altruistSessions, LND_FEATURES.anchors]);

/** A tower sends these features in its `init`. */
export const TOWER_FEATURES = encodeFeatureBits([LND_FEATURES.altruistSessions + 1, LND_FEATURES.anchors + 1]);

/** Returns whether an `init` makes a feature compulsory that has no name. lnd then ends the connection. */
export function requiresUnknownFeature(features: Uint8Array): boolean {
  const known: readonly number[] = Object.values(LND_FEATURES);
  return featureBits(features).some((bit) => bit % 2 === 0 && !known.includes(bit));
}

/** A length from this value on is written as this byte and two more. */
const LONG_LENGTH = 0xfd;

/** Bytes follow their length as Bitcoin's CompactSize, which unlike BigSize is little-endian. */
const varBytes: Codec<Uint8Array> = {
  read(reader) {
    const first = reader.uint(1);
    if (first < LONG_LENGTH) return reader.bytes(first);
    if (first > LONG_LENGTH) throw new WireError('wire_too_long', 'expected a length of at most two bytes');
    const length = reader.uint(1) + 256 * reader.uint(1);
    if (length >= LONG_LENGTH) return reader.bytes(length);
    throw new WireError('wire_not_minimal', `length ${length} is written in more bytes than it needs`);
  },
  write(writer, value) {
    const { length } = value;
    if (length > 0xffff) throw new WireError('wire_too_long', `expected at most 65535 bytes, got ${length}`);
    writer.bytes(length < LONG_LENGTH ? Uint8Array.of(length) : Uint8Array.of(LONG_LENGTH, length, length >> 8));
    writer.bytes(value);
  },
};

/** lnd takes only 1 for yes. */
const flag: Codec<boolean> = {
  read: (reader) => u8.read(reader) === 1,
  write: (writer, value) => u8.write(writer, value ? 1 : 0),
};

/** A feerate takes eight bytes here. One above the four bytes of BOLT 2 would make a fee of over 20 bitcoin. */
const feerate: Codec<number> = {
  read(reader) {
    const value = u64.read(reader);
    if (value > 0xffff_ffffn) throw new WireError('wire_bad_value', `expected a 32-bit feerate, got ${value}`);
    return Number(value);
  },
  write(writer, value) {
    u32.write(writer, 0);
    u32.write(writer, value);
  },
};

/** Declares a message without a TLV stream: lnd ignores whatever follows the last field. */
function lndMessage<F extends object>(typeNumber: number, fields: Fields<F>): MessageTable<Readonly<F>> {
  const body = struct(fields);
  return {
    typeNumber,
    read(reader) {
      const payload = body.read(reader);
      reader.rest();
      return payload;
    },
    write: (writer, payload) => body.write(writer, payload),
  };
}

const lndTables = {
  /** The client sends `init` first, and the tower answers with its own. */
  init: lndMessage(600, { features: u16Bytes, chainHash: bytes32 }),
  error: lndMessage(601, { code: u16, data: varBytes }),
  /** The client's key of the connection becomes the session's id. */
  create_session: lndMessage(602, {
    blobType: u16,
    maxUpdates: u16,
    rewardBase: u32,
    rewardRate: u32,
    feeratePerKw: feerate,
  }),
  /** `data` is empty unless the session pays a reward. */
  create_session_reply: lndMessage(603, { code: u16, lastApplied: u16, data: varBytes }),
  /**
   * A session's updates count from 1. `lastApplied` repeats the latest that the tower has reported. The tower ends the
   * connection after its reply to an update that `isComplete`.
   */
  state_update: lndMessage(604, {
    sequenceNumber: u16,
    lastApplied: u16,
    isComplete: flag,
    hint: bytes(HINT_BYTES),
    blob: varBytes,
  }),
  state_update_reply: lndMessage(605, { code: u16, lastApplied: u16 }),
  delete_session: lndMessage(606, {}),
  delete_session_reply: lndMessage(607, { code: u16 }),
};

export type LndMessageOf<N extends keyof typeof lndTables> = MessageIn<typeof lndTables, N>;
export type LndMessage = MessageIn<typeof lndTables>;

export const { encode: encodeLndMessage, decode: decodeLndMessage } = messageSet(lndTables);
