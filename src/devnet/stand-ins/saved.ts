/** Starts a network of stand-ins from its graph: anew, or as a saved mesh or a kept cluster has left it. */
import { z } from 'zod';
import { MeshError } from '../testing/mesh-error.ts';
import { checked, type Topology } from '../topology/topology.ts';
import { withGateways } from './gateway-nodes.ts';
import { KeyedGraph } from './keyed-graph.ts';
import { mainnetChannels } from './mainnet/mainnet.ts';
import { modelSchema, type Model, type ModelInput } from './model.ts';

/** The graph is too large to be saved, so its fingerprint stands for it. */
export const savedNetworkSchema = z.object({
  version: z.literal(1),
  seed: z.string(),
  model: modelSchema,
  fingerprint: z.string(),
  state: z.string(),
});
export type SavedNetwork = z.output<typeof savedNetworkSchema>;

export interface NetworkPlan {
  readonly keyed: KeyedGraph;
  readonly model: Model;
  readonly saved?: SavedNetwork | undefined;
  readonly withGateways: (topology: Topology) => Topology;
}

export interface NetworkOrigin {
  readonly graph: string | undefined;
  readonly seed: string;
  readonly model: ModelInput | undefined;
  /** Present if the mesh has run before. `saved` is undefined if it had no graph. */
  readonly earlier?: { readonly path: string; readonly saved: unknown } | undefined;
}

/** Throws `InputError`, `TopologyError` or `MeshError`. */
export async function planNetwork({ graph, seed, model, earlier }: NetworkOrigin): Promise<NetworkPlan> {
  const refuse = (message: string): never => {
    throw new MeshError('invalid_options', message);
  };
  const saved = earlier?.saved === undefined ? undefined : checked(savedNetworkSchema, earlier.saved as SavedNetwork);
  if (graph === undefined) {
    if (saved !== undefined)
      refuse(`${earlier?.path} has the stand-ins of a graph, but not the graph: give it again (--graph)`);
    return refuse('a model describes the stand-ins of a graph: give a graph as well');
  }
  if (earlier !== undefined && saved === undefined)
    refuse(`${earlier.path} began without a graph: leave the graph out`);
  const chosen = model === undefined && saved !== undefined ? saved.model : checked(modelSchema, model ?? {});
  if (saved !== undefined && chosen.balances !== saved.model.balances)
    refuse(`${earlier?.path} has its balances already: expected balances: ${saved.model.balances}`);
  const keyed = new KeyedGraph(saved?.seed ?? seed);
  if (graph === 'mainnet') for (const channel of mainnetChannels()) keyed.addChannel(channel);
  else await (await import('./files/read-graph.ts')).readGraph(graph, keyed);
  if (saved !== undefined && saved.fingerprint !== keyed.fingerprint())
    refuse(`${earlier?.path} began with another graph than ${graph}: give the same file as then`);
  return { keyed, model: chosen, saved, withGateways: (topology) => withGateways(keyed, topology) };
}
