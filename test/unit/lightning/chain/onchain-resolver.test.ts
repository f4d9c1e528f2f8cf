import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import type { SweepRequest } from '../../../../src/bitcoin/sweep/sweep.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { OnchainResolver } from '../../../../src/lightning/chain/onchain-resolver.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import {
  bytes,
  channelsOf,
  drained,
  fake,
  fakeChannel,
  FUNDING,
  htlcsOf,
  notedAlarms,
  notedEvents,
  notedLog,
  outpoint,
  p2wpkhOf,
  p2wshOf,
  transactionOf,
  UNCONFIRMED,
  ZERO_FEE,
} from '../../../harness/chain/fakes.ts';

const PREIMAGE = bytes(7);
const HTLC = outpoint(8);
const offer = {
  kind: 'htlc',
  state: 'waiting',
  outpoint: HTLC,
  htlc: { direction: 'offered', paymentHash: sha256(PREIMAGE) },
};
const claim = (members: object = {}) => ({ outpoint: outpoint(9), witness: { kind: 'delayed' }, ...members });
const commitment = transactionOf([FUNDING]);

const closing = (claims: object[] = [], data: object = {}, members: object = {}) =>
  fakeChannel(data, { lifecycle: 'closing', claimsBeside: () => claims, bumpBeside: () => undefined, ...members });
const waiting = (bump: object = {}) =>
  closing(
    [],
    {},
    {
      awaitsCommitment: true,
      bumpBeside: () => ({ commitment, ownTxid: commitment.getId(), anchor: claim(), ...bump }),
    },
  );

function endingsOf(all: LiveChannel[], overrides: object = {}, light?: object) {
  const clock = new VirtualClock();
  const { alarms, codes } = notedAlarms();
  const { logger, lines } = notedLog();
  const { submit, events } = notedEvents();
  const requests: SweepRequest[] = [];
  const scheduled: (() => void)[] = [];
  const world = { isCurrent: true };
  const parts = {
    chain: { light, mempoolSpends: vi.fn(async (_outputs: object[], _likely: string[]): Promise<Transaction[]> => []) },
    channels: { ...channelsOf(all), faultOf: vi.fn((): object | undefined => undefined) },
    seen: { update: vi.fn(), of: () => undefined },
    sweeper: {
      update: (request: SweepRequest) => requests.push(request),
      status: vi.fn((): object | undefined => undefined),
      takesBalance: vi.fn(() => false),
      hasSweepOf: vi.fn(() => false),
    },
  };
  const onchainResolver = new OnchainResolver(
    fake({
      ...parts,
      clock,
      submit,
      alarms,
      logger,
      streamClaims: () => [],
      penaltyScript: () => p2wpkhOf(1),
      sweepScript: () => undefined,
      canRelayCommitment: () => true,
      hasFeeReserve: () => true,
      blockHeight: () => 105,
      isCurrent: () => world.isCurrent,
      schedule: (run: () => void) => scheduled.push(run),
      ...overrides,
    }),
  );
  async function look() {
    onchainResolver.update();
    for (const run of scheduled.splice(0)) run();
    await drained();
    return requests.at(-1)!;
  }
  return { ...parts, onchainResolver, look, requests, scheduled, world, clock, alarms, codes, lines, events };
}

