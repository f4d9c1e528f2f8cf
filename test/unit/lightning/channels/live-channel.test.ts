import { afterEach, describe, expect, it, vi } from 'vitest';
import { decodeMessage, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { checkedSend, eventWhileFrozen } from '../../../../src/lightning/channels/checked-send.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { HEAD, liveAt, sceneOf, storedAt } from '../../../harness/channel/live.ts';
import { fulfil } from '../../../harness/channel/states.ts';
import { fake, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';

afterEach(() => void vi.restoreAllMocks());

function changed(channel: LiveChannel, { data, value }: Fake): LiveChannel {
  const both = { data: { ...channel.data, ...data }, value: { ...channel.value, ...value } };
  for (const part of ['data', 'value'] as const) vi.spyOn(channel, part, 'get').mockReturnValue(both[part]);
  return channel;
}
const flagsOf = (channel: LiveChannel): string =>
  (
    [
      'isUsable',
      'isPaused',
      'isBrieflyUnavailable',
      'takesPayments',
      'awaitsFundingSigned',
      'awaitsCommitment',
    ] as const
  )
    .filter((flag) => channel[flag])
    .join(' ');
const entriesOf = (channel: LiveChannel) =>
  channel.takeEntries(filled(7), { 'offered 0': 'x' }).map(({ entry }) => entry);

describe('what a channel is good for', () => {
  it.each([
    ['opening.fundingTransaction', ''],
    ['opening.awaitingSignature', 'awaitsFundingSigned'],
    ['normal', 'isUsable takesPayments'],
    ['offline', ''],
    ['paused.responder', 'isPaused isBrieflyUnavailable takesPayments'],
    ['negotiating.requested', 'isPaused isBrieflyUnavailable takesPayments'],
    ['aborting', 'isPaused isBrieflyUnavailable takesPayments'],
    ['shuttingDown.sent', ''],
    ['failed', 'awaitsCommitment'],
  ])('in the state %s is: %s', (scene, flags) => {
    expect(flagsOf(liveAt(scene))).toBe(flags);
  });

  it.each(['isAwaited', 'isAwaitedAfterSleep'] as const)(
    'payments wait for an open, offline channel that %s',
    (why) => {
      const awaited = (channel: LiveChannel) => flagsOf(Object.assign(channel, { [why]: true }));
      expect(awaited(liveAt('offline'))).toBe('isBrieflyUnavailable takesPayments');
      expect(awaited(liveAt('normal'))).toBe('isUsable takesPayments');
      expect(awaited(changed(liveAt('shuttingDown.sent'), { value: { connection: 'offline' } }))).toBe('');
    },
  );

  it('payments wait for no quiescence that the owner asked for, or that cannot be a splice', () => {
    const own = changed(liveAt('negotiating.requested'), { value: { funding: 'single' } });
    const withoutSplicing = changed(liveAt('paused.responder'), { data: { features: [] } });
    const closing = changed(liveAt('paused.responder'), {});
    vi.spyOn(closing, 'lifecycle', 'get').mockReturnValue('shuttingDown');
    expect([own, withoutSplicing, closing].map(flagsOf)).toEqual(['isPaused', 'isPaused', 'isPaused']);
  });

  it('takes no payment while a reorg has removed its funding transaction', () => {
    const channels = ['normal', 'paused.responder'].map((scene) =>
      changed(liveAt(scene), { data: { confirmation: undefined } }),
    );
    expect(channels.map(flagsOf)).toEqual(['', 'isPaused isBrieflyUnavailable']);
  });

  it('takes no HTLC while the lock of a splice is deferred', () => {
    expect(flagsOf(changed(liveAt('normal'), { data: { splices: [{ isLockDeferred: true }] } }))).toBe('');
  });

  it('signs only with updates to sign, and only online', () => {
    const isReady = (remoteCommitment: string, connection: string) =>
      changed(liveAt('normal'), { value: { remoteCommitment, connection } }).isReadyToSign;
    expect([isReady('readyToSign', 'online'), isReady('readyToSign', 'offline')]).toEqual([true, false]);
    expect(liveAt('normal').isReadyToSign).toBe(false);
  });

  it.each(['closing.mutual', 'closing.simple.ready'])('offers its close for CPFP in %s, with its fee', (scene) => {
    const { transaction, feeSat } = liveAt(scene).waitingClose!;
    expect(feeSat).toBeGreaterThan(0n);
    expect(transaction.outs.reduce((sum, { value }) => sum + value, feeSat)).toBe(1_000_000n);
    for (const other of [
      { data: { confirmation: undefined } },
      { data: { fundingSpend: {} } },
      { value: { lifecycle: 'normal' } },
    ])
      expect(changed(liveAt(scene), other).waitingClose).toBeUndefined();
  });

  it("has a commitment to fee-bump, and the peer's as its rival, only after a force close", () => {
    const [open, failed] = [liveAt('normal'), liveAt('failed')];
    expect([open.bump, open.rivalTxids, failed.waitingClose]).toEqual([undefined, [], undefined]);
    expect([failed.bump !== undefined, failed.rivalTxids.length]).toEqual([true, 1]);
    expect(changed(failed, { data: { localSignatures: undefined } }).bump).toBeUndefined();
  });

  it('tells a valid funding_signed from another without taking it', () => {
    const channel = liveAt('opening.awaitingSignature');
    const bob = sceneOf('opening.awaitingSignature').pair.bob.clone();
    const message = decodeMessage(sceneOf('opening.awaitingSignature').pair.alice.outbox.at(-1)!);
    bob.send(fake({ type: 'message', message }));
    const signed = decodeMessage(bob.outbox.at(-1)!) as MessageOf<'funding_signed'>;
    expect([signed, { ...signed, signature: filled(1, 64) }].map((each) => channel.isFundedBy(each))).toEqual([
      true,
      false,
    ]);
    expect([channel.awaitsFundingSigned, entriesOf(channel)]).toEqual([true, []]);
  });

  it('derives keys ahead only while it is open', () => {
    const derives = (scene: string) => {
      const channel = liveAt(scene);
      const point = vi.spyOn(channel.keys.channel, 'perCommitmentPoint').mockClear();
      channel.prepareKeys();
      return point.mock.calls.length > 0;
    };
    expect(['normal', 'failed'].map(derives)).toEqual([true, false]);
  });

  it('remembers since when it is unusable, and whether it was ever online', () => {
    const channel = liveAt('normal');
    expect(channel.hasBeenOnline).toBe(false);
    const since = ([fulfil(0n), { type: 'disconnected' }, { type: 'connected' }] as const).map((event, at) => {
      channel.send(event, undefined, 10 * at);
      return channel.unusableSinceMs;
    });
    expect([since, channel.hasBeenOnline]).toEqual([[undefined, 10, 10], true]);
    const offline = liveAt('offline');
    offline.send({ type: 'connected' }, undefined, 0);
    expect(offline.hasBeenOnline).toBe(false);
  });
});

describe("a channel's journal", () => {
  it("numbers a turn's entries, notes what the signer made, and puts the row's hash on the last one", () => {
    const channel = liveAt('normal');
    channel.send(fulfil(0n), undefined, 1);
    const { effects } = channel.send({ type: 'turnEnded' }, undefined, 2);
    expect(entriesOf(channel)).toMatchObject([
      { sequence: 5, time: 1, signed: [], stateHash: undefined, wire: undefined },
      { sequence: 6, time: 2, signed: [effects[0]!.bytes], stateHash: filled(7), htlcs: { 'offered 0': 'x' } },
    ]);
    expect([entriesOf(channel), channel.entriesSinceCheckpoint]).toEqual([[], 7]);
  });

  it('counts entries from its last checkpoint', () => {
    const channel = liveAt('normal');
    expect(channel.takeCheckpoint(filled(7), 3).entry).toMatchObject({ sequence: 5, event: { previous: HEAD.hash } });
    channel.send(fulfil(0n), undefined, 4);
    entriesOf(channel);
    expect(channel.entriesSinceCheckpoint).toBe(2);
  });

  it('keeps nothing of a discarded turn, or of an event tried on a copy', () => {
    const channel = liveAt('normal');
    channel.send(fulfil(0n), undefined, 1);
    channel.rollBack(storedAt('normal').snapshot, HEAD);
    expect(channel.copy().send(fulfil(0n), undefined, 1).isInert).toBe(false);
    expect([entriesOf(channel), channel.isReadyToSign]).toEqual([[], false]);
  });
});

describe('the checks around an event', () => {
  it('refuse to fail an incoming HTLC whose outgoing one stands, but never to fulfil it', () => {
    const world = { failureViolation: ({ id }: Fake) => `HTLC ${id} is forwarded` };
    const fail = fake({ type: 'removeHtlc', id: 0n, removal: { kind: 'failed', reason: filled(1) } });
    expect(thrownBy(() => checkedSend(liveAt('normal'), fail, undefined, 0, world))).toMatchObject({
      code: 'invariant_violated',
      message: expect.stringContaining('HTLC 0 is forwarded'),
    });
    expect(checkedSend(liveAt('normal'), fulfil(0n), undefined, 0, world).isInert).toBe(false);
  });

  it('refuse a step that does not conserve value', () => {
    const channel = liveAt('normal');
    vi.spyOn(channel, 'send').mockImplementation(() => {
      changed(channel, { data: { toLocalMsat: channel.data.toLocalMsat + 1n } });
      return { isInert: false, effects: [] };
    });
    expect(thrownBy(() => checkedSend(channel, fulfil(0n), undefined, 0, {}))?.code).toBe('invariant_violated');
  });

  it('give a frozen channel what the chain says, and of its peer only a proof of data loss', () => {
    const channel = liveAt('normal');
    const taken = (event: object) => eventWhileFrozen(channel, fake(event))?.type;
    const onChain = [
      'restored',
      'outdated',
      'forceClose',
      'removeHtlc',
      'preimageSeen',
      'blockConnected',
      'fundingSpent',
    ];
    expect(onChain.map((type) => taken({ type }))).toEqual(onChain);
    for (const type of ['connected', 'addHtlc', 'turnEnded', 'close']) expect(taken({ type })).toBeUndefined();
    const proof = (number: number, type = 'channel_reestablish') => ({
      type: 'message',
      message: {
        type,
        nextCommitmentNumber: 1,
        nextRevocationNumber: number,
        yourLastPerCommitmentSecret: channel.keys.channel.perCommitmentSecret(number - 1, number),
      },
    });
    const { localCommitmentNumber: latest } = channel.data;
    expect([proof(latest + 1), proof(latest), proof(latest + 1, 'error')].map(taken)).toEqual([
      'outdated',
      undefined,
      undefined,
    ]);
  });
});
