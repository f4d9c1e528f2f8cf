import type { Route } from '../../../../machines/payment/route.ts';
import { failureFlags, type FailureMessage } from '../../../../protocols/onion/failures.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { edgeOfPath, pathOfEdge } from '../blinded/blinded-tail.ts';
import { isInBlindedPath } from '../blinded/path-failure.ts';
import { directionOf, type ChannelDirection } from '../graph/channel.ts';
import { htlcsOf } from '../hop-payloads.ts';
import type { ExcludedDirection, Exclusions, PolicyOverride, RouteRequest } from '../route-request.ts';
import { ends, FindingRecorder, type Finding, type LearningContext, type RouteEdge } from './findings.ts';
import type { FailureDetails } from './mission-control.ts';
import { heightAhead } from './payee-height.ts';
import { readRefusal } from './policy-failure.ts';

/** The attempt to send one HTLC along a route had one of these outcomes. */
export type AttemptOutcome = {
  /** The first hops of the route signed these hold times, and what they passed on (`readHoldTimes`). */
  readonly heldMs?: readonly number[] | undefined;
  /** Other HTLCs of this node may have filled the channel that refused, so the failure says nothing of its balance. */
  readonly isBusy?: boolean;
} &
  /** The preimage came back. */
  (
    | { readonly type: 'settled'; readonly route: Route }
    /** The node `route.hops[hopIndex]` answered with a failure. */
    | {
        readonly type: 'failed';
        readonly route: Route;
        readonly hopIndex: number;
        readonly failure: FailureMessage;
        /** The request that gave the route had these overrides. */
        readonly policyOverrides?: readonly PolicyOverride[];
      }
    /** A failure came back that no hop's key can read. One of the hops garbled it. */
    | { readonly type: 'unreadable'; readonly route: Route }
    /** Our peer, at which the route's blinded path begins, gave the HTLC back as malformed: it failed in that path. */
    | { readonly type: 'failed_blinded'; readonly route: Route }
    /** The HTLC could not be offered to the first hop. */
    | { readonly type: 'not_sent'; readonly route: Route }
  );

/** The outcome of an attempt means this for the rest of the same payment. */
export interface RetryAdvice {
  /** False ends the payment: it succeeded, or the payee refused it (BOLT 4, "Receiving Failure Codes"). */
  readonly retry: boolean;
  /**
   * The next request adds these to its exclusions. Except after `mpp_timeout`, each advice to retry excludes something,
   * overrides a policy with a newer one or counts from a later block, so the next attempt differs. A node that keeps
   * sending that failure or newer policies is stopped by the payment's own limits on attempts.
   */
  readonly exclude: Exclusions;
  /** Expiries must count from this height, because the payee's chain is ahead of ours. */
  readonly blockHeight?: number;
  /**
   * The next request adds this to its overrides. BOLT 4: it is for this payment alone, and is never shown to others.
   */
  readonly policyOverride?: PolicyOverride;
  /** Users see what was learned, and after it what is excluded. */
  readonly findings: readonly Finding[];
}

type Verdict = Omit<RetryAdvice, 'findings'>;

const DONE: Verdict = { retry: false, exclude: {} };

/**
 * A node sends these failures if an HTLC broke the policy of its outgoing channel. The policy comes along, so the next
 * attempt can keep it.
 */
const POLICY_FAILURES: ReadonlySet<FailureMessage['type']> = new Set([
  'amount_below_minimum',
  'fee_insufficient',
  'incorrect_cltv_expiry',
]);
/**
 * A node sends these failures if the next node is offline. lnd answers `unknown_next_peer` as long as a peer is not
 * connected (`handlePacketAdd`). So that failure is no more permanent than `channel_disabled`, whatever its bit says. A
 * channel that is really gone leaves the graph anyway.
 */
const AWAY_FAILURES: ReadonlySet<FailureMessage['type']> = new Set(['channel_disabled', 'unknown_next_peer']);
/** A forwarding node has no reason to send these failures, or cannot blame a channel for them. */
const OWN_FAILURES: ReadonlySet<FailureMessage['type']> = new Set([
  'incorrect_or_unknown_payment_details',
  'final_incorrect_cltv_expiry',
  'final_incorrect_htlc_amount',
  'mpp_timeout',
  'invalid_onion_payload',
  'invalid_onion_blinding',
  'expiry_too_far',
]);

