import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import type { Sat } from '../../../../protocols/units.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { ChainControl } from '../../cluster/chain/chain-control.ts';
import { chainRulesSchema } from '../../cluster/chain/inputs.ts';
import { Miner } from '../../cluster/chain/miner.ts';
import { linkStateSchema } from '../../link-shaping/plan.ts';
import { addChannel } from '../../topology/add-channel.ts';
import { channelsBetween, channelsOfLeaver, closeChannels } from '../../topology/close-channels.ts';
import { asJoining, assertJoinable, equip, meetPeers } from '../../topology/newcomers.ts';
import { openChannel, type Party } from '../../topology/open.ts';
import { oneAtATime, type Site } from '../../topology/site.ts';
import { surveyTopology } from '../../topology/survey.ts';
import type { Topology, TopologyChannel, TopologyNode } from '../../topology/topology.ts';
import { chainCommands, type ChainCommands } from '../chain-commands.ts';
import { holdCommands } from '../hold-commands.ts';
import { linkCommands, type LinkCommands } from '../link-commands.ts';
import { assertDuration, MeshError, unknownSnapshot } from '../mesh-error.ts';
import type { MeshImage } from '../mesh-image.ts';
import { minerAddress } from '../simulated/chain.ts';
import { faultsOf } from '../simulated/invariants.ts';
import { COIN_SAT, COINS_PER_NODE, type Mesh } from '../simulated/mesh.ts';
import type { Snapshot, SnapshotCommands, TestMesh } from '../test-mesh.ts';
import type { TopologyCommands } from '../topology-commands.ts';
import { topologyMethods, type TopologyChanges } from '../topology-methods.ts';
import { MeshHost, type HostOptions } from './host.ts';
import { dualFundingOptions } from './node-options.ts';
import { platform } from './platform.ts';
import { spreadGossip, waitForEnabling } from './spread-gossip.ts';

/** Starts a mesh in this process, from a topology or from an image. The host gives access to the simulation beneath. */
export async function startInProcess(
  origin: Topology | MeshImage,
  options: HostOptions,
): Promise<{ readonly mesh: TestMesh; readonly host: MeshHost }> {
  await platform.load();
  const host = new MeshHost(options);
  try {
    const mesh = inProcessMesh(host);
    if ('chain' in origin) {
      await host.restore(origin);
      // Nodes renew their announcements if the file is old.
      await spreadGossip(host);
    } else {
      const site = siteOf(host);
      const { nodes, channels } = asJoining(site, origin);
      await host.add(...nodes);
      await meetPeers(
        site,
        nodes.filter(({ standsFor }) => standsFor !== undefined),
      );
      await openChannels(
        host,
        channels.filter(({ contributionSat }) => contributionSat === undefined),
        nodes,
      );
      for (const channel of channels) if (channel.contributionSat !== undefined) await addChannel(site, channel);
      await equip(site, nodes);
    }
    return { mesh, host };
  } catch (error) {
    await host.stop();
    throw error;
  }
}

function inProcessMesh(host: MeshHost): TestMesh {
  const chain = inProcessChain(host);
  return {
    ...chain.commands,
    ...snapshotCommands(host),
    ...inProcessLinks(host),
    ...topologyCommands(host),
    ...holdCommands((name) => host.node(name)),

    seed: host.seed,
    get nodes() {
      return host.nodes;
    },
    node: (name) => host.node(name),
    async kill(node) {
      host.simulated(node).crash();
      await host.quiet();
    },
    async shutDown(node) {
      await host.simulation.outcome(host.simulated(node).stop());
      await host.quiet();
    },
    async restart(node) {
      host.simulated(node).crash();
      await host.start([host.simulated(node)]);
    },
    async wait(durationMs) {
      assertDuration(durationMs);
      const { clock } = host.simulation;
      await clock.run({ untilMs: clock.now() + durationMs });
    },
    async settle() {
      await chain.mend();
      await host.simulation.settle(chain.lowerFees);
      await chain.mend();
      await host.quiet();
      await waitForEnabling(host);
    },
    faults: async () => faultsOf(host.simulation, host.standIns?.accounts),
    story: () => host.story(),
    stop: () => host.stop(),
  };
}

