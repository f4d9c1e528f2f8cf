import { setup, type StateValueFrom } from 'xstate';
import type { Txid } from '../../protocols/units.ts';
import type { WatchTerms } from '../../protocols/watchtower/own-messages.ts';
import type { Outpoint } from '../onchain/claim.ts';
import { stepOnce, stepsOf, type ActorContext, type Stepped, type Unexpected } from '../payment/stepping.ts';
import type { Revocations } from './revocations.ts';
import {
  cheatersOutputs,
  watchedSpendOf,
  isSettledAt,
  withBlock,
  withoutBlock,
  withSecret,
  type SpendFinder,
  type WatchedSpend,
  type WatchedOutput,
} from './watched-spend.ts';

/**
 * The data that a watchtower stores for one channel, when the tower and the node have the same owner. A spliced channel
 * has one record per funding output.
 */
export interface WatchedChannelData {
  readonly funding: Outpoint;
  readonly terms: WatchTerms;
  readonly revocations: Revocations;
  readonly ending: WatchedSpend | undefined;
}

export type WatchedChannelEvent =
  | {
      readonly type: 'blockConnected';
      readonly height: number;
      /** Blocks up to this height are considered safe from reorgs. */
      readonly irrevocableHeight: number;
      readonly spendOf: SpendFinder;
      /**
       * Returns whether transaction `txid` contains a funding output that the tower was asked to watch. The request
       * must have come from the client node that owns this channel.
       */
      readonly isFunding: (txid: Txid) => boolean;
    }
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** The client node has sent more revocations to the tower. */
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

/**
 * The statechart of a channel that the watchtower watches for its owner. While the channel is open, new revocations are
 * stored without going through the statechart. Thousands of revocations can arrive per second, and each one merely adds
 * a secret.
 */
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
      return { data: { ending: spend && watchedSpendOf(terms, spend.transaction, height) } };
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
  description:
    "A channel as its owner's watchtower sees it: whether the peer has cheated, and which outputs are left to " +
    'claim.',
  context: ({ input }) => input,
  initial: 'open',
  states: {
    open: {
      description: 'The funding output is unspent. The tower stores the revocation secrets that the node sends.',
      on: {
        blockConnected: {
          guard: 'spendsFunding',
          ...judged,
          actions: ['noteEnding', 'noteSecret', 'noteSpends', 'noteSplice'],
        },
      },
    },
    judging: {
      description: 'The tower looks for outputs with a revoked to_local script, and checks who has spent them.',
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
        'The channel continues with a new funding output. A reorg could revive this one, so the tower watches it ' +
        'until the node releases it or the channel is closed. ' +
        '(BOLT 2, "Channel Splicing")',
      on: followBlocks,
    },
    ended: {
      description:
        'The channel is closed, and there is nothing to punish so far. A late secret or an HTLC transaction can ' +
        'change that.',
      on: { ...followBlocks, covered: { ...judged, actions: 'noteSecret' } },
    },
    punishing: {
      description:
        'The peer broadcast a commitment that it had revoked. The tower claims each output that would pay the ' +
        'peer. ' +
        '(BOLT 5, "Revoked Transaction Close Handling")',
      on: followBlocks,
    },
    punished: {
      description:
        'The penalty transactions are confirmed. The tower still watches for reorgs, and for HTLC transactions of ' +
        'the peer.',
      on: followBlocks,
    },
    missed: {
      description: 'The CSV delay expired before the penalty transaction confirmed, and the peer has spent an output.',
      on: followBlocks,
    },
    gone: {
      description: 'All relevant transactions have 100 confirmations. The tower forgets the channel.',
      type: 'final',
    },
  },
});

/** `judging` is a transient state, so it is never stored. */
export type WatchedChannelState = Exclude<StateValueFrom<typeof watchedChannelMachine>, 'judging'>;

/** Applies one event to a watched channel. */
export const stepWatchedChannel = (
  state: WatchedChannelState,
  data: WatchedChannelData,
  event: WatchedChannelEvent,
): Stepped<WatchedChannelState, WatchedChannelData, never> => stepOnce(watchedChannelMachine, state, data, event);
