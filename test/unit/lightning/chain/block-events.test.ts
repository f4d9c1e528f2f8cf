import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import type { ChainEvent } from '../../../../src/bitcoin/chain/chain.ts';
import type { Turn } from '../../../../src/common/runtime/turn.ts';
import { ChainFeed } from '../../../../src/lightning/chain/chain-feed.ts';
import { rivalsAt, spliceAt } from '../../../../src/lightning/chain/splice-feed.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { channelMigrations } from '../../../../src/lightning/channels/schema.ts';
import {
  attemptOf,
  channelsOf,
  CONFIRMATION,
  fake,
  fakeChannel,
  FUNDING,
  FUNDING_SCRIPT,
  FUNDING_WITNESS,
  htlcsOf,
  outpoint,
  outputOf,
  p2wshOf,
  transactionOf,
  UNCONFIRMED,
} from '../../../harness/chain/fakes.ts';

const ref = (height: number) => ({ height, hash: `block ${height}` });
const blockAt = (height: number, transactions: Transaction[] = [], isBuried = false): ChainEvent =>
  fake({ type: 'blockConnected', block: { ...ref(height), transactions }, isBuried });
const undoing = (height: number): ChainEvent => ({
  type: 'blockDisconnected',
  block: ref(height),
  below: ref(height - 1),
});

function feedOf(all: LiveChannel[] = [], database = openDatabase({ path: ':memory:' })) {
  const told: { type: string }[] = [];
  const heights: number[] = [];
  const turn = fake<Turn>({
    dispatch: ({ to, event }: { to: string; event: { type: string; height: number } }) =>
      to === 'channel' ? told.push(event) : heights.push(event.height),
  });
  const movements: { txid: string }[] = [];
  const entries: string[] = [];
  const parts = {
    database,
    wallet: {
      rewindTo: vi.fn(),
      handleChainEvent: vi.fn(),
      deposits: { blockConnected: vi.fn() },
      reports: { movementsAt: () => [...movements] },
    },
    slots: { outsideCoins: { handleChainEvent: vi.fn() } },
    moneyFeed: {
      add: (entry: () => { type: string; subject: Uint8Array }) =>
        entries.push(`${entry().type} ${hexOf(entry().subject)}`),
    },
    channels: { ...channelsOf(all), dropped: [] as [number, object][] },
    streams: { all: vi.fn((): object[] => []), blockConnected: vi.fn(), revertTo: vi.fn() },
  };
  database.migrate('channels', channelMigrations);
  const feed = new ChainFeed(fake(parts));
  function take(event: ChainEvent) {
    feed.handle(event, turn);
    feed.persist();
    feed.committed();
    return told.splice(0);
  }
  return { ...parts, feed, turn, told, heights, movements, entries, take };
}
const eventsFor = (channel: LiveChannel, event: ChainEvent) => feedOf([channel]).take(event);
const typesFor = (channel: LiveChannel, event: ChainEvent) => eventsFor(channel, event).map(({ type }) => type);

const shallow = (depth: number, data: object = {}) =>
  fakeChannel({ confirmation: { ...CONFIRMATION, depth }, ...data });
const splicing = transactionOf(
  [
    { ...FUNDING, sequence: 0 },
    { ...outpoint(7), sequence: 0 },
  ],
  [p2wshOf(1), p2wshOf(2)],
);
const splice = (members: object = {}) => ({ splices: [attemptOf(splicing, members)] });
const confirmedAt = (blockHeight: number, depth: number) => ({
  confirmation: { blockHeight, transactionIndex: 0, depth },
});

describe('the depth of a funding transaction', () => {
  it.each([
    ['rises with each block', shallow(2), blockAt(102), [3]],
    ['is told until the channel can be announced', shallow(5), blockAt(105), [6]],
    ['is not told after that', shallow(6), blockAt(106), []],
    ['is told beyond that if the channel asks for more', shallow(6, { minimumDepth: 7 }), blockAt(106), [7]],
    ['is not told for its own block, when that is read again', shallow(2), blockAt(100), []],
    ['is not told while later blocks wait', shallow(2), blockAt(102, [], true), []],
  ])('%s', (_name, channel, block, depths) => {
    expect(eventsFor(channel, block)).toMatchObject(depths.map((depth) => ({ type: 'fundingDepth', depth })));
  });

  it('is not told beside that of a confirmed splice, which may take its place', () => {
    expect(eventsFor(shallow(2, splice(confirmedAt(101, 1))), blockAt(102))).toMatchObject([
      { type: 'spliceDepth', depth: 2 },
    ]);
  });
});

