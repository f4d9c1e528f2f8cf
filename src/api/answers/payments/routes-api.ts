import type { Route } from '../../../../machines/payment/route.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import type { FindRouteRequest } from '../../../lightning/payments/sending/payment-request.ts';
import type { NoRoute } from '../../../lightning/routing/no-route.ts';
import type { RouteRequest } from '../../../lightning/routing/route-request.ts';
import type { Weights } from '../../../lightning/routing/weights.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { findNode } from '../refs/find-node.ts';
import { keyFor, once } from './payment-keys.ts';
import { begunView, defined, routeView } from './payment-views.ts';
import { ownChannelId, weightsOf, withSteering } from './steering.ts';

type Methods = Pick<NodeApi, 'route' | 'rebalance'>;
type Shown = Output<'route'>['routes'][number];

/** The API's methods that find routes, and rebalance channels over circular ones. */
export function routesApi(node: ApiNode): Methods {
  const { payments, router } = node;
  return {
    route: async ({ count = 1, maxParts = 1, why, ...question }) => {
      const weights = weightsOf(node, question);
      const request = payments.routeRequestFor({
        ...(defined(withSteering(node, question)) as FindRouteRequest),
        nodeId: findNode(node, question.nodeId),
        weights,
      });
      const result = maxParts > 1 ? router.findParts(request, maxParts) : router.findRoutes(request, count);
      if ('reason' in result) throw noRouteError(node, request, maxParts, result);
      const routes = ('parts' in result ? result.parts : result).map(({ route }) => route);
      return {
        weights: { ...weights, attemptCostMsat: BigInt(weights.attemptCostMsat) },
        parts: maxParts > 1,
        routes: routes.map((route) => weighed(node, route, weights, why === true)),
      };
    },
    rebalance: async ({ from, to, idempotencyKey, ...request }, caller) => {
      const key = keyFor(idempotencyKey, ['rebalance', from, to], request.amountMsat, caller?.id);
      const payment = await once(node, key, () => {
        const [fromId, toId] = [from, to].map((ref) => (ref === undefined ? undefined : ownChannelId(node, ref)));
        return payments.rebalance(defined({ from: fromId, to: toId, key, ...withSteering(node, request) }), caller?.id);
      });
      return begunView(node, payment);
    },
  };
}

/** Returns the error of a call that only looks for a route, with the cause and the advice that `pay` would give. */
export function noRouteError({ router }: ApiNode, request: RouteRequest, maxParts: number, result: NoRoute): ApiError {
  const { message: why, reason, examined, ruledOut, sendable, least } = result;
  const { cause, advice } = router.diagnose(request, maxParts, result);
  return new ApiError('refused', 'no_route', `no route: ${cause}${advice === undefined ? '' : `. ${advice}`}`, {
    details: { reason, why, examined, ruledOut, ...defined({ sendable, least }) },
  });
}

function weighed({ router }: ApiNode, route: Route, weights: Weights, withReasons: boolean): Shown {
  const { hops, chancePpm, costMsat } = router.explain(route, weights);
  return {
    ...routeView(route),
    costMsat,
    chancePpm,
    ...(withReasons && {
      reasons: hops.map(({ shortChannelId, isLearned, ...reason }) => ({
        ...reason,
        shortChannelId: formatScid(shortChannelId),
        learned: isLearned,
      })),
    }),
  };
}
