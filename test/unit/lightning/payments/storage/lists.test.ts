import { describe, expect, it, vi } from 'vitest';
import { FakeNet, type FakeNode } from '../../../../harness/payments/fixtures.ts';
import { newNet } from '../../../../harness/payments/nets.ts';

const BALANCE = 100_000_000n;
const HOUR_MS = 3_600_000;

/** Lets an hour pass, and then pays. Returns the time of the payment. */
async function payLater(net: FakeNet, payer: FakeNode, payee: FakeNode, amountMsat: bigint): Promise<number> {
  await net.clock.run({ untilMs: net.clock.now() + HOUR_MS });
  const startMs = net.clock.now();
  const made = payee.hub.createInvoice({ amountMsat });
  await net.settle();
  const paid = payer.hub.pay({ invoice: (await made).invoice! });
  await net.settle();
  await paid;
  return startMs;
}

/** Alice pays bob, carol over bob, and dave: 1 sat, 2 sat and 3 sat, an hour apart. */
async function threePayments() {
  const net = newNet();
  net.open('alice', 'bob', BALANCE, BALANCE);
  net.open('bob', 'carol', BALANCE, BALANCE);
  net.open('alice', 'dave', BALANCE, BALANCE);
  net.boot();
  const [alice, bob, carol, dave] = ['alice', 'bob', 'carol', 'dave'].map((name) => net.node(name)) as [
    FakeNode,
    FakeNode,
    FakeNode,
    FakeNode,
  ];
  const times: number[] = [];
  times.push(await payLater(net, alice, bob, 1_000n));
  times.push(await payLater(net, alice, carol, 2_000n));
  times.push(await payLater(net, alice, dave, 3_000n));
  return { net, alice, bob, carol, dave, times: times as [number, number, number] };
}

const indexTo = (node: FakeNode, peer: FakeNode): number =>
  [...node.channels.ends.values()].find((end) => end.peer === peer.name)!.index;

