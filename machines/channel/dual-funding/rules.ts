/**
 * The rules specific to dual funding (BOLT 2, "Channel Establishment v2"). For the remaining checks, we reuse the rules
 * for v1 channel establishment and for splicing.
 */
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { ChannelContext } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { openingRules } from '../opening/rules.ts';
import { isOpeningDecided, isDualFundingPending } from '../splice/attempts.ts';
import { capacityFault } from '../splice/rules.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, must, type Verdict } from '../violation.ts';
import { isLargeEnough, mayFindFunding } from './lost-attempts.ts';
import { asAcceptChannel, asOpenChannel } from './messages.ts';
import { otherOpeningNamed } from './other-openings.ts';

function acceptViolation(context: ChannelContext, message: MessageOf<'accept_channel2'>): Verdict {
  const { data } = context;
  const fault = capacityFault(context, { local: data.fundingSatoshis, remote: message.fundingSatoshis });
  return (
    must(isDualFundingPending(data), 'accept_protocol', 'accept_channel', message.type, 'error') ??
    openingRules.accept_channel(context, asAcceptChannel(message, data.local, data.fundingSatoshis)) ??
    (fault === undefined ? undefined : new ChannelViolation('accept_funding_amount', fault, 'error'))
  );
}

const isFundingDeep = ({ confirmation, minimumDepth }: ChannelData): boolean =>
  (confirmation?.depth ?? 0) >= Math.max(1, minimumDepth);

/**
 * Rejects the peer's channel_ready for a pending dual-funded channel if both of these conditions hold:
 * - We have already sent our own channel_ready.
 * - A reorg has since left the funding transaction with too few confirmations.
 *
 * Accepting the message would lock in this funding transaction while another RBF attempt can still confirm. Rejecting
 * is safe, because the peer retransmits channel_ready on each reconnection (BOLT 2, "Message Retransmission").
 */
const readyViolation = ({ data }: ChannelContext): Verdict =>
  isDualFundingPending(data) && data.localReady && !isFundingDeep(data)
    ? new ChannelViolation(
        'ready_after_reorg',
        peerText`expected channel_ready once the funding is deep again after the reorg`,
      )
    : undefined;

export const dualFundingRules = {
  open_channel2: (context, message) => openingRules.open_channel(context, asOpenChannel(message, context.data.local)),
  accept_channel2: acceptViolation,
  channel_ready: readyViolation,
} satisfies Partial<Rules>;

export const dualFundingGuards = {
  isDualFundingPending: ({ context }) => isDualFundingPending(context.data),
  isOpeningDecided: ({ context }) => isOpeningDecided(context.data),
  hasAttempt: ({ context }) => (context.data.openingAttempts?.length ?? 0) > 0,
  hasNoAttemptLeft: ({ context }) => context.data.openingAttempts?.length === 0,
  isLostFunding: ({ context: { data }, event }) =>
    event.type === 'fundingFound' && mayFindFunding(data) && isLargeEnough(data, event.amountSat),
  isOtherOpening: ({ context, event }) =>
    event.type === 'attemptConfirmed' && otherOpeningNamed(context.data, event.txid) !== undefined,
  isFundingDeep: ({ context }) => isFundingDeep(context.data),
} satisfies Guards;
