// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { scriptHashOutput, streamScript } from '../../../../machines/stream/script.ts';
import { BroadcastRejectedError } from '../../../../src/bitcoin/chain/errors.ts';
import { StreamAccepter } from '../../../../src/lightning/streams/stream-accepter.ts';
import { StreamFunder } from '../../../../src/lightning/streams/stream-funder.ts';
import {
  forgedVoucher,
  outcomeCode,
  outpointAt,
  PAYEE_POINT,
  payeeRow,
  payerRow,
  SALT,
  streamParts,
  TERMS,
  voucherOf,
  PEER,
  OTHER_PEER,
} from '../../../harness/streams/rows.ts';

describe('an offered stream channel', () => {
  /** The best block has the height 1,000. */
  function accepting({ rows = [], output = {}, terms: change = {}, light } = {}) {
    const parts = streamParts(rows);
    const terms = { ...TERMS, ...change };
    const script = scriptHashOutput(streamScript(terms));
    const found = { amountSat: terms.capacitySat, script, confirmations: 3, tipHash: 'tip', ...output };
    const chain = { light, unspentOutput: vi.fn(async () => (output === null ? undefined : found)) };
    const accepter = new StreamAccepter({
      ...parts,
      chain,
      signer: { payeePoint: PAYEE_POINT },
      tip: () => ({ height: 1_000, hash: 'tip' }),
      currentHeight: () => 1_000,
    });
    const offer = (more) =>
      accepter.accept({ terms, payeeSalt: SALT, voucher: voucherOf(9_000n, terms), shop: PEER, ...more });
    return { ...parts, chain, accepter, offer };
  }
  const served = { isServed: true };
  const expiry = (expiryHeight, confirmations = 3) => ({ terms: { expiryHeight }, output: { confirmations } });

  it.each([
    ['20,000 sat', { terms: { capacitySat: 20_000n } }, {}, 'ok'],
    ['19,999 sat', { terms: { capacitySat: 19_999n } }, {}, 'stream_terms'],
    ['432 blocks', expiry(1_432), {}, 'ok'],
    ['431 blocks', expiry(1_431), {}, 'stream_terms'],
    ['2,100 blocks', expiry(3_100), {}, 'ok'],
    ['2,101 blocks', expiry(3_101), {}, 'stream_terms'],
    ['a refund key off the curve', { terms: { refundKey: new Uint8Array(33) } }, {}, 'stream_terms'],
    ['a forged total', {}, { voucher: forgedVoucher(1n) }, 'stream_signature'],
    ['no output', { output: null }, {}, 'stream_unfunded'],
    ['another amount', { output: { amountSat: 1n } }, {}, 'stream_unfunded'],
    ['another script', { output: { script: new Uint8Array(34) } }, {}, 'stream_unfunded'],
    ['a light node as its payee', { light: {} }, {}, 'stream_terms'],
    ['earlier payments and 2,100 blocks', expiry(3_100), served, 'ok'],
    ['earlier payments and 2,101 blocks', expiry(3_101), served, 'stream_terms'],
    ['earlier payments and two confirmations', expiry(3_000, 2), served, 'stream_terms'],
    ['earlier payments and 432 blocks from its funding', expiry(1_430), served, 'ok'],
    ['earlier payments and 431 blocks from its funding', expiry(1_429), served, 'stream_terms'],
    ['earlier payments to a paywall, however late', expiry(1_001, 0), { ...served, shop: 'radio' }, 'ok'],
  ])('is judged with %s', async (_, setting, change, code) => {
    const { offer, streams } = accepting(setting);
    expect(await outcomeCode(offer(change))).toBe(code);
    expect(streams.all()).toHaveLength(code === 'ok' ? 1 : 0);
  });

  it.each([
    [0, { state: 'funding', confirmedHeight: undefined, wasOpen: false, isAgreed: false }],
    [2, { state: 'funding', confirmedHeight: 999 }],
    [3, { state: 'open', confirmedHeight: 998 }],
  ])('counts its %i confirmations from the best block', async (confirmations, row) => {
    expect(await accepting({ output: { confirmations } }).offer()).toMatchObject(row);
  });

  it.each([
    [1_145, PEER, undefined],
    [1_144, PEER, 9_000n],
    [1_144, 'radio', undefined],
  ])("counts a peer's total as late once the close is due (%#)", async (height, shop, lateMsat) => {
    expect((await accepting(expiry(height, 500)).offer({ ...served, shop })).lateMsat).toBe(lateMsat);
  });

  it('is added once if it comes twice at a time', async () => {
    const { offer, streams } = accepting();
    await Promise.all([offer(), offer()]);
    expect(streams.all()).toHaveLength(1);
  });

  it.each([{ capacitySat: 100_001n }, { expiryHeight: 3_001 }])(
    'is checked anew if a known outpoint comes with other terms (%#)',
    async (terms) => {
      expect(await outcomeCode(accepting({ rows: [payeeRow()], terms, output: null }).offer())).toBe('stream_unfunded');
    },
  );

  it('is tried five times, half a second apart, while the chain has another best block', async () => {
    const { offer, clock, chain } = accepting({ output: { tipHash: 'next' } });
    const code = outcomeCode(offer());
    await clock.run();
    expect([await code, chain.unspentOutput.mock.calls.length, clock.now()]).toEqual(['chain_moving', 5, 2_500]);
  });

  it.each([
    [PEER, { ...served, shop: 'radio' }, 9_000n],
    [PEER, { ...served, shop: 'radio', voucher: forgedVoucher(9_000n) }, 5_000n],
    [PEER, { shop: 'radio' }, 5_000n],
    [PEER, { ...served, shop: OTHER_PEER }, 5_000n],
    ['news', { ...served, shop: 'radio' }, 5_000n],
  ])(
    "pays only one shop, but keeps what a paywall has earned in a peer's channel (%#)",
    async (shop, change, totalMsat) => {
      const { offer, streams } = accepting({ rows: [payeeRow({ shop })] });
      expect(await outcomeCode(offer(change))).toBe('stream_terms');
      expect(streams.get(0).voucher.totalMsat).toBe(totalMsat);
    },
  );

  const row = payeeRow();
  const others = (length, more, first = 0) =>
    Array.from({ length }, (_, at) => ({
      ...row,
      channelIndex: first + at,
      terms: { outpoint: outpointAt(first + at + 1) },
      ...more,
    }));

  it.each([
    [99, true],
    [100, false],
  ])('replaces the oldest of %i unconfirmed channels only at 100', async (count, isKept) => {
    const waiting = { state: 'funding', wasOpen: false, confirmedHeight: undefined };
    const exempt = [{ wasOpen: true }, { confirmedHeight: 999 }, { role: 'payer' }].flatMap((more, at) =>
      others(1, { ...waiting, ...more }, at),
    );
    const { offer, streams } = accepting({ rows: [...exempt, ...others(count, waiting, 3)] });
    await offer();
    expect([streams.get(3) !== undefined, streams.all().length]).toEqual([isKept, 103]);
  });

  it('may be the 10,000th, and no more', async () => {
    const { offer, streams } = accepting();
    const all = vi.spyOn(streams, 'all').mockReturnValue(Array(10_000).fill(row));
    expect(await outcomeCode(offer())).toBe('stream_limit');
    all.mockReturnValue(Array(9_999).fill(row));
    expect(await outcomeCode(offer())).toBe('ok');
  });
});

