// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { returnScript, scriptHashOutput, streamScript } from '../../../../machines/stream/script.ts';
import { stepStreamPayee } from '../../../../machines/stream/stream-payee.ts';
import { channelLifetimeBlocks } from '../../../../machines/stream/terms.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { budgetSat } from '../../../../src/bitcoin/sweep/fee-policy.ts';
import { outpointKey } from '../../../../src/bitcoin/sweep/sweep.ts';
import { isBackedUp } from '../../../../src/lightning/streams/backup.ts';
import { blockEventsOf } from '../../../../src/lightning/streams/block-events.ts';
import { claimsOf } from '../../../../src/lightning/streams/claims.ts';
import { chargeOf, leftMsat, owedMsat, paidMsat, streamTotals } from '../../../../src/lightning/streams/money.ts';
import {
  askedToClose,
  payeeConnected,
  payeeReverted,
  recovered,
  stepPayee,
} from '../../../../src/lightning/streams/payee-steps.ts';
import {
  payerAnnounced,
  payerConnected,
  payerReverted,
  stepPayer,
  withCosts,
} from '../../../../src/lightning/streams/payer-steps.ts';
import { StreamAlarms } from '../../../../src/lightning/streams/stream-alarms.ts';
import { StreamReports } from '../../../../src/lightning/streams/stream-reports.ts';
import { StreamStore } from '../../../../src/lightning/streams/stream-store.ts';
import { Streams } from '../../../../src/lightning/streams/streams.ts';
import { VoucherSigner } from '../../../../src/lightning/streams/voucher-signer.ts';
import { isSigned } from '../../../../src/lightning/streams/vouchers.ts';
import {
  forgedVoucher,
  outcomeCode,
  outpointAt,
  payeeRow,
  PAYER_SECRET,
  payerRow,
  STEPS,
  STREAM_CHANNEL,
  streamParts,
  TERMS,
  voucherOf,
  PEER,
} from '../../../harness/streams/rows.ts';

const txid = new Uint8Array(32).fill(8);
const closing = (returnedSat = 60_000n) => ({ spend: { txid, isRefund: false, outputIndex: 0, returnedSat } });
const refund = { spend: { txid, isRefund: true, outputIndex: 0, returnedSat: 100_000n } };
const funded = { isFunded: true };
const unconfirmed = { state: 'funding', confirmedHeight: undefined };
/** A step is a block as `[height, news]`, or a reorg down to a height. */
const follower = (connected, reverted) => (row, steps) =>
  steps.reduce(
    (stream, step) =>
      Array.isArray(step) ? connected(stream, step[0], step[1] ?? {}, STEPS) : reverted(stream, step, STEPS),
    row,
  );
const [payeeAfter, payerAfter] = [follower(payeeConnected, payeeReverted), follower(payerConnected, payerReverted)];

