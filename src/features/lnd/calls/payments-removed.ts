/**
 * The payment calls that lnd 0.21 has removed. Their clients refund on any error, and have no call that follows a
 * payment. So a refusal waits until no payment of its hash is in flight, where lnd says "payment is in transition".
 */
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import * as pb from 'lightning/generated/lightning_pb.js';
import { SendPaymentRequestSchema } from 'lightning/generated/router_pb.js';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeOnce } from '../../../lightning/payments/sending/payable.ts';
import type { Node } from '../../../node/node.ts';
import { MAX_PAYMENTS_OF_STREAM } from '../limits.ts';
import { duplex, unary, type Call, type Served } from '../method.ts';
import {
  RemovedLightning,
  RemovedRouter,
  type RouteRequest,
  type SendRequest,
  type SendResponse,
} from '../removed-calls.ts';
import { Code, failure, StatusError, unsupported } from '../status.ts';
import { amountOf } from '../values.ts';
import { feeLimitOf } from './graph-routes.ts';
import { orderOf } from './payment-order.ts';
import { alreadyPaid, follow, outcomeOf, ROUTE_FIELDS, sendToRoute, start } from './payments.ts';

type Response = MessageInitShape<GenMessage<SendResponse>>;
type Fields<Request> = Omit<Request, `$${string}`>;

const SEND_FIELDS = [
  ...(['paymentRequest', 'dest', 'destString', 'paymentHash', 'paymentHashString', 'paymentAddr'] as const),
  ...(['amt', 'amtMsat', 'finalCltvDelta', 'destCustomRecords', 'destFeatures', 'allowSelfPayment'] as const),
  ...(['feeLimit', 'cltvLimit', 'outgoingChanId', 'lastHopPubkey'] as const),
];
const GIVEN_FIELDS = ['paymentHash', 'paymentHashString', 'route'] as const;

const Reason = pb.PaymentFailureReason;
const REASONS: Readonly<Partial<Record<pb.PaymentFailureReason, string>>> = {
  [Reason.FAILURE_REASON_TIMEOUT]: 'timeout',
  [Reason.FAILURE_REASON_NO_ROUTE]: 'no_route',
  [Reason.FAILURE_REASON_INCORRECT_PAYMENT_DETAILS]: 'incorrect_payment_details',
  [Reason.FAILURE_REASON_INSUFFICIENT_BALANCE]: 'insufficient_balance',
  [Reason.FAILURE_REASON_CANCELED]: 'canceled',
};

export const removedPaymentCalls: readonly Served[] = [
  unary(RemovedLightning.method.sendPaymentSync, 'POST /v1/channels/transactions', 'offchain:write', {
    needs: ['pay'],
    fields: SEND_FIELDS,
    run: async (request, call) => answer(paymentOf(request), call, false),
  }),
  duplex(RemovedLightning.method.sendPayment, 'POST /v1/channels/transaction-stream', 'offchain:write', {
    needs: ['pay'],
    fields: SEND_FIELDS,
    run: (requests, call) => concurrently(requests, call, (request) => answer(paymentOf(request), call, true)),
  }),
  unary(RemovedLightning.method.sendToRouteSync, 'POST /v1/channels/transactions/route', 'offchain:write', {
    needs: ['pay'],
    fields: GIVEN_FIELDS,
    run: async (request, call) => answer(partOf(request), call, false),
  }),
  duplex(RemovedLightning.method.sendToRoute, 'none', 'offchain:write', {
    needs: ['pay'],
    fields: GIVEN_FIELDS,
    run: (requests, call) => concurrently(requests, call, (request) => answer(partOf(request), call, true)),
  }),
  unary(RemovedRouter.method.sendToRoute, 'none', 'offchain:write', {
    needs: ['pay'],
    fields: ROUTE_FIELDS,
    async run(request, call) {
      const { preimage = new Uint8Array(), failure } = await sendToRoute(request, call);
      return { preimage, failure };
    },
  }),
];

interface Sending {
  /** Throws if the request names no valid hash. */
  hash(): Uint8Array;
  send(call: Call): Promise<Omit<Response, '$typeName' | 'paymentHash'>>;
}

/** As in lnd, a stream reports an invalid request as a failed payment, so that its other payments go on. */
async function answer({ hash, send }: Sending, call: Call, isStream: boolean): Promise<Response> {
  let paymentHash: Uint8Array = new Uint8Array(32);
  try {
    paymentHash = hash();
    return { paymentHash, ...(await send(call)) };
  } catch (error) {
    if (!(error instanceof StatusError || error instanceof RunnelError)) throw error;
    const outcome = await outcomeOf(call, hexOf(paymentHash));
    if (outcome?.status === 'succeeded') return { paymentHash, paymentError: alreadyPaid().message };
    const isDuplicate = error instanceof StatusError && error.code === Code.alreadyExists;
    if (!isStream && !isDuplicate) throw error;
    return {
      paymentHash,
      paymentError: isDuplicate && outcome ? 'the earlier payment of this hash has failed' : error.message,
    };
  }
}

function fromHex(text: string, name: string): Uint8Array {
  if (!/^(?:[0-9a-f]{2})*$/i.test(text)) throw failure(`encoding/hex: ${name} is not in hex`);
  return bytesOf(text.toLowerCase());
}

const hashOf = ({ paymentHash, paymentHashString }: Fields<RouteRequest>): Uint8Array =>
  paymentHashString === '' ? paymentHash : fromHex(paymentHashString, 'payment_hash_string');

