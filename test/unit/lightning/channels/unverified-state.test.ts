import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { Tasks } from '../../../../src/common/runtime/tasks.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { UnverifiedChannels } from '../../../../src/lightning/channels/unverified-channels.ts';
import { UnverifiedStore } from '../../../../src/lightning/channels/unverified-store.ts';
import {
  fake,
  fakeAlarms,
  fakeChannel,
  fakeChannels,
  fakeTurn,
  filled,
  htlcRow,
  type Fake,
} from '../../../harness/fakes.ts';

const secret = filled(1);
const point = secp256k1.publicKey(secret);
const offline = { connection: 'offline' };

/** Both sides are at commitment 2. */
const channelOf = (index: number, { data, ...rest }: Fake = {}) =>
  fakeChannel(index, {
    value: offline,
    rivalTxids: [],
    keys: { channel: { perCommitmentPoint: () => point } },
    data: { localCommitmentNumber: 2, remoteCommitmentNumber: 2, remoteRevocations: 2, ...data },
    ...rest,
  });

function commitmentOf(index: number, outputIndex = 0, locktime = 0x2000_0001) {
  const transaction = new Transaction();
  transaction.addInput(filled(index), outputIndex);
  transaction.locktime = locktime;
  return transaction;
}

/** `stored` has the stored doubts by the index of their channel, and under -1 the one that the last stop has left. */
async function started(
  stored: Record<number, Fake>,
  list: Fake[],
  { repaired, repairedIndexes = [], signer }: Fake = {},
) {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  const store = new UnverifiedStore(database);
  for (const [index, doubt] of Object.entries(stored)) store.save(Number(index), doubt);
  const [clock, alarms, turn] = [new VirtualClock(), fakeAlarms(), fakeTurn()];
  const [recover, broadcastChannelTx, update] = [vi.fn(), vi.fn(), vi.fn()];
  const unverifiedChannels = new UnverifiedChannels(
    fake({ database, randomBytes: () => [35, 7], repaired, signer }),
    fake({
      tasks: new Tasks(clock),
      channels: { ...fakeChannels(list), nextIndex: 10, recover },
      dispatcher: { inTurn: async (work: Fake) => work(turn) },
      funding: { broadcastChannelTx },
      onchainResolver: { update },
      alarms,
      repairedIndexes,
    }),
  );
  const stateBefore = unverifiedChannels.stateOf({ index: 1 });
  await unverifiedChannels.start();
  const onDisk = () => Object.fromEntries(store.all());
  const alarmed = () => Object.keys(alarms.raised).map((key) => Number(key.split(' ')[1]));
  return {
    unverifiedChannels,
    store,
    clock,
    alarms,
    turn,
    recover,
    broadcastChannelTx,
    update,
    stateBefore,
    onDisk,
    alarmed,
  };
}

