// @module-tag long
import { describe, expect, it } from 'vitest';
import type { TestNode } from '../../../../../src/devnet/testing/testing.ts';
import { channelWith, diamond, payerWithBudget } from '../../../../harness/mesh/diamond.ts';
import { meshFor } from '../../../../harness/mesh/test-meshes.ts';

const amountMsat = 60_000_000n;

/** alice has three channels with bob. The first can receive nothing, the second 95,000 sat, and the third 390,000. */
async function parallel(isPrivate = false) {
  const channel = (capacitySat: bigint, pushMsat: bigint) =>
    ({ from: 'alice', to: 'bob', capacitySat, pushMsat, private: isPrivate }) as const;
  const mesh = await meshFor({
    seed: 'parallel',
    channels: [channel(2_000_000n, 0n), channel(500_000n, 100_000_000n), channel(1_000_000n, 400_000_000n)],
  });
  const sorted = async (node: TestNode) => {
    const { channels } = await node.channels();
    return [2_000_000n, 500_000n, 1_000_000n].map((sat) => channels.find(({ capacitySat }) => capacitySat === sat)!);
  };
  const [from = '', to = '', third = ''] = (await sorted(mesh.alice)).map(({ shortChannelId }) => shortChannelId);
  const balances = async () => (await sorted(mesh.alice)).map(({ localMsat }) => localMsat);
  /** Pays alice over one channel, so that it lacks room, while `circle` is on its way to him. */
  async function whileDrained<Result>(
    circle: () => Promise<Result>,
    over = to,
    drainedMsat = amountMsat,
  ): Promise<Result> {
    const { invoice } = await mesh.alice.invoice({ amountMsat: drainedMsat });
    const [result, drained] = await Promise.all([circle(), mesh.bob.pay({ invoice, firstChannels: [over] })]);
    expect(drained.status).toBe('succeeded');
    await mesh.wait(1_000);
    return result;
  }
  return { mesh, from, to, third, balances, whileDrained };
}

describe('a rebalance between parallel channels', () => {
  it.each([false, true])(
    'moves the amount into the chosen channel, once for each key (private: %s)',
    async (isPrivate) => {
      const { mesh, from, to, balances } = await parallel(isPrivate);
      const [a = 0n, b = 0n, c = 0n] = await balances();
      const call = { amountMsat, from, to, idempotencyKey: 'k' };
      const { feeMsat, paymentHash } = await mesh.alice.rebalance(call);
      expect(await mesh.alice.rebalance(call)).toMatchObject({ paymentHash, alreadyPaid: true });
      await mesh.wait(1_000);
      expect(await balances()).toEqual([a - amountMsat - feeMsat, b + amountMsat, c]);
    },
  );

  it('is refused if the chosen channel cannot receive the amount', async () => {
    const { mesh, from, to } = await parallel();
    await expect(mesh.alice.rebalance({ amountMsat: 200_000_000n, from, to })).rejects.toThrow(
      `channel ${to} can receive at most`,
    );
    expect((await mesh.alice.invoices({ status: 'open' })).total).toBe(0);
  });

  it('pays no fee if the peer returns the money over another channel', async () => {
    const { mesh, from, to, balances, whileDrained } = await parallel();
    const [a = 0n, b = 0n, c = 0n] = await balances();
    const payment = await whileDrained(() => mesh.alice.rebalance({ amountMsat, from, to }));
    expect(payment).toMatchObject({ status: 'failed', feeMsat: 0n });
    expect(payment.failure?.message).toContain('instead of the chosen one');
    expect(payment.attempts.map(({ failure }) => failure?.code)).toEqual(Array(10).fill('wrong_channel'));
    expect(payment.attempts[0]?.route.hops.at(-1)?.shortChannelId).not.toBe(to);
    expect(await balances()).toEqual([a, b + amountMsat, c]);
  });

  it('reports the channel that the money came over, if that is allowed too', async () => {
    const { mesh, from, to, third, balances, whileDrained } = await parallel();
    const [, b = 0n] = await balances();
    // The router prefers the larger channel, which the payment to alice has emptied when the HTLC gets there.
    const { paymentHash } = await whileDrained(() => mesh.alice.rebalance({ amountMsat, from }), third, 350_000_000n);
    await mesh.restart('alice');
    const { attempts } = await mesh.alice.payment({ paymentHash });
    expect(attempts.map(({ route }) => route.hops.at(-1)?.shortChannelId)).toEqual([to]);
    expect((await balances())[1]).toBe(b + amountMsat);
  });

  it('is also checked if the caller gives the route', async () => {
    const { mesh, from, to, third, whileDrained } = await parallel();
    const { invoice: target } = await mesh.alice.invoice({ amountMsat });
    const refused = await whileDrained(() => mesh.alice.sendroute({ target, via: [from, to] }));
    expect(refused).toMatchObject({ status: 'failed', failure: { code: 'wrong_channel' } });
    expect((await mesh.alice.sendroute({ target, via: [from, third] })).status).toBe('succeeded');
  });
});

