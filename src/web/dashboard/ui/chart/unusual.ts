import type { ChartTransition } from '../../../statechart/model.ts';

const UNUSUAL_EVENTS = new Set([
  'error',
  'warning',
  'forceClose',
  'disconnected',
  'restored',
  'blockDisconnected',
  'fundingMissing',
  'preimageSeen',
  'tx_abort',
  'openingAborted',
  'signatureRefused',
]);
const UNUSUAL_GUARDS = new Set([
  'isUnfunded',
  'isUnspent',
  'undoesSignedClose',
  'undoesUnsignedClose',
  'asksTooOften',
  'isProposalOverdue',
]);
const UNUSUAL_ACTION =
  /^(?:fail|warn|refuse|disconnect|drop|noteRefused|abort|sendAbort|leaveAttempt|switchToSplice|undoSplice)/;
const UNUSUAL_TARGET = /\.(?:abandoned|failed|fallenBehind|closing\.(?!mutual|simple))/;

/** Tells whether a transition is a fault, a refusal, an interruption, or an end other than a cooperative close. */
export const isUnusual = ({ event, guard = '', actions, targets }: ChartTransition): boolean =>
  UNUSUAL_EVENTS.has(event) ||
  UNUSUAL_GUARDS.has(guard) ||
  actions.some((name) => UNUSUAL_ACTION.test(name)) ||
  targets.some((id) => UNUSUAL_TARGET.test(id));
