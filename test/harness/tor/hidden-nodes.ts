/** What two nodes in the strict mode do with each other, through a fake Tor or a real one. */
import { expect } from 'vitest';
import { ANY_PORTS, type torNodes, type TorNode } from './tor-nodes.ts';

/** A real service needs some time until others find it. */
export const PATIENT = { timeout: 240_000, interval: 250 };

/** Links two nodes, opens a channel, pays, and adds a tower. Returns them linked over the mesh. */
export async function useHiddenNodes(
  { chain, start }: Awaited<ReturnType<typeof torNodes>>,
  torFlags: readonly string[],
): Promise<{ alice: TorNode; bob: TorNode }> {
  const flags = [...ANY_PORTS, ...torFlags];
  const [alice, bob] = await Promise.all([start('alice', flags), start('bob', [...flags, '--tower'])]);
  await expect.poll(async () => (await bob.client.getinfo()).tor?.state, PATIENT).toBe('ready');
  const { nodeId, addresses, tor } = await bob.client.getinfo();
  const [forLightning = '', forMesh = ''] = tor!.onionAddresses;
  expect(addresses.toSorted()).toEqual([
    `/onion3/${forLightning.slice(0, 56)}:9736`,
    `${forMesh.slice(8, 64)}.onion:9735`,
  ]);
  expect(await bob.runnel('getinfo')).toMatch(/Tor +ready, in the strict mode/);

  const connect = (address: string): Promise<unknown> => alice.client.connect({ nodeId, address }).catch(String);
  await expect.poll(() => connect(forLightning), PATIENT).toMatchObject({ connected: true, address: forLightning });
  await alice.client.disconnect({ nodeId });
  await expect.poll(() => connect(forMesh), PATIENT).toMatchObject({ connected: true, address: forMesh });

  for (const node of [alice, bob]) chain.call('generatetoaddress', 1, (await node.client.newaddress()).address);
  chain.mine(100);
  await expect.poll(async () => (await alice.client.getinfo()).blockHeight, PATIENT).toBe(chain.height);
  await alice.client.open({ nodeId, amountSat: 1_000_000n });
  await expect.poll(() => chain.call('getrawmempool'), PATIENT).toHaveLength(1);
  chain.mine(6);
  await expect
    .poll(async () => (await alice.client.graph()).nodes.find((node) => node.nodeId === nodeId), PATIENT)
    .toMatchObject({ alias: 'bob', addresses: [forLightning] });
  expect(await alice.client.keysend({ nodeId, amountMsat: 5_000n })).toMatchObject({ status: 'succeeded' });

  const invitation = await bob.runnel('tower', 'invite', '--own');
  expect(invitation).toMatch(/@[a-z2-7]{56}\.onion:9911/);
  expect(invitation).not.toContain(forLightning.slice(0, 56));
  const { address } = await bob.client.towerinvite({ own: true });
  await expect
    .poll(() => alice.client.addtower({ address, own: true }).catch(String), PATIENT)
    .toMatchObject({ address });
  await expect.poll(() => alice.runnel('tower', 'check'), PATIENT).toContain('passed');
  return { alice, bob };
}
