import { describe, expect, it, vi } from 'vitest';
import { defaultPolicy } from '../../../../../machines/channel/policy.ts';
import { LiveChannel } from '../../../../../src/lightning/channels/live-channel.ts';
import { channelDirectory } from '../../../../../src/lightning/payments/switch/channel-directory.ts';
import { fake, fakeChannel, fakeChannels, filled, htlcRow, type Fake } from '../../../../harness/fakes.ts';

const side = {
  dustLimitSatoshis: 354n,
  channelReserveSatoshis: 10_000n,
  htlcMinimumMsat: 1n,
  maxAcceptedHtlcs: 2,
  maxHtlcValueInFlightMsat: 900_000_000n,
};

/** Makes a channel whose getters are the real ones. */
function channelOf(index: number, { data, value, rows, ...rest }: Fake = {}) {
  const terms = {
    local: side,
    remote: side,
    feeratePerKw: 253,
    feeUpdates: [],
    features: ['option_splice', 'option_quiesce'],
  };
  const {
    lifecycle: _lifecycle,
    isEnded: _isEnded,
    ...fields
  } = fakeChannel(index, {
    data: { ...terms, ...data },
    value,
    rows,
    isAwaited: false,
    isAwaitedAfterSleep: false,
    ...rest,
  });
  return Object.setPrototypeOf(fields, LiveChannel.prototype);
}

function setUp(
  list: Fake[],
  { isChainOld = false, isFrozen = false, mayAccept = true, theirs, maxDustHtlcExposureMsat = 5_000_000n }: Fake = {},
) {
  const announceUnusable = vi.fn();
  const directory = channelDirectory(
    fake({
      announceUnusable,
      delayedUpdate: () => undefined,
      channels: { ...fakeChannels(list), isFrozen: () => isFrozen },
      policies: { of: () => ({}), olderFees: () => [] },
      updates: { theirs: () => theirs, ours: () => filled(1) },
      channelPolicy: { ...defaultPolicy, maxDustHtlcExposureMsat },
      risk: { mayAccept: () => mayAccept, mayForward: () => mayAccept, isCrowdedOut: () => true },
      isChainOld: () => isChainOld,
    }),
  );
  return { directory, announceUnusable };
}

const quiet = (paused: string, more = {}) => ({ value: { quiescence: { paused }, ...more } });
const offline = { value: { connection: 'offline' } };
const closing = { value: { lifecycle: 'shuttingDown' } };
const unconfirmed = { data: { confirmation: undefined } };

