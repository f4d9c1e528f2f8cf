/** Starts a mesh in a small graph, in which alice has a channel to the hub. */
import { expect } from 'vitest';
import type { MeshOptions } from '../../../src/devnet/testing/testing.ts';
import { meshFor } from '../mesh/test-meshes.ts';
import { CALM, described, fileWith, TOWN, type Link } from './described.ts';
import { nodeNamed } from './graph.ts';

export const [HUB, AMOUNT] = [nodeNamed('hub'), 100_000_000n];

export async function town(options: MeshOptions = {}, links: readonly Link[] = TOWN) {
  const graph = fileWith(described(links));
  const mesh = await meshFor({ seed: 1, model: CALM, channels: [['alice', HUB, 5_000_000n]], ...options, graph });
  const [alice, { network }] = [mesh.node('alice'), mesh];
  const pay = async (payee = 'shop', amountMsat = AMOUNT) =>
    alice.pay({ invoice: (await network.node(payee).invoice({ amountMsat })).invoice });
  /** Begins a payment, and lets it run into whatever holds it. */
  const begin = async (amountMsat = AMOUNT) => {
    const paying = pay('shop', amountMsat).catch(() => undefined);
    await mesh.wait(2_000);
    return { paying, paymentHash: (await alice.payments()).payments[0]!.paymentHash };
  };
  const isSound = async () => {
    await mesh.settle();
    expect(await mesh.faults()).toEqual([]);
  };
  const channelOf = async (name = 'alice') => (await mesh.node(name).channels()).channels[0]!;
  return { mesh, graph, alice, network, pay, begin, isSound, channelOf };
}

export const codesOf = ({ attempts }: { attempts: { status: string; failure?: { code: string } | undefined }[] }) =>
  attempts.map(({ status, failure }) => failure?.code ?? status);