describe('a payee', () => {
  const fresh = { ...unconfirmed, wasOpen: false };
  const paid = (totalMsat) => ({ voucher: { totalMsat } });

  it.each([
    [
      'waits for three confirmations',
      fresh,
      [[1_000, funded], [1_001]],
      { state: 'funding', confirmedHeight: 1_000, wasOpen: false },
    ],
    ['opens at three confirmations', fresh, [[1_000, funded], [1_002]], { state: 'open', wasOpen: true }],
    ['waits 144 blocks for the funding', fresh, [[1_133]], { state: 'funding' }],
    ['gives up the funding after 144 blocks', fresh, [[1_134]], { state: 'void' }],
    ['keeps a funding that confirms in the last block', fresh, [[1_134, funded]], { state: 'funding' }],
    ['waits until the expiry for a channel that has paid', unconfirmed, [[2_999]], { state: 'funding' }],
    ['gives that one up at the expiry', unconfirmed, [[3_000]], { state: 'void' }],
    ['stays open for 1,007 idle blocks', {}, [[2_002]], { state: 'open' }],
    ['closes after 1,008 idle blocks', {}, [[2_003]], { state: 'closing', data: { reason: 'idle' } }],
    ['stays open 145 blocks before the expiry', { paidAtHeight: 2_800 }, [[2_855]], { state: 'open' }],
    ['closes 144 blocks before the expiry', { paidAtHeight: 2_800 }, [[2_856]], { data: { reason: 'expiring' } }],
    ['stays open while a thousandth is left', paid(99_546_354n), [[1_000]], { state: 'open' }],
    ['closes when less is left', paid(99_546_355n), [[1_000]], { data: { reason: 'usedUp' } }],
    ['remembers a reason to close', { data: { reason: 'asked' } }, [[1_000]], { state: 'closing' }],
    ['notes a close that a replica made', {}, [[1_000, closing()]], { state: 'closing', data: { spentHeight: 1_000 } }],
    [
      'notes a close before the funding is deep',
      fresh,
      [[1_000, { ...funded, ...closing() }]],
      { state: 'closing', wasOpen: true },
    ],
    [
      'keeps the reason of its own close',
      {},
      [[2_003], [2_004, closing()]],
      { data: { reason: 'idle', spentHeight: 2_004 } },
    ],
    [
      'ignores a close that it has seen',
      {},
      [
        [1_000, closing()],
        [1_001, closing()],
      ],
      { data: { spentHeight: 1_000 } },
    ],
    ['waits at 99 confirmations of the close', {}, [[1_000, closing()], [1_098]], { state: 'closing' }],
    ['is done at 100 confirmations', {}, [[1_000, closing()], [1_099]], { state: 'settled' }],
    ['loses to the refund', {}, [[3_000, refund]], { state: 'lost', data: { spentHeight: 3_000 } }],
    [
      'loses to the refund while it closes',
      {},
      [[2_900], [3_000, refund]],
      { state: 'lost', data: { spentHeight: 3_000 } },
    ],
    ['keeps a spend below a reorg', {}, [[3_000, refund], 3_000], { state: 'lost' }],
    [
      'closes again after a reorg of the refund',
      {},
      [[3_000, refund], 2_999],
      { state: 'closing', spend: undefined, data: { spentHeight: undefined } },
    ],
    ['keeps a funding below a reorg', {}, [991], { state: 'open', confirmedHeight: 991 }],
    ['waits again after a reorg of the funding', {}, [990], unconfirmed],
    ['waits on after a reorg of a shallow funding', fresh, [[1_000, funded], 999], unconfirmed],
  ])('%s', (_, row, steps, expected) => {
    expect(payeeAfter(payeeRow(row), steps)).toMatchObject(expected);
  });

  it('reports a loss and its reversal to its caller', () => {
    const lost = stepStreamPayee('open', {}, { type: 'refunded', height: 1 });
    expect(lost.effects).toEqual([{ type: 'lost' }]);
    expect(stepStreamPayee('closing', {}, { type: 'refunded', height: 1 }).effects).toEqual([{ type: 'lost' }]);
    expect(stepStreamPayee('lost', lost.data, { type: 'unspent' }).effects).toEqual([{ type: 'regained' }]);
    expect(() => stepPayee(payeeRow(), { type: 'buried' }, STEPS)).toThrow('unexpected: buried');
  });

  it.each([
    ['funding', 'funding', 'asked'],
    ['open', 'closing', 'asked'],
    ['lost', 'lost', undefined],
  ])('that is %s and asked to close is %s', (state, after, reason) => {
    const stream = askedToClose(payeeRow({ state }), STEPS);
    expect([stream.state, stream.data.reason]).toEqual([after, reason]);
  });

  it.each([
    ['takes a forgotten total of an open channel', {}, 6_000n, [6_000n, undefined]],
    ['counts it as late while it closes', { state: 'closing' }, 6_000n, [6_000n, 1_000n]],
    ['ignores the same total', { state: 'closing' }, 5_000n, [5_000n, undefined]],
    ['ignores a total of a channel that never opened', { wasOpen: false }, 6_000n, [5_000n, undefined]],
    ['ignores a total after the close', { state: 'closing', ...closing() }, 6_000n, [5_000n, undefined]],
  ])('%s', (_, row, totalMsat, expected) => {
    const { voucher, lateMsat } = recovered(payeeRow(row), { totalMsat }, 1_000, STEPS);
    expect([voucher.totalMsat, lateMsat]).toEqual(expected);
  });
});

