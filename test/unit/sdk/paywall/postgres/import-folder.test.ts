// @module-tag long
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { ApiError } from '../../../../../src/api/errors.ts';
import { paywallMigrations } from '../../../../../src/sdk/paywall/credit/schema.ts';
import { importFolder } from '../../../../../src/sdk/paywall/paywall.ts';
import { Connection } from '../../../../../src/sdk/paywall/postgres/connection.ts';
import { Instances, paysBack, sellAt } from '../../../../harness/paywall/instances.ts';
import { sessionOf } from '../../../../harness/paywall/session.ts';
import { payFor, receiptOf } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf } from '../../../../harness/paywall/stream-payer.ts';
import { hasPostgres, PostgresServer } from '../../../../harness/postgres/postgres.ts';

const PRICE = { msat: 250n, creditMsat: 5_000n };
/** The buyer of the released folder has this credential. */
const RELEASED =
  'L402 AgEHcGF5d2FsbAJCAADKIMgIz4vp5AowC2vn+izcJBHdvxhTL2SWH02+RqHEW8ogyAjPi+nkCjALa+f6LNwkEd2/GFMvZJYfTb5GocRbAAIRYW1v' +
  'dW50X21zYXQ9MTAwMDAAAAYg0BN3geFlBXbXr64xTIPdfhZx9e2iv0E0grTZVS64HhA=:' +
  '60a73f28591645c2b1410f3f2776697348fa2da1ca80f46d9a038b98b087c0b7';

describe.skipIf(!hasPostgres)('the import of a folder', () => {
  const instances = new Instances();
  const { shop } = instances;
  let server: PostgresServer;
  let root: string;
  let folder: string;
  let store: string;

  beforeAll(async () => void ([server] = await Promise.all([PostgresServer.create(), shop.startNode()])));
  afterAll(() => Promise.all([server.remove(), shop.end()]));
  beforeEach(async () => {
    root = mkdtempSync(join(tmpdir(), 'runnel-import-'));
    folder = join(root, 'paywall');
    store = await server.createDatabase();
  });
  afterEach(async () => {
    await instances.reset();
    rmSync(root, { recursive: true, force: true });
  });

  /** Leaves a folder with one credit, of which 4,750 msat are left. */
  async function sellOne(): Promise<string> {
    const ask = sellAt(instances.start({ folder }), PRICE);
    const authorization = payFor(shop, await ask());
    await ask(authorization);
    await instances.close();
    return authorization;
  }

  it('takes that of a released version, once', async () => {
    execFileSync('tar', ['xzf', 'test/released/09308bf3-paywall.tar.gz', '-C', root]);
    expect(await importFolder({ folder, store })).toEqual({ isNew: true, credits: 1, leftMsat: 9_250n, streams: 0 });
    const ask = sellAt(instances.start({ store }), PRICE);
    expect(receiptOf(await ask(RELEASED)).leftMsat).toBe('9000');
    expect(await importFolder({ folder, store })).toMatchObject({ isNew: false });
    expect(receiptOf(await ask(RELEASED)).leftMsat).toBe('8750');
  });

  it('keeps answers, channels, refunds and sales that the node has not counted', async () => {
    const old = sellAt(instances.start({ folder }), PRICE, () => new Response('old'));
    const [kept, paidBack, waiting] = [
      sessionOf(shop, await old()),
      sessionOf(shop, await old()),
      sessionOf(shop, await old()),
    ];
    const headers = { 'idempotency-key': 'ä' };
    await old(kept.act('bearer'), headers);
    const payer = await openStream(old, 250n);
    await old(payer.pay(1_000n));
    await old(paidBack.act('close', { returnInvoice: 'lnbcrt1paid' }));
    instances.refund = () => Promise.reject(new ApiError('unavailable', 'stopping', 'the node stops'));
    await old(waiting.act('close', { returnInvoice: 'lnbcrt1waiting' }));
    await shop.stopNode();
    await instances.close();
    await shop.startNode();
    instances.refund = paysBack;

    expect(await importFolder({ folder, store })).toMatchObject({ credits: 3, streams: 1 });
    const pay = instances.start({ store });
    const ask = sellAt(pay, PRICE);
    await expect.poll(() => pay.runChores().then(() => instances.sold)).toEqual({ requests: 3, amountMsat: 750n });
    const again = await ask(kept.act('bearer'), headers);
    expect([await again.text(), receiptOf(again).leftMsat]).toEqual(['old', '4750']);
    for (const [session, returnInvoice] of [
      [paidBack, 'lnbcrt1paid'],
      [waiting, 'lnbcrt1waiting'],
    ] as const) {
      await expect
        .poll(async () => receiptOf(await ask(session.act('close', { returnInvoice }))))
        .toMatchObject({ refundStatus: 'succeeded', leftMsat: '0' });
    }
    for (const status of [200, 200]) expect((await ask(payer.pay(1_000n))).status).toBe(status);
    expect(await problemOf(await ask(payer.pay(1_000n)))).toMatchObject({ spentMsat: '1000' });
  });

  it('closes the folder for this version, for older ones and for other databases', async () => {
    await sellOne();
    await importFolder({ folder, store });
    expect(() => instances.start({ folder })).toThrow('was imported into PostgreSQL');
    const database = openDatabase({ path: join(folder, 'paywall.db') });
    expect(() => database.migrate('paywall', paywallMigrations.slice(0, 4))).toThrow('moved to PostgreSQL');
    database.close();
    const other = await server.createDatabase();
    await expect(importFolder({ folder, store: other })).rejects.toMatchObject({ code: 'paywall_moved' });
  });

  it('sells from neither place after it broke off, and is finished by the next run', async () => {
    const authorization = await sellOne();
    const breaking = vi.spyOn(Connection.prototype, 'transaction').mockRejectedValueOnce(new Error('power failure'));
    await expect(importFolder({ folder, store })).rejects.toThrow('power failure');
    breaking.mockRestore();
    expect(() => instances.start({ folder })).toThrow('was imported');
    await expect(instances.start({ store }).ready()).rejects.toThrow('the import of a folder has not finished');
    expect(await importFolder({ folder, store })).toMatchObject({ isNew: true });
    expect(receiptOf(await sellAt(instances.start({ store }), PRICE)(authorization)).leftMsat).toBe('4500');
  });

  it('leaves the folder as it is if that is in use, or the database is', async () => {
    await expect(importFolder({ folder, store })).rejects.toThrow('has no paywall.db');
    const authorization = await sellOne();
    await instances.start({ store }).ready();
    await expect(importFolder({ folder, store })).rejects.toThrow('another paywall has run in it');
    const ask = sellAt(instances.start({ folder }), PRICE);
    await expect(importFolder({ folder, store })).rejects.toMatchObject({ code: 'paywall_in_use' });
    expect(receiptOf(await ask(authorization)).leftMsat).toBe('4500');
  });
});