describe('a funding transaction', () => {
  const funding = transactionOf([outpoint(7)], [FUNDING_SCRIPT]);
  const waiting = { ...UNCONFIRMED, funding: outputOf(funding) };

  it.each([
    ['of the peer times out after 2,016 blocks', {}, 'confirming', 2_116, ['fundingTimedOut']],
    ['does not time out a block earlier', {}, 'confirming', 2_115, []],
    ['does not time out before it is signed', {}, 'opening', 2_116, []],
    ['with funds of ours never times out', { isOpener: true }, 'confirming', 2_116, []],
    ['that a reorg has removed never times out', { shortChannelId: 1n }, 'confirming', 2_116, []],
  ])('%s', (_name, data, lifecycle, height, types) => {
    expect(typesFor(fakeChannel({ ...waiting, ...data }, { lifecycle }), blockAt(height))).toEqual(types);
  });

  it.each([
    ['of one funder', {}, ['fundingDepth']],
    ['of a dual funding', { openingAttempts: [attemptOf(funding)] }, ['attemptConfirmed', 'fundingDepth']],
    [
      'of an earlier RBF attempt',
      { funding: FUNDING, otherOpenings: [{ funding: outputOf(funding) }] },
      ['attemptConfirmed', 'fundingDepth'],
    ],
    ['that a restored channel looks for', { seeksFunding: true }, ['fundingFound']],
  ])('%s is reported when it confirms, also in the last possible block', (_name, data, types) => {
    expect(typesFor(fakeChannel({ ...waiting, ...data }), blockAt(2_116, [funding]))).toEqual(types);
  });

  it('that was found is watched from that place in its block on', () => {
    const channel = fakeChannel({ ...UNCONFIRMED, seeksFunding: true });
    const block = blockAt(101, [funding, transactionOf([outputOf(funding)])]);
    expect(typesFor(channel, block)).toEqual(['fundingFound', 'fundingSpent', 'blockConnected']);
  });

  it('is not taken to be a far smaller output with its script', () => {
    const small = transactionOf([outpoint(7)], [FUNDING_SCRIPT], 1_000n);
    expect(typesFor(fakeChannel({ ...UNCONFIRMED, seeksFunding: true }), blockAt(101, [small]))).toEqual([]);
  });

  it('is reported to each channel that names it', () => {
    const { take } = feedOf([fakeChannel(waiting), fakeChannel(waiting, { index: 2 })]);
    expect(take(blockAt(101, [funding]))).toHaveLength(2);
  });
});

describe('a spend of the funding output', () => {
  it('is reported with the descendants in its block, and with nothing else', () => {
    const close = transactionOf([FUNDING]);
    const child = transactionOf([outputOf(close)]);
    const grandchild = transactionOf([outputOf(child)]);
    expect(eventsFor(fakeChannel(), blockAt(110, [close, transactionOf([outpoint(8)]), child, grandchild]))).toEqual([
      { type: 'fundingSpent', transaction: close.toBuffer(), blockHeight: 110, depth: 1 },
      { type: 'blockConnected', height: 110, transactions: [child.toBuffer(), grandchild.toBuffer()] },
    ]);
  });

  it('is not also reported as a spend of the outputs that the channel expects', () => {
    const channel = fakeChannel({ outputs: [{ outpoint: outpoint(8) }, {}] });
    const [close, claim] = [transactionOf([FUNDING, outpoint(8)]), transactionOf([outpoint(8)])];
    expect(eventsFor(channel, blockAt(110, [close])).at(-1)).toMatchObject({ transactions: [] });
    expect(eventsFor(channel, blockAt(110, [claim]))).toMatchObject([{ transactions: [claim.toBuffer()] }]);
  });

  it('by a pending splice confirms that splice, and the old funding gets no deeper', () => {
    expect(eventsFor(shallow(2, splice()), blockAt(102, [splicing]))).toEqual([
      { type: 'spliceDepth', txid: splicing.getHash(), depth: 1, blockHeight: 102, transactionIndex: 0 },
    ]);
  });

  it('by a splice that was found before closes nothing when its block is read again', () => {
    const foundSplices = [{ transaction: splicing.toBuffer(), blockHeight: 110, outputIndexes: [0] }];
    expect(typesFor(fakeChannel({ foundSplices }), blockAt(110, [splicing]))).toEqual([]);
  });

  it('by an unknown splice is followed within its block, where a funding key shows the new funding output', () => {
    const other = transactionOf([outputOf(splicing, 0)]);
    const close = transactionOf([{ ...outputOf(splicing, 1), witness: FUNDING_WITNESS }]);
    expect(eventsFor(fakeChannel(), blockAt(110, [splicing, other, close]))).toMatchObject([
      { type: 'spliceFound', outputIndexes: [0, 1] },
      { type: 'outputRuledOut', outputIndex: 0 },
      { type: 'fundingSpent', transaction: close.toBuffer() },
      { type: 'blockConnected' },
    ]);
  });

  it('is looked for in later blocks too, on the outputs of an unknown splice', () => {
    const foundSplices = [{ transaction: splicing.toBuffer(), blockHeight: 110, outputIndexes: [1] }];
    const close = transactionOf([{ ...outputOf(splicing, 1), witness: FUNDING_WITNESS }]);
    expect(typesFor(fakeChannel({ foundSplices }), blockAt(111, [close]))).toEqual(['fundingSpent', 'blockConnected']);
  });

  it('is looked for on a former funding output only while a reorg has removed the present one', () => {
    const formerFundings = [{ funding: outpoint(8) }];
    const block = blockAt(110, [transactionOf([outpoint(8)])]);
    expect(typesFor(fakeChannel({ formerFundings }), block)).toEqual([]);
    expect(typesFor(fakeChannel({ formerFundings, confirmation: undefined }), block)).toContain('fundingSpent');
  });
});

