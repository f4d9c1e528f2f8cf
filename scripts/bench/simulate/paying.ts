/** Payments over balances that nobody knows, until they arrive or nothing is left to try. */
import type { Route } from '../../../machines/payment/route.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { HiddenBalances } from '../../../src/devnet/stand-ins/hidden-balances.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { requestBeside } from '../../../src/lightning/payments/sending/search-routes.ts';
import { htlcsOf } from '../../../src/lightning/routing/hop-payloads.ts';
import { withAdvice } from '../../../src/lightning/routing/liquidity/interpret-outcome.ts';
import { MissionControl } from '../../../src/lightning/routing/liquidity/mission-control.ts';
import type { RouteRequest } from '../../../src/lightning/routing/route-request.ts';
import { Router } from '../../../src/lightning/routing/router.ts';
import type { Weights } from '../../../src/lightning/routing/weights.ts';
import type { LdkPath, LdkRouter } from '../routing/ldk-router.ts';
import { FINAL_CLTV_DELTA, MAX_CLTV_DELTA, MAX_PARTS, maxFeeOf } from '../routing/terms.ts';
import { edgeOf, ownChannels } from './own-channels.ts';

/** A hop of a route, with the amount that it shall carry. */
interface HopLoad {
  readonly from: NodeId;
  readonly shortChannelId: bigint;
  readonly amountMsat: bigint;
}

/** A payer has lost patience after this many attempts. */
const MOST_ATTEMPTS = 30;

/** The outcome of a payment. */
export interface Paid {
  /** The number of times that routes were found and tried, in one part or several. */
  readonly attempts: number;
  /** HTLCs that were sent. */
  readonly htlcs: number;
  /** Undefined if the payment did not arrive. */
  readonly arrived?: { readonly feeMsat: bigint; readonly cltvDelta: number };
}

/** A node that pays, one payment after the other, and may learn from each. */
export type Payer = (payee: NodeId, amountMsat: bigint) => Paid;

/**
 * Tries one set of routes after the other for the amount that is not in flight. Each router has its own type of route.
 */
interface Strategy<AnyRoute> {
  /** Returns routes for the part of the amount that `out` does not carry. The list is empty if there are none. */
  find(out: readonly AnyRoute[]): readonly AnyRoute[];
  loadsOf(route: AnyRoute): readonly HopLoad[];
  /** Returns the amount that the payee receives. */
  amountOf(route: AnyRoute): bigint;
  feeOf(route: AnyRoute): bigint;
  cltvOf(route: AnyRoute): number;
  /** Takes note that the hop at this place refused the HTLC. */
  failed(route: AnyRoute, place: number): void;
  settled(route: AnyRoute): void;
}

function pay<AnyRoute>(balances: HiddenBalances, amountMsat: bigint, strategy: Strategy<AnyRoute>): Paid {
  const out: AnyRoute[] = [];
  const resolve = (loads: readonly HopLoad[], isFulfilled: boolean): void => {
    for (const load of loads)
      balances.resolve(edgeOf(balances, load.shortChannelId, load.from), load.amountMsat, isFulfilled);
  };
  let [attempts, htlcs] = [0, 0];
  while (attempts < MOST_ATTEMPTS) {
    const routes = strategy.find(out);
    if (routes.length === 0) break;
    attempts++;
    htlcs += routes.length;
    for (const route of routes) {
      const loads = strategy.loadsOf(route);
      const place = loads.findIndex(
        (load) => !balances.offer(edgeOf(balances, load.shortChannelId, load.from), load.amountMsat),
      );
      if (place === -1) out.push(route);
      else {
        resolve(loads.slice(0, place), false);
        strategy.failed(route, place);
      }
    }
    if (out.reduce((sum, route) => sum + strategy.amountOf(route), 0n) < amountMsat) continue;
    resolve(out.flatMap(strategy.loadsOf), true);
    for (const route of out) strategy.settled(route);
    const feeMsat = out.reduce((sum, route) => sum + strategy.feeOf(route), 0n);
    return { attempts, htlcs, arrived: { feeMsat, cltvDelta: Math.max(...out.map(strategy.cltvOf)) } };
  }
  resolve(out.flatMap(strategy.loadsOf), false);
  return { attempts, htlcs };
}

