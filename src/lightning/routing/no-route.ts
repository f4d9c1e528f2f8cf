import type { Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { MAX_HOPS, MAX_HTLC_CLTV, type RouteRequest } from './route-request.ts';

/** Each of these constraints can rule out one direction of a channel. */
export const CONSTRAINTS = [
  'excluded',
  'features',
  'no_update',
  'contradictory_update',
  'disabled',
  'capacity',
  'htlc_minimum',
  'htlc_maximum',
  'fee_limit',
  'cltv_limit',
  'hop_limit',
  'local_offline',
  'local_balance',
  'local_htlc_limits',
] as const;

export type Constraint = (typeof CONSTRAINTS)[number];

/**
 * There is no route for one of these reasons:
 *
 * - `payee_is_self`: we do not pay ourselves, unless a circular payment is asked for
 * - `payee_unknown`: no channel leads to the payee, neither in the graph nor in a hint nor of our own
 * - `payee_features`: the payee announces a feature that it demands and we do not know
 * - `no_local_channels`: we have no channel to send from
 * - `expiry_limit`: the payee's own delta is beyond the limit
 * - `onion_size`: the data for the payee does not fit into the onion
 * - `constrained`: paths exist, and each has a channel that does not carry the amount
 * - `limited`: paths carry the amount, and each breaks the limit on fees, on the time lock or on hops
 * - `disconnected`: nothing that is known connects us with the payee
 * - `search_exhausted`: the search spent its budget or met its bound on labels, so there may be a route
 */
export type NoRouteReason =
  | 'payee_is_self'
  | 'payee_unknown'
  | 'payee_features'
  | 'no_local_channels'
  | 'expiry_limit'
  | 'onion_size'
  | 'constrained'
  | 'limited'
  | 'disconnected'
  | 'search_exhausted';

/** The payee could be sent this much. Fees are not subtracted. */
export interface Sendable {
  /** Our own channels could send this much in total, to any node. */
  readonly localMsat: Msat;
  /** A single HTLC could carry at most this much. All channels of some path allow it. */
  readonly onePartMsat: Msat;
  /**
   * Parts of at least a twentieth of the amount could carry this much together. More than twice the amount is not
   * looked for.
   */
  readonly inPartsMsat: Msat;
}

/** Every path needs at least this much. Each minimum may come from another path. */
export interface LeastOfAnyPath {
  readonly feeMsat: Msat;
  readonly blocks: number;
  readonly hops: number;
}

export interface NoRoute {
  readonly found: false;
  readonly reason: NoRouteReason;
  /**
   * The search looked at this many directions of channels. `ruledOut` counts those that do not carry the amount, each
   * under the first constraint that holds.
   */
  readonly examined: number;
  readonly ruledOut: Readonly<Record<Constraint, number>>;
  readonly sendable?: Sendable;
  readonly least?: LeastOfAnyPath;
  /** The reason with the evidence for it, for a person who wants to know more. */
  readonly message: string;
}

/** Counts, for each constraint, the edges that it ruled out. */
export class ConstraintTally {
  readonly #counts = new Map<Constraint, number>();
  examined = 0;

  ruleOut(constraint: Constraint): void {
    this.#counts.set(constraint, (this.#counts.get(constraint) ?? 0) + 1);
  }

  counts(): Record<Constraint, number> {
    return Object.fromEntries(CONSTRAINTS.map((name) => [name, this.#counts.get(name) ?? 0])) as Record<
      Constraint,
      number
    >;
  }
}

/** The message has one of these after the number of channels that the constraint rules out. */
const EXPLANATIONS: Readonly<Record<Constraint, string>> = {
  local_offline: 'of our own offline or quiescent',
  local_balance: 'of our own with too little outbound liquidity',
  local_htlc_limits: 'of our own whose HTLC limits exclude this amount',
  excluded: 'excluded for this amount, by the request or because it failed there earlier in this payment',
  features: 'with features that this node does not know, or closing',
  no_update: 'without a policy',
  contradictory_update: 'with a policy that contradicts itself',
  disabled: 'disabled',
  capacity: 'with too little capacity',
  htlc_minimum: 'with an HTLC minimum above the amount',
  htlc_maximum: 'with an HTLC maximum below the amount',
  fee_limit: 'beyond the fee limit',
  cltv_limit: 'beyond the CLTV limit',
  hop_limit: 'beyond the hop limit',
};

/** The message begins with one of these. */
export const REASONS: Readonly<Record<NoRouteReason, string>> = {
  payee_is_self: 'the payee is this node itself',
  payee_unknown:
    'no channel to the payee is known ' +
    '(gossip may still be incomplete, or it has only unannounced channels and its invoice no route hint)',
  payee_features: 'the payee demands a feature that this node does not know',
  no_local_channels: 'this node has no channel to send from',
  expiry_limit: "the payee's final CLTV delta exceeds the CLTV limit",
  onion_size: 'the data for the payee does not fit into the onion',
  constrained: 'every path has a channel that cannot be used for it',
  limited: 'every path that can carry it breaks a limit on fees, time lock or hops',
  disconnected: 'no known path connects this node with the payee',
  search_exhausted:
    'the search gave up before it had tried every path, since the graph has more possible paths than one search may examine',
};

export interface NoRouteEvidence {
  readonly tally?: ConstraintTally;
  readonly sendable?: Sendable;
  readonly least?: LeastOfAnyPath;
}

/** Builds the result with its message. */
export function noRoute(
  reason: NoRouteReason,
  request: RouteRequest,
  { tally, sendable, least }: NoRouteEvidence = {},
): NoRoute {
  const ruledOut = (tally ?? new ConstraintTally()).counts();
  const examined = tally?.examined ?? 0;
  const sentences = [
    `No route for ${formatMsat(request.amountMsat)}: ${REASONS[reason]}`,
    ...(sendable === undefined ? [] : [couldSend(sendable)]),
    ...(reason === 'limited' && least !== undefined ? [asksFor(least, request)] : []),
    ...(examined === 0 ? [] : [`Of ${examined} channel directions examined: ${listed(ruledOut, examined)}`]),
  ];
  return {
    found: false,
    reason,
    examined,
    ruledOut,
    ...(sendable !== undefined && { sendable }),
    ...(least !== undefined && { least }),
    message: `${sentences.join('. ')}.`,
  };
}

function couldSend({ localMsat, onePartMsat, inPartsMsat }: Sendable): string {
  const local = `Our channels can send ${formatMsat(localMsat)} in total, fees included`;
  if (onePartMsat === 0n) return `${local}, but nothing to this payee`;
  return (
    `${local}. According to gossip and earlier failures, no more than ${formatMsat(onePartMsat)} can reach ` +
    `this payee in one part, or ${formatMsat(inPartsMsat)} in parts of at least 5 % of the amount, fees ` +
    'included'
  );
}

function asksFor(
  { feeMsat, blocks, hops }: LeastOfAnyPath,
  { maxFeeMsat, maxTotalCltvDelta, maxHops }: RouteRequest,
): string {
  const limits = [
    `fees of at least ${formatMsat(feeMsat)} (the limit is ${formatMsat(maxFeeMsat)})`,
    `a time lock of at least ${blocks} blocks (the limit is ${maxTotalCltvDelta ?? MAX_HTLC_CLTV})`,
    `at least ${hops} hops (the limit is ${maxHops ?? MAX_HOPS})`,
  ];
  return `Paths to the payee need ${limits.join(', ')}`;
}

function listed(ruledOut: Readonly<Record<Constraint, number>>, examined: number): string {
  const named = (Object.keys(EXPLANATIONS) as Constraint[]).filter((constraint) => ruledOut[constraint] > 0);
  if (named.length === 0) return 'each can be used on its own';
  // An edge may break several limits, on different paths.
  const others = examined - named.reduce((sum, constraint) => sum + ruledOut[constraint], 0);
  const parts = named.map((constraint) => `${ruledOut[constraint]} ${EXPLANATIONS[constraint]}`);
  return `${parts.join(', ')}${others > 0 ? `; the other ${others} can be used` : ''}`;
}
