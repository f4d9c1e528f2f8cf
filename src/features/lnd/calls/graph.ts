/** The calls that show the graph. */
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { sumOf, type NodeId } from '../../../../protocols/units.ts';
import { mapped as mappedBy, mappedSlowly } from '../../../api/long-lists.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import type { Node } from '../../../node/node.ts';
import * as view from '../graph-view.ts';
import { whileAwaited } from '../long-work.ts';
import { unary, type Served } from '../method.ts';
import { failure, notFound } from '../status.ts';
import { channelAt } from './channels-views.ts';
import { routeCalls } from './graph-routes.ts';

const [ITEMS_PER_STEP, MAX_SEARCHES] = [4, 32];

const mapped: typeof mappedBy = (items, map) => mappedBy(items, map, ITEMS_PER_STEP);

function* allEdges(node: Node): Steps<{ edges: view.Edge[]; neighbours: Map<NodeId, NodeId[]> }> {
  const neighbours = new Map<NodeId, NodeId[]>([[node.nodeId, []]]);
  const link = (from: NodeId, to: NodeId): unknown => neighbours.get(from)?.push(to) ?? neighbours.set(from, [to]);
  const edges = yield* mapped(yield* view.idsOf(node), (id) => {
    const edge = view.edgeOf(node, id);
    if (edge === undefined) return undefined;
    link(edge.nodeId1, edge.nodeId2);
    link(edge.nodeId2, edge.nodeId1);
    return edge;
  });
  return { edges, neighbours };
}

/**
 * Returns the diameter of the part of the graph that has `hub`. Two nodes are never further apart than the sum of their
 * distances from the hub, so only the nodes far from it need a search. In an even graph these are nearly all nodes,
 * so the searches are limited, and the result may then be too low.
 */
export function* diameterOf(neighbours: ReadonlyMap<NodeId, readonly NodeId[]>, hub: NodeId): Steps<number> {
  function* distancesFrom(start: NodeId): Steps<[NodeId, number][]> {
    const distances = new Map([[start, 0]]);
    return yield* mapped(distances, (entry) => {
      for (const next of neighbours.get(entry[0]) ?? []) if (!distances.has(next)) distances.set(next, entry[1] + 1);
      return entry;
    });
  }
  let diameter = 0;
  for (const [nodeId, distance] of (yield* distancesFrom(hub)).slice(-MAX_SEARCHES).toReversed()) {
    if (2 * distance <= diameter) break;
    diameter = Math.max(diameter, (yield* distancesFrom(nodeId)).at(-1)?.[1] ?? 0);
  }
  return diameter;
}

/** Sorts node ids in groups with the same first digits, since sorting all of mainnet's takes too long for one step. */
function* sorted(nodeIds: Iterable<NodeId>): Steps<NodeId[]> {
  const groups = [...Map.groupBy(nodeIds, (nodeId) => nodeId.slice(0, 4))].sort(([a], [b]) => (a < b ? -1 : 1));
  return (yield* mappedBy(groups, ([, group]) => group.sort())).flat();
}

function edgeAt(node: Node, chanPoint: string): view.Edge | undefined {
  const [, txid, index] = /^([0-9a-f]{64}):(\d+)$/.exec(chanPoint.toLowerCase()) ?? [];
  if (txid === undefined) throw failure('outpoint should be of the form txid:index');
  const id = node.gossip.store.channelAt(txid, Number(index));
  if (id !== undefined) return view.edgeOf(node, id);
  const own = channelAt(node, `${txid}:${index}`);
  return own && view.isInGraph(own) ? view.ownEdge(node, own) : undefined;
}

export const graphCalls: readonly Served[] = [
  unary(Lightning.method.describeGraph, 'GET /v1/graph', 'info:read', {
    fields: ['includeUnannounced'],
    async run({ includeUnannounced }, call) {
      const { node } = call;
      const { edges, neighbours } = await whileAwaited(call, allEdges(node));
      const shown = edges.filter(({ isAnnounced }) => isAnnounced || includeUnannounced);
      const nodeSteps = mappedBy(await whileAwaited(call, sorted(neighbours.keys())), (nodeId) =>
        view.lndNodeOf(node, nodeId),
      );
      const edgeSteps = mapped(shown, (edge) => view.lndEdgeOf(node, edge));
      return { nodes: await whileAwaited(call, nodeSteps), edges: await whileAwaited(call, edgeSteps) };
    },
  }),
  unary(Lightning.method.getNodeInfo, 'GET /v1/graph/node/{pub_key}', 'info:read', {
    fields: ['pubKey', 'includeChannels'],
    async run({ pubKey, includeChannels }, call) {
      const { node } = call;
      if (pubKey.length !== 66) throw failure(`invalid vertex string length of ${pubKey.length}, want 66`);
      const nodeId = view.vertexOf(pubKey);
      const ids = await whileAwaited(call, view.idsOf(node, nodeId));
      const edges = await whileAwaited(
        call,
        mapped(ids, (id) => view.edgeOf(node, id)),
      );
      if (edges.length === 0 && nodeId !== node.nodeId) throw notFound('unable to find node');
      const shown = edges.filter(({ isAnnounced }) => isAnnounced && includeChannels);
      // The first use of a peer's stored update verifies its signature.
      const steps = mappedSlowly(
        shown,
        (edge) => view.lndEdgeOf(node, edge),
        ({ own }) => own !== undefined,
      );
      return {
        node: view.lndNodeOf(node, nodeId),
        numChannels: edges.length,
        totalCapacity: sumOf(edges.map(({ capacitySat }) => capacitySat)),
        channels: await whileAwaited(call, steps),
      };
    },
  }),
  unary(Lightning.method.getChanInfo, 'GET /v1/graph/edge/{chan_id}', 'info:read', {
    fields: ['chanId', 'chanPoint'],
    async run({ chanId, chanPoint }, { node }) {
      if (chanId === 0n && chanPoint === '') throw failure('specify either chan_id or chan_point');
      const edge = chanId === 0n ? edgeAt(node, chanPoint) : view.edgeOf(node, chanId);
      if (edge === undefined) throw notFound('edge not found');
      return view.lndEdgeOf(node, edge);
    },
  }),
  unary(Lightning.method.getNetworkInfo, 'GET /v1/graph/info', 'info:read', {
    async run(_, call) {
      const { edges, neighbours } = await whileAwaited(call, allEdges(call.node));
      const [hub, { length: maxOutDegree }] = [...neighbours].reduce((a, b) => (b[1].length > a[1].length ? b : a));
      const sizes = new BigUint64Array(
        await whileAwaited(
          call,
          mappedBy(edges, ({ capacitySat }) => capacitySat, 100),
        ),
      ).sort();
      const totalSat = sizes.reduce((sum, size) => sum + size, 0n);
      return {
        graphDiameter: await whileAwaited(call, diameterOf(neighbours, hub)),
        avgOutDegree: (2 * edges.length) / neighbours.size,
        maxOutDegree,
        numNodes: neighbours.size,
        numChannels: edges.length,
        totalNetworkCapacity: totalSat,
        avgChannelSize: Number(totalSat) / Math.max(1, edges.length),
        minChannelSize: sizes[0] ?? 0n,
        maxChannelSize: sizes.at(-1) ?? 0n,
        medianChannelSizeSat: ((sizes[(sizes.length - 1) >> 1] ?? 0n) + (sizes[sizes.length >> 1] ?? 0n)) / 2n,
      };
    },
  }),
  ...routeCalls,
];
