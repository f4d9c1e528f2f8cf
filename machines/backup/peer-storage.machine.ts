import { createActor, setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext, type Unexpected } from '../payment/stepping.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';

export type PeerStorageEvent =
  | { readonly type: 'connected' }
  /**
   * The peer returned our backup in `peer_storage_retrieval`. `isNeeded` is true if the backup contains, or may
   * contain, channels that are missing from our database.
   */
  | { readonly type: 'returned'; readonly isNeeded: boolean }
  /** The peer returned our backup, and the node has now restored all channels in that backup. */
  | { readonly type: 'restored' }
  | { readonly type: 'changed' }
  | { readonly type: 'timer' };

export type PeerStorageEffect =
  /** Sets the timer, replacing any running timer. */
  | { readonly type: 'wait'; readonly delayMs: number }
  /** Forgets which backup the peer stores for us. The peer did not return a backup, so we assume that it has none. */
  | { readonly type: 'forget' }
  /** Sends the current backup, unless the peer already has it. */
  | { readonly type: 'offer' };

type Context = ActorContext<undefined, PeerStorageEffect | Unexpected>;

/**
 * How long we wait for a peer to return our backup, which normally arrives right after `init`. After this timeout we
 * assume that the peer has no backup.
 */
export const RETURN_MS = 10_000;
/**
 * How long we wait before uploading a backup, so that several changes share one upload. The delay also helps with Core
 * Lightning peers, which do not store our backup until they consider the new channel open.
 */
export const SETTLE_MS = 2_000;

const { always } = stepsOf<undefined, PeerStorageEffect, PeerStorageEvent>();

export const peerStorageMachine = setup({
  types: { context: {} as Context, events: {} as PeerStorageEvent, input: {} as Context },
  guards: {
    isNeeded: ({ event }) => event.type === 'returned' && event.isNeeded,
  },
  actions: {
    waitForBackup: always(() => ({ effects: [{ type: 'wait', delayMs: RETURN_MS }] })),
    waitAMoment: always(() => ({ effects: [{ type: 'wait', delayMs: SETTLE_MS }] })),
    forget: always(() => ({ effects: [{ type: 'forget' }] })),
    offer: always(() => ({ effects: [{ type: 'offer' }] })),
  },
}).createMachine({
  id: 'peerCopy',
  description:
    'The peer storage backup at one peer, during one connection. The node never overwrites it before checking its ' +
    'contents.',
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
      on: { connected: { target: 'listening', actions: 'waitForBackup' } },
    },
    listening: {
      description:
        'The node waits for the peer to return the backup, which may contain channels that this node has lost. ' +
        '(BOLT 1, "Peer storage")',
      on: { timer: { target: 'current', actions: ['forget', 'offer'] } },
    },
    needed: {
      description:
        'The returned backup contains channels that this node lacks. It is not overwritten until they are restored.',
      on: { restored: { target: 'due', actions: 'waitAMoment' }, returned: {} },
    },
    due: {
      description:
        "The peer's backup may be out of date. The node waits briefly for further changes before sending a new one.",
      on: { timer: { target: 'current', actions: 'offer' } },
    },
    current: {
      description: 'The peer was sent the current backup, if it has a channel with this node. (BOLT 1, "Peer storage")',
      on: { changed: { target: 'due', actions: 'waitAMoment' } },
    },
  },
});

export type PeerStorageState = StateValueFrom<typeof peerStorageMachine>;

/** Starts the peer storage actor for one connection. Its state is not persisted. */
export const createPeerStorageActor = (emit: Context['emit']) =>
  createActor(cachedLogic(peerStorageMachine), { input: { data: undefined, emit } }).start();
