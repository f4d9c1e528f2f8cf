import { describe, expect, it, vi } from 'vitest';
import { SHARED_ANCHOR_SCRIPT } from '../../../../machines/commitment/scripts.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { SpliceAlarms } from '../../../../src/lightning/chain/splice-alarms.ts';
import { UnconfirmedWatch } from '../../../../src/lightning/chain/unconfirmed.ts';
import { UnrelayedWatch } from '../../../../src/lightning/chain/unrelayed.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import {
  attemptOf,
  bytes,
  channelsOf,
  fake,
  fakeChannel,
  FUNDING,
  notedAlarms,
  notedLog,
  outpoint,
  outputOf,
  p2wshOf,
  transactionOf,
} from '../../../harness/chain/fakes.ts';

describe('a transaction that stays unconfirmed', () => {
  it('raises an alarm after 36 blocks, unless it waits for its parent', () => {
    const { alarms, codes } = notedAlarms();
    const watch = new UnconfirmedWatch(alarms);
    const plain = transactionOf([outpoint(7)]);
    const zeroFee = transactionOf([FUNDING], [p2wshOf(1), SHARED_ANCHOR_SCRIPT]);
    const waiting = [plain, zeroFee, transactionOf([outputOf(plain)])];
    for (const height of [100, 135]) watch.update(waiting, height);
    expect(codes()).toEqual([]);
    watch.update(waiting, 136);
    expect(alarms.list().map(({ key, advice }) => [key, advice?.includes('pays no fee') === true])).toEqual([
      [plain.getId(), false],
      [zeroFee.getId(), true],
    ]);
    watch.update([], 137);
    expect(codes()).toEqual([]);
  });

  it('counts from the force close if a splice has given the channel another commitment', () => {
    const { alarms, codes } = notedAlarms();
    const watch = new UnconfirmedWatch(alarms);
    for (const height of [100, 135, 136]) {
      const commitment = transactionOf([outpoint(height)]);
      watch.update([commitment], height, new Map([[1, commitment.getId()]]));
      expect(codes()).toHaveLength(height === 136 ? 1 : 0);
    }
  });
});

describe('a transaction that a light node has announced', () => {
  function announced(numPeers = 2) {
    const { alarms, codes } = notedAlarms();
    const { logger, lines } = notedLog();
    const fateOf = vi.fn(async () => 'unknown');
    const watch = new UnrelayedWatch(fake({ light: { peers: () => bytes(0, numPeers), fateOf }, alarms, logger }));
    return { watch, fateOf, codes, lines };
  }

  it('is logged at the first miss, raises an alarm at the second, and begins anew once it is relayed', async () => {
    const { watch, fateOf, codes, lines } = announced();
    const steps = [];
    for (const fate of ['unknown', 'unknown', 'unknown', 'relayed', 'unknown']) {
      fateOf.mockResolvedValue(fate);
      steps.push([await watch.check('txid', true), lines.splice(0).length, codes().length]);
    }
    expect(steps).toEqual([
      [false, 1, 0],
      [false, 0, 1],
      [false, 0, 1],
      [true, 0, 0],
      [false, 1, 0],
    ]);
  });

  it('raises no alarm if it may have lost against a transaction of the peer', async () => {
    const { watch, codes } = announced();
    for (const _ of [1, 2]) await watch.check('txid', false);
    expect(codes()).toEqual([]);
  });

  it.each([
    [1, 0],
    [2, 1],
  ])('is asked for once at a time, and not of the only peer (%i peers)', async (numPeers, questions) => {
    const { watch, fateOf } = announced(numPeers);
    expect(await Promise.all([watch.check('txid', true), watch.check('txid', true)])).toEqual([false, false]);
    expect(fateOf).toHaveBeenCalledTimes(questions);
  });

  it('loses its alarm when it waits no longer, also if an answer is still to come', async () => {
    const { watch, codes } = announced();
    for (const _ of [1, 2]) await watch.check('txid', true);
    watch.keepOnly(new Set(['txid']));
    expect(codes()).toEqual(['broadcast_rejected']);
    const late = watch.check('txid', true);
    watch.keepOnly(new Set());
    await late;
    expect(codes()).toEqual([]);
  });
});