describe('a payer', () => {
  const swept = { sweepTxid: txid };

  it.each([
    [
      'opens with the first confirmation',
      unconfirmed,
      [
        [1_000, funded],
        [1_001, funded],
      ],
      { state: 'open', confirmedHeight: 1_000 },
    ],
    ['waits for the funding beyond the expiry', unconfirmed, [[3_000]], { state: 'funding' }],
    ['stays open until the expiry', {}, [[2_999]], { state: 'open' }],
    ['takes the refund from the expiry on', {}, [[3_000]], { state: 'refunding' }],
    ['takes the refund if an announced close never comes', { state: 'closing' }, [[3_000]], { state: 'refunding' }],
    [
      'takes no refund of a closed channel',
      {},
      [
        [1_000, closing()],
        [3_000, closing()],
      ],
      { state: 'closing', data: { spentHeight: 1_000 } },
    ],
    [
      'waits at 99 confirmations of the sweep',
      {},
      [[1_000, closing()], [1_010, swept], [1_108]],
      { state: 'closing', sweptHeight: 1_010 },
    ],
    [
      'is done at 100 confirmations of the sweep',
      {},
      [[1_000, closing()], [1_010, swept], [1_109]],
      { state: 'returned' },
    ],
    ['needs no sweep if nothing came back', {}, [[1_000, closing(0n)], [1_099]], { state: 'returned' }],
    ['is done at 100 confirmations of the refund', {}, [[3_000], [3_001, refund], [3_100]], { state: 'refunded' }],
    ['keeps a sweep below a reorg', {}, [[1_000, closing()], [1_010, swept], 1_010], { sweptHeight: 1_010 }],
    [
      'sweeps again after a reorg',
      {},
      [[1_000, closing()], [1_010, swept], 1_000],
      { state: 'closing', sweptHeight: undefined, sweepTxid: undefined },
    ],
    ['is open again after a reorg of the close', {}, [[1_000, closing()], 999], { state: 'open', spend: undefined }],
    ['stays expired after a reorg down to the expiry', {}, [[3_000], 3_000], { state: 'refunding' }],
    ['is open again after a reorg below the expiry', {}, [[3_000], 2_999], { state: 'open' }],
    ['keeps a funding below a reorg', {}, [991], { state: 'open' }],
    ['waits again after a reorg of the funding', {}, [990], unconfirmed],
  ])('%s', (_, row, steps, expected) => {
    expect(payerAfter(payerRow(row), steps)).toMatchObject(expected);
  });

  it.each([
    ['funding', 9n],
    ['open', 9n],
    ['refunding', undefined],
  ])('that is %s notes an announced total: %s', (state, signedMsat) => {
    expect(payerAnnounced(payerRow({ state }), 9n, STEPS).signedMsat).toBe(signedMsat);
  });

  it('reports an event that it does not expect', () => {
    expect(() => stepPayer(payerRow(), { type: 'buried' }, STEPS)).toThrow('unexpected: buried');
  });

  it('charges a token for its share of the fee, rounded up, from the block that has it', () => {
    const costs = (feeSat) => ({ nowMs: () => 7, feeSatOf: () => feeSat });
    const taken = { taken: { numInputs: 3 } };
    const open = payerRow({ tokenId: 1 });
    const closed = { ...open, ...closing() };
    expect(withCosts(open, closed, {}, costs())).toEqual({ ...closed, spentAtMs: 7 });
    expect(withCosts(closed, closed, taken, costs(300n))).toEqual({ ...closed, returnFee: { feeSat: 100n, atMs: 7 } });
    expect(withCosts(closed, closed, taken, costs(301n)).returnFee.feeSat).toBe(101n);
    expect(withCosts(closed, closed, taken, costs()).returnFee.feeSat).toBe(budgetSat(60_000n, false));
    for (const row of [open, payerRow(closing())]) expect(withCosts(open, row, taken, costs(1n))).toBe(row);
  });
});

