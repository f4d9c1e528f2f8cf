import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { BroadcastRejectedError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { WalletError } from '../../../../src/bitcoin/wallet/errors.ts';
import { Funding, zeroConfFundingTxids } from '../../../../src/lightning/chain/funding.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import {
  attemptOf,
  bytes,
  channelsOf,
  CONFIRMATION,
  drained,
  fake,
  fakeChannel,
  FUNDING,
  notedAlarms,
  notedEvents,
  notedLog,
  outpoint,
  outputOf,
  p2wpkhOf,
  transactionOf,
  UNCONFIRMED,
} from '../../../harness/chain/fakes.ts';

const close = transactionOf([FUNDING]);
const replacement = transactionOf([FUNDING, outpoint(8)], [p2wpkhOf(1)]);
const signed = transactionOf([{ ...outpoint(7), witness: [bytes(1)] }]);
const idsOf = (...transactions: Transaction[]) => transactions.map((each) => each.getId());

function fundingOf(all: LiveChannel[] = [], fate?: string) {
  const world = { refusal: undefined as string | undefined, fate };
  const offered: string[][] = [];
  async function submitPackage(transactions: Transaction[]) {
    offered.push(idsOf(...transactions));
    if (world.refusal !== undefined) throw new BroadcastRejectedError(transactions[0]!.getId(), world.refusal);
  }
  const light = fate === undefined ? undefined : { peers: () => [1, 2], fateOf: vi.fn(async () => world.fate) };
  const chain = { light, submitPackage, broadcast: vi.fn((transaction: Transaction) => submitPackage([transaction])) };
  const recorded: Transaction[] = [];
  const reserved = new Set<string>();
  const wallet = {
    recordTransaction: (transaction: Transaction) => recorded.push(transaction),
    unconfirmedTransactions: () => recorded,
    utxosSpentBy: () => [undefined, {}],
    reservations: () => [...reserved],
    release: (reference: string) => reserved.delete(reference),
    fundTransaction: vi.fn((_request: object) => ({
      transaction: transactionOf([outpoint(6), outpoint(7)]),
      outputIndexes: [2, 0],
    })),
    dryRun: (work: () => unknown) => work(),
    ownChange: vi.fn(() => [{ txid: displayTxid(bytes(7)) }]),
  };
  const { alarms, codes } = notedAlarms();
  const { logger, lines } = notedLog();
  const { submit, events } = notedEvents();
  const funding = new Funding(fake({ wallet, chain, channels: channelsOf(all), alarms, logger, submit }));
  /** Returns what a new block makes the node offer. */
  async function block(...transactions: Transaction[]) {
    await drained();
    offered.length = 0;
    funding.blockConnected(fake({ transactions }));
    await drained();
    return offered.splice(0);
  }
  /** Returns the txids that have an alarm after 36 blocks. */
  async function overdue() {
    await drained();
    for (const height of [100, 136]) funding.watch(height);
    return alarms.list().map(({ key }) => key);
  }
  return { funding, world, chain, light, wallet, recorded, reserved, offered, block, overdue, codes, lines, events };
}

