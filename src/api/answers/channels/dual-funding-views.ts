/** Shows what each side has put into a dual-funded channel, and the attempts to fund it. */
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hasOwnFunds } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { attemptsOf, isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import { onFirstFunding } from '../../../../machines/channel/splice/funding-views.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { isSigningSplice } from '../../../lightning/channels/splicing/own-utxos.ts';
import { minFeerateAfter } from '../../../lightning/channels/splicing/splice-plans.ts';
import { whyFundingNotReplaceable } from '../../../lightning/channels/splicing/splice-progress.ts';
import type { Output } from '../../contract.ts';
import type { PendingChannel } from '../closing/pending-view.ts';
import { attemptViews } from './splice-views.ts';

type Channel = Pick<ChannelSnapshot, 'data' | 'value'>;

/** A backup does not hold the amounts. */
export function dualFundingView(data: ChannelData): Pick<Output<'channel'>, 'dualFunding'> {
  if (data.dualFunding === undefined || data.funding === undefined || data.isRecovered) return {};
  const { localContributionSat, localFeeSat: ownFeeSat } = data.dualFunding;
  const remoteContributionSat = onFirstFunding(data).fundingSatoshis - localContributionSat;
  return { dualFunding: { localContributionSat, remoteContributionSat, ownFeeSat } };
}

export function pendingDualFunding(channel: Channel): Pick<PendingChannel, 'dualFunding'> {
  const { data } = channel;
  const { dualFunding } = dualFundingView(data);
  const last = data.openingAttempts?.at(-1);
  if (dualFunding === undefined || last === undefined) return {};
  const least = whyFundingNotReplaceable(channel, last) === undefined && { leastFeeratePerKw: minFeerateAfter(last) };
  const txid = displayTxid((data.funding ?? last.funding).txid);
  return { dualFunding: { ...dualFunding, txid, attempts: attemptViews(data), ...least } };
}

/** Tells whether this node has no dual funding that it could broadcast, and none has confirmed. */
export const lacksSignatures = (data: ChannelData): boolean =>
  isDualFundingPending(data) &&
  data.confirmation === undefined &&
  attemptsOf(data).every(({ remoteSignatures }) => remoteSignatures === undefined);

/** Tells whether a dual-funded channel failed before it confirmed. Our inputs are then reclaimed. */
export const isGivenUp = ({ data, value }: Channel): boolean =>
  lifecycleOf(value) === 'failed' &&
  isDualFundingPending(data) &&
  (data.confirmation ?? data.shortChannelId) === undefined;

/** Says what a dual-funded channel waits for, if that is not just the funding confirmations. */
export function dualFundingText(channel: Channel, away: string): string | undefined {
  const { data, value } = channel;
  if (isGivenUp(channel)) {
    const coins = hasOwnFunds(data)
      ? 'our inputs are spent back to the wallet, and we pay the fee of that transaction instead of our funding fee'
      : 'we contributed no inputs';
    return (
      `abandoned before the funding transaction confirmed: ${coins}; our commitment is used only if the funding ` +
      'transaction still confirms'
    );
  }
  if (lifecycleOf(value) !== 'confirming' || !isDualFundingPending(data) || data.confirmation !== undefined)
    return undefined;
  if (attemptsOf(data).every(({ rival }) => rival !== undefined))
    return 'cannot open, since an input of the funding transaction was double-spent';
  if (lacksSignatures(data)) return `opening: the funding transaction waits for the peer's signatures${away}`;
  return isSigningSplice(channel)
    ? `opening: the funding transaction is unconfirmed, and an RBF attempt waits for the peer's signatures${away}`
    : undefined;
}
