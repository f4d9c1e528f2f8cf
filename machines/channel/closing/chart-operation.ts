import { and, not, or, stateIn } from 'xstate';
import {
  closingEstimate,
  earlyClosing,
  htlcUpdates,
  lateAlias,
  lateReady,
  online,
  receiveAdds,
  redundantReady,
  refuse,
  refusedFeerate,
  repeatedShutdown,
} from '../chart-parts.ts';
import { channelSetup } from '../implementations.ts';

export const normal = channelSetup.createStateConfig({
  description: 'The channel is open. Both sides can add, fulfill and fail HTLCs. (BOLT 2, "Normal Operation")',
  on: {
    ...htlcUpdates,
    ...receiveAdds,
    ...redundantReady,
    ...lateAlias,
    ...closingEstimate,
    ...refusedFeerate,
    addHtlc: [
      { guard: not(online), actions: 'refuseHtlcOffline' },
      { guard: 'isPaused', actions: 'refuseHtlcPaused' },
      { guard: or(['isFundingMissing', 'hasDeferredLock']), actions: 'refuseHtlcUnfunded' },
      { guard: 'cannotOffer', actions: 'refuseHtlc' },
      { actions: 'offerHtlc' },
    ],
    setFeerate: {
      guard: and([online, not('isPaused'), not('hasDeferredLock'), 'mayProposeFeerate']),
      actions: 'proposeFeerate',
    },
    reestablished: { actions: 'tellUsable' },
    disconnected: { guard: online, actions: 'tellUnusable' },
    dropConnection: { guard: online, actions: 'tellUnusable' },
    close: { target: 'shuttingDown.requested', actions: ['noteClose', 'volunteer', 'tellUnusable'] },
    closeTo: { actions: 'noteCloseTo' },
    shutdown: [refuse, { target: 'shuttingDown.replying', actions: ['receiveShutdown', 'tellUnusable'] }],
  },
});

/** A splice must be locked first (BOLT 2, "Closing Initiation: shutdown"). */
const mayShutDown = and([online, 'hasNothingToSign', stateIn({ funding: 'single' })]);

/** HTLCs may still be removed, but this node adds none. */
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