describe('a pending splice', () => {
  it('learns of a double spend of its inputs, and then of its depth', () => {
    const block = blockAt(110, [transactionOf([outpoint(7)])]);
    expect(eventsFor(fakeChannel(splice()), block)).toEqual([
      { type: 'rivalDepth', txid: splicing.getHash(), depth: 1, blockHeight: 110 },
    ]);
    expect(eventsFor(fakeChannel(splice({ rival: { blockHeight: 110 } })), blockAt(111))).toMatchObject([
      { type: 'rivalDepth', depth: 2 },
    ]);
  });

  it.each([
    [false, 110, false, []],
    [true, 120, false, []],
    [true, 120, true, [11]],
    [false, 105, true, [0]],
  ])(
    'whose double spend is deep: %s, hears at height %i, after a reorg: %s, the depths %j',
    (isDeep, height, isReorg, depths) => {
      const { data } = fakeChannel(splice({ rival: { blockHeight: 110, isDeep } }));
      expect(rivalsAt(data, height, isReorg).map(({ depth }) => depth)).toEqual(depths);
    },
  );

  it.each([
    ['no depth that it knows', 3, 112, {}, undefined],
    ['each depth until it is locked', 6, 116, {}, 7],
    ['the depth of 6 after it is locked', 5, 115, { isLockedLocally: true }, 6],
    ['no more than that', 6, 116, { isLockedLocally: true }, undefined],
    ['more while its lock is deferred', 6, 116, { isLockedLocally: true, isLockDeferred: true }, 7],
    ['of a reorg below that depth', 6, 114, { isLockedLocally: true }, 5],
    ['no depth below 0', 1, 105, {}, 0],
  ])('hears %s', (_name, known, height, members, depth) => {
    expect(spliceAt(fakeChannel(splice({ ...confirmedAt(110, known), ...members })).data, height)?.depth).toBe(depth);
  });

  it('does not take its own block for a reorg when that is read again', () => {
    expect(eventsFor(fakeChannel(splice(confirmedAt(110, 3))), blockAt(110))).toEqual([]);
  });
});

describe('a reorg', () => {
  const found = (blockHeight: number) => ({ blockHeight, transaction: splicing.toBuffer(), outputIndexes: [0] });

  it('undoes all that the block held, the spend before the funding transaction', () => {
    const data = {
      fundingSpend: { blockHeight: 100 },
      foundSplices: [found(99), found(100)],
      ...splice({ ...confirmedAt(100, 1), rival: { blockHeight: 100 } }),
    };
    expect(eventsFor(fakeChannel(data, { lifecycle: 'closing' }), undoing(100))).toMatchObject([
      { type: 'blockDisconnected', height: 100 },
      ...['fundingSpent', 'spliceFound', 'fundingDepth', 'rivalDepth', 'spliceDepth'].map((type) => ({
        type,
        depth: 0,
      })),
    ]);
  });

  it('leaves what earlier blocks hold', () => {
    expect(
      eventsFor(fakeChannel({ fundingSpend: { blockHeight: 100 }, foundSplices: [found(100)] }), undoing(101)),
    ).toEqual([]);
  });
});

