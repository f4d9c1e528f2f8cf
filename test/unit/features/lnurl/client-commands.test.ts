/** What `runnel claim` and `runnel login` ask and print. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { contract, type Output } from '../../../../src/features/all/contract.ts';
import { makeFolder, run, runnel, start, stop } from '../../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

it('`login` shows the domain and the action, and signs only with consent', async () => {
  const login = vi.fn<() => Promise<Output<'login'>>>(async () => ({ domain: 'xn--shp-ted.test', key: '02ab' }));
  await start({ login });
  const args = ['login', `keyauth://shоp.test/?tag=login&k1=${'ab'.repeat(32)}&action=register`];
  const shown = 'create a new account at xn--shp-ted.test';
  const ask = vi.fn<(question: string) => Promise<string>>(async () => '');
  expect(await run(args, { ask })).toMatchObject({ status: 1, stderr: expect.stringContaining('nothing was signed') });
  expect(ask).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(shown));
  expect(await run(args)).toMatchObject({ status: 2, stderr: expect.stringMatching(`${shown}[^]*--yes`) });
  expect(login).not.toHaveBeenCalled();
  expect(await run(args, { ask: async () => 'y' })).toMatchObject({ status: 0 });
  expect(await run([...args, '--yes'])).toMatchObject({ status: 0, stdout: expect.stringContaining(shown) });
  expect(login).toHaveBeenCalledTimes(2);
});

it('`claim` tells of a part, and of an invoice that stays open', async () => {
  let output = { ...contract.claim.output.parse(contract.claim.example.output), offeredMsat: 5_000_000n };
  await start({ claim: async () => output });
  const { stdout } = await runnel('claim', 'lnurlw://example.com/w');
  expect(stdout).toMatch(/^Received 1\s000 sat from example.com.\nThat is a part of the 5\s000 sat/);
  output = { ...output, status: 'open', problem: 'example.com does not answer' };
  const { status, stderr } = await runnel('claim', 'lnurlw://example.com/w');
  expect([status, stderr]).toEqual([
    5,
    expect.stringMatching(/does not answer[^]*stays open[^]*runnel invoices \w{16}/),
  ]);
});
