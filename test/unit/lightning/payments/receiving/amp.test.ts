/** alice and carol craft AMP HTLCs for bob. */
// @module-tag long
import { beforeEach, describe, expect, it } from 'vitest';
import { MAX_WAITING_AMP_HTLCS } from '../../../../../machines/invoice/amp.ts';
import { MPP_TIMEOUT_MS } from '../../../../../machines/invoice/rules.ts';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { requiresFeature } from '../../../../../protocols/wire/features.ts';
import type { AmpHtlc, AmpSetTerms } from '../../../../../src/devnet/testing/hostile/amp-sets.ts';
import type { MeshNode } from '../../../../../src/devnet/testing/simulated/node.ts';
import { HtlcBookings } from '../../../../../src/features/accounting/htlc-bookings.ts';
import { netsOf } from '../../../../harness/books/books.ts';
import { channelOf, isClosed, mineUntil } from '../../../../harness/endings/endings.ts';
import { ampSetOf, offerAmp, sendAmp } from '../../../../harness/payments/amp.ts';
import { meshOf, restart, type BusyMesh } from '../../../../harness/storage/busy-node.ts';

const PART_MSAT = 20_000_000n;
let busy: BusyMesh;

beforeEach(async () => {
  busy = await meshOf();
});

const random = (): Uint8Array => busy.mesh.random.bytes(32);

const setOf = (terms: Partial<AmpSetTerms> = {}): AmpHtlc[] => ampSetOf(busy, { amountMsat: PART_MSAT, ...terms });
const offer = (from: MeshNode, htlc: AmpHtlc): Promise<void> => offerAmp(busy, from, htlc);
const send = (htlcs: readonly AmpHtlc[]): Promise<void> => sendAmp(busy, htlcs);

/** Returns what bob's channels have gained, how many HTLCs they hold, and how many rows he has for invoices. */
function standing(): { gainMsat: bigint; held: number; rows: number } {
  const channels = [...busy.bob.node.channels.all()];
  return {
    gainMsat: channels.reduce((sum, { data }) => sum + data.toLocalMsat - 500_000_000n, 0n),
    held: channels.flatMap(({ htlcs }) => [...htlcs.rows()]).length,
    rows: busy.bob.database.all('SELECT 1 FROM invoices UNION ALL SELECT 1 FROM invoice_parts').length,
  };
}

const NOTHING = { gainMsat: 0n, held: 0, rows: 0 };
const setIdOf = ([first]: readonly AmpHtlc[]): string => hexOf(first!.payload.amp!.setId);
const receiptOf = async (set: readonly AmpHtlc[]) =>
  (await busy.call(busy.bob, 'invoices', { setId: setIdOf(set) })).invoices[0]!;

async function reusable(more = {}) {
  const made = await busy.invoice(busy.bob, { amp: true, amountMsat: 2n * PART_MSAT, description: 'tea', ...more });
  return { ...made, paymentSecret: decodeInvoice(made.invoice).paymentSecret! };
}