describe('the claims of a row', () => {
  const returned = (amountSat) => ({ state: 'closing', data: { spentHeight: 1_000, returned: { amountSat } } });

  it.each([
    ['an open payee', payeeRow(), []],
    ['a closing payee', payeeRow({ state: 'closing' }), [['stream_closing', true]]],
    ['a payee without a payment', payeeRow({ state: 'closing', voucher: voucherOf(0n) }), []],
    ['a payee without a confirmed funding', payeeRow({ state: 'closing', confirmedHeight: undefined }), []],
    ['a payee that has closed', payeeRow(returned(1n)), []],
    ['an open payer', payerRow(), []],
    ['an expired payer', payerRow({ state: 'refunding' }), [['stream_refund', true]]],
    ['a refunded payer', payerRow({ state: 'refunding', data: { spentHeight: 3_001 } }), []],
    ['a payer with change', payerRow(returned(1n)), [['stream_return', false]]],
    ['a payer without change', payerRow(returned(0n)), []],
    ['a payer that has swept', payerRow({ ...returned(1n), sweptHeight: 1_001 }), []],
  ])('follow from its state: %s', (_, row, claims) => {
    expect(claimsOf(row).map(({ witness, isContested }) => [witness.kind, isContested])).toEqual(claims);
  });
});

describe('the money of a row', () => {
  const closed = { state: 'closing', ...closing(), spentAtMs: 10, data: { returned: {} } };
  const returnFee = { feeSat: 30n, atMs: 20 };

  it.each([
    ['an open channel, whenever it was locked', {}, 99, 100_200n],
    ['an abandoned channel', { state: 'abandoned' }, 0, 0n],
    ['a close at the start of the period', closed, 10, 100_200n],
    ['a close before the period', closed, 11, 60_000n],
    ['a sweep that a reorg has removed', { ...closed, returnFee }, 11, 60_000n],
    ['a sweep at the start of the period', { ...closed, returnFee, sweptHeight: 1 }, 20, 30n],
    ['a sweep before the period', { ...closed, returnFee, sweptHeight: 1 }, 21, 0n],
    ['a refund', { state: 'refunding', ...refund, returnFee }, 0, 230n],
  ])("counts against a token's budget: %s", (_, row, sinceMs, chargeSat) => {
    expect(chargeOf(payerRow(row), sinceMs)).toBe(chargeSat * 1_000n);
  });

  it.each([
    [payerRow({ state: 'preparing' }), [0n, 0n, 99_646_000n]],
    [payerRow({ state: 'funding', signedMsat: 1n, wasOpen: true }), [1n, 0n, 99_645_999n]],
    [payerRow(closed), [40_000_000n, 0n, 0n]],
    [payeeRow(), [5_000n, 5_000n, 99_641_000n]],
    [payeeRow({ wasOpen: false }), [5_000n, 0n, 99_641_000n]],
    [payeeRow({ state: 'closing', lateMsat: 2_000n }), [3_000n, 3_000n, 0n]],
    [payeeRow({ state: 'closing', lateMsat: 2_000n, ...closing(99_996n) }), [4_000n, 0n, 0n]],
    [payeeRow({ state: 'closing', ...closing(99_990n) }), [5_000n, 0n, 0n]],
  ])('is split into paid, owed and left (%#)', (row, amounts) => {
    expect([paidMsat(row), owedMsat(row), leftMsat(row)]).toEqual(amounts);
  });

  it('is summed by role', () => {
    expect(streamTotals([payerRow(), payerRow(closed), payeeRow()])).toEqual({
      numPaying: 2,
      lockedSat: 160_000n,
      numPaid: 1,
      earnedMsat: 5_000n,
    });
  });

  it("is in the backup while it is the payer's and may come back", () => {
    expect([payerRow(), payerRow({ state: 'returned' }), payeeRow()].map(isBackedUp)).toEqual([true, false, false]);
  });

  it('can be signed for up to the last spendable millisatoshi', () => {
    const { signature } = voucherOf(99_646_000n);
    expect([99_646_000n, 99_646_001n].map((totalMsat) => isSigned(TERMS, { totalMsat, signature }))).toEqual([
      true,
      false,
    ]);
    expect(new VoucherSigner(TERMS, PAYER_SECRET).hasSigned({ totalMsat: 99_646_001n, signature })).toBe(false);
  });
});