/**
 * This node's router, as payments use it. With fees alone as weights, nothing that it learns has a price, so it tries
 * the cheapest route first.
 */
export function runnelPayer(balances: HiddenBalances, self: NodeId, weights: Weights, maxParts: number): Payer {
  const router = new Router({
    self,
    chainHash: NOTHING,
    graph: balances.graph,
    liquidity: new MissionControl(new VirtualClock(1e12)),
    weights,
    localChannels: () => ownChannels(balances, self),
  });
  return (payee, amountMsat) => {
    let request: RouteRequest = {
      payee,
      amountMsat,
      maxFeeMsat: maxFeeOf(amountMsat),
      blockHeight: 900_000,
      finalCltvDelta: FINAL_CLTV_DELTA,
      expiryMargin: 0,
      maxTotalCltvDelta: MAX_CLTV_DELTA,
    };
    return pay<Route>(balances, amountMsat, {
      find: (out) => {
        const result = router.findParts(requestBeside(request, out), maxParts - out.length);
        return result.found ? result.parts.map(({ route }) => route) : [];
      },
      loadsOf: (route) => {
        const htlcs = htlcsOf(route);
        return route.hops.map(({ shortChannelId }, index) => ({
          from: route.hops[index - 1]?.nodeId ?? self,
          shortChannelId,
          amountMsat: htlcs[index]?.amountMsat ?? 0n,
        }));
      },
      amountOf: (route) => route.amountMsat,
      feeOf: (route) => route.totalFeeMsat,
      cltvOf: (route) => route.totalCltvDelta,
      failed: (route, place) => {
        const failure = { type: 'temporary_channel_failure', channelUpdate: NOTHING } as const;
        const outcome =
          place === 0
            ? ({ type: 'not_sent', route } as const)
            : ({ type: 'failed', route, hopIndex: place - 1, failure } as const);
        request = withAdvice(request, router.reportOutcome(outcome));
      },
      settled: (route) => void router.reportOutcome({ type: 'settled', route }),
    });
  };
}

const NOTHING = new Uint8Array();

/** LDK's router with a scorer of its own. */
export function ldkPayer(balances: HiddenBalances, self: NodeId, router: LdkRouter): Payer {
  return (payee, amountMsat) => {
    const failedChannels: bigint[] = [];
    return pay<LdkPath>(balances, amountMsat, {
      find: (out) => {
        const sum = (of: (path: LdkPath) => bigint): bigint => out.reduce((total, path) => total + of(path), 0n);
        const route = router.findRoute({
          payer: self,
          payee,
          amountMsat: amountMsat - sum((path) => path.amountMsat),
          maxFeeMsat: maxFeeOf(amountMsat) - sum((path) => path.feeMsat),
          finalCltvDelta: FINAL_CLTV_DELTA,
          maxCltvDelta: MAX_CLTV_DELTA,
          maxParts: MAX_PARTS - out.length,
          failedChannels,
          inFlight: out,
        });
        return route?.paths ?? [];
      },
      loadsOf: ({ hops }) => hops.map((hop, index) => ({ from: hops[index - 1]?.nodeId ?? self, ...hop })),
      amountOf: (path) => path.amountMsat,
      feeOf: (path) => path.feeMsat,
      cltvOf: (path) => path.cltvDelta,
      failed: (path, place) => {
        const scid = path.hops[place]?.shortChannelId ?? 0n;
        router.pathFailed(path, scid);
        failedChannels.push(scid);
      },
      settled: (path) => router.pathSettled(path),
    });
  };
}
