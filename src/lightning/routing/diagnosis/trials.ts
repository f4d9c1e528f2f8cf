/** Repeats a failed search with some obstacles lifted. Nothing is sent, and the router learns nothing. */
import { maxOf, minOf, sumOf, toMsat, toSatFloor, type Msat } from '../../../../protocols/units.ts';
import type { NoRoute } from '../no-route.ts';
import type { FoundParts } from '../parts/find-parts.ts';
import { MAX_HTLC_CLTV, MAX_PARTS, type LocalChannel, type RouteRequest } from '../route-request.ts';
import type { PathContext } from '../search/find-path.ts';
import type { Weights } from '../weights.ts';

/** One of our channels, with the reasons why it cannot send more. */
export interface ChannelStanding extends LocalChannel {
  /** `paused` stands for quiescence, and `unconfirmed` for a reorg of the funding transaction or a splice. */
  readonly state: 'usable' | 'pending' | 'offline' | 'frozen' | 'paused' | 'unconfirmed';
  /** Our balance less the channel reserve and the commitment fee. It is negative if the balance is below those. */
  readonly freeBalanceMsat: Msat;
}

/**
 * The obstacles that the payer can remove, the hardest first. `steering` stands for the payer's own
 * constraints on the route. `funds` is the balance of our channels and their limit on
 * the value in flight. `in_flight` is the share of that limit which other HTLCs use.
 */
export const OBSTACLES = [
  'steering',
  'funds',
  'frozen',
  'pending',
  'paused',
  'unconfirmed',
  'offline',
  'in_flight',
  'parts',
  'cltv',
  'fee',
] as const;
export type Obstacle = (typeof OBSTACLES)[number];

export type Search = (context: PathContext, request: RouteRequest, maxParts: number) => FoundParts | NoRoute;

/** More than all bitcoin. */
const UNLIMITED_MSAT = 2n ** 62n;
/** The search for the largest amount ends after this many routes were looked for, or when it is within 1 %. */
const MAX_AMOUNT_TRIALS = 6;

/** Fees alone choose the route, which is also the fastest search. */
export const NO_WEIGHTS: Weights = { attemptCostMsat: 0, attemptCostPpm: 0, timeValuePpb: 0 };

export class Trials {
  readonly request: RouteRequest;
  readonly maxParts: number;
  readonly channels: readonly ChannelStanding[];
  /** True once a trial has given up. The failure of such a trial proves nothing. */
  hasGivenUp = false;
  readonly #context: PathContext;
  readonly #search: Search;

  constructor(
    search: Search,
    context: PathContext,
    channels: readonly ChannelStanding[],
    request: RouteRequest,
    maxParts: number,
  ) {
    this.#search = search;
    this.#context = context;
    this.channels = channels;
    this.request = request;
    this.maxParts = maxParts;
  }

  /** Lists the obstacles that exist at all. */
  obstacles(): Obstacle[] {
    const { steering, circular } = this.request;
    // A given route has one part. Its caller wants to know what is wrong with that route, and not that others exist.
    const isGiven = steering?.via !== undefined;
    return OBSTACLES.filter((obstacle) => {
      if (obstacle === 'fee' || obstacle === 'funds') return true;
      if (obstacle === 'steering') return steering !== undefined && circular !== true && !isGiven;
      if (obstacle === 'cltv') return (this.request.maxTotalCltvDelta ?? MAX_HTLC_CLTV) < MAX_HTLC_CLTV;
      // A rebalance has a fixed number of parts, and a circular payment lists the channels that it may use.
      if (circular === true && (obstacle === 'parts' || obstacle === 'pending')) return false;
      if (obstacle === 'parts') return this.maxParts < MAX_PARTS && !isGiven;
      if (obstacle === 'in_flight') return this.channels.some((each) => idleMsatOf(each) > each.spendableMsat);
      return this.channels.some(({ state }) => state === obstacle);
    });
  }

