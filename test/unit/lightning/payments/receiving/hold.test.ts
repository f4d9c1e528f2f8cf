// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import type { HoldTerms } from '../../../../../src/lightning/payments/receiving/invoice-maker.ts';
import { FakeNet, fates, finish, quietly, revive, run, type FakeNode } from '../../../../harness/payments/fixtures.ts';
import { after } from '../../../../harness/payments/nets.ts';

const BALANCE = 100_000_000n;
const AMOUNT = 1_000_000n;
const preimage = new Uint8Array(32).fill(3);
const paymentHash = sha256(preimage);

let net: FakeNet;
let alice: FakeNode;
let carol: FakeNode;

function begin(): void {
  net = new FakeNet();
  net.open('alice', 'bob', BALANCE, BALANCE);
  net.open('bob', 'carol', BALANCE, BALANCE);
  net.boot();
  [alice, carol] = [net.node('alice'), net.node('carol')];
}

beforeEach(begin);
afterEach(() => finish(net));

/** Carol holds a payment of alice's. */
async function hold(terms: HoldTerms = { paymentHash }): Promise<Uint8Array> {
  const made = await after(net, carol.hub.createInvoice({ amountMsat: AMOUNT, hold: terms }));
  await after(net, alice.hub.pay({ invoice: made.invoice! }));
  return made.paymentHash;
}

const statusAtAlice = () => alice.hub.listPayments({ limit: 1 }).payments[0]?.status;
const restsWith = (receivedMsat: bigint) => {
  expect(carol.localMsat).toBe(BALANCE + receivedMsat);
  expect(alice.localMsat).toBe(BALANCE - (receivedMsat === 0n ? 0n : receivedMsat + 1_100n));
  for (const { htlcCount, hub } of net.nodes) {
    expect(htlcCount).toBe(0);
    expect(hub.liveActors).toEqual({ payments: 0, invoices: 0, circuits: 0 });
  }
};

