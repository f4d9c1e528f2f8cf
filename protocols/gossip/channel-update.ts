import type { Msat } from '../units.ts';
import type { MessageOf } from '../wire/messages.ts';
import {
  decodeGossip,
  encodeGossip,
  isGossip,
  requireSignatures,
  signedHash,
  type GossipOf,
  type Sign,
  type SignatureClaim,
} from './gossip-message.ts';
import { encodeInboundFee, type InboundFee } from './inbound-fee.ts';

type ChannelUpdate = MessageOf<'channel_update'>;

/** These are bits of `message_flags` (BOLT 7, "The `channel_update` Message"). */
const MUST_BE_ONE = 1;
const DONT_FORWARD = 2;
/** These are bits of `channel_flags`. */
const DIRECTION = 1;
const DISABLE = 2;

/** A node announces this policy for its direction of a channel. */
export interface ChannelPolicy {
  readonly chainHash: Uint8Array;
  readonly shortChannelId: bigint;
  /** The direction is 0 if the origin is `node_id_1` of the channel's announcement, and 1 if it is `node_id_2`. */
  readonly direction: 0 | 1;
  readonly disabled: boolean;
  /** Only the channel's peer may see such an update. */
  readonly dontForward: boolean;
  /**
   * The timestamp is in seconds since 1970. It must be greater than in every earlier update of the node for the
   * channel.
   */
  readonly timestamp: number;
  readonly cltvExpiryDelta: number;
  readonly htlcMinimumMsat: Msat;
  readonly htlcMaximumMsat: Msat;
  readonly feeBaseMsat: number;
  readonly feeProportionalMillionths: number;
  readonly inboundFee?: InboundFee | undefined;
}

/** Makes and signs an update. */
export function signChannelUpdate(policy: ChannelPolicy, signWithNodeKey: Sign): GossipOf<'channel_update'> {
  const { direction, disabled, dontForward, inboundFee, ...fields } = policy;
  const extension = encodeInboundFee(inboundFee);
  const unsigned: ChannelUpdate = {
    type: 'channel_update',
    signature: new Uint8Array(64),
    messageFlags: MUST_BE_ONE | (dontForward ? DONT_FORWARD : 0),
    channelFlags: (direction === 1 ? DIRECTION : 0) | (disabled ? DISABLE : 0),
    ...fields,
    ...(extension && { extension }),
  };
  return signed(unsigned, signWithNodeKey);
}

/** Signs an update of ours again under another id of its channel. Such a copy is not for gossip. */
export function renamedUpdate(update: Uint8Array, shortChannelId: bigint, signWithNodeKey: Sign): Uint8Array {
  const gossip = decodeGossip(update);
  if (!isGossip(gossip, 'channel_update'))
    throw new RangeError(`expected a channel_update, got ${gossip.message.type}`);
  return signed({ ...gossip.message, shortChannelId, messageFlags: MUST_BE_ONE | DONT_FORWARD }, signWithNodeKey).raw;
}

function signed(unsigned: ChannelUpdate, signWithNodeKey: Sign): GossipOf<'channel_update'> {
  const signature = signWithNodeKey(signedHash(encodeGossip<'channel_update'>(unsigned)));
  return encodeGossip<'channel_update'>({ ...unsigned, signature });
}

/**
 * `node_id_1` or `node_id_2` of the channel's announcement signs an update, as `updateDirection` says (BOLT 7, "The
 * `channel_update` Message").
 */
export function channelUpdateClaims(gossip: GossipOf<'channel_update'>, nodeId: Uint8Array): SignatureClaim[] {
  return [{ field: 'signature', signature: gossip.message.signature, hash: signedHash(gossip), key: nodeId }];
}

/** Throws `GossipError` if the node has not signed the update. */
export function verifyChannelUpdate(gossip: GossipOf<'channel_update'>, nodeId: Uint8Array): void {
  requireSignatures(channelUpdateClaims(gossip, nodeId));
}

/** Returns 0 if the update comes from `node_id_1`, 1 if it comes from `node_id_2`. */
export function updateDirection(update: ChannelUpdate): 0 | 1 {
  return (update.channelFlags & DIRECTION) === 0 ? 0 : 1;
}

export function isDisabled(update: ChannelUpdate): boolean {
  return (update.channelFlags & DISABLE) !== 0;
}

/** Returns whether only the channel's peer may see the update. */
export function isDontForward(update: ChannelUpdate): boolean {
  return (update.messageFlags & DONT_FORWARD) !== 0;
}

/**
 * Returns whether the update sets the bit that BOLT 7 now requires. In old updates the bit said that there was a
 * maximum, so one without it is read as having none.
 */
export function hasRequiredFlag(update: ChannelUpdate): boolean {
  return (update.messageFlags & MUST_BE_ONE) !== 0;
}
