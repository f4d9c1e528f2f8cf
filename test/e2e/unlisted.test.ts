import { expect, it, onTestFinished } from 'vitest';
import { startTestCluster } from '../harness/cluster/programs.ts';

it.for([
  { what: 'the address on which they listen', flags: [], isListed: true },
  { what: 'no address with --lightning-unlisted', flags: ['--lightning-unlisted'], isListed: false },
])('nodes announce $what', async ({ flags, isListed }) => {
  const cluster = await startTestCluster(2, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }], flags);
  onTestFinished(() => cluster.stop());
  const [alice, bob] = cluster.nodes;
  const address = `127.0.0.1:${bob!.options.lightningPort}`;
  const { nodes } = await alice!.client.graph();
  expect(nodes.find(({ nodeId }) => nodeId === bob!.id)).toMatchObject({
    alias: 'bob',
    addresses: isListed ? [address] : [],
  });
  expect((await bob!.client.getinfo()).addresses).toContain(address);
});
