/** Alice pays dave over bob and carol, or over the dearer erin. Whole nodes tell her who was slow and who garbled. */
// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { learntView } from '../../../src/api/answers/payments/learnt-view.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { PaymentRecord } from '../../../src/lightning/payments/records.ts';
import { CurrentTurn } from '../../../src/lightning/payments/switch/current-turn.ts';
import { HtlcResponder } from '../../../src/lightning/payments/switch/htlc-responder.ts';

const CHANNELS = ['alice bob', 'bob carol', 'carol dave', 'bob erin', 'erin dave'].map((pair) => pair.split(' '));

async function start() {
  const mesh = await Mesh.create({ seed: 'attribution', nodes: ['alice', 'bob', 'carol', 'dave', 'erin'] });
  const [alice, erin] = [mesh.named('alice'), mesh.named('erin')];
  erin.forwarding = { feeBaseMsat: 1_100 };
  erin.crash();
  erin.start();
  await mesh.runFor(1_000);
  for (const [a, b] of CHANNELS) await mesh.outcome(mesh.openChannel(mesh.named(a!), mesh.named(b!), 1_000_000n));
  await mesh.mine(6);
  await mesh.runFor(120_000);
  const nameOf = (nodeId = '') => mesh.nodes.find((node) => node.nodeId === nodeId)!.name;

  const begin = async (hold?: object) => {
    const paymentHash = await mesh.outcome(mesh.pay(alice, mesh.named('dave'), 100_000n, hold));
    await mesh.runFor(1_000);
    return paymentHash;
  };
  const finish = async (paymentHash: Uint8Array) => {
    await mesh.until('the payment ends', () => alice.node.payments.liveActors.payments === 0);
    expect(mesh.problems).toEqual([]);
    return alice.node.payments.getPayment(paymentHash);
  };
  const middles = ({ attempts }: PaymentRecord) => attempts.map(({ route }) => nameOf(route.hops[1]?.nodeId));
  const lessons = ({ attempts }: PaymentRecord, kind: string) =>
    attempts.flatMap(({ learnt }) =>
      learnt.filter((each) => each.kind === kind).map((each) => learntView(each, nameOf).text),
    );
  return { mesh, carol: mesh.named('carol'), dave: mesh.named('dave'), begin, finish, middles, lessons };
}

describe('attribution data', () => {
  it.each(['settleInvoice', 'cancelInvoice'] as const)(
    'blames the hop that held a payment up until %s came through, and the next payment avoids it',
    async (decide) => {
      const { mesh, carol, dave, begin, finish, middles, lessons } = await start();
      const paymentHash = await begin({});
      mesh.cut(carol, dave);
      await mesh.runFor(1_000);
      await mesh.outcome(dave.node.payments[decide](paymentHash));
      // Dave's answer waits on his disk, and must still have its data when he is back.
      dave.crash();
      await mesh.runFor(30_000);
      mesh.mend();
      const slow = await finish(paymentHash);
      expect(middles(slow)).toEqual(['carol']);
      expect(lessons(slow, 'held')).toEqual([
        expect.stringMatching(
          /^carol held the HTLC for \d\d\.\d s, so later payments trust \S+ from carol to dave less$/,
        ),
      ]);
      expect(middles(await finish(await begin()))).toEqual(['erin']);
    },
  );

  it('blames nobody for a payee who holds a payment', async () => {
    const { mesh, dave, begin, finish, middles, lessons } = await start();
    const paymentHash = await begin({});
    await mesh.runFor(30_000);
    await mesh.outcome(dave.node.payments.settleInvoice(paymentHash));
    expect(lessons(await finish(paymentHash), 'held')).toEqual([]);
    expect(middles(await finish(await begin()))).toEqual(['carol']);
  });

  it('only shows a delay whose end is not known, since the payee started again and lost its time', async () => {
    const { mesh, dave, begin, finish, middles, lessons } = await start();
    const paymentHash = await begin({});
    dave.crash();
    dave.start();
    await mesh.runFor(30_000);
    await mesh.outcome(dave.node.payments.settleInvoice(paymentHash));
    expect(lessons(await finish(paymentHash), 'held')).toEqual([
      expect.stringMatching(/^carol or a node after it held the HTLC for 3\d\.\d s$/),
    ]);
    expect(middles(await finish(await begin()))).toEqual(['carol']);
  });

  it('passes on the longest failure that a message holds, although its own data must fit in too', async () => {
    const { mesh, carol, dave, begin, finish } = await start();
    const paymentHash = await begin({});
    const { removeHtlc } = CurrentTurn.prototype;
    const spy = vi.spyOn(CurrentTurn.prototype, 'removeHtlc');
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(function (this: CurrentTurn, htlc) {
      removeHtlc.call(this, htlc, { kind: 'failed', reason: new Uint8Array(65_491) });
    });
    await mesh.outcome(dave.node.payments.cancelInvoice(paymentHash));
    const payment = await finish(paymentHash);
    expect(payment.attempts[0]?.failure).toMatchObject({ code: 'unreadable_failure', nodeId: carol.nodeId });
  });

  it('finds the hop that garbles a failure, and spares the channels before it', async () => {
    const { mesh, carol, dave, begin, finish, middles, lessons } = await start();
    const paymentHash = await begin({});
    // Dave makes the failure, and carol is the first to pass it on.
    const { passFailure } = HtlcResponder.prototype;
    const spy = vi.spyOn(HtlcResponder.prototype, 'passFailure');
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(function (this: HtlcResponder, htlc, secret, packet, data) {
      passFailure.call(this, htlc, secret, packet.toReversed(), data);
    });
    await mesh.outcome(dave.node.payments.cancelInvoice(paymentHash));
    const payment = await finish(paymentHash);
    expect(payment.attempts[0]?.failure).toMatchObject({ code: 'unreadable_failure', nodeId: carol.nodeId });
    expect(lessons(payment, 'failed')).toEqual([expect.stringMatching(/from carol to dave cannot be used for now$/)]);
    expect(middles(payment)).toEqual(['carol', 'erin']);
  });
});