  /** Returns what a search reads if these obstacles are gone. */
  without(lifted: readonly Obstacle[]): { readonly context: PathContext; readonly request: RouteRequest } {
    const localChannels = this.channels.flatMap((channel): LocalChannel[] => {
      if (channel.state === 'pending' && !lifted.includes('pending')) return [];
      const online = channel.state === 'usable' || lifted.includes(channel.state);
      if (lifted.includes('funds'))
        return [{ ...channel, online, spendableMsat: UNLIMITED_MSAT, htlcMaximumMsat: UNLIMITED_MSAT }];
      return [{ ...channel, online, ...(lifted.includes('in_flight') && { spendableMsat: idleMsatOf(channel) }) }];
    });
    const { amountMsat, maxFeeMsat } = this.request;
    const request = {
      ...this.request,
      ...(lifted.includes('steering') && { steering: undefined }),
      ...(lifted.includes('fee') && { maxFeeMsat: maxFeeMsat + amountMsat + sumOf(this.channels.map(idleMsatOf)) }),
      ...(lifted.includes('cltv') && { maxTotalCltvDelta: MAX_HTLC_CLTV }),
    };
    return { context: { ...this.#context, localChannels }, request };
  }

  find(lifted: readonly Obstacle[], changes: Partial<RouteRequest> = {}): FoundParts | undefined {
    const result = this.#run(lifted, changes, true);
    return result.found ? result : undefined;
  }

  /** Returns an amount below the requested one for which a route was found, as large as a few searches can tell. */
  largestAmount(lifted: readonly Obstacle[]): Msat | undefined {
    const result = this.#run(lifted, {}, false, 1);
    if (result.found || result.sendable === undefined) return undefined;
    const isSplit = this.#partsWithout(lifted) > 1;
    // The bound includes the fees.
    const boundMsat = isSplit ? result.sendable.inPartsMsat : result.sendable.onePartMsat;
    let [worksMsat, failsMsat] = [0n, minOf(boundMsat + 1n, this.request.amountMsat)];
    let amountMsat = rounded(failsMsat - 1n);
    for (let trial = 0; trial < MAX_AMOUNT_TRIALS && amountMsat > worksMsat; trial++) {
      const found = this.find(lifted, { amountMsat, weights: NO_WEIGHTS });
      if (found === undefined) failsMsat = amountMsat;
      else worksMsat = amountMsat;
      const besideFeesMsat = found && rounded(boundMsat - (found.totalFeeMsat * boundMsat) / amountMsat - 1n);
      if (besideFeesMsat !== undefined && besideFeesMsat > worksMsat && besideFeesMsat < failsMsat)
        amountMsat = besideFeesMsat;
      else if (100n * (failsMsat - worksMsat) <= failsMsat) break;
      else amountMsat = rounded(trial === 0 ? (failsMsat * 98n) / 100n : (worksMsat + failsMsat) / 2n);
    }
    return worksMsat > 0n ? worksMsat : undefined;
  }

  #partsWithout(lifted: readonly Obstacle[]): number {
    return lifted.includes('parts') ? MAX_PARTS : this.maxParts;
  }

  #run(
    lifted: readonly Obstacle[],
    changes: Partial<RouteRequest>,
    isTrial: boolean,
    maxParts = this.#partsWithout(lifted),
  ): FoundParts | NoRoute {
    const { context, request } = this.without(lifted);
    const result = this.#search({ isTrial, ...context }, { ...request, ...changes }, maxParts);
    this.hasGivenUp ||= !result.found && result.reason === 'search_exhausted';
    return result;
  }
}

/** Returns what a channel can send once its HTLCs in flight are settled. */
const idleMsatOf = ({ freeBalanceMsat, htlcMinimumMsat, htlcMaximumMsat }: ChannelStanding): Msat =>
  freeBalanceMsat < htlcMinimumMsat ? 0n : maxOf(minOf(freeBalanceMsat, htlcMaximumMsat), 0n);

/** People type whole sat. */
const rounded = (amountMsat: Msat): Msat => (amountMsat < 1_000n ? amountMsat : toMsat(toSatFloor(amountMsat)));
