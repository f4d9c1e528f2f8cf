import { describe, expect, it, vi } from 'vitest';
import { encodePayload } from '../../../../../protocols/onion/payload.ts';
import { createOnion } from '../../../../../protocols/onion/sphinx.ts';
import { signerOf } from '../../../../../src/devnet/testing/simulated/signers.ts';
import { settled, VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { HtlcInterceptor } from '../../../../../src/lightning/payments/switch/htlc-interceptor.ts';
import { IncomingHtlcs } from '../../../../../src/lightning/payments/switch/incoming-htlcs.ts';
import { MaskedFailures } from '../../../../../src/lightning/payments/switch/masked-failures.ts';
import { fake, fakeTurn, filled, type Fake } from '../../../../harness/fakes.ts';

const signer = signerOf('alice').node;
const location = { channelIndex: 1, id: 0n };

function htlcOf(isForward: boolean) {
  const terms = { amtToForwardMsat: 1_000n, outgoingCltvValue: 700 };
  const last = { nodeId: signer.nodeId, payload: encodePayload(terms) };
  const hops = isForward ? [{ ...last, payload: encodePayload({ ...terms, shortChannelId: 2n }) }, last] : [last];
  const { packet } = createOnion({ sessionKey: filled(1), hops, associatedData: filled(2) });
  return fake({ id: 0n, amountMsat: 1_000n, cltvExpiry: 700, paymentHash: filled(2), onionRoutingPacket: packet });
}
const [payment, forward] = [htlcOf(false), htlcOf(true)];

function setUp(given: Fake = {}) {
  const [clock, turn] = [new VirtualClock(), fakeTurn()];
  const world = fake({ isNew: true, admits: true, isPayable: true, hasChannel: true, ...given });
  const done: string[] = [];
  const note = (what: string) => void done.push(clock.now() === 0 ? what : `${what} at ${clock.now()}`);
  const knows = (who: string) => () => world.knownTo === who;
  const receiver = new IncomingHtlcs(
    fake({
      signer,
      clock,
      currentTurn: turn,
      refusesSpontaneous: world.refusesSpontaneous,
      async command(work) {
        if (world.discards-- > 0) throw new Error('discarded');
        work();
        turn.commit();
      },
      replayLog: { accept: () => world.isNew },
      circuits: {
        received: knows('circuits'),
        forward: () => note('forward'),
        hook: { isAttached: world.hasHook === true },
        held: { wants: () => world.isReserved },
      },
      invoices: {
        received: knows('invoices'),
        arrived: () => note('invoice'),
        useOf: () => ({ purpose: world.purpose ?? 'invoice' }),
      },
      parts: { admitsReturn: () => true },
      maskedFailures: { has: knows('maskedFailures') },
      interceptor: {
        has: knows('interceptor'),
        wants: () => world.isKept,
        keep: (_index, _htlc, giveBack) => giveBack(),
      },
      upstream: { received: () => {}, fail: (_htlc, _secret, { type }) => note(type) },
      jit: () =>
        fake({
          fundingCheck: () => world.check,
          admits: (_index, _htlc, isForward) => world.admits || !isForward,
          isPayable: () => world.isPayable,
        }),
      directory: {
        blockHeight: () => 500,
        isCrowdedOut: () => world.isCrowdedOut,
        mustRejectHtlc: (_index, _htlc, { purpose }) =>
          world.unwelcome === (purpose === 'forward' ? 'forward' : 'payment'),
        byShortChannelId: () => (world.hasChannel ? {} : undefined),
        channelUpdate: () => filled(0, 0),
      },
    }),
  );
  const receive = async (htlc: Fake, untilMs = 0) => {
    receiver.receive(1, htlc);
    turn.commit();
    await clock.run({ untilMs });
    return done;
  };
  return { receiver, clock, turn, world, done, receive };
}

describe('a received HTLC', () => {
  const unknown = 'incorrect_or_unknown_payment_details';
  it.each<Fake[]>([
    [{}, ['invoice'], ['forward']],
    ...['circuits', 'invoices', 'maskedFailures', 'interceptor'].map((knownTo) => [{ knownTo }, [], []]),
    [{ isNew: false }, ['temporary_node_failure'], ['temporary_node_failure']],
    [{ unwelcome: 'payment' }, ['temporary_node_failure'], ['forward']],
    [{ unwelcome: 'forward' }, ['invoice'], ['temporary_channel_failure']],
    [{ unwelcome: 'forward', hasChannel: false }, ['invoice'], ['unknown_next_peer']],
    [{ unwelcome: 'forward', hasChannel: false, isReserved: true }, ['invoice'], ['temporary_channel_failure']],
    [{ admits: false }, ['invoice'], ['temporary_channel_failure']],
    [{ isPayable: false }, [unknown], [unknown]],
    [{ isKept: true }, [unknown], ['temporary_channel_failure']],
    [{ isCrowdedOut: true }, [], ['forward']],
    [{ isCrowdedOut: true, hasHook: true }, [], []],
    [{ purpose: 'spontaneous' }, ['invoice'], ['forward']],
    [{ refusesSpontaneous: true }, ['invoice'], ['forward']],
    [{ refusesSpontaneous: true, purpose: 'spontaneous' }, [unknown], ['forward']],
  ])('is taken once or failed, as a payment and as a forward: %j', async (world, asPayment, asForward) => {
    expect([await setUp(world).receive(payment), await setUp(world).receive(forward)]).toEqual([asPayment, asForward]);
  });

  it('waits for the fee reserve with doubling delays, and is decided after the last', async () => {
    expect(await setUp({ isCrowdedOut: true }).receive(payment, 60_000)).toEqual(['invoice at 15750']);
    const { receive, world, clock, done } = setUp({ isCrowdedOut: true });
    await receive(payment, 250);
    world.isCrowdedOut = false;
    await receive(payment, 750);
    expect([done, clock.pending]).toEqual([['invoice at 750'], 0]);
  });

  it('waits only once if its channel reports it twice in a turn', async () => {
    const { receiver, receive, clock } = setUp({ isCrowdedOut: true });
    receiver.receive(1, payment);
    await receive(payment);
    expect(clock.pending).toBe(1);
  });

  it.each(['ended', 'stop'] as const)('is not taken after its wait was cut short by `%s`', async (how) => {
    const { receiver, receive, world, clock, done } = setUp({ isCrowdedOut: true });
    await receive(payment);
    world.isCrowdedOut = false;
    receiver[how](location);
    await clock.run({ untilMs: 250 });
    expect([done, clock.pending]).toEqual([[], 0]);
  });

  it('waits for the check of a just-in-time channel, and never after a discarded turn', async () => {
    expect(await setUp({ check: Promise.resolve() }).receive(forward)).toEqual(['forward']);
    expect(await setUp({ check: new Promise(() => {}) }).receive(forward, 60_000)).toEqual([]);
    const { receiver, done } = setUp({ check: Promise.resolve() });
    receiver.receive(1, forward);
    await settled();
    expect(done).toEqual([]);
  });

  it('is tried again if the turn after its wait is discarded', async () => {
    expect(await setUp({ check: Promise.resolve(), discards: 1 }).receive(forward)).toEqual(['forward']);
  });
});

describe('the failure of an introduction node', () => {
  it('comes once, after a random part of a second, and again if its turn is discarded', () => {
    const [clock, turn, fail] = [new VirtualClock(), fakeTurn(), vi.fn()];
    const masked = new MaskedFailures(
      fake({ clock, currentTurn: turn, upstream: { fail }, randomBytes: () => [128, 200], later: (work) => work() }),
    );
    masked.fail(location, filled(1), filled(2));
    expect([masked.has(location), clock.pending]).toEqual([false, 0]);
    turn.commit();
    clock.advance(100);
    masked.fail(location, filled(1), filled(2));
    turn.commit();
    expect([masked.has(location), clock.nextDueMs]).toEqual([true, 503]);
    clock.advance(403);
    turn.discard();
    masked.reset();
    clock.advance(0);
    turn.commit();
    expect([masked.has(location), fail.mock.calls.map((call) => call[2].type)]).toEqual([
      false,
      ['invalid_onion_blinding', 'invalid_onion_blinding'],
    ]);
    masked.fail(location, filled(1), filled(2));
    turn.commit();
    masked.stop();
    expect(clock.pending).toBe(0);
  });
});

describe('a node that jams in a test mesh', () => {
  const htlc = (id: number, high = 0, low = 0) =>
    fake({ id: BigInt(id), amountMsat: 1_000n, cltvExpiry: 600, paymentHash: [high, low] });

  function keeping(terms: Fake, ids = [0]) {
    const [clock, turn, fail] = [new VirtualClock(1_000), fakeTurn(), vi.fn()];
    const interceptor = new HtlcInterceptor(
      fake({ clock, currentTurn: turn, directory: { blockHeight: () => 500 }, later: (work) => work() }),
    );
    interceptor.set({ share: 1, ...terms });
    for (const id of ids) interceptor.keep(1, htlc(id), fail);
    turn.commit();
    return { interceptor, clock, turn, fail };
  }

  it('keeps its share of payment hashes', () => {
    const { interceptor } = keeping({ share: 0.5 + 1 / 65_536 });
    expect([interceptor.wants(htlc(0, 128, 0)), interceptor.wants(htlc(0, 128, 1))]).toEqual([true, false]);
  });

  it.each<Fake[]>([
    [{}, 594],
    [{ untilBlocks: 10 }, 510],
    [{ untilBlocks: 200, pastExpiry: true }, 700],
  ])('with the terms %j fails an HTLC once, at block %i', (terms, height) => {
    const { interceptor, fail, turn } = keeping(terms);
    interceptor.blockHeight(height - 1);
    expect([fail.mock.calls.length, interceptor.has(location), interceptor.has({ ...location, id: 1n })]).toEqual([
      0,
      true,
      false,
    ]);
    interceptor.blockHeight(height);
    interceptor.blockHeight(height);
    turn.commit();
    expect([fail.mock.calls.length, interceptor.has(location)]).toEqual([1, false]);
  });

  it('fails it after its seconds, and again if that turn is discarded', () => {
    const { interceptor, fail, turn, clock } = keeping({ seconds: 5 });
    expect(clock.nextDueMs).toBe(6_000);
    clock.advance(5_000);
    turn.discard();
    interceptor.reset();
    clock.advance(0);
    expect(fail).toHaveBeenCalledTimes(2);
  });

  it('applies new terms to the HTLCs that it keeps, and forgets those that have ended', () => {
    const { interceptor, fail, turn, clock } = keeping({ seconds: 5 }, [0, 1, 2]);
    interceptor.ended(location);
    turn.commit();
    expect([clock.pending, interceptor.set({ share: 1 }), clock.pending]).toEqual([
      2,
      { numHtlcs: 2, amountMsat: 2_000n },
      0,
    ]);
    interceptor.set({ share: 0 });
    expect(fail).toHaveBeenCalledTimes(2);
  });
});
