import { equals } from 'uint8arrays';
import { and, assertEvent, assign, not, or, setup, stateIn } from 'xstate';
import { ALL_CHANNELS } from '../../protocols/wire/bolt1.ts';
import { combineFeatures, missingDependencies } from '../../protocols/wire/features.ts';
import type { Message, MessageOf } from '../../protocols/wire/messages.ts';
import { joined, peerText, printable, type PeerText } from '../../protocols/wire/peer-text.ts';
import { missingRequired } from '../../protocols/wire/required-features.ts';

/** A peer's machine wants these things done. The runtime does them in this order. */
export type PeerEffect =
  | { readonly type: 'send'; readonly message: Message }
  | { readonly type: 'connect' }
  | { readonly type: 'disconnect'; readonly reason: string }
  /** Both sides have sent `init`, so the peer's channels may reestablish. */
  | { readonly type: 'peerUp' }
  | { readonly type: 'peerDown' }
  /** The peer sent a message that does not concern the connection itself. */
  | { readonly type: 'deliver'; readonly message: Message; readonly bytes: Uint8Array }
  | { readonly type: 'setTimer'; readonly delayMs: number };

export interface PeerInput {
  readonly features: Uint8Array;
  readonly chainHash: Uint8Array;
  readonly timing: PeerTiming;
  readonly emit: (effect: PeerEffect) => void;
}

export interface PeerTiming {
  /** A ping is sent after this much time, and its pong may take `pongTimeoutMs`. */
  readonly pingIntervalMs: number;
  readonly pongTimeoutMs: number;
  /** The peer's `init` may take this long. */
  readonly initTimeoutMs: number;
  /** A connection that lasted this long makes the next wait the shortest again. */
  readonly lastingMs: number;
  /** The wait between attempts to connect doubles from the first to the longest. */
  readonly firstRetryMs: number;
  readonly longestRetryMs: number;
}

export interface PeerContext extends PeerInput {
  readonly theirFeatures: Uint8Array;
  readonly retryMs: number;
  readonly awaitedPongBytes: number;
}

export type PeerEvent =
  | { readonly type: 'linkUp' }
  | { readonly type: 'linkDown' }
  /** A message of the peer has arrived while others wait in one direction of the link. */
  | { readonly type: 'linkBusy' }
  | { readonly type: 'connectFailed' }
  /** This node needs the connection for a channel or a purchase. */
  | { readonly type: 'want' }
  | { readonly type: 'unwant' }
  /** The user has named the peer with `connect`, or has taken that back with `disconnect`. */
  | { readonly type: 'name' }
  | { readonly type: 'unname' }
  /** The user wants no connection with the peer, whichever side makes it. */
  | { readonly type: 'keepApart' }
  /** The user allows a connection again. */
  | { readonly type: 'admit' }
  /** The node has woken, and wants no connection until it has read the chain. */
  | { readonly type: 'suspend' }
  /** The node allows connections, and dials at once if it wants one. */
  | { readonly type: 'resume' }
  | { readonly type: 'timer' }
  | { readonly type: 'message'; readonly message: Message; readonly bytes: Uint8Array };

const PING_BYTES = 16;
/** From this number on a ping asks for no pong (BOLT 1, "The ping and pong Messages"). */
const NO_PONG_FROM = 65_532;

/**
 * Features above these bytes are not named. A peer may set half a million bits, and to name them all would take
 * seconds; no BOLT has features this high.
 */
const NAMED_FEATURE_BYTES = 128;
/** A feature is required if its bit is even: these are the even bits of a byte. */
const REQUIRED_BITS = 0b0101_0101;

type MessageEvent = Extract<PeerEvent, { type: 'message' }>;

const isMessage = (event: PeerEvent, type: Message['type']): event is MessageEvent =>
  event.type === 'message' && event.message.type === type;

