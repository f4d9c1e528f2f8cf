import { afterAll, describe, expect, it } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import {
  endedSearchText,
  findingsText,
  readFindings,
  readRoute,
  readSearch,
  routeText,
} from '../../../../../src/lightning/payments/storage/compact-texts.ts';
import { InvoiceStore } from '../../../../../src/lightning/payments/storage/invoice-store.ts';
import { PaymentStore } from '../../../../../src/lightning/payments/storage/payment-store.ts';
import { PaymentsReader } from '../../../../../src/lightning/payments/storage/payments-reader.ts';
import { fake, filled, thrownBy, type Fake } from '../../../../harness/fakes.ts';

const database = openDatabase({ path: ':memory:' });
const reader = new PaymentsReader(database);
const [invoices, payments] = [new InvoiceStore(database), new PaymentStore(database)];
afterAll(() => database.close());

/** Runs a test in a transaction that is rolled back. */
const undone = (work: () => void) => () => {
  const undo = new Error('undo');
  const error = thrownBy(() =>
    database.transaction(() => {
      work();
      throw undo;
    }),
  );
  if (error !== undo) throw error;
};
const hashOf = (number: number) => Uint8Array.of(number >> 8, number, ...filled(0, 30));
const numberOf = ({ paymentHash }: Fake) => paymentHash[1];

describe('the stored invoices', () => {
  function save(number: number, state: string, data: object = {}, rest: object = {}): Fake {
    const terms = {
      paymentHash: hashOf(number),
      minFinalCltvExpiryDelta: 18,
      isHold: false,
      expiresAtMs: 1_000,
      parts: [],
      ...data,
    };
    const invoice = fake({
      state,
      data: terms,
      partSecrets: new Map(),
      createdAtMs: number,
      isTemporary: false,
      customRecords: [],
      ...rest,
    });
    invoices.save(invoice, undefined);
    return invoice;
  }

  it(
    'come back as they were written, with only the parts that they still have',
    undone(() => {
      const [first, second] = [1n, 2n].map((id) => ({
        channelIndex: 3,
        id,
        amountMsat: 5n,
        amtToForwardMsat: 4n,
        cltvExpiry: 700,
      }));
      for (const [number, isSet] of [true, false].entries()) {
        const customRecords = isSet ? [{ type: 65_537n, value: filled(1, 2) }] : [];
        const rest = {
          isTemporary: isSet,
          isHidden: isSet,
          customRecords,
          ...(isSet && {
            preimage: filled(2),
            price: { currency: 'EUR', amount: '2', rate: '90000', source: 'fixed', timeMs: 1 },
          }),
        };
        const invoice = save(number, 'open', { isHold: isSet }, rest);
        expect(invoices.get(hashOf(number))).toEqual(invoice);
        expect(reader.isTemporary(hashOf(number))).toBe(isSet);
      }
      const invoice = save(2, 'collecting');
      const withParts = (...parts: Fake[]) => ({
        ...invoice,
        data: { ...invoice.data, parts },
        partSecrets: { get: () => filled(9) },
      });
      invoices.save(withParts(first, second), []);
      invoices.save(withParts(second), [first!, second!]);
      expect(invoices.beingPaid()).toMatchObject([{ data: { parts: [second] }, isHidden: undefined }]);

      database.run('UPDATE invoice_parts SET payment_hash = ?', hashOf(9));
      invoices.save(withParts(second), []);
      expect(invoices.beingPaid()).toMatchObject([{ data: { parts: [second] } }]);
    }),
  );

  it(
    'expire at their time, and are deleted an hour later if they are temporary',
    undone(() => {
      expect([invoices.nextExpiryMs(), invoices.nextDeletionMs()]).toEqual([undefined, undefined]);
      save(1, 'open');
      save(2, 'expired', {}, { isTemporary: true });
      save(3, 'expired');
      expect([invoices.nextExpiryMs(), invoices.nextDeletionMs()]).toEqual([1_000, 3_601_000]);
      expect([999, 1_000].map((nowMs) => invoices.expired(nowMs, 9))).toEqual([[], [hashOf(1)]]);
      expect([3_600_999, 3_601_000].map((nowMs) => invoices.outdated(nowMs, 9))).toEqual([[], [hashOf(2)]]);
    }),
  );

  it(
    'are summed up to a largest amount, and only the newest 200',
    undone(() => {
      save(1, 'open', { amountMsat: 10n });
      save(2, 'open', { amountMsat: 11n });
      save(3, 'open');
      expect([invoices.openMsat(10n), invoices.openMsat(11n), invoices.openMsat(11n, hashOf(1))]).toEqual([
        10n,
        21n,
        11n,
      ]);
      for (let number = 4; number < 205; number++) save(number, 'open', { amountMsat: 1n, expiresAtMs: 2_000 });
      expect(invoices.openMsat(99n)).toBe(200n);
    }),
  );

  it(
    'are listed by the times at which they were made and paid, bounds included',
    undone(() => {
      for (const number of [1, 2, 3]) save(number, 'paid', { paidAtMs: 10 * number, receivedMsat: 1n });
      save(4, 'open');
      const listed = (query: object) => {
        const { total, invoices: page, next } = invoices.list(query);
        return `${page.map(numberOf).join('')} of ${total}${next === undefined ? '' : ' …'}`;
      };
      const queries = [
        {},
        { sinceMs: 2, untilMs: 3 },
        { paidSinceMs: 20 },
        { paidUntilMs: 20 },
        { paidSinceMs: 31 },
        { limit: 0 },
        { limit: 4 },
        { limit: 2, offset: 1 },
        { status: 'open' },
        { channelIndex: 1 },
      ];
      expect(queries.map(listed)).toEqual([
        '4321 of 4',
        '32 of 2',
        '32 of 2',
        '21 of 2',
        ' of 0',
        ' of 4',
        '4321 of 4',
        '32 of 4 …',
        '4 of 1',
        ' of 0',
      ]);
      const query = { paidSinceMs: 10, limit: 2 };
      expect(listed({ ...query, cursor: invoices.list(query).next })).toBe('1 of 3');
    }),
  );
});

