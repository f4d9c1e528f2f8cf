/** Says which stand-ins are offline, how long each takes, and which HTLCs they hold. */
import { Seeded } from '../testing/seeded.ts';
import type { KeyedGraph } from './keyed-graph.ts';
import type { Conditions, Model } from './model.ts';

/** What a test has set, by the index of the node or channel. */
export interface Overrides {
  readonly nodes: Record<number, Conditions>;
  readonly channels: Record<number, Conditions>;
}

const around = (median: number, random: Seeded): number => median * 5 ** (2 * random.next() - 1);

export interface NetworkConditions {
  isOffline(node: number): boolean;
  /** Whether an HTLC cannot cross the edge, because the channel or the node at its far end is offline. */
  isCut(edge: number): boolean;
  /** Returns how long an HTLC takes to reach a node. Its resolution takes as long on the way back. */
  latencyMs(node: number, edge: number | undefined): number;
  /** Returns for how long a node holds the HTLC with this serial number, or undefined if it does not hold it. */
  heldMs(node: number, edge: number | undefined, serial: number): number | undefined;
}

/** Each value follows from the seed and the id in the file. `isGatewayDown` is undefined for a node without a gateway. */
export function networkConditions(
  keyed: KeyedGraph,
  model: Model,
  { nodes, channels }: Overrides,
  isGatewayDown: (node: number) => boolean | undefined,
): NetworkConditions {
  const randomOf = (purpose: string, node: number): Seeded =>
    new Seeded(`${keyed.seed} ${purpose} ${keyed.fileId(node)}`);
  const given = (key: Exclude<keyof Conditions, 'offline'>, node: number, edge = -1): number | undefined =>
    channels[edge >> 1]?.[key] ?? nodes[node]?.[key];
  const isOffline = (node: number): boolean =>
    isGatewayDown(node) ?? nodes[node]?.offline ?? randomOf('offline', node).next() < model.offlineShare;
  return {
    isOffline,
    isCut: (edge) => channels[edge >> 1]?.offline === true || isOffline(keyed.source(edge ^ 1)),
    latencyMs: (node, edge) =>
      Math.round(given('latencyMs', node, edge) ?? around(model.latencyMs, randomOf('latency', node))),
    heldMs(node, edge, serial) {
      const [random, seconds] = [new Seeded(`${keyed.seed} htlc ${serial}`), given('heldSeconds', node, edge)];
      // A test that sets only the time means every HTLC.
      const share = given('heldShare', node, edge) ?? (seconds === undefined ? model.heldShare : 1);
      return random.next() < share ? Math.round(1_000 * (seconds ?? around(model.heldSeconds, random))) : undefined;
    },
  };
}
