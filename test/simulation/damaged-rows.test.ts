/** One damaged row must cost only itself. `flipped-bits.test.ts` tries every column, and this file checks the details. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { warningOfSkippedRows } from '../../src/cli/skipped-rows.ts';
import { findingsOf } from '../../src/daemon/doctor/database-check.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { decodeBackup } from '../../src/lightning/backup/backup-codec.ts';
import { InvoiceStore } from '../../src/lightning/payments/storage/invoice-store.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { meshOf, restart, type BusyMesh } from '../harness/storage/busy-node.ts';

/** SQL that flips the sign bit of an integer that SQLite stores in `bits` bits. */
const signFlipped = (column: string, bits: number): string => `${column} = ${column} - (1 << ${bits - 1})`;

const alarmsOf = ({ bob }: BusyMesh) => bob.node.alarms.list().filter(({ code }) => /damaged|penalty/.test(code));

describe('a damaged record', () => {
  it('is skipped by lists, the feed, webhooks, the ledger and the archive, and each total names it', async () => {
    const busy = await meshOf();
    const { alice, bob } = busy;
    const [bought, sold] = [await busy.invoice(alice), await busy.invoice(bob)];
    await busy.pay(bob, bought.invoice);
    await busy.pay(alice, sold.invoice);
    await restart(busy, "UPDATE payment_parts SET route = 'r' || substr(route, 2)");
    const skippedRows = [`payments/${bought.paymentHash}`];

    const page = await busy.call(bob, 'feed', { after: 0, limit: 1, types: ['payment.succeeded', 'invoice.paid'] });
    expect(page).toMatchObject({ events: [{ type: 'invoice.paid' }], skippedRows });
    const { id } = await busy.call(bob, 'createwebhook', { url: 'https://shop.example/hook' });
    await busy.call(bob, 'replaywebhook', { id, after: 0 });
    const later = await busy.invoice(bob);
    await busy.pay(alice, later.invoice);
    expect(busy.posted.join()).toContain(later.paymentHash);

    expect(await busy.call(bob, 'payments', {})).toMatchObject({ payments: [], skippedRows });
    expect(await busy.call(bob, 'invoices', {})).not.toHaveProperty('skippedRows');
    const ledger = { isBalanced: false, remainderMsat: -2_000_000n, skippedRows };
    expect(await busy.call(bob, 'books', {})).toMatchObject(ledger);
    const message = `the database has 1 damaged row: ${skippedRows[0]} (skipped)`;
    expect(alarmsOf(busy)).toMatchObject([{ code: 'rows_damaged', message, isMild: true }]);

    const notes: string[] = [];
    const client = warningOfSkippedRows(nodeApi(bob.node) as never, (text) => notes.push(text));
    await Promise.all([client.payments({}), client.payments({})]);
    expect(notes).toEqual([expect.stringContaining(`lacks the damaged row ${skippedRows[0]}`)]);
    const advice = expect.stringContaining('ask the payee');
    expect(findingsOf(bob.database, () => {})).toEqual([
      { status: 'failed', message: `${skippedRows[0]}: the route of one of its parts cannot be decoded`, advice },
      {
        status: 'warning',
        message: `a restart does not remove the damage of 1 row: ${skippedRows[0]}`,
        advice: expect.stringContaining('--accept-damage'),
      },
    ]);

    await busy.archive();
    await restart(busy);
    expect((await busy.call(bob, 'invoices', {})).total).toBe(0);
    expect(await busy.call(bob, 'books', {})).toMatchObject(ledger);
    await expect(busy.pay(bob, bought.invoice)).rejects.toMatchObject({ code: 'storage_damaged' });
  });

  it('of a token is named to its holder and in the list, until the token is revoked', async () => {
    const busy = await meshOf();
    const { bob } = busy;
    const { token } = await busy.call(bob, 'createtoken', { name: 'till', can: ['invoice'] });
    await restart(busy, "UPDATE tokens SET can = 'invoicd'");
    expect(() => bob.node.tokens.find(token)).toThrow('the stored row of the token 1 is damaged');
    expect(await busy.call(bob, 'tokens', {})).toEqual({ tokens: [], skippedRows: ['tokens/1'] });
    const successor = await busy.call(bob, 'createtoken', { name: 'till', can: ['invoice'] });
    await busy.call(bob, 'revoketoken', { token: 'till' });
    expect(() => bob.node.tokens.find(successor.token)).toThrow('was revoked');
    await busy.call(bob, 'revoketoken', { token: '1' });
    await restart(busy);
    expect(() => bob.node.tokens.find(token)).toThrow('was revoked');
    expect(alarmsOf(busy)).toEqual([]);
  });

  it('fails the payment of a damaged invoice, and still expires the other invoices', async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const [damaged, other] = [
      await busy.invoice(bob, { expirySeconds: 60 }),
      await busy.invoice(bob, { expirySeconds: 90 }),
    ];
    await restart(busy, 'UPDATE invoices SET preimage = zeroblob(32) WHERE rowid = 1');
    expect(await busy.pay(alice, damaged.invoice)).toBe('failed');
    await mesh.runFor(100_000);
    const { invoices } = await busy.call(bob, 'invoices', {});
    expect(invoices).toMatchObject([{ paymentHash: other.paymentHash, status: 'expired' }]);
    expect(await busy.pay(alice, (await busy.invoice(bob)).invoice)).toBe('succeeded');
  });

  it.each([signFlipped('created_ms', 48), "state = 'offeree'"])(
    'does not cost a forward in flight: %s',
    async (change) => {
      const busy = await meshOf();
      const { mesh, alice, bob, carol } = busy;
      const { invoice, paymentHash } = await busy.call(carol, 'holdinvoice', { amountMsat: 300_000_000n });
      await busy.pay(alice, invoice);
      await restart(busy, `UPDATE circuits SET ${change}`);
      expect(alarmsOf(busy)).toMatchObject([{ message: expect.stringContaining('circuits/0/0'), isMild: false }]);
      await busy.call(carol, 'settleinvoice', { paymentHash });
      await mesh.runFor(10_000);
      expect([...bob.node.channels.all()].map(({ data }) => data.toLocalMsat)).toEqual([800_301_901n, 200_000_000n]);
    },
  );

  it('does not let an invoice be refunded twice, if a refund in flight is skipped', async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const sale = await busy.invoice(bob);
    await busy.pay(alice, sale.invoice);
    const first = await busy.call(alice, 'holdinvoice', { amountMsat: 2_000_000n });
    await busy.call(bob, 'refund', { paymentHash: sale.paymentHash, invoice: first.invoice! });
    await mesh.runFor(1_000);
    await restart(busy, `UPDATE payments SET ${signFlipped('deadline_ms', 48)}`);
    await busy.call(alice, 'settleinvoice', { paymentHash: first.paymentHash });
    await mesh.runFor(1_000);
    const second = await busy.invoice(alice);
    await busy.call(bob, 'refund', { paymentHash: sale.paymentHash, invoice: second.invoice! }).catch(() => {});
    await mesh.runFor(1_000);
    expect(bob.node.channels.get(0)!.data.toLocalMsat).toBe(500_000_000n);
  });

  it('does not raise the limit of refunds', async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const sale = await busy.invoice(bob, { amountMsat: 10_000_000n });
    await busy.pay(alice, sale.invoice);
    const refund = async (amountMsat: bigint) => {
      const { invoice } = await busy.invoice(alice, { amountMsat });
      await busy.call(bob, 'refund', { paymentHash: sale.paymentHash, invoice: invoice! }).catch(() => {});
      await mesh.runFor(1_000);
    };
    await refund(10_000_000n);
    await restart(busy, `UPDATE payments SET ${signFlipped('refunded_msat', 32)}`);
    await refund(400_000_000n);
    expect(bob.node.channels.get(0)!.data.toLocalMsat).toBe(500_000_000n);
  });

  it.each(['a payment in flight', 'a finished payment', 'the archived total'])(
    "does not raise a token's budget: %s",
    async (what) => {
      const busy = await meshOf();
      const { mesh, alice, bob } = busy;
      const { id } = await busy.call(bob, 'createtoken', { name: 'a', can: ['pay'], budgetSat: 10_000n, per: 'total' });
      const pay = async () => {
        const { invoice, paymentHash } = await busy.call(alice, 'holdinvoice', { amountMsat: 9_000_000n });
        await mesh.outcome(nodeApi(bob.node).pay({ invoice: invoice!, maxFeeMsat: 0n }, bob.node.tokens.get(id)));
        await mesh.runFor(1_000);
        return paymentHash;
      };
      const paymentHash = await pay();
      if (what === 'a payment in flight') await restart(busy, `UPDATE payments SET ${signFlipped('deadline_ms', 48)}`);
      await busy.call(alice, 'settleinvoice', { paymentHash });
      await mesh.runFor(2_000);
      if (what === 'a finished payment') await restart(busy, `UPDATE payments SET ${signFlipped('charged_msat', 32)}`);
      if (what === 'the archived total') {
        await busy.archive();
        await restart(busy, `UPDATE archived_totals SET ${signFlipped('amount_msat', 32)} WHERE name = 'charges'`);
      }
      await expect(pay()).rejects.toMatchObject({ code: expect.stringMatching(/budget_exceeded|storage_damaged/) });
    },
  );

  it('is not named by a response that does not lack it', async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    await busy.call(bob, 'offer', { description: 'bun' });
    await restart(busy, "UPDATE offers SET text = 'm' || substr(text, 2)");
    const { next } = await busy.call(bob, 'feed', {});
    const waiting = nodeApi(bob.node).feed({ after: next, waitSeconds: 30 });
    await busy.call(bob, 'offers', {});
    await busy.pay(alice, (await busy.invoice(bob)).invoice);
    expect(await mesh.outcome(waiting)).not.toHaveProperty('skippedRows');
  });

  it('of a webhook delivery is replaced by a replay', async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const { id } = await busy.call(bob, 'createwebhook', { url: 'https://shop.example/hook', types: ['invoice.paid'] });
    busy.isReceiverDown = true;
    const sale = await busy.invoice(bob);
    await busy.pay(alice, sale.invoice);
    await restart(busy, "UPDATE webhook_deliveries SET body = 'z' || substr(body, 2)");
    await mesh.runFor(60_000);
    busy.isReceiverDown = false;
    await busy.call(bob, 'replaywebhook', { id, after: 0 });
    await mesh.runFor(120_000);
    expect(busy.posted.join()).toContain(sale.paymentHash);
  });

  it('of a stream channel does not stop the start, and the channel stays in the backup', async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    await busy.call(bob, 'openstream', { nodeId: alice.nodeId, capacitySat: 50_000n });
    await busy.mine(3);
    await restart(busy, "UPDATE streams SET row = 'zz' || substr(row, 3)");
    expect([bob.isReady, mesh.problems]).toEqual([true, []]);
    expect(decodeBackup(bob.backup!, bob.node.backups.owner).streams).toHaveLength(1);
  });

  it.each([signFlipped('time_ms', 48), 'time_ms = time_ms + (1 << 42)'])(
    'of the feed does not stop the archive: %s',
    async (change) => {
      const busy = await meshOf();
      await busy.pay(busy.alice, (await busy.invoice(busy.bob)).invoice);
      await restart(busy, `UPDATE feed_events SET ${change} WHERE id = (SELECT min(id) FROM feed_events)`);
      await busy.mesh.runFor(2_000);
      await busy.archive();
      expect([(await busy.call(busy.bob, 'invoices', {})).total, alarmsOf(busy).length]).toEqual([0, 1]);
    },
  );

  it('never gives out a damaged address, of the wallet or of cold storage', async () => {
    const busy = await meshOf();
    const { bob } = busy;
    const next = (table: string, where: string): Uint8Array =>
      bob.database.get<{ script: Uint8Array }>(`SELECT script FROM ${table} WHERE ${where}`)!.script;
    const places = {
      wallet_scripts: 'chain = 0 AND address_index = (SELECT next_receive FROM wallet_state)',
      wallet_cold_addresses: 'address_index = (SELECT max(address_index) FROM wallet_cold_addresses)',
    };
    const scripts = Object.entries(places).map(([table, where]) => hexOf(next(table, where)));
    await restart(
      busy,
      ...Object.entries(places).map(([table, where]) => `UPDATE ${table} SET script = zeroblob(22) WHERE ${where}`),
    );
    const { wallet } = bob.node;
    const { script } = wallet.newAddress();
    wallet.cold.scriptFor('one close');
    expect([script, wallet.cold.scriptFor('another close')!].map(hexOf)).toEqual(scripts);
    expect(wallet.owns(script)).toBe(true);
  });
});