describe('the funding of a stream channel', () => {
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(3), 0);
  transaction.addOutput(new Uint8Array(34), 100_000n);
  function funding(rows) {
    const parts = streamParts(rows);
    const wallet = {
      fundTransaction: vi.fn(({ reference }) => ({ transaction, reference, feeSat: 200n, outputIndexes: [0] })),
      release: vi.fn(),
      recordTransaction: vi.fn(),
      abandonTransaction: vi.fn(),
      conflictHeight: vi.fn(),
    };
    const chain = { light: {}, feeratePerKw: async (blocks) => 6_000 / blocks, floorFeeratePerKw: async () => 500 };
    const [broadcast, checkLock] = [vi.fn(async () => {}), vi.fn()];
    const signer = { payerKeys: () => ({ payerKey: TERMS.payerKey, refundKey: TERMS.refundKey }) };
    const funder = new StreamFunder({
      ...parts,
      wallet,
      chain,
      broadcast,
      checkLock,
      signer,
      logger: { warn() {} },
      blockHeight: () => 1_000,
      currentHeight: () => 1_000,
    });
    const fund = (more) =>
      funder.fund({
        payee: PEER,
        payeeKey: TERMS.payeeKey,
        payeeSalt: SALT,
        blocks: 2_100,
        capacitySat: 20_000n,
        ...more,
      });
    return { ...parts, wallet, broadcast, checkLock, funder, fund };
  }
  const fail = () => {
    throw new Error('no');
  };

  it('is recorded and broadcast once, at the feerate for six blocks', async () => {
    const { fund, wallet, broadcast, checkLock } = funding();
    const onFee = vi.fn();
    const stream = await fund({ onFee });
    expect(stream).toMatchObject({ state: 'funding', terms: { expiryHeight: 3_100 } });
    expect(await fund({ feeratePerKw: 1 })).toBe(stream);
    expect(onFee.mock.calls).toEqual([[200n, 1_000]]);
    expect(
      [broadcast, wallet.recordTransaction, wallet.abandonTransaction, checkLock].map(({ mock }) => mock.calls.length),
    ).toEqual([1, 1, 0, 0]);
    await expect(fund({ tokenId: 1 })).rejects.toThrow('another token');
  });

  it.each([{ capacitySat: 19_999n }, { blocks: 2_101 }, { payee: 'radio' }, { feeratePerKw: 499 }])(
    'locks nothing for a bad request (%#)',
    async (change) => {
      const { fund, wallet } = funding();
      expect(await outcomeCode(fund(change))).not.toBe('ok');
      expect(wallet.fundTransaction).not.toHaveBeenCalled();
    },
  );

  it("is not mistaken for a channel in which this node is paid, or for another key's", async () => {
    const { fund } = funding([payeeRow(), payerRow({ channelIndex: 1, terms: { ...TERMS, payeeKey: PAYEE_POINT } })]);
    expect((await fund({ payee: 'https://radio.example' })).channelIndex).toBe(2);
  });

  it("frees its UTXOs if the token's budget or the disk refuses", async () => {
    const { fund, wallet, checkLock, broadcast } = funding();
    checkLock.mockImplementation(fail);
    await expect(fund({ tokenId: 1 })).rejects.toThrow('no');
    expect(checkLock.mock.calls).toEqual([[1, 20_200_000n]]);
    wallet.recordTransaction.mockImplementation(fail);
    await expect(fund()).rejects.toThrow('no');
    expect([wallet.release.mock.calls, broadcast.mock.calls]).toEqual([[['stream-0'], ['stream-0']], []]);
  });

  it('is abandoned if the chain rejects it', async () => {
    const { fund, wallet, broadcast, streams } = funding();
    broadcast.mockRejectedValue(Object.create(BroadcastRejectedError.prototype));
    await expect(fund()).rejects.toBeInstanceOf(BroadcastRejectedError);
    expect([streams.all(), wallet.abandonTransaction.mock.calls]).toEqual([[], [[transaction.getId()]]]);
  });

  it('is broadcast again until the chain answers', async () => {
    const { fund, funder, broadcast, streams } = funding();
    broadcast.mockImplementationOnce(fail).mockImplementationOnce(fail);
    expect((await fund()).state).toBe('preparing');
    for (let i = 0; i < 3; i++) await funder.resume();
    expect([streams.get(0).state, broadcast.mock.calls.length]).toEqual(['funding', 3]);
  });

  it('leaves the channel as it is if a block was faster', async () => {
    const { fund, broadcast, streams } = funding();
    broadcast.mockImplementation(() => streams.blockConnected({ height: 1_001, transactions: [transaction] }));
    expect((await fund()).state).toBe('open');
  });

  it.each([
    [902, 3],
    [901, 2],
  ])('is given up once a double spend at height %i has 100 confirmations', async (height, left) => {
    const { funder, wallet, streams } = funding([
      payerRow({ state: 'funding' }),
      payerRow({ channelIndex: 1 }),
      payeeRow({ channelIndex: 2, state: 'funding' }),
    ]);
    wallet.conflictHeight.mockReturnValue(height);
    await funder.resume();
    expect([streams.all().length, wallet.conflictHeight.mock.calls.length]).toEqual([left, 1]);
  });
});
