/** Checks a mesh in one process after its last step, in states that are gone once it has come to rest. */
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { balanceFaults } from '../simulated/invariants/balances.ts';
import type { Mesh } from '../simulated/mesh.ts';
import type { MeshNode } from '../simulated/node.ts';
import { blocksToSkip, isVoid } from '../simulated/rest.ts';
import type { TestMesh } from '../test-mesh.ts';

const ROUND_MS = 5_000;
/** A node has worked through a block after this time, even if its chain backend was unreachable just before. */
const PATIENCE_MS = 60_000;
/** A transaction is this many blocks late at most: many blocks come at once, and a node acts only between them. */
const SLACK_BLOCKS = 50;

/** Returns the balances that stay wrong while no block comes. */
export async function lastingBalanceFaults(simulation: Mesh): Promise<string[]> {
  const faults = (): string[] => (simulation.nodes.every(({ isReady }) => isReady) ? balanceFaults(simulation) : []);
  if (faults().length === 0) return [];
  await simulation.runFor(PATIENCE_MS);
  return faults();
}

/** Mines until the nodes that run have ended their forced closes, and returns those that wait for a peer instead. */
export async function closeAlone(mesh: TestMesh, simulation: Mesh, finalityBlocks: number): Promise<string[]> {
  const closesOf = (node: MeshNode): LiveChannel[] => (node.isUp ? [...node.node.channels.all()].filter(isForced) : []);
  for (const node of simulation.nodes) node.spare();
  await simulation.runFor(ROUND_MS);
  if (simulation.nodes.every(({ isUp }) => isUp)) return [];
  // A node leaves a small output alone for as long as fees are high.
  await mesh.fees({ estimate: FLOOR_FEERATE_PER_KW });
  for (const { txid } of (await mesh.chain()).withheld) await mesh.withhold(txid, 0);
  const { chain } = simulation;
  const startHeight = chain.height;
  while (simulation.problems.length === 0) {
    // A node that was killed leaves a close without the peer to its owner, unless much is at stake.
    for (const each of simulation.nodes) if (each.isUp) each.node.unverifiedChannels.end('ownerCloses', closesOf(each));
    const closes = simulation.nodes.flatMap(closesOf);
    const dueHeight = Math.max(startHeight, ...closes.flatMap(lockHeights)) + finalityBlocks + SLACK_BLOCKS;
    if (closes.length === 0 || chain.height > dueHeight) break;
    await mesh.mine(chain.hasUnconfirmed ? 1 : blocksToSkip(closes, chain.height));
  }
  if (simulation.problems.length > 0) return [];
  return simulation.nodes.flatMap((node) =>
    closesOf(node).map(({ index }) => `${node.name}'s closed channel ${index} does not end without the peer`),
  );
}

/** Returns for each output of a closed channel the height from which no time lock holds it. */
const lockHeights = ({ data }: LiveChannel): number[] =>
  data.outputs.map(({ blockHeight, csvDelay, htlc }) => Math.max(blockHeight + csvDelay, htlc?.cltvExpiry ?? 0));

const isForced = ({ data, lifecycle }: LiveChannel): boolean =>
  data.ending !== undefined || (lifecycle === 'failed' && !isVoid(data, lifecycle));