const PAYEE = '02'.repeat(33);
const hop = { nodeId: PAYEE, shortChannelId: 5n, amountToForwardMsat: 900n, outgoingCltvExpiry: 600, feeMsat: 0n };
const route = {
  hops: [hop],
  amountMsat: 900n,
  totalAmountMsat: 950n,
  totalFeeMsat: 50n,
  cltvExpiry: 640,
  totalCltvDelta: 40,
};

describe('the stored payments', () => {
  const search = { request: { payee: PAYEE }, details: {}, maxParts: 3 };
  const paymentOf = (number: number, rest: object = {}, data: object = {}): Fake => ({
    state: 'waiting',
    data: {
      paymentHash: hashOf(number),
      purpose: 'payment',
      amountMsat: 900n,
      deadlineMs: 9,
      maxAttempts: 2,
      parts: [],
      ...data,
    },
    payee: PAYEE,
    isKeysend: false,
    createdAtMs: number,
    search,
    partSecrets: new Map([[0, { channelIndex: 3, sharedSecrets: [filled(1)], onionHash: filled(2) }]]),
    learnt: new Map(),
    ...rest,
  });
  const ended = { state: 'failed', finishedAtMs: 50 };
  const count = (table: string) => database.all(`SELECT 1 FROM ${table}`).length;

  it(
    "keep a part's secrets until it has an outcome, and the latest search until the end",
    undone(() => {
      let before: Fake;
      const saved = (part: object, rest: object = {}) => {
        const payment = paymentOf(1, rest, { parts: [{ number: 0, route, ...part }] });
        payments.save(payment, before);
        before = { parts: payment.data.parts, search: payment.search };
        const { partSecrets, search: stored } = payments.get(hashOf(1))!;
        const { sharedSecrets, onionHash } = partSecrets.get(0)!;
        return [sharedSecrets.length, onionHash.length, stored.maxParts, count('payment_searches')];
      };
      const htlc = { channelIndex: 3, id: 1n };
      expect(saved({})).toEqual([1, 32, 3, 1]);
      expect(saved({ htlc }, { search: { ...search, maxParts: 2 } })).toEqual([1, 0, 2, 1]);
      expect(saved({ htlc, outcome: { kind: 'succeeded' } }, { ...ended, state: 'succeeded' })).toEqual([0, 0, 1, 0]);
      payments.delete(hashOf(1));
      expect([count('payments'), count('payment_parts')]).toEqual([0, 0]);
    }),
  );

  it(
    'are found by the hash of an AMP part, and keep no share once they have ended',
    undone(() => {
      const amp = { root: filled(7), children: { 0: { rootShare: filled(8), paymentHash: hashOf(9) } } };
      payments.save(
        paymentOf(1, { ...ended, search: { amp, ...search } }, { parts: [{ number: 0, route }] }),
        undefined,
      );
      const found = payments.getIfReadable(hashOf(9));
      expect(found?.data.paymentHash).toEqual(hashOf(1));
      expect(found?.search.amp?.children).toEqual({ 0: { rootShare: filled(0), paymentHash: hashOf(9) } });
      payments.delete(hashOf(1));
      expect(count('payment_part_hashes')).toBe(0);
    }),
  );

  it(
    'never pass for unknown when they are damaged',
    undone(() => {
      for (const number of [1, 2]) payments.save(paymentOf(number), undefined);
      database.run("UPDATE payment_searches SET search = '{' WHERE payment_hash = ?", hashOf(1));
      expect(thrownBy(() => payments.get(hashOf(1)))?.code).toBe('storage_damaged');
      expect([payments.getIfReadable(hashOf(1)), payments.get(hashOf(3))]).toEqual([undefined, undefined]);
      expect([payments.damagedInFlight(), payments.inFlight().map(({ data }) => numberOf(data))]).toEqual([
        [hashOf(1)],
        [2],
      ]);
    }),
  );

  it(
    'are listed by status, token and channel, apart from probes',
    undone(() => {
      payments.save(paymentOf(1, {}, { parts: [{ number: 0, route }] }), undefined);
      payments.save(paymentOf(2, { ...ended, tokenId: 7 }), undefined);
      payments.save(paymentOf(3, ended, { purpose: 'probe' }), undefined);
      const listed = (query: object) => {
        const { total, payments: page } = payments.list(query);
        return `${page.map(numberOf).join('')} of ${total}`;
      };
      expect(
        [{}, { status: 'inFlight' }, { status: 'failed' }, { tokenId: 7 }, { channelIndex: 3 }].map(listed),
      ).toEqual(['21 of 2', '1 of 1', '2 of 1', '2 of 1', '1 of 1']);
      expect(payments.listProbes().probes.map(numberOf)).toEqual([3]);
      const codes = [() => reader.getPayment(hashOf(3)), () => reader.getProbe(hashOf(2))].map(
        (work) => thrownBy(work)?.code,
      );
      expect(codes).toEqual(['payment_unknown', 'probe_unknown']);
    }),
  );

  it(
    'include at most 1,000 finished probes',
    undone(() => {
      const probe = (number: number) => payments.save(paymentOf(number, ended, { purpose: 'probe' }), undefined);
      probe(1);
      const columns = database.all<{ name: string }>("SELECT name FROM pragma_table_info('payments')");
      const copied = columns.map(({ name }) =>
        name === 'payment_hash' ? "CAST(printf('%032d', value) AS BLOB)" : name,
      );
      database.run(
        `INSERT INTO payments SELECT ${copied.join()} FROM json_each(?), payments`,
        JSON.stringify([...Array(999).keys()]),
      );
      probe(2);
      expect([count('payments'), payments.stateOf(hashOf(1)), payments.stateOf(hashOf(2))]).toEqual([
        1_000,
        undefined,
        'failed',
      ]);
    }),
  );
});

