/**
 * These are the messages between a node and a tower of the same owner (docs/reference/formats.md). They travel
 * over BOLT 8 on a connection of their own, and are not among the messages of peers.
 */
import { secp256k1 } from '../crypto/secp256k1.ts';
import { checked, encode, struct, u16Array, u16Bytes, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { messageSet, type MessageIn } from '../wire/message-set.ts';
import { message } from '../wire/message.ts';
import { bytes32, commitmentNumber, curvePoint, point, txid, u16, u32, u8 } from '../wire/types.ts';

/** A tower watches at most so many channels of all its owner's nodes, which take some 120 MB. */
export const MAX_WATCHED_CHANNELS = 100_000;

type ValueOf<C> = C extends Codec<infer T> ? T : never;

/** A witness program, which is the only kind of script that a node's wallet has, is 4 to 42 bytes long (BIP 141). */
const payoutScript = checked(u16Bytes, ({ length }) => {
  if (length >= 4 && length <= 42) return;
  throw new WireError('wire_bad_value', `expected a script of 4 to 42 bytes, got ${length}`);
});

const secretKey = checked(bytes32, (value) => {
  if (!secp256k1.isSecretKey(value)) throw new WireError('wire_bad_value', 'expected a secret key of secp256k1');
});

const flag: Codec<boolean> = {
  read: (reader) => u8.read(reader) !== 0,
  write: (writer, value) => u8.write(writer, Number(value)),
};

/** A channel is identified by its funding outpoint. A spliced channel is registered once per funding output. */
const funding = struct({ txid, outputIndex: u16 });

/** A tower needs these facts to punish any commitment that the peer has revoked. They never change. */
export const watchTerms = struct({
  /** A commitment's number is hidden in its transaction by this factor (BOLT 3, "Commitment Transaction"). */
  obscuringFactor: commitmentNumber,
  revocationBasepointSecret: secretKey,
  /** The peer's `delayed_payment_basepoint`, and the delay that the node demands of the peer. */
  delayedPaymentBasepoint: curvePoint,
  toSelfDelay: u16,
  payoutScript,
});

export type WatchTerms = ValueOf<typeof watchTerms>;

/** Both counts only grow: the commitments that the peer has revoked, and those that the node has. */
const progress = { revocations: commitmentNumber, ownRevocations: commitmentNumber };

const channelCover = struct({
  funding,
  ...progress,
  /** The tower has the secrets of this many revocations already. */
  knownRevocations: commitmentNumber,
  /** These are the entries of the node's store of secrets that the later revocations have changed, in its order. */
  secrets: u16Array(secretKey),
});

/**
 * An attacker can claim another channel's outpoint as its funding output. The basepoint distinguishes the two channels.
 */
const channelStanding = struct({ funding, revocationBasepoint: point, ...progress, isOpen: flag });

export type ChannelCover = ValueOf<typeof channelCover>;
export type ChannelStanding = ValueOf<typeof channelStanding>;

/** The type numbers are in the range that BOLT 1 leaves to experiments ("Lightning Message Format"). */
const ownTables = {
  /** The node begins with `hello`, and the tower answers with `standing`. */
  hello: message(47921, { chainHash: bytes32, alias: u16Bytes }),
  standing: message(47923, { channels: u16Array(channelStanding), isLast: flag }),
  watch: message(47925, { funding, terms: watchTerms }),
  forget: message(47927, { funding }),
  /** The tower answers the last `cover` of a batch with `covered`, once all that came before is on its disk. */
  cover: message(47929, { channels: u16Array(channelCover), isLast: flag }),
  covered: message(47931, { height: u32 }),
  /** The tower treats the made-up commitment as if a block had it, and returns its penalty without a broadcast. */
  drill: message(47933, { funding, commitment: u16Bytes }),
  /** `penalty` is empty if the tower could not make one, and `problem` says why. */
  drilled: message(47935, { height: u32, penalty: u16Bytes, problem: u16Bytes }),
  /** The tower ends the connection after this message. */
  refused: message(47937, { reason: u16Bytes }),
};

export type OwnMessageOf<N extends keyof typeof ownTables> = MessageIn<typeof ownTables, N>;
export type OwnMessage = MessageIn<typeof ownTables>;

export const { encode: encodeOwnMessage, decode: decodeOwnMessage } = messageSet(ownTables);

/** Tells by the type number whether the other end speaks this protocol, and not lnd's. */
export const isOwnMessage = ([high = 0, low = 0]: Uint8Array): boolean =>
  Object.values(ownTables).some(({ typeNumber }) => typeNumber === high * 256 + low);

/** A list may fill so much of a message. The rest is for its type, count and flag. */
const MAX_LIST_BYTES = 65_000;

/** Returns the messages that carry these covers. There is always one, since an empty one asks for a sign of life. */
export const coverMessages = (covers: readonly ChannelCover[]): OwnMessageOf<'cover'>[] =>
  portions(channelCover, covers).map((portion) => ({ type: 'cover', ...portion }));

export const standingMessages = (standings: readonly ChannelStanding[]): OwnMessageOf<'standing'>[] =>
  portions(channelStanding, standings).map((portion) => ({ type: 'standing', ...portion }));

function portions<T>(codec: Codec<T>, items: readonly T[]): { channels: T[]; isLast: boolean }[] {
  const full: T[][] = [];
  let last: T[] = [];
  let lastBytes = 0;
  for (const item of items) {
    const { length } = encode(codec, item);
    if (lastBytes + length > MAX_LIST_BYTES) {
      full.push(last);
      last = [];
      lastBytes = 0;
    }
    last.push(item);
    lastBytes += length;
  }
  return [...full.map((channels) => ({ channels, isLast: false })), { channels: last, isLast: true }];
}
