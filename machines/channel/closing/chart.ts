import { and, stateIn } from 'xstate';
import { answerViolation, closingEstimate, online, refuse } from '../chart-parts.ts';
import { lateReady, redundantReady } from '../opening/chart.ts';
import { channelSetup } from '../setup.ts';
import { htlcUpdates, receiveAdds, refusedFeerate } from '../updates/chart.ts';

/**
 * Handles a repeated `shutdown`, which the peer may send after a reconnection. We reject the message if it changes a
 * shutdown script to which the peer has committed (BOLT 2, "Closing Initiation: shutdown").
 */
export const repeatedShutdown = { shutdown: [refuse, { actions: 'receiveShutdown' }] } as const;

/**
 * Accepts a premature closing_signed if the only pending update is the peer's update_fee.
 *
 * Core Lightning 26.06 sends closing_signed as soon as we have acknowledged its last update_fee with revoke_and_ack.
 * This is too early: the specification requires it to wait for our commitment_signed
 * (BOLT 2, "Legacy Closing Negotiation: closing_signed"). When our commitment_signed does arrive, Core Lightning
 * rejects it.
 *
 * We can safely negotiate the close anyway. Our commitment_signed would only change the commitment's feerate, and the
 * mutual close makes the commitment obsolete.
 */
const earlyClosing = {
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

/**
 * We may send shutdown only after all our updates are signed and any pending splice is locked (BOLT 2, "Closing
 * Initiation: shutdown").
 */
const mayShutDown = and([online, 'hasNothingToSign', stateIn({ funding: 'single' })]);

/** During shutdown, pending HTLCs may still be fulfilled or failed, but we offer no new HTLCs. */
export const shuttingDown = channelSetup.createStateConfig({
  description:
    'The channel is being closed cooperatively. This node adds no HTLC any more, and the pending ones have to be ' +
    'settled. ' +
    '(BOLT 2, "Closing Initiation: shutdown")',
  initial: 'requested',
  on: {
    ...htlcUpdates,
    ...lateReady,
    ...closingEstimate,
    ...refusedFeerate,
    close: { guard: 'mayChangeFee', actions: ['noteClosingFeerate', 'volunteer'] },
  },
  states: {
    requested: {
      description:
        'This node wants to close. It has to sign all its updates, and to lock a pending splice, before it may ' +
        'send shutdown. ' +
        '(BOLT 2, "Closing Initiation: shutdown")',
      always: { guard: mayShutDown, target: 'sent', actions: 'sendShutdown' },
      on: { ...receiveAdds, shutdown: [refuse, { target: 'replying', actions: 'receiveShutdown' }] },
    },
    replying: {
      description:
        'The peer sent shutdown. This node has to sign all its updates before it may answer with its own. ' +
        '(BOLT 2, "Closing Initiation: shutdown")',
      always: { guard: mayShutDown, target: 'draining', actions: 'sendShutdown' },
      on: repeatedShutdown,
    },
    sent: {
      description:
        'This node sent shutdown. The peer has to answer with its own. (BOLT 2, "Closing Initiation: shutdown")',
      on: {
        ...receiveAdds,
        shutdown: [refuse, { target: 'draining', actions: 'receiveShutdown' }],
        reestablished: { actions: 'sendShutdown' },
      },
    },
    draining: {
      description:
        'Both sides sent shutdown. The last HTLCs have to be settled before a fee is agreed on. ' +
        '(BOLT 2, "Closing Initiation: shutdown")',
      always: [
        { guard: and([online, 'isDrained', 'closesSimply']), target: '#channel.lifecycle.signingClose' },
        { guard: and([online, 'isDrained']), target: '#channel.lifecycle.negotiatingClose' },
      ],
      on: { ...repeatedShutdown, ...earlyClosing, reestablished: { actions: 'sendShutdown' } },
    },
  },
});

export const negotiatingClose = channelSetup.createStateConfig({
  description:
    'No HTLC is left. Both sides agree on a fee, which the opener pays, and sign one closing transaction. ' +
    '(BOLT 2, "Legacy Closing Negotiation: closing_signed")',
  entry: 'openNegotiation',
  on: {
    ...repeatedShutdown,
    ...redundantReady,
    close: [
      { guard: and([online, 'mayChangeFee']), actions: ['noteClosingFeerate', 'openNegotiation'] },
      { guard: 'mayChangeFee', actions: 'noteClosingFeerate' },
    ],
    closingFeerate: [
      { guard: and([online, 'followsEstimate']), actions: ['noteClosingFeerate', 'openNegotiation'] },
      closingEstimate.closingFeerate,
    ],
    warning: { guard: 'refusesFee', actions: 'noteRefusedFee' },
    reestablished: [
      { guard: 'closesSimply', target: 'signingClose.resuming', actions: ['restartSigning', 'sendShutdown'] },
      { actions: ['sendShutdown', 'openNegotiation'] },
    ],
    closing_signed: [
      refuse,
      { guard: 'agreesOnFee', target: 'closing.mutual', actions: 'agreeOnFee' },
      { actions: 'counterFee' },
    ],
  },
});