describe('a spontaneous AMP payment', () => {
  it.each(['none', 'sameIndex'] as const)('settles across a restart, with the flaw %s', async (flaw) => {
    const set = setOf({ flaw });
    await send(set.slice(0, 1));
    const held = await receiptOf(set);
    expect([held.status, held.htlcs?.[0]?.status, held.htlcs?.[0]?.preimage]).toEqual([
      'accepted',
      'accepted',
      undefined,
    ]);
    await restart(busy);
    await offer(busy.carol, set[1]!);
    await busy.mesh.runFor(1_000);
    expect(standing()).toEqual({ gainMsat: 2n * PART_MSAT, held: 0, rows: 1 });
    const { status, receivedMsat, preimage, htlcs = [] } = await receiptOf(set);
    expect([status, receivedMsat, preimage]).toEqual(['paid', 2n * PART_MSAT, undefined]);
    expect(htlcs.map((htlc) => sha256(bytesOf(htlc.preimage!)))).toEqual(set.map(({ paymentHash }) => paymentHash));
    expect(new Set(htlcs.map(({ channelId }) => channelId)).size).toBe(2);
  });

  it.each(['wrongShare', 'totals'] as const)('fails at once with the flaw %s', async (flaw) => {
    await send(setOf({ flaw }));
    await send(setOf({ flaw: 'wrongShare', count: 1 }));
    expect(standing()).toEqual(NOTHING);
  });

  it.each(['incomplete', 'short'] as const)('times out with the flaw %s, and leaves nothing', async (flaw) => {
    const events: string[] = [];
    busy.bob.node.options.events.subscribe((event) => void (event.type === 'invoice' && events.push(event.status)));
    const set = setOf({ flaw });
    await send(set);
    expect(standing().held).toBe(2);
    await busy.mesh.runFor(MPP_TIMEOUT_MS);
    expect([standing(), events]).toEqual([NOTHING, []]);
    await send(setOf({ setId: bytesOf(setIdOf(set)) }));
    expect([standing().gainMsat, events]).toEqual([2n * PART_MSAT, ['paid']]);
  });

  it('is refused with too near an expiry, and takes no payment hash twice', async () => {
    await send(setOf({ expiry: busy.mesh.chain.height + 20 }));
    expect(standing()).toEqual(NOTHING);
    const [first, second] = setOf();
    await send([first!, first!, second!]);
    expect(standing()).toEqual({ gainMsat: 2n * PART_MSAT, held: 0, rows: 1 });
  });

  it('cannot use a set id again, even after archiving', async () => {
    const setId = random();
    await send(setOf({ setId }));
    await send(setOf({ setId }));
    await busy.archive();
    await send(setOf({ setId }));
    expect(standing()).toEqual({ gainMsat: 2n * PART_MSAT, held: 0, rows: 0 });
    await expect(receiptOf(setOf({ setId }))).rejects.toMatchObject({ details: { archived: true } });
  });

  it('neither pays nor reveals an ordinary invoice whose hash it names', async () => {
    const { paymentHash, invoice } = await busy.invoice(busy.bob, { amountMsat: PART_MSAT });
    const { paymentSecret } = decodeInvoice(invoice);
    const named = (htlcs: AmpHtlc[]) => htlcs.map((htlc) => ({ ...htlc, paymentHash: bytesOf(paymentHash) }));
    await send(named(setOf({ count: 1, paymentSecret: paymentSecret! })));
    expect(standing()).toEqual({ ...NOTHING, rows: 1 });
    await send(setOf({ setId: bytesOf(paymentHash) }));
    await send(named(setOf({ count: 1, flaw: 'incomplete' })));
    expect(standing()).toMatchObject({ gainMsat: 2n * PART_MSAT, held: 1 });
    expect((await busy.call(busy.bob, 'invoices', { paymentHash })).invoices[0]?.status).toBe('open');
  });

  it('waits only while its channel holds few incomplete sets', async () => {
    for (let count = 0; count < MAX_WAITING_AMP_HTLCS + 2; count++)
      await offer(busy.alice, setOf({ count: 1, flaw: 'incomplete', amountMsat: 1_000n })[0]!);
    await busy.mesh.runFor(2_000);
    expect(standing().held).toBe(MAX_WAITING_AMP_HTLCS);
    const [first, second] = setOf();
    await offer(busy.carol, first!);
    await busy.mesh.runFor(1_000);
    await send([second!]);
    expect(standing().gainMsat).toBe(2n * PART_MSAT);
  });

  it('is claimed on chain after a restart, when its other HTLC is long gone', async () => {
    const { mesh, alice, bob, carol } = busy;
    const set = setOf();
    await send(set.slice(0, 1));
    await mesh.outcome(alice.stop());
    await offer(carol, set[1]!);
    await mesh.runFor(1_000);
    await restart(busy);
    const channel = channelOf(bob, alice);
    const legs = new HtlcBookings(bob.database).legsWith(channel.index, [...channel.htlcs.rows()][0]!, 0, false);
    expect(legs).toMatchObject([{ amountMsat: PART_MSAT, bookedMs: expect.any(Number) }]);
    await mineUntil(mesh, 'bob has resolved the channel', () => isClosed(bob, alice));
    expect(await receiptOf(set)).toMatchObject({
      receivedMsat: 2n * PART_MSAT,
      htlcs: [{ status: 'settled', channelId: expect.any(String) }, { status: 'settled' }],
    });
    const books = await busy.call(bob, 'books', {});
    expect([books.isBalanced, netsOf(books).receipt]).toEqual([true, 2n * PART_MSAT]);
  });

  it('shows an HTLC as lost that a force close has trimmed', async () => {
    const { mesh, alice, bob, carol } = busy;
    const set = setOf({ amountMsat: 100_000n });
    await send(set.slice(0, 1));
    await mesh.outcome(alice.stop());
    await offer(carol, set[1]!);
    await busy.mine(1);
    await busy.call(bob, 'close', { channel: alice.nodeId, force: true });
    await mineUntil(mesh, 'bob has resolved the channel', () => isClosed(bob, alice));
    await restart(busy);
    expect(await receiptOf(set)).toMatchObject({
      receivedMsat: 100_000n,
      htlcs: [{ status: 'lost' }, { status: 'settled' }],
    });
  });
});