describe('a block', () => {
  const returnOutput = scriptHashOutput(returnScript(TERMS.refundKey));
  function spending(outpoint, branch, script) {
    const transaction = new Transaction();
    transaction.addInput(txid, 9);
    transaction.addInput(outpoint.txid, outpoint.outputIndex);
    transaction.setWitness(1, [branch, Uint8Array.of(0x63)]);
    transaction.addOutput(returnOutput, 1n);
    if (script) transaction.addOutput(script, 60_000n);
    return transaction;
  }
  const newsFor = (row, transaction) => blockEventsOf([row], [transaction]).get(row);

  it.each([
    ['the output paired with its input', [1], returnOutput, false, 60_000n],
    ['nothing if that pays another script', [1], new Uint8Array(34), false, 0n],
    ['nothing if there is no such output', [1], undefined, false, 0n],
    ['everything by the refund', [], undefined, true, 100_000n],
  ])('returns to the payer %s', (_, branch, script, isRefund, returnedSat) => {
    const { spend, taken } = newsFor(payerRow(), spending(TERMS.outpoint, Uint8Array.from(branch), script));
    expect(spend).toMatchObject({ isRefund, returnedSat, outputIndex: 1 });
    expect(taken?.numInputs).toBe(isRefund ? 2 : undefined);
  });

  it("shows the payer's sweep, and the funding", () => {
    const outpoint = outpointAt(5);
    const sweep = spending(outpoint, new Uint8Array());
    expect(newsFor(payerRow({ data: { returned: { outpoint } } }), sweep)).toEqual({
      sweepTxid: sweep.getHash(),
      taken: { outpoint, numInputs: 2 },
    });
    expect(newsFor(payerRow({ terms: { outpoint: { txid: sweep.getHash(), outputIndex: 0 } } }), sweep)).toEqual(
      funded,
    );
  });
});

describe('the alarms', () => {
  const earned = (totalMsat, more) => payeeRow({ state: 'closing', voucher: { totalMsat }, ...more });

  it.each([
    [earned(1_000_000n), 2_963, undefined],
    [earned(1_000_000n), 2_964, /^stream_late .* in 36 blocks/],
    [earned(1_000_000n), 3_000, /^stream_late .* can now reclaim/],
    [earned(999_999n), 3_000, undefined],
    [earned(1_000_000n, { data: { spentHeight: 2_990 } }), 3_000, undefined],
    [earned(1_000_000n, { state: 'lost' }), 3_001, /^stream_lost lost 1\u202f000 sat/],
    [payerRow({ signedMsat: 1_000_000n }), 3_000, undefined],
  ])('begin at 1,000 sat and 36 blocks before the expiry, and end with the channel (%#)', (row, height, text) => {
    const raised = new Map();
    const rows = [row];
    const alarms = new StreamAlarms(
      {
        raise: (code, key, { message }) => raised.set(key, `${code} ${message}`),
        clear: (_, key) => raised.delete(key),
      },
      { all: () => rows, steps: STEPS },
    );
    alarms.update(height);
    expect([...raised.values()]).toEqual(text ? [expect.stringMatching(text)] : []);
    rows.pop();
    alarms.update(height);
    expect(raised.size).toBe(0);
  });
});

