// @module-tag long
/** Tries AMP, given routes and rebalances beside repeated calls, URIs, tokens and the lists. */
import { describe, expect, it } from 'vitest';
import { decodeInvoice } from '../../protocols/invoice/decode.ts';
import { encodeInvoice } from '../../protocols/invoice/encode.ts';
import { encodeFeatures } from '../../protocols/wire/features.ts';
import type { TestNode } from '../../src/devnet/testing/testing.ts';
import { contract } from '../../src/features/all/contract.ts';
import { netsOf } from '../harness/books/books.ts';
import { diamond, payerWithBudget, scidOf } from '../harness/mesh/diamond.ts';
import { hostedMesh, LINE } from '../harness/mesh/test-meshes.ts';

const amountMsat = 1_000_000n;
const timesPaid = async (node: TestNode) => (await node.invoices({ status: 'paid' })).total;
const ignore = (): undefined => undefined;

describe('an AMP invoice', () => {
  it('is not paid again by a plain call after an --again payment has failed', async () => {
    const { alice, dave } = await diamond();
    const { invoice } = await dave.invoice({ amountMsat, amp: true });
    expect((await alice.pay({ invoice, amp: true })).status).toBe('succeeded');
    expect((await alice.pay({ invoice, amp: true, again: true, maxFeeMsat: 0n })).status).toBe('failed');
    await alice.pay({ invoice, amp: true });
    expect(await timesPaid(dave)).toBe(1);
  });

  it('is not paid as one of several ways', async () => {
    const { alice, dave } = await diamond();
    const [amp, other] = [await dave.invoice({ amountMsat, amp: true }), await dave.invoice({ amountMsat })];
    const uri = `bitcoin:?lightning=${amp.invoice}&lightning=${other.invoice}`;
    await expect(alice.pay({ invoice: uri, amp: true })).rejects.toMatchObject({ code: 'amp_unsupported' });
    expect((await alice.pay({ invoice: uri })).paymentHash).toBe(other.paymentHash);
  });

  async function rewritten() {
    const { mesh, host } = await hostedMesh('amp', { channels: LINE });
    const [alice, carol] = [mesh.node('alice'), mesh.node('carol')];
    const { signer } = host.simulated('carol').node.options;
    const rewrite = (text: string, changes: object): string =>
      encodeInvoice({ ...decodeInvoice(text), ...changes } as never, (hash) => signer.node.signInvoice(hash));
    return { alice, carol, rewrite };
  }

  it('is paid once, although its payee has renewed its route hints', async () => {
    const { alice, carol, rewrite } = await rewritten();
    const { invoice } = await carol.invoice({ amountMsat, amp: true, routeHints: ['bob'] });
    await alice.pay({ invoice, amp: true });
    await alice.pay({ invoice: rewrite(invoice, { routeHints: [] }), amp: true });
    expect(await timesPaid(carol)).toBe(1);
  });

  it('is paid once if AMP is optional', async () => {
    const { alice, carol, rewrite } = await rewritten();
    const features = encodeFeatures({ var_onion_optin: 'required', payment_secret: 'required', amp: 'optional' });
    const invoice = rewrite((await carol.invoice({ amountMsat })).invoice, { features });
    expect((await alice.pay({ invoice })).status).toBe('succeeded');
    await alice.pay({ invoice, amp: true }).catch(ignore);
    expect(await timesPaid(carol)).toBe(1);
  });
});

describe('a given route', () => {
  it('with a wrong CLTV delta does not spoil the routes of other payments', async () => {
    const { alice, dave, routesOf } = await diamond();
    const app = await payerWithBudget(alice, 5n);
    const [first, last] = (await alice.route({ nodeId: 'dave', amountMsat: 1_000n })).routes[0]!.hops;
    const hops = [{ ...first!, cltvExpiry: last!.cltvExpiry }, last!];
    expect((await app.sendroute({ target: '11'.repeat(32), route: { hops } })).status).toBe('failed');
    const paid = await alice.pay({ invoice: (await dave.invoice({ amountMsat })).invoice });
    expect(routesOf(paid)).toEqual(['bob dave']);
  });

  it('through this node earns it no forwarding fee', async () => {
    const { mesh, alice, bob, carol } = await diamond();
    const { invoice } = await carol.invoice({ amountMsat });
    const { cltvExpiry } = (await alice.route({ nodeId: 'carol', amountMsat })).routes[0]!.hops[0]!;
    const [ab, ac] = [await scidOf(alice, bob), await scidOf(alice, carol)];
    const hops = [
      { nodeId: bob.nodeId, shortChannelId: ab, amountMsat: amountMsat + 9_000n, cltvExpiry: cltvExpiry + 400 },
      { nodeId: alice.nodeId, shortChannelId: ab, amountMsat: amountMsat + 7_000n, cltvExpiry: cltvExpiry + 200 },
      { nodeId: carol.nodeId, shortChannelId: ac, amountMsat, cltvExpiry },
    ];
    await alice.sendroute({ target: invoice, route: { hops } }).catch(ignore);
    await mesh.wait(1_000);
    expect(netsOf(await alice.books({})).forwardFee).toBeUndefined();
  });

  it('returns its own part for a repeated key', async () => {
    const { alice, dave } = await diamond();
    const { invoice: target } = await dave.invoice({ amountMsat });
    const calls = [
      { target, via: ['bob'], amountMsat: 600_000n, idempotencyKey: 'a' },
      { target, via: ['carol'], amountMsat: 400_000n, idempotencyKey: 'b' },
    ];
    const send = async () =>
      (await Promise.all(calls.map((call) => alice.sendroute(call)))).map(({ attempt }) => attempt);
    const first = await send();
    expect(await send()).toEqual(first);
  });
});

describe('a rebalance', () => {
  it('is in the list that the command line names after a lost answer', async () => {
    const { alice } = await diamond();
    expect((await alice.rebalance({ amountMsat, from: 'bob' })).status).toBe('succeeded');
    const transfers = contract.rebalance.spends!.shownBy!.includes('--transfers');
    expect((await alice.payments({ transfers })).total).toBe(1);
  });

  it('that has failed leaves no invoice in the list', async () => {
    const { mesh, alice } = await diamond();
    expect((await alice.rebalance({ amountMsat, from: 'bob', maxFeeMsat: 1n })).status).toBe('failed');
    await mesh.wait(1_000);
    await expect(alice.rebalance({ amountMsat: 900_000_000n, from: 'bob' })).rejects.toThrow('can receive at most');
    expect((await alice.invoices()).total).toBe(0);
  });

  it('is returned for its key after its channel has closed', async () => {
    const { mesh, alice, bob } = await diamond();
    const call = { amountMsat, from: await scidOf(alice, bob), idempotencyKey: 'k' };
    const { paymentHash } = await alice.rebalance(call);
    await alice.close({ channel: call.from });
    await mesh.mine(110);
    expect(await alice.rebalance(call)).toMatchObject({ paymentHash, alreadyPaid: true });
  });

  it('from a channel with too little balance says so', async () => {
    const { alice, bob } = await diamond();
    await alice.keysend({ nodeId: bob.nodeId, amountMsat: 450_000_000n });
    const moved = await alice.rebalance({ amountMsat: 100_000_000n, from: 'bob' });
    expect(moved.failure?.code).toBe('insufficient_balance');
  });
});

it('psbt open has no field `utxos`, which it would ignore', () => {
  expect(Object.keys(contract.psbtOpen.input.shape)).not.toContain('utxos');
});