describe('the claims of closed channels', () => {
  it('are derived once for all channels that a turn has changed, and only if one resolves on chain', () => {
    const { onchainResolver, scheduled } = endingsOf([]);
    onchainResolver.changed(fakeChannel());
    expect(scheduled).toHaveLength(0);
    for (const _ of [1, 2]) onchainResolver.changed(closing());
    expect(scheduled).toHaveLength(1);
  });

  it.each([
    ['stops', ({ onchainResolver }: ReturnType<typeof endingsOf>) => onchainResolver.stop()],
    ['has blocks to read', ({ world }: ReturnType<typeof endingsOf>) => void (world.isCurrent = false)],
  ])('are not derived while the node %s, also if that begins during a look at the mempool', async (_name, change) => {
    const node = endingsOf([waiting()]);
    const looked = node.look();
    change(node);
    await looked;
    node.onchainResolver.update();
    expect([node.requests, node.scheduled]).toEqual([[], []]);
  });

  it('cause no look at the mempool once the node has stopped', () => {
    const { onchainResolver, scheduled, chain } = endingsOf([waiting()]);
    onchainResolver.update();
    onchainResolver.stop();
    scheduled[0]!();
    expect(chain.mempoolSpends).not.toHaveBeenCalled();
  });

  it('do not follow a slow answer of the mempool after a newer one', async () => {
    const { look, chain, requests } = endingsOf([waiting()]);
    const slow = Promise.withResolvers<Transaction[]>();
    chain.mempoolSpends.mockReturnValueOnce(slow.promise);
    for (const _ of [1, 2]) await look();
    slow.resolve([]);
    await drained();
    expect(requests).toHaveLength(1);
  });

  it('pay to the script for penalties or for sweeps, despite a fault in another channel', async () => {
    const broken = closing([], {}, { claimsBeside: undefined });
    const sound = closing([claim(), claim({ witness: { kind: 'revoked_htlc' } })], {}, { index: 2 });
    const { look, lines } = endingsOf([broken, fakeChannel(), sound], { sweepScript: () => p2wshOf(2) });
    expect((await look()).claims).toMatchObject([
      { channelIndex: 2, payoutScript: p2wshOf(2) },
      { payoutScript: p2wpkhOf(1) },
    ]);
    expect(lines).toEqual([expect.stringMatching(/^error/)]);
  });

  it.each([
    [undefined, [{ type: 'preimageSeen', paymentPreimage: PREIMAGE }]],
    [PREIMAGE, []],
  ])(
    'leave out an HTLC that the peer claims in the mempool, and learn its preimage once (%#)',
    async (paymentPreimage, expected) => {
      const { look, chain, events } = endingsOf([
        closing([claim({ outpoint: HTLC }), claim()], { outputs: [{ ...offer, paymentPreimage }] }),
      ]);
      chain.mempoolSpends.mockResolvedValue([
        transactionOf([{ ...HTLC, witness: [bytes(1)] }]),
        transactionOf([{ ...HTLC, witness: [PREIMAGE] }]),
      ]);
      expect([(await look()).claims.map((each) => each.claim), events]).toEqual([[claim()], expected]);
    },
  );

  it.each([
    [new ChainUnavailableError('no answer'), 0],
    [new Error('forbidden'), 1],
  ])('are made although the mempool cannot be read (%s)', async (error, warnings) => {
    const { look, chain, lines } = endingsOf([waiting()]);
    chain.mempoolSpends.mockRejectedValue(error);
    expect([(await look()).bumps.length, lines.length]).toEqual([1, warnings]);
  });

  it.each([
    ['a claim has a deadline', closing([claim(), claim({ deadline: 200 })]), 1],
    ['a commitment has a deadline', waiting({ deadline: 200 }), 1],
    ['an offered HTLC is open', closing([], { outputs: [{}, offer] }), 1],
    ['never otherwise', closing([claim()]), 0],
  ])('are looked at again after 30 seconds: %s', async (_name, channel, looks) => {
    const { look, clock, scheduled } = endingsOf([closing(), channel]);
    await look();
    clock.advance(29_999);
    expect(scheduled).toHaveLength(0);
    clock.advance(1);
    expect(scheduled).toHaveLength(looks);
  });

  it('are not looked at again once the deadline is gone', async () => {
    const all = [waiting({ deadline: 200 })];
    const { look, clock } = endingsOf(all);
    await look();
    all.pop();
    await look();
    expect(clock.pending).toBe(0);
  });

  it('include our unconfirmed funding transaction, but no withheld commitment', async () => {
    const funded = fakeChannel(
      { ...UNCONFIRMED, isOpener: true },
      { index: 2, htlcs: htlcsOf(['offered', 1_000_000n]) },
    );
    const { onchainResolver, look } = endingsOf([waiting(), funded]);
    onchainResolver.start(
      () => 600,
      () => true,
    );
    expect(await look()).toMatchObject({ bumps: [], fundingBumps: [{ channelIndex: 2 }] });
  });
});

describe('the mempool', () => {
  it.each([
    [
      'an open zero-fee channel',
      fakeChannel(ZERO_FEE),
      undefined,
      [[[{ txid: displayTxid(FUNDING.txid), outputIndex: 0 }], []]],
    ],
    ['none that is unconfirmed', fakeChannel({ ...ZERO_FEE, ...UNCONFIRMED }), undefined, []],
    ['none whose commitment is confirmed', closing([], ZERO_FEE), undefined, []],
    ['none by a light node', fakeChannel(ZERO_FEE), {}, []],
  ])("is asked for the peer's commitment of %s", async (_name, channel, light, questions) => {
    const { look, chain, seen } = endingsOf([channel], {}, light);
    await look();
    expect([chain.mempoolSpends.mock.calls, seen.update.mock.calls.length]).toEqual([questions, light ? 0 : 1]);
  });

  it.each([
    [undefined, []],
    [{}, ['rival']],
  ])('is asked for likely txids only by a light node (%j)', async (light, likely) => {
    const { look, chain } = endingsOf([Object.assign(waiting(), { rivalTxids: ['rival'] })], {}, light);
    await look();
    expect(chain.mempoolSpends.mock.calls[0]![1]).toEqual(likely);
  });
});

