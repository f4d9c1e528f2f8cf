/** Reads a payment's sequence off a simulated mesh, as a cluster's dashboard does. */
import { hexOf } from '../../../protocols/hex.ts';
import type { Sequence } from '../../../src/api/sequence/sequence.ts';
import type { Trace } from '../../../src/api/sequence/trace.ts';
import { auditLines } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { usable } from '../endings/endings.ts';

export const CAPACITY_MSAT = 1_000_000_000n;

/** Opens a channel with half on either side for each pair. */
export async function meshOf(seed: string, pairs: readonly (readonly [string, string])[]): Promise<Mesh> {
  const mesh = await Mesh.create({ seed, nodes: [...new Set(pairs.flat())], policyOf: () => ({ toSelfDelay: 6 }) });
  for (const [a, b] of pairs) {
    await mesh.outcome(mesh.openChannel(mesh.named(a), mesh.named(b), 1_000_000n, { pushMsat: CAPACITY_MSAT / 2n }));
    await mesh.until('the funding is broadcast', () => mesh.chain.hasUnconfirmed);
    await mesh.mine(1);
  }
  await mesh.mine(6);
  await usable(mesh);
  await mesh.runFor(120_000);
  return mesh;
}

export const lineOfThree = (seed: string): Promise<Mesh> =>
  meshOf(seed, [
    ['alice', 'bob'],
    ['bob', 'carol'],
  ]);

/** Lets more time pass than all messages of a payment take. */
export const rest = (mesh: Mesh): Promise<void> => mesh.runFor(5_000);

export async function tracesOf(nodes: readonly MeshNode[], hash: Uint8Array): Promise<Trace[]> {
  const answers = await Promise.all(nodes.map(({ node }) => nodeApi(node).sequence({ paymentHash: hexOf(hash) })));
  return answers.flatMap(({ traces }) => traces);
}

export const nameIn =
  (mesh: Mesh) =>
  (id: string): string =>
    mesh.nodes.find(({ nodeId }) => nodeId === id)!.name;

/** Writes each row as `alice update_add_htlc bob`. */
export const arrowsOf = (mesh: Mesh, { rows }: Sequence): string[] =>
  rows.map(({ step, peerId }) => `${nameIn(mesh)(step.actorId)} ${step.kind} ${nameIn(mesh)(peerId)}`);

/** Returns the audit file of a channel, with the gossip that the node still has of it. */
export function fileOf({ node: { channelStore: store, gossip, options } }: MeshNode, index: number): Uint8Array {
  const { data } = store.load(index)!;
  const id = data.shortChannelId!;
  const updates = ([0, 1] as const).flatMap((direction) => gossip.store.update(id, direction) ?? []);
  const announced = { announcement: gossip.store.announcement(id), updates };
  const lines = auditLines(store.journal(index, 0, 100_000), data, options.signer, announced);
  return new TextEncoder().encode(`${lines.join('\n')}\n`);
}

export function filesOf(node: MeshNode): Uint8Array[] {
  const store = node.node.channelStore;
  return [...store.indexes('ended'), ...store.indexes('live')].map((index) => fileOf(node, index));
}
