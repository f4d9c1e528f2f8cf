/** Shows a channel that is closing or closed, in lnd's terms. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  ChannelCloseSummary_ClosureType as ClosureType,
  Initiator,
  PendingChannelsResponse_ForceClosedChannel_AnchorState as AnchorState,
  ResolutionOutcome,
  ResolutionType,
  type ChannelCloseSummarySchema,
  type PendingChannelsResponse_ForceClosedChannelSchema as ForceClosedSchema,
  type PendingChannelsResponse_WaitingCloseChannelSchema as WaitingCloseSchema,
  type ResolutionSchema,
} from 'lightning/generated/lightning_pb.js';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hasEnded } from '../../../../machines/channel/lifecycle.ts';
import { displayHash, hexOf } from '../../../../protocols/hex.ts';
import { sumOf, type Sat } from '../../../../protocols/units.ts';
import { commitmentsOf } from '../../../api/answers/channels/commitment-views.ts';
import { shownLive } from '../../../api/answers/channels/shown-channel.ts';
import { closingTransaction, mutualShare } from '../../../api/answers/closing/closing-view.ts';
import { subjectOf } from '../../../api/answers/closing/pending-api.ts';
import type { PendingChannel, PendingOutput } from '../../../api/answers/closing/pending-view.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { Node } from '../../../node/node.ts';
import { idsOf, openerOf, pendingChannelOf, pointTextOf } from './channels-views.ts';
import { outPointOf } from './wallet-terms.ts';

/** An anchor may never be worth its sweep, so it does not keep a channel pending. */
const isAwaited = ({ kind, account }: PendingOutput): boolean => account === 'limbo' && kind !== 'anchor';

/**
 * Whether lnd would list the channel as closed: its close has confirmed, and no output is left to claim. Runnel itself
 * watches the channel until these transactions are too deep for a reorg.
 */
export const isResolved = ({ state, closing, outputs, numHtlcs }: PendingChannel): boolean =>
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

function closerOf({ simpleClose }: ChannelData, { closing }: PendingChannel): Initiator {
  // With option_simple_close, the side that asked for the close pays. Otherwise only the journal knows who asked.
  if (closing === undefined || (closing.kind === 'mutual' && simpleClose === undefined)) return Initiator.UNKNOWN;
  const isLocal = closing.kind === 'mutual' ? simpleClose?.pays === true : closing.kind === 'local';
  return isLocal ? Initiator.LOCAL : Initiator.REMOTE;
}

function statusFlagsOf(data: ChannelData, view: PendingChannel): string {
  if (view.state === 'fallenBehind') return data.isRecovered ? 'ChanStatusRestored' : 'ChanStatusLocalDataLoss';
  const closer = closerOf(data, view);
  return [
    ...(view.closing?.kind === 'local' ? ['ChanStatusBorked', 'ChanStatusCommitBroadcasted'] : []),
    ...(view.closing?.kind === 'mutual' ? ['ChanStatusCoopBroadcasted'] : []),
    ...(closer === Initiator.LOCAL ? ['ChanStatusLocalCloseInitiator'] : []),
    ...(closer === Initiator.REMOTE ? ['ChanStatusRemoteCloseInitiator'] : []),
  ].join('|');
}

export function waitingCloseOf(
  node: Node,
  channel: LiveChannel,
  view: PendingChannel,
  withRaw: boolean,
): MessageInitShape<typeof WaitingCloseSchema> {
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
): MessageInitShape<typeof ForceClosedSchema> {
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

function resolutionOf(output: PendingOutput, isOwnCommitment: boolean): MessageInitShape<typeof ResolutionSchema>[] {
  const { kind, htlc, outpoint, holder, amountSat, spendingTxid: sweepTxid } = output;
  if (outpoint === undefined || sweepTxid === undefined) return [];
  const { ANCHOR, COMMIT, INCOMING_HTLC, OUTGOING_HTLC } = ResolutionType;
  const { CLAIMED, UNCLAIMED, FIRST_STAGE, TIMEOUT } = ResolutionOutcome;
  const known = { outpoint: outPointOf(outpoint), amountSat, sweepTxid };
  const isOurs = holder === 'us';
  if (htlc === undefined)
    return [{ resolutionType: kind === 'anchor' ? ANCHOR : COMMIT, outcome: isOurs ? CLAIMED : UNCLAIMED, ...known }];
  const isIncoming = htlc.direction === 'received';
  const isClaimed = isIncoming === isOurs || (isOurs && kind.startsWith('revoked'));
  const outcome = isOwnCommitment && isOurs && kind === 'htlc' ? FIRST_STAGE : isClaimed ? CLAIMED : TIMEOUT;
  return [{ resolutionType: isIncoming ? INCOMING_HTLC : OUTGOING_HTLC, outcome, ...known }];
}

export function closedChannelOf(
  data: ChannelData,
  view: PendingChannel,
): MessageInitShape<typeof ChannelCloseSummarySchema> & { closeType: ClosureType } {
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
