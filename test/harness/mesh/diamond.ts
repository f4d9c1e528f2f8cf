/** A mesh in which alice has two routes to dave: over bob, and over carol, who charges more. */
import type { TestNode } from '../../../src/devnet/testing/testing.ts';
import { createClient, type Output } from '../../../src/sdk/client/client.ts';
import { meshFor } from './test-meshes.ts';

const HALVED = { capacitySat: 1_000_000n, pushMsat: 500_000_000n };

export async function diamond() {
  const mesh = await meshFor({
    seed: 'diamond',
    channels: [
      { from: 'alice', to: 'bob', ...HALVED },
      { from: 'alice', to: 'carol', ...HALVED },
      { from: 'bob', to: 'dave', ...HALVED },
      { from: 'carol', to: 'dave', ...HALVED },
    ],
  });
  const { alice, bob, carol, dave } = mesh;
  await carol.setpolicy({ feeBaseMsat: 4_000n });
  await mesh.wait(120_000);
  const names = new Map([alice, bob, carol, dave].map(({ nodeId, name }) => [nodeId, name]));
  /** Returns the nodes of each part that has arrived. */
  const routesOf = ({ attempts }: Pick<Output<'payment'>, 'attempts'>): string[] =>
    attempts
      .filter(({ status }) => status === 'succeeded')
      .map(({ route }) => route.hops.map(({ nodeId }) => names.get(nodeId)).join(' '))
      .sort();
  return { mesh, alice, bob, carol, dave, routesOf };
}

export async function channelWith(node: TestNode, peer: TestNode) {
  const { channels } = await node.channels();
  return channels.find(({ nodeId }) => nodeId === peer.nodeId)!;
}

export const scidOf = async (node: TestNode, peer: TestNode): Promise<string> =>
  (await channelWith(node, peer)).shortChannelId!;

export async function payerWithBudget(node: TestNode, budgetSat: bigint) {
  const { token } = await node.createtoken({ can: ['pay', 'invoice', 'refund'], budgetSat });
  return createClient({ url: node.url, token });
}