describe('a revoked commitment that is older than the journal and the history', () => {
  const OF_HTLC = 'WHERE amount_msat = 90000000';

  /** alice publishes a revoked commitment with an HTLC in each direction. Returns the outputs that bob leaves. */
  async function cheat(zeroFee: boolean, ...damage: readonly string[]) {
    const busy = await meshOf(zeroFee);
    const { mesh, alice, bob } = busy;
    const held = [];
    for (const [payer, payee, amountMsat] of [
      [bob, alice, 90_000_000n],
      [alice, bob, 80_000_000n],
    ] as const) {
      const { invoice, paymentHash } = await busy.call(payee, 'holdinvoice', { amountMsat });
      await busy.pay(payer, invoice);
      held.push({ payee, paymentHash });
    }
    const preimageOf = (hash: Uint8Array) => new InvoiceStore(alice.database).get(hash)?.preimage;
    const { commitment } = copyCommitment(alice.node.channels.get(0)!, alice.node.options.signer, preimageOf);
    for (const { payee, paymentHash } of held) await busy.call(payee, 'settleinvoice', { paymentHash });
    for (let count = 0; count < 12; count++) await busy.pay(alice, (await busy.invoice(bob)).invoice);
    await busy.archive();
    expect(bob.node.channelStore.journalStart(0)).toBeGreaterThan(40);
    await restart(busy, ...damage);
    await mesh.runFor(damage.length > 1 ? 40_000 : 0);
    alice.crash();
    mesh.chain.mineOnly([commitment]);
    for (let count = 0; count < 4; count++) await busy.mine(1);
    const inputs = mesh.chain.confirmed.flatMap(({ transaction }) => transaction.ins);
    const spent = inputs.filter(({ hash }) => hexOf(hash) === hexOf(commitment.getHash())).map(({ index }) => index);
    const left = commitment.outs.filter(({ value }, index) => value > 330n && !spent.includes(index));
    return { busy, leftSat: left.map(({ value }) => value), ledger: await busy.call(bob, 'books', {}) };
  }

  it('loses all its outputs, also in a zero-fee channel', async () => {
    const { busy, leftSat, ledger } = await cheat(true);
    expect([leftSat, ledger.isBalanced, alarmsOf(busy)]).toEqual([[], true, []]);
  });

  it.each([
    [
      'its payment hash',
      "payment_hash = unhex(substr(hex(payment_hash), 1, 63) || substr('1032547698BADCFE', instr('0123456789ABCDEF', substr(hex(payment_hash), 64)), 1))",
    ],
    ['the number of its first commitment', 'first_commitment = first_commitment + 64'],
  ])('loses an HTLC with a flipped bit in %s', async (_column, change) => {
    const { busy, leftSat } = await cheat(false, `UPDATE past_htlcs SET ${change} ${OF_HTLC}`);
    expect(leftSat).toEqual([]);
    expect(alarmsOf(busy)).toMatchObject([{ code: 'rows_damaged', message: expect.stringContaining('(corrected)') }]);
  });

  it('raises an alarm for an output that cannot be explained, and books it as lost', async () => {
    const { busy, leftSat, ledger } = await cheat(
      false,
      `UPDATE past_htlcs SET payment_hash = zeroblob(32) ${OF_HTLC}`,
    );
    expect(leftSat).toEqual([90_000n]);
    expect(alarmsOf(busy).map(({ code }) => code)).toEqual(['rows_damaged', 'penalty_incomplete']);
    expect(alarmsOf(busy)[1]!.message).toMatch(/90.000 sat of the penalty are lost/);
    expect(ledger.sums).toContainEqual({ kind: 'penaltyLoss', count: 1, inMsat: 0n, outMsat: 90_000_000n });
    expect(ledger.isBalanced).toBe(true);
  });

  it('gets a checksum for the past HTLCs of an earlier version', async () => {
    const { busy } = await cheat(
      false,
      `UPDATE past_htlcs SET checksum = NULL ${OF_HTLC}`,
      "UPDATE compaction SET last = 99 WHERE name = 'past_htlcs'",
    );
    expect(busy.bob.database.all('SELECT 1 FROM past_htlcs WHERE checksum IS NULL')).toEqual([]);
    expect(findingsOf(busy.bob.database, () => {})).toMatchObject([{ status: 'ok' }]);
  });
});

