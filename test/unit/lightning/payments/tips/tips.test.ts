// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Msat } from '../../../../../protocols/units.ts';
import { Seeded } from '../../../../../src/devnet/testing/seeded.ts';
import type { TipRequest } from '../../../../../src/lightning/payments/tips/tips.ts';
import { effort } from '../../../../harness/effort.ts';
import {
  DEFAULT_POLICY,
  FakeNet,
  fates,
  quietly,
  revive,
  run,
  type FakeNode,
} from '../../../../harness/payments/fixtures.ts';
import { after, newNet } from '../../../../harness/payments/nets.ts';

const BALANCE = 100_000_000n;
const MINUTE_MS = 60_000;

/** The host has a channel with the listener. The app is reached through the host, which takes a fee of a satoshi. */
function podcast(): { net: FakeNet; listener: FakeNode; host: FakeNode; app: FakeNode } {
  const net = newNet();
  net.open('listener', 'host', BALANCE, BALANCE);
  net.open('host', 'app', BALANCE, BALANCE);
  net.boot();
  return { net, listener: net.node('listener'), host: net.node('host'), app: net.node('app') };
}

const tipOf = (net: FakeNet, amountMsat: Msat, changes: Partial<TipRequest> = {}): TipRequest => ({
  amountMsat,
  shares: [
    { nodeId: net.node('host').nodeId, split: 90, isFee: false },
    { nodeId: net.node('app').nodeId, split: 10, isFee: false },
  ],
  subject: { podcast: 'Mere Mortals' },
  ...changes,
});

const tip = (net: FakeNet, request: TipRequest): Promise<void> => after(net, net.node('listener').hub.tip(request));

async function pass(net: FakeNet, minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute++) {
    net.clock.advance(MINUTE_MS);
    await net.settle();
  }
}

const sum = (amounts: Msat[]): Msat => amounts.reduce((total, amountMsat) => total + amountMsat, 0n);

/** What a payee received, and what the records say of it. */
function got({ hub }: FakeNode): { msat: Msat; records: Record<string, unknown>[]; totalMsat: Msat } {
  const { invoices } = hub.listInvoices({ limit: 1_000 });
  const records = invoices.flatMap(({ customRecords }) =>
    customRecords.map(({ value }) => JSON.parse(Buffer.from(value).toString()) as Record<string, unknown>),
  );
  return {
    msat: sum(invoices.map(({ receivedMsat = 0n }) => receivedMsat)),
    records,
    totalMsat: sum(records.map((record) => BigInt(record['value_msat_total'] as number))),
  };
}

