/**
 * Words the steps of a splice or of a dual funding. Both sides send the same messages, so most phrases serve the peer and
 * this node alike.
 */
import { equals } from 'uint8arrays/equals';
import { matchesState, type StateValue } from 'xstate';
import { quiescenceOf } from '../../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import type { SpliceCommand, SpliceDepth } from '../../../../../machines/channel/events.ts';
import { minimumDepthFor } from '../../../../../machines/channel/policy.ts';
import { attemptsOf, attemptWithTxid, isDualFundingPending } from '../../../../../machines/channel/splice/attempts.ts';
import {
  capacityAfter,
  confirmedSplice,
  knowsSplicing,
  spliceNamed,
  splicesOf,
} from '../../../../../machines/channel/splice/funding-views.ts';
import { contributionIn, feerateIn } from '../../../../../machines/channel/splice/rules.ts';
import type { Sat } from '../../../../../protocols/units.ts';
import type { Message, MessageOf } from '../../../../../protocols/wire/messages.ts';
import { formatSat } from '../../../../common/amounts.ts';
import { perVbyte } from '../../../../common/feerates.ts';
import { confirmations, type Scene } from './scene.ts';

export const changeWords = (amountSat: Sat): string =>
  amountSat < 0n
    ? `taking out ${formatSat(-amountSat)}`
    : amountSat === 0n
      ? 'adding nothing'
      : `adding ${formatSat(amountSat)}`;

const isIn = ({ value }: Scene['after'], state: StateValue): boolean => matchesState(state, value.funding ?? 'single');

const isDualFunding = ({ before, after }: Scene): boolean =>
  isDualFundingPending(before.data) || isDualFundingPending(after.data);

/** Names the transaction that both sides work on. */
export const subjectOf = (scene: Scene): string => (isDualFunding(scene) ? 'the funding transaction' : 'the splice');

const replaceWords = (scene: Scene): string =>
  `replace ${isDualFunding(scene) ? 'the funding transaction' : 'the pending splice'}`;

export function requestWords(scene: Scene, { contribution, feeratePerKw }: SpliceCommand): string {
  const { before, after, effects } = scene;
  const terms = `${changeWords(contribution.amountSat)} at ${perVbyte(feeratePerKw)}`;
  const what = attemptsOf(before.data).length === 0 ? 'splice the channel' : replaceWords(scene);
  const refusal = effects.find((effect) => effect.type === 'spliceFailed');
  return refusal === undefined || after.data.spliceRequest !== before.data.spliceRequest
    ? `this node was asked to ${what}, ${terms}`
    : `this node could not ${what} (${refusal.reason})`;
}

export const depthWords = ({ depth }: SpliceDepth): string =>
  depth === 0 ? 'a reorg took the splice out of its block' : `the splice has ${confirmations(depth)}`;

/** Words a message of a splice after its sender. Returns undefined for other messages. */
export function spliceMessageWords(scene: Scene, message: Message): string | undefined {
  const { after } = scene;
  switch (message.type) {
    case 'splice_init':
    case 'tx_init_rbf': {
      const what = message.type === 'splice_init' ? 'a splice' : `to ${replaceWords(scene)}`;
      return `proposed ${what}, ${changeWords(contributionIn(message))} at ${perVbyte(feerateIn(message))}`;
    }
    case 'splice_ack':
    case 'tx_ack_rbf':
      return (
        `accepted the ${message.type === 'splice_ack' ? 'splice' : 'RBF attempt'}, ` +
        `${changeWords(contributionIn(message))}`
      );
    case 'tx_add_input':
      return `added ${message.sharedInputTxid === undefined ? 'a UTXO' : 'the funding output'} as an input`;
    case 'tx_add_output': {
      const shared = after.data.spliceConstruction?.data.sharedOutput.script;
      const isFunding = shared !== undefined && equals(shared, message.script);
      return (
        `added ${isFunding ? `the ${isDualFunding(scene) ? '' : 'new '}funding output` : 'an output'} of ` +
        `${formatSat(message.sats)}`
      );
    }
    case 'tx_remove_input':
      return 'removed an input';
    case 'tx_remove_output':
      return 'removed an output';
    case 'tx_complete':
      return 'had nothing more to add';
    case 'tx_signatures':
      return `signed ${subjectOf(scene)}`;
    case 'splice_locked':
      return 'locked the splice';
    default:
      return undefined;
  }
}

/** Tells whether the channel took in a message of the peer about a splice, which it may also refuse or ignore. */
export function isSpliceMessageTaken({ before, after, sent }: Scene, message: Message): boolean {
  const [was, is] = [before.data, after.data];
  if (message.type === 'tx_signatures')
    return attemptWithTxid(is, message.txid)?.remoteSignatures !== attemptWithTxid(was, message.txid)?.remoteSignatures;
  if (message.type === 'splice_locked')
    return spliceNamed(was, message.spliceTxid) !== undefined && !sent.some(({ type }) => type === 'warning');
  if (message.type === 'splice_init' || message.type === 'tx_init_rbf') return true;
  return is.spliceConstruction !== undefined || attemptsOf(is).length > attemptsOf(was).length;
}

/** Says on how many funding outputs a commitment is signed, with a leading space, if there are several. */
export const fundingsWords = (data: ChannelData): string =>
  data.splices === undefined ? '' : ` on each of ${data.splices.length + 1} funding transactions`;

