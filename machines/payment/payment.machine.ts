import { and, not, setup, type StateValueFrom } from 'xstate';
import { sumOf } from '../../protocols/units.ts';
import type { PartOutcome, PaymentData, PaymentEffect, PaymentEvent, PaymentFailure, PaymentPart } from './payment.ts';
import { stepsOf, type ActorContext } from './stepping.ts';

const { step, always, reportUnexpected } = stepsOf<PaymentData, PaymentEffect, PaymentEvent>();

/** Returns the parts that are in flight or about to be offered. */
export const outstanding = ({ parts }: PaymentData): PaymentPart[] =>
  parts.filter(({ outcome }) => outcome === undefined);

type PartFailed = Extract<PaymentEvent, { type: 'partFailed' }>;

const changePart = (parts: readonly PaymentPart[], number: number, change: Partial<PaymentPart>): PaymentPart[] =>
  parts.map((part) => (part.number === number ? { ...part, ...change } : part));

const ended = (parts: readonly PaymentPart[], number: number, outcome: PartOutcome) =>
  changePart(parts, number, { outcome });

/** Returns true if `event` refers to a payment part, and `parts` contains no other part. */
const isLast = (parts: readonly PaymentPart[], event: PaymentEvent): boolean =>
  'part' in event && parts.every(({ number }) => number === event.part);

const isTimeUp = ({ deadlineMs }: PaymentData, { nowMs }: PartFailed): boolean => nowMs >= deadlineMs;

/** After `mpp_timeout`, the same routes are tried again, so only this limit stops a payee that always answers so. */
const MAX_TIMED_OUT_SETS = 2n;

function keepsTimingOut({ parts, amountMsat }: PaymentData): boolean {
  const timedOut = parts.filter(({ outcome }) => outcome?.kind === 'failed' && outcome.failure.code === 'mpp_timeout');
  return sumOf(timedOut.map(({ route }) => route.amountMsat)) >= MAX_TIMED_OUT_SETS * amountMsat;
}

/**
 * Returns the failure to report for the whole payment. If the failed part cannot be retried, this is the part's own
 * failure. Otherwise the payment has reached a limit, and the code is `timeout` or `attempts_exhausted`.
 */
function reasonToEnd(data: PaymentData, event: PartFailed): PaymentFailure {
  const { failure, mayRetry } = event;
  if (!mayRetry) return failure;
  const last = `last failure: ${failure.message}`;
  if (isTimeUp(data, event)) return { ...failure, code: 'timeout', message: `the payment timed out (${last})` };
  return { ...failure, code: 'attempts_exhausted', message: `gave up after ${data.parts.length} attempts (${last})` };
}

/** Appends the most recent part failure to a "no route" message, to show why the earlier routes did not work. */
function afterAttempts({ parts }: PaymentData, failure: PaymentFailure): PaymentFailure {
  const last = parts.findLast(({ outcome }) => outcome?.kind === 'failed')?.outcome;
  return last?.kind === 'failed'
    ? { ...failure, message: `${failure.message} (last failure: ${last.failure.message})` }
    : failure;
}

const FULL = "this node's channels towards the payee have reached their limit of HTLCs in flight";
const CHANNELS_FULL: PaymentFailure = {
  code: 'no_route',
  message: `No route: ${FULL} (max_accepted_htlcs, or the fee reserve).`,
  cause: FULL,
  advice: 'Wait until the payments in flight have ended',
};

const PAUSED = 'the channel that leads to the payee is quiescent, as during a splice';
const CHANNEL_PAUSED: PaymentFailure = {
  code: 'no_route',
  message: `No route: ${PAUSED}.`,
  cause: PAUSED,
  advice: 'Wait until the channel accepts payments again',
};

const BUSY = 'a channel on the way to the payee stayed full, or has too little balance';
const ROUTE_BUSY: PaymentFailure = {
  code: 'no_route',
  message: `No route: ${BUSY}. Try again when fewer payments are in flight.`,
  cause: BUSY,
  advice: 'Wait until the payments in flight have ended',
};

const OFFLINE = 'the peer of the channel that leads to the payee is not connected';
const PEER_OFFLINE: PaymentFailure = {
  code: 'no_route',
  message: `No route: ${OFFLINE}. Try again when \`runnel channels\` shows it online.`,
  cause: OFFLINE,
  advice: 'Try again when `runnel channels` shows it online',
};

