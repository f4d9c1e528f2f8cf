/** A shop without coins is told of its fee reserve, and is alarmed only when money depends on it. */
// @module-tag long
import { expect, it, vi } from 'vitest';
import { examine } from '../../../../src/daemon/doctor/examine.ts';
import { Street } from '../../../harness/liquidity/shop.ts';

async function checksOf({ mesh, api }: Street) {
  const checks = await mesh.outcome(examine({ api, startup: async () => undefined } as never));
  return Object.fromEntries(checks.map(({ name, status, message }) => [name, `${status}: ${message}`]));
}

it('the alarm is mild after the first sale, and serious while a payment stays in flight', async () => {
  const street = await Street.create();
  const { mesh, api, shop, provider } = street;
  const alarms = async () => (await api.overview({})).alarms.map(({ code, mild }) => [code, mild]);
  expect((await checksOf(street)).liquidity).toMatch(
    /^ok: .* a payment of [\d\u202f]+ sat to 250\u202f000 sat buys a channel/,
  );
  await street.pay(await street.invoice(50_000n));
  expect((await checksOf(street)).feeReserve).toMatch(/^warning/);
  await street.mine(3);
  expect(await alarms()).toEqual([['fee_reserve_low', true]]);
  expect(Object.values(await checksOf(street)).filter((line) => line.startsWith('failed'))).toEqual([]);

  const publish = vi.spyOn(shop.node.options.events, 'publish');
  const { invoice = '', paymentHash } = await mesh.outcome(api.holdinvoice({ amountMsat: 20_000_000n }));
  await mesh.outcome(provider.node.payments.pay({ invoice }));
  await mesh.runFor(5_000);
  await street.mine(1);
  expect(await alarms()).toEqual([['fee_reserve_low', true]]);
  await street.mine(1);
  expect(await alarms()).toEqual([['fee_reserve_low', undefined]]);
  expect(publish).toHaveBeenCalledWith(expect.objectContaining({ type: 'alarm', raised: true }));
  expect((await checksOf(street)).feeReserve).toMatch(/^failed/);

  await mesh.outcome(api.cancelinvoice({ paymentHash }));
  await mesh.runFor(5_000);
  await street.mine(1);
  expect(await alarms()).toEqual([['fee_reserve_low', true]]);
});

it('doctor warns of a payer who was turned away, and does not fail for what any visitor can cause', async () => {
  const street = await Street.create();
  await street.mesh.outcome(street.api.order({ amountMsat: 1_000_000n }));
  expect(await checksOf(street)).toMatchObject({
    node: expect.stringMatching(/^ok/),
    liquidity: expect.stringMatching(/^warning: a payer was turned away/),
  });
});
