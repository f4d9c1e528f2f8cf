import { and, not } from 'xstate';
import { closingEstimate, online, refuse } from '../chart-parts.ts';
import { redundantReady } from '../opening/chart.ts';
import { channelSetup } from '../setup.ts';

const SECTION = '(BOLT 2, "Closing Negotiation: closing_complete and closing_sig")';
const SIGNED = '#channel.lifecycle.closing.simple';
const isLegacy = { guard: not('closesSimply') } as const;

/**
 * Builds the states that track our own `closing_complete`. The statechart contains two copies of these states. One copy
 * applies until a closing transaction is signed. The other copy applies afterwards, and is built with `isSigned` set.
 *
 * In every state we also sign the peer's proposals, regardless of the status of our own proposal.
 */
function proposing(isSigned: boolean) {
  const onceSigned = <Transition>(transition: Transition): Transition[] => (isSigned ? [transition] : []);
  const signTheirs = (state: 'ready' | 'proposed') =>
    [
      ...onceSigned({ guard: 'asksTooOften' } as const),
      refuse,
      { target: `${SIGNED}.${state}`, actions: 'signClose' },
    ] as const;
  return {
    ready: channelSetup.createStateConfig({
      description: `This node has no unanswered closing_complete. It sends one if it pays the closing fee. ${SECTION}`,
      always: { guard: and([online, 'owesClose']), target: 'proposed', actions: 'proposeClose' },
      on: { closing_complete: signTheirs('ready') },
    }),
    proposed: channelSetup.createStateConfig({
      description: `This node sent closing_complete. It sends no other before the peer's closing_sig. ${SECTION}`,
      on: {
        closing_complete: signTheirs('proposed'),
        closing_sig: [refuse, { target: `${SIGNED}.ready`, actions: 'completeClose' }],
        warning: { guard: 'refusesFee', actions: 'noteRefusedFee' },
      },
    }),
    resuming: channelSetup.createStateConfig({
      description: `The connection is new. The peer has to repeat its shutdown, which may name another script. ${SECTION}`,
      on: {
        shutdown: [...onceSigned(isLegacy), refuse, { target: 'ready', actions: 'receiveShutdown' }],
        closing_complete: signTheirs('ready'),
      },
    }),
  };
}

const resume = { target: '.resuming', actions: ['restartSigning', 'sendShutdown'] } as const;

const meanwhile = {
  ...redundantReady,
  // A repeated shutdown is ignored. Within one connection, only closing_complete can change the peer's script.
  shutdown: [refuse, {}],
  close: { guard: 'mayChangeFee', actions: ['noteClosingFeerate', 'volunteer'] },
} as const;

export const signingClose = channelSetup.createStateConfig({
  description: `No HTLC is left. Each side may propose a closing transaction whose fee it pays itself. ${SECTION}`,
  initial: 'ready',
  on: {
    ...meanwhile,
    ...closingEstimate,
    answerOverdue: { guard: 'isProposalOverdue', actions: 'volunteer' },
    reestablished: [{ ...isLegacy, target: 'negotiatingClose', actions: 'sendShutdown' }, resume],
  },
  states: proposing(false),
});

export const simple = channelSetup.createStateConfig({
  description:
    'Both sides signed a closing transaction, which is still unconfirmed. Each side may fee-bump it by RBF at its ' +
    `own expense. ${SECTION}`,
  initial: 'ready',
  on: {
    ...meanwhile,
    // A peer sends closing_signed here if it no longer offers `option_simple_close`. We ignore the message, because a
    // closing transaction is already signed and the peer will see that transaction on chain.
    closing_signed: {},
    // Ignore a late reply to our closing_complete. This happens if a closing transaction confirmed while we were
    // waiting for the reply, and a reorg then removed that transaction.
    closing_sig: {},
    restored: { actions: ['rebroadcastFunding', 'rebroadcastCloses'] },
    reestablished: resume,
  },
  states: proposing(true),
});
