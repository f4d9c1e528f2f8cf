import { balancesExcludingHtlcs } from '../../../../machines/channel/commitments/balances.ts';
import { isResolvingOnChain } from '../../../../machines/channel/lifecycle.ts';
import { simpleCloseTxids } from '../../../../machines/channel/simple-close/closes.ts';
import { attemptsOf } from '../../../../machines/channel/splice/attempts.ts';
import { confirmedSplice, splicesOf } from '../../../../machines/channel/splice/funding-views.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { toMsat, type Msat } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { awaitedPart, unconfirmedPart } from '../../../lightning/channels/opening/awaited-change.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { fundsOf, hereOf } from '../closing/pending-api.ts';
import type { PendingChannel, PendingOutput } from '../closing/pending-view.ts';
import { shownLive } from './shown-channel.ts';

type ChannelBalances = Output<'balance'>['channels'];

/**
 * The money in the channels, without the wallet's. On chain an HTLC is an output like others. It counts as closing if
 * it is certainly ours, as an HTLC if the peer may still take it, and otherwise not at all.
 */
export function channelBalances(node: ApiNode): ChannelBalances {
  const total = {
    localMsat: 0n,
    remoteMsat: 0n,
    offeredHtlcsMsat: 0n,
    receivedHtlcsMsat: 0n,
    openingMsat: 0n,
    closingMsat: 0n,
  };
  const here = hereOf(node);
  for (const channel of node.channels.all()) {
    if (isFundingInWallet(node, channel)) continue;
    const splicingMsat = splicingOf(node, channel);
    if (isResolvingOnChain(channel.lifecycle)) {
      if (isCloseInWallet(node, channel)) continue;
      const { outputs, totals, closing } = fundsOf(node, shownLive(node, channel), here);
      total.closingMsat += toMsat(totals.limboSat) + splicingMsat;
      for (const output of outputs.filter(({ account }) => account === 'limbo')) {
        const amountMsat = toMsat(output.amountSat);
        const contested = contestedIn(output);
        const isCounted = isInWallet(node, channel, closing, output);
        if (contested !== undefined || isCounted) total.closingMsat -= amountMsat;
        if (contested !== undefined && !isCounted) total[contested] += amountMsat;
      }
      continue;
    }
    const { data, lifecycle, htlcs } = channel;
    const { localMsat, remoteMsat, offeredMsat, receivedMsat } = balancesExcludingHtlcs(data, htlcs);
    total.offeredHtlcsMsat += offeredMsat;
    total.receivedHtlcsMsat += receivedMsat;
    // Until the funding transaction is signed, the wallet still counts its inputs.
    if (lifecycle === 'opening') continue;
    if (lifecycle === 'confirming') total.openingMsat += localMsat;
    else if (lifecycle !== 'normal') total.closingMsat += localMsat + splicingMsat;
    else {
      total.localMsat += localMsat;
      // What a splice takes out cannot be spent from the start, and what it adds not before its lock.
      total[splicingMsat < 0n ? 'localMsat' : 'openingMsat'] += splicingMsat;
      total.remoteMsat += remoteMsat;
    }
  }
  return total;
}

/** Whether the wallet counts our inputs to a dual-funded open, because it was abandoned or double-spent. */
function isFundingInWallet({ wallet }: ApiNode, channel: LiveChannel): boolean {
  const { data } = channel;
  if (unconfirmedPart(data) === undefined || awaitedPart(channel, wallet) !== undefined) return false;
  // The wallet keeps a funding that a reorg has removed.
  return !attemptsOf(data).some(({ funding }) => wallet.expects(displayTxid(funding.txid)));
}

/**
 * Returns what a splice that is not locked changes in our balance. It counts once the wallet counts its UTXOs or it
 * confirms, so that its money is in exactly one place.
 */
function splicingOf({ wallet }: ApiNode, { data }: LiveChannel): Msat {
  const splice =
    confirmedSplice(data) ?? splicesOf(data).find(({ funding }) => wallet.expects(displayTxid(funding.txid)));
  return toMsat(splice?.contribution.amountSat ?? 0n);
}

/**
 * Whether the wallet already counts a mutual close that waits for a block. It does once the fee of the close was
 * raised by CPFP, also if the peer has replaced that close since.
 */
const isCloseInWallet = ({ wallet }: ApiNode, { waitingClose, data }: LiveChannel): boolean =>
  waitingClose !== undefined &&
  [waitingClose.transaction.getId(), ...simpleCloseTxids(data)].some((txid) => wallet.expects(txid));

/** The sum to which an output belongs that the peer may take before us. */
function contestedIn({ isContested, htlc }: PendingOutput): 'offeredHtlcsMsat' | 'receivedHtlcsMsat' | undefined {
  if (isContested !== true || htlc === undefined) return undefined;
  return htlc.direction === 'offered' ? 'offeredHtlcsMsat' : 'receivedHtlcsMsat';
}

/**
 * Whether our transaction that takes the output waits for a block and the wallet already counts its money. An HTLC
 * transaction brings the wallet nothing yet. Nor does the CPFP of an unconfirmed commitment, unless it uses our balance.
 */
function isInWallet(
  { sweeper }: ApiNode,
  { data }: LiveChannel,
  closing: PendingChannel['closing'],
  { kind, transaction }: PendingOutput,
): boolean {
  if (closing?.kind === 'local' && closing.confirmations === 0 && closing.txid !== undefined)
    return kind === 'to_local' && sweeper.takesBalance(closing.txid);
  return transaction !== undefined && (kind !== 'htlc' || data.ending?.owner !== 'local');
}
