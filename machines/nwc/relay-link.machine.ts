import { assign, setup } from 'xstate';

export const RELAY_TIMES = {
  /** Proxies and NATs drop a connection that is silent for a minute. */
  pingMs: 30_000,
  answerMs: 15_000,
  firstRetryMs: 1_000,
  longestRetryMs: 60_000,
} as const;

export type RelayLinkEffect =
  | { readonly type: 'dial' | 'subscribe' | 'resend' | 'ping' | 'hangUp' }
  /** This timer replaces the earlier one. */
  | { readonly type: 'setTimer'; readonly delayMs: number };

export type RelayLinkEvent =
  /** The set of connections that use the relay has `changed`, or the relay is `unused` now. */
  | { readonly type: 'changed' | 'unused' | 'opened' | 'subscribed' | 'pong' | 'timer' }
  | { readonly type: 'lost'; readonly reason: string };

interface RelayLinkInput {
  readonly emit: (effect: RelayLinkEffect) => void;
}

interface RelayLinkContext extends RelayLinkInput {
  readonly retryMs: number;
  readonly problem: string | undefined;
}

/** Each Nostr relay at which the node listens for wallet apps has one such machine. */
export const relayLinkMachine = setup({
  types: { context: {} as RelayLinkContext, events: {} as RelayLinkEvent, input: {} as RelayLinkInput },
  actions: {
    dial: ({ context }) => context.emit({ type: 'dial' }),
    subscribe: ({ context }) => context.emit({ type: 'subscribe' }),
    resend: ({ context }) => context.emit({ type: 'resend' }),
    ping: ({ context }) => context.emit({ type: 'ping' }),
    hangUp: ({ context }) => context.emit({ type: 'hangUp' }),
    awaitAnswer: ({ context }) => context.emit({ type: 'setTimer', delayMs: RELAY_TIMES.answerMs }),
    schedulePing: ({ context }) => context.emit({ type: 'setTimer', delayMs: RELAY_TIMES.pingMs }),
    scheduleRetry: ({ context }) => context.emit({ type: 'setTimer', delayMs: context.retryMs }),
    waitLonger: assign(({ context }) => ({ retryMs: Math.min(2 * context.retryMs, RELAY_TIMES.longestRetryMs) })),
    waitAnew: assign({ retryMs: RELAY_TIMES.firstRetryMs }),
    noteProblem: assign(({ event }) => ({ problem: event.type === 'lost' ? event.reason : 'it does not answer' })),
    forgetProblem: assign({ problem: undefined }),
  },
}).createMachine({
  id: 'nostrRelay',
  description: 'One Nostr relay at which the node listens for wallet apps: its subscription, pings and new attempts.',
  context: ({ input }) => ({ ...input, retryMs: RELAY_TIMES.firstRetryMs, problem: undefined }),
  initial: 'idle',
  on: { unused: { target: '.idle', actions: ['hangUp', 'waitAnew', 'forgetProblem'] } },
  states: {
    idle: {
      description: 'No wallet app uses the relay, so the node does not dial it.',
      on: { changed: 'dialling' },
    },
    dialling: {
      description: 'The node opens a WebSocket to the relay.',
      entry: 'dial',
      on: { opened: { target: 'open', actions: 'resend' }, lost: 'waiting' },
    },
    open: {
      description: 'The WebSocket is open. The node receives requests, and sends responses and notifications.',
      initial: 'subscribing',
      on: { changed: '.subscribing', lost: 'waiting', timer: 'waiting' },
      states: {
        subscribing: {
          description: 'The relay has to confirm the subscription to requests, and answer each info event.',
          entry: ['subscribe', 'awaitAnswer'],
          on: { subscribed: { target: 'listening', actions: 'forgetProblem' } },
        },
        listening: {
          description: 'The relay is alive. The node pings it when the timer ends.',
          entry: 'schedulePing',
          on: { timer: 'pinged' },
        },
        pinged: {
          description: 'The relay has to answer a query. Its response resets the reconnection delay.',
          entry: ['ping', 'awaitAnswer'],
          on: { pong: { target: 'listening', actions: 'waitAnew' } },
        },
      },
    },
    waiting: {
      description: 'The relay has failed. The node tries again after a wait that grows with each failure.',
      entry: ['noteProblem', 'hangUp', 'scheduleRetry', 'waitLonger'],
      on: { timer: 'dialling', changed: 'dialling' },
    },
  },
});