/**
 * Updates the liquidity estimates with what an attempt has shown, and says how its payment may go on. BOLT 4,
 * "Receiving Failure Codes".
 */
export function interpretOutcome(context: LearningContext, outcome: AttemptOutcome): RetryAdvice {
  const recorder = new FindingRecorder(context);
  const edges = edgesOf(outcome.route);
  const verdict = judge(context, recorder, edges, outcome);
  // A failure in a blinded path may be reported by the node before that path, whose time then includes the payee's.
  const endsAtReporter =
    outcome.type === 'failed' && !isInBlindedPath(outcome.route, outcome.hopIndex, outcome.failure);
  blameDelays(recorder, edges, outcome.heldMs ?? [], endsAtReporter ? outcome.hopIndex : edges.length);
  return { ...verdict, findings: [...recorder.findings, ...exclusionsAsFindings(verdict, edges)] };
}

function judge(
  context: LearningContext,
  recorder: FindingRecorder,
  edges: readonly RouteEdge[],
  outcome: AttemptOutcome,
): Verdict {
  switch (outcome.type) {
    case 'settled':
      for (const edge of edges) recorder.settled(edge);
      return DONE;
    case 'not_sent':
      return { retry: true, exclude: { channels: outcome.route.hops.slice(0, 1).map((hop) => hop.shortChannelId) } };
    case 'unreadable':
      return fromUnreadable(recorder, edges, outcome);
    case 'failed_blinded':
      return fromBlindedPath(outcome.route);
    case 'failed':
      // The HTLC reached the node that answers, so the channels before it carried the amount.
      for (const edge of edges.slice(0, outcome.hopIndex)) recorder.carried(edge);
      if (isInBlindedPath(outcome.route, outcome.hopIndex, outcome.failure)) return fromBlindedPath(outcome.route);
      return outcome.hopIndex >= outcome.route.hops.length - 1
        ? fromPayee(recorder, outcome)
        : fromForwarder(context, recorder, outcome);
  }
}

/** Lists as findings what only the rest of this payment avoids or overrides. */
function exclusionsAsFindings({ exclude, policyOverride }: Verdict, edges: readonly RouteEdge[]): Finding[] {
  const endsOf = ({ shortChannelId, direction }: ChannelDirection) => {
    const blindedPath = pathOfEdge(shortChannelId);
    if (blindedPath !== undefined) return { blindedPath };
    const edge = edges.find((other) => other.shortChannelId === shortChannelId && other.direction === direction);
    return edge === undefined ? { shortChannelId } : ends(edge);
  };
  return [
    ...(policyOverride === undefined ? [] : [{ kind: 'policy' as const, ...endsOf(policyOverride) }]),
    ...(exclude.nodes ?? []).map((nodeId): Finding => ({ kind: 'excluded', nodeId })),
    ...(exclude.channels ?? []).map((shortChannelId): Finding => ({ kind: 'excluded', shortChannelId })),
    ...(exclude.directions ?? []).map((edge): Finding => ({ kind: 'excluded', ...endsOf(edge) })),
  ];
}

/** Returns the request for the next attempt of the same payment. */
export function withAdvice(request: RouteRequest, { exclude, policyOverride, blockHeight = 0 }: Verdict): RouteRequest {
  const before = request.exclude ?? {};
  return {
    ...request,
    blockHeight: Math.max(request.blockHeight, blockHeight),
    exclude: {
      nodes: [...(before.nodes ?? []), ...(exclude.nodes ?? [])],
      channels: [...(before.channels ?? []), ...(exclude.channels ?? [])],
      directions: [...(before.directions ?? []), ...(exclude.directions ?? [])],
    },
    policyOverrides: [...(request.policyOverrides ?? []), ...(policyOverride === undefined ? [] : [policyOverride])],
  };
}

