/** No answer of the command line says "not done" while the money may have left. */
// @module-tag long
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ApiError } from '../../../src/api/errors.ts';
import { startMesh } from '../../../src/devnet/testing/testing.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { makeFolder, run, runnel, server, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const wordsOf = (name: 'pay' | 'keysend' | 'withdraw' | 'open' | 'rebalance' | 'refund') =>
  contract[name].cli.example.split(' ').slice(1);

it('`pay` tells what became of the payment of an invoice that has expired since', async () => {
  const mesh = await startMesh({ channels: [['payer', 'payee']] });
  try {
    const terms = { amountMsat: 5_000_000n, expirySeconds: 600 };
    const [plain, held, unpaid] = [
      await mesh.payee.invoice(terms),
      await mesh.payee.holdinvoice(terms),
      await mesh.payee.invoice(terms),
    ];
    expect(await mesh.payer.pay({ invoice: plain.invoice })).toMatchObject({ status: 'succeeded' });
    expect(await mesh.payer.pay({ invoice: held.invoice, timeoutSeconds: 1 })).toMatchObject({ status: 'inFlight' });
    const environment = { RUNNEL_HOST: mesh.payer.url, RUNNEL_TOKEN: mesh.payer.token };
    const payAgain = ({ invoice }: { invoice: string }) => run(['pay', invoice, '--timeout', '1'], { environment });
    expect(await payAgain(held)).toMatchObject({ status: 5, stderr: expect.stringContaining('do not pay again') });
    await mesh.wait(700_000);
    expect(await payAgain(plain)).toMatchObject({ status: 0, stderr: expect.stringContaining('paid before') });
    expect(await payAgain(held)).toMatchObject({ status: 5, stderr: expect.stringContaining('still in flight') });
    expect(await payAgain(unpaid)).toMatchObject({ status: 1, stderr: expect.stringContaining('expired') });
  } finally {
    await mesh.stop();
  }
});

it.each([
  ['pay', 'repeat the command as it is'],
  ['refund', 'repeat the command as it is'],
  ['keysend', 'payments` shows'],
  ['rebalance', 'payments --transfers` shows'],
  ['withdraw', 'transactions` shows'],
  ['open', 'channels` shows'],
] as const)('`%s` does not know what happened after a fault of the node', async (name, hint) => {
  await start({ [name]: () => Promise.reject(new Error('a fault')) });
  expect(await runnel(...wordsOf(name))).toMatchObject({ status: 5, stderr: expect.stringContaining(hint) });
});

it('`withdraw` does not know what happened if the answer is lost, but does if no node took the call', async () => {
  await start({
    withdraw: () => {
      void server?.close();
      return new Promise(() => {});
    },
  });
  expect(await runnel(...wordsOf('withdraw'))).toMatchObject({
    status: 5,
    stderr: expect.stringContaining('not known'),
  });
  expect(await runnel(...wordsOf('withdraw'))).toMatchObject({ status: 3 });
});

it.each([
  ['refused', 'insufficient_funds', 1],
  ['unavailable', 'payment_in_doubt', 5],
  ['unavailable', 'stream_unanswered', 5],
] as const)('the error %s %s ends with status %i', async (kind, code, status) => {
  await start({ keysend: () => Promise.reject(new ApiError(kind, code, 'a reason')) });
  expect(await runnel(...wordsOf('keysend'))).toMatchObject({ status });
});
