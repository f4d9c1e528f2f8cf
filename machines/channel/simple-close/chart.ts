import { and, not } from 'xstate';
import { closingEstimate, online, refuse } from '../chart-parts.ts';
import { redundantReady } from '../opening/chart.ts';
import { channelSetup } from '../setup.ts';

const SECTION = '(BOLT 2, "Closing Negotiation: closing_complete and closing_sig")';
const SIGNED = '#channel.lifecycle.closing.simple';
const isLegacy = { guard: not('closesSimply') } as const;

/**
 * Our own `closing_complete` goes through these states, before and after the first close is signed. The peer's closes are
 * signed in each of them, and do not change what this node waits for.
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
      description: `No closing_complete of this node waits for an answer. It sends one if it is to pay a fee. ${SECTION}`,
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
  // Between two connections only closing_complete changes the peer's script.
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
    'Both sides signed a closing transaction, and no block holds one yet. Each side may replace it with one whose ' +
    `higher fee it pays itself. ${SECTION}`,
  initial: 'ready',
  on: {
    ...meanwhile,
    // A peer that no longer has the feature learns of the close from the chain.
    closing_signed: {},
    // The answer to a proposal may still come after a block, and a reorg, have ended the wait for it.
    closing_sig: {},
    restored: { actions: ['rebroadcastFunding', 'rebroadcastCloses'] },
    reestablished: resume,
  },
  states: proposing(true),
});
