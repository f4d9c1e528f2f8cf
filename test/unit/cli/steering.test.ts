// @module-tag long
import { readFileSync } from 'node:fs';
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

async function operator() {
  const nodes = await diamond();
  const environment = { RUNNEL_HOST: nodes.alice.url, RUNNEL_TOKEN: nodes.alice.token };
  return { ...nodes, runnel: (line: string) => run(line.split(/ +/), { environment }) };
}

it('runs the commands of the guide for routing nodes, from the fees on', async () => {
  const { alice, bob, carol, runnel } = await operator();
  const [toBob, toCarol] = [await scidOf(alice, bob), await scidOf(alice, carol)];
  const guide = readFileSync('docs/operating/routing-node.md', 'utf8');
  const lines = [...guide.slice(guide.indexOf('## 2.')).matchAll(/^runnel ([^#\n]+)/gm)].map(([, line]) =>
    line!
      .trim()
      .replace(/10[34]x1x0/g, (id) => (id === '103x1x0' ? toBob : toCarol))
      .replace('2026-12', '2023-11')
      // The other nodes of this mesh charge 100 ppm or more, and carol has a high base fee.
      .replace('--max-fee 20', '--max-fee 40'),
  );
  const outputs = [];
  for (const line of lines) {
    const { status, stdout, stderr } = await runnel(line);
    expect(status, `${line}: ${stderr}`).toBe(0);
    outputs.push(stdout);
  }
  expect(outputs.join('\n')).toContain(`from channel ${toCarol} to channel ${toBob}`);
});

it('shows that forwarding is off, and gives advice that fits a refused control', async () => {
  const { mesh, alice, bob, carol, dave, runnel } = await operator();
  const [toBob, bobToDave] = [await scidOf(alice, bob), await scidOf(bob, dave)];
  await runnel(`setpolicy ${toBob} --forwarding off`);
  expect((await runnel('channels')).stdout.match(/forwarding off/g)).toHaveLength(1);
  expect((await runnel(`channel ${toBob}`)).stdout).toMatch(/forwarding +off/);
  expect((await runnel(`setpolicy ${toBob} --max-htlc-msat 5000000sat`)).stderr).not.toContain('--min-ppm');
  expect((await runnel(`rebalance 900000 --to ${toBob}`)).stderr).toContain('RECEIVABLE');

  await bob.setpolicy({ channel: bobToDave, htlcMinimumMsat: 10_000n, htlcMaximumMsat: 500_000n });
  await mesh.wait(120_000);
  const refusal = async (amountMsat: bigint, via: string) =>
    (await runnel(`sendroute ${(await dave.invoice({ amountMsat })).invoice} --via ${via}`)).stderr.replace(
      /\s+/g,
      ' ',
    );
  expect(await refusal(1_000_000n, 'bob')).toContain(`channel ${bobToDave} carries at most 500 sat`);
  expect(await refusal(5_000n, 'bob')).toContain(`channel ${bobToDave} has an HTLC minimum of 10 sat`);
  expect(await refusal(50_000n, `bob,${carol.nodeId}`)).toContain('two successive nodes have no known channel');

  const { paymentHash } = await dave.invoice({ amountMsat: 1_000_000n });
  expect((await runnel(`payhash ${dave.nodeId} 1000 ${paymentHash}`)).stderr).toContain('add --secret');
  const { utxos } = await alice.utxos();
  const { outpoint, amountSat } = utxos.toSorted((a, b) => Number(a.amountSat - b.amountSat))[0]!;
  const { address } = await bob.newaddress();
  const { stderr } = await runnel(`withdraw ${address} ${amountSat + 1n} --utxo ${outpoint} --yes`);
  expect(stderr).toContain('choose more UTXOs');
});

it("shows the terms of AMP invoices and route hints, and reads lnd's channel ids in a hint", async () => {
  const { alice, bob, runnel } = await operator();
  const routeHints = [`${bob.nodeId}:107752139784193:1000:50:80`];
  const { invoice, paymentHash } = await alice.invoice({ amountMsat: 1_000_000n, amp: true, routeHints });
  const { stdout } = await runnel(`decode ${invoice}`);
  expect(stdout.replace(/\s+/g, ' ')).toContain('over 98x4x1 (1 sat + 50 ppm, CLTV delta 80)');
  expect(stdout).toMatch(/AMP +required/);
  const { paymentHash: setId } = await bob.pay({ invoice, amp: true });
  expect((await runnel(`invoices ${paymentHash}`)).stdout).toContain(setId);
  expect((await runnel(`cancelinvoice ${paymentHash}`)).stdout).not.toContain('can pay it');
});
