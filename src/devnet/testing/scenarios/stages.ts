/** Starts the mesh of one run, in this process or as processes. */
import { ApiError } from '../../../api/errors.ts';
import { seedFromMnemonic } from '../../../bitcoin/keys/mnemonic.ts';
import { nodeApi, type Node } from '../../../features/all/node.ts';
import type { MeshHost } from '../in-process/host.ts';
import { startInProcess } from '../in-process/mesh.ts';
import { MeshError } from '../mesh-error.ts';
import { START_MS } from '../simulated/chain.ts';
import type { MeshNode } from '../simulated/node.ts';
import { MeshSigner } from '../simulated/validating-signer.ts';
import type { Plan } from './plan.ts';
import type { Scenario } from './scenario.ts';
import type { Stage, StepApi } from './step.ts';

export interface RunningStage extends Stage {
  /** Undefined on processes. */
  readonly host?: MeshHost;
  nowMs(): number;
  tell(line: string): void;
}

/** Many checkpoints are made, each of which must follow from the journal before it. */
const JOURNAL_LIMITS = { checkpointEntries: 12, keepEntries: 0 };

export async function stageInProcess({ finalityBlocks, signers }: Scenario, plan: Plan): Promise<RunningStage> {
  const adjust = ({ channelPolicy, ...options }: MeshNode['options']): MeshNode['options'] => ({
    ...options,
    journalLimits: JOURNAL_LIMITS,
    ...(channelPolicy && {
      channelPolicy: {
        ...channelPolicy,
        irrevocableDepth: finalityBlocks,
        reasonableDepth: Math.min(channelPolicy.reasonableDepth, finalityBlocks - 1),
      },
    }),
  });
  const started: MeshSigner[] = [];
  const { mesh, host } = await startInProcess(plan.topology, {
    seed: `scenario ${plan.seed}`,
    date: START_MS,
    simulation: { minDelayMs: 1, maxDelayMs: plan.maxDelayMs, isStrict: true },
    adjust,
    prepare(simulation, node, words) {
      if (signers.includes(node.name)) started.push(MeshSigner.of(simulation, node, {}, seedFromMnemonic(words)));
    },
  });
  // A signer that lagged from the start would sign a funding transaction after the blocks that are to confirm it.
  for (const signer of started) signer.differ(host.simulation.random.fork(`${signer.name} differs`));
  const apis = new WeakMap<Node, StepApi>();
  const api = (name: string): StepApi => {
    const simulated = host.simulated(name);
    if (!simulated.isUp || !simulated.isReady) throw new ApiError('unavailable', 'node_down', `${name} is not up`);
    const known = apis.get(simulated.node) ?? nodeApi(simulated.node);
    apis.set(simulated.node, known);
    return known;
  };
  return {
    mesh,
    host,
    api,
    async start(name) {
      host.simulated(name).validatingSigner?.start();
      host.simulated(name).start();
    },
    connect: async (name, peer) => void (await api(name).connect({ nodeId: mesh.node(peer).nodeId })),
    simulated: (name) => host.simulated(name),
    nowMs: () => host.simulation.clock.now(),
    tell: (line) => host.simulation.trace(() => line),
  };
}

export async function stageOnProcesses({ topology, seed }: Plan): Promise<RunningStage> {
  const { processMesh } = await import('../processes/mesh.ts');
  const { ProcessHost } = await import('../processes/host.ts');
  const host = await ProcessHost.start(topology, { seed: `scenario ${seed}`, chain: 'embedded' });
  const mesh = await processMesh(host).catch(async (error: unknown) => {
    await host.stop();
    throw error;
  });
  const daemon = (name: string) => host.cluster.nodes.find((each) => each.name === name);
  return {
    mesh,
    api: (name) => mesh.node(name),
    async start(name) {
      if (daemon(name)?.state !== 'up') await mesh.restart(name);
    },
    connect: async (name, peer) =>
      void (await mesh.node(name).connect({ nodeId: mesh.node(peer).nodeId, address: daemon(peer)?.address })),
    simulated() {
      throw new MeshError('needs_one_process', 'this step looks inside a node: give its kind needsOneProcess');
    },
    nowMs: () => Date.now(),
    tell: (line) => host.tell(line),
  };
}
