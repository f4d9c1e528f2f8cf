import { and, stateIn } from 'xstate';

/**
 * A message that breaks a rule is answered with a warning and the end of the connection, or it fails the channel. The
 * rule says which.
 */
export const answerViolation = ['warnOfViolation', 'dropOrFail'] as const;
export const refuse = { guard: 'breaksRule', actions: answerViolation } as const;

/**
 * The peer may send these updates while HTLCs are pending, also when the channel is closing (BOLT 2, "Normal
 * Operation").
 */
export const htlcUpdates = {
  update_fulfill_htlc: [refuse, { actions: 'receiveRemoval' }],
  update_fail_htlc: [refuse, { actions: 'receiveRemoval' }],
  update_fail_malformed_htlc: [refuse, { actions: 'receiveRemoval' }],
  update_fee: [refuse, { actions: 'receiveFeerate' }],
} as const;

export const receiveAdds = { update_add_htlc: [{ guard: 'repeatsAdd' }, refuse, { actions: 'receiveAdd' }] } as const;

/**
 * The peer may not change its shutdown script after it committed to one. It may repeat `shutdown` after a reconnection,
 * which changes nothing (BOLT 2, "Closing Initiation: shutdown").
 */
export const repeatedShutdown = { shutdown: [refuse, { actions: 'receiveShutdown' }] } as const;

/** The peer may refuse our update_fee with a warning (BOLT 2, "Updating Fees: update_fee"). */
export const refusedFeerate = { warning: { guard: 'refusesFeerate', actions: 'noteRefusedFeerate' } } as const;

/**
 * The opener proposes a closing fee by today's estimate, not by the one at the time of the opening (BOLT 2, "Legacy
 * Closing Negotiation: closing_signed").
 */
export const closingEstimate = { closingFeerate: { guard: 'followsEstimate', actions: 'noteClosingFeerate' } } as const;

/**
 * Core Lightning 26.06 proposes a closing fee as soon as this node has revoked for its last update_fee. It refuses the
 * commitment_signed that must come first (BOLT 2, "Legacy Closing Negotiation: closing_signed"). Only the feerate of a
 * commitment that the mutual close replaces is left to sign, so the negotiation may begin.
 */
export const earlyClosing = {
  closing_signed: [
    { guard: and(['lacksOnlyFeerate', 'breaksRule']), actions: answerViolation },
    {
      guard: and(['lacksOnlyFeerate', 'agreesOnFee']),
      target: '#channel.lifecycle.closing.mutual',
      actions: 'agreeOnFee',
    },
    { guard: 'lacksOnlyFeerate', target: '#channel.lifecycle.negotiatingClose', actions: 'counterFee' },
  ],
} as const;

/** A second channel_ready may bring another alias, and changes nothing else (BOLT 2, "The channel_ready Message"). */
export const redundantReady = { channel_ready: [{ guard: 'bringsNewAlias', actions: 'noteAlias' }, {}] } as const;

/**
 * A channel may begin to shut down before the peer's channel_ready has come. The message may still follow, and so may
 * updates that the peer made before it knew of the shutdown.
 */
export const lateReady = {
  channel_ready: [{ guard: 'knowsSecondPoint' }, refuse, { actions: 'receiveReady' }],
} as const;

/** The peer is connected, and both sides have reestablished the channel. */
export const online = stateIn({ connection: 'online' });

/** The peer is connected, and this node waits for its channel_reestablish. */
export const reestablishing = stateIn({ connection: 'reestablishing' });

/** Both sides sign a splice, and may change no commitment until they are done. */
export const isSigningSplice = stateIn({ funding: 'signing' });

/** A channel of an earlier version gets its alias while the peer can hear of it (BOLT 2, "Message Retransmission"). */
export const lateAlias = { giveAlias: { guard: and([online, 'hasNoAlias']), actions: 'giveAlias' } } as const;

/**
 * The funding output is not what both agreed on (BOLT 2, "The funding_created Message"). No commitment can spend it,
 * so none is broadcast. Only a zero-conf channel can have had money at stake.
 */
export const wrongFunding = {
  guard: 'paysSomethingElse',
  target: '#channel.lifecycle.abandoned',
  actions: ['sendError', 'abandon'],
} as const;