describe('a channel, as payments see it,', () => {
  it.each<Fake[]>([
    ['open', 'usable', {}],
    ['without a free slot', 'usable full', { rows: [htlcRow('offered', 0, 5n), htlcRow('offered', 1, 5n)] }],
    ['offline', 'announces', offline],
    ['offline after a splice', 'usable paused full announces', { ...offline, isAwaited: true }],
    ['offline after a sleep', 'usable paused full announces', { ...offline, isAwaitedAfterSleep: true }],
    ['offline and closing', 'disabled announces', { value: { ...offline.value, ...closing.value }, isAwaited: true }],
    ['closing', 'disabled announces', closing],
    ['unconfirmed', 'announces', unconfirmed],
    ['quiescent for the peer', 'usable paused full', quiet('responder')],
    ["answering the peer's stfu", 'usable paused full', quiet('replying')],
    ['quiescent for our splice', 'usable paused full', quiet('initiator', { funding: { negotiating: 'checking' } })],
    ['aborting our splice', 'usable paused full', quiet('initiator', { funding: 'aborting' })],
    ['quiescent for its owner', '', quiet('initiator')],
    ['quiescent without splicing', '', { ...quiet('responder'), data: { features: [] } }],
    ['quiescent and unconfirmed', 'paused', { ...quiet('responder'), ...unconfirmed }],
    ['quiescent and closing', 'disabled', quiet('responder', closing.value)],
  ])('that is %s counts as: %s', (_, expected, channel) => {
    const { directory, announceUnusable } = setUp([channelOf(1, channel)]);
    const { isUsable, isDisabled } = directory.byShortChannelId(1n)!;
    directory.channelUpdate(1, 1n);
    const facts = {
      usable: isUsable,
      disabled: isDisabled,
      paused: directory.isPaused(1),
      full: directory.fullChannels('any').includes(1n),
      announces: announceUnusable.mock.calls.length > 0,
    };
    expect(
      Object.entries(facts)
        .flatMap(([name, holds]) => (holds ? [name] : []))
        .join(' '),
    ).toBe(expected);
  });

  it('is unusable while it is frozen, and full while the chain is old', () => {
    expect(setUp([channelOf(1)], { isFrozen: true }).directory.byShortChannelId(1n)?.isUsable).toBe(false);
    expect(setUp([channelOf(1), channelOf(2, offline)], { isChainOld: true }).directory.fullChannels('any')).toEqual([
      1n,
    ]);
  });

  it('is listed once it is confirmed or ready, and can receive only while it is open and funded', () => {
    const changes = [
      {},
      closing,
      { data: { ...unconfirmed.data, shortChannelId: undefined } },
      { data: { localReady: false } },
      { data: { shortChannelId: undefined, localReady: false } },
      { data: { remote: undefined } },
    ];
    const listed = [...setUp(changes.map((each, index) => channelOf(index, each))).directory.channels()];
    expect(listed.map(({ receivableMsat }) => receivableMsat)).toEqual([390_000_000n, 0n, 0n, 390_000_000n]);
  });

  it("has the peer's terms, and a maximum of at most its capacity", () => {
    const theirs = { disabled: true, feeBaseMsat: 7, htlcMinimumMsat: 3n };
    const list = [
      channelOf(1, { value: { announcement: 'announced' } }),
      channelOf(2, { ...offline, data: { fundingSatoshis: 800_000n } }),
    ];
    expect([...setUp(list, { theirs }).directory.channels()]).toMatchObject([
      {
        isAnnounced: true,
        isOffline: false,
        isDisabledByPeer: true,
        inbound: { shortChannelId: 1n, feeBaseMsat: 7 },
        inboundLimits: { htlcMinimumMsat: 3n },
        policy: { htlcMaximumMsat: 900_000_000n },
      },
      { isAnnounced: false, isOffline: true, policy: { htlcMaximumMsat: 800_000_000n } },
    ]);
  });

  it('comes first among those to its peer if it is usable and can send most', () => {
    const { directory } = setUp([
      channelOf(1),
      channelOf(2, { data: { toLocalMsat: 700_000_000n } }),
      channelOf(3, offline),
    ]);
    expect([
      directory.toPeer('peer').map(({ channelIndex }) => channelIndex),
      directory.byPeer('peer')?.shortChannelId,
      directory.byPeer('other'),
    ]).toEqual([[2, 1], 2n, undefined]);
  });

  it("has separate slots for HTLCs from the peer's dust limit on, if the peer limits those", () => {
    const remote = { ...side, dustLimitSatoshis: 546n, maxAcceptedHtlcs: 5, maxHtlcOutputs: 1 };
    const rows = [htlcRow('offered', 0, 546_000n), htlcRow('offered', 1, 545_999n)];
    const { directory } = setUp([channelOf(1, { data: { remote }, rows }), channelOf(2)]);
    const kinds = [
      directory.slotKind(1, 545_999n),
      directory.slotKind(1, 546_000n),
      directory.paymentSlot(1n, 546_000n),
      directory.slotKind(2, 546_000n),
    ];
    expect(kinds).toEqual(['any', 'output', 'output', 'any']);
    expect(
      (['any', 'output'] as const).map((kind) => [directory.slots(1, kind), directory.fullChannels(kind)]),
    ).toEqual([
      [{ total: 5, free: 3 }, []],
      [{ total: 1, free: 0 }, [1n]],
    ]);
  });

  const received = htlcRow('received', 0, 300_000n);
  const use = { purpose: 'invoice' } as const;
  it.each<Fake[]>([
    ['nothing speaks against it', {}, {}, false],
    ['the chain is old', {}, { isChainOld: true }, true],
    ['it is closing', closing, {}, true],
    ['it is unconfirmed', unconfirmed, {}, true],
    ['it has too much dust', {}, { maxDustHtlcExposureMsat: 299_999n }, true],
    ['too much money is at risk', {}, { mayAccept: false }, true],
  ])('refuses a received HTLC or not, when %s', (_, channel, world, mustRejectHtlc) => {
    expect(
      setUp([channelOf(1, { rows: [received], ...channel })], world).directory.mustRejectHtlc(1, received.details, use),
    ).toBe(mustRejectHtlc);
  });

  it('that is gone has no room and has lost its HTLCs, and a closing one lets none wait', () => {
    const { directory } = setUp(
      [channelOf(1, { rows: [received, htlcRow('offered', 4, 5n)] }), channelOf(2, closing)],
      { mayAccept: false },
    );
    expect([
      directory.slots(9, 'any'),
      directory.freeMsat(9),
      directory.lossOf({ channelIndex: 9, id: 0n }),
      directory.channelUpdate(9, 9n).length,
    ]).toEqual([{ total: 0, free: 0 }, 0n, 'confirmed', 0]);
    expect([1, 2].map((index) => directory.isCrowdedOut(index, received.details, use, () => []))).toEqual([
      true,
      false,
    ]);
    expect([1, 9].map((index) => directory.mayForward(index, fake({}), () => []))).toEqual([false, true]);
    expect(directory.offeredHtlcs(1).map(({ id }) => id)).toEqual([4n]);
  });
});
