/** Daemons with a fake Tor, by the commands that people type. */
import { expect, it, onTestFinished } from 'vitest';
import { FakeTor } from '../harness/tor/fake-tor.ts';
import { PATIENT, useHiddenNodes } from '../harness/tor/hidden-nodes.ts';
import { ANY_PORTS, torNodes } from '../harness/tor/tor-nodes.ts';

async function startTor(): Promise<FakeTor> {
  const tor = await new FakeTor().start();
  onTestFinished(() => tor.stop());
  return tor;
}

it('hidden nodes pay each other, raise an alarm while Tor is down, and are back after it', async () => {
  const tor = await startTor();
  const nodes = await torNodes();
  const { alice, bob } = await useHiddenNodes(nodes, tor.flags('strict'));
  const before = await bob.client.getinfo();

  await tor.stop();
  await expect.poll(() => alice.client.getinfo(), PATIENT).toMatchObject({ tor: { state: 'down' }, numPeers: 0 });
  expect(await alice.runnel('overview')).toMatch(/Tor cannot be used: its SOCKS port[^]*check that Tor runs/);
  await bob.stop();
  await tor.start();
  const again = await nodes.start('bob', [...ANY_PORTS, ...tor.flags('strict'), '--tower']);
  expect((await again.client.getinfo()).addresses).toEqual(before.addresses);
  await expect
    .poll(() => alice.client.getinfo(), PATIENT)
    .toMatchObject({ tor: { state: 'ready' }, numActiveChannels: 1 });
  await expect.poll(() => alice.runnel('tower', 'check'), PATIENT).toContain('passed');
});

it('a tower without a seed keeps its onion address, and a node without Tor says what it lacks', async () => {
  const tor = await startTor();
  const { start } = await torNodes();
  const flags = [...ANY_PORTS, ...tor.flags('onion'), '--tower-only'];
  const [first, carol] = await Promise.all([start('tower', flags), start('carol', ANY_PORTS)]);
  const { address, otherAddresses } = await first.client.towerinvite({ own: true });
  const [key, place] = address.split('@');
  expect(otherAddresses).toEqual([expect.stringContaining('@127.0.0.1:')]);
  await first.stop();
  await expect.poll(() => tor.routes.size).toBe(0);
  await start('tower', flags);
  await expect.poll(() => [...tor.routes.keys()]).toEqual([place]);

  const advice = 'is an onion address: run Tor, and start this node with --tor-mode onion';
  expect(await carol.runnel('connect', `${key}@${place}`)).toContain(advice);
  expect(await carol.runnel('tower', 'add', address, '--own')).toContain(advice);
  expect(await carol.runnel('pay', `bob@${place!.split(':')[0]}`, '--amount', '1')).toContain(advice);
});
