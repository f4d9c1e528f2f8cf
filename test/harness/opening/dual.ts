/** Two whole nodes that offer dual funding. */
import type { Transaction } from 'bitcoinjs-lib';
import { signingOf } from '../../../machines/channel/splice/transaction.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { NodeOptions } from '../../../src/features/all/node.ts';
import { signedSplice } from '../../../src/lightning/channels/splicing/splice-wire.ts';
import { apiOfNode } from '../api/api-of.ts';
import { channelOf, quiet } from '../endings/endings.ts';

export interface DualPair {
  readonly mesh: Mesh;
  readonly opener: MeshNode;
  readonly accepter: MeshNode;
}

export async function restartWith(mesh: Mesh, node: MeshNode, options: Partial<NodeOptions>): Promise<void> {
  node.crash();
  node.options = options;
  node.start();
  await quiet(mesh);
}

/** The accepter adds so much to the opener's channels. Without an amount it has no rule. */
export async function dualPair(seed: string, contributionSat?: bigint, entry?: 'any'): Promise<DualPair> {
  const policyOf = () => ({ toSelfDelay: 10, minimumDepth: 3, irrevocableDepth: 100 });
  const mesh = await Mesh.create({ seed, nodes: ['opener', 'accepter'], policyOf });
  const [opener, accepter] = mesh.nodes as [MeshNode, MeshNode];
  const amountsSat = new Map(contributionSat === undefined ? [] : [[entry ?? opener.nodeId, contributionSat]]);
  await restartWith(mesh, opener, { dualFunding: true });
  await restartWith(mesh, accepter, { dualFunding: true, contributions: { amountsSat } });
  await mesh.outcome(mesh.connect(opener, accepter));
  return { mesh, opener, accepter };
}

/** Opens as `runnel open` does. */
export async function openDual({ mesh, opener, accepter }: DualPair, amountSat = 1_000_000n, more = {}) {
  const request = { nodeId: accepter.nodeId, amountSat, feeratePerKw: 1_000, private: true, ...more };
  const opened = await mesh.outcome(apiOfNode(opener.node).open(request));
  await quiet(mesh);
  return opened;
}

/** Returns the attempts that both sides have signed, as the node could give them to a miner. */
export function attemptsAt(node: MeshNode, peer: MeshNode): Transaction[] {
  const { data, keys } = channelOf(node, peer);
  return (data.openingAttempts ?? []).flatMap((each) =>
    each.remoteSignatures ? signedSplice(signingOf(data, each), keys) : [],
  );
}

export const reservedAt = ({ node }: MeshNode): number =>
  node.wallet.listUnspent().filter(({ reserved }) => reserved).length;
