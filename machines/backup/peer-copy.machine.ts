import { createActor, setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext, type Unexpected } from '../payment/stepping.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';

export type PeerCopyEvent =
  | { readonly type: 'connected' }
  /** The peer sent peer_storage_retrieval. `isNeeded`: the copy has channels that this node lacks, or may have. */
  | { readonly type: 'returned'; readonly isNeeded: boolean }
  /** The node has restored all channels of the peer's copy. */
  | { readonly type: 'restored' }
  | { readonly type: 'changed' }
  | { readonly type: 'timer' };

export type PeerCopyEffect =
  /** This replaces the timer that runs. */
  | { readonly type: 'wait'; readonly delayMs: number }
  /** The peer returned nothing, so it has nothing. */
  | { readonly type: 'forget' }
  /** The peer gets the present backup, unless it has it. */
  | { readonly type: 'offer' };

type Context = ActorContext<undefined, PeerCopyEffect | Unexpected>;

/** Peers return a copy right after `init`. One that has not done so after this time has none. */
export const RETURN_MS = 10_000;
/** Changes that come together leave as one copy. Core Lightning also stores only once it counts the channel as open. */
export const SETTLE_MS = 2_000;

const { always } = stepsOf<undefined, PeerCopyEffect, PeerCopyEvent>();

export const peerCopyMachine = setup({
  types: { context: {} as Context, events: {} as PeerCopyEvent, input: {} as Context },
  guards: {
    isNeeded: ({ event }) => event.type === 'returned' && event.isNeeded,
  },
  actions: {
    waitForCopy: always(() => ({ effects: [{ type: 'wait', delayMs: RETURN_MS }] })),
    waitAMoment: always(() => ({ effects: [{ type: 'wait', delayMs: SETTLE_MS }] })),
    forget: always(() => ({ effects: [{ type: 'forget' }] })),
    offer: always(() => ({ effects: [{ type: 'offer' }] })),
  },
}).createMachine({
  id: 'peerCopy',
  description:
    'The copy of the channel backup that one peer stores, during one connection. It is never replaced before the ' +
    'node has seen what it holds.',
  context: ({ input }) => input,
  initial: 'away',
  on: {
    returned: [
      { guard: 'isNeeded', target: '.needed' },
      { target: '.due', actions: 'waitAMoment' },
    ],
  },
  states: {
    away: {
      description: 'The peer is not connected. Each connection begins here.',
      on: { connected: { target: 'listening', actions: 'waitForCopy' } },
    },
    listening: {
      description:
        'The peer has to return its copy, which may have channels that this node has lost. (BOLT 1, "Peer storage")',
      on: { timer: { target: 'current', actions: ['forget', 'offer'] } },
    },
    needed: {
      description: "The peer's copy has channels that this node lacks. It stays as it is until they are restored.",
      on: { restored: { target: 'due', actions: 'waitAMoment' }, returned: {} },
    },
    due: {
      description: 'The backup may differ from the copy. The node waits a moment for further changes.',
      on: { timer: { target: 'current', actions: 'offer' } },
    },
    current: {
      description: 'The peer was sent the present backup, if it has a channel with this node. (BOLT 1, "Peer storage")',
      on: { changed: { target: 'due', actions: 'waitAMoment' } },
    },
  },
});

export type PeerCopyState = StateValueFrom<typeof peerCopyMachine>;

/** Starts the actor of a connection. It has no data, and nothing of it is stored. */
export const createPeerCopyActor = (emit: Context['emit']) =>
  createActor(cachedLogic(peerCopyMachine), { input: { data: undefined, emit } }).start();
