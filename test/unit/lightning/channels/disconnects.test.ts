import { describe, expect, it, vi } from 'vitest';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { DisconnectBackoff } from '../../../../src/lightning/channels/disconnect-backoff.ts';
import { QuiescenceWatch } from '../../../../src/lightning/channels/quiescence-watch.ts';
import { ResumptionWatch } from '../../../../src/lightning/channels/resumption-watch.ts';
import { fake, fakeAlarms, fakeChannel, fakeChannels, type Fake } from '../../../harness/fakes.ts';

describe('a channel that asks to disconnect', () => {
  const working = { localCommitment: 'current', remoteCommitment: 'current' };

  function setUp({ others = [fakeChannel(2)], isNeeded = false }: Fake = {}) {
    const [clock, alarms, disconnectPeer, takeOffline] = [new VirtualClock(1_000), fakeAlarms(), vi.fn(), vi.fn()];
    const channel = fakeChannel(1, { value: working, data: { localCommitmentNumber: 1 } });
    const channels = fakeChannels([channel, ...others]);
    const disconnectBackoff = new DisconnectBackoff({
      channels,
      alarms,
      clock,
      isNeeded: () => isNeeded,
      disconnectPeer,
      takeOffline,
    });
    /** Lets a new connection meet the fault after `afterMs`, and returns how long that connection lasts. */
    const lasts = (afterMs = 0) => {
      const sinceMs = clock.now();
      disconnectBackoff.peerChanged('peer');
      disconnectPeer.mockClear();
      clock.advance(afterMs);
      disconnectBackoff.request(channel, 'a fault');
      disconnectBackoff.request(channel, 'the same fault');
      if (disconnectPeer.mock.calls.length === 0) clock.runNext();
      expect(disconnectPeer).toHaveBeenCalledWith('peer', 'a fault');
      return clock.now() - sinceMs;
    };
    const isStalled = () => 'channel_stalled 1' in alarms.raised;
    const stall = () => [lasts(), lasts(), lasts()];
    return { clock, channel, disconnectBackoff, disconnectPeer, takeOffline, lasts, stall, isStalled };
  }

  it('ends two connections at once, and keeps later ones for a minute, doubling up to an hour', () => {
    const { lasts, isStalled, takeOffline, clock } = setUp();
    expect([lasts(), lasts(), isStalled(), takeOffline.mock.calls.length]).toEqual([0, 0, false, 0]);
    expect([lasts(), isStalled(), takeOffline.mock.calls, clock.pending]).toEqual([60_000, true, [[1]], 0]);
    expect(Array.from({ length: 7 }, () => lasts(5) / 60_000)).toEqual([2, 4, 8, 16, 32, 60, 60]);
  });

  it.each<Fake[]>([
    ['no other channel', { others: [] }, 0],
    ['only a closed channel', { others: [fakeChannel(2, { isEnded: true })] }, 0],
    ['another use', { others: [], isNeeded: true }, 60_000],
  ])('keeps the connection only for others: the peer has %s', (_, options, lastsMs) => {
    expect(setUp(options).stall()).toEqual([0, 0, lastsMs]);
  });

  it('is not taken offline if it is so already, or if the connection has lasted long enough', () => {
    const { lasts, channel, takeOffline } = setUp();
    expect([lasts(), lasts(), lasts(60_000)]).toEqual([0, 0, 60_000]);
    channel.value.connection = 'offline';
    expect([lasts(), takeOffline.mock.calls]).toEqual([120_000, []]);
  });

  it("stops waiting when its own peer's connection ends", () => {
    const { stall, disconnectBackoff, channel, clock } = setUp();
    stall();
    disconnectBackoff.peerChanged('peer');
    disconnectBackoff.request(channel, 'a fault');
    disconnectBackoff.peerChanged('other');
    expect(clock.pending).toBe(1);
    disconnectBackoff.peerChanged('peer');
    expect(clock.pending).toBe(0);
  });

  it.each<Fake[]>([
    [{ isEnded: true }, [], 1],
    [{ isEnded: true }, [fakeChannel(2)], 0],
    [{ data: { fundingSpend: {} } }, [fakeChannel(2)], 0],
    [{ value: { connection: 'refusing' } }, [fakeChannel(2)], 0],
    [{ value: { connection: 'refusing' }, lifecycle: 'fallenBehind' }, [fakeChannel(2)], 1],
  ])('and is over ends a shared connection only after data loss: %o', (over, others, times) => {
    const { disconnectBackoff, disconnectPeer } = setUp({ others });
    disconnectBackoff.request(fakeChannel(1, over), 'a fault');
    expect(disconnectPeer).toHaveBeenCalledTimes(times);
  });

  it('starts afresh once it has worked for five minutes', () => {
    const { stall, disconnectBackoff, channel, clock, isStalled } = setUp();
    stall();
    disconnectBackoff.changed(channel);
    clock.advance(299_999);
    disconnectBackoff.changed(channel);
    expect([isStalled(), clock.pending]).toEqual([true, 1]);
    clock.advance(1);
    expect(isStalled()).toBe(false);
    expect(stall()).toEqual([0, 0, 60_000]);
  });

  it('does not count the time offline or before another fault as working', () => {
    const { stall, disconnectBackoff, channel, clock, isStalled } = setUp({ others: [] });
    stall();
    disconnectBackoff.changed(channel);
    channel.value.connection = 'offline';
    clock.advance(300_000);
    disconnectBackoff.changed(channel);
    expect([isStalled(), clock.pending]).toEqual([true, 0]);
    channel.value.connection = 'online';
    disconnectBackoff.peerChanged('peer');
    disconnectBackoff.changed(channel);
    disconnectBackoff.request(channel, 'a fault');
    expect(clock.pending).toBe(0);
  });

  it('does not work while it is quiescent, or waits for the same commitment_signed', () => {
    const { stall, disconnectBackoff, channel, clock, isStalled } = setUp();
    stall();
    channel.isPaused = true;
    disconnectBackoff.changed(channel);
    channel.value.localCommitment = 'outdated';
    clock.advance(300_000);
    channel.isPaused = false;
    clock.advance(300_000);
    expect(isStalled()).toBe(true);
    channel.data.localCommitmentNumber += 1;
    clock.advance(300_000);
    expect(isStalled()).toBe(false);
  });

  it('loses its alarm and its timers when it closes', () => {
    const { stall, disconnectBackoff, channel, clock, isStalled } = setUp();
    stall();
    disconnectBackoff.changed(channel);
    disconnectBackoff.changed({ ...channel, isEnded: true });
    expect([isStalled(), clock.pending]).toEqual([false, 0]);
  });
});

