import { isDisabled } from '../../../../protocols/gossip/channel-update.ts';
import { decodeInboundFee, type InboundFee } from '../../../../protocols/gossip/inbound-fee.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import { RoutingError } from '../errors.ts';

/**
 * BOLT 7's `direction` bit of `channel_flags`: 0 is from `nodeId1` to `nodeId2`, and 1 is from `nodeId2` to `nodeId1`.
 */
export type Direction = 0 | 1;

/** Names one direction of one channel, announced or not. */
export interface ChannelDirection {
  readonly shortChannelId: bigint;
  readonly direction: Direction;
}

export const opposite = ({ shortChannelId, direction }: ChannelDirection): ChannelDirection => ({
  shortChannelId,
  direction: direction === 0 ? 1 : 0,
});

/** Makes a key for maps: the short channel id, then the direction's bit. */
export const directionKeyOf = ({ shortChannelId, direction }: ChannelDirection): bigint =>
  (shortChannelId << 1n) | BigInt(direction);

/**
 * One side of a channel sets these terms for payments that are routed over it towards the other side. They are the
 * content of a `channel_update`.
 */
export interface EdgePolicy {
  readonly timestamp: number;
  readonly disabled: boolean;
  readonly cltvExpiryDelta: number;
  readonly htlcMinimumMsat: Msat;
  readonly htlcMaximumMsat: Msat;
  readonly feeBaseMsat: number;
  readonly feeProportionalMillionths: number;
  /** The same node charges this for payments that arrive over the channel, in the opposite direction. */
  readonly inboundFee?: InboundFee;
}

/** Gossip announced this channel. BOLT 7: `nodeId1` is the lexicographically lesser id. */
export interface GraphChannel {
  readonly shortChannelId: bigint;
  readonly nodeId1: NodeId;
  readonly nodeId2: NodeId;
  readonly capacityMsat: Msat;
  /** False if the channel has an unknown even feature bit, or its funding output is spent or gone. */
  readonly usable: boolean;
  /**
   * The channel would be usable, but its funding output is spent. If a splice spent it, it still forwards under this
   * id. So it stays in routes at a penalty, while other channels that are not usable are left out.
   */
  readonly maybeSpliced?: boolean;
}

export type Usability = Pick<GraphChannel, 'usable' | 'maybeSpliced'>;

const NODE_ID = /^0[23][0-9a-f]{64}$/;
const MAX_U64 = 2n ** 64n - 1n;
const MAX_U32 = 2 ** 32 - 1;

/** Throws `RoutingError` unless the id is a 33-byte compressed public key in lower-case hex. */
export function checkNodeId(nodeId: NodeId): void {
  if (!NODE_ID.test(nodeId)) {
    throw new RoutingError(
      'invalid_node_id',
      `expected a node id of 66 lower-case hex digits, got ${JSON.stringify(nodeId).slice(0, 80)}`,
    );
  }
}

/** BOLT 7: the direction of an edge is 0 if it starts at the lexicographically lesser node id. */
export function directionOf(from: NodeId, to: NodeId): Direction {
  return from < to ? 0 : 1;
}

export function policyOf(update: MessageOf<'channel_update'>): EdgePolicy {
  const inboundFee = decodeInboundFee(update.extension);
  return {
    timestamp: update.timestamp,
    disabled: isDisabled(update),
    cltvExpiryDelta: update.cltvExpiryDelta,
    htlcMinimumMsat: update.htlcMinimumMsat,
    htlcMaximumMsat: update.htlcMaximumMsat,
    feeBaseMsat: update.feeBaseMsat,
    feeProportionalMillionths: update.feeProportionalMillionths,
    ...(inboundFee && { inboundFee }),
  };
}

/**
 * Throws `RoutingError` on values that no `channel_announcement` can carry. `isKnown` says which node ids have passed
 * this check before.
 */
export function checkChannel(
  { shortChannelId, nodeId1, nodeId2, capacityMsat }: GraphChannel,
  isKnown: (nodeId: NodeId) => boolean,
): void {
  if (shortChannelId < 0n || shortChannelId > MAX_U64) {
    throw new RoutingError('invalid_short_channel_id', `expected a short channel id of 64 bits, got ${shortChannelId}`);
  }
  for (const nodeId of [nodeId1, nodeId2]) if (!isKnown(nodeId)) checkNodeId(nodeId);
  if (nodeId1 >= nodeId2) {
    throw new RoutingError('invalid_channel', `node_id_1 must be less than node_id_2, got ${nodeId1} and ${nodeId2}`);
  }
  if (capacityMsat < 0n) {
    throw new RoutingError('invalid_channel', `expected a capacity of at least 0 msat, got ${capacityMsat}`);
  }
}

/** Throws `RoutingError` on values that no `channel_update` can carry. */
export function checkPolicy(policy: EdgePolicy): void {
  const u32: (keyof EdgePolicy)[] = ['timestamp', 'feeBaseMsat', 'feeProportionalMillionths'];
  for (const field of u32) checkInteger(field, policy[field], MAX_U32);
  checkInteger('cltvExpiryDelta', policy.cltvExpiryDelta, 0xffff);
  for (const value of Object.values(policy.inboundFee ?? {}))
    checkInteger('inboundFee', value, 2 ** 31 - 1, -(2 ** 31));
  for (const field of ['htlcMinimumMsat', 'htlcMaximumMsat'] as const) {
    if (policy[field] < 0n || policy[field] > MAX_U64) {
      throw new RoutingError('invalid_policy', `expected ${field} in 64 bits, got ${policy[field]}`);
    }
  }
}

function checkInteger(field: string, value: unknown, max: number, min = 0): void {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < min || value > max) {
    throw new RoutingError(
      'invalid_policy',
      `expected ${field} to be an integer from ${min} to ${max}, got ${String(value)}`,
    );
  }
}
