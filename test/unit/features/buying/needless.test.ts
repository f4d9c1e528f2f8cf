/** A shop pays once for a channel, buys none that it does not need, and disturbs no payment that is on its way. */
// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { skim } from '../../../harness/liquidity/cheats.ts';
import { Street } from '../../../harness/liquidity/shop.ts';

const MINUTE_MS = 60_000;

const order = ({ mesh, api }: Street, amountSat: bigint) => mesh.outcome(api.order({ amountMsat: amountSat * 1_000n }));

/** The shop has bought a channel with a sale of this amount. */
async function openShop(amountSat: bigint, ...options: Parameters<typeof Street.create>): Promise<Street> {
  const street = await Street.create(...options);
  await street.pay(await street.invoice(amountSat));
  await street.mine(3);
  return street;
}

describe('an order whose page asks while its payment waits for the funding', () => {
  async function expectUndisturbed(street: Street, amountSat: bigint): Promise<void> {
    const { mesh, provider, shop } = street;
    const made = await order(street, amountSat);
    expect(made.jit).toBeDefined();
    const broadcast = vi.spyOn(provider.node.funding, 'broadcastFunding').mockImplementation(() => {});
    const { payments } = street.customer.node;
    const { paymentHash } = await mesh.outcome(payments.pay({ invoice: made.invoice }));
    await mesh.until('the HTLC is there', () => [...shop.node.channels.all()].some(({ htlcs }) => htlcs.size > 0));
    await mesh.runFor(1_000);
    const shown = await mesh.outcome(street.api.showorder({ orderId: made.orderId }));
    const [held] = broadcast.mock.calls;
    broadcast.mockRestore();
    provider.node.funding.broadcastFunding(...held!);
    await mesh.runFor(5_000);
    expect([shown.status, shown.unpayable, payments.getPayment(paymentHash).status]).toEqual([
      'open',
      undefined,
      'succeeded',
    ]);
  }

  it('is not called unpayable for the room that this payment takes', async () => {
    await expectUndisturbed(await Street.create(), 150_000n);
  });

  it('keeps the purchase that this payment needs', async () => {
    const street = await openShop(150_000n, { maxTrustedSat: 200_000n });
    // For three hours the provider would forward over the first channel.
    for (const node of street.mesh.nodes) node.clockSkewMs = 190 * MINUTE_MS;
    await street.mine(1);
    await order(street, 120_000n);
    await order(street, 120_000n);
    await expectUndisturbed(street, 120_000n);
  });
});

describe('a provider that is back after half an hour when the shop asks for its price', () => {
  function cutUntilAsked({ mesh, shop, provider }: Street) {
    const { peers } = shop.node;
    const connect = peers.connect.bind(peers);
    mesh.cut(shop, provider);
    return vi.spyOn(peers, 'connect').mockImplementation((...args) => {
      mesh.heal(shop, provider);
      return connect(...args);
    });
  }

  it('sells no second channel to the next invoice', async () => {
    const street = await openShop(50_000n);
    const asked = cutUntilAsked(street);
    await street.mesh.runFor(31 * MINUTE_MS);
    const next = await street.invoice(50_000n);
    expect(asked).toHaveBeenCalled();
    expect([next.jit, next.inboundWarning, await street.pay(next)]).toEqual([undefined, undefined, ['succeeded']]);
  });

  it('sells no second channel to the rule for inbound liquidity', async () => {
    const street = await openShop(50_000n);
    await street.configure({ keepInboundSat: 200_000n });
    const asked = cutUntilAsked(street);
    await street.mesh.runFor(31 * MINUTE_MS);
    expect(asked).toHaveBeenCalled();
    expect([street.states, street.alarms.includes('inbound_low')]).toEqual([['leased'], false]);
  });
});

it('lets a silent provider delay no request that the channels can take', async () => {
  const street = await openShop(240_000n);
  const { mesh, api, provider } = street;
  await street.pay(await street.invoice(100_000n));
  await order(street, 100_000n);
  await mesh.runFor(2 * MINUTE_MS);
  provider.loses = (type) => type === 'lsps';
  const asked = Promise.all([api.receivable({}), api.order({ amountMsat: 100_000_000n })]);
  await mesh.runFor(4_000);
  expect(await Promise.race([asked, 'no answer'])).toMatchObject([
    { maxMsat: 150_000_000n },
    { inboundWarning: expect.stringContaining('may fail if other open invoices are paid first') },
  ]);
});

it('lets no provider deduct for a channel whose order another wallet has paid', async () => {
  const street = await Street.create();
  const open = await street.invoice(50_000n);
  const { opener } = street.provider.node;
  const begin = opener.begin.bind(opener);
  opener.begin = (requests, ...rest) =>
    begin(
      requests.map((each) => ({ ...each, amountSat: each.amountSat + 1_000n })),
      ...rest,
    );
  await street.pay(await street.buy());
  await street.mesh.runFor(10_000);
  await street.mine(3);
  expect(street.states).toEqual(['offered', 'leased']);
  const stop = skim(street.provider, open.jit!.priceMsat);
  expect(await street.pay(open)).toEqual(['failed']);
  stop();
  expect([await street.pay(open), street.receivedMsat(open)]).toEqual([['succeeded'], 50_000_000n]);
});
