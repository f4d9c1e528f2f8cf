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
]);
const UNUSUAL_ACTION = /^(?:fail|warn|refuse|hangUp|drop|noteRefused)/;
const UNUSUAL_TARGET = /\.(?:abandoned|failed|fallenBehind|closing\.(?!mutual|simple))/;

/** Tells whether a transition is a fault, a refusal, an interruption, or an end other than a cooperative close. */
export const isUnusual = ({ event, actions, targets }: ChartTransition): boolean =>
  UNUSUAL_EVENTS.has(event) ||
  actions.some((name) => UNUSUAL_ACTION.test(name)) ||
  targets.some((id) => UNUSUAL_TARGET.test(id));