describe('a funding transaction', () => {
  const requests = new Map([
    [1, { feeratePerKw: 500 }],
    [2, { feeratePerKw: 900 }],
  ]);
  const failing = (error: Error) => () => {
    throw error;
  };

  it.each([
    [2, true],
    [3, false],
  ])(
    'of several channels pays their highest feerate, and has change if one is zero-conf (%i)',
    (index, needsChange) => {
      const { funding, wallet, events } = fundingOf([fakeChannel(), fakeChannel({ isZeroConf: true }, { index })]);
      funding.fund(fake(requests));
      expect(wallet.fundTransaction.mock.calls).toMatchObject([
        [{ feeratePerKw: 900, needsChange, reference: 'channel-1-2' }],
      ]);
      expect(events).toMatchObject([{ type: 'fundingReady', outputIndex: 2 }, { outputIndex: 0 }]);
    },
  );

  it('that the wallet cannot pay fails each of its channels, but no fault is taken for that', () => {
    const { funding, wallet, events } = fundingOf();
    wallet.fundTransaction.mockImplementation(failing(new WalletError('insufficient_funds', 'too little')));
    funding.fund(fake(requests));
    expect(events).toMatchObject([
      { type: 'fundingUnavailable', reason: 'too little' },
      { type: 'fundingUnavailable' },
    ]);
    expect(funding.needsChange(fake({}))).toBe(false);
    wallet.fundTransaction.mockImplementation(failing(new Error('a fault')));
    expect(() => funding.fund(fake(requests))).toThrow('a fault');
    expect(() => funding.needsChange(fake({}))).toThrow('a fault');
  });

  it('needs unconfirmed change if any of its inputs is such change', () => {
    const { funding, wallet } = fundingOf();
    wallet.ownChange.mockReturnValueOnce([]);
    expect([funding.needsChange(fake({})), funding.needsChange(fake({}))]).toEqual([false, true]);
  });

  it('frees its UTXOs when one of its channels fails, or when none has outlived a restart', () => {
    const { funding, reserved } = fundingOf([
      fakeChannel({ openingAttempts: [] }, { index: 5 }),
      fakeChannel({}, { index: 6 }),
    ]);
    for (const each of ['channel-1-2', 'splice-2', 'channel-3-4', 'channel-12', 'splice-5', 'splice-6', 'withdrawal-4'])
      reserved.add(each);
    funding.release(2);
    expect([...reserved]).toEqual(['channel-3-4', 'channel-12', 'splice-5', 'splice-6', 'withdrawal-4']);
    funding.releaseAllBut((index) => index === 4);
    expect([...reserved]).toEqual(['channel-3-4', 'splice-5']);
  });

  it('is recorded and broadcast only if it is signed', () => {
    const { funding, recorded, offered } = fundingOf();
    for (const each of [close, signed]) funding.broadcastFunding(each.toBuffer());
    expect([idsOf(...recorded), offered]).toEqual([idsOf(signed), [idsOf(signed)]]);
  });

  it.each([
    [new ChainUnavailableError('no answer'), /^warn/],
    [new BroadcastRejectedError('', 'dust'), /^error/],
  ])('is logged as an error only if the chain refuses it (%#)', async (error, line) => {
    const { funding, chain, lines } = fundingOf();
    chain.broadcast.mockRejectedValue(error);
    funding.broadcastFunding(signed.toBuffer());
    await drained();
    expect(lines).toEqual([expect.stringMatching(line)]);
  });

  it('keeps change for a CPFP transaction while it is ours, zero-conf and unconfirmed', () => {
    const changes = [
      {},
      { isOpener: false },
      { isZeroConf: false },
      { confirmation: CONFIRMATION },
      { funding: undefined },
    ];
    const all = changes.map((data) => fakeChannel({ ...UNCONFIRMED, isOpener: true, isZeroConf: true, ...data }));
    expect(zeroConfFundingTxids(fake(channelsOf(all)))).toEqual([displayTxid(FUNDING.txid)]);
  });
});

describe('a closing transaction', () => {
  it('is offered with each block, together with its CPFP transaction, until one of its inputs is spent', async () => {
    const { funding, recorded, block } = fundingOf();
    const child = transactionOf([outputOf(replacement)]);
    funding.broadcastChannelTx(replacement);
    recorded.push(child);
    expect(await block(signed)).toEqual([idsOf(replacement, child)]);
    recorded.pop();
    expect(await block(close)).toEqual([]);
  });

  it('is left to the sweeper if it is a zero-fee commitment', () => {
    const { funding, offered } = fundingOf();
    funding.broadcastChannelTx(Object.assign(close.clone(), { version: 3 }));
    expect(offered).toEqual([]);
  });

  it.each([
    [undefined, 150, idsOf(close)],
    ['mempool min fee not met', 150, idsOf(close)],
    ['bad-txns-inputs-missingorspent', 143, []],
  ])(
    'that gets the refusal %s is offered with %i of 150 blocks, and raises an alarm if a fee can help',
    async (refusal, count, alarmed) => {
      const { funding, world, block, overdue, lines } = fundingOf();
      world.refusal = refusal;
      funding.broadcastChannelTx(close);
      expect(await overdue()).toEqual(alarmed);
      let offers = 0;
      for (let each = 0; each < 150; each++) offers += (await block()).length;
      expect([offers, lines.filter((line) => line.startsWith('warn')).length]).toEqual([count, refusal ? 1 : 0]);
    },
  );

  it('raises no alarm once the chain refuses it for another reason than its fee', async () => {
    const { funding, world, block, overdue } = fundingOf();
    funding.broadcastChannelTx(close);
    world.refusal = 'txn-mempool-conflict';
    await block();
    expect(await overdue()).toEqual([]);
  });

  it('raises none if the chain has never answered', async () => {
    const { funding, chain, overdue } = fundingOf();
    chain.broadcast.mockRejectedValue(new ChainUnavailableError('no answer'));
    funding.broadcastChannelTx(close);
    expect(await overdue()).toEqual([]);
  });

  it.each([
    [undefined, [signed, replacement]],
    ['insufficient fee', [signed, replacement, close]],
  ])('takes the place of an earlier one only if the chain takes it (%s)', async (refusal, expected) => {
    const { funding, world, block } = fundingOf();
    const [earlier, later] = refusal === undefined ? [close, replacement] : [replacement, close];
    for (const each of [signed, earlier]) funding.broadcastChannelTx(each);
    world.refusal = refusal;
    funding.broadcastChannelTx(later);
    expect((await block()).flat()).toEqual(idsOf(...expected));
  });

  it('is not displaced by an earlier one whose answer comes late', async () => {
    const { funding, chain, block } = fundingOf();
    const slow = Promise.withResolvers<void>();
    chain.broadcast.mockReturnValueOnce(slow.promise);
    for (const each of [replacement, close]) funding.broadcastChannelTx(each);
    await drained();
    slow.resolve();
    expect(await block()).toEqual([idsOf(close)]);
  });

  it('has waited since the last height, also if many blocks then come in a row', async () => {
    const { funding, block, codes } = fundingOf();
    funding.watch(100);
    funding.broadcastChannelTx(close);
    await block();
    funding.watch(136);
    expect(codes()).toEqual(['unconfirmed']);
  });

  it("raises an alarm as a channel's commitment, whatever the chain says", async () => {
    expect(await fundingOf([fakeChannel({}, { lifecycle: 'failed', bump: { commitment: close } })]).overdue()).toEqual(
      idsOf(close),
    );
  });
});

