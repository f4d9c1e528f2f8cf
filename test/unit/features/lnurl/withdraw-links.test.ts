// @module-tag long
import { beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { MAX_FAILURES_PER_USE, MAX_IN_FLIGHT } from '../../../../machines/lnurl/withdraw-link.machine.ts';
import { outputWithoutFunds } from '../../../../src/api/hidden-funds.ts';
import type { Token } from '../../../../src/api/tokens/token.ts';
import { StorageError } from '../../../../src/common/storage/database.ts';
import { faultsOf } from '../../../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { contract, type Input } from '../../../../src/features/all/contract.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { archiveBefore } from '../../../../src/features/history/archiver.ts';
import { MemoryArchive } from '../../../harness/books/archive.ts';
import { secretOf, SERVED_AT, urlOf } from '../../../harness/lnurl/withdraw-links.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf, balanceOf, killedDuring, paid } from '../../../harness/offers/offer-mesh.ts';

const AMOUNT_MSAT = 100_000n;
let mesh: Mesh;
/** The shop pays ann over the hub. */
let shop: MeshNode;
let hub: MeshNode;
let ann: MeshNode;
const api = (node: MeshNode) => apiOf(mesh, node);

async function give(terms: Input<'createwithdrawlink'> = {}, caller?: Token) {
  const amount = terms.refundOf === undefined && { amountMsat: AMOUNT_MSAT };
  const made = await api(shop).createwithdrawlink({ ...amount, servedAt: SERVED_AT, ...terms }, caller);
  const secret = secretOf(made);
  const pay = (invoice: string) => api(shop).paywithdrawlink({ secret, invoice });
  return {
    ...made,
    secret,
    pay,
    claim: async (payee = ann) => pay((await api(payee).invoice({ amountMsat: made.amountMsat })).invoice),
    terms: () => api(shop).withdrawlinkterms({ secret }),
    shown: async () => (await api(shop).withdrawlinks({ link: made.linkId })).links[0]!,
  };
}

const invoiceOf = async (payee = ann, amountMsat = AMOUNT_MSAT) => (await api(payee).invoice({ amountMsat })).invoice;
const heldInvoice = (amountMsat = AMOUNT_MSAT) => api(ann).holdinvoice({ amountMsat });
const tokenOf = async (input: Input<'createtoken'>) => shop.node.tokens.get((await api(shop).createtoken(input)).id);

/** A mesh with a held HTLC counts as settled. */
const rest = () => mesh.runFor(1_000).then(() => mesh.settle());

async function start(pairs: string): Promise<void> {
  mesh = await meshOf(pairs, 'withdraw links');
  [shop, hub, ann] = [mesh.named('s'), mesh.named('h'), mesh.named('a')];
}

describe('a withdraw link', () => {
  beforeAll(() => start('sh ha'));

  it('pays each use once, and labels the payments', async () => {
    const before = balanceOf(ann);
    const link = await give({ uses: 2, description: 'Thanks' });
    const url = `https://shop.example/lnurlw/${link.secret}`;
    expect(await link.terms()).toEqual({ url, description: 'Thanks', minMsat: AMOUNT_MSAT, maxMsat: AMOUNT_MSAT });
    const invoice = await invoiceOf();
    const first = await link.pay(invoice);
    expect(first.status).toBe('succeeded');
    expect(await link.pay(`lightning:${invoice}`.toUpperCase())).toEqual(first);
    expect(await link.shown()).toMatchObject({ status: 'open', paid: 1, inFlight: 0 });
    await link.claim();
    await expect(link.claim()).rejects.toThrow('used up');
    await expect(link.terms()).rejects.toThrow('used up');
    expect(await link.pay(invoice)).toEqual(first);
    await rest();
    expect(balanceOf(ann) - before).toBe(2n * AMOUNT_MSAT);
    const { label } = await api(shop).payment({ paymentHash: first.paymentHash });
    expect(label).toBe(`withdraw link ${link.linkId.slice(0, 16)}`);
  });

  it('pays no more than its uses to invoices that race', async () => {
    const before = balanceOf(ann);
    const { secret, shown } = await give({ uses: 3 });
    const invoices = [];
    while (invoices.length < 10) invoices.push(await invoiceOf());
    const calls = [...invoices, ...invoices].map((invoice) => nodeApi(shop.node).paywithdrawlink({ secret, invoice }));
    const results = await mesh.outcome(Promise.allSettled(calls));
    await rest();
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(6);
    expect(await shown()).toMatchObject({ status: 'used', paid: 3 });
    expect(balanceOf(ann) - before).toBe(3n * AMOUNT_MSAT);
  });

  it('keeps a use while its HTLC is held, and frees it when the payment has failed', async () => {
    const link = await give();
    const { invoice, paymentHash } = await heldInvoice();
    expect(await link.pay(invoice)).toEqual({ paymentHash, status: 'inFlight' });
    await mesh.runFor(300_000);
    await expect(link.claim()).rejects.toThrow('paying other invoices');
    expect(await link.shown()).toMatchObject({ status: 'paying', inFlight: 1 });
    await api(ann).cancelinvoice({ paymentHash });
    await rest();
    expect(await link.shown()).toMatchObject({ status: 'open', paid: 0, inFlight: 0, problem: expect.any(String) });
    await link.claim();
    expect(await link.shown()).not.toHaveProperty('problem');
  });

  it('has only so many payments in flight', async () => {
    const link = await give({ uses: 100, amountMsat: 1_000n });
    const held = [];
    while (held.length < MAX_IN_FLIGHT) held.push(await heldInvoice(1_000n));
    const { secret } = link;
    await mesh.outcome(Promise.all(held.map(({ invoice }) => nodeApi(shop.node).paywithdrawlink({ secret, invoice }))));
    await expect(link.claim()).rejects.toThrow('paying other invoices');
    await mesh.outcome(Promise.all(held.map(({ paymentHash }) => nodeApi(ann.node).cancelinvoice({ paymentHash }))));
    await rest();
    expect(await link.claim()).toMatchObject({ status: 'succeeded' });
  });

  it('stops after too many failures, whose cause only the owner learns', async () => {
    const link = await give({ maxFeeMsat: 0n });
    const invoice = await invoiceOf();
    for (let tries = 0; tries < MAX_FAILURES_PER_USE; tries++)
      await expect(link.pay(invoice)).rejects.toThrow(/^The invoice could not be paid\./);
    const shown = await link.shown();
    expect(shown).toMatchObject({ status: 'stopped', problem: expect.stringContaining('fee') });
    expect(outputWithoutFunds(shown)).toMatchObject({ problem: 'the payment failed' });
    await expect(link.claim(hub)).rejects.toThrow('no longer works');
  });

  it('counts a failed invoice that the owner has paid by hand', async () => {
    const link = await give({ maxFeeMsat: 0n });
    const invoice = await invoiceOf();
    await expect(link.pay(invoice)).rejects.toThrow('could not be paid');
    await paid(mesh, shop, { invoice });
    expect(await link.shown()).toMatchObject({ status: 'used', paid: 1, inFlight: 0 });
  });

  it('refuses a wrong invoice without using anything up', async () => {
    const link = await give({ amountMsat: 100_500n });
    const paidBefore = await invoiceOf();
    await paid(mesh, shop, { invoice: paidBefore });
    const { invoice: amp } = await api(ann).invoice({ amountMsat: AMOUNT_MSAT, amp: true });
    for (const [invoice, reason] of [
      [await invoiceOf(ann, 100_501n), 'pays 100.5 sat, but the invoice is for 100'],
      [await invoiceOf(ann, 99_999n), 'but the invoice is for 99'],
      [(await api(ann).invoice({})).invoice, 'has no amount'],
      ['lnbcrt1nothing', 'The invoice is invalid'],
      [paidBefore, 'could not be paid'],
      [amp, 'could not be paid'],
      [await invoiceOf(shop), 'could not be paid'],
    ] as const)
      await expect(link.pay(invoice)).rejects.toThrow(reason);
    expect(await link.shown()).toMatchObject({ status: 'open', paid: 0, inFlight: 0 });
    expect(await link.pay(await invoiceOf())).toMatchObject({ status: 'succeeded' });
  });

  it('does not take over the payment of another link', async () => {
    const [first, second] = [await give(), await give()];
    const { invoice, paymentHash } = await heldInvoice();
    await first.pay(invoice);
    await expect(second.pay(invoice)).rejects.toThrow('could not be paid');
    await api(ann).settleinvoice({ paymentHash });
    await rest();
    expect([await first.shown(), await second.shown()]).toMatchObject([{ paid: 1 }, { paid: 0, inFlight: 0 }]);
  });

  it('ends when it expires, and still counts the payment in flight', async () => {
    const link = await give({ uses: 2, expirySeconds: 60 });
    const { invoice, paymentHash } = await heldInvoice();
    await link.pay(invoice);
    await mesh.runFor(60_000);
    await expect(link.claim()).rejects.toThrow('expired');
    await api(ann).settleinvoice({ paymentHash });
    await rest();
    expect(await link.shown()).toMatchObject({ status: 'expired', paid: 1, inFlight: 0 });
  });

  it.each([
    ['the first digits of its id', ({ linkId }: { linkId: string }) => linkId.slice(0, 8)],
    ['its code in capitals', ({ link }: { link: string }) => `lightning:${link}`.toUpperCase()],
    ['its URL of LUD-17', ({ link }: { link: string }) => urlOf(link).replace('https', 'lnurlw')],
  ])('is revoked by %s', async (_, refOf) => {
    const link = await give();
    const input = contract.revokewithdrawlink.input.parse({ link: refOf(link) });
    expect(await api(shop).revokewithdrawlink(input)).toMatchObject({ status: 'revoked' });
    await expect(link.claim()).rejects.toThrow('revoked');
  });

  it('warns whoever may read if the channels cannot pay all uses', async () => {
    const terms = { amountMsat: 50_000_000n, uses: 4 };
    expect(await give({ ...terms, uses: 1 })).not.toHaveProperty('outboundWarning');
    expect((await give(terms)).outboundWarning).toMatch(/pays up to 200\s000 sat, but/);
    const token = await tokenOf({ can: ['pay'], budgetSat: 1_000_000n });
    expect(await give(terms, token)).not.toHaveProperty('outboundWarning');
  });

  it.each([
    [1, 16],
    [1_000, 4],
  ])('with %i uses splits a payment into at most %i parts', async (uses, maxParts) => {
    const pay = vi.spyOn(shop.node.payments.inTurnApi.payments, 'pay');
    await (await give({ uses })).claim();
    expect(pay.mock.calls).toMatchObject([[{ search: { maxParts } }]]);
    pay.mockRestore();
  });

  it('needs a URL', async () => {
    await expect(give({ servedAt: undefined })).rejects.toMatchObject({ code: 'public_url_missing' });
  });

  it("stays within its token's budget, and ends with the token", async () => {
    const token = await tokenOf({ can: ['pay'], budgetSat: 210n });
    await expect(give({ uses: 3 }, token)).rejects.toThrow('the withdraw link may cost up to 315 sat');
    const [first, second] = [await give({ uses: 2 }, token), await give({ uses: 2 }, token)];
    await first.claim();
    await second.claim();
    await expect(first.claim()).rejects.toThrow(/^The invoice could not be paid\./);
    expect(await first.shown()).toMatchObject({ status: 'open', problem: expect.stringContaining('budget') });
    await api(shop).revoketoken({ token: token.name });
    await expect(first.terms()).rejects.toThrow('revoked');
    expect((await first.shown()).problem).toContain('its token was revoked');
  });

  it('is hidden from other tokens', async () => {
    const reader = await tokenOf({ can: ['read'] });
    const other = await tokenOf({ can: ['pay'], budgetSat: 1_000n });
    const { linkId } = await give();
    const { links } = await api(shop).withdrawlinks({}, reader);
    expect([links[0]!.linkId, links.filter(({ link }) => link !== undefined)]).toEqual([linkId, []]);
    expect(await api(shop).withdrawlinks({}, other)).toEqual({ total: 0, links: [] });
    await expect(api(shop).revokewithdrawlink({ link: linkId }, other)).rejects.toThrow('no such withdraw link');
  });

  it('refunds no more than a sale has brought, however many links there are', async () => {
    const token = await tokenOf({ can: ['invoice', 'refund'] });
    await paid(mesh, shop, { invoice: await invoiceOf(ann, 20_000_000n) });
    await rest();
    const { invoice, paymentHash: refundOf } = await api(shop).invoice({ amountMsat: 2_345_000n }, token);
    await expect(give({ refundOf }, token)).rejects.toMatchObject({ code: 'invoice_not_paid' });
    await paid(mesh, ann, { invoice });
    await expect(give({}, token)).rejects.toMatchObject({ code: 'right_missing' });
    await expect(give({ refundOf }, await tokenOf({ can: ['invoice', 'refund'] }))).rejects.toThrow('no invoice');
    await expect(give({ refundOf, amountMsat: 2_345_001n }, token)).rejects.toMatchObject({ code: 'refund_exceeds' });
    const [first, second] = [await give({ refundOf }, token), await give({ refundOf }, token)];
    expect(first).toMatchObject({ amountMsat: 2_322_000n, maxFeeMsat: 23_000n, refundOf });
    const { paymentHash } = await first.claim();
    await expect(second.claim()).rejects.toThrow('Another refund of this payment');
    const { feeMsat, ...payment } = await api(shop).payment({ paymentHash });
    expect(payment).toMatchObject({ refundOf, tokenId: token.id });
    const { invoices } = await api(shop).invoices({ paymentHash: refundOf });
    expect(invoices).toMatchObject([{ refundedMsat: 2_322_000n + feeMsat }]);
  });

  it.each(['s', 'a'])('pays once with a kill of node %s at each step', async (name) => {
    await rest();
    let boundary = 0;
    for (let wasKilled = true; wasKilled;) {
      const before = balanceOf(ann);
      const link = await give();
      const invoice = await invoiceOf();
      const claim = () => nodeApi(shop.node).paywithdrawlink({ secret: link.secret, invoice });
      wasKilled = await killedDuring(mesh, mesh.named(name), ++boundary, claim);
      await link.claim().catch(() => {});
      await link.pay(invoice).catch(() => {});
      await rest();
      expect({ boundary, got: balanceOf(ann) - before }).toEqual({ boundary, got: AMOUNT_MSAT });
      expect(await link.shown()).toMatchObject({ status: 'used', paid: 1, inFlight: 0 });
    }
    expect(boundary).toBeGreaterThan(4);
    expect(faultsOf(mesh)).toEqual([]);
  });

  it('keeps its use if the turn that would pay is discarded', async () => {
    const link = await give();
    const invoice = await invoiceOf();
    shop.failCommit(1, 'storage_constraint');
    await link.pay(invoice).catch(() => {});
    await rest();
    await link.pay(invoice);
    await rest();
    expect(await link.shown()).toMatchObject({ status: 'used', paid: 1, inFlight: 0 });
  });

  it('keeps its use if the disk cannot be read as the payment begins', async () => {
    const link = await give();
    const invoice = await invoiceOf();
    vi.spyOn(shop.node.payments.inTurnApi.payments, 'stateOf').mockImplementationOnce(() => {
      throw new StorageError('storage_io', 'disk I/O error');
    });
    await expect(link.pay(invoice)).rejects.toThrow();
    await rest();
    expect(await link.shown()).toMatchObject({ status: 'open', inFlight: 0 });
    expect(await link.pay(invoice)).toMatchObject({ status: 'succeeded' });
  });
});

describe('a refund link', () => {
  beforeAll(() => start('as sh'));

  it('keeps its sale out of the archive while it is open', async () => {
    const { invoice, paymentHash: refundOf } = await api(shop).invoice({ amountMsat: 50_000_000n });
    await paid(mesh, ann, { invoice });
    const link = await give({ refundOf, amountMsat: AMOUNT_MSAT });
    async function archive(): Promise<number> {
      await rest();
      await mesh.outcome(archiveBefore(shop.node, new MemoryArchive(), mesh.clock.now()));
      return (await api(shop).invoices({})).total;
    }
    expect(await archive()).toBe(1);
    expect(await link.claim()).toMatchObject({ status: 'succeeded' });
    expect(await archive()).toBe(0);
  });
});

describe('a withdraw link in an old copy of the database', () => {
  beforeEach(() => start('sh sa'));

  /** Returns a link that has been used up, and that the shop finds open when it starts again. */
  async function forgottenLink(): ReturnType<typeof give> {
    const link = await give();
    const copy = shop.copyDatabase();
    await link.claim();
    await rest();
    shop.crash();
    shop.database = copy;
    mesh.allowsHardship = true;
    return link;
  }

  it('is stopped once a peer proves the data loss, also on a machine whose clock is behind', async () => {
    const link = await forgottenLink();
    shop.clockSkewMs = -3_600_000;
    shop.start();
    await mesh.runFor(60_000);
    await expect(link.claim(hub)).rejects.toThrow('no longer works');
    expect(await link.shown()).toMatchObject({ status: 'stopped', problem: expect.stringContaining('old copy') });
    expect(await (await give()).claim(hub)).toMatchObject({ status: 'succeeded' });
  });

  it('stays stopped if the node is killed as soon as the proof is on disk', async () => {
    const link = await forgottenLink();
    shop.start();
    await mesh.until('the shop is up', () => shop.isUp);
    vi.spyOn(shop.node.unverifiedChannels, 'databaseIsStale').mockImplementation(() => shop.crash());
    await mesh.runFor(30_000);
    expect(shop.isUp).toBe(false);
    shop.start();
    await mesh.runFor(60_000);
    await expect(link.claim(hub)).rejects.toThrow('no longer works');
  });
});
