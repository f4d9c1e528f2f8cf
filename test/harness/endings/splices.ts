/** These helpers splice the channel of two whole nodes, and take out what either could give to a miner. */
import type { Transaction } from 'bitcoinjs-lib';
import { localCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { onEachFunding } from '../../../machines/channel/splice/funding-views.ts';
import { signingOf } from '../../../machines/channel/splice/transaction.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { signedCommitment } from '../../../src/lightning/channels/channel-wire.ts';
import { signedSplice } from '../../../src/lightning/channels/splicing/splice-wire.ts';
import type { SpliceOrder } from '../../../src/lightning/channels/splicing/splicer.ts';
import { channelOf, mine, quiet } from './endings.ts';

export const SPLICE_IN = { kind: 'in', amountSat: 200_000n, feeratePerKw: 1_000 } as const;
export const REPLACEMENT = { kind: 'replace', feeratePerKw: 2_000 } as const;

export const spliceOutTo = (script: Uint8Array, amountSat = 100_000n, feeratePerKw = 1_000): SpliceOrder => ({
  kind: 'out',
  output: { script, amountSat },
  feeratePerKw,
});

/** Returns the signed transaction once both nodes have it. */
export async function splice(mesh: Mesh, node: MeshNode, peer: MeshNode, order: SpliceOrder): Promise<Transaction> {
  const channel = channelOf(node, peer);
  const made = await mesh.outcome(node.node.splicer.splice(channel, order));
  await quiet(mesh);
  return signedSplice(signingOf(channel.data, made.splice), channel.keys);
}

/** Mines until both nodes have locked their pending splice. */
export async function lock(mesh: Mesh, node: MeshNode, peer: MeshNode): Promise<void> {
  const isPending = () => [channelOf(node, peer), channelOf(peer, node)].some(({ data }) => data.splices);
  for (let blocks = 0; isPending(); blocks++) {
    if (blocks === 10) throw new Error('the splice is not locked after 10 blocks');
    await mine(mesh);
  }
}

/** Returns the node's latest commitment on its locked funding, and then on each attempt. */
export function commitmentsOn(node: MeshNode, peer: MeshNode): Transaction[] {
  const { data, htlcs, keys } = channelOf(node, peer);
  return onEachFunding(negotiated(data)).map((channel) => {
    const request = localCommitment(channel, htlcs, (number) => keys.channel.perCommitmentPoint(number), 'latest');
    return signedCommitment(request, channel.localSignatures!.signature, keys, request.commitmentNumber);
  });
}