const OLD = 'this node lacks the latest blocks';
const CHAIN_OLD: PaymentFailure = {
  code: 'chain_old',
  message: `Nothing was sent, since ${OLD}. Try again when it has them; \`runnel doctor\` says what it waits for.`,
  cause: OLD,
  advice: 'Try again when it has them; `runnel doctor` says what it waits for',
};

export const CANCELED: PaymentFailure = { code: 'canceled', message: 'the caller canceled the payment' };

/** Ignores an event about a part that has already succeeded or failed. */
const stale = { guard: not('isOutstanding'), actions: 'reportUnexpected' } as const;

/**
 * The transitions for a fulfilled part. If other parts are still in flight, we wait for them in `settling`. We expect
 * those parts to be fulfilled too, because the payee reveals the preimage only after receiving all parts.
 */
const fulfilled = [
  stale,
  { guard: 'isLastOutstanding', target: 'succeeded', actions: 'notePreimage' },
  { target: 'settling', actions: 'notePreimage' },
] as const;

/**
 * The `partFailed` transitions that end the payment. If the failed part cannot be retried, the payment fails once all
 * other parts have failed too. A probe counts as successful if the failed part reached the payee.
 */
const end = [
  { guard: and(['isProbeAnswered', 'isLastOutstanding']), target: 'probed', actions: 'noteArrival' },
  { guard: and([not('mayRetry'), 'isLastOutstanding']), target: 'failed', actions: ['notePartFailure', 'noteEnd'] },
  { guard: not('mayRetry'), target: 'failing', actions: ['notePartFailure', 'noteEnd'] },
] as const;

/**
 * The statechart of an outgoing payment. It finds routes for one or more parts (MPP), sends the parts and waits for the
 * results. If a part fails, its amount is retried while the other parts stay in flight. There is one actor per payment
 * hash, so that no hash is paid twice.
 *
 * A probe is a payment whose preimage nobody knows. A probe is sent in the same way, and finishes in the state
 * `probed`.
 */
