import { setup, type StateValueFrom } from 'xstate';
import type { Txid } from '../../protocols/units.ts';
import type { WatchTerms } from '../../protocols/watchtower/own-messages.ts';
import type { Outpoint } from '../onchain/claim.ts';
import { stepOnce, stepsOf, type ActorContext, type Stepped, type Unexpected } from '../payment/stepping.ts';
import type { Revocations } from './revocations.ts';
import {
  cheatersOutputs,
  endingOf,
  isSettledAt,
  withBlock,
  withoutBlock,
  withSecret,
  type SpendFinder,
  type WatchedEnding,
  type WatchedOutput,
} from './watched-ending.ts';

/** A tower knows this of a channel that it watches for a node of its owner. A spliced channel has one for each funding. */
export interface WatchedChannelData {
  readonly funding: Outpoint;
  readonly terms: WatchTerms;
  readonly revocations: Revocations;
  readonly ending: WatchedEnding | undefined;
}

export type WatchedChannelEvent =
  | {
      readonly type: 'blockConnected';
      readonly height: number;
      /** No reorg reaches the block of this height any more. */
      readonly irrevocableHeight: number;
      readonly spendOf: SpendFinder;
      /** Tells whether the tower watches an output of this transaction for the same node. */
      readonly isFunding: (txid: Txid) => boolean;
    }
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** The node has sent more revocations. */
  | { readonly type: 'covered' };

type Context = ActorContext<WatchedChannelData, Unexpected>;

const { step, always } = stepsOf<WatchedChannelData, never, WatchedChannelEvent>();

const anyOfCheater = ({ data: { ending } }: Context, holds: (output: WatchedOutput) => boolean): boolean =>
  ending !== undefined && cheatersOutputs(ending).some(holds);

const judged = { target: 'judging' } as const;
const followBlocks = {
  blockConnected: [
    { guard: 'isSettled', target: 'gone' },
    { ...judged, actions: ['noteSpends', 'noteSplice'] },
  ],
  blockDisconnected: { ...judged, actions: 'forgetBlock' },
} as const;

/** The revocations of an open channel are no events here, since thousands come a second and each only adds a secret. */
export const watchedChannelMachine = setup({
  types: { context: {} as Context, events: {} as WatchedChannelEvent, input: {} as Context },
  guards: {
    spendsFunding: ({ context: { data }, event }) =>
      event.type === 'blockConnected' && event.spendOf(data.funding) !== undefined,
    isUnspent: ({ context: { data } }) => data.ending === undefined,
    canTake: ({ context }) => anyOfCheater(context, ({ spend }) => spend === undefined),
    hasCheaterTaken: ({ context }) => anyOfCheater(context, ({ spend }) => spend?.isPenalty === false),
    hasTaken: ({ context }) => anyOfCheater(context, ({ spend }) => spend?.isPenalty === true),
    isSplice: ({ context: { data } }) => data.ending?.isSplice === true,
    isSettled: ({ context: { data }, event }) =>
      event.type === 'blockConnected' &&
      data.ending !== undefined &&
      !event.isFunding(data.ending.txid) &&
      isSettledAt(data.ending, event.irrevocableHeight),
  },
  actions: {
    noteEnding: step('blockConnected', ({ funding, terms }, { height, spendOf }) => {
      const spend = spendOf(funding);
      return { data: { ending: spend && endingOf(terms, spend.transaction, height) } };
    }),
    noteSecret: always(({ ending, terms, revocations }) => ({
      data: { ending: ending && withSecret(ending, terms, revocations) },
    })),
    noteSpends: step('blockConnected', ({ ending }, { height, spendOf }) => ({
      data: { ending: ending && withBlock(ending, height, spendOf) },
    })),
    noteSplice: step('blockConnected', ({ ending }, { isFunding }) => ({
      data: { ending: ending && { ...ending, isSplice: isFunding(ending.txid) || undefined } },
    })),
    forgetBlock: step('blockDisconnected', ({ ending }, { height }) => ({
      data: { ending: ending && withoutBlock(ending, height) },
    })),
  },
}).createMachine({
  id: 'watchedChannel',
  description: 'A channel as a tower of the same owner sees it: whether the peer cheats, and what is left to take.',
  context: ({ input }) => input,
  initial: 'open',
  states: {
    open: {
      description: 'No block spends the funding output. The tower keeps the secrets that the node sends.',
      on: {
        blockConnected: {
          guard: 'spendsFunding',
          ...judged,
          actions: ['noteEnding', 'noteSecret', 'noteSpends', 'noteSplice'],
        },
      },
    },
    judging: {
      description: 'The tower looks for outputs with the script that pays a cheater, and at who has spent them.',
      always: [
        { guard: 'isUnspent', target: 'open' },
        { guard: 'canTake', target: 'punishing' },
        { guard: 'hasCheaterTaken', target: 'missed' },
        { guard: 'hasTaken', target: 'punished' },
        { guard: 'isSplice', target: 'spliced' },
        { target: 'ended' },
      ],
    },
    spliced: {
      description:
        'The channel goes on with another funding. A reorg may bring this one back, so the tower keeps it until the ' +
        'node says otherwise or the channel is over. ' +
        '(BOLT 2, "Channel Splicing")',
      on: followBlocks,
    },
    ended: {
      description:
        'The channel is closed, and nothing of it can be punished so far. A late secret or an HTLC transaction can ' +
        'change that.',
      on: { ...followBlocks, covered: { ...judged, actions: 'noteSecret' } },
    },
    punishing: {
      description:
        'The peer broadcast a commitment that it had revoked. The tower takes each output that would pay the peer. ' +
        '(BOLT 5, "Revoked Transaction Close Handling")',
      on: followBlocks,
    },
    punished: {
      description: 'Blocks hold the penalties. The tower still watches for reorgs, and for HTLCs that the peer moves.',
      on: followBlocks,
    },
    missed: {
      description: 'The delay was over before a block held the penalty, and the peer has taken an output.',
      on: followBlocks,
    },
    gone: { description: 'All that concerns the tower has 100 confirmations. It forgets the channel.', type: 'final' },
  },
});

/** `judging` is left within the event that enters it. */
export type WatchedChannelState = Exclude<StateValueFrom<typeof watchedChannelMachine>, 'judging'>;

/** Takes a watched channel through one event of its chart. */
export const stepWatchedChannel = (
  state: WatchedChannelState,
  data: WatchedChannelData,
  event: WatchedChannelEvent,
): Stepped<WatchedChannelState, WatchedChannelData, never> => stepOnce(watchedChannelMachine, state, data, event);
