/** Two whole nodes with a channel of zero-fee commitments, and what must hold when it has ended. */
import { onTestFinished } from 'vitest';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import { apiOfNode } from '../api/api-of.ts';
import { Holder } from '../crashes/flows.ts';
import { faultsAtTheEnd, toTheEnd, trialOf, type Trial } from '../mesh/adversity.ts';
import { openBetween } from './endings.ts';

export async function zeroFeePair(seed: string, options: Partial<MeshOptions> = {}): Promise<Trial> {
  const policyOf = () => ({ toSelfDelay: 6 });
  const mesh = await Mesh.create({ seed, nodes: ['opener', 'accepter'], zeroFee: true, policyOf, ...options });
  onTestFinished(() => mesh.end());
  const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
  await openBetween(mesh, opener, accepter, 1_000_000n, 400_000_000n);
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
