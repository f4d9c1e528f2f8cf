import { onTestFinished } from 'vitest';
import { hexOf } from '../../../protocols/hex.ts';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import type { SignerPolicy } from '../../../src/features/signer/rules.ts';
import { mineUntil, quiet, usable } from '../endings/endings.ts';
import { apiOf, paid } from '../offers/offer-mesh.ts';

/** Nobody has the key. */
export const STRANGER = 'bcrt1qqurswpc8qurswpc8qurswpc8qurswpc8dxm0gk';

/** alice → bob → carol, with 1,000,000 sat in each channel. Only bob has a signer, and has 400,000 sat with alice. */
export async function signerLine(policy: Partial<SignerPolicy> = {}, options: Partial<MeshOptions> = {}) {
  let signer!: MeshSigner;
  const all = { seed: 'signer', nodes: ['alice', 'bob', 'carol'], policyOf: () => ({ toSelfDelay: 12 }), ...options };
  const mesh = await Mesh.create(all, (made) => void (signer = MeshSigner.of(made, made.named('bob'), policy)));
  onTestFinished(() => mesh.end());
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 400_000_000n }));
  await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n));
  await quiet(mesh);
  await mesh.mine(6);
  await usable(mesh);
  await mesh.runFor(10_000);
  const pay = async (from: MeshNode, to: MeshNode, sat: bigint) => {
    const { invoice } = await apiOf(mesh, to).invoice({ amountMsat: sat * 1_000n, description: 'a test' });
    const payment = await paid(mesh, from, { invoice });
    await quiet(mesh);
    return payment;
  };
  const scripts = new Set(signer.ownerScripts().map(hexOf));
  const ownerSat = (): bigint =>
    mesh.chain.confirmed
      .flatMap(({ transaction }) => transaction.outs)
      .reduce((sum, { script, value }) => sum + (scripts.has(hexOf(script)) ? value : 0n), 0n);
  const swept = () =>
    mineUntil(mesh, 'the signer has no channel', () => [...signer.signer.context.channels.all()].length === 0);
  const alarms = async () => (await apiOf(mesh, bob).getinfo({})).alarms;
  return { mesh, alice, bob, carol, signer, pay, ownerSat, swept, alarms };
}