/** Returns why an `init` is refused, or undefined (BOLT 1, "The init Message"). */
function initFault({ features, chainHash }: PeerContext, message: MessageOf<'init'>): PeerText | undefined {
  const theirs = combined(message);
  const split = Math.max(0, theirs.length - NAMED_FEATURE_BYTES);
  if (theirs.subarray(0, split).some((byte) => (byte & REQUIRED_BITS) !== 0)) {
    return peerText`the peer requires features above bit ${NAMED_FEATURE_BYTES * 8 - 1}, which this node does not have`;
  }
  const missing = missingRequired(theirs.subarray(split), features);
  if (missing.length > 0) return peerText`the peer requires features that this node does not have: ${some(missing)}`;
  const unmet = missingDependencies(theirs).map(
    ({ feature, dependency }) => peerText`${feature} without ${dependency}`,
  );
  if (unmet.length > 0) return peerText`the peer offers features without those that they depend on: ${some(unmet)}`;
  if (
    message.networks !== undefined &&
    message.networks.length > 0 &&
    !message.networks.some((network) => equals(network, chainHash))
  ) {
    return peerText`the peer is on another chain`;
  }
  return undefined;
}

/** Names at most five, which is enough for a message. */
const some = (names: readonly PeerText[]): PeerText =>
  peerText`${joined(names.slice(0, 5), ', ')}${names.length > 5 ? ', …' : ''}`;

/** Both bitfields of `init` are read as one (BOLT 1, "The init Message"). */
const combined = ({ globalfeatures, features }: MessageOf<'init'>): Uint8Array =>
  combineFeatures(globalfeatures, features);

const initOf = (event: PeerEvent): MessageOf<'init'> | undefined =>
  event.type === 'message' && event.message.type === 'init' ? event.message : undefined;

const peerSetup = setup({
  types: { context: {} as PeerContext, events: {} as PeerEvent, input: {} as PeerInput },
  guards: {
    isWanted: stateIn({ interest: 'wanted' }),
    isNamed: stateIn({ choice: 'named' }),
    isInit: ({ event }) => isMessage(event, 'init'),
    isRefusedInit: ({ context, event }) => {
      const init = initOf(event);
      return init !== undefined && initFault(context, init) !== undefined;
    },
    isPing: ({ event }) => isMessage(event, 'ping'),
    isAwaitedPong: ({ context, event }) =>
      event.type === 'message' &&
      event.message.type === 'pong' &&
      event.message.ignored.length === context.awaitedPongBytes,
    isPong: ({ event }) => isMessage(event, 'pong'),
  },
  actions: {
    sendInit: ({ context: { features, chainHash, emit } }) => {
      emit({
        type: 'send',
        message: { type: 'init', globalfeatures: new Uint8Array(), features, networks: [chainHash] },
      });
    },
    noteInit: assign(({ context, event }) => {
      const init = initOf(event);
      return { theirFeatures: init === undefined ? context.theirFeatures : combined(init) };
    }),
    refuseInit: ({ context, event }) => {
      const init = initOf(event);
      const reason = (init && initFault(context, init)) ?? peerText`init was refused`;
      // The warning tells the peer why this node disconnects (BOLT 1, "The error and warning Messages").
      context.emit({
        type: 'send',
        message: { type: 'warning', channelId: ALL_CHANNELS, data: printable(reason) },
      });
      context.emit({ type: 'disconnect', reason });
    },
    refuseUnready: ({ context }) =>
      context.emit({ type: 'disconnect', reason: 'expected init as the first message, got another' }),
    tellUp: ({ context }) => context.emit({ type: 'peerUp' }),
    tellDown: ({ context }) => context.emit({ type: 'peerDown' }),
    deliver: ({ context, event }) => {
      assertEvent(event, 'message');
      context.emit({ type: 'deliver', message: event.message, bytes: event.bytes });
    },
    answerPing: ({ context, event }) => {
      if (event.type !== 'message' || event.message.type !== 'ping') return;
      const { numPongBytes } = event.message;
      if (numPongBytes >= NO_PONG_FROM) return;
      context.emit({ type: 'send', message: { type: 'pong', ignored: new Uint8Array(numPongBytes) } });
    },
    sendPing: ({ context }) => {
      context.emit({
        type: 'send',
        message: { type: 'ping', numPongBytes: context.awaitedPongBytes, ignored: new Uint8Array() },
      });
    },
    schedulePing: ({ context: { emit, timing } }) => emit({ type: 'setTimer', delayMs: timing.pingIntervalMs }),
    schedulePongTimeout: ({ context: { emit, timing } }) => emit({ type: 'setTimer', delayMs: timing.pongTimeoutMs }),
    scheduleInitTimeout: ({ context: { emit, timing } }) => emit({ type: 'setTimer', delayMs: timing.initTimeoutMs }),
    dropUnready: ({ context }) => context.emit({ type: 'disconnect', reason: 'the peer did not send init in time' }),
    dropSilent: ({ context }) => context.emit({ type: 'disconnect', reason: 'the peer did not answer a ping' }),
    connect: ({ context }) => context.emit({ type: 'connect' }),
    disconnect: ({ context }) =>
      context.emit({ type: 'disconnect', reason: 'this node no longer needs the connection' }),
    disconnectOnRequest: ({ context }) =>
      context.emit({ type: 'disconnect', reason: 'the user wants no connection for now' }),
    disconnectUntilSynced: ({ context }) =>
      context.emit({ type: 'disconnect', reason: 'this node has woken from sleep, and syncs the chain first' }),
    scheduleRetry: ({ context: { emit, retryMs } }) => emit({ type: 'setTimer', delayMs: retryMs }),
    waitAnew: assign(({ context: { timing } }) => ({ retryMs: timing.firstRetryMs })),
    scheduleLasting: ({ context: { emit, timing } }) => emit({ type: 'setTimer', delayMs: timing.lastingMs }),
    waitLonger: assign(({ context: { retryMs, timing } }) => ({
      retryMs: Math.min(2 * retryMs, timing.longestRetryMs),
    })),
  },
});

