/**
 * Finds out why a payment has no route, and what would give it one. A cause that the payer can remove is named only if
 * a search without it finds a route, and the figures in the advice are those of that route.
 */
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { maxOf, sumOf, toMsat, toSatCeil, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { pathOfEdge } from '../blinded/blinded-tail.ts';
import { REASONS, type Constraint, type NoRoute, type NoRouteReason } from '../no-route.ts';
import type { FoundParts } from '../parts/find-parts.ts';
import { MAX_HOPS, MAX_HTLC_CLTV, MAX_PARTS, MAX_WEIGHT, type RouteRequest } from '../route-request.ts';
import { withSearchGraph } from '../search/find-path.ts';
import { findBlockedChannels, type BlockedChannel } from './blocked-path.ts';
import { NO_WEIGHTS, type ChannelStanding, type Obstacle, type Trials } from './trials.ts';

export interface Diagnosis {
  /** One or more clauses. They do not name the payee. */
  readonly cause: string;
  /** One or more sentences, without the last full stop. */
  readonly advice?: string | undefined;
  /** True if our own channels have too little balance, whatever else is wrong. */
  readonly lacksBalance?: boolean;
}

/** What a payment has done before the search that failed. */
export interface Retry {
  /** The fees of its parts in flight, which the request's fee limit excludes. */
  readonly feeMsat: Msat;
  readonly hasPartsInFlight: boolean;
  /** The channels that lacked balance. Advice does not lead over them again, not even with a smaller part. */
  readonly failedChannels: readonly bigint[];
  /** The pairs of nodes that were not connected. Advice leads over none of their channels. */
  readonly offlineHops: readonly (readonly [from: NodeId, to: NodeId])[];
}

const OF_REQUEST: Readonly<Partial<Record<NoRouteReason, Diagnosis>>> = {
  payee_is_self: {
    cause: 'the payee is this node itself',
    advice: 'Move funds between channels with `runnel rebalance`, or pay your own invoice with --circular',
  },
  payee_features: { cause: 'the payee demands a feature that this node does not know' },
  onion_size: { cause: 'the data for the payee does not fit into the payment', advice: 'Send less data' },
  search_exhausted: {
    cause: REASONS.search_exhausted,
    advice:
      'Try higher limits on fees and time lock, another amount, or --avoid-node for a node with very many channels',
  },
};

/** Returns undefined if the budget does not suffice to find the cause. */
export function diagnose(trials: Trials, { reason }: NoRoute, retry?: Retry): Diagnosis | undefined {
  const ofRequest = OF_REQUEST[reason];
  if (ofRequest !== undefined) return ofRequest;
  // The payment's own parts use up funds, so the rest cannot tell what the whole amount needs.
  const isRest = retry?.hasPartsInFlight === true;
  const all = trials.obstacles().filter((each) => !isRest || (each !== 'funds' && each !== 'in_flight'));
  let found = trials.find(all);
  if (trials.hasGivenUp) return undefined;
  if (found === undefined) return retry === undefined ? ofNetwork(trials, all) : ofLastRoute(trials);
  let needed = all;
  for (const obstacle of all) {
    const fewer = needed.filter((each) => each !== obstacle);
    // The search with no obstacle lifted is the one that failed.
    const other = fewer.length === 0 ? undefined : trials.find(fewer);
    if (other !== undefined) [needed, found] = [fewer, other];
  }
  if (trials.hasGivenUp) return undefined;
  const route = withLowestLimits(trials, needed, found);
  const findings = needed.map((obstacle) => ofObstacle(obstacle, { trials, needed, route, retry }));
  return {
    cause: findings.map(({ cause }) => cause).join('; and '),
    advice: findings.map(({ advice }) => advice).join('. '),
    ...(findings.some(({ lacksBalance }) => lacksBalance) && { lacksBalance: true }),
  };
}

/** Looks for the routes that need the lowest fee or CLTV limit. They count if the usual search finds some with it. */
function withLowestLimits(trials: Trials, needed: readonly Obstacle[], found: FoundParts): FoundParts {
  const [isFee, isCltv] = [needed.includes('fee'), needed.includes('cltv')];
  if (!isFee && !isCltv) return found;
  const lowest = trials.find(needed, { weights: isFee ? NO_WEIGHTS : { ...NO_WEIGHTS, timeValuePpb: MAX_WEIGHT } });
  if (lowest === undefined) return found;
  const limits = {
    ...(isFee && { maxFeeMsat: wholeSat(lowest.totalFeeMsat) }),
    ...(isCltv && { maxTotalCltvDelta: blocksOf(lowest) }),
  };
  return trials.find(needed, limits) ?? found;
}

interface Evidence {
  readonly trials: Trials;
  readonly needed: readonly Obstacle[];
  /** The routes that exist once the `needed` obstacles are gone. */
  readonly route: FoundParts;
  readonly retry: Retry | undefined;
}

function ofObstacle(obstacle: Obstacle, evidence: Evidence): Diagnosis {
  const { trials, route, retry } = evidence;
  const { request, maxParts } = trials;
  const used = trials.channels.filter((channel) => sentOver(channel, route) > 0n);
  const affected = used.filter(({ state }) => state === obstacle);
  const channel = `this node's channel ${affected.map(({ shortChannelId }) => formatScid(shortChannelId)).join(' and ')}`;
  const otherFeesMsat = retry?.feeMsat ?? 0n;
  switch (obstacle) {
    case 'steering':
      return {
        cause: 'no route that can carry this amount fits the chosen channels and nodes, but another route exists',
        advice: 'Choose other channels or nodes, or leave the choice to the node',
      };
    case 'funds':
      return ofFunds(used, evidence);
    case 'frozen':
      return { cause: `${channel} is frozen`, advice: 'Follow the advice of its alarm in `runnel doctor`' };
    case 'pending':
      return {
        cause: 'a channel that leads to the payee is not open yet',
        advice: 'Wait until the channel has left `runnel pending`',
      };
    case 'paused':
      return { cause: `${channel} is quiescent`, advice: 'Wait until the channel accepts payments again' };
    case 'unconfirmed':
      return {
        cause: `a reorg has removed the funding transaction of ${channel} from the chain`,
        advice: 'Wait until that transaction confirms again',
      };
    case 'offline': {
      const commands = new Set(affected.map(({ peer }) => `\`runnel connect ${peer}\``));
      return { cause: `the peer of ${channel} is offline`, advice: `Reconnect with ${[...commands].join(' and ')}` };
    }
    case 'in_flight':
      return {
        cause: "other payments use up the limit on the value in flight of this node's channel",
        advice: 'Wait until the payments in flight have ended',
      };
    case 'parts': {
      if (retry?.hasPartsInFlight === true)
        return {
          cause: 'the payment has reached its limit of parts',
          advice: 'Try a smaller amount',
        };
      const split =
        request.invoiced === true
          ? `allow ${MAX_PARTS} parts (maxParts) with an invoice that supports MPP`
          : 'pay an invoice, which can be split into parts';
      return {
        cause: `this amount needs more than ${maxParts === 1 ? 'one part' : `${maxParts} parts`}, which this payment does not allow`,
        advice: atMostOr(smallerAmount(obstacle, evidence), split),
      };
    }
    case 'cltv':
      return {
        cause: `every route locks funds for more than ${request.maxTotalCltvDelta} blocks, the limit`,
        advice: `Raise the CLTV limit (--max-cltv) to ${blocksOf(route)} blocks`,
      };
    case 'fee':
      return {
        cause: `every route costs more than the fee limit, ${formatMsat(request.maxFeeMsat + otherFeesMsat)}`,
        advice: `Raise the fee limit (--max-fee) to ${formatMsat(wholeSat(route.totalFeeMsat + otherFeesMsat))}`,
      };
  }
}

function ofFunds(used: readonly ChannelStanding[], evidence: Evidence): Diagnosis {
  const largestMsat = smallerAmount('funds', evidence);
  const short = used.filter((channel) => sentOver(channel, evidence.route) > channel.spendableMsat);
  const capped = short.find(({ htlcMaximumMsat, freeBalanceMsat }) => htlcMaximumMsat < freeBalanceMsat);
  if (capped !== undefined) {
    return {
      cause: `the peer of this node's channel ${formatScid(capped.shortChannelId)} accepts at most ${formatMsat(capped.htlcMaximumMsat)} in flight`,
      advice: atMostOr(largestMsat, 'open another channel'),
    };
  }
  const gaps = short.map((channel) => {
    const missingMsat = wholeSat(sentOver(channel, evidence.route) - channel.freeBalanceMsat);
    const name = channel.state === 'pending' ? 'a pending channel' : `channel ${formatScid(channel.shortChannelId)}`;
    return `${name} lacks ${formatMsat(missingMsat)}`;
  });
  return {
    cause:
      "this node's channels that lead to the payee have too little balance on our side, above the channel reserve " +
      `and commitment fee: ${gaps.join(', and ')}`,
    advice: atMostOr(largestMsat, 'add the missing balance by receiving a payment or opening another channel'),
    lacksBalance: true,
  };
}

/** Explains a search that fails whatever the payer changes, apart from the amount. */
function ofNetwork(trials: Trials, all: readonly Obstacle[]): Diagnosis | undefined {
  if (trials.channels.length === 0)
    return { cause: 'this node has no channel to pay from', advice: 'Open a channel with `runnel open`' };
  const { context, request } = trials.without(all);
  const direct = canOpenTo(request) ? 'open a channel to the payee' : undefined;
  const blocked = withSearchGraph(context, request, findBlockedChannels);
  if (context.budget?.isSpent === true) return undefined;
  if (blocked !== undefined && 'reason' in blocked && blocked.reason !== 'payee_unknown')
    return OF_REQUEST[blocked.reason] ?? ofExtreme(request, blocked.reason);
  if (blocked === undefined || 'reason' in blocked) {
    if (context.adjacency.graph.channelCount === 0 && direct !== undefined)
      return {
        cause: "no path to the payee is known, since this node's graph has no channels",
        advice: either('connect to a peer that has the graph', direct),
      };
    if (request.steering?.via !== undefined)
      return { cause: 'two successive nodes have no known channel', advice: 'Name every node of the route' };
    if (blocked === undefined)
      return { cause: 'no known path connects this node with the payee', advice: either(direct) };
    return request.invoiced === true
      ? { cause: 'no channel to the payee is known, and its invoice has no route hints', advice: either(direct) }
      : { cause: 'no channel to the payee is known', advice: either('ask for an invoice with route hints', direct) };
  }
  const largestMsat = trials.largestAmount([]) ?? trials.largestAmount(all.filter((each) => each !== 'funds'));
  const [first] = blocked;
  if (first === undefined) {
    const cause = `no path to the payee can carry this amount and its fees within ${request.maxHops ?? MAX_HOPS} hops and ${MAX_HTLC_CLTV} blocks`;
    return { cause, advice: atMostOr(largestMsat, direct) };
  }
  const cause = blockedCause(blocked);
  if (largestMsat !== undefined) return { cause, advice: atMostOr(largestMsat, direct) };
  const isTemporary = blocked.some(({ constraint }) => constraint === 'disabled' || constraint === 'no_update');
  return (
    ofMinimum(blocked, request) ?? {
      cause,
      advice: either(isTemporary ? 'try again when gossip shows that channel as enabled' : undefined, direct),
    }
  );
}

/** A failure may have revealed the HTLC minimum of a channel in a route hint. */
function ofLastRoute(trials: Trials): Diagnosis {
  const { context, request } = trials.without([]);
  const blocked = withSearchGraph(context, request, findBlockedChannels);
  return (Array.isArray(blocked) ? ofMinimum(blocked, request) : undefined) ?? { cause: 'no other route is left' };
}

function ofMinimum(blocked: readonly BlockedChannel[], { amountMsat }: RouteRequest): Diagnosis | undefined {
  const isMinimum = ({ constraint, minMsat }: BlockedChannel): boolean =>
    constraint === 'htlc_minimum' || (constraint === 'local_htlc_limits' && minMsat > amountMsat);
  if (blocked.length === 0 || !blocked.every(isMinimum)) return undefined;
  const minMsat = blocked.map((each) => each.minMsat).reduce(maxOf);
  return { cause: blockedCause(blocked), advice: `Try an amount of at least ${formatMsat(minMsat)}` };
}

const blockedCause = (blocked: readonly BlockedChannel[]): string =>
  `no path to the payee can carry this amount: ${blocked.slice(0, MAX_NAMED).map(blockedText).join(', and ')}`;

/** Explains a request that no graph could satisfy. */
const ofExtreme = ({ finalCltvDelta }: RouteRequest, reason: NoRouteReason): Diagnosis =>
  reason === 'expiry_limit'
    ? {
        cause: `the payee asks for a time lock of ${finalCltvDelta} blocks, and no node accepts more than ${MAX_HTLC_CLTV} with a safety margin`,
        advice: 'Ask for an invoice with a lower min_final_cltv_expiry_delta',
      }
    : { cause: 'no channel can carry this amount' };

const MAX_NAMED = 3;

const BLOCKED: Readonly<Partial<Record<Constraint, string>>> = {
  disabled: 'is disabled, which usually means that one of its nodes is offline',
  no_update: 'has no channel_update yet',
  contradictory_update: 'has an HTLC maximum below its minimum',
  features: 'is closing, or needs a feature that this node does not know',
};

function blockedText({ constraint, shortChannelId, isOurs, isPayees, minMsat, maxMsat }: BlockedChannel): string {
  const owner = isOurs ? "this node's " : isPayees ? "the payee's " : '';
  const path = pathOfEdge(shortChannelId);
  const name = path === undefined ? `channel ${formatScid(shortChannelId)}` : `blinded path ${path + 1}`;
  const isTooLarge = constraint === 'capacity' || constraint === 'htlc_maximum';
  const limit = isTooLarge ? `carries at most ${formatMsat(maxMsat)}` : `has an HTLC minimum of ${formatMsat(minMsat)}`;
  return `${owner}${name} ${BLOCKED[constraint] ?? limit}`;
}

/** Returns the largest amount that has a route although `obstacle` stays. */
const smallerAmount = (obstacle: Obstacle, { trials, needed }: Evidence): Msat | undefined =>
  trials.largestAmount(needed.filter((each) => each !== obstacle && each !== 'funds'));

/** A blinded path hides the payee, the payee of a rebalance is this node, and a given route would not use the channel. */
const canOpenTo = ({ blindedPaths, circular, steering }: RouteRequest): boolean =>
  blindedPaths === undefined && circular !== true && steering?.via === undefined;

const sentOver = ({ shortChannelId }: ChannelStanding, { parts }: FoundParts): Msat =>
  sumOf(parts.map(({ route }) => (route.hops[0]?.shortChannelId === shortChannelId ? route.totalAmountMsat : 0n)));

const blocksOf = ({ parts }: FoundParts): number => Math.max(...parts.map(({ route }) => route.totalCltvDelta));

const wholeSat = (amountMsat: Msat): Msat => toMsat(toSatCeil(amountMsat));

const atMostOr = (amountMsat: Msat | undefined, otherwise: string | undefined): string | undefined =>
  either(amountMsat === undefined ? undefined : `try an amount of at most ${formatMsat(amountMsat)}`, otherwise);

/** Joins the alternatives that apply into a sentence. */
function either(...alternatives: (string | undefined)[]): string | undefined {
  const text = alternatives.filter((each) => each !== undefined).join(', or ');
  return text === '' ? undefined : text.charAt(0).toUpperCase() + text.slice(1);
}
