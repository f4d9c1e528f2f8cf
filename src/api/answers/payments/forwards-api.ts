import { uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { ForwardRecord } from '../../../lightning/payments/records.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import type { OwnChannels } from '../reads.ts';
import { pageOf } from './list-query.ts';

type ForwardView = Output<'forwards'>['forwards'][number];
type ChannelNames = Pick<ForwardView['incoming'], 'channelId' | 'shortChannelId'>;
type ChannelReader = (channelIndex: number | undefined) => ChannelData | undefined;

/** The API's methods that list forwarded payments, and make a node keep HTLCs. */
export function forwardsApi(node: ApiNode): Pick<NodeApi, 'forwards' | 'keephtlcs'> {
  return {
    forwards: async ({ status, ...query }, caller) => {
      const page = pageOf(node, query, caller);
      const { total, forwards, next } = node.payments.listForwards({ ...page, ...(status && { status }) });
      const { earnedMsat: feeMsat, lostMsat } = node.payments.forwardTotals();
      const channelAt = channelReader(node);
      const views = forwards.map((forward) => forwardView(forward, channelAt));
      const { sinceMs, untilMs, paidSinceMs, paidUntilMs, channelIndex, cursor } = page;
      const isLimited =
        (sinceMs ?? untilMs ?? paidSinceMs ?? paidUntilMs ?? channelIndex) !== undefined && cursor === undefined;
      const mayHaveEarned = status === undefined || status === 'settled';
      return {
        total,
        feeMsat,
        ...(isLimited && mayHaveEarned && { limitedFeeMsat: node.payments.earnedWithin(page) }),
        lostMsat,
        forwards: views,
        ...(next !== undefined && { next }),
      };
    },
    // On another chain than regtest this would lock the funds of other people.
    keephtlcs: async ({ share = 1, ...terms }) => {
      const { chainName } = node.options;
      if (chainName === 'regtest') return node.payments.keepHtlcs({ share, ...terms });
      const message = `a node stalls HTLCs on regtest only, and this node is on ${chainName}`;
      throw new ApiError('refused', 'regtest_only', message, { hint: 'start a test mesh with `runnel cluster`' });
    },
  };
}

/** Finds channels by their indexes, and reads each only once. */
export function channelReader(node: OwnChannels): ChannelReader {
  const known = new Map<number, ChannelData | undefined>();
  return (channelIndex) => {
    if (channelIndex === undefined) return undefined;
    if (!known.has(channelIndex))
      known.set(
        channelIndex,
        node.channels.get(channelIndex)?.data ?? node.channelStore.loadIfSound(channelIndex)?.data,
      );
    return known.get(channelIndex);
  };
}

export function namesOf(data: ChannelData | undefined): ChannelNames {
  if (data === undefined) return {};
  return {
    channelId: hexOf(channelIdOf(data)),
    ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
  };
}

/** The outgoing channel is shown by the id that the onion used, unless that id is another channel's. */
function outgoingNames(data: ChannelData | undefined, named: bigint): Omit<ForwardView['outgoing'], 'amountMsat'> {
  const ids = data === undefined ? [] : uniqueIdsOf(data);
  const [used = named] = ids.includes(named) ? [] : ids;
  return {
    ...namesOf(data),
    shortChannelId: formatScid(used),
    ...(used !== named && { requestedShortChannelId: formatScid(named) }),
  };
}

export function forwardView(forward: ForwardRecord, channelAt: ChannelReader): ForwardView {
  const { status, state, paymentHash, incomingMsat, outgoingMsat, outgoingHtlcId, feeMsat, failureCode } = forward;
  return {
    status,
    state,
    paymentHash: hexOf(paymentHash),
    incoming: {
      ...namesOf(channelAt(forward.incomingChannelIndex)),
      htlcId: forward.incomingHtlcId,
      amountMsat: incomingMsat,
    },
    outgoing: {
      ...outgoingNames(channelAt(forward.outgoingChannelIndex), forward.outgoingShortChannelId),
      ...(outgoingHtlcId !== undefined && { htlcId: outgoingHtlcId }),
      amountMsat: outgoingMsat,
    },
    ...(forward.isSettledByHook && { settledByHook: true }),
    feeMsat: feeMsat > 0n ? feeMsat : 0n,
    ...(feeMsat < 0n && { lostMsat: -feeMsat }),
    ...(failureCode !== undefined && { failureCode }),
    ...(forward.limit !== undefined && { limit: forward.limit }),
    createdAtMs: forward.createdAtMs,
    ...(forward.finishedAtMs !== undefined && { finishedAtMs: forward.finishedAtMs }),
  };
}
