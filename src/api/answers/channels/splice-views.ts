/** Shows a channel's pending splice, and the funding outputs that earlier splices have spent. */
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { minimumDepthFor } from '../../../../machines/channel/policy.ts';
import { attemptsOf } from '../../../../machines/channel/splice/attempts.ts';
import { hasViableSplice } from '../../../../machines/channel/splice/double-spends.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { formatSat } from '../../../common/amounts.ts';
import { awaitsSplice } from '../../../lightning/channels/splicing/splice-exposure.ts';
import { minFeerateAfter } from '../../../lightning/channels/splicing/splice-plans.ts';
import {
  leadingSplice,
  spliceProgress,
  whyNotReplaceable,
} from '../../../lightning/channels/splicing/splice-progress.ts';
import type { Output } from '../../contract.ts';
import type { EndingParts } from '../reads.ts';
import { aliasOf } from './shown-channel.ts';

type PendingSplice = NonNullable<Output<'channel'>['splice']>;
type Channel = Pick<ChannelSnapshot, 'data' | 'value'>;

export function spliceView(
  node: Pick<EndingParts, 'height' | 'options' | 'peers' | 'reserve'>,
  channel: Channel,
): PendingSplice | undefined {
  const splice = leadingSplice(channel.data);
  const progress = spliceProgress(channel);
  if (splice === undefined || progress === undefined) return undefined;
  const { confirmation } = splice;
  const facts = {
    ...progress,
    // The channel stops counting once it has seen enough.
    confirmations: confirmation === undefined ? 0 : Math.max(0, node.height - confirmation.blockHeight + 1),
    confirmationsNeeded: minimumDepthFor(progress.capacitySat, node.options.channelPolicy),
    attempts: attemptViews(channel.data),
    ...(whyNotReplaceable(channel, splice, node.peers) === undefined && {
      leastFeeratePerKw: minFeerateAfter(splice),
    }),
  };
  const whose = splice.isInitiator ? 'our' : "the peer's";
  const isLimited = lifecycleOf(channel.value) === 'normal' && facts.state !== 'signing' && awaitsSplice(channel.data);
  const limit = isLimited
    ? `; meanwhile the channel receives at most ${formatSat(node.reserve.maxUnbackedSat)} at a time`
    : '';
  const away = offlineNote(channel.value, node.peers.isUp(hexOf(channel.data.remoteNodeId)));
  return {
    ...facts,
    text: `${whose} splice to ${formatSat(facts.capacitySat)} ${waitOf(channel, facts, away)}${limit}`,
  };
}

export const attemptViews = (data: ChannelData): PendingSplice['attempts'] =>
  attemptsOf(data).map(({ funding, feeratePerKw, feeSat }) => ({
    txid: displayTxid(funding.txid),
    feeratePerKw,
    feeSat,
  }));

/** Says why a channel is offline. After repeated faults it is, although its peer stays connected for other channels. */
export function offlineNote({ connection }: Channel['value'], isPeerUp: boolean): string {
  if (connection !== 'offline') return '';
  return isPeerUp ? '; the peer is connected, but a fault keeps this channel offline' : '; the peer is offline';
}

function waitOf(
  { data, value }: Channel,
  { state, confirmations, confirmationsNeeded }: Omit<PendingSplice, 'text'>,
  away: string,
): string {
  if (!hasViableSplice(data)) return 'can never confirm, since one of its inputs was double-spent';
  switch (state) {
    case 'signing':
      return `waits for the peer's signatures, and payments are paused${away}`;
    case 'unconfirmed':
      return lifecycleOf(value) === 'failed'
        ? 'may still confirm instead of our commitment transaction; we would then broadcast a commitment that spends ' +
            'the splice'
        : 'is unconfirmed';
    case 'confirming':
      return `has ${confirmations} of ${confirmationsNeeded} confirmations`;
    case 'locking':
      return `has enough confirmations, and waits for the peer to lock it too${away}`;
  }
}

/** Returns the pending splices of all channels. */
export const pendingSplices = (node: EndingParts): NonNullable<Output<'pending'>['splices']> =>
  [...node.channels.all()].flatMap((channel) => {
    const splice = spliceView(node, channel);
    if (splice === undefined) return [];
    const { data, nodeId } = channel;
    const alias = aliasOf(node, nodeId);
    return {
      channelId: hexOf(channelIdOf(data)),
      ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
      nodeId,
      ...(alias !== undefined && { alias }),
      ...splice,
    };
  });

export function formerFundingsView({
  funding,
  formerFundings,
}: ChannelData): Pick<Output<'channel'>, 'formerFundings'> {
  if (funding === undefined || formerFundings === undefined) return {};
  return {
    formerFundings: formerFundings.map((former, place) => ({
      fundingOutpoint: outpointKey(former.funding),
      ...(former.shortChannelId !== undefined && { shortChannelId: formatScid(former.shortChannelId) }),
      capacitySat: former.fundingSatoshis,
      spliceTxid: displayTxid((formerFundings[place + 1]?.funding ?? funding).txid),
      localChangeSat: former.localContributionSat,
      remoteChangeSat: former.remoteContributionSat,
      ownFeeSat: former.localFeeSat,
    })),
  };
}