describe('a start after an unclean stop', () => {
  it('trusts the channels of a node with a validating signer, also at the next start', async () => {
    const { onDisk } = await started({ [-1]: 'crashed' }, [channelOf(1)], { signer: { isRemote: true } });
    expect(onDisk()).toEqual({});
  });

  it.each<Fake[]>([
    ['crashed', 'unconfirmed', 10 + 1_000 + 0x307],
    ['unconfirmed', 'unconfirmed', 10 + 1_000 + 0x307],
    ['suspect', 'suspect', 10 + 100_000 + 0x2307],
  ])('marks each open channel as %s, and skips a random number of indexes', async (doubt, shown, nextIndex) => {
    const { unverifiedChannels, recover, onDisk, stateBefore } = await started({ [-1]: doubt }, [
      channelOf(1),
      channelOf(2, { lifecycle: 'failed' }),
    ]);
    expect(onDisk()).toEqual({ 1: doubt });
    expect([stateBefore, unverifiedChannels.stateOf({ index: 1 }), unverifiedChannels.stateOf({ index: 2 })]).toEqual([
      shown,
      shown,
      'trusted',
    ]);
    expect(recover.mock.calls.map((call) => call[2])).toEqual([nextIndex]);
  });

  it('keeps the stronger of two doubts, and takes an unknown one for the strongest', async () => {
    const { store, onDisk } = await started({ 1: 'of a later version' }, [channelOf(1)]);
    store.markAllUnverified('unconfirmed');
    store.markAllUnverified('crashed');
    expect(onDisk()).toEqual({ [-1]: 'unconfirmed', 1: 'suspect' });
  });

  it('forgets channels that make no commitment any more, and alarms at once only for suspect ones that are unspent', async () => {
    const stored = { 1: 'suspect', 2: 'unconfirmed', 3: 'suspect', 4: 'suspect', 5: 'suspect', 6: 'suspect' };
    const { onDisk, alarmed, alarms } = await started(stored, [
      channelOf(1),
      channelOf(2),
      channelOf(3, { data: { fundingSpend: {} } }),
      channelOf(4, { isEnded: true }),
      channelOf(5, { lifecycle: 'fallenBehind' }),
    ]);
    expect([Object.keys(onDisk()), alarmed()]).toEqual([['1', '2', '3'], [1]]);
    expect(alarms.raised['state_unconfirmed 1']).toMatch(
      /latest state may be missing, so the node does not force close it$/,
    );
  });

  it('warns after 30 seconds, and with each later block, of HTLCs for which it will not force close', async () => {
    const holding = (index: number, amountMsat: bigint, more = {}) =>
      channelOf(index, { rows: [htlcRow('offered', 0, amountMsat)], ...more });
    const list = [
      holding(1, 99_999_000n),
      holding(2, 100_000_000n),
      channelOf(3),
      holding(4, 900_000n, { value: {} }),
      holding(5, 900_000n),
    ];
    const stored = { 1: 'unconfirmed', 2: 'unconfirmed', 3: 'unconfirmed', 4: 'unconfirmed', 5: 'crashed' };
    const { unverifiedChannels, clock, alarmed, alarms } = await started(stored, list);
    clock.advance(29_999);
    unverifiedChannels.watch(500);
    expect(alarmed()).toEqual([]);
    clock.advance(1);
    expect(alarmed()).toEqual([1]);
    expect(alarms.raised['state_unconfirmed 1']).toMatch(
      /not confirmed its state.*HTLCs of 99\u202f999 sat need a force close at block 7\d\d/,
    );
    list[3].value.connection = 'offline';
    unverifiedChannels.watch(501);
    expect(alarmed()).toEqual([1, 4]);
  });

  it('gives peers two blocks to object after a crash of the process alone', async () => {
    const { unverifiedChannels, onDisk } = await started({ 1: 'crashed', 2: 'unconfirmed' }, [
      channelOf(1),
      channelOf(2),
    ]);
    for (const height of [500, 501]) unverifiedChannels.watch(height);
    expect(onDisk()).toEqual({ 1: 'crashed', 2: 'unconfirmed' });
    unverifiedChannels.watch(502);
    expect(onDisk()).toEqual({ 2: 'unconfirmed' });
  });

  it.each<Fake[]>([
    [{}, undefined],
    [{ repaired: 'an index was rebuilt' }, expect.stringMatching(/repaired: an index was rebuilt$/)],
    [{ repairedIndexes: [4] }, expect.stringContaining('rows of 1 of its channels')],
  ])('tells of repairs: %o', async (repairs, message) => {
    const { alarms, clock } = await started({}, [], repairs);
    expect([alarms.raised['storage_repaired database'], clock.pending]).toEqual([message, 0]);
  });
});

