import { setup } from 'xstate';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import { stepsOf, type ActorContext, type Unexpected } from '../payment/stepping.ts';
import { changed, type Addition, type Change, type Construction } from './construction.ts';
import { changeFault, completionFault } from './rules.ts';

export type InteractiveEvent = { readonly type: 'begin' } | Change | MessageOf<'tx_complete'>;
/** Each effect is a message for the peer. */
export type InteractiveEffect = Addition | MessageOf<'tx_complete'>;
type Context = ActorContext<Construction, InteractiveEffect | Unexpected>;
/**
 * The states in which the statechart can come to rest, either to wait for an event or because it has finished. All
 * other states are transient.
 */
export type InteractiveState = 'agreed' | 'theirTurn' | 'theirLastTurn' | 'complete' | 'failed';

const { step, always } = stepsOf<Construction, InteractiveEffect, InteractiveEvent>();

const changeTypes = ['tx_add_input', 'tx_add_output', 'tx_remove_input', 'tx_remove_output'] as const;

function counted({ received }: Construction, message: Change): Construction['received'] {
  if (message.type === 'tx_add_output') return { ...received, outputs: received.outputs + 1 };
  if (message.type !== 'tx_add_input') return received;
  return { ...received, inputs: received.inputs + 1, prevtxBytes: received.prevtxBytes + message.prevtx.length };
}

const change = [
  { guard: 'breaksRule', target: 'failed', actions: 'noteFault' },
  { target: 'ourTurn', actions: 'applyChange' },
] as const;
const changes = { tx_add_input: change, tx_add_output: change, tx_remove_input: change, tx_remove_output: change };
const addNext = { guard: 'hasMoreToAdd', target: 'theirTurn', actions: 'addNext' } as const;
const refuse = { guard: 'isInvalid', target: 'failed', actions: 'noteInvalid' } as const;

/**
 * The statechart of the interactive-tx protocol. This statechart needs no journal of its own, because its state is
 * stored as part of the channel's data.
 */
export const interactiveMachine = setup({
  types: {
    context: {} as Context,
    events: {} as InteractiveEvent,
    input: {} as Context,
  },
  guards: {
    isInitiator: ({ context }) => context.data.isInitiator,
    hasMoreToAdd: ({ context }) => context.data.unsent.length > 0,
    breaksRule: ({ context, event }) =>
      event.type !== 'begin' && event.type !== 'tx_complete' && changeFault(context.data, event) !== undefined,
    isInvalid: ({ context }) => completionFault(context.data) !== undefined,
  },
  actions: {
    addNext: always((data) => {
      const [next, ...unsent] = data.unsent;
      return next === undefined ? {} : { data: { ...changed(data, next), unsent }, effects: [next] };
    }),
    sendComplete: always(({ channelId }) => ({ effects: [{ type: 'tx_complete', channelId }] })),
    applyChange: step(changeTypes, (data, message) => ({
      data: { ...changed(data, message), received: counted(data, message) },
    })),
    noteFault: step(changeTypes, (data, message) => ({ data: { failure: changeFault(data, message) } })),
    noteInvalid: always((data) => ({ data: { failure: completionFault(data) } })),
  },
}).createMachine({
  id: 'interactive',
  description:
    'Two nodes build one transaction. They take turns adding inputs and outputs, until both send tx_complete in ' +
    'succession.',
  context: ({ input }) => input,
  initial: 'agreed',
  states: {
    agreed: {
      description:
        'Both sides know the feerate, the lock time and what each contributes. The initiator begins. ' +
        '(BOLT 2, "Set-Up and Vocabulary")',
      on: { begin: [{ guard: 'isInitiator', target: 'ourTurn' }, { target: 'theirTurn' }] },
    },
    ourTurn: {
      description:
        'This node adds its next input or output. If it has none left, it sends tx_complete. ' +
        '(BOLT 2, "Interactive Transaction Construction")',
      always: [addNext, { target: 'theirLastTurn', actions: 'sendComplete' }],
    },
    theirTurn: {
      description:
        'The peer has to add or remove something, or to send tx_complete. ' +
        '(BOLT 2, "Interactive Transaction Construction")',
      on: { ...changes, tx_complete: 'ourLastTurn' },
    },
    ourLastTurn: {
      description:
        'The peer sent tx_complete. If this node has nothing to add either, the transaction is complete. ' +
        '(BOLT 2, "The tx_complete Message")',
      always: [addNext, refuse, { target: 'complete', actions: 'sendComplete' }],
    },
    theirLastTurn: {
      description:
        'This node sent tx_complete. If the peer has nothing to add either, the transaction is complete. ' +
        '(BOLT 2, "The tx_complete Message")',
      on: { ...changes, tx_complete: [refuse, { target: 'complete' }] },
    },
    complete: {
      description:
        'The transaction is final, and the peer pays for its own part. Nobody has signed it yet. ' +
        '(BOLT 2, "The tx_complete Message")',
      type: 'final',
    },
    failed: {
      description: 'The peer broke a rule. The channel answers with tx_abort. (BOLT 2, "The tx_abort Message")',
      type: 'final',
    },
  },
});