describe('tips', () => {
  it('of a minute reach each payee in one payment, with the record of podcasting', async () => {
    const { net, listener, host, app } = podcast();
    for (const ts of [10, 20, 30]) await tip(net, tipOf(net, 100_000n, { ts }));
    expect(listener.hub.listTips().map(({ owedMsat }) => owedMsat)).toEqual([270_000n, 30_000n]);
    expect(got(host).msat).toBe(0n);
    await pass(net, 1);
    expect([got(host).msat, got(app).msat]).toEqual([270_000n, 30_000n]);
    expect(got(app).records).toEqual([
      {
        podcast: 'Mere Mortals',
        ts: 30,
        action: 'stream',
        app_name: 'Runnel',
        value_msat: 30_000,
        value_msat_total: 300_000,
      },
    ]);
    await pass(net, 1);
    expect(listener.hub.listTips()).toEqual([]);
    expect(net.clock.pending).toBe(0);
  });

  it('wait until they are worth the fee of their route', async () => {
    const { net, listener, app } = podcast();
    await tip(net, tipOf(net, 50_000n));
    await pass(net, 1);
    // A fee of 1 sat is more than a tenth of 5 sat.
    expect(listener.hub.listTips()).toMatchObject([{ sent: { amountMsat: 45_000n } }, { owedMsat: 5_000n, tries: 1 }]);
    expect(listener.hub.listPayments().total).toBe(1);
    await tip(net, tipOf(net, 60_000n));
    await pass(net, 2);
    expect(got(app).msat).toBe(11_000n);
  });

  it('that fail are said, kept and tried again less and less often, or canceled', async () => {
    const { net, listener, host, app } = podcast();
    await tip(net, tipOf(net, 1_000_000n));
    app.kill();
    await pass(net, 10);
    const [waiting, ...others] = listener.hub.listTips();
    expect(others).toEqual([]);
    expect(waiting).toMatchObject({ nodeId: app.nodeId, owedMsat: 100_000n, problem: expect.any(String) });
    expect(listener.hub.listPayments({ status: 'failed' }).total).toBeLessThan(6);
    app.boot();
    await pass(net, 20);
    expect(got(app).msat).toBe(100_000n);

    await tip(net, tipOf(net, 1_000_000n));
    await after(net, listener.hub.cancelTips(app.nodeId));
    await pass(net, 2);
    expect([got(host).msat, got(app).msat]).toEqual([1_800_000n, 100_000n]);
    expect(listener.hub.listTips()).toEqual([]);
  });

  it('that are canceled in the turn in which they are due are not sent, while the others are', async () => {
    const { net, listener, host, app } = podcast();
    await tip(net, tipOf(net, 1_000_000n));
    const canceled = listener.hub.cancelTips(app.nodeId);
    net.clock.advance(MINUTE_MS);
    await after(net, canceled);
    await pass(net, 2);
    expect([got(host).msat, got(app).msat]).toEqual([900_000n, 0n]);
  });

  it('that were canceled are not sent again if their payment fails', async () => {
    const { net, listener, host } = podcast();
    await tip(net, tipOf(net, 100_000n, { shares: [{ nodeId: host.nodeId, split: 1, isFee: false }] }));
    net.clock.advance(MINUTE_MS);
    const [end] = listener.channels.ends.values();
    while (Object.keys(listener.channels.ends.get(end!.index)!.offered).length === 0) run(net, 1);
    net.drop(end!.link);
    await after(net, listener.hub.cancelTips(host.nodeId));
    await after(
      net,
      listener.dispatcher.inTurn((turn) =>
        listener.channels.giveBack(end!.index, 0n, 'permanent_channel_failure', turn),
      ),
    );
    await pass(net, 5);
    expect(listener.hub.listTips()).toEqual([]);
    expect(listener.hub.listPayments().payments.map(({ status }) => status)).toEqual(['failed']);
  });

  it('that came to more than one payment can carry are sent in several', async () => {
    const { net, listener, app } = podcast();
    const amountMsat = DEFAULT_POLICY.htlcMaximumMsat + 10_000_000n;
    await tip(net, tipOf(net, amountMsat, { shares: [{ nodeId: app.nodeId, split: 1, isFee: false }] }));
    await pass(net, 10);
    expect(listener.hub.listTips()).toEqual([]);
    expect(got(app)).toMatchObject({ msat: amountMsat, totalMsat: amountMsat });
    expect(got(app).records).toHaveLength(2);
  });

  it('all leave at the end of the minute, however many they are', async () => {
    const { net, host } = podcast();
    const shares = [{ nodeId: host.nodeId, split: 1, isFee: false }];
    for (let episode = 0; episode < 50; episode++)
      await tip(net, tipOf(net, 1_000n, { shares, subject: { episode: `${episode}` } }));
    await pass(net, 1);
    for (let turn = 0; turn < 2; turn++) {
      net.clock.advance(1);
      await net.settle();
    }
    expect(got(host).msat).toBe(50_000n);
  });

  it('are not held up once a clock that was days ahead is right', async () => {
    const { net, listener, host } = podcast();
    net.clock.aheadMs = 2 * 24 * 60 * MINUTE_MS;
    await tip(net, tipOf(net, 1_000_000n));
    net.clock.aheadMs = 0;
    listener.kill();
    revive(net);
    await pass(net, 1);
    expect(got(host).msat).toBe(900_000n);
  });

  it('are refused with the cause', async () => {
    const { net } = podcast();
    await expect(tip(net, tipOf(net, 0n))).rejects.toMatchObject({ code: 'amount_invalid' });
    // SQLite could not add up a few of these.
    await expect(tip(net, tipOf(net, 2_000_000_000_000_000_000n))).rejects.toMatchObject({ code: 'amount_invalid' });
    await expect(tip(net, tipOf(net, 1n, { shares: [] }))).rejects.toMatchObject({ code: 'split_invalid' });
    const subject = { message: '\u{1f4a9}'.repeat(250) };
    await expect(tip(net, tipOf(net, 1n, { subject }))).rejects.toMatchObject({ code: 'records_invalid' });
  });

  const seeds = Array.from({ length: effort({ usual: 12, thorough: 400 }) }, (_, seed) => seed);
  it.each(seeds)('reach each payee to the msat and once, whoever is killed: seed %i', async (seed) => {
    const random = new Seeded(`tips ${seed}`);
    const { net, listener, host, app } = podcast();
    let askedMsat = 0n;
    let answeredMsat = 0n;
    for (let step = 0; step < 60; step++) {
      if (listener.isUp && random.chance(60)) {
        const amountMsat = BigInt(random.between(1, 500) * 1_000);
        askedMsat += amountMsat;
        quietly(listener.hub.tip(tipOf(net, amountMsat)).then(() => (answeredMsat += amountMsat)));
      }
      run(net, random.between(0, 8));
      if (random.chance(50)) net.clock.advance(random.between(1, 40) * 1_000);
      if (random.chance(15)) random.pick(Object.values(fates))(random.pick(net.nodes));
      if (random.chance(30)) revive(net);
    }
    revive(net);
    await net.settle();
    // This tip is large enough for the fee, so that nothing is held back.
    await tip(net, tipOf(net, 1_000_000n));
    await pass(net, 200);
    expect(listener.hub.listTips()).toEqual([]);

    const { totalMsat } = got(host);
    expect([got(host).msat, got(app).msat]).toEqual([(totalMsat * 9n) / 10n, totalMsat / 10n]);
    expect(got(app).totalMsat).toBe(totalMsat);
    // A tip without an answer, because the listener was killed, may be on disk or not.
    expect(totalMsat).toBeGreaterThanOrEqual(answeredMsat + 1_000_000n);
    expect(totalMsat).toBeLessThanOrEqual(askedMsat + 1_000_000n);
    const { payments } = listener.hub.listPayments({ status: 'succeeded', limit: 1_000 });
    expect(sum(payments.map(({ amountMsat }) => amountMsat))).toBe(totalMsat);
    expect(listener.localMsat).toBe(BALANCE - totalMsat - sum(payments.map(({ feeMsat }) => feeMsat)));
  });
});