describe('a splice or a dual funding', () => {
  const partOf = (numInputs: number) => ({ inputs: Array.from({ length: numInputs }) });

  it.each([
    [true, 1, 1],
    [false, 1, 0],
    [true, 0, 0],
  ])('is recorded only if we began it, and added each of its UTXOs of ours (%#)', (isInitiator, numInputs, count) => {
    const { funding, recorded, offered } = fundingOf();
    funding.broadcastSplice(replacement, fake({ isInitiator, contribution: partOf(numInputs) }));
    expect([recorded.length, offered]).toEqual([count, [idsOf(replacement)]]);
  });

  it('leaves the alarm for a splice, and for what spends it, to the channel', async () => {
    const { funding, overdue } = fundingOf();
    funding.broadcastSplice(replacement, fake({ isInitiator: false }));
    funding.broadcastChannelTx(transactionOf([outpoint(9), outputOf(replacement)]));
    expect(await overdue()).toEqual([]);
  });

  it.each([
    [undefined, 0],
    [undefined, 1],
    ['relayed', 0],
    ['relayed', 1],
  ])('raises an alarm for a dual funding only if it has UTXOs of ours (%s, %i)', async (fate, numInputs) => {
    const { funding, overdue } = fundingOf(
      [fakeChannel({ ...UNCONFIRMED, openingAttempts: [attemptOf(signed)] })],
      fate,
    );
    funding.broadcastDualFunding(signed, fake({ contribution: partOf(numInputs) }));
    expect(await overdue()).toHaveLength(numInputs);
  });
});

describe('a light node', () => {
  it.each([
    ['is confirmed', {}, 1],
    ['is ours', { ...UNCONFIRMED, isOpener: true }, 1],
    ['only the peer has named', UNCONFIRMED, 0],
  ])('follows a close by whether its funding output exists: one that %s', async (_name, data, count) => {
    const { funding, overdue, light } = fundingOf([fakeChannel(data)], 'relayed');
    funding.broadcastChannelTx(replacement);
    expect([(await overdue()).length, light!.fateOf.mock.calls.length]).toEqual([count, count]);
  });

  it.each([
    ['relayed', 1],
    ['unknown', 2],
  ])('forgets an earlier close only once the later one is relayed (%s)', async (fate, count) => {
    const { funding, block, codes } = fundingOf([fakeChannel()], fate);
    for (const each of [close, replacement]) funding.broadcastChannelTx(each);
    expect([(await block()).length, codes()]).toEqual([count, []]);
  });

  it.each([
    ['funding transaction', (funding: Funding) => funding.broadcastFunding(signed.toBuffer())],
    ['withdrawal', (funding: Funding) => void funding.broadcast(signed)],
  ])('raises an alarm for a %s that is missed twice, until it waits no longer', async (_name, broadcast) => {
    const { funding, block, codes, recorded } = fundingOf([], 'unknown');
    for (const _ of [1, 2]) {
      broadcast(funding);
      await drained();
    }
    expect(codes()).toEqual(['broadcast_rejected']);
    recorded.length = 0;
    await block();
    expect(codes()).toEqual([]);
  });

  it('counts a miss after a block too', async () => {
    const { funding, block, codes } = fundingOf([], 'unknown');
    funding.broadcastFunding(signed.toBuffer());
    await block();
    expect(codes()).toEqual(['broadcast_rejected']);
  });
});
