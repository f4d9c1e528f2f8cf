/**
 * Chooses peers for new channels. Each choice is the peer that improves the routes to the whole network most, given the
 * node's channels and the earlier choices.
 */
import { toMsat, type Msat, type NodeId, type Sat } from '../../../../protocols/units.ts';
import { inSlices, type Steps } from '../../../common/runtime/slices.ts';
import type { ChannelGraph } from '../graph/channel-graph.ts';
import { clampMsat } from '../msat.ts';
import { ratingsFrom, usableGraph, weightsOf, type Edge } from './usable-graph.ts';

const NUM_SUGGESTIONS = 3;
/** Routes are rated for a payment of this fraction of the new channel. */
const PAYMENTS_PER_CHANNEL = 20n;
/** Low fees cost nothing to announce, so only the nodes with the most weight compete. Each needs one search. */
const MAX_CANDIDATES = 100;
/** A peer whose gain is within this share of the best counts as equally good. */
const TOLERANCE = 0.1;
const CHECKS_AT_ONCE = 12;
/** Gossip has no minimum channel size. A node with this many channels, all of them larger, probably has one. */
const TELLING_CHANNELS = 50;

export interface SuggestionRequest {
  readonly self: NodeId;
  readonly amountSat: Sat;
  /** The node's balance with each of its channel peers. */
  readonly balancesMsat: ReadonlyMap<NodeId, Msat>;
  /** The peers whose view of the network a light node takes. Undefined if the chain has confirmed the channels. */
  readonly anchors?: ReadonlySet<NodeId> | undefined;
  /** Whether the peer supports such a channel. */
  readonly isEligible: (nodeId: NodeId) => boolean;
}

export interface Suggestion {
  readonly nodeId: NodeId;
  /** The share of the network to which this peer has the best route, among the suggestions and the channel peers. */
  readonly share: number;
  /** The peer's channels that can carry the payment, and their median fee rate. */
  readonly numChannels: number;
  readonly feePpm: number;
}

interface Candidate extends Omit<Suggestion, 'share'> {
  readonly ratings: Float32Array;
}

export interface Survey {
  readonly weights: Float64Array;
  /** The ratings of the routes that the node already has. */
  readonly ratings: Float32Array;
  /** From the largest weight down. */
  readonly candidates: readonly Candidate[];
}

export function* surveyPeers(channels: ChannelGraph, request: SuggestionRequest): Steps<Survey> {
  const { self, amountSat, balancesMsat, anchors, isEligible } = request;
  const paymentMsat = toMsat(amountSat) / PAYMENTS_PER_CHANNEL;
  const graph = yield* usableGraph(channels, self, clampMsat(paymentMsat));
  const weights = yield* weightsOf(graph, anchors);
  const nodes = graph.nodeIds
    .map((nodeId, node) => ({ nodeId, node, weight: weights[node] as number }))
    .filter(({ weight }) => weight > 0)
    .sort((a, b) => b.weight - a.weight);
  const candidates: Candidate[] = [];
  for (const { nodeId, node } of nodes) {
    if (candidates.length === MAX_CANDIDATES) break;
    yield;
    const edges = graph.edgesFrom[node] ?? [];
    const fees = edges.flatMap(({ cost, feePpm }) => (cost < Infinity ? feePpm : [])).sort((a, b) => a - b);
    const feePpm = fees[fees.length >> 1];
    if (feePpm === undefined || balancesMsat.has(nodeId) || wantsMore(edges, amountSat) || !isEligible(nodeId))
      continue;
    candidates.push({ nodeId, numChannels: fees.length, feePpm, ratings: yield* ratingsFrom(graph, [node]) });
  }
  const funded = nodes.filter(({ nodeId }) => (balancesMsat.get(nodeId) ?? -1n) >= paymentMsat).map(({ node }) => node);
  return { weights, ratings: yield* ratingsFrom(graph, funded), candidates };
}

const wantsMore = (edges: readonly Edge[], amountSat: Sat): boolean =>
  edges.length >= TELLING_CHANNELS && edges.every(({ capacity }) => capacity > toMsat(amountSat));

/** `isReachable` may have to ask the network, so it is called only for the best peers. */
export async function choosePeers(
  survey: Survey,
  isReachable: (nodeId: NodeId) => Promise<boolean>,
  schedule: (run: () => void) => void,
): Promise<Suggestion[]> {
  const reachable = new Map<NodeId, boolean>();
  const checks = new Map<NodeId, Promise<unknown>>();
  const check = ({ nodeId }: Candidate): Promise<unknown> => {
    const checking = checks.get(nodeId) ?? isReachable(nodeId).then((result) => reachable.set(nodeId, result));
    checks.set(nodeId, checking);
    return checking;
  };
  async function bestBeside(others: readonly Candidate[], tolerance: number): Promise<Candidate[]> {
    let left = await inSlices(gainsBeside(survey, others), schedule);
    for (;;) {
      left = left.filter(({ peer }) => reachable.get(peer.nodeId) !== false);
      const enough = (1 - tolerance) * Math.max(...left.map(({ gain }) => gain));
      const peer = left.findLast(({ gain }) => gain >= enough)?.peer;
      if (peer === undefined) return [];
      if (reachable.has(peer.nodeId)) return [peer];
      await check(peer);
      if (reachable.get(peer.nodeId) === true) continue;
      // Nodes often go offline together, as those of one machine do, and each check of such a node takes seconds.
      const next = left.toSorted((a, b) => b.gain - a.gain).slice(0, CHECKS_AT_ONCE);
      await Promise.all(next.map((each) => check(each.peer)));
    }
  }

  let chosen: Candidate[] = [];
  for (let count = 0; count < NUM_SUGGESTIONS; count++) chosen.push(...(await bestBeside(chosen, 0)));
  // Each peer in turn gives way to the smallest one that is as good beside the others, so that new channels do not all
  // go to the same hubs. In the first pass, a small peer would often be followed by the hub that it was to replace.
  for (let count = chosen.length; count > 0; count--)
    chosen = [...chosen.slice(1), ...(await bestBeside(chosen.slice(1), TOLERANCE))];

  const best = ratingsWith(survey, chosen);
  const routes = [survey, ...chosen];
  const winners = Array.from(best, (rating, node) => routes.find(({ ratings }) => ratings[node] === rating));
  const shareOf = (peer: Candidate): number =>
    survey.weights.reduce((sum, weight, node) => (winners[node] === peer ? sum + weight : sum), 0);
  return chosen
    .map((peer) => ({ nodeId: peer.nodeId, numChannels: peer.numChannels, feePpm: peer.feePpm, share: shareOf(peer) }))
    .sort((a, b) => b.share - a.share);
}

const ratingsWith = ({ ratings: own }: Survey, peers: readonly Candidate[]): Float32Array =>
  peers.reduce((best, { ratings }) => best.map((rating, node) => Math.max(rating, ratings[node] as number)), own);

function* gainsBeside(survey: Survey, others: readonly Candidate[]): Steps<{ peer: Candidate; gain: number }[]> {
  const [{ weights, candidates }, before] = [survey, ratingsWith(survey, others)];
  const gains: { peer: Candidate; gain: number }[] = [];
  for (const peer of candidates.filter((candidate) => !others.includes(candidate))) {
    let gain = 0;
    for (let node = 0; node < weights.length; node++)
      gain += (weights[node] as number) * Math.max(0, (peer.ratings[node] as number) - (before[node] as number));
    gains.push({ peer, gain });
    yield;
  }
  return gains;
}