type Failed = Extract<AttemptOutcome, { type: 'failed' }>;

/**
 * A smaller part may still pass. The smaller it is, the likelier, and its price shows that. Each failure lowers the
 * limit by a quarter, so a few failures are enough.
 */
const belowAmount = (edge: ChannelDirection, amountMsat: Msat): ExcludedDirection => ({
  ...edge,
  fromMsat: (amountMsat * 3n) / 4n + 1n,
});

/**
 * A failure in a blinded path teaches nothing about any channel or node, and the path is of no use to other payments.
 * Without such a path the route has only the payee, and nothing could be done differently.
 */
function fromBlindedPath({ blindedPath, amountMsat }: Route): Verdict {
  if (blindedPath === undefined) return DONE;
  return { retry: true, exclude: { directions: [belowAmount(edgeOfPath(blindedPath.index), amountMsat)] } };
}

function fromPayee(recorder: FindingRecorder, { route, failure }: Failed): Verdict {
  const blockHeight = heightAhead(route, failure);
  if (blockHeight !== undefined) return { retry: true, exclude: {}, blockHeight };
  if (failureFlags(failure).perm) return DONE;
  const before = route.hops.at(-2);
  // The payee is our own peer on this route, so we could do nothing differently.
  if (before === undefined) return DONE;
  // This part arrived, and another one was late. The channels that worked are the ones to use again.
  if (failure.type === 'mpp_timeout') return { retry: true, exclude: {} };
  // The HTLC was not what the onion says, so the node before the payee changed it.
  if (failure.type === 'final_incorrect_cltv_expiry' || failure.type === 'final_incorrect_htlc_amount') {
    return excludeNode(recorder, before.nodeId);
  }
  const last = edgesOf(route).at(-1);
  return { retry: true, exclude: { directions: last === undefined ? [] : [bare(last)] } };
}

function fromForwarder(
  context: LearningContext,
  recorder: FindingRecorder,
  { route, hopIndex, failure, policyOverrides = [], isBusy = false }: Failed,
): Verdict {
  const node = route.hops[hopIndex];
  const edge = edgesOf(route)[hopIndex];
  if (node === undefined || edge === undefined) return DONE;
  const { badOnion, perm, node: isNodeFailure } = failureFlags(failure);
  const exclude = { directions: [bare(edge)] };
  const excludeAmount = { directions: [belowAmount(bare(edge), edge.amountMsat)] };

  if (isNodeFailure || OWN_FAILURES.has(failure.type)) {
    if (!isNodeFailure) return excludeNode(recorder, node.nodeId);
    return excludeNode(recorder, node.nodeId, { lasts: perm ? 'permanently' : 'briefly' });
  }
  // The next node could not read the onion, so one of the two garbled it.
  if (badOnion) {
    recorder.failed(edge, { certainty: 0.5 });
    return { retry: true, exclude };
  }
  if (POLICY_FAILURES.has(failure.type)) {
    const before = edgesOf(route)[hopIndex - 1];
    const direction = directionOf(before?.fromNodeId ?? context.self, node.nodeId);
    const incoming = { shortChannelId: node.shortChannelId, direction };
    const cause = readRefusal(context, { hop: node, incoming, outgoing: edge, failure, overrides: policyOverrides });
    if (typeof cause !== 'string') return { retry: true, exclude: {}, policyOverride: cause };
    // The liquidity estimates do not cover our own channels.
    const blamed = cause === 'outgoing' ? edge : before;
    if (blamed !== undefined) recorder.failed(blamed);
    return { retry: true, exclude: cause === 'outgoing' ? exclude : { directions: [incoming] } };
  }
  // The peer behind the channel is offline, and no policy in the failure can change that. Nodes that are asked again at
  // once answer the same.
  if (AWAY_FAILURES.has(failure.type)) {
    recorder.failed(edge, { lasts: 'briefly' });
    return { retry: true, exclude };
  }
  // Our own chain may be behind, so the failure says nothing about the channel.
  if (failure.type === 'expiry_too_soon') return { retry: true, exclude };
  // This is `temporary_channel_failure` or an unknown failure. The channel may work later, or carry a smaller amount
  // now.
  if (perm) recorder.failed(edge, { lasts: 'permanently' });
  else if (!isBusy) recorder.lacked(edge);
  return { retry: true, exclude: perm ? exclude : excludeAmount };
}

