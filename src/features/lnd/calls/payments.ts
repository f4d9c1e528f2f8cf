/**
 * The calls that pay and follow payments. Clients refund their users when they hear of a failure, so:
 *
 * - FAILED is sent only for a payment that has no HTLC in flight.
 * - A payment that may be in flight, or that is archived, never looks unknown.
 * - The codes INVALID_ARGUMENT and PERMISSION_DENIED come only from a call that has started nothing.
 */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { Lightning, type PaymentSchema } from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { Output } from '../../../api/contract.ts';
import { isAllowed } from '../../../api/rights.ts';
import { inSlices, type Steps } from '../../../common/runtime/slices.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import type { PaymentsByIndex } from '../../../lightning/payments/storage/payment-store.ts';
import type { Node } from '../../../node/node.ts';
import { noteFailure } from '../failed-hops.ts';
import { stream, unary, type Call, type Served } from '../method.ts';
import { givenRouteOf, type FinalRecords } from '../routes.ts';
import { Code, failure, notFound, StatusError } from '../status.ts';
import { hashOf } from '../values.ts';
import { ORDER_FIELDS, orderOf } from './payment-order.ts';
import { attemptOf, paymentOf } from './payment-view.ts';

type Payment = MessageInitShape<typeof PaymentSchema>;

const [DEFAULT_PAGE, MAX_PAGE] = [100, 10_000];
const READ_AT_ONCE = 20;

/** The payments that a call has asked for, and that are not on disk yet, by their hashes. */
const starting = new WeakMap<Node, Map<string, Set<Promise<unknown>>>>();

/** A token that may not read sees only the payments that it made. */
const ownOf = ({ caller }: Call): number | undefined => (isAllowed(caller, ['read']) ? undefined : caller?.id);

export const paymentCalls: readonly Served[] = [
  stream(Router.method.sendPaymentV2, {
    rest: ['POST /v2/router/send'],
    permissions: ['offchain:write'],
    needs: ['pay'],
    fields: [...ORDER_FIELDS, 'noInflightUpdates', 'cancelable'],
    removed: [{ number: 8, name: 'outgoing_chan_id', replacedBy: 'outgoingChanIds' }],
    async *run(request, call) {
      const order = orderOf(request, call);
      const { paymentHash } = await start(call.node, order.paymentHash, order.begin);
      if (request.cancelable) cancelOnHangup(call, paymentHash);
      yield* follow(call, paymentHash, request.noInflightUpdates, order.final);
    },
  }),
  unary(Router.method.sendToRouteV2, {
    rest: ['POST /v2/router/route/send'],
    permissions: ['offchain:write'],
    needs: ['pay'],
    // After any failure, the caller may send again with the same hash, which is all that `skip_temp_err` asks for.
    fields: ['paymentHash', 'route', 'skipTempErr'],
    async run({ paymentHash: hash, route }, call) {
      const [given, target] = [givenRouteOf(call.node, route), hashOf(hash)];
      const [first, last] = [given.route.hops[0], route?.hops.at(-1)];
      const maxFeeMsat = BigInt(first?.amountMsat ?? 0) - (last?.amtToForwardMsat ?? 0n);
      const input = { target, ...given, maxFeeMsat: `${maxFeeMsat < 0n ? 0n : maxFeeMsat}` };
      const { attempt } = await start(call.node, target, () => call.begin('sendroute', input));
      let begun: PaymentRecord | undefined;
      for await (const _ of call.changes(['payment'], target)) {
        const payment = find(call, target);
        if (payment.paymentIndex !== (begun ??= payment).paymentIndex || attempt >= payment.attempts.length)
          throw failure('another call is paying this hash now: TrackPaymentV2 shows the outcome');
        if (payment.attempts[attempt]?.status === 'inFlight') continue;
        noteFailure(call, payment.attempts[attempt]);
        return attemptOf(call.node, payment, attempt, last);
      }
      throw failure('the call has ended, and the payment goes on');
    },
  }),
  stream(Router.method.trackPaymentV2, {
    rest: ['GET /v2/router/track/{payment_hash}'],
    permissions: ['offchain:read'],
    needs: ['read', 'pay'],
    fields: ['paymentHash', 'noInflightUpdates'],
    async *run({ paymentHash, noInflightUpdates }, call) {
      const hash = hashOf(paymentHash);
      await Promise.allSettled(starting.get(call.node)?.get(hash) ?? []);
      yield* follow(call, hash, noInflightUpdates);
    },
  }),
  stream(Router.method.trackPayments, {
    rest: ['GET /v2/router/payments'],
    permissions: ['offchain:read'],
    needs: ['read', 'pay'],
    fields: ['noInflightUpdates'],
    async *run({ noInflightUpdates }, call) {
      const [events, tokenId] = [call.events(['payment']), ownOf(call)];
      if (!noInflightUpdates) yield* await list(call.node, { status: 'inFlight', tokenId, limit: MAX_PAGE });
      for await (const event of events) {
        if ((noInflightUpdates && event.status === 'inFlight') || (tokenId ?? event.tokenId) !== event.tokenId)
          continue;
        const payment = call.node.payments.getPayment(bytesOf(event.paymentHash));
        // If the payment has moved on, a later event tells of that.
        if (payment.status === event.status && payment.tokenId === event.tokenId) yield paymentOf(call.node, payment);
      }
    },
  }),
  unary(Lightning.method.listPayments, {
    rest: ['GET /v1/payments'],
    permissions: ['offchain:read'],
    needs: ['read', 'pay'],
    fields: [
      ...(['includeIncomplete', 'indexOffset', 'maxPayments', 'reversed', 'countTotalPayments'] as const),
      ...(['creationDateStart', 'creationDateEnd', 'omitHops'] as const),
    ],
    async run({ indexOffset, reversed, creationDateStart: start, creationDateEnd: end, ...request }, call) {
      if (start !== 0n && end !== 0n && start >= end)
        throw failure(`start date(${start}) must be before end date(${end})`);
      const [offset, tokenId] = [Number(indexOffset) || undefined, ownOf(call)];
      const bounded = (seconds: bigint): number => Math.min(Number(seconds), 1e12) * 1_000;
      const payments = await list(call.node, {
        tokenId,
        status: request.includeIncomplete ? undefined : 'succeeded',
        limit: Math.min(Number(request.maxPayments) || DEFAULT_PAGE, MAX_PAGE),
        isReversed: reversed,
        ...(reversed ? { before: offset } : { after: offset && Math.min(offset, Number.MAX_SAFE_INTEGER) }),
        sinceMs: bounded(start) || undefined,
        untilMs: end === 0n ? undefined : bounded(end) + 999,
      });
      if (request.omitHops) for (const { route } of payments.flatMap(({ htlcs = [] }) => htlcs)) route?.hops?.splice(0);
      const total = request.countTotalPayments ? call.node.payments.countPayments(tokenId ? { tokenId } : {}) : 0;
      return {
        payments,
        firstIndexOffset: payments[0]?.paymentIndex ?? 0n,
        lastIndexOffset: payments.at(-1)?.paymentIndex ?? 0n,
        totalNumPayments: BigInt(total),
      };
    },
  }),
];

