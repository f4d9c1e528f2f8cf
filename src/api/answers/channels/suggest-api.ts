import { balancesExcludingHtlcs } from '../../../../machines/channel/commitments/balances.ts';
import { isPendingOpen } from '../../../../machines/channel/lifecycle.ts';
import { LARGE_CHANNEL_SATOSHIS } from '../../../../machines/channel/policy.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Msat, NodeId, Sat } from '../../../../protocols/units.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { verifiesChannels } from '../../../bitcoin/chain/chain.ts';
import { formatSat } from '../../../common/amounts.ts';
import { inSlices } from '../../../common/runtime/slices.ts';
import { counted } from '../../../common/text.ts';
import { knownNode } from '../../../lightning/gossip/known-node.ts';
import { choosePeers, surveyPeers, type Suggestion } from '../../../lightning/routing/suggestions/suggest-peers.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { FUNDING_TARGET_BLOCKS } from './open-api.ts';
import { largestChannel } from './open-plan.ts';
import { aliasOf } from './shown-channel.ts';

/** Lookups in the DHT or the DNS may take long. They share the first time, and then each gets only the second. */
const [LOOKUPS_MS, LATE_LOOKUP_MS] = [8_000, 100];
const LOADING = 'The graph is still loading. Ask again when `runnel getinfo` no longer says so.';

/** The API's method that suggests peers for a new channel. */
export function suggestApi(node: ApiNode): Pick<NodeApi, 'suggest'> {
  let last: Promise<unknown> = Promise.resolve();
  return {
    async suggest({ amountSat: givenSat }, _caller, hangup) {
      const amountSat = givenSat === undefined ? await largestSat(node) : checked(node, givenSat);
      // Each call holds a copy of the graph, so they take turns.
      const answer = last.then(() =>
        hangup?.hasHappened === true ? { amountSat, peers: [] } : suggestions(node, amountSat),
      );
      last = answer.catch(() => {});
      return answer;
    },
  };
}

async function largestSat(node: ApiNode): Promise<Sat> {
  const feeratePerKw = await node.options.chain.feeratePerKw(FUNDING_TARGET_BLOCKS);
  return largestChannel(node, { feeratePerKw, needsChange: false, choice: undefined }).amountSat;
}

function checked({ options }: ApiNode, amountSat: Sat): Sat {
  const { minFundingSatoshis: minSat, maxFundingSatoshis: maxSat } = options.channelPolicy;
  if (amountSat >= minSat && amountSat <= maxSat) return amountSat;
  const message = `expected a channel of ${formatSat(minSat)} to ${formatSat(maxSat)}, got ${formatSat(amountSat)}`;
  throw new ApiError('invalid', 'invalid_amount', message, {
    hint: `this node sets the limit by channel.${amountSat < minSat ? 'min' : 'max'}_funding_sat`,
  });
}

async function suggestions(node: ApiNode, amountSat: Sat): Promise<Output<'suggest'>> {
  const { options, graph, gossip, tasks } = node;
  const steps = surveyPeers(graph, {
    self: node.nodeId,
    amountSat,
    balancesMsat: balancesOf(node),
    anchors: verifiesChannels(options.chain) ? undefined : anchorsOf(node),
    isEligible: (nodeId) => isEligible(node, nodeId, amountSat),
  });
  const survey = await inSlices(steps, options.schedule, tasks.signal);
  const untilMs = options.clock.now() + LOOKUPS_MS;
  const chosen = await choosePeers(survey, (nodeId) => isReachable(node, nodeId, untilMs), options.schedule);
  if (chosen.length === 0) return { amountSat, peers: [], advice: whyNone(node, amountSat, survey.candidates.length) };
  return {
    amountSat,
    peers: chosen.map((peer) => {
      const alias = aliasOf(node, peer.nodeId);
      return { nodeId: peer.nodeId, ...(alias !== undefined && { alias }), reason: reasonOf(peer) };
    }),
    ...(gossip.progress.progress && { advice: LOADING }),
  };
}

/** A channel that is still opening counts, so that the next call suggests its complement. */
function balancesOf({ channels }: ApiNode): Map<NodeId, Msat> {
  const balancesMsat = new Map<NodeId, Msat>();
  for (const { data, htlcs, lifecycle } of channels.all()) {
    if (lifecycle !== 'normal' && !isPendingOpen(lifecycle)) continue;
    const nodeId = hexOf(data.remoteNodeId);
    const { localMsat } = balancesExcludingHtlcs(data, htlcs);
    balancesMsat.set(nodeId, (balancesMsat.get(nodeId) ?? 0n) + localMsat);
  }
  return balancesMsat;
}

/** Anybody can connect to this node, or send its owner a link, so a connection alone makes no anchor. */
function anchorsOf({ peers, graph, isKept, chosenPeers, discovery }: ApiNode): Set<NodeId> {
  const known = peers.list().filter(({ nodeId }) => graph.hasNode(nodeId));
  const trusted = known.filter(({ nodeId }) => isKept(nodeId) || chosenPeers.has(nodeId));
  const anchors = trusted.length > 0 ? trusted : known.filter(({ nodeId }) => discovery?.has(nodeId) === true);
  return new Set(anchors.map(({ nodeId }) => nodeId));
}

function isEligible({ peers, gossip }: ApiNode, nodeId: NodeId, amountSat: Sat): boolean {
  const features = peers.isUp(nodeId) ? peers.features(nodeId) : knownNode(gossip.store, nodeId)?.message.features;
  if (features === undefined || peers.isApart(nodeId) || !hasFeature(features, 'option_anchors')) return false;
  return amountSat < LARGE_CHANNEL_SATOSHIS || hasFeature(features, 'option_support_large_channel');
}

async function isReachable({ peers, options }: ApiNode, nodeId: NodeId, untilMs: number): Promise<boolean> {
  if (peers.isUp(nodeId)) return true;
  const { clock, network } = options;
  const late = Promise.withResolvers<boolean>();
  const cancel = clock.setTimer(Math.max(untilMs - clock.now(), LATE_LOOKUP_MS), () => late.resolve(false));
  return Promise.race([network.canDial(nodeId), late.promise]).finally(cancel);
}

function reasonOf({ share, numChannels, feePpm }: Suggestion): string {
  const percent = share < 0.01 ? 'under 1' : Math.round(100 * share);
  return `best route to ${percent} % of the network; ${counted(numChannels, 'channel')}, median fee ${feePpm} ppm`;
}

function whyNone(node: ApiNode, amountSat: Sat, numCandidates: number): string {
  const { graph, gossip, options } = node;
  const connect = 'Connect to a node that has public channels: `runnel connect <node id>@<host>:<port>`.';
  const open = `open a channel with a node that you know: \`runnel open <node id> ${amountSat}\`.`;
  if (gossip.progress.isLoading) return LOADING;
  if (graph.channelCount === 0) return `The graph is empty. ${connect} If the mesh has no channels yet, ${open}`;
  if (!verifiesChannels(options.chain) && anchorsOf(node).size === 0)
    return `A light node relies on its peers to judge the graph, and none of them is in it. ${connect}`;
  if (numCandidates > 0) return `Each suitable node is offline, has no address, or needs Tor. ${connect}`;
  return (
    `No node of the graph suits a channel of ${formatSat(amountSat)}, apart from any that you have a channel with. ` +
    `Try another amount, or ${open}`
  );
}