describe('a list', () => {
  it('is limited to a time, at both ends', async () => {
    const { alice, bob, times } = await threePayments();
    const amounts = (sinceMs?: number, untilMs?: number) =>
      alice.hub
        .listPayments({ ...(sinceMs !== undefined && { sinceMs }), ...(untilMs !== undefined && { untilMs }) })
        .payments.map(({ amountMsat }) => amountMsat);
    expect(amounts()).toEqual([3_000n, 2_000n, 1_000n]);
    expect(amounts(times[1])).toEqual([3_000n, 2_000n]);
    expect(amounts(times[0], times[2] - 1)).toEqual([2_000n, 1_000n]);
    expect(amounts(times[2] + HOUR_MS)).toEqual([]);
    expect(alice.hub.listPayments({ sinceMs: times[1] }).total).toBe(2);
    expect(bob.hub.listInvoices({ untilMs: times[0] }).total).toBe(1);
    expect(bob.hub.listInvoices({ sinceMs: times[1] }).total).toBe(0);
    expect(bob.hub.listForwards({ sinceMs: times[1], untilMs: times[2] }).total).toBe(1);
    expect(bob.hub.listForwards({ sinceMs: times[2] }).total).toBe(0);
  });

  it('is limited to a channel', async () => {
    const { alice, bob, carol, dave } = await threePayments();
    const over = (peer: FakeNode) =>
      alice.hub.listPayments({ channelIndex: indexTo(alice, peer) }).payments.map(({ amountMsat }) => amountMsat);
    expect(over(bob)).toEqual([2_000n, 1_000n]);
    expect(over(dave)).toEqual([3_000n]);
    expect(bob.hub.listInvoices({ channelIndex: indexTo(bob, alice) }).total).toBe(1);
    expect(bob.hub.listInvoices({ channelIndex: indexTo(bob, carol) }).total).toBe(0);
    for (const peer of [alice, carol])
      expect(bob.hub.listForwards({ channelIndex: indexTo(bob, peer), status: 'settled' }).total).toBe(1);
  });

  it('of forwards says what they earned', async () => {
    const { alice, bob, carol, times } = await threePayments();
    const { feeMsat } = bob.hub.listForwards();
    expect(feeMsat).toBeGreaterThan(0n);
    for (const peer of [alice, carol]) expect(bob.hub.earnedWithin({ channelIndex: indexTo(bob, peer) })).toBe(feeMsat);
    expect(bob.hub.earnedWithin({ sinceMs: times[1], untilMs: times[2] })).toBe(feeMsat);
    expect(bob.hub.earnedWithin({ sinceMs: times[2] })).toBe(0n);
  });

  it('counts a payment that succeeded only for the channel that carried it', async () => {
    const net = newNet();
    // Bob cannot pass on what alice sends him, so she pays over dave.
    net.open('alice', 'bob', BALANCE, 0n);
    net.open('bob', 'carol', 500n, BALANCE);
    net.open('alice', 'dave', BALANCE, 0n);
    net.open('dave', 'carol', BALANCE, 0n);
    net.boot();
    const [alice, bob, carol, dave] = ['alice', 'bob', 'carol', 'dave'].map((name) => net.node(name));
    while (alice!.hub.listPayments().payments.every(({ attempts }) => attempts.length < 2))
      await payLater(net, alice!, carol!, 1_000_000n);
    const { total } = alice!.hub.listPayments();
    expect(alice!.hub.listPayments({ channelIndex: indexTo(alice!, bob!) }).total).toBe(0);
    expect(alice!.hub.listPayments({ channelIndex: indexTo(alice!, dave!) }).total).toBe(total);
  });

  it('is read page by page without a gap or a repetition, while new entries come in', async () => {
    const { net, alice, bob } = await threePayments();
    const first = alice.hub.listPayments({ limit: 2 });
    await payLater(net, alice, bob, 4_000n);
    const second = alice.hub.listPayments({ limit: 2, cursor: first.next! });
    expect([...first.payments, ...second.payments].map(({ amountMsat }) => amountMsat)).toEqual([
      3_000n,
      2_000n,
      1_000n,
    ]);
    expect(second.next).toBeUndefined();
  });

  it.each(['listPayments', 'listInvoices'] as const)(
    '%s reads no more over a channel than a page has',
    async (list) => {
      const { alice, bob } = await threePayments();
      const { database, hub } = alice;
      const read = vi.spyOn(database, 'all');
      hub[list]({ channelIndex: indexTo(alice, bob), limit: 1 });
      const [sql = '', ...parameters] = read.mock.calls[0]!;
      read.mockRestore();
      const plan = database.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, ...parameters);
      expect(plan.map(({ detail }) => detail)).not.toContainEqual(expect.stringContaining('ORDER BY'));
    },
  );

  it('never reads all entries to find a few', async () => {
    const { alice, bob } = await threePayments();
    const { database, hub } = alice;
    const [channelIndex, sinceMs] = [indexTo(alice, bob), 1];
    const read = vi.spyOn(database, 'all');
    for (const page of [{ sinceMs }, { status: 'inFlight' }, { tokenId: 1 }] as const) hub.listPayments(page);
    for (const page of [{ sinceMs }, { status: 'accepted' }] as const) hub.listInvoices(page);
    for (const page of [{ channelIndex }, { sinceMs }, { status: 'inFlight' }, { status: 'lost' }] as const)
      hub.listForwards(page);
    hub.searchHashes('payment', 'abcd');
    const queries = [...read.mock.calls];
    read.mockRestore();
    expect(queries.length).toBeGreaterThanOrEqual(10);
    // These indexes have every entry, or every payment. A search in them needs a limit of time.
    const reading = /^SCAN (payments|invoices|circuits)( USING INDEX \w+_by_time)?$|payments_by_time \(purpose=\?\)$/;
    for (const [sql, ...parameters] of queries) {
      const plan = database.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, ...parameters);
      for (const { detail } of plan) expect(detail, sql).not.toMatch(reading);
    }
  });
});
