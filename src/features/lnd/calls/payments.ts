/**
 * The calls that pay and follow payments. Clients refund their users when they hear of a failure, so:
 *
 * - FAILED is sent only for a payment that has no HTLC in flight.
 * - A payment that may be in flight, or that is archived, never looks unknown.
 * - The codes INVALID_ARGUMENT and PERMISSION_DENIED come only from a call that has started nothing.
 */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { Lightning, type PaymentSchema, type Route } from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import { matchesState } from 'xstate';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { Output } from '../../../api/contract.ts';
import { isAllowed } from '../../../api/rights.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import type { Node } from '../../../node/node.ts';
import { noteFailure } from '../failed-hops.ts';
import { BATCH, pageOf } from '../long-work.ts';
import { stream, unary, type Call, type Served } from '../method.ts';
import { givenRouteOf, type FinalRecords } from '../routes.ts';
import { Code, failure, notFound, StatusError } from '../status.ts';
import { hashIn } from '../values.ts';
import { ORDER_FIELDS, orderOf } from './payment-order.ts';
import { attemptOf, paymentOf } from './payment-view.ts';

type Payment = MessageInitShape<typeof PaymentSchema>;

/** The payments that a call has asked for, and that are not on disk yet, by their hashes. */
const starting = new WeakMap<Node, Map<string, Set<Promise<unknown>>>>();

/** A token that may not read sees only the payments that it made. */
const ownOf = ({ caller }: Call): number | undefined => (isAllowed(caller, ['read']) ? undefined : caller?.id);

/** After any failure, the caller may send again with the same hash, which is all that `skip_temp_err` asks for. */
export const ROUTE_FIELDS = ['paymentHash', 'route', 'skipTempErr'] as const;

export const paymentCalls: readonly Served[] = [
  stream(Router.method.sendPaymentV2, 'POST /v2/router/send', 'offchain:write', {
    needs: ['pay'],
    fields: [...ORDER_FIELDS, 'noInflightUpdates', 'cancelable'],
    removed: { number: 8, name: 'outgoing_chan_id', replacedBy: 'outgoingChanIds' },
    async *run(request, call) {
      const order = orderOf(request, call);
      const { paymentHash } = await start(call.node, order.paymentHash, order.begin);
      if (request.cancelable) cancelOnHangup(call, paymentHash);
      yield* follow(call, paymentHash, request.noInflightUpdates, order.final);
    },
  }),
  unary(Router.method.sendToRouteV2, 'POST /v2/router/route/send', 'offchain:write', {
    needs: ['pay'],
    fields: ROUTE_FIELDS,
    run: sendToRoute,
  }),
  stream(Router.method.trackPaymentV2, 'GET /v2/router/track/{payment_hash}', 'offchain:read', {
    needs: ['read', 'pay'],
    fields: ['paymentHash', 'noInflightUpdates'],
    async *run({ paymentHash, noInflightUpdates }, call) {
      const hash = hexOf(hashIn(paymentHash));
      await Promise.allSettled(starting.get(call.node)?.get(hash) ?? []);
      yield* follow(call, hash, noInflightUpdates);
    },
  }),
  stream(Router.method.trackPayments, 'GET /v2/router/payments', 'offchain:read', {
    needs: ['read', 'pay'],
    fields: ['noInflightUpdates'],
    async *run({ noInflightUpdates }, call) {
      const [events, tokenId] = [call.events(['payment']), ownOf(call)];
      for (let after = noInflightUpdates ? undefined : 0; after !== undefined;) {
        const batch = call.node.payments.paymentsByIndex({ status: 'inFlight', tokenId, after, limit: BATCH });
        yield* batch.map((payment) => paymentOf(call.node, payment));
        after = batch[BATCH - 1]?.paymentIndex;
      }
      for await (const event of events) {
        if ((noInflightUpdates && event.status === 'inFlight') || (tokenId ?? event.tokenId) !== event.tokenId)
          continue;
        const payment = call.node.payments.getPayment(bytesOf(event.paymentHash));
        // If the payment has moved on, a later event tells of that.
        if (payment.status === event.status && payment.tokenId === event.tokenId) yield paymentOf(call.node, payment);
      }
    },
  }),
  unary(Lightning.method.listPayments, 'GET /v1/payments', 'offchain:read', {
    needs: ['read', 'pay'],
    fields: [
      ...(['includeIncomplete', 'indexOffset', 'maxPayments', 'reversed', 'countTotalPayments'] as const),
      ...(['creationDateStart', 'creationDateEnd', 'omitHops'] as const),
    ],
    async run(request, call) {
      const [{ node }, tokenId] = [call, ownOf(call)];
      const status = request.includeIncomplete ? undefined : 'succeeded';
      const { items: payments, ...ends } = await pageOf(call, request, request.maxPayments, (page) =>
        node.payments
          .paymentsByIndex({ tokenId, status, ...page })
          .map((each) => [each.paymentIndex, paymentOf(node, each)]),
      );
      if (request.omitHops) for (const { route } of payments.flatMap(({ htlcs = [] }) => htlcs)) route?.hops?.splice(0);
      const total = request.countTotalPayments ? node.payments.countPayments(tokenId ? { tokenId } : {}) : 0;
      return { payments, totalNumPayments: BigInt(total), ...ends };
    },
  }),
];

