// @module-tag long
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { secp256k1 } from '../../../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../../../protocols/hex.ts';
import { makeRefund } from '../../../../../protocols/offer/invoice-request.ts';
import {
  invoiceForm,
  makeInvoice,
  readBolt12Invoice,
  writeBolt12Invoice,
} from '../../../../../protocols/offer/invoice.ts';
import { merkleRoot } from '../../../../../protocols/offer/merkle.ts';
import { MAINNET } from '../../../../../protocols/offer/rules.ts';
import { signatureHash } from '../../../../../protocols/offer/signature.ts';
import type { PayablePath } from '../../../../../protocols/onion/blinded-path.ts';
import { sumOf } from '../../../../../protocols/units.ts';
import { encodeFeatures } from '../../../../../protocols/wire/features.ts';
import { paymentView } from '../../../../../src/api/answers/payments/payment-views.ts';
import { renderPayment, renderPayments } from '../../../../../src/cli/render/payments.ts';
import { faultsOf } from '../../../../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../../../../src/devnet/testing/simulated/mesh.ts';
import { MESH_FORWARDING, type MeshNode } from '../../../../../src/devnet/testing/simulated/node.ts';
import type { PaymentRecord } from '../../../../../src/lightning/payments/records.ts';
import type { PayRequest } from '../../../../../src/lightning/payments/sending/payment-request.ts';
import { directionOf } from '../../../../../src/lightning/routing/graph/channel.ts';
import { channelOf, linkedMesh } from '../../../../harness/mesh/blinded.ts';

const AMOUNT = 1_234_567n;
const SIGNER = new Uint8Array(32).fill(7);

let mesh: Mesh;
let alice: MeshNode, bob: MeshNode, carol: MeshNode, erin: MeshNode;

/** Alice reaches Bob, and he reaches Carol and Dave, behind whom Erin hides. */
beforeAll(async () => {
  mesh = await linkedMesh('blinded payer', [
    ['alice', 'bob', { pushMsat: 0n }],
    ['bob', 'carol'],
    ['bob', 'dave'],
    ['carol', 'erin', { announce: false }],
    ['dave', 'erin', { announce: false }],
  ]);
  [alice, bob, carol, , erin] = mesh.nodes as [MeshNode, MeshNode, MeshNode, MeshNode, MeshNode];
});

afterEach(async () => {
  await mesh.settle();
  expect([...mesh.problems, ...faultsOf(mesh)]).toEqual([]);
});

interface Terms {
  readonly amountMsat?: bigint;
  readonly mpp?: 'required' | 'optional' | 'absent';
  readonly chainHash?: Uint8Array;
  readonly choose?: (paths: readonly PayablePath[]) => readonly PayablePath[];
}

/** Makes an invoice of BOLT 12 with Erin's paths, or those of them that `choose` returns. */
async function bolt12({ amountMsat = AMOUNT, mpp = 'optional', choose = (paths) => paths, ...terms }: Terms = {}) {
  const { chainHash = erin.node.options.chainHash } = terms;
  const nodeId = secp256k1.publicKey(SIGNER);
  const request = makeRefund({
    metadata: mesh.random.bytes(8),
    payerId: nodeId,
    amountMsat,
    description: 'tea',
    chainHash,
  });
  const features = mpp === 'absent' ? undefined : encodeFeatures({ basic_mpp: mpp });
  const made = erin.node.payments.createInvoice({
    amountMsat,
    write: ({ paths, paymentHash, timestamp: createdAt }) =>
      writeBolt12Invoice(
        makeInvoice(request, { paths: choose(paths), createdAt, paymentHash, amountMsat, nodeId, features }, (hash) =>
          secp256k1.signSchnorr(hash, SIGNER),
        ),
      ),
  });
  return (await mesh.outcome(made)).invoice!;
}

const bolt11 = async (amountMsat = AMOUNT): Promise<string> =>
  (await mesh.outcome(erin.node.payments.createInvoice({ amountMsat, blind: true }))).invoice!;

async function ended(payer: MeshNode, paymentHash: Uint8Array): Promise<PaymentRecord> {
  const now = () => payer.node.payments.getPayment(paymentHash);
  await mesh.until('the payment has ended', () => now().status !== 'inFlight');
  return now();
}

const begin = (payer: MeshNode, invoice: string, limits: Omit<PayRequest, 'invoice'> = {}, tokenId?: number) =>
  mesh.outcome(payer.node.payments.pay({ invoice, ...limits }, tokenId));

const pay = async (...args: Parameters<typeof begin>) => ended(args[0], (await begin(...args)).paymentHash);

const balances = (): bigint[] =>
  mesh.nodes.map(({ node }) => sumOf([...node.channels.all()].map(({ data }) => data.toLocalMsat)));

