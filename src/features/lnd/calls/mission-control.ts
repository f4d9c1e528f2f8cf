/** The calls that ask the router what a payment would cost, and that make it forget what it has learned. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { PaymentFailureReason as Reason } from 'lightning/generated/lightning_pb.js';
import { Router, type RouteFeeResponseSchema } from 'lightning/generated/router_pb.js';
import type { Route } from '../../../../machines/payment/route.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { MAX_MSAT, toMsat } from '../../../../protocols/units.ts';
import { payerHintsOf } from '../../../api/answers/payments/route-hints.ts';
import { isAllowed } from '../../../api/rights.ts';
import { MAX_HTLC_CLTV, type RouteRequest } from '../../../lightning/routing/route-request.ts';
import type { Node } from '../../../node/node.ts';
import { forgetFailedHops } from '../failed-hops.ts';
import { edgesAt } from '../graph-view.ts';
import { hintTextsOf, lndHintsOf } from '../hints.ts';
import { unary, type Call, type Served } from '../method.ts';
import { failure } from '../status.ts';
import { defaultFinalDelta } from '../values.ts';
import { MAX_TIMEOUT_SECONDS } from './payment-order.ts';
import { reasonOf } from './payment-view.ts';

type Estimate = MessageInitShape<typeof RouteFeeResponseSchema>;
type Question = Pick<RouteRequest, 'payee' | 'amountMsat' | 'finalCltvDelta' | 'routeHints'>;

export const missionControlCalls: readonly Served[] = [
  unary(Router.method.resetMissionControl, 'POST /v2/router/mc/reset', 'offchain:write', {
    // Some apps call this before each payment.
    needs: ['pay'],
    async run(_, { node }) {
      node.liquidity.forget();
      forgetFailedHops(node);
      return {};
    },
  }),
  unary(Router.method.estimateRouteFee, 'POST /v2/router/route/estimatefee', 'offchain:read', {
    needs: ['read', 'pay'],
    fields: ['dest', 'amtSat', 'paymentRequest', 'timeout'],
    async run({ dest, amtSat, paymentRequest, timeout }, call) {
      if (dest.length > 0 === paymentRequest.length > 0) throw failure('specify either a destination or an invoice');
      if (paymentRequest !== '') return ofInvoice(paymentRequest, timeout, call);
      if (dest.length !== 33) throw failure('invalid length destination key');
      if (amtSat <= 0n) throw failure('amount must be greater than 0');
      const finalCltvDelta = defaultFinalDelta(call.node);
      const estimate = fromGraph(call.node, { payee: hexOf(dest), amountMsat: toMsat(amtSat), finalCltvDelta });
      if (estimate.failureReason === undefined) return estimate;
      const hasBalance = estimate.failureReason === Reason.FAILURE_REASON_NO_ROUTE;
      throw failure(hasBalance ? 'unable to find a path to destination' : 'insufficient local balance');
    },
  }),
];

/** Despite its name, lnd's `time_lock_delay` is the height at which the first HTLC expires. */
const estimateOf = ({ totalFeeMsat, cltvExpiry }: Route): Estimate => ({
  routingFeeMsat: totalFeeMsat,
  timeLockDelay: BigInt(cltvExpiry),
});

function fromGraph({ payments, router }: Node, { payee: nodeId, routeHints = [], ...terms }: Question): Estimate {
  const limits = { maxFeeMsat: MAX_MSAT, maxCltvExpiryDelta: MAX_HTLC_CLTV };
  const request = { ...payments.routeRequestFor({ nodeId, ...terms, ...limits }), routeHints };
  const result = router.findRoute(request);
  if (result.found) return estimateOf(result.route);
  const { lacksBalance } = router.diagnose(request, 1, result);
  return { failureReason: lacksBalance ? Reason.FAILURE_REASON_INSUFFICIENT_BALANCE : Reason.FAILURE_REASON_NO_ROUTE };
}

async function ofInvoice(text: string, timeoutSeconds: number, call: Call): Promise<Estimate> {
  const { node, caller, permissions, ask } = call;
  const { amountMsat = 0n, payeeNodeId, minFinalCltvExpiryDelta, routeHints, isExpired } = node.payments.decode(text);
  const payee = hexOf(payeeNodeId);
  if (amountMsat === 0n) throw failure('payment request amount must be greater than 0');
  if (payee === node.nodeId) throw failure('self-payments not allowed');
  // A probe locks funds, so it needs the right to pay. Nor is a payee behind an LSP probed: it may be asleep, or the
  // probe may make the LSP open a channel to it.
  const mayPay = isAllowed(caller, ['pay']) && permissions.has('offchain:write');
  if (!mayPay || isExpired || edgesAt(node, payee).length === 0) {
    const hints = payerHintsOf(hintTextsOf(lndHintsOf(routeHints)));
    return fromGraph(node, { payee, amountMsat, finalCltvDelta: minFinalCltvExpiryDelta, ...hints });
  }
  const { paymentHash } = await ask('probe', {
    target: text,
    maxFeeMsat: `${MAX_MSAT}`,
    maxCltvExpiryDelta: MAX_HTLC_CLTV,
    timeoutSeconds: Math.min(timeoutSeconds, MAX_TIMEOUT_SECONDS) || undefined,
  });
  const probe = node.payments.getProbe(bytesOf(paymentHash));
  const arrived = probe.attempts.find(({ status }) => status === 'arrived');
  if (arrived !== undefined) return estimateOf(arrived.route);
  return { failureReason: probe.status === 'failed' ? reasonOf(probe) : Reason.FAILURE_REASON_TIMEOUT };
}
