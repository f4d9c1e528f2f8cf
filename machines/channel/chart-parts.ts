import { stateIn } from 'xstate';

/**
 * A message that breaks a rule is answered with a warning and the end of the connection, or it fails the channel. The
 * rule says which. It is under the message's name in the `rules.ts` of the message's folder.
 */
export const answerViolation = ['warnOfViolation', 'dropOrFail'] as const;
export const refuse = { guard: 'breaksRule', actions: answerViolation } as const;

/**
 * The opener proposes a closing fee by today's estimate, not by the one at the time of the opening (BOLT 2, "Legacy
 * Closing Negotiation: closing_signed").
 */
export const closingEstimate = { closingFeerate: { guard: 'followsEstimate', actions: 'noteClosingFeerate' } } as const;

/** The peer is connected, and both sides have reestablished the channel. */
export const online = stateIn({ connection: 'online' });

/** The peer is connected, and this node waits for its channel_reestablish. */
export const reestablishing = stateIn({ connection: 'reestablishing' });

/** Both sides sign a splice, and may change no commitment until they are done. */
export const isSigningSplice = stateIn({ funding: 'signing' });
