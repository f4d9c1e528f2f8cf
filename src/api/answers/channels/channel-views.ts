import { Transaction } from 'bitcoinjs-lib';
import { quiescenceOf, wholeValue, type ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import { spendableMsat } from '../../../../machines/channel/commitments/balances.ts';
import { channelIdOf, negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData, SideParameters } from '../../../../machines/channel/data.ts';
import { isPendingClose, isFunded, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { channelTypeOf } from '../../../../machines/channel/opening/channel-type.ts';
import { depthNeeded } from '../../../../machines/channel/opening/maturity.ts';
import { receivableMsat as receivableOf } from '../../../../machines/channel/splice/peer-reserve.ts';
import { STEPS } from '../../../../machines/forwarding/balance-fee.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { minOf, toMsat } from '../../../../protocols/units.ts';
import { FEATURES, hasFeature, type FeatureName } from '../../../../protocols/wire/features.ts';
import { bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import { listed } from '../../../common/listed.ts';
import { failureWords } from '../../../lightning/channels/entry-words.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { settlementOf } from '../../../lightning/channels/settlement.ts';
import { awaitsSplice } from '../../../lightning/channels/splicing/splice-exposure.ts';
import { htlcLimits } from '../../../lightning/policies/htlc-limits.ts';
import { hasLostState } from '../../../lightning/towers/tower-client.ts';
import type { TowerStanding } from '../../../lightning/towers/towers.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { closingTree } from '../closing/closing-tree.ts';
import type { EndingEntries } from '../closing/ending-entries.ts';
import { hereOf, pendingOf, subjectOf } from '../closing/pending-api.ts';
import { whyOf } from '../closing/why.ts';
import { isWorking, signerCover } from '../cover-view.ts';
import type { EndingParts } from '../reads.ts';
import { commitmentsOf } from './commitment-views.ts';
import { dualFundingView } from './dual-funding-views.ts';
import { confirmationsOf, htlcViews, isPendingIn } from './part-views.ts';
import { inboundFeeView, policyView } from './policy-view.ts';
import { aliasOf, type ShownChannel } from './shown-channel.ts';
import { formerFundingsView, spliceView } from './splice-views.ts';

export type ChannelSummary = Output<'channels'>['channels'][number];
export type ChannelDetail = Output<'channel'>;
type JournalEntryView = Output<'journal'>['entries'][number];

export function summaryOf(node: EndingParts, shown: ShownChannel, here = hereOf(node)): ChannelSummary {
  const { snapshot, htlcs, committed, error } = shown;
  const { data, value } = snapshot;
  const state = lifecycleOf(value);
  const pending = isPendingClose(state) || state === 'closed' ? pendingOf(node, shown, here).view : undefined;
  const nodeId = hexOf(data.remoteNodeId);
  const isNormal = data.remote !== undefined && state === 'normal';
  const lacksFunding = isNormal && !isFunded(snapshot);
  const { localMsat, remoteMsat, pending: unsettled } = settlementOf(snapshot, committed);
  const alias = aliasOf(node, nodeId);
  const splice = spliceView(node, snapshot);
  const receivableMsat =
    isNormal && !lacksFunding ? receivableOf(negotiated(data), htlcs, node.options.channelPolicy) : 0n;
  const doubt = shown.live === undefined ? 'trusted' : node.unverifiedChannels.stateOf(shown.live);
  const reason = data.failure === undefined ? error : failureWords(data.failure);
  return {
    channelId: hexOf(channelIdOf(data)),
    ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
    ...aliasesView(snapshot),
    nodeId,
    ...(alias !== undefined && { alias }),
    ...(data.funding && { fundingOutpoint: `${displayTxid(data.funding.txid)}:${data.funding.outputIndex}` }),
    state,
    stateValue: wholeValue(value),
    connection: value.connection,
    ...((quiescenceOf(value) !== undefined || lacksFunding) && { paused: true }),
    ...(lacksFunding && { waitsForFunding: true }),
    ...(doubt !== 'trusted' && { doubt }),
    opener: data.isOpener ? 'local' : 'remote',
    ...dualFundingView(data),
    announced: data.announce,
    capacitySat: data.fundingSatoshis,
    localMsat,
    remoteMsat,
    spendableMsat: isNormal && !lacksFunding ? spendableMsat(negotiated(data), htlcs, 'local') : 0n,
    receivableMsat: awaitsSplice(data) ? minOf(receivableMsat, toMsat(node.reserve.maxUnbackedSat)) : receivableMsat,
    numHtlcs: unsettled.length,
    ...(splice && { splice }),
    ...(reason !== undefined && { error: reason }),
    ...(pending && { ...(pending.closing && { closing: pending.closing }), limboSat: pending.totals.limboSat }),
  };
}

/** `ended` are the journal entries about the channel's end, if it has begun to end. */
export function detailOf(
  node: ApiNode,
  shown: ShownChannel,
  journalTail: readonly JournalEntryView[],
  ended: EndingEntries | undefined,
): ChannelDetail {
  const { data, value } = shown.snapshot;
  const { committed, live } = shown;
  const here = hereOf(node);
  const pending = isPendingIn(value) ? pendingOf(node, shown, here).view : undefined;
  const tree = pending && closingTree(subjectOf(node, shown), here, pending);
  const why = ended && whyOf(shown.snapshot, ended);
  const commitments = commitmentsOf(data, committed, (number) => keysOf(node, data, live).perCommitmentPoint(number));
  return {
    ...summaryOf(node, shown, here),
    feeratePerKw: data.feeratePerKw,
    fundingConfirmations: confirmationsOf(data, node.height),
    ...formerFundingsView(data),
    minimumDepth: depthNeeded(data),
    ...termsView(data, node.options.chainName),
    ...(commitments && { commitments }),
    limits: { local: limitsOf(data.local), ...(data.remote && { remote: limitsOf(data.remote) }) },
    policies: policiesOf(node, data, value),
    htlcs: htlcViews(settlementOf(shown.snapshot, committed).pending),
    ...(live && data.fundingSpend === undefined && { cover: coverView(node, live) }),
    ...(data.fundingSpend && { closingTxid: txidOf(data.fundingSpend.transaction) }),
    ...(pending && { pending }),
    ...(why && { why }),
    ...(tree && { closingTree: tree }),
    journalTail: [...journalTail],
  };
}

/** The channel's keys. Those of a channel that is over are not in memory, and are derived again. */
const keysOf = (node: ApiNode, { channelIndex }: ChannelData, live: ShownChannel['live']) =>
  live?.keys.channel ?? node.options.signer.channel(channelIndex);

const limitsOf = (side: SideParameters) => ({
  dustLimitSat: side.dustLimitSatoshis,
  channelReserveSat: side.channelReserveSatoshis,
  maxHtlcValueInFlightMsat: side.maxHtlcValueInFlightMsat,
  htlcMinimumMsat: side.htlcMinimumMsat,
  maxAcceptedHtlcs: side.maxAcceptedHtlcs,
  ...(side.maxHtlcOutputs !== undefined && { maxHtlcOutputs: side.maxHtlcOutputs }),
  toSelfDelay: side.toSelfDelay,
});

function policiesOf(node: ApiNode, data: ChannelData, value: ChannelSnapshot['value']): ChannelDetail['policies'] {
  const theirs = node.updates.theirs({ data, nodeId: hexOf(data.remoteNodeId) });
  return {
    local: localPolicy(node, data, value.connection !== 'online'),
    ...(theirs && { remote: policyView(theirs) }),
  };
}

export function localPolicy(node: ApiNode, data: ChannelData, disabled: boolean): ChannelDetail['policies']['local'] {
  const chosen = node.policies.of(data.channelIndex);
  const { feeBaseMsat, feeProportionalMillionths, cltvExpiryDelta, inboundFee, isSwitchedOff = false } = chosen;
  const followsBalance = followingOf(node, data);
  const limits = htlcLimits(data, chosen);
  const delayed = node.announcements.delayed(data.channelIndex);
  return {
    feeBaseMsat: BigInt(feeBaseMsat),
    feeProportionalMillionths,
    cltvExpiryDelta,
    ...limits,
    disabled: disabled || isSwitchedOff || limits.htlcMinimumMsat > limits.htlcMaximumMsat,
    forwarding: isSwitchedOff ? 'off' : 'on',
    ...inboundFeeView(inboundFee),
    ...(delayed && { nextUpdateAt: Math.ceil(delayed.untilMs / 1_000) }),
    ...(followsBalance && { followsBalance }),
  };
}

/** Describes how the channel's fee follows its balance; undefined if it does not. Steps are counted from 1. */
function followingOf(
  { policies, balanceFees, channels }: ApiNode,
  { channelIndex }: ChannelData,
): ChannelDetail['policies']['local']['followsBalance'] {
  const { follow } = policies.of(channelIndex);
  if (follow === undefined) return undefined;
  const now = policies.stepOf(channelIndex);
  if (now === undefined) return undefined;
  const live = channels.get(channelIndex);
  const waits = live && balanceFees.waiting(live);
  return {
    ...follow,
    step: now.step + 1,
    numSteps: STEPS,
    ...(waits && { wantedStep: waits.step + 1, nextChangeAt: Math.ceil(waits.untilMs / 1_000) }),
  };
}

const txidOf = (transaction: Uint8Array): string => Transaction.fromBuffer(transaction).getId();

type ChannelCover = NonNullable<Output<'channel'>['cover']>;

const coverView = ({ remoteSigner, towers }: ApiNode, channel: LiveChannel): ChannelCover =>
  remoteSigner === undefined
    ? channelCover(towers.list(), channel)
    : { ...signerCover(remoteSigner.info()), towers: [] };

/** Says which of the node's towers would punish the peer of a channel whose funding is not spent. */
export function channelCover(all: readonly TowerStanding[], channel: LiveChannel): ChannelCover {
  const towers = all
    .filter((tower) => isWorking(tower) && tower.covers(channel))
    .map(({ name, isOwn }) => ({ name, own: isOwn }));
  const covered = towers.length > 0;
  return { covered, towers, text: covered ? coveredText(towers) : exposedText(all, channel) };
}

function coveredText(towers: ChannelCover['towers']): string {
  const names = listed(towers.map(({ name, own }) => (own ? `${name} (own)` : name)));
  return `Watched by ${names}${towers.some(({ own }) => own) ? '' : ' (except HTLCs)'}`;
}

function exposedText(all: readonly TowerStanding[], channel: LiveChannel): string {
  const who = all.length === 0 ? 'No tower watches this channel' : 'No tower is known to watch this channel';
  if (hasLostState(channel))
    return (
      `${who}, and this node has lost its latest state: keep this node online until ` +
      'the peer has closed the channel'
    );
  if (channel.data.remoteRevocations === 0) return `${who}; the peer has not revoked a commitment yet`;
  return `${who}: keep this node online${all.length === 0 ? '' : ', and see `runnel towers`'}`;
}

// Shows what was agreed when a channel was opened: its aliases, its type and the upfront shutdown scripts.

type Channel = Output<'channel'>;

function aliasesView({
  data,
  value,
}: Pick<ChannelSnapshot, 'data' | 'value'>): Pick<Channel, 'localScidAlias' | 'remoteScidAlias' | 'zeroConf'> {
  const { localAlias, remoteAlias, isZeroConf, confirmation } = data;
  const unconfirmed = value.announcement === 'missing' ? 'missing' : 'unconfirmed';
  return {
    ...(localAlias !== undefined && { localScidAlias: formatScid(localAlias) }),
    ...(remoteAlias !== undefined && { remoteScidAlias: formatScid(remoteAlias) }),
    ...(isZeroConf && { zeroConf: confirmation === undefined ? unconfirmed : 'confirmed' }),
  };
}

function termsView(data: ChannelData, chainName: string): Pick<Channel, 'channelType' | 'closeTo'> {
  const addressOf = (side: SideParameters | undefined): string | undefined =>
    side?.upfrontShutdownScript.length
      ? segwitAddress(side.upfrontShutdownScript, bitcoinNetwork(chainName))
      : undefined;
  const [local, remote] = [addressOf(data.local), addressOf(data.remote)];
  const closeTo = { ...(local !== undefined && { local }), ...(remote !== undefined && { remote }) };
  const channelType = (Object.keys(FEATURES) as FeatureName[]).filter((name) => hasFeature(channelTypeOf(data), name));
  // A backup does not hold the type.
  return { ...(!data.isRecovered && { channelType }), ...(Object.keys(closeTo).length > 0 && { closeTo }) };
}