/** Starts a payment, and words the refusals that clients compare as lnd does. */
async function start<Begun extends Output<'pay'>>(node: Node, hash = '', begin: () => Promise<Begun>): Promise<Begun> {
  const byHash = starting.get(node) ?? new Map<string, Set<Promise<unknown>>>();
  const [beginning, all] = [begin(), byHash.get(hash) ?? new Set<Promise<unknown>>()];
  starting.set(node, byHash.set(hash, all.add(beginning)));
  try {
    const begun = await beginning;
    if (begun.alreadyPaid === true) throw alreadyPaid();
    return begun;
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    const { code, message, details } = error;
    if (code === 'payment_in_flight') throw new StatusError(Code.alreadyExists, 'payment is in transition');
    if (code === 'payment_archived' || code === 'already_paid') throw alreadyPaid();
    if (code === 'preimage_used' && /succeeded before/.test(message)) throw alreadyPaid();
    if (code === 'budget_exceeded') throw new StatusError(Code.permissionDenied, message);
    if (code !== 'invoice_expired' || typeof details.expiresAtMs !== 'number') throw error;
    throw failure(`invoice expired. Valid until ${new Date(details.expiresAtMs).toISOString()}`);
  } finally {
    if (all.delete(beginning) && all.size === 0) byHash.delete(hash);
  }
}

const alreadyPaid = (): StatusError => new StatusError(Code.alreadyExists, 'invoice is already paid');

/** The HTLCs that are in flight cannot be canceled, so the payment may still succeed. */
function cancelOnHangup({ node, hangup }: Call, hash: string): void {
  const paymentHash = bytesOf(hash);
  const { paymentIndex } = node.payments.getPayment(paymentHash);
  const cancel = (): void => node.payments.cancelPayment(paymentHash, paymentIndex);
  if (hangup.hasHappened) cancel();
  else hangup.listeners.add(cancel);
}

function find(call: Call, hash: string): PaymentRecord {
  try {
    const payment = call.node.payments.getPayment(bytesOf(hash));
    if ((ownOf(call) ?? payment.tokenId) === payment.tokenId) return payment;
    throw failure('permission denied: another token has made this payment');
  } catch (error) {
    throw error instanceof RunnelError && error.code === 'payment_unknown'
      ? notFound("payment isn't initiated")
      : error;
  }
}

/** Yields the states of a payment until it ends. */
async function* follow(call: Call, hash: string, onlyEnd: boolean, final?: FinalRecords): AsyncIterable<Payment> {
  let told: string | undefined;
  for await (const _ of call.changes(['payment'], hash)) {
    const payment = find(call, hash);
    if (payment.status !== 'inFlight') return yield paymentOf(call.node, payment, final);
    const progress = payment.attempts.map(({ status }) => status).join();
    if (!onlyEnd && progress !== told) yield paymentOf(call.node, payment, final);
    told = progress;
  }
}

/** Reads a page in slices, since a payment takes several queries. */
function list(node: Node, query: PaymentsByIndex): Promise<Payment[]> {
  function* steps(): Steps<Payment[]> {
    const payments: Payment[] = [];
    for (let range = {}; payments.length < query.limit;) {
      const limit = Math.min(READ_AT_ONCE, query.limit - payments.length);
      const page = node.payments.paymentsByIndex({ ...query, ...range, limit });
      for (const payment of query.isReversed === true ? page.toReversed() : page)
        yield void payments.push(paymentOf(node, payment));
      if (page.length < limit) break;
      range = query.isReversed === true ? { before: page[0]?.paymentIndex } : { after: page.at(-1)?.paymentIndex };
    }
    return query.isReversed === true ? payments.reverse() : payments;
  }
  return inSlices(steps(), node.options.schedule, node.tasks.signal);
}
