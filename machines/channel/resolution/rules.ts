/**
 * Guards for chain events: spends of the funding output, HTLC deadlines, and the resolution of outputs after a close.
 */
import type { ChannelContext } from '../context.ts';
import type { ChannelFailure } from '../data.ts';
import { FUNDING_REPLACED } from '../dual-funding/other-openings.ts';
import type { ChannelEvent } from '../events.ts';
import { FORCED } from '../failures.ts';
import { lacksClosingSig } from '../simple-close/rules.ts';
import type { EventOf, Guards } from '../stepping.ts';
import { deadlineFailure } from './deadlines.ts';
import { rulesOutSplice } from './found-splices.ts';
import { concernsOutputs, isIrrevocablyResolved } from './resolving.ts';
import { kindOfSpend as spendKind, type SpendKind } from './spending.ts';

const kindOfSpend = (context: ChannelContext, event: ChannelEvent): SpendKind | undefined =>
  event.type === 'fundingSpent' ? spendKind(context, event) : undefined;

const isBlock = (event: ChannelEvent): event is EventOf<'blockConnected' | 'blockDisconnected'> =>
  event.type === 'blockConnected' || event.type === 'blockDisconnected';

export const deadlineIn = (context: ChannelContext, event: ChannelEvent): ChannelFailure | undefined =>
  event.type === 'blockConnected' && event.wasMissed !== true ? deadlineFailure(context, event.height) : undefined;

const isUnspent = (event: ChannelEvent): boolean => event.type === 'fundingSpent' && event.depth === 0;

/**
 * Returns whether the funding outpoint that the peer gave us is really somebody else's output. We conclude this if both
 * of the following hold:
 * - We never saw the agreed funding output confirm at that outpoint.
 * - We do not recognize the transaction that spends the outpoint.
 */
function isSpendOfNothing(context: ChannelContext, event: ChannelEvent): boolean {
  const { isRecovered, shortChannelId } = context.data;
  if (isRecovered || shortChannelId !== undefined || isUnspent(event)) return false;
  return ['unknown', 'ahead'].includes(kindOfSpend(context, event) ?? '');
}

/** Returns whether `event` reports that a reorg has removed the mutual close from the chain. */
const undoesClose = (context: ChannelContext, event: ChannelEvent): boolean =>
  isUnspent(event) && kindOfSpend(context, event) === 'mutual';

export const resolutionGuards = {
  undoesSignedClose: ({ context, event }) =>
    undoesClose(context, event) && context.data.simpleClose?.signed !== undefined,
  undoesUnsignedClose: ({ context, event }) => undoesClose(context, event) && lacksClosingSig(context.data),
  replacesMutualClose: ({ context: { data }, event }) =>
    event.type === 'fail' &&
    [FORCED, FUNDING_REPLACED.code].includes(event.failure.code) &&
    data.fundingSpend === undefined &&
    data.localSignatures !== undefined,
  isOtherTransaction: ({ context, event }) => kindOfSpend(context, event) === undefined,
  isUnilateralClose: ({ context, event }) =>
    !isUnspent(event) && !['mutual', undefined].includes(kindOfSpend(context, event)),
  isSpendOfNothing: ({ context, event }) => isSpendOfNothing(context, event),
  isMutualClose: ({ context, event }) => kindOfSpend(context, event) === 'mutual',
  isLocalCommitment: ({ context, event }) => kindOfSpend(context, event) === 'local',
  isCurrentRemoteCommitment: ({ context, event }) => kindOfSpend(context, event) === 'remoteCurrent',
  isNextRemoteCommitment: ({ context, event }) => kindOfSpend(context, event) === 'remoteNext',
  isFutureCommitment: ({ context, event }) => kindOfSpend(context, event) === 'ahead',
  isRevokedCommitment: ({ context, event }) => kindOfSpend(context, event) === 'revoked',
  isUnspent: ({ event }) => isUnspent(event),
  isFoundInBlock: ({ event }) => event.type === 'spliceFound' && event.depth > 0,
  rulesOutSplice: ({ context, event }) => event.type === 'outputRuledOut' && rulesOutSplice(context.data, event),
  isPastDeadline: ({ context, event }) => deadlineIn(context, event) !== undefined,
  concernsOutputs: ({ context, event }) => isBlock(event) && concernsOutputs(context, event),
  isIrrevocablyResolved: ({ context, event }) =>
    event.type === 'blockConnected' && isIrrevocablyResolved(context, event),
} satisfies Guards;
