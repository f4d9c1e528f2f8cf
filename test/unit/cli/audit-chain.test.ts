// @module-tag long
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RpcChain } from '../../../src/bitcoin/chain/rpc-chain.ts';
import { dataDir, makeFolder, run, stop } from '../../harness/cli/in-process.ts';
import { meshFor } from '../../harness/mesh/test-meshes.ts';

beforeEach(makeFolder);
afterEach(stop);
afterEach(() => void vi.restoreAllMocks());

it('verify, compare and report confirm a close with --chain, and name it once a reorg has moved it', async () => {
  const mesh = await meshFor({ channels: [['alice', 'bob', 1_000_000n]] });
  const at = ({ url, token }: typeof mesh.alice, ...args: string[]) =>
    run(['audit', ...args], { environment: { RUNNEL_HOST: url, RUNNEL_TOKEN: token } });
  await mesh.alice.close({ channel: 'bob' });
  await mesh.wait(5_000);
  await mesh.mine(1);
  const [alice, bob, page] = ['alice.audit', 'bob.audit', 'page.html'].map((name) => join(dataDir, name)) as [
    string,
    string,
    string,
  ];
  await at(mesh.alice, 'export', 'bob', '--out', alice);
  await at(mesh.bob, 'export', 'alice', '--out', bob);
  const calls = [
    ['verify', alice],
    ['compare', alice, bob],
    ['report', alice, '--out', page],
  ];
  for (const call of calls) {
    const { status, stdout } = await at(mesh.bob, ...call, '--chain');
    expect([status, stdout]).toEqual([
      0,
      expect.stringMatching(/^CONFIRMED ON CHAIN: The channel was closed cooperatively/),
    ]);
  }
  expect(readFileSync(page, 'utf8')).toMatch(/id="chain">\{"network":"regtest"/);

  expect(await at(mesh.bob, 'report', alice, '--out', alice)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('would overwrite that audit file'),
  });

  await mesh.reorg(1);
  const { transactions, chain } = JSON.parse((await at(mesh.bob, 'verify', alice, '--chain', '--json')).stdout);
  expect([transactions, chain]).toMatchObject([
    [
      { role: 'funding', isConfirmed: true },
      { role: 'close', isConfirmed: false },
    ],
    { hasAllTransactions: false },
  ]);
  for (const call of calls) {
    const { status, stdout } = await at(mesh.bob, ...call, '--chain');
    expect([status, stdout]).toEqual([1, expect.stringContaining('has a transaction that is not in the best chain')]);
    expect(call[0] === 'report' ? readFileSync(page, 'utf8') : stdout).toContain(
      `close ${transactions[1].txid}: it is not in block`,
    );
  }

  vi.spyOn(RpcChain.prototype, 'network').mockResolvedValue('signet');
  expect(await at(mesh.bob, 'verify', alice, '--chain')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('the channel is on regtest, but the chain backend is on signet'),
  });
});
