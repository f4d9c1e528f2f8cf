/** Two whole nodes with a channel of zero-fee commitments, and what must hold when it has ended. */
import type { Transaction } from 'bitcoinjs-lib';
import { onTestFinished } from 'vitest';
import { SHARED_ANCHOR_SCRIPT } from '../../../machines/commitment/scripts.ts';
import { REPLACEABLE, unsignedTransaction } from '../../../src/bitcoin/wallet/transaction-builder.ts';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../api/api-of.ts';
import { Holder } from '../crashes/flows.ts';
import { faultsAtTheEnd, toTheEnd, trialOf, type Trial } from '../mesh/adversity.ts';
import { channelOf, openBetween, quiet, tell } from './endings.ts';
import { forceClose } from './forwarding-line.ts';
import { copyCommitment } from './revoked.ts';

export async function zeroFeePair(
  seed: string,
  options: Partial<MeshOptions> = {},
  pushMsat = 400_000_000n,
): Promise<Trial> {
  const policyOf = () => ({ toSelfDelay: 6 });
  const mesh = await Mesh.create({ seed, nodes: ['opener', 'accepter'], zeroFee: true, policyOf, ...options });
  onTestFinished(() => mesh.end());
  const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
  await openBetween(mesh, opener, accepter, 1_000_000n, pushMsat);
  return trialOf({ mesh, opener, accepter, openerHolds: new Holder(opener), accepterHolds: new Holder(accepter) });
}

/** Mines until the channel is over. No satoshi may be missing, the audits must agree, and the books must balance. */
export async function faultsAfterEnd(pair: Trial, expected?: RegExp): Promise<string[]> {
  const { mesh } = pair;
  await toTheEnd(pair);
  const faults = faultsAtTheEnd(pair, expected);
  for (const { name, node } of mesh.nodes) {
    const { isBalanced, remainderMsat } = await mesh.outcome(apiOfNode(node).books({}));
    if (!isBalanced) faults.push(`${name}'s books leave ${remainderMsat} msat`);
  }
  return faults;
}

export const lifecycleOf = (node: MeshNode, peer: MeshNode) => channelOf(node, peer).value.lifecycle;
export const isSpent = ({ opener, accepter }: Trial): boolean =>
  [opener, accepter].some((node) => node.isUp && [...node.node.channels.all()][0]?.data.fundingSpend !== undefined);

export async function closeByForce({ mesh, opener, accepter }: Trial, node: MeshNode): Promise<void> {
  await tell(mesh, node, node === opener ? accepter : opener, forceClose);
  await quiet(mesh);
}

/** The opener's node ends, and its commitment waits in the mempool with a large child that pays 1.2 sat/vB, or this fee. */
export async function pinOwnCommitment({ mesh, opener, accepter }: Trial, feeSat = 1_500n): Promise<Transaction> {
  const { commitment, anchor } = copyOf(opener, accepter);
  const { wallet } = opener.node;
  const coin = wallet.listUnspent()[0]!;
  const outputs = Array.from({ length: 28 }, () => ({
    script: wallet.payoutScript(),
    amountSat: (coin.amountSat - feeSat) / 28n,
  }));
  const inputs = [coin, { txid: commitment.getId(), outputIndex: anchor }];
  const child = unsignedTransaction(
    inputs.map((input) => ({ ...input, sequence: REPLACEABLE })),
    outputs,
    0,
  );
  child.version = 3;
  wallet.signInputs(child);
  await opener.node.options.chain.submitPackage([commitment, child]);
  opener.crash();
  await quiet(mesh);
  return child;
}

export function copyOf(node: MeshNode, peer: MeshNode) {
  const copy = copyCommitment(channelOf(node, peer), node.node.options.signer, () => undefined);
  const anchor = copy.commitment.outs.findIndex(({ script }) => script.length === SHARED_ANCHOR_SCRIPT.length);
  return { ...copy, anchor };
}
