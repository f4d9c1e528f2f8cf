import { address as addresses, Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { MAX_RECIPIENTS } from '../../../../src/api/contract/recipients.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';

const start = () => startMesh({ seed: 'recipients', nodes: [{ name: 'alice', empty: true }] });
let mesh: Awaited<ReturnType<typeof start>>;
beforeAll(async () => {
  mesh = await start();
  await mesh.faucet('alice', 10_000_000n);
});
afterAll(() => mesh.stop());

/** P2WSH has the largest outputs. */
const listOf = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    address: addresses.toBech32(Buffer.from(String(index).padStart(32)), 0, 'bcrt'),
    amountSat: 1_000n + BigInt(index % 3),
  }));

const paidBy = (rawTransaction: string): string[] =>
  Transaction.fromHex(rawTransaction)
    .outs.filter(({ script }) => script.length === 34)
    .map(({ script, value }) => `${addresses.toBech32(script.subarray(2), 0, 'bcrt')} ${value}`)
    .sort();

it('the longest list costs what was estimated, and a fee bump changes no amount', async () => {
  const { alice } = mesh;
  const terms = { recipients: listOf(MAX_RECIPIENTS), feeratePerKw: 500 };
  const { feeSat, amountSat } = await alice.estimatewithdrawal(terms);
  expect(amountSat).toBe(1_000_999n);
  const maxTotalSat = amountSat + feeSat;
  const capped = alice.withdraw({ ...terms, maxTotalSat: maxTotalSat - 1n });
  await expect(capped).rejects.toMatchObject({ code: 'total_exceeded' });
  const sent = await alice.withdraw({ ...terms, maxTotalSat, label: 'payroll' });
  expect(sent).toMatchObject({ numRecipients: MAX_RECIPIENTS, amountSat, feeSat });
  const bumped = await alice.bumpfee({ txid: sent.txid, feeratePerKw: 1_000 });
  const wanted = terms.recipients.map((each) => `${each.address} ${each.amountSat}`).sort();
  expect([paidBy(sent.rawTransaction), paidBy(bumped.rawTransaction)]).toEqual([wanted, wanted]);
  await mesh.mine(1);
  expect((await alice.transactions({ limit: 1 })).transactions).toMatchObject([
    { txid: bumped.txid, kind: 'withdrawal', label: 'payroll', outSat: amountSat + bumped.feeSat, confirmations: 1 },
  ]);
});

it('an idempotency key covers each address and amount', async () => {
  const withdraw = (recipients: ReturnType<typeof listOf>) => mesh.alice.withdraw({ recipients, idempotencyKey: 'k' });
  const first = await withdraw(listOf(2));
  expect(await withdraw(listOf(2))).toEqual(first);
  for (const other of [listOf(3).slice(1), listOf(2).map((each) => ({ ...each, amountSat: 2_000n }))])
    await expect(withdraw(other)).rejects.toMatchObject({ code: 'idempotency_key_taken' });
});

const [one, two] = listOf(2) as [ReturnType<typeof listOf>[0], ReturnType<typeof listOf>[0]];

it.each([
  ['at most 1000 recipients', { recipients: listOf(MAX_RECIPIENTS + 1) }],
  ['each address once', { recipients: [one, { ...one, address: one.address.toUpperCase() }] }],
  [`${two.address} is below the dust limit`, { recipients: [one, { ...two, amountSat: 329n }] }],
  ['beside recipients', { recipients: [one], address: two.address }],
  ['beside recipients', { recipients: [one], all: true }],
  ['an address, or recipients', { all: true }],
])('a withdrawal is refused: %s', async (cause, input) => {
  await expect(mesh.alice.withdraw(input)).rejects.toThrow(cause);
});