describe('an AMP invoice', () => {
  it('is paid twice at once, and each payment counts once', async () => {
    const { bob } = busy;
    await busy.call(bob, 'createwebhook', { url: 'https://shop.example/hook', types: ['invoice.paid'] });
    const { paymentHash, paymentSecret, invoice } = await reusable({ label: 'stall' });
    expect(requiresFeature(decodeInvoice(invoice).features, 'amp')).toBe(true);
    const [one, two] = [setOf({ paymentSecret }), setOf({ paymentSecret })];
    await send([one[0]!, two[0]!, two[1]!, one[1]!]);
    const paid = { status: 'paid', ampInvoice: paymentHash, description: 'tea', receivedMsat: 2n * PART_MSAT };
    const listed = await busy.call(bob, 'invoices', { paymentHash });
    expect(listed).toMatchObject({ total: 3, invoices: [{ amp: true, status: 'open' }, paid, paid] });
    expect(await busy.call(bob, 'invoices', { label: 'stall' })).toEqual(listed);
    expect((await busy.call(bob, 'invoices', { status: 'paid' })).total).toBe(2);
    expect(busy.posted.map((body) => JSON.parse(body).data.setId)).toEqual([setIdOf(two), setIdOf(one)]);
    const books = await busy.call(bob, 'books', {});
    expect([books.isBalanced, netsOf(books).receipt]).toEqual([true, 4n * PART_MSAT]);
  });

  it('is paid by another Runnel node', async () => {
    const { paymentHash, invoice } = await reusable();
    expect(await busy.pay(busy.alice, invoice, { amp: true })).toBe('succeeded');
    const [sent] = (await busy.call(busy.alice, 'payments', {})).payments;
    const { invoices } = await busy.call(busy.bob, 'invoices', { setId: sent!.paymentHash });
    expect(invoices).toMatchObject([{ ampInvoice: paymentHash, status: 'paid' }]);
  });

  it('refuses too little, too near an expiry, and an ordinary HTLC', async () => {
    const { paymentHash, paymentSecret } = await reusable({ finalCltvDelta: 30 });
    await send(setOf({ paymentSecret, count: 1 }));
    await send(setOf({ paymentSecret, expiry: busy.mesh.chain.height + 29 }));
    const { amp: _amp, ...payload } = setOf({ paymentSecret, count: 1, amountMsat: 2n * PART_MSAT })[0]!.payload;
    await send([{ paymentHash: bytesOf(paymentHash), payload }]);
    expect(standing()).toEqual({ ...NOTHING, rows: 1 });
  });

  it('fails its incomplete sets when it is canceled, and takes no more, even after archiving', async () => {
    const { paymentHash, paymentSecret } = await reusable({ expirySeconds: 20 });
    await send(setOf({ paymentSecret }).slice(0, 1));
    await busy.call(busy.bob, 'cancelinvoice', { paymentHash });
    await send(setOf({ paymentSecret }));
    expect(standing()).toEqual({ ...NOTHING, rows: 1 });
    await busy.mesh.runFor(20_000);
    await busy.archive();
    await send(setOf({ paymentSecret }));
    expect(standing()).toEqual(NOTHING);
  });
});