describe('a block without transactions of ours', () => {
  it.each([
    ['a quiet channel', {}, 0],
    ['a channel with an HTLC', { htlcs: htlcsOf(['offered', 1n]) }, 1],
    ['a channel that resolves on chain', { lifecycle: 'closing' }, 1],
  ])('and a check of the deadlines reach %s so often: %j, %i', (_name, members, count) => {
    const { feed, take, told, turn } = feedOf([fakeChannel({}, members), fakeChannel({}, { index: 2 })]);
    const events = Array.from({ length: count }, () => ({ type: 'blockConnected', height: 110, transactions: [] }));
    feed.checkDeadlines(turn);
    expect(take(blockAt(110))).toEqual(events);
    feed.checkDeadlines(turn);
    expect([told, feed.isIdle]).toEqual([events, count === 0]);
  });

  it('is marked if the node has missed it', () => {
    const { feed, take } = feedOf([fakeChannel({}, { lifecycle: 'closing' })]);
    feed.isMissed = () => true;
    expect(take(blockAt(110))).toMatchObject([{ wasMissed: true }]);
  });

  it('reaches payments, stream channels and outside wallets, as its removal does', () => {
    const { feed, take, heights, streams, slots } = feedOf();
    take(blockAt(110));
    take(undoing(110));
    expect([heights, streams.blockConnected.mock.calls.length, streams.revertTo.mock.calls]).toEqual([
      [110],
      1,
      [[109]],
    ]);
    expect(slots.outsideCoins.handleChainEvent.mock.calls).toEqual([[blockAt(110)], [undoing(110)]]);
    streams.all.mockReturnValue([{}]);
    expect([feed.height, feed.isIdle]).toEqual([109, false]);
  });
});

describe('the position in the chain', () => {
  it('stays when a frozen channel drops an event, and only that channel is to read blocks again', () => {
    const { take, channels, database } = feedOf();
    take(blockAt(110));
    channels.dropped.push([4, { type: 'blockConnected', transactions: [] }], [5, { type: 'feeEstimate' }]);
    take(blockAt(111));
    channels.dropped.push([7, { type: 'fundingSpent', depth: 1 }]);
    for (const height of [112, 113]) take(blockAt(height));

    const { feed } = feedOf([], database);
    expect(feed.startAt(ref(200))).toEqual(ref(113));
    expect(feed.missed.all()).toEqual([{ channelIndex: 7, height: 111, hasMissedReorg: false }]);
  });

  it.each([
    ['a reorg', true, fakeChannel({}, { lifecycle: 'closing' }), 'blockConnected'],
    ['its confirmation, perhaps', false, fakeChannel(UNCONFIRMED, { lifecycle: 'confirming' }), 'fundingTimedOut'],
  ])('does not move on for a channel that has missed %s', (_what, hasMissedReorg, channel, type) => {
    const { feed, take } = feedOf([channel]);
    expect(take(blockAt(2_116))).toMatchObject([{ type }]);
    feed.missed.add({ channelIndex: channel.index, height: 110, hasMissedReorg });
    expect(take(blockAt(2_117))).toEqual([]);
  });

  it('takes the start of a rescan back with a reorg that the frozen channel did not drop', () => {
    const { feed, take } = feedOf();
    take(blockAt(110));
    feed.missed.add({ channelIndex: 7, height: 110, hasMissedReorg: false });
    take(undoing(110));
    expect(feed.missed.all()).toMatchObject([{ height: 109 }]);
  });

  it('is not written by a turn without a block', () => {
    const { feed, take, database } = feedOf();
    take(blockAt(110));
    const run = vi.spyOn(database, 'run');
    feed.persist();
    expect(run).not.toHaveBeenCalled();
  });
});

it('the money feed hears once of each transaction of the wallet, and of their reversal in the opposite order', () => {
  const { take, wallet, movements, entries } = feedOf();
  const movement = (txid: string) => ({ txid, receivedSat: 1n, spentSat: 0n });
  movements.push(movement('aa'));
  wallet.handleChainEvent.mockImplementationOnce(() => movements.push(movement('bb')));
  take(blockAt(110));
  take(undoing(110));
  expect(entries).toEqual(['onchain.received bb', 'onchain.reversed bb', 'onchain.reversed aa']);
});