/**
 * The last hop whose attribution data is right, or the hop after it, garbled the failure (BOLT 4, "Origin node").
 * Without such data every channel is suspected.
 */
function fromUnreadable(
  recorder: FindingRecorder,
  edges: readonly RouteEdge[],
  { route, heldMs = [] }: AttemptOutcome,
): Verdict {
  const lastSigner = heldMs.length - 1;
  if (Math.max(lastSigner, 0) >= edges.length) return fromBlindedPath(route);
  const blamed = edges[lastSigner];
  if (blamed !== undefined) {
    for (const edge of edges.slice(0, lastSigner)) recorder.carried(edge);
    recorder.failed(blamed);
    return { retry: true, exclude: { directions: [bare(blamed)] } };
  }
  for (const edge of edges) recorder.failed(edge, { certainty: 0.5 });
  // The last channel may be the payee's only one, so it is spared as long as others can be suspected.
  const suspects = edges.length > 1 ? edges.slice(0, -1) : edges;
  return { retry: true, exclude: { directions: suspects.map(bare) } };
}

function excludeNode(recorder: FindingRecorder, nodeId: NodeId, details: FailureDetails = {}): Verdict {
  recorder.nodeFailed(nodeId, details);
  return { retry: true, exclude: { nodes: [nodeId] } };
}

/**
 * Returns the channels after our own, with what the HTLC over each carries. `edgesOf(route)[i]` leads from hop `i` to
 * hop `i + 1`.
 */
function edgesOf(route: Route): RouteEdge[] {
  const htlcs = htlcsOf(route);
  return route.hops.slice(1).map((hop, index) => {
    const fromNodeId = route.hops[index]?.nodeId ?? '';
    return {
      shortChannelId: hop.shortChannelId,
      direction: directionOf(fromNodeId, hop.nodeId),
      amountMsat: htlcs[index + 1]?.amountMsat ?? 0n,
      fromNodeId,
      toNodeId: hop.nodeId,
    };
  });
}

function bare({ shortChannelId, direction }: RouteEdge): ChannelDirection {
  return { shortChannelId, direction };
}

/** A hop that takes less is not slow: a far link and a few commits can take this long. */
const SLOW_MS = 3_000;
/** A channel that held an HTLC for this long is trusted least. A shorter delay counts in proportion. */
const WORST_MS = 60_000;
/** A slow channel still works, so it keeps some of its chance. */
const MAX_CERTAINTY = 0.9;

/**
 * Blames the nodes that held an HTLC up (BOLT 4, "Origin node"). `heldMs` has the hold times that the hops signed, and
 * the HTLC went as far as the hop `lastHop`.
 *
 * A hop's own delay is its hold time less that of the next hop. Either of the two may lie, so the blame falls on the
 * channel between them. Around a hop that gives no time the channels share the blame, so that it gains nothing by its
 * silence. Nobody is blamed for the payee's time, since a payee may wait for parts or for its owner. For the same
 * reason a delay is shown and not blamed if no later hop gives a time.
 */
function blameDelays(
  recorder: FindingRecorder,
  edges: readonly RouteEdge[],
  heldMs: readonly number[],
  lastHop: number,
): void {
  for (const [hop, edge] of edges.slice(0, lastHop + 1).entries()) {
    const [ownMs = 0, ...laterMs] = heldMs.slice(hop, lastHop + 1);
    const silentHops = laterMs.findIndex((ms) => ms > 0);
    const delayMs = ownMs - (laterMs[silentHops] ?? 0);
    if (delayMs < SLOW_MS) continue;
    const suspects = hop === lastHop ? [edge] : edges.slice(hop, hop + silentHops + 1);
    recorder.held(edge, delayMs, suspects, Math.min(MAX_CERTAINTY, delayMs / WORST_MS));
  }
}
