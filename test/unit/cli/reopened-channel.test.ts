/** For 100 blocks after a close, a peer's alias matches both the old channel and a new one. */
// @module-tag long
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { startInProcess } from '../../../src/devnet/testing/in-process/mesh.ts';
import { topologyOf } from '../../../src/devnet/topology/topology.ts';
import { makeFolder, run, stop } from '../../harness/cli/in-process.ts';
import { meshFor } from '../../harness/mesh/test-meshes.ts';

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