describe('a channel with unverified state', () => {
  const other = (index: number) => ({
    funding: { txid: filled(index), outputIndex: 0 },
    contribution: { amountSat: 0n },
    remoteContributionSat: 0n,
  });

  it.each<Fake[]>([
    ['our commitment', commitmentOf(1), true],
    ['our commitment on a pending splice', commitmentOf(7), true],
    ['our commitment on an earlier funding output', commitmentOf(8), true],
    ['a cooperative close', commitmentOf(1, 0, 500), false],
    ['the spend of another output', commitmentOf(1, 1), false],
    ['the commitment of a verified channel', commitmentOf(2), false],
    ["the peer's commitment", commitmentOf(1, 0, 0x2000_0002), false],
    ['a transaction without inputs', Object.assign(new Transaction(), { locktime: 0x2000_0001 }), false],
  ])('withholds only its own commitments: %s', async (_, transaction, isWithheld) => {
    const rivalTxids = [commitmentOf(1, 0, 0x2000_0002).getId()];
    const list = [
      channelOf(1, { rivalTxids, data: { splices: [other(7)], formerFundings: [other(8)] } }),
      channelOf(2),
    ];
    const { unverifiedChannels, alarmed } = await started({ 1: 'unconfirmed' }, list);
    expect([unverifiedChannels.withholds(transaction), alarmed()]).toEqual([isWithheld, isWithheld ? [1] : []]);
  });

  const tenth = [htlcRow('offered', 0, 100_000_000n)];
  it.each<Fake[]>([
    ['the peer sent an error', 'unconfirmed', { data: { failure: { code: 'peer_error' } } }, false],
    ['the peer of a suspect channel sent an error', 'suspect', { data: { failure: { code: 'peer_error' } } }, true],
    ['an HTLC timed out', 'unconfirmed', { data: { failure: { code: 'htlc_timed_out' } } }, true],
    ['a tenth of the capacity is at stake', 'unconfirmed', { rows: tenth }, false],
    [
      'a splice makes that less than a tenth',
      'unconfirmed',
      { rows: tenth, data: { splices: [{ ...other(7), remoteContributionSat: 1n }] } },
      true,
    ],
  ])('decides about its force close when %s', async (_, doubt, channel, isWithheld) => {
    const { unverifiedChannels, onDisk } = await started({ 1: doubt }, [channelOf(1, channel)]);
    expect([unverifiedChannels.withholds(commitmentOf(1)), 1 in onDisk()]).toEqual([isWithheld, isWithheld]);
  });

  it('broadcasts the withheld commitment once a reason suffices, and only once', async () => {
    const list = [channelOf(1), channelOf(2)];
    const { unverifiedChannels, broadcastChannelTx, update, alarmed, onDisk } = await started(
      { 1: 'suspect', 2: 'suspect' },
      list,
    );
    unverifiedChannels.withholds(commitmentOf(1));
    expect(unverifiedChannels.end('ownerCloses')).toEqual([]);
    expect([broadcastChannelTx.mock.calls, update.mock.calls]).toEqual([[], []]);
    expect(unverifiedChannels.end('ownerConfirms')).toEqual(list);
    expect(unverifiedChannels.end('ownerConfirms', list)).toEqual([]);
    expect([broadcastChannelTx.mock.calls, update.mock.calls]).toEqual([[[commitmentOf(1)]], [[]]]);
    expect([alarmed(), onDisk(), unverifiedChannels.has(list[0])]).toEqual([[], {}, false]);
  });

  it('drops the withheld commitment when the funding output is spent, and stays unverified until it has closed', async () => {
    const list = [channelOf(1), channelOf(2)];
    const { unverifiedChannels, broadcastChannelTx, alarmed, onDisk } = await started(
      { 1: 'suspect', 2: 'suspect' },
      list,
    );
    unverifiedChannels.withholds(commitmentOf(1));
    unverifiedChannels.changed(list[0]);
    expect(alarmed()).toEqual([1, 2]);
    list[0].data.fundingSpend = {};
    list[1].isEnded = true;
    for (const channel of list) unverifiedChannels.changed(channel);
    expect([alarmed(), onDisk()]).toEqual([[], { 1: 'suspect' }]);
    unverifiedChannels.end('ownerConfirms');
    expect(broadcastChannelTx).not.toHaveBeenCalled();
  });

  it('lets its HTLCs wait while it is offline or failed, and unspent', async () => {
    const list = [
      channelOf(1),
      channelOf(2, { value: {} }),
      channelOf(3, { value: {}, lifecycle: 'failed' }),
      channelOf(4, { data: { fundingSpend: {} } }),
      channelOf(5),
    ];
    const { unverifiedChannels } = await started({ 1: 'suspect', 2: 'suspect', 3: 'suspect', 4: 'suspect' }, list);
    expect([1, 2, 3, 4, 5].filter((index) => unverifiedChannels.isWaiting(index))).toEqual([1, 3]);
  });

  it('is verified by a tower that agrees, and by no tower that has learnt the state since', async () => {
    const list = [channelOf(1), channelOf(2)];
    const { unverifiedChannels, onDisk } = await started({ 1: 'unconfirmed', 2: 'unconfirmed' }, list);
    unverifiedChannels.compared([list[0]]);
    unverifiedChannels.compared([list[1]]);
    expect(onDisk()).toEqual({ 2: 'awaitingPeer' });
  });

  const reestablish = (
    nextCommitmentNumber: number,
    nextRevocationNumber: number,
    yourLastPerCommitmentSecret = secret,
  ) => fake({ nextCommitmentNumber, nextRevocationNumber, yourLastPerCommitmentSecret });

  it.each<Fake[]>([
    ['agrees', 'suspect', 'normal', reestablish(3, 2), false, []],
    ['asks to close', 'unconfirmed', 'normal', reestablish(0, 2), false, []],
    ['asks to close a suspect channel', 'suspect', 'normal', reestablish(0, 2), true, []],
    ['proves data loss to a failed channel', 'unconfirmed', 'failed', reestablish(3, 3), true, ['outdated']],
    ['proves data loss to a chart that sees it too', 'unconfirmed', 'normal', reestablish(3, 3), true, []],
    ['claims data loss without proof', 'unconfirmed', 'failed', reestablish(3, 3, filled(2)), true, []],
  ])('hears a channel_reestablish that %s', async (_, doubt, lifecycle, message, stays, events) => {
    const channel = channelOf(1, { lifecycle });
    const { unverifiedChannels, turn } = await started({ 1: doubt }, [channel]);
    unverifiedChannels.heard(channel, message, turn);
    expect(unverifiedChannels.has(channel)).toBe(true);
    turn.commit();
    expect([unverifiedChannels.has(channel), turn.events.map(({ event }: Fake) => event.type)]).toEqual([
      stays,
      events,
    ]);
  });

  it('arises from proof of an old database, unless its peer or a tower has agreed since the start', async () => {
    const list = [1, 2, 3, 4, 5, 6].map((index) => channelOf(index));
    list.push(
      channelOf(7, { lifecycle: 'failed' }),
      channelOf(8, { lifecycle: 'failed' }),
      channelOf(9, { data: { fundingSpend: {} } }),
    );
    const { unverifiedChannels, turn, onDisk, alarmed } = await started({ 8: 'unconfirmed' }, list);
    unverifiedChannels.heard(list[1], reestablish(3, 2), turn);
    unverifiedChannels.heard(list[5], reestablish(0, 2), turn);
    turn.commit();
    unverifiedChannels.compared([list[2]]);
    list[3].isEnded = true;
    list[4].data.fundingSpend = {};
    unverifiedChannels.databaseIsStale();
    expect([onDisk(), alarmed()]).toEqual([{ 1: 'suspect', 5: 'suspect', 6: 'suspect', 8: 'suspect' }, [1, 6, 8]]);
    unverifiedChannels.end('ownerConfirms');
    unverifiedChannels.databaseIsStale();
    expect(onDisk()).toEqual({});
  });

  const ahead = { closing: 'ahead' };
  it.each<Fake[]>([
    ['a proof by the peer', 'fallenBehind', {}, true],
    ['an unknown funding transaction', 'fallenBehind', { seeksFunding: true }, false],
    ['an unknown splice', 'fallenBehind', { foundSplices: [] }, false],
    ['a later commitment in a block', ahead, { ending: { commitmentNumber: 3 } }, true],
    ['a commitment that is not later', ahead, { ending: { commitmentNumber: 2 } }, false],
    [
      'a later commitment without a confirmed funding transaction',
      ahead,
      { ending: { commitmentNumber: 3 }, confirmation: undefined },
      false,
    ],
    ['a force close of our own', { closing: 'local' }, { ending: { commitmentNumber: 3 } }, false],
  ])('arises from data loss in another channel only if that is certain: %s', async (_, lifecycle, data, isSuspect) => {
    const list = [channelOf(1), channelOf(2)];
    const { unverifiedChannels } = await started({}, list);
    unverifiedChannels.changed(channelOf(2, { value: { lifecycle }, data }));
    expect(unverifiedChannels.stateOf(list[0])).toBe(isSuspect ? 'suspect' : 'trusted');
  });
});
