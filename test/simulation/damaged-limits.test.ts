/** A damaged row never raises what may be spent or risked, and stops a limit only while the row can count. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { Market } from '../harness/liquidity/market.ts';
import { Street } from '../harness/liquidity/shop.ts';
import { meshOf, restart } from '../harness/storage/busy-node.ts';

const DAY_MS = 86_400_000;

async function damage(mesh: Mesh, self: MeshNode, sql: string): Promise<void> {
  await mesh.outcome(self.stop());
  expect(self.database.run(sql).changes).toBe(1);
  self.start();
  await mesh.runFor(10_000);
}

const messageOf = ({ node }: MeshNode, wanted: string): string | undefined =>
  node.alarms.list().find(({ code }) => code === wanted)?.message;

describe('a damaged liquidity purchase', () => {
  async function bought(change: string) {
    const street = await Street.create();
    expect(await street.pay(await street.invoice(50_000n))).toEqual(['succeeded']);
    await street.mine(6);
    await damage(street.mesh, street.shop, `UPDATE liquidity_purchases SET ${change}`);
    return { street, buyer: street.shop.node.features.buying.buyer };
  }

  it.each(["state = 'nonsense'", 'is_automatic = 77', 'changed_ms = -77, paid_ms = -77'])(
    'stops automatic purchases for 30 days: %s',
    async (change) => {
      const { street, buyer } = await bought(change);
      const refusal = () => buyer.purchases.overLimit({ kind: 'order', priceMsat: 1_000n });
      const limits = async () => (await street.api.liquidityPurchases({})).limits!;
      expect(refusal()).toMatch(/liquidity_purchases\/\w{64} is damaged.* until 2023-12-1.*`runnel liquidity buy`/);
      const { monthlyBudgetSat, maxTrustedSat } = await limits();
      const usedUp = { spentMsat: monthlyBudgetSat * 1_000n, trustedMsat: maxTrustedSat * 1_000n };
      expect(await limits()).toMatchObject(usedUp);
      expect((await street.invoice(2_000_000n)).inboundWarning).toContain(refusal());
      street.shop.clockSkewMs = 29 * DAY_MS;
      expect(refusal()).toBeDefined();
      street.shop.clockSkewMs = 32 * DAY_MS;
      expect([refusal(), await limits()]).toMatchObject([undefined, { spentMsat: 0n, trustedMsat: 0n }]);
    },
  );

  it('stops them for good if none of its times is readable', async () => {
    const { street, buyer } = await bought('created_ms = -7, expires_ms = 0, paid_ms = 0, changed_ms = 0');
    street.shop.clockSkewMs = 99 * DAY_MS;
    expect(buyer.purchases.damage()).toContain('until further notice');
  });

  it('stops nothing if the owner made it', async () => {
    const { buyer } = await bought("state = 'nonsense', kind = 'order', is_automatic = 0");
    expect([buyer.purchases.spentMsat(), buyer.trust.trustedMsat()]).toEqual([0n, 0n]);
  });
});

describe('a damaged sale', () => {
  async function sold() {
    const market = await Market.open();
    const [first, second] = [await market.client(), await market.client()];
    await market.pay((await first.order()).invoice);
    await market.mine(6);
    const spoil = () => damage(market.mesh, market.provider, "UPDATE liquidity_sales SET sale = 'nonsense'");
    async function close(): Promise<void> {
      first.tell({ type: 'forceClose' });
      await market.mine(6);
    }
    return { market, second, spoil, close };
  }

  it('stops selling until its channel is closed', async () => {
    const { market, second, spoil, close } = await sold();
    await spoil();
    await expect(second.order()).rejects.toThrow('sells no channels at present');
    expect(messageOf(market.provider, 'sale_refused')).toMatch(/liquidity_sales\/.* is damaged.*close its channel/);
    const { unpaidBudgetSat, unpaidBudgetUsedSat } = await nodeApi(market.provider.node).liquiditySales({});
    expect(unpaidBudgetUsedSat).toBe(unpaidBudgetSat);
    await close();
    await second.order();
  });

  it('stops selling for a day after its channel has closed', async () => {
    const { market, second, spoil, close } = await sold();
    await close();
    await spoil();
    await expect(second.order()).rejects.toThrow('sells no channels at present');
    market.provider.clockSkewMs = DAY_MS;
    await market.mesh.runFor(60_000);
    await second.order();
  });
});

describe("a token's budget", () => {
  async function spender() {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const { id } = await busy.call(bob, 'createtoken', { name: 'a', can: ['pay'], budgetSat: 60_000n, per: 'day' });
    async function pay(more = {}): Promise<void> {
      const { invoice } = await busy.invoice(alice, { amountMsat: 40_000_000n });
      await mesh.outcome(nodeApi(bob.node).pay({ invoice: invoice!, ...more }, bob.node.tokens.get(id)));
      await mesh.runFor(1_000);
    }
    return { busy, id, pay };
  }

  it('counts a payment whose end is unreadable, until it must have left the period', async () => {
    const { busy, id, pay } = await spender();
    await pay();
    await restart(busy, 'UPDATE payments SET finished_ms = -77');
    await expect(pay()).rejects.toMatchObject({ code: 'budget_exceeded' });
    busy.bob.clockSkewMs = 16 * DAY_MS;
    expect(busy.bob.node.payments.spentMsat(busy.bob.node.tokens.get(id)!)).toBe(0n);
  });

  it.each([
    ['an open', "row = 'nonsense'"],
    ['a closed', 'ended = 1, charge_msat = -77000000'],
  ])('is stopped by %s stream channel that is damaged', async (_state, change) => {
    const { busy, id, pay } = await spender();
    const { mesh, alice, bob } = busy;
    const terms = { nodeId: alice.nodeId, capacitySat: 50_000n };
    await mesh.outcome(nodeApi(bob.node).openstream(terms, bob.node.tokens.get(id)));
    await busy.mine(3);
    await restart(busy, `UPDATE streams SET ${change}`);
    await expect(pay()).rejects.toMatchObject({ code: 'storage_damaged', details: { row: 'streams/2' } });
  });

  it.each([
    ['purchases', 'charged_msat'],
    ['allowances', 'amount_msat'],
  ])('keeps its daily limit beside a negative amount in %s', async (table, column) => {
    const { busy, id, pay } = await spender();
    const { mesh, bob } = busy;
    const url = 'https://api.example/quote';
    const allow = (name: string) => {
      const allowance = { id: name, url, amountMsat: 5_000_000n, perDayMsat: 45_000_000n };
      return mesh.outcome(nodeApi(bob.node).allowance(allowance, bob.node.tokens.get(id)));
    };
    await pay({ purchase: { url, challenge: 'L402 macaroon="AA"' } });
    await allow('a1');
    await restart(busy, `UPDATE ${table} SET ${column} = -77000000`);
    await expect(allow('a2')).rejects.toMatchObject({ code: 'storage_damaged' });
    bob.clockSkewMs = 2 * DAY_MS;
    await allow('a2');
  });
});

it.each(['-77, 100, 0', '500, 100, 77'])(
  'accepts no unbacked HTLCs beside a damaged loss, until the owner confirms: %s',
  async (values) => {
    const busy = await meshOf();
    const { mesh, bob } = busy;
    await restart(busy, `INSERT INTO missed_htlcs VALUES ('0/0', ${values}, NULL, NULL)`);
    mesh.chain.fund([{ script: bob.node.wallet.newAddress().script, amountSat: 20_000n }]);
    await busy.mine(2);
    expect(bob.node.unbackedLimit.sat).toBe(0n);
    expect(messageOf(bob, 'unbacked_stopped')).toMatch(/is damaged.*`runnel confirmloss`/);
    const { maxUnbackedSat } = await busy.call(bob, 'confirmloss', {});
    await restart(busy);
    expect([bob.node.unbackedLimit.sat, messageOf(bob, 'unbacked_stopped')]).toEqual([maxUnbackedSat, undefined]);
  },
);