it.each([
  ['payments', 'state'],
  ['payment_parts', 'route'],
])('loses only the record of a payment with a flipped bit in %s.%s, and never pays it again', async (table, column) => {
  const mesh = await Mesh.create({ seed: 'payment', nodes: ['alice', 'bob'], isStrict: false });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.runFor(1_000);
  await mesh.mine(6);
  await mesh.runFor(1_000);
  const { invoice, paymentHash } = await mesh.outcome(nodeApi(bob.node).holdinvoice({ amountMsat: 1_000_000n }));
  const pay = () => mesh.outcome(nodeApi(alice.node).pay({ invoice: invoice!, timeoutSeconds: 1 }));
  await pay();
  await mesh.runFor(1_000);
  alice.crash();
  alice.database.run(`UPDATE ${table} SET ${column} = 'z' || substr(${column}, 2)`);
  alice.start();
  await mesh.runFor(10_000);
  expect(alice.node.alarms.list().map(({ code }) => code)).toContain('payment_damaged');
  await expect(pay()).rejects.toMatchObject({ code: 'storage_damaged' });
  await mesh.outcome(nodeApi(bob.node).settleinvoice({ paymentHash }));
  await mesh.runFor(1_000);
  await mesh.outcome(mesh.pay(alice, bob, 2_000_000n));
  await mesh.runFor(1_000);
  const { payments } = await mesh.outcome(nodeApi(alice.node).payments({}));
  expect(payments.map(({ status }) => status)).toEqual(['succeeded']);
  expect(alice.node.channels.get(0)?.data.toLocalMsat).toBe(997_000_000n);
});