describe('a hold invoice', () => {
  it('holds the payment until its owner gives the preimage, once or twice', async () => {
    await hold();
    expect(statusAtAlice()).toBe('inFlight');
    const accepted = carol.hub.getInvoice(paymentHash);
    // The payer leaves at least the blocks that the invoice asks for: a day, and those that a node needs itself.
    expect(accepted).toMatchObject({
      status: 'accepted',
      isHold: true,
      held: { amountMsat: AMOUNT },
      preimage: undefined,
      receivedMsat: undefined,
    });
    expect(accepted.held!.cancelHeight).toBeGreaterThanOrEqual(net.height + 144);
    expect(carol.hub.listInvoices({ status: 'accepted' }).invoices).toEqual([accepted]);
    expect(carol.published.at(-1)).toEqual({ type: 'invoice', invoice: accepted });

    const paid = await after(net, carol.hub.settleInvoice(paymentHash, preimage));
    expect(paid).toMatchObject({ status: 'paid', receivedMsat: AMOUNT, preimage, held: undefined });
    expect(statusAtAlice()).toBe('succeeded');
    expect(await after(net, carol.hub.settleInvoice(paymentHash, preimage))).toMatchObject({ status: 'paid' });
    await expect(after(net, carol.hub.cancelInvoice(paymentHash))).rejects.toMatchObject({ code: 'invoice_not_open' });
    restsWith(AMOUNT);
  });

  it('gives the payment back when it is canceled, as if the payment hash were unknown', async () => {
    await hold();
    expect(await after(net, carol.hub.cancelInvoice(paymentHash))).toMatchObject({
      status: 'canceled',
      held: undefined,
    });
    expect(alice.hub.getPayment(paymentHash)).toMatchObject({
      status: 'failed',
      failure: { code: 'incorrect_or_unknown_payment_details', nodeId: carol.nodeId },
    });
    expect(await after(net, carol.hub.cancelInvoice(paymentHash))).toMatchObject({ status: 'canceled' });
    await expect(after(net, carol.hub.settleInvoice(paymentHash, preimage))).rejects.toMatchObject({
      code: 'invoice_not_accepted',
      message: expect.stringContaining('it is canceled'),
    });
    restsWith(0n);
  });

  it('refuses a wrong preimage, and none where the node has none', async () => {
    await hold();
    const settle = (given?: Uint8Array) => after(net, carol.hub.settleInvoice(paymentHash, given));
    await expect(settle(new Uint8Array(32))).rejects.toMatchObject({ code: 'preimage_wrong' });
    await expect(settle()).rejects.toMatchObject({ code: 'preimage_missing' });
    expect(carol.hub.getInvoice(paymentHash).status).toBe('accepted');
    expect(statusAtAlice()).toBe('inFlight');
  });

  it('needs no preimage from its owner if this node made it, and shows it only once it is paid', async () => {
    const hash = await hold({});
    expect(carol.hub.getInvoice(hash)).toMatchObject({ status: 'accepted', preimage: undefined });
    const paid = await after(net, carol.hub.settleInvoice(hash, undefined));
    expect(sha256(paid.preimage!)).toEqual(hash);
    restsWith(AMOUNT);
  });

  it('is not settled before it is paid, and nobody learns the preimage then', async () => {
    await after(net, carol.hub.createInvoice({ amountMsat: AMOUNT, hold: { paymentHash } }));
    await expect(after(net, carol.hub.settleInvoice(paymentHash, preimage))).rejects.toMatchObject({
      code: 'invoice_not_accepted',
      details: { status: 'open' },
    });
    const rows = carol.database.all<{ preimage: Uint8Array }>('SELECT preimage FROM invoices');
    expect(rows.map((row) => row.preimage.length)).toEqual([0]);
  });

  it('needs a payment hash of its own', async () => {
    const make = () => after(net, carol.hub.createInvoice({ hold: { paymentHash } }));
    await make();
    await expect(make()).rejects.toMatchObject({ code: 'payment_hash_taken' });
  });

  it.each([false, true])(
    'is canceled before the HTLC comes near its expiry (a restart before: %s)',
    async (restarts) => {
      await hold();
      const { cancelHeight } = carol.hub.getInvoice(paymentHash).held!;
      net.mine(cancelHeight - net.height - 1);
      await net.settle();
      expect(carol.hub.getInvoice(paymentHash).status).toBe('accepted');
      if (restarts) carol.restart();
      net.mine();
      await net.settle();
      expect(carol.hub.getInvoice(paymentHash).status).toBe('canceled');
      expect(statusAtAlice()).toBe('failed');
      restsWith(0n);
    },
  );

  it('is not settled after that height, even if the node has not heard of the block yet', async () => {
    await hold();
    net.height = carol.hub.getInvoice(paymentHash).held!.cancelHeight;
    await expect(after(net, carol.hub.settleInvoice(paymentHash, preimage))).rejects.toMatchObject({
      code: 'invoice_not_accepted',
    });
    expect(statusAtAlice()).toBe('failed');
    restsWith(0n);
  });

  it('is not settled while the chain is old, since the payment may have expired', async () => {
    await hold();
    carol.isChainOld = true;
    await expect(after(net, carol.hub.settleInvoice(paymentHash, preimage))).rejects.toMatchObject({
      code: 'chain_old',
    });
    expect(statusAtAlice()).toBe('inFlight');
    carol.isChainOld = false;
    expect(await after(net, carol.hub.settleInvoice(paymentHash, preimage))).toMatchObject({ status: 'paid' });
  });

  it('does not expire while it holds a payment, also over a restart', async () => {
    await hold();
    net.clock.advance(100_000_000);
    carol.restart();
    await net.settle();
    net.clock.advance(0);
    await net.settle();
    expect(await after(net, carol.hub.settleInvoice(paymentHash, preimage))).toMatchObject({ status: 'paid' });
    restsWith(AMOUNT);
  });
});

describe('the decision about a held payment', () => {
  for (const decision of ['settle', 'cancel'] as const) {
    for (const [fate, befall] of Object.entries(fates)) {
      it(`to ${decision} it holds, whenever the payee is ${fate}, if its owner repeats it`, async () => {
        const decide = (): void =>
          quietly(
            decision === 'settle'
              ? carol.hub.settleInvoice(paymentHash, preimage)
              : carol.hub.cancelInvoice(paymentHash),
          );
        for (let steps = 0, isOver = false; !isOver; steps++) {
          finish(net);
          begin();
          await hold();
          decide();
          isOver = run(net, steps) < steps;
          befall(carol);
          run(net);
          revive(net);
          run(net);
          // The owner got no answer, and asks again.
          decide();
          run(net);
          expect(statusAtAlice(), `after ${steps} steps`).toBe(decision === 'settle' ? 'succeeded' : 'failed');
          restsWith(decision === 'settle' ? AMOUNT : 0n);
        }
      });
    }
  }
});
