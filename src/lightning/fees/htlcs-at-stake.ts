/** Converts the node's channels and HTLCs into the input of `enforcement`. */
import { htlcSums, slotsOf } from '../../../machines/channel/commitments/balances.ts';
import { takesUpdates } from '../../../machines/channel/lifecycle.ts';
import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import type { OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import { GIVE_UP_BLOCKS } from '../../../machines/forwarding/rules.ts';
import { htlcKey } from '../../../machines/htlc/htlc-table.ts';
import { maxOf, minOf, toMsat, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import {
  MIN_FEERATE_PER_KW,
  worstCloseSat,
  type ChannelOutputs,
  type HtlcAtStake,
} from '../../bitcoin/sweep/enforcement.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { AcceptedHtlc } from '../payments/switch/accepted-htlcs.ts';
import { htlcKey as locationKey } from '../payments/switch/htlc-key.ts';

type Direction = 'offered' | 'received';

export interface PeerStake extends HtlcAtStake, Pick<AcceptedHtlc, 'acceptedAtMs'> {
  /** The peer that offered the incoming HTLC. Undefined for a channel that does not exist yet. */
  readonly peer: NodeId | undefined;
  /** If the HTLC is still at stake after the block at this height, we can no longer prevent its loss. */
  readonly deadline?: number | undefined;
}

export const hasHtlcs = ({ htlcs }: LiveChannel): boolean => htlcs.size > 0;

/**
 * Returns true if an HTLC of this amount has an output in our commitment. The peer's dust limit does not matter, since
 * we need wallet funds only to claim HTLCs from our own commitment.
 */
export const hasOutput = ({ data }: LiveChannel, amountMsat: Msat): boolean =>
  amountMsat >= toMsat(data.local.dustLimitSatoshis);

/**
 * Returns the number and total amount of a channel's non-dust HTLCs. The result includes both pending HTLCs and HTLCs
 * that are in a valid commitment.
 */
export function countOutputs({ data, htlcs }: LiveChannel): Record<Direction, number> & { amountMsat: Msat } {
  const all = { offered: 0, received: 0, amountMsat: 0n };
  if (htlcs.size === 0) return all;
  for (const { direction, count, dustCount, amountMsat, dustMsat } of htlcSums(data, htlcs, 'local')) {
    all[direction] += count - dustCount;
    all.amountMsat += amountMsat - dustMsat;
  }
  return all;
}

/**
 * Returns the current number of HTLC outputs in our commitment, and the number that the peer could reach by adding as
 * many tiny HTLCs as possible. `numAdded` is the number of HTLCs that we are about to offer.
 */
export function channelOutputs(channel: LiveChannel, numAdded: number = 0): ChannelOutputs {
  const { data, index: channelIndex, lifecycle } = channel;
  const format = formatOf(data);
  if (data.fundingSpend !== undefined) return { channelIndex, format };
  const { offered, received } = countOutputs(channel);
  // Use the channel's fixed limits to compute how many HTLCs the peer can add
  // (BOLT 2, "Adding an HTLC: update_add_htlc"). The peer's balance is not a safe bound, because the balance can grow.
  const { maxHtlcValueInFlightMsat, htlcMinimumMsat, dustLimitSatoshis } = data.local;
  const byValue = maxHtlcValueInFlightMsat / maxOf(htlcMinimumMsat, toMsat(dustLimitSatoshis));
  const slots = takesUpdates(lifecycle) ? Number(minOf(BigInt(slotsOf(data.local, 'output')), byValue)) : 0;
  const own = offered + numAdded;
  return { channelIndex, format, outputs: { now: own + received, max: own + Math.max(slots, received) } };
}

export const withOneMoreOutput = (htlc: HtlcAtStake): HtlcAtStake => ({
  ...htlc,
  channels: htlc.channels.map((each) =>
    each.outputs ? { ...each, outputs: { ...each.outputs, max: each.outputs.max + 1 } } : each,
  ),
});

const costFactorOf = ({ data }: LiveChannel): Sat =>
  worstCloseSat(formatOf(data), slotsOf(data.local, 'output'), MIN_FEERATE_PER_KW);

/** Describes an HTLC that may arrive over this channel. */
export const stakeIn = (channel: LiveChannel, amountMsat: Msat): PeerStake => ({
  amountMsat,
  channels: [channelOutputs(channel)],
  costFactor: costFactorOf(channel),
  peer: channel.nodeId,
});

/**
 * Lists the accepted HTLCs that the wallet may have to enforce. Our own payments are left out, since we lose nothing if
 * they resolve late.
 */
export function htlcsAtStake(channels: Pick<ChannelManager, 'get'>, accepted: readonly AcceptedHtlc[]): PeerStake[] {
  const unoffered = unofferedByChannel(
    channels,
    accepted.flatMap(({ outgoing }) => outgoing ?? []),
  );
  const known = new Map<LiveChannel, { outputs: ChannelOutputs; unclaimed: ReadonlySet<string> | undefined }>();
  function sideOf(direction: Direction, htlc: AcceptedHtlc['incoming' | 'outgoing']): ChannelOutputs[] {
    const channel = channels.get(htlc?.channelIndex ?? -1);
    if (htlc === undefined || channel === undefined || !hasOutput(channel, htlc.amountMsat)) return [];
    const side = known.get(channel) ?? {
      outputs: channelOutputs(channel, unoffered.get(channel)?.count),
      unclaimed: unclaimedHtlcs(channel),
    };
    known.set(channel, side);
    return side.unclaimed?.has(htlcKey(direction, htlc.id ?? -1n)) === false ? [] : [side.outputs];
  }
  return accepted.flatMap(({ incoming, outgoing, valueMsat: amountMsat, isUndecided, acceptedAtMs }) => {
    const [from, onward] = [channels.get(incoming.channelIndex), sideOf('offered', outgoing)];
    const sides = [...sideOf('received', incoming), ...onward];
    if (sides.length === 0 || isUndecided === true) return [];
    // In the next block, the node gives up on a forward whose outgoing HTLC is unresolved.
    const deadline = (incoming.cltvExpiry ?? Infinity) - (onward.length > 0 ? GIVE_UP_BLOCKS + 1 : 0);
    const [peer, key] = [from?.nodeId, locationKey(incoming)];
    return {
      amountMsat,
      channels: sides,
      costFactor: from ? costFactorOf(from) : 1n,
      peer,
      key,
      deadline,
      acceptedAtMs,
    };
  });
}

/**
 * Returns one entry per channel, with the total of its non-dust HTLCs. The totals include `asked`, the forwards that we
 * are about to offer.
 */
export function allHtlcs(
  channels: Pick<ChannelManager, 'where' | 'get'>,
  asked: readonly OutgoingHtlc[],
): HtlcAtStake[] {
  const unoffered = unofferedByChannel(channels, asked);
  const all: HtlcAtStake[] = [];
  for (const channel of new Set([...channels.where(hasHtlcs), ...unoffered.keys()])) {
    const added = unoffered.get(channel);
    const { offered, received, amountMsat } = countOutputs(channel);
    const count = offered + received + (added?.count ?? 0);
    if (count === 0) continue;
    all.push({
      amountMsat: amountMsat + (added?.amountMsat ?? 0n),
      count,
      channels: [channelOutputs(channel, added?.count)],
    });
  }
  return all;
}

function unofferedByChannel(
  channels: Pick<ChannelManager, 'get'>,
  htlcs: readonly OutgoingHtlc[],
): Map<LiveChannel, { count: number; amountMsat: Msat }> {
  const sums = new Map<LiveChannel, { count: number; amountMsat: Msat }>();
  for (const { id, channelIndex = -1, amountMsat } of htlcs) {
    const channel = id === undefined ? channels.get(channelIndex) : undefined;
    if (channel === undefined || !hasOutput(channel, amountMsat)) continue;
    const sum = sums.get(channel) ?? { count: 0, amountMsat: 0n };
    sums.set(channel, { count: sum.count + 1, amountMsat: sum.amountMsat + amountMsat });
  }
  return sums;
}

/** Returns the keys of the HTLCs that we still have to claim. Returns undefined until a commitment has confirmed. */
const unclaimedHtlcs = ({ data }: LiveChannel): Set<string> | undefined =>
  data.fundingSpend &&
  new Set(
    data.outputs.flatMap(({ kind, state, htlc }) =>
      kind === 'htlc' && htlc && (state === 'waiting' || state === 'claimable') ? htlcKey(htlc.direction, htlc.id) : [],
    ),
  );