/** Gives a mesh in this process its commands for links. */
function inProcessLinks(host: MeshHost): LinkCommands {
  host.keep('links', linkStateSchema, {
    save: () => host.simulation.links.state,
    restore: (state) => host.simulation.links.restore(state),
  });
  return linkCommands({
    nameOf: (node) => host.node(node).name,
    list() {
      const names = host.nodes.map(({ name }) => name);
      return host.simulation.links.list().filter(({ a, b }) => names.includes(a) && names.includes(b));
    },
    async change(edit) {
      const { links } = host.simulation;
      const before = links.list();
      edit(links);
      await Promise.all(links.mendedSince(before).map(({ a, b }) => reconnect(host.simulation, a, b)));
      await host.quiet();
    },
  });
}

/** Spares two nodes with a channel the wait for their next attempt. If this one fails, they go on trying. */
async function reconnect(simulation: Mesh, ...names: readonly [string, string]): Promise<void> {
  const [a, b] = [simulation.named(names[0]), simulation.named(names[1])];
  if (!a.isUp || !b.isUp || !a.node.peers.isWanted(b.nodeId)) return;
  await simulation.outcome(a.whileUp(simulation.connect(a, b).catch(() => {})));
}

function snapshotCommands(host: MeshHost): SnapshotCommands {
  /** An image is freed with its snapshot. */
  const images = new WeakMap<Snapshot, MeshImage>();
  let count = 0;
  let last: Promise<unknown> = Promise.resolve();
  /** Each command replaces the simulation, so the next one must wait for it. */
  const inOrder = <Result>(command: () => Promise<Result>): Promise<Result> => {
    const result = last.then(command);
    last = result.catch(() => {});
    return result;
  };
  /** The mesh goes on from the image, so that it goes on now exactly as it will after each revert. */
  const takeImage = async (): Promise<MeshImage> => {
    const image = await host.halt();
    await host.restore(image);
    return image;
  };
  return {
    async snapshot() {
      const snapshot = { id: String((count += 1)) };
      images.set(snapshot, await inOrder(takeImage));
      return snapshot;
    },
    async revert(snapshot) {
      const image = images.get(snapshot);
      if (image === undefined) throw unknownSnapshot();
      await inOrder(() => host.restore(image));
    },
    save: async (path) => platform.writeMeshFile(path, await inOrder(takeImage)),
  };
}

// Gives a mesh in one process the commands for chain and time.

/** A shorter timer would count as work, and the mesh would never be quiet. */
const MEMPOOL_POLL_MS = 1_000;

interface InProcessChain {
  readonly commands: ChainCommands;
  /** Ends a fee spike, and lets withheld transactions into blocks. */
  mend(): Promise<void>;
  /** Makes the chain estimate the lowest feerate, until `mend`. */
  lowerFees(): Promise<void>;
}

function inProcessChain(host: MeshHost): InProcessChain {
  // A revert replaces chain and clock, so they are looked up for each call.
  const rpc: ChainRpc = { call: async (method, params) => host.simulation.chain.rpc.call(method, params) };
  const chain = { kind: 'embedded' as const, rpc, miner: new Miner(rpc, minerAddress), warpedSeconds: 0 };
  const control: ChainControl = new ChainControl({
    chain,
    clock: {
      now: () => host.simulation.clock.now(),
      setTimer: (delayMs, callback) => host.simulation.clock.setTimer(delayMs, callback),
    },
    pollMs: MEMPOOL_POLL_MS,
    addressOf: async (name) => (await host.node(name).newaddress()).address,
    async warp(seconds) {
      chain.warpedSeconds += seconds;
      const image = await host.halt();
      await host.restore({ ...image, timeMs: image.timeMs + 1_000 * seconds });
    },
    onError: (error) => host.simulation.world.problem(`automatic mining failed: ${String(error)}`),
  });
  host.keep('chain', chainRulesSchema, {
    save: () => control.rules,
    restore(rules) {
      chain.warpedSeconds = rules.warpedSeconds;
      void control.restore(rules);
    },
  });
  const commands = chainCommands({
    control,
    tell: (line) => host.simulation.trace(() => line),
    assertNode: (name) => void host.node(name),
    async run(work) {
      const result = await work();
      await host.simulation.everybodySees();
      await host.quiet();
      return result;
    },
  });
  return { commands, mend: () => control.mend(), lowerFees: () => control.fees({ estimate: FLOOR_FEERATE_PER_KW }) };
}

// Changes the nodes and channels of a mesh in one process.

/** A change waits this much virtual time for the nodes, in such steps. */
const [PATIENCE_MS, STEP_MS] = [60_000, 250];

