// @module-tag long
import { expect, it } from 'vitest';
import { sumOf } from '../../../../protocols/units.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { isThorough } from '../../../harness/effort.ts';
import { Street } from '../../../harness/liquidity/shop.ts';

type Mishap = (street: Street, step: number) => void;
const crash: Mishap = ({ shop }, step) => shop.crashAfter(step);
const discard: Mishap = ({ shop }, step) => shop.failCommit(step, 'storage_constraint');

/** Lets the purchase run, and starts the shop again if it is down. Returns whether the mishap has happened. */
async function survive(street: Street, mishap: Mishap, step: number, begin: () => Promise<unknown>): Promise<boolean> {
  const { mesh, shop } = street;
  const count = (): number => shop.mishaps.crashes + shop.mishaps.failedCommits;
  const before = count();
  mishap(street, step);
  // The call that a mishap hits may fail. What counts is the money afterwards.
  begin().catch(() => {});
  await mesh.runFor(10_000);
  const hasHappened = count() > before;
  mesh.mend();
  await mesh.runFor(200_000);
  await street.mine(3);
  expect(journalFaults(mesh)).toEqual([]);
  return hasHappened;
}

const balanceMsat = ({ shop }: Street): bigint =>
  sumOf([...shop.node.channels.all()].map(({ data }) => data.toLocalMsat));
const feesMsat = ({ shop }: Street): bigint =>
  sumOf(shop.node.features.buying.buyer.purchases.all().map(({ feePaidMsat }) => feePaidMsat));

const MISHAPS = [
  ['a crash', crash],
  ['a discarded turn', discard],
] as const;
const STRIDE = isThorough ? 1 : 7;

it.each(MISHAPS)('a just-in-time channel is paid once after %s at any step', async (_, mishap) => {
  for (let step = 1, goesOn = true; goesOn; step += STRIDE) {
    const street = await Street.create();
    const made = await street.invoice(50_000n);
    goesOn = await survive(street, mishap, step, () => street.customer.node.payments.pay({ invoice: made.invoice }));
    expect(await street.pay(made), `step ${step}`).toEqual(['succeeded']);
    await street.mine(3);
    const { priceMsat } = made.jit!;
    expect([street.states, feesMsat(street), balanceMsat(street)], `step ${step}`).toEqual([
      ['leased'],
      priceMsat,
      50_000_000n - priceMsat,
    ]);
  }
});

it.each(MISHAPS)('an order brings its channel or costs nothing after %s at any step', async (_, mishap) => {
  for (let step = 1, goesOn = true; goesOn; step += STRIDE) {
    const street = await Street.create();
    await street.giveBalance();
    const [quote] = await street.quotes();
    goesOn = await survive(street, mishap, step, () => street.api.liquidityBuy({ amountSat: 1_000_000n }));
    const [payment] = street.shop.node.payments.listPayments({ status: 'succeeded' }).payments;
    const priceMsat = payment === undefined ? 0n : quote!.priceSat! * 1_000n;
    expect([street.states.includes('leased'), feesMsat(street), balanceMsat(street)], `step ${step}`).toEqual([
      payment !== undefined,
      priceMsat,
      101_000_000n - priceMsat - (payment?.feeMsat ?? 0n),
    ]);
  }
});
