/** What only a store in PostgreSQL has to do. `compliance.test.ts` has the rest. */
// @module-tag long
import { inspect } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../../../src/common/runtime/clock.ts';
import type { Output } from '../../../../../src/features/all/contract.ts';
import { MAX_KEPT_BYTES } from '../../../../../src/sdk/paywall/credit/kept-answers.ts';
import { Connection } from '../../../../../src/sdk/paywall/postgres/connection.ts';
import { openPostgresStore } from '../../../../../src/sdk/paywall/postgres/postgres-store.ts';
import type { Store } from '../../../../../src/sdk/paywall/store.ts';
import { Bill } from '../../../../../src/sdk/paywall/visit/bill.ts';
import { BySecondVisit } from '../../../../../src/sdk/paywall/visit/streamed.ts';
import { exampleOutput } from '../../../../harness/api/fake-node.ts';
import { whenTruthy } from '../../../../harness/patience.ts';
import { Instances, latch, paysBack, sellAt } from '../../../../harness/paywall/instances.ts';
import { sessionOf } from '../../../../harness/paywall/session.ts';
import { payFor, receiptOf } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf } from '../../../../harness/paywall/stream-payer.ts';
import { hasPostgres, PostgresServer } from '../../../../harness/postgres/postgres.ts';

const PRICE = { msat: 250n, creditMsat: 5_000n };
const instances = new Instances();
const { shop } = instances;
beforeAll(() => shop.startNode());
afterAll(() => shop.end());

describe('the option store', () => {
  it.each([
    undefined,
    'mysql://shop:secret@127.0.0.1/shop',
    'postgres://shop:secret@[/shop',
    'postgres://shop:12/secret@127.0.0.1/shop',
    'postgres://shop:12#secret@127.0.0.1/shop',
  ])('is refused as %s, and not shown', (store) => {
    expect(() => instances.start({ store: store as string })).toThrow(
      /^store: expected .*got (nothing|something else)$/,
    );
  });

  it('is refused beside a folder', () => {
    expect(() => instances.start({ store: 'postgres:///shop' }, { folder: 'paywall' })).toThrow('importFolder');
  });
});