describe('the rows of a node', () => {
  function stored(...rows) {
    const database = openDatabase({ path: ':memory:' });
    onTestFinished(() => database.close());
    const store = new StreamStore(database);
    for (const row of rows) store.save(row);
    const streams = new Streams({ ...STEPS, store });
    const heard = [];
    streams.start((stream, before) => heard.push(`${before?.state} ${stream.state}`));
    return { store, streams, heard, commit: () => (streams.persist(), streams.committed()) };
  }
  const second = { channelIndex: 1, terms: { ...TERMS, outpoint: outpointAt(1) } };

  it('are written and announced once for a turn, and only if they changed', () => {
    const { streams, store, heard, commit } = stored(payeeRow());
    streams.put(streams.get(0));
    commit();
    const write = vi.fn();
    streams.put(payeeRow({ state: 'closing' }), write);
    streams.put(payeeRow({ state: 'lost' }));
    commit();
    commit();
    expect([heard, write.mock.calls.length, store.live()[0].state]).toEqual([['open lost'], 1, 'lost']);
  });

  it('come back from the disk after a discarded turn', () => {
    const { streams, heard, commit } = stored(payeeRow());
    const write = vi.fn();
    streams.put(payeeRow({ state: 'closing' }), write);
    streams.put(payeeRow(second));
    streams.reset();
    commit();
    expect([streams.all().map(({ state }) => state), heard, write.mock.calls]).toEqual([['open'], [], []]);
    streams.put(payeeRow({ channelIndex: 1, terms: { ...TERMS, outpoint: outpointAt(2) } }));
    expect(streams.payeeOf(outpointKey(outpointAt(1)))).toBeUndefined();
  });

  it.each([
    ['settled', false, 1],
    ['void', true, 1],
    ['void', false, 0],
  ])('leave the memory when %s, and the disk unless they have paid (%s)', (state, wasOpen, kept) => {
    const { streams, store, commit } = stored(payeeRow());
    streams.put(payeeRow({ state, wasOpen }));
    commit();
    expect([streams.all(), streams.payeeOf(STREAM_CHANNEL), store.live(), store.ended(9).length]).toEqual([
      [],
      undefined,
      [],
      kept,
    ]);
  });

  it("keep a payee by its outpoint when the outpoint's other rows end", () => {
    const { streams, commit } = stored(payeeRow(), payerRow({ channelIndex: 1 }));
    streams.put(payerRow({ channelIndex: 1, state: 'returned' }));
    streams.put(payeeRow({ state: 'void', wasOpen: false }));
    streams.put(payeeRow({ channelIndex: 2 }));
    commit();
    expect(streams.payeeOf(STREAM_CHANNEL).channelIndex).toBe(2);
  });

  it('follow blocks and reorgs in both roles, and claim a late total apart', () => {
    const { streams } = stored(payerRow(), payeeRow({ channelIndex: 2, lateMsat: 1n }), payeeRow(second));
    streams.blockConnected({ height: 3_000, transactions: [] });
    expect(streams.claims().map(({ channelIndex, isApart }) => [channelIndex, isApart])).toEqual([
      [0, false],
      [1, false],
      [2, true],
    ]);
    streams.revertTo(990);
    expect(streams.all().map(({ state }) => state)).toEqual(['funding', 'funding', 'funding']);
  });

  it('charge a token for its own channels, open or closed', () => {
    const ended = payerRow({ ...second, tokenId: 1, state: 'returned', ...closing(), spentAtMs: 5 });
    const { streams } = stored(payerRow({ tokenId: 1 }), ended);
    expect([streams.lockedSince(1, 5), streams.lockedSince(1, 6), streams.lockedSince(2, 0)]).toEqual([
      140_400_000n,
      100_200_000n,
      0n,
    ]);
  });
});