/** Sends one part over the caller's route, and returns that attempt once it has ended. */
export async function sendToRoute(
  { paymentHash: hash, route }: { paymentHash: Uint8Array; route?: Route | undefined },
  call: Call,
): Promise<ReturnType<typeof attemptOf>> {
  const [given, target] = [givenRouteOf(call.node, route), hexOf(hashIn(hash))];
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
}

/** Starts a payment, and words the refusals that clients compare as lnd does. */
export async function start<Begun extends Output<'pay'>>(
  node: Node,
  hash = '',
  begin: () => Promise<Begun>,
): Promise<Begun> {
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
    if (code === 'preimage_used' && details.hasSucceeded === true) throw alreadyPaid();
    if (code === 'budget_exceeded') throw new StatusError(Code.permissionDenied, message);
    if (code !== 'invoice_expired' || typeof details.expiresAtMs !== 'number') throw error;
    throw failure(`invoice expired. Valid until ${new Date(details.expiresAtMs).toISOString()}`);
  } finally {
    if (all.delete(beginning) && all.size === 0) byHash.delete(hash);
  }
}

export const alreadyPaid = (): StatusError => new StatusError(Code.alreadyExists, 'invoice is already paid');

/** The HTLCs that are in flight cannot be canceled, so the payment may still succeed. */
function cancelOnHangup({ node, hangup }: Call, hash: string): void {
  const paymentHash = bytesOf(hash);
  const { paymentIndex } = node.payments.getPayment(paymentHash);
  const cancel = (): void => node.payments.cancelPayment(paymentHash, paymentIndex);
  if (hangup.hasHappened) cancel();
  else hangup.listeners.add(cancel);
}

const mayHaveUnknownHtlcs = ({ value: { lifecycle }, data }: LiveChannel): boolean =>
  data.isRecovered || lifecycle === 'fallenBehind' || matchesState({ closing: 'ahead' }, lifecycle);

function find(call: Call, hash: string): PaymentRecord {
  try {
    const payment = call.node.payments.getPayment(bytesOf(hash));
    if ((ownOf(call) ?? payment.tokenId) === payment.tokenId) return payment;
    throw failure('permission denied: another token has made this payment');
  } catch (error) {
    if (!(error instanceof RunnelError) || error.code !== 'payment_unknown') throw error;
    if ([...call.node.channels.all()].some(mayHaveUnknownHtlcs))
      throw failure('the node has lost data, so the payment may be in flight on a channel that is not yet closed');
    throw notFound("payment isn't initiated");
  }
}

/** Yields the states of a payment until it ends. */
export async function* follow(
  call: Call,
  hash: string,
  onlyEnd: boolean,
  final?: FinalRecords,
): AsyncIterable<Payment> {
  let told: string | undefined;
  for await (const _ of call.changes(['payment'], hash)) {
    const payment = find(call, hash);
    if (payment.status !== 'inFlight') return yield paymentOf(call.node, payment, final);
    const progress = payment.attempts.map(({ status }) => status).join();
    if (!onlyEnd && progress !== told) yield paymentOf(call.node, payment, final);
    told = progress;
  }
}

/** Waits until no payment with this hash is in flight, and returns the one that has ended, whoever has made it. */
export async function outcomeOf({ node, changes }: Call, hash: string): Promise<PaymentRecord | undefined> {
  for await (const _ of changes(['payment'], hash)) {
    await Promise.allSettled(starting.get(node)?.get(hash) ?? []);
    try {
      const payment = node.payments.getPayment(bytesOf(hash));
      if (payment.status !== 'inFlight') return payment;
    } catch (error) {
      if (error instanceof RunnelError && /^payment_(unknown|archived)$/.test(error.code)) return undefined;
      throw error;
    }
  }
  throw failure('the call has ended, and the payment goes on');
}
