// @module-tag long
import { afterEach, beforeEach, expect, it } from 'vitest';
import { contract } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { fake, makeFolder, runnel, server, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const { offer } = contract.offer.example.output;

it.each([
  [['1.5', 'coffee'], { amountMsat: 1_500n, description: 'coffee' }],
  [['1000', '--description', 'coffee', '--expiry', '2h'], { description: 'coffee', expirySeconds: 7_200 }],
  [['any', 'tips', '--single-use'], { description: 'tips', singleUse: true }],
  [[], {}],
])('`runnel offer` reads %j', async (words, input) => {
  await start();
  expect(await runnel('offer', ...words)).toMatchObject({ status: 0, stdout: expect.stringContaining(offer) });
  expect(fake.calls).toMatchObject([{ name: 'offer', input }]);
});

it('`runnel offer` says where a description without an amount goes', async () => {
  expect(await runnel('offer', 'tips')).toMatchObject({ status: 2, stderr: expect.stringContaining('`any`') });
});

it('`runnel pay` names the key by which to ask again, if the answer about an offer is lost', async () => {
  await start({
    pay: () => {
      void server?.close();
      return new Promise(() => {});
    },
  });
  const { status, stderr } = await runnel('pay', `lightning:${offer.toUpperCase()}`, '--note', 'with milk');
  const { idempotencyKey, ...input } = fake.calls.at(-1)!.input as { idempotencyKey: string };
  expect(input).toEqual({ invoice: offer, payerNote: 'with milk' });
  expect([status, stderr]).toEqual([5, expect.stringContaining(`--idempotency-key ${idempotencyKey}`)]);
});

it('`runnel pay` names the key after Ctrl-C', async () => {
  await start({
    pay: () => {
      process.listeners('SIGINT').at(-1)!('SIGINT');
      return new Promise(() => {});
    },
  });
  const { status, stderr } = await runnel('pay', offer);
  const { idempotencyKey } = fake.calls.at(-1)!.input as { idempotencyKey: string };
  expect([status, stderr]).toEqual([5, expect.stringContaining(`--idempotency-key ${idempotencyKey}`)]);
});

it('`runnel pay` names the key after a fault of the node too, which may come after the payment has begun', async () => {
  await start({ pay: () => Promise.reject(new Error('a fault')) });
  expect(await runnel('pay', offer)).toMatchObject({ status: 5, stderr: expect.stringContaining('--idempotency-key') });
});

it("`runnel invoices` shows a payer's note as text", async () => {
  const invoice = { ...exampleOutput('invoice'), offerId: 'ab'.repeat(32), payerNote: 'milk\u001b[2J\nno sugar' };
  await start({ invoices: async () => ({ total: 1, invoices: [invoice] }) });
  const { stdout } = await runnel('invoices');
  expect(stdout.trimEnd().split('\n')).toEqual([
    expect.stringContaining('NOTE'),
    expect.stringMatching(/abababab.*milk.*sugar/),
  ]);
  expect(stdout).not.toContain('\u001b');
});
