/**
 * The messages between a node and its validating signer (docs/reference/formats.md). They travel over BOLT 8, on a
 * connection of their own. No request carries a hash to sign: each describes a step of a channel, or a payment from the
 * wallet.
 */
import { concat } from 'uint8arrays/concat';
import { checked, encode, struct, u16Array, u16Bytes, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import {
  bytes32,
  commitmentNumber,
  curvePoint,
  limitMsat,
  msat,
  point,
  satoshis,
  shortChannelId,
  signature,
  txid,
  u16,
  u32,
  u64,
  u8,
} from '../wire/types.ts';

/** A message may span several BOLT 8 messages, up to this size. */
export const MAX_MESSAGE_BYTES = 2 ** 20;
export const MAX_REQUESTS = 256;
export const MAX_POINTS = 64;
export const MAX_LOG_ENTRIES = 1_000;

type ValueOf<C> = C extends Codec<infer T> ? T : never;

const flag: Codec<boolean> = {
  read: (reader) => u8.read(reader) !== 0,
  write: (writer, value) => u8.write(writer, Number(value)),
};

const longBytes: Codec<Uint8Array> = {
  read: (reader) => reader.bytes(u32.read(reader)),
  write(writer, value) {
    u32.write(writer, value.length);
    writer.bytes(value);
  },
};

const text: Codec<string> = {
  read: (reader) => new TextDecoder().decode(u16Bytes.read(reader)),
  write: (writer, value) => u16Bytes.write(writer, new TextEncoder().encode(value.slice(0, 2_000))),
};

const optional = <T>(codec: Codec<T>): Codec<T | undefined> => ({
  read: (reader) => (flag.read(reader) ? codec.read(reader) : undefined),
  write(writer, value) {
    flag.write(writer, value !== undefined);
    if (value !== undefined) codec.write(writer, value);
  },
});

/** Reads and writes one of several names as its position in the list. New names may only be appended. */
const oneOf = <const Name extends string>(names: readonly Name[]): Codec<Name> => ({
  read(reader) {
    const name = names[u8.read(reader)];
    if (name === undefined) throw new WireError('wire_bad_value', `expected one of ${names.join(', ')}`);
    return name;
  },
  write: (writer, name) => u8.write(writer, names.indexOf(name)),
});

type Tagged<Table> = { [Type in keyof Table]: { readonly type: Type } & ValueOf<Table[Type]> }[keyof Table];

/** Reads and writes one of several objects, after a byte that says which. */
function tagged<Table extends Record<string, Codec<object>>>(table: Table): Codec<Tagged<Table>> {
  const tag = oneOf(Object.keys(table));
  return {
    read(reader) {
      const type = tag.read(reader);
      return { type, ...table[type]?.read(reader) } as Tagged<Table>;
    },
    write(writer, value) {
      tag.write(writer, String(value.type));
      table[String(value.type)]?.write(writer, value as object);
    },
  };
}

const atMost = (max: number, what: string, value: number): void => {
  if (value > max) throw new WireError('wire_bad_value', `expected at most ${max} ${what}, got ${value}`);
};

const list = <T>(item: Codec<T>, max: number): Codec<readonly T[]> =>
  checked(u16Array(item), ({ length }) => atMost(max, 'items', length));

/** BIP 32: a hardened child index has 31 bits. */
const channelIndex = checked(u32, (index) => atMost(2 ** 31 - 2, 'as a channel index', index));

const publicKeys = {
  fundingPubkey: point,
  revocationBasepoint: point,
  paymentBasepoint: point,
  delayedPaymentBasepoint: point,
  htlcBasepoint: point,
};

const limits = {
  dustLimitSatoshis: satoshis,
  maxHtlcValueInFlightMsat: limitMsat,
  channelReserveSatoshis: satoshis,
  htlcMinimumMsat: msat,
  toSelfDelay: u16,
  maxAcceptedHtlcs: u16,
};

/** What both sides have agreed on in `open_channel`, `accept_channel` and `funding_created`. */
export const channelTerms = struct({
  isOpener: flag,
  remoteNodeId: curvePoint,
  temporaryChannelId: bytes32,
  fundingSatoshis: satoshis,
  pushMsat: msat,
  feeratePerKw: u32,
  funding: struct({ txid, outputIndex: u16 }),
  local: struct(limits),
  remote: struct({ ...limits, ...publicKeys }),
  firstPerCommitmentPoint: curvePoint,
});

const htlcLocation = struct({ channelIndex, id: u64 });
/** BOLT 2 lets each side offer 483 HTLCs. */
const MAX_HTLCS = 483;

/** One side's updates in a commitment. A removal without a preimage is a failure. */
const updates = struct({
  removals: list(struct({ id: u64, paymentPreimage: optional(bytes32) }), 2 * MAX_HTLCS),
  feeratePerKw: optional(u32),
  adds: list(
    struct({ id: u64, amountMsat: msat, paymentHash: bytes32, cltvExpiry: u32, incoming: optional(htlcLocation) }),
    MAX_HTLCS,
  ),
});

const variant = oneOf(['closerOutputOnly', 'closeeOutputOnly', 'closerAndCloseeOutputs']);

/** The owner allows this much above the spending limit, for a payment hash or for an output script. */
const approval = struct({ kind: oneOf(['payment', 'withdrawal']), subject: u16Bytes, amountMsat: msat });

/** The comment on each request ends with what the signer returns for it. */
export const request = tagged({
  /** The encoded `standings`. */
  channels: struct({}),
  /** The encoded `channelKeys`. */
  keys: struct({
    channelIndex,
    firstPoint: commitmentNumber,
    numPoints: checked(u8, (count) => atMost(MAX_POINTS, 'points', count)),
  }),
  /**
   * An opener asks twice: before and after it has the peer's signature. Our `funding_created` or `funding_signed`.
   */
  open: struct({ channelIndex, terms: channelTerms, signature: optional(signature) }),
  /** The peer has sent `channel_ready`. Nothing. */
  ready: struct({ channelIndex, secondPerCommitmentPoint: curvePoint }),
  /** Adds our updates to the peer's commitment `number`. Our `commitment_signed`. */
  sign: struct({ channelIndex, number: commitmentNumber, updates }),
  /** Adds the peer's updates to our commitment `number`, and revokes the one before. Our `revoke_and_ack`. */
  revoke: struct({
    channelIndex,
    number: commitmentNumber,
    updates,
    signature,
    htlcSignatures: list(signature, 2 * MAX_HTLCS),
  }),
  /** The peer has revoked its commitment `number`. Nothing. */
  revoked: struct({
    channelIndex,
    number: commitmentNumber,
    perCommitmentSecret: bytes32,
    nextPerCommitmentPoint: curvePoint,
  }),
  /** The node is about to fulfill an incoming HTLC. Nothing. */
  preimage: struct({ channelIndex, id: u64, paymentPreimage: bytes32 }),
  /** Our message with the closing signatures or, if the peer's signature is given, the complete transaction. */
  close: struct({
    channelIndex,
    localScript: u16Bytes,
    remoteScript: u16Bytes,
    feeSatoshis: satoshis,
    form: tagged({
      legacy: struct({ feeRange: optional(struct({ minFeeSatoshis: satoshis, maxFeeSatoshis: satoshis })) }),
      simple: struct({ closer: oneOf(['local', 'remote']), locktime: u32, variants: list(variant, 3) }),
    }),
    remoteSignature: optional(signature),
  }),
  /** The signer broadcasts our commitment itself. Nothing. */
  forceClose: struct({ channelIndex }),
  /** Our `announcement_signatures`. */
  announce: struct({ channelIndex, shortChannelId }),
  /** The signer broadcasts this payment from its wallet itself. Nothing. */
  spend: struct({
    inputs: list(struct({ txid, outputIndex: u32 }), 2_000),
    outputs: list(struct({ script: u16Bytes, amountSat: satoshis }), 2_000),
    lockTime: u32,
  }),
  /** Only for the owner. A report in JSON. */
  report: struct({}),
  /** Only for the owner. Nothing. */
  lockOut: struct({}),
  /** Only for the owner. Nothing. */
  approve: approval,
  /** Only for the owner. The latest entries of the signer's log that have a lower id than `beforeId`, in JSON. */
  log: struct({
    kind: optional(text),
    beforeId: optional(u64),
    limit: checked(u16, (count) => atMost(MAX_LOG_ENTRIES, 'entries', count)),
  }),
});

/** A node sends one batch at a time. An empty batch asks for the signer's status. */
export const batch = list(request, MAX_REQUESTS);

/** Encodes a batch from its encoded requests. */
export const batchOf = (requests: readonly Uint8Array[]): Uint8Array =>
  concat([encode(u16, requests.length), ...requests]);

const answer = tagged({
  done: struct({ result: longBytes }),
  refused: struct({ rule: text, reason: text }),
  /** The signer has refused an earlier step of the same channel in this batch. */
  skipped: struct({}),
});

const status = struct({
  height: u32,
  /** The signer's wallet has no transaction below this height. */
  firstHeight: u32,
  /** The signer knows every channel from the first index on, and has not used the next. */
  firstIndex: u32,
  nextIndex: u32,
  spendingLimitMsat: msat,
  feeLimitMsat: msat,
  remainingFeeMsat: msat,
  remainingChannels: u32,
  /** The most HTLCs that a new channel may allow in each direction. */
  maxHtlcs: u16,
  /** The highest feerate to which a commitment may be raised. */
  maxFeeratePerKw: u32,
  /** The feerate at which the signer computes its fee reserve. */
  reserveFeeratePerKw: u32,
  /** The next two fields are `CoverTerms`. */
  minCoverMsat: msat,
  unreadyChannels: u16Array(u32),
  alarms: u16Array(struct({ code: text, message: text })),
});

/** The signer answers each batch, and also sends its status after each block. */
export const reply = struct({
  answers: optional(u16Array(answer)),
  remainingMsat: msat,
  remainingCoverMsat: msat,
  /** What is left of each approval. */
  approvals: u16Array(approval),
  status: optional(status),
});

export const channelKeys = struct({ publicKeys: struct(publicKeys), points: u16Array(point) });

export const standings = u16Array(
  struct({
    channelIndex,
    isRecovered: flag,
    localCommitmentNumber: commitmentNumber,
    remoteCommitmentNumber: commitmentNumber,
    remoteRevocations: commitmentNumber,
  }),
);

export type Request = ValueOf<typeof request>;
export type RequestOf<Type extends Request['type']> = Extract<Request, { readonly type: Type }>;
export type Updates = ValueOf<typeof updates>;
export type ChannelTerms = ValueOf<typeof channelTerms>;
export type Approval = ValueOf<typeof approval>;
export type Answer = ValueOf<typeof answer>;
export type Status = ValueOf<typeof status>;
export type Reply = ValueOf<typeof reply>;
export type Standing = ValueOf<typeof standings>[number];

/**
 * Returns whether a request must wait for the earlier requests of its channel. The others protect funds or change
 * nothing, so they pass a request that the signer has refused.
 */
export const isOrdered = ({ type }: Request): boolean =>
  ['open', 'ready', 'sign', 'revoke', 'revoked', 'close', 'announce'].includes(type);

const FRAME_BYTES = 65_000;

/** Splits a message into BOLT 8 messages. The first byte of each says whether another follows. */
export function framesOf(message: Uint8Array): Uint8Array[] {
  const frames: Uint8Array[] = [];
  for (let start = 0; start < message.length; start += FRAME_BYTES) {
    const end = start + FRAME_BYTES;
    frames.push(concat([Uint8Array.of(Number(end < message.length)), message.subarray(start, end)]));
  }
  return frames;
}

/** Returns a function that takes each frame of a connection, and returns the message that the frame completes. */
export function frameJoiner(): (frame: Uint8Array) => Uint8Array | undefined {
  let parts: Uint8Array[] = [];
  return (frame) => {
    parts.push(frame.slice(1));
    atMost(Math.ceil(MAX_MESSAGE_BYTES / FRAME_BYTES), 'frames in a message', parts.length);
    if (frame[0] !== 0) return undefined;
    const message = new Uint8Array(concat(parts));
    parts = [];
    return message;
  };
}