describe('the compact texts', () => {
  it.each([{}, { nodeId: '03'.repeat(33) }, { amountToForwardMsat: 901n }, { feeMsat: 1n }])(
    'give back a route whose hop has %o',
    (change) => {
      for (const rest of [{}, { blindedPath: { index: 0, hiddenHops: 2 } }]) {
        const given = { ...route, ...rest, hops: [{ ...hop, ...change }, hop] };
        expect(readRoute(routeText(given, PAYEE), PAYEE)).toEqual(given);
      }
    },
  );

  it('refuse a damaged route, and give back findings', () => {
    expect(thrownBy(() => readRoute('1 2 3', PAYEE))?.code).toBe('json_malformed');
    const findings = fake([{ nodeId: PAYEE }]);
    expect([findingsText([], route), readFindings(findingsText(findings, route)!, route)]).toEqual([
      undefined,
      findings,
    ]);
  });

  it('keep of an ended search only the sizes of its secrets, its custom records, and the blinded paths that were tried', () => {
    const detailsOf = (byte: number) => ({
      paymentSecret: filled(byte),
      paymentMetadata: filled(byte, 3),
      keysendPreimage: filled(byte),
      customRecords: [{ type: 65_537n, value: filled(byte, 2) }],
    });
    const request = { circular: true, blindedPaths: [{ index: 0 }, { index: 1 }] };
    const text = endedSearchText(fake({ details: detailsOf(7), request }), [
      route,
      { ...route, blindedPath: { index: 1, hiddenHops: 1 } },
    ]);
    const limits = { blockHeight: 0, finalCltvDelta: 0, maxFeeMsat: 0n, maxTotalCltvDelta: 0 };
    expect(readSearch(text, PAYEE, 9n)).toEqual({
      maxParts: 1,
      details: { ...detailsOf(0), customRecords: detailsOf(7).customRecords },
      request: { payee: PAYEE, amountMsat: 9n, ...limits, circular: true, blindedPaths: [{ index: 1 }] },
    });
    expect([readSearch('{}', PAYEE, 9n).details, readSearch('{"request":{}}', PAYEE, 9n).maxParts]).toEqual([{}, 1]);
  });
});