const paymentOf = (request: Fields<SendRequest>): Sending => ({
  hash: () => (request.paymentRequest === '' ? hashOf(request) : decodeOnce(request.paymentRequest).paymentHash),
  async send(call) {
    const { paymentRequest, destCustomRecords, allowSelfPayment, cltvLimit, lastHopPubkey, outgoingChanId } = request;
    const askedMsat = paymentRequest === '' ? undefined : decodeOnce(paymentRequest).amountMsat;
    const amountMsat = askedMsat ?? amountOf(request.amt, request.amtMsat);
    // lnd takes a negative limit for none, which lets a client's mistake spend the balance on fees.
    if ((request.feeLimit?.limit.value ?? 0n) < 0n) throw unsupported('fee_limit', 'give a limit of at least 0');
    const order = orderOf(
      create(SendPaymentRequestSchema, {
        paymentRequest,
        destCustomRecords,
        allowSelfPayment,
        cltvLimit,
        lastHopPubkey,
        // Unlike SendPaymentV2, these calls ignore what an invoice says itself.
        ...(paymentRequest === '' && payeeOf(request)),
        amtMsat: askedMsat === undefined ? amountMsat : 0n,
        feeLimitMsat: feeLimitOf(request.feeLimit, amountMsat),
        outgoingChanIds: outgoingChanId === 0n ? [] : [outgoingChanId],
        // The response has room for one route.
        maxParts: 1,
      }),
      call,
    );
    const { paymentHash } = await start(call.node, order.paymentHash, order.begin);
    for await (const { status, failureReason = 0, paymentPreimage = '', htlcs } of follow(
      call,
      paymentHash,
      true,
      order.final,
    )) {
      if (status !== pb.Payment_PaymentStatus.SUCCEEDED) return { paymentError: REASONS[failureReason] ?? 'error' };
      const paid = htlcs?.find((htlc) => htlc.status === pb.HTLCAttempt_HTLCStatus.SUCCEEDED);
      return { paymentPreimage: bytesOf(paymentPreimage), paymentRoute: paid?.route };
    }
    throw failure('the call has ended, and the payment goes on');
  },
});

function payeeOf(request: Fields<SendRequest>) {
  const { paymentAddr, finalCltvDelta, destFeatures } = request;
  const dest = request.dest.length > 0 ? request.dest : fromHex(request.destString, 'dest_string');
  if (dest.length !== 33) throw failure('invalid key length');
  if (paymentAddr.length !== 0 && paymentAddr.length !== 32) throw failure('invalid payment address length');
  return { dest, paymentHash: hashOf(request), paymentAddr, finalCltvDelta, destFeatures };
}

const partOf = (request: Fields<RouteRequest>): Sending => ({
  hash: () => hashOf(request),
  async send(call) {
    const attempt = await sendToRoute({ paymentHash: hashOf(request), route: request.route }, call);
    if (attempt.status === pb.HTLCAttempt_HTLCStatus.SUCCEEDED)
      return { paymentPreimage: attempt.preimage ?? new Uint8Array(), paymentRoute: attempt.route };
    const { code = pb.Failure_FailureCode.UNKNOWN_FAILURE, failureSourceIndex = 0 } = attempt.failure ?? {};
    const name = pb.Failure_FailureCode[code].replace(
      /([A-Z])([A-Z]*)_?/g,
      (_, first: string, rest: string) => first + rest.toLowerCase(),
    );
    return { paymentError: `${name}@${failureSourceIndex}` };
  },
});

interface Stream {
  numOpen: number;
  isReading: boolean;
  wake(): void;
}

const streamsOfTokens = new WeakMap<Node, Map<number, Set<Stream>>>();

/** The streams of a restricted token share their limit, since it could otherwise make the node hold millions of requests. */
function siblingsOf({ node, caller }: Call): Set<Stream> {
  if (caller === undefined) return new Set();
  const byToken = streamsOfTokens.get(node) ?? new Map<number, Set<Stream>>();
  const streams = byToken.get(caller.id) ?? new Set<Stream>();
  streamsOfTokens.set(node, byToken.set(caller.id, streams));
  return streams;
}

/** Yields each result as soon as it is known. A result that the client has not read yet counts against the limit. */
async function* concurrently<Request>(
  requests: AsyncIterable<Request>,
  call: Call,
  run: (request: Request) => Promise<Response>,
): AsyncIterable<Response> {
  const source = requests[Symbol.asyncIterator]();
  const ended: Promise<Response>[] = [];
  const stream = { numOpen: 0, hasMore: true, isReading: false, wake(): void {} };
  function take(next: IteratorResult<Request>): void {
    stream.isReading = false;
    if (next.done === true) stream.hasMore = false;
    else {
      stream.numOpen++;
      const result = run(next.value);
      const note = (): void => (ended.push(result), stream.wake());
      result.then(note, note);
    }
    stream.wake();
  }
  const siblings = siblingsOf(call).add(stream);
  const hasRoom = (): boolean =>
    stream.numOpen === 0 || [...siblings].reduce((sum, { numOpen }) => sum + numOpen, 0) < MAX_PAYMENTS_OF_STREAM;
  try {
    while (stream.hasMore || stream.numOpen > 0) {
      if (stream.hasMore && !stream.isReading && hasRoom()) {
        stream.isReading = true;
        void source.next().then(take);
      }
      const result = ended.shift();
      if (result === undefined) await new Promise<void>((resolve) => (stream.wake = resolve));
      else {
        yield await result;
        stream.numOpen--;
        for (const each of siblings) if (each.numOpen > 0 && !each.isReading) each.wake();
      }
    }
  } finally {
    siblings.delete(stream);
    for (const each of siblings) each.wake();
  }
}
