import type { StateValueFrom } from 'xstate';
import { channelClosed, saleSetup, soldStates } from './sale-setup.ts';

const fail = { target: 'failed', actions: ['forgetChannel', 'noteProblem'] } as const;

/**
 * An LSP runs this chart for each channel that it opens because a payment for the buyer has arrived (bLIP 52, "5.
 * Channel Opening And Forwarding").
 */
export const jitSaleMachine = saleSetup.createMachine({
  id: 'jit-sale',
  description:
    'A channel that this node opens just in time for a payment. The price is deducted from the first payment that ' +
    'the buyer accepts.',
  context: ({ input }) => input,
  initial: 'opening',
  on: { costsChanged: { actions: 'noteLaterCosts' }, '*': { actions: 'reportUnexpected' } },
  states: {
    opening: {
      description: 'All parts of a payment are held. The buyer has to accept a zero-conf channel and sign.',
      on: {
        accepted: { actions: 'noteCost' },
        funded: { target: 'unpaid', actions: 'noteFunding' },
        interrupted: fail,
        refused: fail,
      },
    },
    unpaid: {
      description: 'The channel is funded. It carries only a payment from which its price is deducted.',
      on: {
        forward: { target: 'forwarding', actions: 'noteParts' },
        timedOut: { target: 'reclaiming', actions: 'close' },
        channelClosed,
      },
    },
    forwarding: {
      description:
        'The buyer is offered the parts of one payment, each less its share of the price. If it fails one, as it ' +
        'does with a probe, the channel waits for the next payment.',
      on: {
        partEnded: [
          { guard: 'isPaidInFull', target: 'leased', actions: ['countPart', 'notePaid'] },
          { guard: 'isLastPart', target: 'unpaid', actions: 'countPart' },
          { actions: 'countPart' },
        ],
        channelClosed,
      },
    },
    ...soldStates,
    failed: { description: 'No channel was opened, and nothing was spent.', tags: 'finished' },
  },
});

export type JitSaleState = StateValueFrom<typeof jitSaleMachine>;
