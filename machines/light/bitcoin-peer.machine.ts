import { setup } from 'xstate';

/** This leaves time for a circuit of Tor. */
const HANDSHAKE_MS = 45_000;
const PING_INTERVAL_MS = 120_000;

export type BitcoinPeerEvent =
  /** A peer is useful if it serves blocks with their witnesses, in a version of the protocol that is new enough. */
  | { readonly type: 'version'; readonly isUseful: boolean }
  | { readonly type: 'verack' | 'timer' }
  | { readonly type: 'end'; readonly reason: string; readonly hasMisbehaved: boolean };

/** The chart's effects, which are performed in order. A new timer replaces the previous one. */
export type BitcoinPeerEffect =
  | { readonly type: 'sendVerack' | 'ping' | 'tellReady' }
  | { readonly type: 'setTimer'; readonly delayMs: number }
  | { readonly type: 'close'; readonly reason: string; readonly hasMisbehaved: boolean };

interface BitcoinPeerContext {
  readonly emit: (effect: BitcoinPeerEffect) => void;
}

export const bitcoinPeerMachine = setup({
  types: { context: {} as BitcoinPeerContext, events: {} as BitcoinPeerEvent, input: {} as BitcoinPeerContext },
  guards: { isUseful: ({ event }) => event.type === 'version' && event.isUseful },
  actions: {
    scheduleTimeout: ({ context }) => context.emit({ type: 'setTimer', delayMs: HANDSHAKE_MS }),
    schedulePing: ({ context }) => context.emit({ type: 'setTimer', delayMs: PING_INTERVAL_MS }),
    sendVerack: ({ context }) => context.emit({ type: 'sendVerack' }),
    ping: ({ context }) => context.emit({ type: 'ping' }),
    tellReady: ({ context }) => context.emit({ type: 'tellReady' }),
    dropSilent: ({ context }) => context.emit({ type: 'close', reason: 'it did not answer', hasMisbehaved: false }),
    dropUseless: ({ context }) =>
      context.emit({ type: 'close', reason: 'it serves no blocks, or is too old', hasMisbehaved: false }),
    close: ({ context, event }) => {
      if (event.type === 'end') context.emit({ ...event, type: 'close' });
    },
  },
}).createMachine({
  id: 'bitcoinPeer',
  description: 'One connection of a light node to a Bitcoin node.',
  context: ({ input }) => input,
  initial: 'greeting',
  states: {
    greeting: {
      description: 'This node has sent its version. The handshake may take 45 seconds.',
      entry: 'scheduleTimeout',
      initial: 'awaitingVersion',
      on: { timer: { target: 'ended', actions: 'dropSilent' }, end: { target: 'ended', actions: 'close' } },
      states: {
        awaitingVersion: {
          description: 'The peer has not sent its version message yet.',
          on: {
            version: [
              { guard: 'isUseful', target: 'awaitingVerack', actions: 'sendVerack' },
              { target: '#bitcoinPeer.ended', actions: 'dropUseless' },
            ],
          },
        },
        awaitingVerack: {
          description: 'The peer serves blocks with their witnesses, and has not sent verack yet.',
          on: { verack: { target: '#bitcoinPeer.ready', actions: ['schedulePing', 'tellReady'] } },
        },
      },
    },
    ready: {
      description:
        'The peer may be asked for headers, filters and blocks. It gets a ping every two minutes, since a dead ' +
        'connection shows no other sign.',
      on: { timer: { actions: ['schedulePing', 'ping'] }, end: { target: 'ended', actions: 'close' } },
    },
    ended: {
      description: 'The connection is closed. A misbehaving peer is not dialled again for an hour.',
    },
  },
});