/** Returns the payment, and what it changed for each node. */
async function payAndCount(...args: Parameters<typeof begin>) {
  const before = balances();
  const payment = await pay(...args);
  await mesh.settle();
  return { payment, changes: balances().map((after, index) => after - before[index]!) };
}

const feeOf = ({ payInfo }: PayablePath, amountMsat = AMOUNT): bigint =>
  payInfo.feeBaseMsat + (amountMsat * BigInt(payInfo.feeProportionalMillionths)) / 1_000_000n;
const pathsTaken = ({ attempts }: PaymentRecord) =>
  attempts.map(({ status, route }) => `${route.blindedPath?.index} ${status}`);

/**
 * Makes an invoice with these of Erin's paths. Her first begins at one of her peers, and her second at Bob, from where
 * it leads over the other peer.
 */
async function withPaths(indices: readonly number[], change = (path: PayablePath) => path) {
  let all: readonly PayablePath[] = [];
  const invoice = await bolt12({ choose: (paths) => indices.map((index) => change((all = paths)[index]!)) });
  const peer = mesh.nodes.find(({ nodeId }) => nodeId === hexOf(all[0]!.path.firstNode as Uint8Array))!;
  return { invoice, peer, path: all[indices[0]!]! };
}

describe('a payment to blinded paths', () => {
  it('pays an invoice of BOLT 11 once, and shows the payee as hidden', async () => {
    const invoice = await bolt11();
    const payment = await pay(alice, invoice);
    expect(payment).toMatchObject({ status: 'succeeded', isBlinded: true, amountMsat: AMOUNT, invoice });
    expect(await begin(alice, invoice)).toEqual(payment);
    const view = paymentView(payment, alice.node);
    const shown = `${renderPayment(view)}\n${renderPayments({ total: 1, payments: [view] })}`;
    expect(shown).toMatch(/payee:? +hidden behind blinded paths[^]*then blinded path 1, with [^]*\(hidden\)/);
    for (const secret of [erin.nodeId, view.destination]) expect(shown).not.toContain(secret.slice(0, 12));
  });

  it("pays an invoice of BOLT 12 with the path's fee and that of the way there, to the msat", async () => {
    const { invoice, path } = await withPaths([0]);
    const { payment, changes } = await payAndCount(alice, invoice);
    const { feeBaseMsat, feeProportionalMillionths } = MESH_FORWARDING;
    const toBob = BigInt(feeBaseMsat) + ((AMOUNT + feeOf(path)) * BigInt(feeProportionalMillionths)) / 1_000_000n;
    expect(payment).toMatchObject({ status: 'succeeded', feeMsat: toBob + feeOf(path), description: 'tea', invoice });
    expect(changes).toEqual([-AMOUNT - payment.feeMsat, toBob, expect.anything(), expect.anything(), AMOUNT]);
    expect(sumOf(changes)).toBe(0n);
  });

  it('finds an introduction node that a channel names', async () => {
    const shortChannelId = channelOf(bob, carol).data.shortChannelId!;
    const firstNode = { shortChannelId, direction: directionOf(bob.nodeId, carol.nodeId) };
    const { invoice, path } = await withPaths([1], (each) => ({ ...each, path: { ...each.path, firstNode } }));
    expect(await pay(alice, invoice)).toMatchObject({ status: 'succeeded', feeMsat: feeOf(path) });
  });

  it('costs the introduction node only what later nodes take', async () => {
    const first = await withPaths([0]);
    expect((await payAndCount(first.peer, first.invoice)).payment).toMatchObject({ status: 'succeeded', feeMsat: 0n });
    const { invoice } = await withPaths([1]);
    const { payment, changes } = await payAndCount(bob, invoice);
    // Carol and Dave have the same policy, so the hop that is left costs what the first path does.
    expect(payment).toMatchObject({ status: 'succeeded', feeMsat: feeOf(first.path) });
    expect([changes[1], changes[4]]).toEqual([-AMOUNT - payment.feeMsat, AMOUNT]);
  });

  it('goes in parts over two paths if the invoice requires parts, and in one if it forbids them', async () => {
    const parts = await pay(alice, await bolt12({ mpp: 'required' }));
    expect(parts.status).toBe('succeeded');
    expect(new Set(pathsTaken(parts)).size).toBe(2);
    const whole = await pay(alice, await bolt12({ mpp: 'absent', amountMsat: 600_000_000n }));
    expect(whole).toMatchObject({ status: 'failed', attempts: [], failure: { code: 'no_route' } });
  });

  it.each([
    ['a stranger', () => alice, [0, 1]],
    ['the introduction node', () => bob, [2, 1]],
  ])('takes the next path if one is dead and blames no channel, if the payer is %s', async (_, payer, indices) => {
    const { invoice, peer } = await withPaths(indices);
    mesh.cut(peer, erin);
    await mesh.runFor(1_000);
    const payment = await pay(payer(), invoice);
    expect(pathsTaken(payment)).toEqual(['0 failed', '1 succeeded']);
    const [failed] = paymentView(payment, payer().node).attempts;
    expect(failed?.failure?.message).toMatch(`blinded path 1, which begins at ${peer.name}, failed the payment: `);
    expect(failed?.learnt.filter(({ kind }) => kind !== 'carried')).toEqual([
      { kind: 'excluded', blindedPath: 0, text: 'this payment avoids blinded path 1, or sends less over it' },
    ]);
  });

  it('goes on over the next path after the payer was killed', async () => {
    const { invoice, peer } = await withPaths([0, 1]);
    mesh.cut(peer, erin);
    const { paymentHash } = await begin(alice, invoice);
    await mesh.until('Bob forwards the HTLC', () => channelOf(bob, peer).htlcs.size > 0);
    alice.crash();
    await mesh.runFor(5_000);
    alice.start();
    expect(pathsTaken(await ended(alice, paymentHash))).toEqual(['0 failed', '1 succeeded']);
  });

  it('gives a canceled invoice up after a few attempts, however much it may spend on fees', async () => {
    const made = await mesh.outcome(erin.node.payments.createInvoice({ amountMsat: AMOUNT, blind: true }));
    await mesh.outcome(erin.node.payments.cancelInvoice(made.paymentHash));
    const { attempts, failure } = await pay(alice, made.invoice!, { maxFeeMsat: AMOUNT });
    // Each of three paths fails three times, and other parts may be on their way by then.
    expect(attempts.length).toBeLessThan(16);
    expect(failure).toMatchObject({ code: 'no_route', cause: 'no other route is left' });
  });

  it('sends no path key to a peer that does not know it', async () => {
    const { invoice } = await withPaths([1]);
    const features = vi.spyOn(bob.node.peers, 'features').mockReturnValue(Uint8Array.of(1));
    const { paymentHash } = await begin(bob, invoice);
    const offered = () => [...bob.node.channels.all()].flatMap(({ htlcs }) => [...htlcs.rows()]);
    await mesh.until('Bob offers the HTLC', () => offered().length > 0);
    features.mockRestore();
    expect(offered().map(({ details }) => details.pathKey)).toEqual([undefined]);
    expect((await ended(bob, paymentHash)).status).toBe('succeeded');
  });

  it('counts against the budget of a token', async () => {
    const budget = { amountMsat: 2n * AMOUNT, per: 'day' } as const;
    const { token } = alice.node.tokens.create({ name: 'app', can: ['pay'], budget, expiresAtMs: undefined });
    const { feeMsat } = await pay(alice, await bolt12(), {}, token.id);
    expect(alice.node.payments.spentMsat(token)).toBe(AMOUNT + feeMsat);
    await expect(begin(alice, await bolt12(), {}, token.id)).rejects.toMatchObject({ code: 'budget_exceeded' });
  });

  it('is refused where it cannot work', async () => {
    const refusal = (begun: Promise<unknown>) => begun.then(String, ({ code }: { code: string }) => code);
    const probe = (target: string) => mesh.outcome(alice.node.payments.probe({ target }));
    expect(await refusal(begin(erin, await bolt11()))).toBe('payee_is_self');
    expect(await refusal(begin(erin, await bolt12()))).toBe('payee_is_self');
    expect(await refusal(begin(alice, await bolt12({ chainHash: MAINNET })))).toBe('bolt12_wrong_chain');
    expect(await refusal(begin(alice, await bolt12(), { amountMsat: 1n }))).toBe('amount_not_asked');
    expect(await refusal(begin(alice, await bolt12({ mpp: 'required' }), { maxParts: 1 }))).toBe('parts_required');
    expect(await refusal(probe(await bolt11()))).toBe('probe_blinded');
    expect(await refusal(probe(await bolt12()))).toBe('probe_blinded');
    const dear = await pay(alice, await bolt12(), { maxFeeMsat: 1n });
    expect(dear.failure?.cause).toMatch(/more than the fee limit/);
  });

  it("is refused if the invoice names an offer's issuer, and another key has signed it", async () => {
    const forged = { ...readBolt12Invoice(await bolt12()), offerIssuerId: bytesOf(carol.nodeId) };
    const { signature: _, ...fields } = forged;
    const signature = secp256k1.signSchnorr(signatureHash('invoice', merkleRoot(invoiceForm.records(fields))), SIGNER);
    await expect(begin(alice, writeBolt12Invoice({ ...fields, signature }))).rejects.toThrow("the offer's issuer");
  });

  it('goes in parts over two paths if neither can carry the amount', async () => {
    const { payment, changes } = await payAndCount(alice, await bolt11(600_000_000n));
    expect(pathsTaken(payment).sort()).toEqual(['0 succeeded', '1 succeeded']);
    expect([changes[0], changes[4]]).toEqual([-600_000_000n - payment.feeMsat, 600_000_000n]);
  });
});