describe("paying one's own invoice", () => {
  it('is not possible by a keysend that reveals its preimage', async () => {
    const { alice, dave } = await diamond();
    const terms = { amountMsat: 1_000_000n, preimage: '22'.repeat(32) };
    await alice.invoice(terms);
    await expect(alice.keysend({ nodeId: dave.nodeId, ...terms })).rejects.toMatchObject({ code: 'preimage_used' });
  });

  it('needs `circular`, and leaves and returns as the caller says', async () => {
    const { alice, carol, routesOf } = await diamond();
    const { invoice, paymentHash } = await alice.invoice({ amountMsat });
    expect((await alice.pay({ invoice })).failure?.message).toContain('--circular');
    const beforeMsat = (await channelWith(alice, carol)).localMsat;
    expect(routesOf(await alice.pay({ invoice, circular: true, lastHop: 'carol' }))).toEqual(['bob dave carol alice']);
    expect((await alice.invoices({ paymentHash })).invoices[0]?.status).toBe('paid');
    await expect.poll(async () => (await channelWith(alice, carol)).localMsat).toBe(beforeMsat + amountMsat);
    const free = await alice.pay({ invoice: (await alice.invoice({ amountMsat })).invoice, circular: true });
    expect(routesOf(free)).toEqual(['carol dave bob alice']);
  });

  it('is a probe if no invoice has its hash, but is refused for the hash of a paid invoice', async () => {
    const { alice, bob } = await diamond();
    const via = ['bob', 'dave', 'carol', alice.nodeId];
    const { failure } = await alice.sendroute({ target: 'ab'.repeat(32), via, amountMsat });
    expect(failure).toMatchObject({ code: 'incorrect_or_unknown_payment_details', nodeId: alice.nodeId });
    const { invoice, paymentHash } = await alice.invoice({ amountMsat });
    await bob.pay({ invoice });
    await expect(alice.sendroute({ target: paymentHash, via, amountMsat })).rejects.toThrow('the invoice is paid');
  });

  it('leaves the invoice open after a failure, and is refused once another node has paid it', async () => {
    const { alice, bob } = await diamond();
    const { invoice } = await alice.invoice({ amountMsat });
    expect((await alice.pay({ invoice, circular: true, maxFeeMsat: 1n })).status).toBe('failed');
    expect((await bob.pay({ invoice })).status).toBe('succeeded');
    await expect(alice.pay({ invoice, circular: true })).rejects.toThrow('the invoice is paid');
    await expect(alice.sendroute({ target: invoice, via: ['bob', 'dave', 'carol'] })).rejects.toThrow(
      'the invoice is paid',
    );
  });

  it('counts in full against a budget, so that a refund cannot take more out of the node', async () => {
    const { mesh, alice } = await diamond();
    const app = await payerWithBudget(alice, 100_000n);
    const circle = async () => app.pay({ invoice: (await app.invoice({ amountMsat })).invoice, circular: true });
    const { feeMsat } = await circle();
    await mesh.restart('alice');
    expect((await alice.tokens()).tokens[0]?.budget?.spentMsat).toBe(amountMsat + feeMsat);
    await expect(circle()).rejects.toMatchObject({ code: 'budget_exceeded' });
  });

  it('never shows a token the preimage of a rebalance in flight, which costs it only fees', async () => {
    const { mesh, alice, dave } = await diamond();
    const app = await payerWithBudget(alice, 1_000n);
    await mesh.hold(dave);
    const { paymentHash, status } = await app.rebalance({ amountMsat, from: 'bob', timeoutSeconds: 1 });
    expect(status).toBe('inFlight');
    expect((await app.invoices({ paymentHash })).invoices[0]).not.toHaveProperty('preimage');
    await expect(app.settleinvoice({ paymentHash })).rejects.toThrow('has not arrived');
  });
});