function topologyCommands(host: MeshHost): TopologyCommands {
  const site = siteOf(host);
  const inTurn = oneAtATime();
  const add = async (added: Topology): Promise<void> => {
    const { nodes, channels } = asJoining(site, added);
    for (const node of nodes) {
      assertJoinable(site, node);
      await host.add(node);
      await openChannels(host, [], [node]);
      await equip(site, [node]);
    }
    for (const channel of channels) await addChannel(site, channel);
  };
  const changes: TopologyChanges = {
    addNode: (node) => inTurn(() => add({ nodes: [node], channels: [] })),
    removeNode: (name) =>
      inTurn(async () => {
        await closeChannels(site, await channelsOfLeaver(site, name));
        await host.remove(name);
      }),
    addChannel: (channel) => inTurn(() => add({ nodes: [], channels: [channel] })),
    removeChannel: (a, b) => inTurn(async () => closeChannels(site, await channelsBetween(site, a, b))),
    survey: () => inTurn(() => surveyTopology(site)),
  };
  return topologyMethods(
    changes,
    (node) => host.node(node),
    (line) => host.simulation.trace(() => line),
  );
}

export function siteOf(host: MeshHost): Site {
  return {
    members: () =>
      host.nodes.map((client) => {
        const { name, nodeId: id } = client;
        const settings = host.settings(name);
        return { name, id, client, settings, standsFor: settings.standsFor, isUp: host.simulated(name).isReady };
      }),
    withGateways: host.standIns?.withGateways,
    connect: async (from, to) => void (await from.client.connect({ nodeId: to.id })),
    async restart(name, added) {
      const node = host.simulated(name);
      await host.simulation.outcome(node.stop());
      node.options = { ...node.options, ...dualFundingOptions(host.settings(name), added) };
      await host.start([node]);
    },
    fund: async ({ name }, amountSat) => void host.simulation.chain.fund([coinFor(host, name, amountSat)]),
    async mine(blocks) {
      await host.simulation.mine(blocks);
      await spreadGossip(host);
    },
    async until(what, missing) {
      for (let waitedMs = 0; ; waitedMs += STEP_MS) {
        const lack = await missing();
        if (lack === undefined) return;
        if (waitedMs >= PATIENCE_MS) throw new MeshError('timeout', `timed out waiting until ${what}: ${lack}`);
        await host.simulation.runFor(STEP_MS);
        await spreadGossip(host);
      }
    },
  };
}

/** BOLT 7, "The announcement_signatures Message": channels are announced from six confirmations on. */
const ANNOUNCEMENT_DEPTH = 6;
/** A channel's coin has this much more than its capacity, for the fee of the funding. */
const FEES_SAT = 100_000n;

/**
 * Funds and opens channels, and resolves once every node that can hear of them has. The wallets of `newcomers` get coins
 * for a test to spend, unless they are to start empty.
 */
async function openChannels(
  host: MeshHost,
  channels: readonly TopologyChannel[],
  newcomers: readonly TopologyNode[] = [],
): Promise<void> {
  const { simulation } = host;
  const coins = [
    ...newcomers
      .filter(({ empty }) => empty !== true)
      .flatMap(({ name }) => Array.from({ length: COINS_PER_NODE }, () => coinFor(host, name, COIN_SAT))),
    ...channels.map(({ from, capacitySat }) => coinFor(host, from, capacitySat + FEES_SAT)),
  ];
  if (coins.length > 0) simulation.chain.fund(coins);
  await simulation.everybodySees();
  if (channels.length === 0) return host.quiet();
  for (const channel of channels) await open(host, channel);
  const depths = channels.map(({ to }) => host.simulated(to).node.options.channelPolicy.minimumDepth);
  await simulation.mine(Math.max(ANNOUNCEMENT_DEPTH, ...depths));
  await spreadGossip(host);
}

/** Returns a payment to a new address of a node, for the chain's faucet. */
function coinFor(host: MeshHost, name: string, amountSat: Sat) {
  return { script: host.simulated(name).node.wallet.newAddress().script, amountSat };
}

async function open(host: MeshHost, channel: TopologyChannel) {
  const { from, to } = channel;
  const party = (name: string): Party => ({ name, id: host.node(name).nodeId, client: host.node(name) });
  try {
    await host.node(from).connect({ nodeId: host.node(to).nodeId });
    await openChannel(party(from), party(to), channel);
  } catch (cause) {
    throw new MeshError('channel_refused', (cause as Error).message, { from, to }, { cause });
  }
}