/** Says that a signature is for the last attempt, with a space in front, unless that is the channel's first funding. */
export const newFundingWords = (data: ChannelData): string =>
  data.openingAttempts?.length === 1 ? '' : ' on the new funding transaction';

/** Words a commitment_signed of the peer that makes no new commitment. Returns undefined for one that was not taken. */
export function partialSignatureWords({ before, after }: Scene): string | undefined {
  const [was, is] = [before.data, after.data];
  const batch = is.commitmentBatch;
  if (batch !== undefined && batch !== was.commitmentBatch)
    return `sent signature ${batch.received.length} of ${batch.size} for our next commitment`;
  const isOnSplice =
    attemptsOf(was).at(-1)?.localSignatures === undefined &&
    isIn(before, 'signing') &&
    attemptsOf(is).length === attemptsOf(was).length;
  return isOnSplice && attemptsOf(is).at(-1)?.localSignatures !== undefined
    ? `signed our commitment ${is.localCommitmentNumber}${newFundingWords(is)}`
    : undefined;
}

/** Tells whether our signature is the first one on a splice, and so for a commitment that the peer has already. */
export const signsNewFunding = ({ before }: Scene, { fundingTxid }: MessageOf<'commitment_signed'>): boolean =>
  isIn(before, 'negotiating') &&
  (isDualFundingPending(before.data) ||
    (fundingTxid !== undefined && spliceNamed(before.data, fundingTxid) === undefined));

/** Says how the entry changed the channel's funding, or ended an attempt to. */
export function fundingFateOf(scene: Scene): string | undefined {
  const {
    entry: { event },
    before,
    after,
    effects,
  } = scene;
  const numSplices = ({ data }: Scene['after']): number => data.formerFundings?.length ?? 0;
  const capacity = `${formatSat(after.data.fundingSatoshis)}`;
  if (numSplices(after) > numSplices(before))
    return `the splice became the funding transaction, with a capacity of ${capacity}`;
  if (numSplices(after) < numSplices(before))
    return `the channel reverted to its previous funding output of ${capacity}`;
  const ended = effects.find((effect) => effect.type === 'spliceFailed');
  if (ended === undefined || event.type === 'splice' || !(isIn(before, 'negotiating') || isIn(before, 'signing')))
    return undefined;
  // The event's own words give these reasons.
  const name = event.type === 'message' ? event.name : event.type;
  const isTold = ['disconnected', 'quiescenceTimedOut', 'tx_abort'].includes(name);
  const aim = !isDualFunding(scene)
    ? 'splice'
    : attemptsOf(after.data).length > 0
      ? replaceWords(scene)
      : 'fund the channel';
  return `the attempt to ${aim} ended${isTold ? '' : ` (${ended.reason})`}`;
}

/** Says who must act while a splice or a dual funding is negotiated, signed or aborted. */
export function attemptNext(scene: Scene): string | undefined {
  const { after, peer } = scene;
  const { data, value } = after;
  const subject = subjectOf(scene);
  const duties: readonly (readonly [StateValue, string])[] = [
    [{ negotiating: 'requested' }, 'the channel must become quiescent for the splice'],
    [{ negotiating: 'proposed' }, `${peer} must accept it or abort`],
    [{ negotiating: 'checking' }, `we must check ${subject} against our settings and the chain`],
    [{ negotiating: 'constructing' }, `${peer} must add to the transaction or say that it is complete`],
    [
      { signing: 'awaitingCommitment' },
      `${peer} must sign our commitment ${data.localCommitmentNumber}${newFundingWords(data)}`,
    ],
    [{ signing: 'awaitingSignatures' }, `${peer} must sign ${subject} before we do`],
    ['aborting', `${peer} must answer with its own tx_abort`],
  ];
  const [, duty] = duties.find(([state]) => isIn(after, state)) ?? [];
  // A channel that is still opening is not quiescent.
  if (isDualFunding(scene))
    return isIn(after, { signing: 'signedFirst' }) ? `${peer} must sign the funding transaction too` : duty;
  if (isIn(after, { signing: 'signedFirst' }))
    return `${peer} must sign the splice too, and the channel stays quiescent until then or until the splice confirms`;
  if (isIn(after, { signing: 'withoutCoins' }))
    return `${peer} must sign the splice or abort, and we sign only if our inputs are still unspent`;
  const mayPropose = quiescenceOf(value) === 'responder' && knowsSplicing(data);
  const next = duty ?? (mayPropose ? `we send no update, and ${peer} may propose a splice` : undefined);
  return next && `${next}, within a minute of the start of quiescence`;
}

/** Says what a signed splice waits for. */
export function pendingNext({ after: { data }, channel: { policy }, peer }: Scene): string | undefined {
  const splices = splicesOf(data);
  const splice = confirmedSplice(data) ?? splices.at(-1);
  if (splice === undefined) return undefined;
  if (splice.isLockedLocally === true && splice.isLockDeferred !== true) return `${peer} must lock the splice too`;
  const which =
    splice.confirmation === undefined && splices.length > 1 ? `one of ${splices.length} splices` : 'the splice';
  return `${which} must reach ${confirmations(minimumDepthFor(capacityAfter(data, splice), policy))}`;
}