/**
 * Each peer has one such machine for its connection, `init`, pings, and new attempts to connect while this node wants a
 * connection.
 */
export const peerMachine = peerSetup.createMachine({
  id: 'peer',
  description:
    'One peer: its connection, init and pings, and new attempts to connect while this node wants a connection.',
  context: ({ input }) => ({
    ...input,
    theirFeatures: new Uint8Array(),
    retryMs: input.timing.firstRetryMs,
    awaitedPongBytes: PING_BYTES,
  }),
  type: 'parallel',
  states: {
    interest: {
      description: 'Does this node need a connection?',
      initial: 'unwanted',
      states: {
        unwanted: {
          description: 'No channel needs the peer. This node accepts a connection that the peer makes.',
          on: { want: 'wanted' },
        },
        wanted: {
          description:
            'This node has a channel with the peer, or buys one from it. It reconnects when the connection is lost. ' +
            '(BOLT 2, "Message Retransmission")',
          on: { unwant: 'unwanted' },
        },
      },
    },
    choice: {
      description: 'Has the user asked to connect to the peer?',
      initial: 'unnamed',
      states: {
        unnamed: { description: 'The user has not asked for this peer.', on: { name: 'named' } },
        named: {
          description: 'The user has connected to the peer. This node reconnects, also after a restart.',
          on: { unname: 'unnamed' },
        },
      },
    },
    link: {
      description: 'Is there a connection, and may it be used?',
      initial: 'down',
      on: {
        linkUp: { target: '.initializing', actions: ['sendInit', 'scheduleInitTimeout'] },
        keepApart: { target: '.apart', actions: 'disconnectOnRequest' },
        suspend: { target: '.suspended', actions: 'disconnectUntilSynced' },
      },
      states: {
        apart: {
          description:
            'The user wants no connection with this peer. This node does not dial it, and disconnects if the peer ' +
            'connects.',
          on: {
            linkUp: { actions: 'disconnectOnRequest' },
            keepApart: {},
            suspend: {},
            admit: [
              { guard: or(['isWanted', 'isNamed']), target: 'waiting', actions: ['waitAnew', 'scheduleRetry'] },
              { target: 'down' },
            ],
          },
        },
        suspended: {
          description:
            'This node has woken from sleep, so the connection may be dead and its block height is stale. Until ' +
            'it has synced the chain, it neither dials the peer nor accepts its connections.',
          on: {
            linkUp: { actions: 'disconnectUntilSynced' },
            resume: { target: 'lost', actions: 'waitAnew' },
          },
        },
        down: {
          description: 'There is no connection, and this node does not try to make one.',
          on: {
            want: { target: 'connecting', actions: 'connect' },
            name: { target: 'connecting', actions: 'connect' },
          },
        },
        connecting: {
          description: 'This node is dialling the peer.',
          on: {
            connectFailed: { target: 'waiting', actions: ['scheduleRetry', 'waitLonger'] },
            unwant: { guard: not('isNamed'), target: 'down' },
            unname: { guard: not('isWanted'), target: 'down' },
          },
        },
        waiting: {
          description:
            'There is no connection although this node wants one. It tries again after a wait that grows with each ' +
            'failure.',
          on: {
            timer: { target: 'connecting', actions: 'connect' },
            resume: { target: 'connecting', actions: ['waitAnew', 'connect'] },
            unwant: { guard: not('isNamed'), target: 'down' },
            unname: { guard: not('isWanted'), target: 'down' },
          },
        },
        initializing: {
          description:
            'This node sent init. The peer has to send its own before any other message. (BOLT 1, "The init Message")',
          on: {
            message: [
              { guard: 'isRefusedInit', actions: 'refuseInit' },
              { guard: 'isInit', target: 'up', actions: ['noteInit', 'tellUp', 'scheduleLasting'] },
              { actions: 'refuseUnready' },
            ],
            timer: { actions: 'dropUnready' },
            linkDown: 'lost',
          },
        },
        up: {
          description: 'Both sides sent init. Any message may follow. (BOLT 1, "The init Message")',
          initial: 'fresh',
          exit: 'tellDown',
          on: {
            message: [
              { guard: 'isInit' },
              { guard: 'isPing', actions: 'answerPing' },
              { guard: 'isPong' },
              { actions: 'deliver' },
            ],
            linkDown: 'lost',
            // A connection stays if this node did not want it: the peer or the user made it.
            unwant: { guard: and(['isWanted', not('isNamed')]), actions: 'disconnect' },
          },
          states: {
            fresh: {
              description:
                'The connection is new. If it ends before it has lasted a while, the next attempt waits longer. ' +
                '(BOLT 2, "Message Retransmission")',
              on: { timer: { target: 'heard', actions: ['waitAnew', 'schedulePing'] } },
            },
            heard: {
              description:
                'The peer is alive. This node sends it a ping when the timer ends. ' +
                '(BOLT 1, "The ping and pong Messages")',
              on: { timer: { target: 'pinged', actions: ['sendPing', 'schedulePongTimeout'] } },
            },
            pinged: {
              description:
                'This node sent a ping. The peer has to answer with a pong, or this node disconnects. ' +
                '(BOLT 1, "The ping and pong Messages")',
              on: {
                message: { guard: 'isAwaitedPong', target: 'answered' },
                linkBusy: 'delayed',
                timer: { actions: 'dropSilent' },
              },
            },
            delayed: {
              description:
                'The peer is alive, but the ping or its pong may wait behind other messages. The peer gets more time. ' +
                '(BOLT 1, "The ping and pong Messages")',
              on: {
                message: { guard: 'isAwaitedPong', target: 'answered' },
                timer: { target: 'pinged', actions: 'schedulePongTimeout' },
              },
            },
            answered: {
              description: 'The peer answered the ping in time. (BOLT 1, "The ping and pong Messages")',
              on: { timer: { target: 'heard', actions: 'schedulePing' } },
            },
          },
        },
        lost: {
          description:
            'The connection ended. This node makes a new one if it still wants one. (BOLT 2, "Message Retransmission")',
          always: [
            { guard: or(['isWanted', 'isNamed']), target: 'waiting', actions: ['scheduleRetry', 'waitLonger'] },
            { target: 'down' },
          ],
        },
      },
    },
  },
});
