import { afterEach, beforeEach, expect, it } from 'vitest';
import { makeFolder, run, stop } from '../../harness/cli/in-process.ts';
import { diamond, scidOf } from '../../harness/mesh/diamond.ts';

beforeEach(makeFolder);
afterEach(stop);

it('steers payments by the flags that the docs show', async () => {
  const { alice, bob, carol, dave } = await diamond();
  const environment = { RUNNEL_HOST: alice.url, RUNNEL_TOKEN: alice.token };
  const runnel = (line: string) => run(line.split(' '), { environment });
  const invoiceOf = async (payee = dave) => (await payee.invoice({ amountMsat: 1_000_000n })).invoice;
  const [toBob, toCarol, bobToDave] = [await scidOf(alice, bob), await scidOf(alice, carol), await scidOf(bob, dave)];
  const hashed = await dave.decode({ invoice: await invoiceOf() });
  for (const line of [
    `pay ${await invoiceOf()} --first-channel ${toCarol} --last-hop carol`,
    `pay ${await invoiceOf()} --avoid-node bob --avoid-channel ${toBob},${bobToDave} --avoid-channel 1x2x3`,
    `sendroute ${await invoiceOf()} --via carol`,
    `payhash ${dave.nodeId} 1000 ${hashed.paymentHash} --secret ${hashed.paymentSecret} --final-cltv-delta 40 --last-hop carol`,
    `pay ${await invoiceOf(alice)} --circular --last-hop bob --max-fee 20`,
  ])
    expect(await runnel(line), line).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/route +carol.* → dave/),
    });
  expect((await runnel('route dave 1000 --avoid-node bob,dave')).stderr).toContain('the payee is among the nodes');

  const invoice = await invoiceOf();
  const first = await runnel(`sendroute ${invoice} --via bob --amount 600 --timeout 1`);
  expect(first).toMatchObject({ status: 5, stderr: expect.stringContaining('still in flight') });
  expect((await runnel(`sendroute ${invoice} --via carol --amount 400`)).stdout).toMatch(/amount +1.000 sat/);
});
