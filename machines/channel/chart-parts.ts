import { stateIn } from 'xstate';

/**
 * The actions to take when a peer's message breaks a rule. Depending on the rule, we either warn and disconnect, or
 * fail the channel. The rules are listed by message name in each folder's `rules.ts`.
 */
export const answerViolation = ['warnOfViolation', 'dropOrFail'] as const;
export const refuse = { guard: 'breaksRule', actions: answerViolation } as const;

/**
 * Updates the closing feerate when our fee estimate changes. The opener bases the closing fee on a current estimate,
 * rather than on the estimate at the time the channel was opened
 * (BOLT 2, "Legacy Closing Negotiation: closing_signed").
 */
export const closingEstimate = { closingFeerate: { guard: 'followsEstimate', actions: 'noteClosingFeerate' } } as const;

/** The peer is connected, and both sides have reestablished the channel. */
export const online = stateIn({ connection: 'online' });

/** The peer is connected, and we are waiting for the peer's channel_reestablish. */
export const reestablishing = stateIn({ connection: 'reestablishing' });

/** A splice is being signed. Neither commitment may be updated until the signing is finished. */
export const isSigningSplice = stateIn({ funding: 'signing' });