describe('quiescence', () => {
  it('times out a minute after it began, each time', () => {
    const [clock, timedOut] = [new VirtualClock(), vi.fn()];
    const watch = new QuiescenceWatch({ clock, timedOut });
    const quiet = fakeChannel(1, { value: { quiescence: { paused: 'quiet' } } });
    for (const channel of [quiet, fakeChannel(1), quiet, quiet]) watch.changed(channel);
    expect([clock.pending, clock.nextDueMs]).toEqual([1, 60_000]);
    clock.advance(60_000);
    watch.changed(quiet);
    expect([timedOut.mock.calls, clock.nextDueMs]).toEqual([[[1]], 120_000]);
  });

  const coreLightning = encodeFeatures({ gossip_queries_ex: 'optional' });
  const eclair = encodeFeatures({ gossip_queries_ex: 'optional', option_attribution_data: 'optional' });
  const ldk = encodeFeatures({});
  const paused = (stage: string) => ({
    isPaused: true,
    isBrieflyUnavailable: true,
    value: { quiescence: { paused: stage } },
  });
  const steps: Fake = {
    replying: paused('replying'),
    quiet: paused('quiet'),
    online: {},
    offline: { value: { connection: 'offline' } },
    failed: { lifecycle: 'failed' },
  };

  it.each<Fake[]>([
    ['Core Lightning', coreLightning, 'replying replying', true, ['reconnect at 5000']],
    ['Core Lightning', coreLightning, 'replying quiet', true, []],
    ['Core Lightning', coreLightning, 'quiet online', true, ['reconnect at 0']],
    ['Core Lightning', coreLightning, 'quiet offline online', false, []],
    ['Core Lightning', coreLightning, 'replying failed', false, []],
    ['Core Lightning', coreLightning, 'online offline', false, []],
    ['eclair', eclair, 'replying', true, []],
    ['eclair', eclair, 'quiet online', false, []],
    ['LDK', ldk, 'quiet online', false, []],
    ['LDK', ldk, 'quiet offline', true, ['give up at 15000']],
  ])(
    'with %s keeps payments waiting, and reconnects only where the peer needs it (%#)',
    (_, features, names, isAwaited, expected) => {
      const clock = new VirtualClock();
      const done: string[] = [];
      const note = (what: string) => () => void done.push(`${what} at ${clock.now()}`);
      const watch = new ResumptionWatch({
        clock,
        featuresOf: () => features,
        reconnect: note('reconnect'),
        gaveUp: note('give up'),
      });
      const channel = fake({ isAwaited: false });
      for (const name of names.split(' '))
        watch.changed(
          Object.assign(channel, fakeChannel(1, { isPaused: false, isBrieflyUnavailable: false, ...steps[name] })),
        );
      expect(channel.isAwaited).toBe(isAwaited);
      clock.advance(60_000);
      expect(done).toEqual(expected);
      expect(channel.isAwaited).toBe(isAwaited && !names.endsWith('offline'));
    },
  );
});