it.each([
  ['pays for the commitment without cold storage', undefined, true, undefined, true],
  ['is kept for cold storage while the wallet can pay', p2wshOf(2), true, undefined, false],
  ['pays if the wallet cannot', p2wshOf(2), false, undefined, true],
  ['goes on paying once a CPFP transaction takes it', p2wshOf(2), true, true, true],
  ['stays out of a CPFP transaction that has emptied the wallet', p2wshOf(2), false, false, false],
])("our balance in the peer's commitment %s", async (_name, script, hasReserve, takesBalance, pays) => {
  const { look, sweeper } = endingsOf([waiting({ balance: claim() })], {
    sweepScript: () => script,
    hasFeeReserve: () => hasReserve,
  });
  sweeper.status.mockReturnValue(takesBalance === undefined ? undefined : {});
  sweeper.takesBalance.mockReturnValue(takesBalance === true);
  expect((await look()).bumps[0]!.bump.balance !== undefined).toBe(pays);
});

it('lets a CPFP transaction replace our sweep to cold storage, after a reorg has undone the commitment', async () => {
  const balance = claim();
  const { look, sweeper } = endingsOf([waiting({ balance })], {
    sweepScript: () => p2wshOf(2),
    hasFeeReserve: () => true,
  });
  sweeper.hasSweepOf.mockReturnValue(true);
  expect((await look()).bumps[0]!.bump.balance).toBe(balance);
  expect(sweeper.hasSweepOf).toHaveBeenCalledWith(balance.outpoint);
});

describe('the alarms of a channel', () => {
  const closedBy = (state: string, data: object = {}, members: object = {}) =>
    closing([], data, { value: { lifecycle: { closing: state } }, ...members });
  const signed = (...locktimes: number[]) => ({
    simpleClose: { signed: locktimes.map((locktime) => ({ terms: { locktime } })) },
  });
  const reorged = { confirmation: undefined };
  const noRelay = { canRelayCommitment: () => false };

  it.each([
    ['a breach', closedBy('revoked'), {}, 'peer_cheated'],
    [
      'a revoked commitment of our own',
      closedBy('revoked', { ending: { perCommitmentSecret: bytes(1) } }),
      {},
      'funding_lost',
    ],
    ['an unknown spend', closedBy('unknown'), {}, 'funding_lost'],
    ['a commitment that is newer than our state', closedBy('ahead'), {}, 'state_lost'],
    ['data loss', fakeChannel({}, { lifecycle: 'fallenBehind' }), {}, 'state_lost'],
    ['a confirmed RBF attempt without a commitment of ours', fakeChannel({ otherOpenings: [] }), {}, 'funding_lost'],
    [
      'a funding transaction that is gone for 6 blocks',
      fakeChannel(reorged),
      { blockHeight: () => 106 },
      'funding_lost',
    ],
    ['a close that is locked for more than 6 blocks', closedBy('simple', signed(112)), {}, 'close_stuck'],
    ['a commitment that the backend could not relay', fakeChannel(ZERO_FEE), noRelay, 'cannot_broadcast'],
    ['one that waits and cannot be relayed', waiting(), noRelay, 'cannot_broadcast'],
  ])('report %s, until the channel ends', async (_name, channel, overrides, code) => {
    const { look, onchainResolver, codes } = endingsOf([channel], overrides);
    await look();
    expect(codes()).toEqual([code]);
    onchainResolver.changed(Object.assign(channel, { isEnded: true }));
    expect(codes()).toEqual([]);
  });

  it.each([
    ['a force close', closedBy('local', { ending: { perCommitmentSecret: bytes(1) } }), noRelay],
    ['a funding transaction that is gone for 5 blocks', fakeChannel({ ...reorged, otherOpenings: [] }), {}],
    ['one that was never confirmed', fakeChannel(UNCONFIRMED), { blockHeight: () => 200 }],
    [
      'one that is gone while the channel closes',
      closedBy('simple', { ...reorged, ...signed(900) }),
      { blockHeight: () => 200 },
    ],
    ['a locked close beside a commitment', closedBy('local', signed(112)), {}],
  ])('are silent about %s', (_name, channel, overrides) => {
    const { onchainResolver, codes } = endingsOf([channel], overrides);
    onchainResolver.changed(channel);
    expect(codes()).toEqual([]);
  });

  it.each([
    [false, 'still claims its HTLCs'],
    [true, 'ignores blocks'],
  ])('say what a frozen channel does, until it ends (%s)', (isHalted, words) => {
    const { onchainResolver, channels, alarms, codes } = endingsOf([]);
    channels.faultOf.mockReturnValue({ isHalted, reason: 'a fault' });
    onchainResolver.changed(fakeChannel());
    expect(alarms.list()).toMatchObject([
      { code: 'channel_frozen', message: expect.stringMatching(`^channel 100x1x0: .*${words}`) },
    ]);
    onchainResolver.changed(fakeChannel({}, { lifecycle: 'closed' }));
    expect(codes()).toEqual([]);
  });
});
