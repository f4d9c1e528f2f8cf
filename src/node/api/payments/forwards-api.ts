import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { NodeApi, Output } from '../../../api/contract.ts';
import type { PaymentHub } from '../../../payments/hub.ts';
import type { ForwardRecord } from '../../../payments/records.ts';
import type { NodeNames, OwnChannels } from '../reads.ts';
import { pageOf } from './list-query.ts';

type ForwardView = Output<'forwards'>['forwards'][number];
type ChannelNames = Pick<ForwardView['incoming'], 'channelId' | 'shortChannelId'>;

/** The API's list of forwarded payments. */
export function forwardsApi(
  node: OwnChannels &
    NodeNames & { readonly payments: Pick<PaymentHub, 'listForwards' | 'forwardTotals' | 'earnedWithin'> },
): Pick<NodeApi, 'forwards'> {
  return {
    forwards: async ({ status, ...query }, caller) => {
      const page = pageOf(node, query, caller);
      const { total, forwards, next } = node.payments.listForwards({ ...page, ...(status && { status }) });
      const { earnedMsat: feeMsat, lostMsat } = node.payments.forwardTotals();
      const names = channelNames(node);
      const views = forwards.map((forward) => forwardView(forward, names));
      const { sinceMs, untilMs, channelIndex, cursor } = page;
      const isLimited = (sinceMs ?? untilMs ?? channelIndex) !== undefined && cursor === undefined;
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
  };
}

/** Finds the names of channels by their indexes, and reads each channel only once. */
function channelNames(node: OwnChannels): (channelIndex: number | undefined) => ChannelNames {
  const known = new Map<number, ChannelNames>();
  return (channelIndex) => {
    if (channelIndex === undefined) return {};
    const found = known.get(channelIndex);
    if (found !== undefined) return found;
    const data = node.channels.get(channelIndex)?.data ?? node.channelStore.load(channelIndex)?.data;
    const names = data === undefined ? {} : namesOf(data);
    known.set(channelIndex, names);
    return names;
  };
}

const namesOf = (data: ChannelData): ChannelNames => ({
  channelId: hexOf(channelIdOf(data)),
  ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
});

function forwardView(forward: ForwardRecord, names: (channelIndex: number | undefined) => ChannelNames): ForwardView {
  const { status, state, paymentHash, incomingMsat, outgoingMsat, outgoingHtlcId, feeMsat, failureCode } = forward;
  return {
    status,
    state,
    paymentHash: hexOf(paymentHash),
    incoming: { ...names(forward.incomingChannelIndex), htlcId: forward.incomingHtlcId, amountMsat: incomingMsat },
    outgoing: {
      ...names(forward.outgoingChannelIndex),
      shortChannelId: formatScid(forward.outgoingShortChannelId),
      ...(outgoingHtlcId !== undefined && { htlcId: outgoingHtlcId }),
      amountMsat: outgoingMsat,
    },
    feeMsat: feeMsat > 0n ? feeMsat : 0n,
    ...(feeMsat < 0n && { lostMsat: -feeMsat }),
    ...(failureCode !== undefined && { failureCode }),
    ...(forward.limit !== undefined && { limit: forward.limit }),
    createdAtMs: forward.createdAtMs,
    ...(forward.finishedAtMs !== undefined && { finishedAtMs: forward.finishedAtMs }),
  };
}
