/** Shows a channel in lnd's terms, from its opening to its close. */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import * as pb from 'lightning/generated/lightning_pb.js';
import type { ChannelData, SideParameters } from '../../../../machines/channel/data.ts';
import { hasEnded, isClosingCooperatively } from '../../../../machines/channel/lifecycle.ts';
import { formatOf } from '../../../../machines/channel/opening/channel-type.ts';
import { onFirstFunding } from '../../../../machines/channel/splice/funding-views.ts';
import { stageOf } from '../../../../machines/htlc/htlc-states.ts';
import { displayHash, displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { sumOf, toMsat, toSatFloor, type Msat, type Sat } from '../../../../protocols/units.ts';
import { commitmentsOf } from '../../../api/answers/channels/commitment-views.ts';
import { shownLive } from '../../../api/answers/channels/shown-channel.ts';
import { closingTransaction, mutualShare } from '../../../api/answers/closing/closing-view.ts';
import { subjectOf } from '../../../api/answers/closing/pending-api.ts';
import type { PendingFunds } from '../../../api/answers/closing/pending-channel-view.ts';
import type { PendingChannel, PendingOutput } from '../../../api/answers/closing/pending-view.ts';
import { bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import type { ChannelTotals } from '../../../lightning/channels/channel-rows.ts';
import { figuresOf } from '../../../lightning/channels/commitment-figures.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { withoutFalseTwins } from '../../../lightning/channels/twins.ts';
import type { Node } from '../../../node/node.ts';
import { secondsOf } from '../values.ts';
import { outPointOf } from './wallet-terms.ts';

const AnchorState = pb.PendingChannelsResponse_ForceClosedChannel_AnchorState;
const ClosureType = pb.ChannelCloseSummary_ClosureType;

/** Like lnd, this lists a channel as open until its closing transaction is signed. */
export const isListedOpen = ({ lifecycle, data }: LiveChannel): boolean =>
  lifecycle === 'normal' || (isClosingCooperatively(lifecycle) && data.localReady);

export const isActive = ({ lifecycle, value, isFunded }: LiveChannel): boolean =>
  lifecycle === 'normal' && value.connection === 'online' && isFunded;

export const pointTextOf = ({ funding }: Pick<ChannelData, 'funding'>): string =>
  funding === undefined ? '' : `${displayTxid(funding.txid)}:${funding.outputIndex}`;

export const channelAt = ({ channels }: Node, point: string): LiveChannel | undefined =>
  withoutFalseTwins(
    [...channels.all()].filter(({ data }) => pointTextOf(data) === point),
    ({ data }) => data,
  )[0];

export const channelPointOf = ({ funding }: Pick<ChannelData, 'funding'>): Init<typeof pb.ChannelPointSchema> => ({
  fundingTxid: { case: 'fundingTxidBytes', value: funding?.txid ?? new Uint8Array() },
  outputIndex: funding?.outputIndex ?? 0,
});

export function idsOf(data: ChannelData): { chanId: bigint; aliasScids: bigint[]; zeroConfConfirmedScid: bigint } {
  const { shortChannelId, localAlias, isZeroConf } = data;
  return {
    chanId: shortChannelId ?? (isZeroConf && localAlias) ?? 0n,
    // Runnel gives every channel an alias, but payments use it only for these.
    aliasScids: localAlias !== undefined && (isZeroConf || !data.announce) ? [localAlias] : [],
    zeroConfConfirmedScid: (isZeroConf && shortChannelId) ?? 0n,
  };
}

/** lnd has no name for zero-fee commitments. */
const commitmentTypeOf = (data: ChannelData): pb.CommitmentType =>
  formatOf(data) === 'anchors' && !data.isRecovered
    ? pb.CommitmentType.ANCHORS
    : pb.CommitmentType.UNKNOWN_COMMITMENT_TYPE;

const openerOf = ({ isOpener }: ChannelData): pb.Initiator => (isOpener ? pb.Initiator.LOCAL : pb.Initiator.REMOTE);

/** lnd lists the limits that a side must obey, whereas BOLT 2 lists those that it sets for the other side. */
const constraintsOf = (side: SideParameters, other: SideParameters): Init<typeof pb.ChannelConstraintsSchema> => ({
  csvDelay: other.toSelfDelay,
  chanReserveSat: other.channelReserveSatoshis,
  dustLimitSat: side.dustLimitSatoshis,
  maxPendingAmtMsat: other.maxHtlcValueInFlightMsat,
  minHtlcMsat: other.htlcMinimumMsat,
  maxAcceptedHtlcs: other.maxAcceptedHtlcs,
});

function pushedSat(data: ChannelData, firstLocalMsat: Msat | undefined): Sat {
  if (firstLocalMsat === undefined || data.dualFunding !== undefined) return 0n;
  return toSatFloor(data.isOpener ? toMsat(onFirstFunding(data).fundingSatoshis) - firstLocalMsat : firstLocalMsat);
}

export function openChannelOf(
  { options }: Node,
  channel: LiveChannel,
  totals: ChannelTotals | undefined,
  peerAlias = '',
): Init<typeof pb.ChannelSchema> {
  const { data } = channel;
  const { local, remote = local } = data;
  const { localMsat, remoteMsat, htlcs: _, ...commitment } = figuresOf(channel);
  const pendingHtlcs = [...channel.htlcs.rows()]
    .filter(({ state }) => stageOf(state, 'local') === 'in')
    .map(({ details, state }) => ({
      incoming: details.direction === 'received',
      amount: toSatFloor(details.amountMsat),
      hashLock: details.paymentHash,
      expirationHeight: details.cltvExpiry,
      htlcIndex: details.id,
      lockedIn: stageOf(state, 'remote') === 'in',
    }));
  const closeTo = local.upfrontShutdownScript;
  return {
    active: isActive(channel),
    remotePubkey: channel.nodeId,
    channelPoint: pointTextOf(data),
    capacity: data.fundingSatoshis,
    localBalance: toSatFloor(localMsat),
    remoteBalance: toSatFloor(remoteMsat),
    unsettledBalance: sumOf(pendingHtlcs.map(({ amount }) => amount)),
    numUpdates: BigInt(data.localCommitmentNumber),
    pendingHtlcs,
    csvDelay: remote.toSelfDelay,
    private: !data.announce,
    initiator: data.isOpener,
    chanStatusFlags: 'ChanStatusDefault',
    localChanReserveSat: remote.channelReserveSatoshis,
    remoteChanReserveSat: local.channelReserveSatoshis,
    commitmentType: commitmentTypeOf(data),
    closeAddress: closeTo.length === 0 ? '' : segwitAddress(closeTo, bitcoinNetwork(options.chainName)),
    pushAmountSat: pushedSat(data, totals?.firstLocalMsat),
    totalSatoshisSent: toSatFloor(totals?.sentMsat ?? 0n),
    totalSatoshisReceived: toSatFloor(totals?.receivedMsat ?? 0n),
    lifetime: secondsOf(channel.uptime.observedMs(options.clock.now())),
    uptime: secondsOf(channel.uptime.onlineMs(options.clock.now())),
    localConstraints: constraintsOf(local, remote),
    remoteConstraints: constraintsOf(remote, local),
    zeroConf: data.isZeroConf === true,
    peerAlias,
    peerScidAlias: data.remoteAlias ?? 0n,
    ...idsOf(data),
    ...commitment,
  };
}

export function pendingChannelOf(
  channel: LiveChannel,
  chanStatusFlags = '',
): Init<typeof pb.PendingChannelsResponse_PendingChannelSchema> {
  const { data } = channel;
  const { localMsat, remoteMsat } = figuresOf(channel);
  return {
    remoteNodePub: channel.nodeId,
    channelPoint: pointTextOf(data),
    capacity: data.fundingSatoshis,
    localBalance: toSatFloor(localMsat),
    remoteBalance: toSatFloor(remoteMsat),
    localChanReserveSat: data.remote?.channelReserveSatoshis ?? 0n,
    remoteChanReserveSat: data.local.channelReserveSatoshis,
    initiator: openerOf(data),
    commitmentType: commitmentTypeOf(data),
    chanStatusFlags,
    private: !data.announce,
  };
}

/** An anchor may never be worth its sweep, so it does not keep a channel pending. */
const isAwaited = ({ kind, account }: PendingOutput): boolean => account === 'limbo' && kind !== 'anchor';

/**
 * Whether lnd would list the channel as closed: its close has confirmed, and no output is left to claim. Runnel itself
 * watches the channel until these transactions are too deep for a reorg.
 */
export const isResolved = ({ state, closing, outputs, numHtlcs }: PendingFunds): boolean =>
  hasEnded(state) || ((closing?.confirmations ?? 0) > 0 && numHtlcs === 0 && !outputs.some(isAwaited));

const CLOSURES = {
  mutual: ClosureType.COOPERATIVE_CLOSE,
  local: ClosureType.LOCAL_FORCE_CLOSE,
  remote: ClosureType.REMOTE_FORCE_CLOSE,
  remoteNext: ClosureType.REMOTE_FORCE_CLOSE,
  ahead: ClosureType.REMOTE_FORCE_CLOSE,
  unknown: ClosureType.REMOTE_FORCE_CLOSE,
  revoked: ClosureType.BREACH_CLOSE,
} as const;

function closerOf({ simpleClose }: ChannelData, { closing }: PendingChannel): pb.Initiator {
  // With option_simple_close, the side that asked for the close pays. Otherwise only the journal knows who asked.
  if (closing === undefined || (closing.kind === 'mutual' && simpleClose === undefined)) return pb.Initiator.UNKNOWN;
  const isLocal = closing.kind === 'mutual' ? simpleClose?.pays === true : closing.kind === 'local';
  return isLocal ? pb.Initiator.LOCAL : pb.Initiator.REMOTE;
}

function statusFlagsOf(data: ChannelData, view: PendingChannel): string {
  if (view.state === 'fallenBehind') return data.isRecovered ? 'ChanStatusRestored' : 'ChanStatusLocalDataLoss';
  const closer = closerOf(data, view);
  return [
    ...(view.closing?.kind === 'local' ? ['ChanStatusBorked', 'ChanStatusCommitBroadcasted'] : []),
    ...(view.closing?.kind === 'mutual' ? ['ChanStatusCoopBroadcasted'] : []),
    ...(closer === pb.Initiator.LOCAL ? ['ChanStatusLocalCloseInitiator'] : []),
    ...(closer === pb.Initiator.REMOTE ? ['ChanStatusRemoteCloseInitiator'] : []),
  ].join('|');
}

export function waitingCloseOf(
  node: Node,
  channel: LiveChannel,
  view: PendingChannel,
  withRaw: boolean,
): Init<typeof pb.PendingChannelsResponse_WaitingCloseChannelSchema> {
  const { data, htlcs, keys } = channel;
  const { local, remote } = commitmentsOf(data, htlcs, (number) => keys.channel.perCommitmentPoint(number)) ?? {};
  const transaction = withRaw ? closingTransaction(subjectOf(node, shownLive(node, channel))) : undefined;
  const pending = pendingChannelOf(channel, statusFlagsOf(data, view));
  return {
    channel: pending,
    limboBalance: pending.localBalance ?? 0n,
    commitments: {
      localTxid: local?.txid ?? '',
      remoteTxid: remote?.txid ?? '',
      localCommitFeeSat: local?.feeSat ?? 0n,
      remoteCommitFeeSat: remote?.feeSat ?? 0n,
    },
    closingTxid: view.closing?.txid ?? '',
    closingTxHex: transaction?.toHex() ?? '',
    blocksTilCloseConfirmed: 1,
  };
}

export function forceClosingOf(
  { height }: Node,
  channel: LiveChannel,
  { outputs, closing, totals }: PendingChannel,
): Init<typeof pb.PendingChannelsResponse_ForceClosedChannelSchema> {
  const maturityOf = (output: PendingOutput | undefined): { maturityHeight: number; blocksTilMaturity: number } => {
    const { waitsFor, untilHeight } = output ?? {};
    if (untilHeight === undefined || waitsFor === 'depth') return { maturityHeight: 0, blocksTilMaturity: 0 };
    // After a CSV delay, lnd names the first block that may hold the sweep. Runnel names the block before it.
    const maturityHeight = untilHeight + (waitsFor === 'delay' ? 1 : 0);
    return { maturityHeight, blocksTilMaturity: maturityHeight - height };
  };
  const anchor = outputs.find(({ kind }) => kind === 'anchor');
  const isAnchorLost = anchor === undefined || anchor.holder === 'peer';
  return {
    channel: pendingChannelOf(channel),
    closingTxid: closing?.txid ?? '',
    limboBalance: totals.limboSat,
    recoveredBalance: totals.recoveredSat,
    pendingHtlcs: outputs
      .filter(({ htlc, outpoint, holder }) => htlc !== undefined && outpoint !== undefined && holder === 'nobody')
      .map((output) => ({
        incoming: output.htlc?.direction === 'received',
        amount: output.amountSat,
        outpoint: output.outpoint ?? '',
        stage: output.kind.endsWith('second_stage') ? 2 : 1,
        ...maturityOf(output),
      })),
    anchor: isAnchorLost ? AnchorState.LOST : anchor.holder === 'us' ? AnchorState.RECOVERED : AnchorState.LIMBO,
    ...maturityOf(outputs.find(({ kind }) => kind === 'to_local' || kind === 'to_remote')),
  };
}

function resolutionOf(output: PendingOutput, isOwnCommitment: boolean): Init<typeof pb.ResolutionSchema>[] {
  const { kind, htlc, outpoint, holder, amountSat, spendingTxid: sweepTxid } = output;
  if (outpoint === undefined || sweepTxid === undefined) return [];
  const { ANCHOR, COMMIT, INCOMING_HTLC, OUTGOING_HTLC } = pb.ResolutionType;
  const { CLAIMED, UNCLAIMED, FIRST_STAGE, TIMEOUT } = pb.ResolutionOutcome;
  const known = { outpoint: outPointOf(outpoint), amountSat, sweepTxid };
  const isOurs = holder === 'us';
  if (htlc === undefined)
    return [{ resolutionType: kind === 'anchor' ? ANCHOR : COMMIT, outcome: isOurs ? CLAIMED : UNCLAIMED, ...known }];
  const isIncoming = htlc.direction === 'received';
  const isClaimed = isIncoming === isOurs || (isOurs && kind.startsWith('revoked'));
  const outcome = isOwnCommitment && isOurs && kind === 'htlc' ? FIRST_STAGE : isClaimed ? CLAIMED : TIMEOUT;
  return [{ resolutionType: isIncoming ? INCOMING_HTLC : OUTGOING_HTLC, outcome, ...known }];
}

export function closedChannelOf(data: ChannelData, view: PendingChannel): Init<typeof pb.ChannelCloseSummarySchema> {
  const { closing, outputs } = view;
  const sumWhere = (isCounted: (output: PendingOutput) => boolean): Sat =>
    sumOf(outputs.filter(isCounted).map(({ amountSat }) => amountSat));
  const isOwnCommitment = closing?.kind === 'local';
  const balanceSat = sumWhere(({ kind }) => kind === 'to_local' || kind === 'to_remote');
  const offeredSat = sumWhere(({ kind, htlc }) => kind === 'htlc' && htlc?.direction === 'offered');
  return {
    channelPoint: pointTextOf(data),
    chainHash: displayHash(data.chainHash),
    closingTxHash: closing?.txid ?? '0'.repeat(64),
    remotePubkey: hexOf(data.remoteNodeId),
    capacity: data.fundingSatoshis,
    closeHeight: data.fundingSpend?.blockHeight ?? 0,
    settledBalance: closing?.kind === 'mutual' ? mutualShare(data) : balanceSat,
    timeLockedBalance: isOwnCommitment ? balanceSat + offeredSat : 0n,
    closeType: closing === undefined ? ClosureType.FUNDING_CANCELED : CLOSURES[closing.kind],
    openInitiator: openerOf(data),
    closeInitiator: closerOf(data, view),
    resolutions: outputs.flatMap((output) => resolutionOf(output, isOwnCommitment)),
    ...idsOf(data),
  };
}
