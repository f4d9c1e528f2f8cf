/** After a close, a peer's alias matches both the old channel and a new one, even once gossip has forgotten the peer. */
// @module-tag long
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { startInProcess } from '../../../src/devnet/testing/in-process/mesh.ts';
import type { TestNode } from '../../../src/devnet/testing/testing.ts';
import { topologyOf } from '../../../src/devnet/topology/topology.ts';
import { makeFolder, run, stop } from '../../harness/cli/in-process.ts';
import { LINE, meshFor } from '../../harness/mesh/test-meshes.ts';

/** A restart of a mesh's node is a crash, which would undo the latest changes to its gossip. */
const GOSSIP_SAVED_MS = 2_000;

beforeEach(makeFolder);
afterEach(stop);

it('chooses the open channel where only that makes sense, and never for a close', async () => {
  const mesh = await meshFor({
    channels: [
      ['alice', 'bob', 1_000_000n],
      ['bob', 'carol', 1_000_000n],
      ['carol', 'alice', 1_000_000n],
    ],
  });
  const environment = { RUNNEL_HOST: mesh.alice.url, RUNNEL_TOKEN: mesh.alice.token };
  const runnel = (line: string) => run(line.split(' '), { environment });
  await mesh.alice.close({ channel: 'bob' });
  await mesh.wait(5_000);
  await mesh.mine(1);
  expect((await runnel('pending')).stdout).toMatch(
    /^channel \w+ with bob: closing \(cooperative\)\n +result +the cooperative close is confirmed.*\n(.+\n){4}$/,
  );
  expect((await runnel('pending --verbose')).stdout).toMatch(/1 of 100 confirmations[^]*total, at height/);

  expect((await runnel('open bob 500000')).stdout).toMatch(/^peer +bob \(\w{66}\)$/m);
  const { stdout } = await runnel('pending');
  expect(stdout).toMatch(/with bob: confirming\n +progress +0 of \d confirmations\n\n/);
  await mesh.mine(6);
  await mesh.wait(5_000);

  for (const line of ['close bob', 'close bob --force', 'close bob --wait']) {
    const stderr = expect.stringMatching(/2 channels match bob:\n.* with bob.*: closing\n.* with bob.*: normal\n/);
    expect(await runnel(line)).toMatchObject({ status: 2, stderr });
  }
  expect(await runnel('rebalance 50000 --from bob --to carol')).toMatchObject({ status: 0, stderr: '' });
  await mesh.alice.setpolicy({ channel: 'bob', feeBaseMsat: 7n });
  await mesh.alice.estimatefee({ action: 'spliceOut', channel: 'bob', amountSat: 50_000n });
  await mesh.alice.spliceOut({ channel: 'bob', amountSat: 50_000n });
});

it("does not choose the open channel of a node that copies another peer's alias", async () => {
  const topology = topologyOf({
    channels: [
      ['alice', 'bob', 1_000_000n],
      ['bob', 'carol', 1_000_000n],
      ['alice', 'carol', 1_000_000n],
    ],
  });
  const { mesh } = await startInProcess(topology, {
    seed: 'copied alias',
    date: 'today',
    adjust: (node) =>
      node.profile?.alias === 'carol' ? { ...node, profile: { ...node.profile, alias: 'bob' } } : node,
  });
  onTestFinished(() => mesh.stop());
  const alice = mesh.node('alice');
  await alice.close({ channel: (await mesh.node('bob').getinfo()).nodeId });
  await mesh.wait(5_000);
  await expect(alice.spliceOut({ channel: 'bob', amountSat: 50_000n })).rejects.toThrow('2 channels match bob');
});

it("finds a closed channel by its peer's alias, and does not prefer a new one in silence", async () => {
  const mesh = await meshFor({ channels: [['alice', 'bob', 1_000_000n]] });
  const { alice } = mesh;
  const runnel = (line: string) =>
    run(line.split(' '), { environment: { RUNNEL_HOST: alice.url, RUNNEL_TOKEN: alice.token } });
  const { channelId } = await alice.close({ channel: 'bob' });
  await mesh.wait(5_000);
  await mesh.mine(101);
  await mesh.wait(GOSSIP_SAVED_MS);
  await mesh.restart('alice');
  const { channels } = await alice.channels({ closed: true, nodeId: 'bob' });
  expect(channels).toMatchObject([{ channelId, state: 'closed', alias: 'bob' }]);
  expect((await alice.journalstory({ channel: 'bob' })).story?.aliases?.peer).toBe('bob');
  expect((await runnel('audit export nobody --out unused')).stderr).toContain('runnel channels --closed');

  await mesh.addChannel(['alice', 'bob', 500_000n]);
  const listed =
    /2 channels match bob:\n.* with bob, 500.000 sat: normal\n.* with bob, 1.000.000 sat, close in block \d+: closed\n/;
  expect(await runnel('audit export bob --out unused')).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(listed),
  });
  for (const line of ['journal bob', 'forwards --channel bob']) expect((await runnel(line)).status).toBe(0);
  expect(await runnel('channel bob')).toMatchObject({
    status: 0,
    stderr: `Closed channels match too: ${channelId.slice(0, 16)}\n`,
  });
  await alice.setpolicy({ channel: 'bob', feeBaseMsat: 7n });
  expect((await alice.close({ channel: 'bob' })).channelId).not.toBe(channelId);
});

it.each([false, true])(
  'keeps the alias of a peer that leaves gossip after the close (restart: %s)',
  async (restarts) => {
    const mesh = await meshFor({ channels: LINE });
    const close = async (closer: TestNode, channel: string): Promise<void> => {
      await closer.close({ channel });
      await mesh.wait(5_000);
      await mesh.mine(101);
      await mesh.wait(GOSSIP_SAVED_MS);
    };
    await close(mesh.alice, 'bob');
    if (restarts) await mesh.restart('alice');
    await close(mesh.bob, 'carol');
    await expect(mesh.alice.graph({ nodeId: 'bob' })).rejects.toMatchObject({ code: 'node_unknown' });
    expect(await mesh.alice.channel({ channel: 'bob' })).toMatchObject({ state: 'closed', alias: 'bob' });
  },
);