describe('a splice', () => {
  const splice = (members: object = {}, input = 7) => ({
    splices: [attemptOf(transactionOf([FUNDING, outpoint(input)]), members)],
  });
  const signing = (state: string, data = splice()) =>
    fakeChannel(data, { value: { lifecycle: 'normal', funding: { signing: state } } });

  function watching(channel: LiveChannel) {
    const all = [channel];
    const clock = new VirtualClock();
    const { alarms, codes } = notedAlarms();
    const peers = { features: () => new Uint8Array() };
    const watch = new SpliceAlarms(
      fake({
        channels: channelsOf(all),
        alarms,
        peers,
        wallet: { listUnspent: () => [] },
        clock,
        blockHeight: () => 100,
      }),
    );
    watch.changed(channel);
    return { watch, all, clock, alarms, codes };
  }

  it.each([
    ['awaitingSignatures', /has not finished signing a splice$/],
    ['signedFirst', /cannot be aborted$/],
  ])('raises an alarm after five minutes in %s, until it is signed', (state, words) => {
    const { watch, clock, alarms, codes } = watching(signing(state));
    clock.advance(299_999);
    watch.changed(signing(state));
    expect([codes(), clock.pending]).toEqual([[], 1]);
    clock.advance(1);
    expect(alarms.list()).toMatchObject([{ code: 'splice_stalled', message: expect.stringMatching(words) }]);
    watch.changed(fakeChannel(splice()));
    expect(codes()).toEqual([]);
  });

  it('raises none if it is signed in time, or if its channel is gone by then', () => {
    const [signed, gone] = [watching(signing('signedFirst')), watching(signing('signedFirst'))];
    signed.watch.changed(fakeChannel(splice()));
    gone.all.pop();
    for (const { clock } of [signed, gone]) clock.advance(300_000);
    expect([signed.codes(), gone.codes()]).toEqual([[], []]);
  });

  it.each([
    ['at once when its UTXOs were freed', signing('withoutCoins'), ['its UTXOs were released']],
    [
      'at once when a reorg has removed it after both locked it',
      fakeChannel(splice({ isLockDeferred: true })),
      ['a reorg'],
    ],
    ['not for that in a failed channel', fakeChannel(splice({ isLockDeferred: true }), { lifecycle: 'failed' }), []],
  ])('raises it %s', (_name, channel, words) => {
    expect(watching(channel).alarms.list()).toMatchObject(
      words.map((each) => ({ message: expect.stringContaining(each) })),
    );
  });

  it('is not confused with the signing of a dual funding', () => {
    expect(watching(signing('signedFirst', fake({}))).clock.pending).toBe(0);
  });

  it.each([
    ['of ours', fakeChannel(splice()), [/^replace it with/]],
    ['of the peer', fakeChannel(splice({ isInitiator: false })), [/only the peer .* Payments continue/]],
    [
      'in a channel that shuts down',
      fakeChannel(splice(), { lifecycle: 'shuttingDown' }),
      [/being closed\. The cooperative/],
    ],
    ['that is double-spent', fakeChannel(splice({ rival: { isDeep: true } })), [/can never confirm/]],
    ['that is confirmed', fakeChannel(splice({ confirmation: {} })), []],
    ['that is not signed', signing('signedFirst'), []],
    ['in a failed channel', fakeChannel(splice(), { lifecycle: 'failed' }), []],
  ])('%s gets the fitting advice after 36 blocks, if it waits for a block', (_name, channel, advice) => {
    const { watch, alarms, codes } = watching(channel);
    watch.watch(135);
    expect(codes()).toEqual([]);
    watch.watch(136);
    expect(alarms.list()).toMatchObject(
      advice.map((each) => ({ code: 'unconfirmed', advice: expect.stringMatching(each) })),
    );
  });

  it.each([
    ['an RBF attempt', splice({}, 8)],
    ['a confirmation', splice({ confirmation: {} })],
  ])('loses that alarm by %s', (_name, data) => {
    const { watch, all, codes } = watching(fakeChannel(splice()));
    watch.watch(136);
    watch.changed(all[0]!);
    expect(codes()).toEqual(['unconfirmed']);
    all[0] = fakeChannel(data);
    watch.watch(101);
    expect(codes()).toEqual([]);
  });
});