describe.skipIf(!hasPostgres)('a store in PostgreSQL', () => {
  let server: PostgresServer;
  let place: { store: string };
  beforeAll(async () => {
    server = await PostgresServer.create();
    place = { store: server.url() };
  });
  afterAll(() => server.remove());
  beforeEach(() => server.query('DROP SCHEMA IF EXISTS runnel_paywall CASCADE'));
  afterEach(async () => {
    vi.useRealTimers();
    await instances.reset();
  });

  it('gets its tables and its key once, though eight instances start together', async () => {
    const asks = Array.from({ length: 8 }, () => sellAt(instances.start(place), PRICE));
    const bought = await Promise.all(asks.map(async (ask) => payFor(shop, await ask())));
    for (const [index, ask] of asks.entries()) expect((await ask(bought.at(index - 1))).status).toBe(200);
    expect(shop.problems).toEqual([]);
  });

  it.each([
    ['fsync', 'off', 'on'],
    ['synchronous_commit', 'off', 'on'],
    ['default_transaction_isolation', 'repeatable read', 'read committed'],
  ])('is refused while %s is %s, also by an instance that runs', async (setting, bad, good) => {
    const ask = sellAt(instances.start(place), PRICE);
    const authorization = payFor(shop, await ask());
    await server.set(setting, bad);
    try {
      await expect(instances.start(place).ready()).rejects.toThrow(`is refused: ${setting} is ${bad}`);
      await expect.poll(async () => (await ask(authorization)).status).toBe(503);
    } finally {
      await server.set(setting, good);
    }
    await expect.poll(async () => (await ask(authorization)).status).toBe(200);
  });

  it('is refused by another shop, and by an older version', async () => {
    await instances.start(place, { name: 'radio' }).ready();
    await expect(instances.start(place).ready()).rejects.toThrow('the credit of the shop "radio"');
    await server.query(`INSERT INTO runnel_paywall.migrations VALUES (99, 'of the future')`);
    await expect(instances.start(place, { name: 'radio' }).ready()).rejects.toThrow('a newer version');
  });

  it('needs no right beyond a schema of its own', async () => {
    await server.query(`CREATE ROLE shop LOGIN PASSWORD 'p/w@d'; CREATE SCHEMA runnel_paywall AUTHORIZATION shop`);
    const ask = sellAt(
      instances.start({ store: `postgres://shop:p%2Fw%40d@127.0.0.1:${server.port}/postgres` }),
      PRICE,
    );
    expect((await ask(payFor(shop, await ask()))).status).toBe(200);
  });

  it('shows no password, not even where the server repeats it', async () => {
    for (const store of [server.url().replace(server.password, 'wrong'), server.url(server.password)]) {
      const error: unknown = await instances
        .start({ store })
        .ready()
        .catch((reason: unknown) => reason);
      expect(error).toMatchObject({ code: 'paywall_store' });
      expect(inspect([error, shop.problems], { depth: 9 })).not.toMatch(new RegExp(`wrong|${server.password}`));
    }
  });

  it('sells nothing while the server is away, serves what is free, and goes on by itself', async () => {
    const [entered, done] = [latch(), latch()];
    const pay = instances.start(place);
    const ask = sellAt(pay, PRICE);
    const authorization = payFor(shop, await ask());
    const slow = sellAt(pay, PRICE, async () => {
      entered.open();
      await done.opened;
      return new Response('42');
    })(authorization);
    await entered.opened;
    await server.stop('immediate');
    const late = sellAt(instances.start(place), PRICE);
    done.open();
    try {
      const answers = [await slow, await ask(authorization), await late(authorization)];
      expect(answers.map(({ status }) => status)).toEqual([503, 503, 503]);
      expect((await sellAt(pay, { msat: 0n })()).status).toBe(200);
      await expect(pay.runChores()).rejects.toMatchObject({ code: 'paywall_store' });
    } finally {
      await server.start();
    }
    expect(receiptOf(await ask(authorization)).leftMsat).toBe('4750');
    await expect.poll(async () => (await late(authorization)).status).toBe(200);
  });

  it('renews the hold of a slow handler', async () => {
    const [entered, done] = [latch(), latch()];
    const pay = instances.start(place);
    const authorization = payFor(shop, await sellAt(pay, PRICE)());
    const slow = sellAt(pay, PRICE, async () => {
      entered.open();
      await done.opened;
      return new Response('42');
    })(authorization, { 'idempotency-key': 'k' });
    await entered.opened;
    await server.query('UPDATE runnel_paywall.holds SET expires_at = now()');
    await server.query('UPDATE runnel_paywall.answers SET claimed_until = now()');
    const live =
      'SELECT held_msat FROM runnel_paywall.holds, runnel_paywall.answers WHERE least(expires_at, claimed_until) > now()';
    await expect.poll(() => server.query(live)).toEqual([{ held_msat: '250' }]);
    done.open();
    expect((await slow).status).toBe(200);
    expect(await server.query('SELECT held_msat FROM runnel_paywall.holds')).toEqual([{ held_msat: '0' }]);
  });

  async function openStore(url = place.store): Promise<Store> {
    const store = await openPostgresStore({ url, name: 'paywall', clock: systemClock, onProblem: () => {} });
    onTestFinished(() => store.close());
    return store;
  }

  it('lets no odd route, key or price fail the requests that share its batch', async () => {
    const { ledger, answers, sales } = await openStore();
    const account = await ledger.topUp({ creditId: 'cc', paymentHash: 'aa', amountMsat: 1_000n });
    const key = { creditId: 'cc', key: '\0\uD800', requestHash: Uint8Array.of(1) };
    const asked = [
      ledger.reserve(account, 2n ** 70n),
      ledger.reserve(account, 250n),
      answers.claim(account, key, () => {}),
    ];
    expect(await Promise.all(asked)).toEqual([false, true, undefined]);
    await ledger.spend({ account, reservedMsat: 250n, spentMsat: 250n, route: '\0😀\uD83D', requests: 1 });
    expect((await sales.nextReport())?.rows).toMatchObject([{ route: '\uFFFD😀\uFFFD', msat: 250n }]);
  });

  it('lets no crowd of large answers fail the requests of others, and keeps its statements small', async () => {
    const { ledger, answers } = await openStore();
    const crowd = await ledger.topUp({ creditId: 'cc', paymentHash: 'aa', amountMsat: 1_000n });
    const other = await ledger.topUp({ creditId: 'dd', paymentHash: 'bb', amountMsat: 1_000n });
    const keys = Array.from({ length: 600 }, (_, n) => ({
      creditId: 'cc',
      key: `${n}`,
      requestHash: Uint8Array.of(1),
    }));
    await Promise.all([ledger.reserve(crowd, 600n), ...keys.map((key) => answers.claim(crowd, key, () => {}))]);
    const first = { answer: { status: 200, headers: {}, body: new Uint8Array(MAX_KEPT_BYTES) }, isRedirect: false };
    const debit = { account: crowd, reservedMsat: 1n, spentMsat: 1n, route: 'GET /', requests: 1 } as const;
    const query = vi.spyOn(Connection.prototype, 'query');
    onTestFinished(() => query.mockRestore());
    const debits = Promise.all(
      keys.map((key) => ledger.spend({ ...debit, keyed: () => ({ key, spentMsat: 1n, first }) })),
    );
    const [isReserved] = await Promise.all([ledger.reserve(other, 250n), debits]);
    expect(isReserved).toBe(true);
    expect([crowd.spentMsat, crowd.freeMsat]).toEqual([600n, 400n]);
    expect(Math.max(...query.mock.calls.map((call) => String(call[2]).length))).toBeLessThan(25_000_000);
  });

  it('is refused if it cannot hold every character', async () => {
    await server.query(`CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0`);
    await expect(openStore(server.url('latin'))).rejects.toThrow('is refused: the encoding is LATIN1');
  });

  it('takes a return invoice with a NUL for a bad one, and not for an outage', async () => {
    const ask = sellAt(instances.start(place), PRICE);
    const [early, late] = [sessionOf(shop, await ask()), sessionOf(shop, await ask())];
    const returnInvoice = 'lnbcrt1\0';
    const answers = [
      await ask(early.credential({ action: 'open', preimage: early.preimage, returnInvoice })),
      await ask(late.act('close', { returnInvoice })),
    ];
    expect(shop.problems).toEqual([]);
    for (const answer of answers) expect(await problemOf(answer)).toMatchObject({ name: 'malformed-credential' });
  });

  it('leaves no statement behind that waits for a lock, and charges later', async () => {
    const { ledger } = await openStore();
    const account = await ledger.topUp({ creditId: 'cc', paymentHash: 'aa', amountMsat: 1_000n });
    await ledger.reserve(account, 250n);
    const locker = await Connection.to(place.store);
    onTestFinished(() => locker.close());
    await locker.transaction(async (queries) => {
      await queries.query('SELECT FROM runnel_paywall.accounts FOR UPDATE');
      const debit = ledger.spend({ account, reservedMsat: 250n, spentMsat: 250n, route: 'GET /', requests: 1 });
      await expect(debit).rejects.toMatchObject({ code: 'paywall_store' });
    });
    expect((await ledger.find('cc'))?.spentMsat).toBe(0n);
  });

  it('frees the hold of a handler by the second that fails after an outage', async () => {
    const { ledger } = await openStore();
    const account = await ledger.topUp({ creditId: 'cc', paymentHash: 'aa', amountMsat: 1_000n });
    await ledger.reserve(account, 250n);
    const bill = new Bill({ ledger, account, request: { route: 'GET /' }, reservedMsat: 250n });
    const visit = new BySecondVisit(bill, 250n, { clock: systemClock, pauseMs: 1_000 });
    vi.spyOn(ledger, 'reserve').mockRejectedValueOnce(new Error('away'));
    await expect.poll(() => bill.isOpen).toBe(false);
    visit.cancel();
    expect((await ledger.find('cc'))?.freeMsat).toBe(1_000n);
  });

  describe('with a synchronous replica that is away', () => {
    const WAITING = `FROM pg_stat_activity WHERE wait_event = 'SyncRep'`;
    const loseReplica = (): Promise<void> => server.set('synchronous_standby_names', 'away');
    afterEach(() => server.set('synchronous_standby_names', ''));

    /** Ends each wait for the replica as an operator would, until the request is answered. */
    async function withoutWait(asking: Promise<Response>): Promise<number> {
      let status: number | undefined;
      void asking.then((answer) => (status = answer.status));
      await whenTruthy(() => server.query(`SELECT pg_cancel_backend(pid) ${WAITING}`).then(() => status));
      return (await asking).status;
    }

    it.each(['notice', 'error'])(
      'withholds an answer whose commit was cancelled, and its repetition, at client_min_messages = %s',
      async (level) => {
        const ask = sellAt(
          instances.start({ store: `${place.store}?options=-cclient_min_messages%3D${level}` }),
          PRICE,
        );
        const authorization = payFor(shop, await ask());
        await ask(authorization);
        const repeat = (): Promise<Response> => ask(authorization, { 'idempotency-key': 'k' });
        await loseReplica();
        expect([await withoutWait(repeat()), await withoutWait(repeat())]).toEqual([503, 503]);
        await server.set('synchronous_standby_names', '');
        expect(receiptOf(await repeat()).leftMsat).toBe('4500');
      },
    );

    it.each(['local', 'remote_write'])('is refused if commits do not wait for its disk, as with %s', async (level) => {
      const store = `${place.store}?options=-csynchronous_commit%3D${level}`;
      await openStore(store);
      await loseReplica();
      await expect(openStore(store)).rejects.toThrow(`is refused: synchronous_commit is ${level}`);
    });
  });

  it('takes no vouchers once the node has not heard of them for an hour', async () => {
    const ask = sellAt(instances.start(place), PRICE);
    const payer = await openStream(ask, 250n);
    await shop.stopNode();
    try {
      vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 3_000_000 });
      expect((await ask(payer.pay(500n))).status).toBe(200);
      vi.setSystemTime(Date.now() + 700_000);
      expect((await ask(payer.pay(750n))).status).toBe(503);
    } finally {
      await shop.startNode();
    }
    await expect.poll(async () => (await ask(payer.pay(750n))).status).toBe(200);
    expect(await problemOf(await ask(payer.pay(750n)))).toMatchObject({ spentMsat: '750' });
  });

  describe('with a refund whose instance has stalled', () => {
    const failed = async (): Promise<Output<'refund'>> => ({ ...exampleOutput('refund'), status: 'failed' });

    const chores: Promise<void>[] = [];
    afterEach(() => Promise.all(chores.splice(0)));

    async function stall(first: typeof paysBack, second: typeof paysBack) {
      const [one, two] = [instances.start(place), instances.start(place)];
      const [wake, ask] = [latch(), sellAt(two, PRICE)];
      const session = sessionOf(shop, await ask());
      instances.refund = (input) => wake.opened.then(() => first(input));
      const closing = sellAt(one, PRICE)(session.act('close', { returnInvoice: 'lnbcrt1mine' }));
      await expect.poll(() => instances.refunds).toHaveLength(1);
      await two.runChores();
      expect(instances.refunds).toHaveLength(1);
      instances.refund = second;
      await server.query('UPDATE runnel_paywall.refunds SET retry_at = now()');
      for (const pay of [two, instances.start(place)]) chores.push(pay.runChores());
      await expect.poll(() => instances.refunds).toHaveLength(2);
      const left = async (): Promise<unknown> => receiptOf(await ask(session.act('balance'))).leftMsat;
      return { ask, session, left, wake: () => Promise.resolve(wake.open()).then(() => closing) };
    }

    it('has one other instance finish it, and counts it once', async () => {
      const { left, wake } = await stall(paysBack, paysBack);
      await expect.poll(left).toBe('0');
      expect(receiptOf(await wake()).refundStatus).toBe('succeeded');
      expect(instances.refunds).toMatchObject([{ invoice: 'lnbcrt1mine' }, { invoice: 'lnbcrt1mine' }]);
    });

    it('frees nothing for its old failure while the next attempt may pay', async () => {
      const paid = latch();
      const { ask, session, left, wake } = await stall(failed, (input) => paid.opened.then(() => paysBack(input)));
      await wake();
      expect((await ask(session.act('bearer'))).status).toBe(402);
      paid.open();
      await expect.poll(left).toBe('0');
    });

    it('counts its late success, though the next attempt has failed', async () => {
      const { ask, session, left, wake } = await stall(paysBack, failed);
      await expect.poll(async () => (await ask(session.act('bearer'))).status).toBe(200);
      await wake();
      expect(await left()).toBe('0');
    });
  });

  it('forgets keys after a day, and beyond the newest 10,000 after a minute', async () => {
    const pay = instances.start(place);
    await pay.ready();
    await server.query(`INSERT INTO runnel_paywall.answers (account_id, key, paid_at)
      SELECT age, int4send(n), now() - age::interval - n * interval '1 ms'
      FROM (VALUES ('1 s', 5), ('1 hour', 10100), ('25 hours', 5)) AS ages (age, count), generate_series(1, count) AS n`);
    await pay.runChores();
    expect(await server.query('SELECT account_id, count(*) FROM runnel_paywall.answers GROUP BY 1 ORDER BY 2')).toEqual(
      [
        { account_id: '1 s', count: '5' },
        { account_id: '1 hour', count: '9995' },
      ],
    );
  });
});
