import { onTestFinished } from 'vitest';
import { startInProcess } from '../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../src/devnet/testing/simulated/chain.ts';
import { startMesh, type MeshOptions, type TestNode } from '../../../src/devnet/testing/testing.ts';
import { topologyOf, type TopologyInput } from '../../../src/devnet/topology/topology.ts';

export const PAIR = [['alice', 'bob']] as const;
export const LINE = [...PAIR, ['bob', 'carol']] as const;

/** Starts a mesh that ends with the test. */
export async function meshFor<const Options extends MeshOptions>(options: Options) {
  const mesh = await startMesh(options);
  onTestFinished(() => mesh.stop());
  return mesh;
}

/** Starts a mesh on the fixed date, with access to its simulation. It ends with the test. */
export async function hostedMesh(seed: string, topology: TopologyInput) {
  const started = await startInProcess(topologyOf(topology), { seed, date: START_MS });
  onTestFinished(() => started.mesh.stop());
  return started;
}

/** Pays a new invoice, and returns how the payment ended. */
export async function pay(payer: TestNode, payee: TestNode, amountMsat = 250_000n): Promise<string> {
  const { invoice } = await payee.invoice({ amountMsat, description: 'coffee' });
  return (await payer.pay({ invoice })).status;
}