describe("a paywall's report", () => {
  function reporting(row) {
    const onUnexpected = vi.fn();
    const parts = streamParts([row], { ...STEPS, onUnexpected });
    const schedule = vi.fn(queueMicrotask);
    return {
      ...parts,
      onUnexpected,
      schedule,
      reports: new StreamReports({ ...parts, blockHeight: () => 1_000, schedule }),
    };
  }
  const shop = (more) => payeeRow({ shop: 'radio', spentMsat: 3_000n, ...more });
  const report = (totalMsat, more) => ({
    channel: STREAM_CHANNEL,
    voucher: voucherOf(totalMsat),
    close: false,
    ...more,
  });
  const close = { close: true };

  it.each([
    ['raises the total', {}, [report(6_000n)], [6_000n, 3_000n, 1_000, 'open']],
    [
      'raises what was spent, up to its total',
      {},
      [report(4_000n, { spentMsat: 9_000n })],
      [5_000n, 4_000n, 995, 'open'],
    ],
    ['is no payment with the same total', {}, [report(5_000n, { spentMsat: 4_000n })], [5_000n, 4_000n, 995, 'open']],
    ['agrees on what was spent at a close', {}, [report(3_000n, close)], [3_000n, 3_000n, 995, 'closing']],
    ['agrees on no less than was spent', {}, [report(2_000n, close)], [5_000n, 3_000n, 995, 'closing']],
    [
      'agrees before the channel is open',
      { state: 'funding' },
      [report(3_000n, close)],
      [3_000n, 3_000n, 995, 'funding'],
    ],
    [
      'lowers no total of a closing channel',
      { state: 'closing' },
      [report(3_000n, close)],
      [5_000n, 3_000n, 995, 'closing'],
    ],
    ['changes no agreed total', {}, [report(3_000n, close), report(9_000n)], [3_000n, 3_000n, 995, 'closing']],
    ['changes no lost channel', { state: 'lost' }, [report(9_000n)], [5_000n, 3_000n, 995, 'lost']],
    ["changes no peer's channel", { shop: PEER }, [report(9_000n)], [5_000n, 3_000n, 995, 'open']],
  ])('%s', async (_, row, taken, expected) => {
    const { reports, streams } = reporting(shop(row));
    await reports.take(taken);
    const { voucher, spentMsat, paidAtHeight, state } = streams.get(0);
    expect([voucher.totalMsat, spentMsat, paidAtHeight, state]).toEqual(expected);
  });

  it('needs a signature only for news, and pauses at every 64th', async () => {
    const { reports, onUnexpected, schedule } = reporting(shop());
    const forged = (totalMsat) => ({ ...report(0n), voucher: forgedVoucher(totalMsat) });
    const tooMuch = forged(10n ** 9n);
    const [stream] = await reports.take([forged(5_000n), ...Array(63).fill(tooMuch)]);
    expect([stream.voucher.totalMsat, onUnexpected.mock.calls.length, schedule.mock.calls.length]).toEqual([
      5_000n,
      63,
      0,
    ]);
    await reports.take(Array(64).fill(tooMuch));
    expect(schedule).toHaveBeenCalledOnce();
  });

  it('closes only a known channel, and with no more than it holds', async () => {
    const { reports, streams } = reporting(payerRow());
    expect(await outcomeCode(reports.close(STREAM_CHANNEL))).toBe('stream_unknown');
    expect(await outcomeCode(reports.serverCloses(payerRow({ channelIndex: 1 }), 0n))).toBe('stream_unknown');
    expect(await outcomeCode(reports.serverCloses(payerRow(), 99_646_001n))).toBe('stream_terms');
    await reports.serverCloses(payerRow(), 99_646_000n);
    expect(streams.get(0)).toMatchObject({ state: 'closing', signedMsat: 99_646_000n });
  });
});

describe('the script', () => {
  it.each([
    [1, '51'],
    [16, '60'],
    [17, '0111'],
    [127, '017f'],
    [128, '028000'],
    [256, '020001'],
    [499_999_999, '04ff64cd1d'],
  ])('has the expiry %i in its shortest form', (expiryHeight, pushed) => {
    expect(hexOf(streamScript({ ...TERMS, expiryHeight }))).toContain(`67${pushed}b169`);
  });

  it.each([0, 1.5, 500_000_000])('takes %s for no height', (expiryHeight) => {
    expect(() => streamScript({ ...TERMS, expiryHeight })).toThrow(RangeError);
  });

  it("lasts 4 % less than the payee's maximum, and no less than its minimum", () => {
    expect([channelLifetimeBlocks(432, 2_101), channelLifetimeBlocks(100, 101)]).toEqual([2_016, 100]);
  });
});