export const paymentMachine = setup({
  types: {
    context: {} as ActorContext<PaymentData, PaymentEffect>,
    events: {} as PaymentEvent,
    input: {} as ActorContext<PaymentData, PaymentEffect>,
    tags: {} as 'finished',
  },
  guards: {
    isOutstanding: ({ context, event }) =>
      'part' in event && outstanding(context.data).some(({ number }) => number === event.part),
    isLastOutstanding: ({ context, event }) => isLast(outstanding(context.data), event),
    isLastUnanswered: ({ context, event }) =>
      isLast(
        outstanding(context.data).filter(({ htlc }) => htlc === undefined),
        event,
      ),
    isAnythingMissing: ({ context: { data } }) =>
      outstanding(data).reduce((sum, { route }) => sum + route.amountMsat, 0n) < data.amountMsat,
    isChainOld: ({ event }) => event.type === 'giveUp' && event.isChainOld === true,
    isPeerOffline: ({ event }) => event.type === 'giveUp' && event.isPeerOffline === true,
    isRouteBusy: ({ event }) => event.type === 'giveUp' && event.isRouteBusy === true,
    mayWaitForGraph: ({ event }) => event.type === 'noRoute' && event.mayWait === true,
    isNothingOut: ({ context: { data } }) => outstanding(data).length === 0,
    isProbeAnswered: ({ context: { data }, event }) =>
      data.purpose === 'probe' && event.type === 'partFailed' && event.isUnknownToPayee,
    mayRetry: ({ context: { data }, event }) =>
      event.type === 'partFailed' &&
      event.mayRetry &&
      !isTimeUp(data, event) &&
      data.parts.length < data.maxAttempts &&
      !keepsTimingOut(data),
  },
  actions: {
    findFirstRoutes: always(({ parts }) => ({ effects: [{ type: 'findRoutes', isFirst: parts.length === 0 }] })),
    findRoutes: always(() => ({ effects: [{ type: 'findRoutes', isFirst: false }] })),
    sendParts: step(['routesFound', 'routeGiven'], ({ parts }, event) => {
      const routes = event.type === 'routeGiven' ? [event.route] : event.routes;
      const added = routes.map((route, index): PaymentPart => ({
        number: parts.length + index,
        route,
        htlc: undefined,
        outcome: undefined,
      }));
      return { data: { parts: [...parts, ...added] }, effects: added.map((part) => ({ type: 'sendPart', part })) };
    }),
    noteHtlc: step('htlcOffered', ({ parts }, { part, htlc }) => ({
      data: { parts: changePart(parts, part, { htlc }) },
    })),
    noteLastChannel: step('partReturned', ({ parts }, { part, shortChannelId }) => {
      const { route } = parts[part] as PaymentPart;
      const hops = route.hops.map((hop) => (hop === route.hops.at(-1) ? { ...hop, shortChannelId } : hop));
      return { data: { parts: changePart(parts, part, { route: { ...route, hops } }) } };
    }),
    notePreimage: step('htlcFulfilled', ({ parts }, { part, paymentPreimage }) => ({
      data: { paymentPreimage, failure: undefined, parts: ended(parts, part, { kind: 'succeeded' }) },
    })),
    notePartFailure: step('partFailed', ({ parts }, { part, failure }) => ({
      data: { parts: ended(parts, part, { kind: 'failed', failure }) },
    })),
    noteArrival: step('partFailed', ({ parts }, { part }) => ({
      data: { parts: ended(parts, part, { kind: 'arrived' }) },
    })),
    noteEnd: step('partFailed', (data, event) => ({ data: { failure: reasonToEnd(data, event) } })),
    noteLastFailure: step('partFailed', (_, { failure }) => ({ data: { failure } })),
    noteNoRoute: step('noRoute', (data, { failure }) => ({ data: { failure: afterAttempts(data, failure) } })),
    awaitChannel: step('channelFull', (_, { shortChannelId, slot }) => ({
      effects: [{ type: 'awaitChannel', shortChannelId, slot }],
    })),
    awaitRoute: always(() => ({ effects: [{ type: 'awaitRoute' }] })),
    noteBusy: always((data) => ({ data: { failure: afterAttempts(data, ROUTE_BUSY) } })),
    awaitGraph: always(() => ({ effects: [{ type: 'awaitGraph' }] })),
    noteFull: step('giveUp', (data, { isPaused }) => ({
      data: { failure: afterAttempts(data, isPaused === true ? CHANNEL_PAUSED : CHANNELS_FULL) },
    })),
    notePeerOffline: always((data) => ({ data: { failure: afterAttempts(data, PEER_OFFLINE) } })),
    noteCanceled: always(() => ({ data: { failure: CANCELED } })),
    noteChainOld: always((data) => ({ data: { failure: afterAttempts(data, CHAIN_OLD) } })),
    reportUnexpected,
  },
}).createMachine({
  id: 'payment',
  description:
    'A payment by this node. It finds routes, sends HTLCs along them, and tries again with the parts that fail.',
  context: ({ input }) => input,
  initial: 'routing',
  on: { partReturned: [stale, { actions: 'noteLastChannel' }], '*': { actions: 'reportUnexpected' } },
  states: {
    routing: {
      description:
        'This node looks for routes for the part of the amount that is not in flight. It learns from what failed ' +
        'before. ' +
        '(BOLT 4, "Basic Multi-Part Payments")',
      on: {
        search: { actions: 'findFirstRoutes' },
        routesFound: { target: 'sending', actions: 'sendParts' },
        routeGiven: { target: 'guided', actions: 'sendParts' },
        channelFull: { target: 'queued', actions: 'awaitChannel' },
        routeBusy: { target: 'queued', actions: 'awaitRoute' },
        noRoute: [
          { guard: and(['isNothingOut', 'mayWaitForGraph']), target: 'queued', actions: 'awaitGraph' },
          { guard: 'isNothingOut', target: 'failed', actions: 'noteNoRoute' },
          { target: 'failing', actions: 'noteNoRoute' },
        ],
        htlcFulfilled: fulfilled,
        partFailed: [stale, ...end, { actions: 'notePartFailure' }],
      },
    },
    queued: {
      description:
        'The payment is queued. A channel on the route has no free HTLC slot, or the node must first sync the ' +
        'chain, reconnect to its peer or load the graph. ' +
        '(BOLT 2, "Adding an HTLC: update_add_htlc")',
      on: {
        search: { target: 'routing', actions: 'findRoutes' },
        cancel: [
          { guard: 'isNothingOut', target: 'failed', actions: 'noteCanceled' },
          { target: 'failing', actions: 'noteCanceled' },
        ],
        giveUp: [
          { guard: and([not('isNothingOut'), 'isRouteBusy']), target: 'failing', actions: 'noteBusy' },
          { guard: not('isNothingOut'), target: 'failing', actions: 'noteFull' },
          { guard: 'isRouteBusy', target: 'failed', actions: 'noteBusy' },
          { guard: 'isChainOld', target: 'failed', actions: 'noteChainOld' },
          { guard: 'isPeerOffline', target: 'failed', actions: 'notePeerOffline' },
          { target: 'failed', actions: 'noteFull' },
        ],
        htlcFulfilled: fulfilled,
        partFailed: [stale, ...end, { target: 'routing', actions: ['notePartFailure', 'findRoutes'] }],
      },
    },
    sending: {
      description:
        'This node asks its channels to offer one HTLC for each part. They respond immediately. ' +
        '(BOLT 2, "Adding an HTLC: update_add_htlc")',
      on: {
        htlcOffered: [
          stale,
          { guard: not('isLastUnanswered'), actions: 'noteHtlc' },
          { guard: 'isAnythingMissing', target: 'routing', actions: ['noteHtlc', 'findRoutes'] },
          { target: 'waiting', actions: 'noteHtlc' },
        ],
        htlcFulfilled: fulfilled,
        partFailed: [
          stale,
          ...end,
          { guard: 'isLastUnanswered', target: 'routing', actions: ['notePartFailure', 'findRoutes'] },
          { actions: 'notePartFailure' },
        ],
      },
    },
    waiting: {
      description:
        'The HTLCs are in flight. This node cannot cancel them, and waits until each is fulfilled or failed. ' +
        '(BOLT 2, "Forwarding HTLCs")',
      on: {
        htlcOffered: {},
        cancel: { target: 'failing', actions: 'noteCanceled' },
        htlcFulfilled: fulfilled,
        partFailed: [stale, ...end, { target: 'routing', actions: ['notePartFailure', 'findRoutes'] }],
      },
    },
    guided: {
      description:
        'The caller gives the route of each part, and may add parts up to the total. This node retries nothing, and ' +
        'the payment fails when no part is left in flight. (BOLT 4, "Basic Multi-Part Payments")',
      on: {
        routeGiven: { actions: 'sendParts' },
        htlcOffered: [stale, { actions: 'noteHtlc' }],
        htlcFulfilled: fulfilled,
        partFailed: [
          stale,
          { guard: 'isLastOutstanding', target: 'failed', actions: ['notePartFailure', 'noteLastFailure'] },
          { actions: 'notePartFailure' },
        ],
      },
    },
    failing: {
      description:
        'The payment failed, and nothing more is sent. The payee has to fail back the parts that are in flight, ' +
        'since the amount is not complete. ' +
        '(BOLT 4, "Basic Multi-Part Payments")',
      on: {
        htlcOffered: [stale, { actions: 'noteHtlc' }],
        htlcFulfilled: fulfilled,
        partFailed: [
          stale,
          { guard: 'isLastOutstanding', target: 'failed', actions: 'notePartFailure' },
          { actions: 'notePartFailure' },
        ],
      },
    },
    settling: {
      description:
        'The payee revealed the preimage, which proves the payment. The remaining parts are still being ' +
        'fulfilled. ' +
        '(BOLT 11, "Tagged Fields")',
      on: {
        htlcOffered: [stale, { actions: 'noteHtlc' }],
        htlcFulfilled: fulfilled,
        partFailed: [
          stale,
          { guard: 'isLastOutstanding', target: 'succeeded', actions: 'notePartFailure' },
          { actions: 'notePartFailure' },
        ],
      },
    },
    succeeded: {
      description:
        'The payment succeeded, and no HTLC is in flight. The preimage proves it. (BOLT 11, "Tagged Fields")',
      tags: ['finished'],
      on: { htlcFulfilled: {} },
    },
    probed: {
      description:
        'The probe reached the payee, so a payment would get there too. Nothing was paid, since nobody knows the ' +
        'preimage of a probe. ' +
        '(BOLT 4, "Failure Messages")',
      tags: ['finished'],
    },
    failed: {
      description:
        'The payment failed, and no HTLC is in flight. Only a very deep reorg could still reveal the preimage. ' +
        '(BOLT 4, "Receiving Failure Codes")',
      tags: ['finished'],
      on: { htlcFulfilled: { target: 'succeeded', actions: 'notePreimage' } },
    },
  },
});

export type PaymentState = StateValueFrom<typeof paymentMachine>;
