import { describe, expect, it, vi } from 'vitest';
import { DEFAULT_PEER_SHARES } from '../../../../../machines/forwarding/peer-share.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { HeldForwards } from '../../../../../src/lightning/payments/forwarding/held-forwards.ts';
import { Lanes, type LaneForward } from '../../../../../src/lightning/payments/forwarding/lanes.ts';
import { fake, filled, type Fake } from '../../../../harness/fakes.ts';

describe("a peer's forwards over one channel", () => {
  /** The channel has 4 slots, and 2 of them for HTLCs from 1,000 msat on. */
  function lanesOf(free = 4) {
    const [clock, published] = [new VirtualClock(), [] as string[]];
    const lanes = new Lanes<LaneForward>({
      peerShares: { ...DEFAULT_PEER_SHARES, heldSeconds: 10 },
      directory: {
        slots: (_index, kind) => ({ total: kind === 'any' ? 4 : 2, free }),
        slotKind: (_index, amountMsat) => (amountMsat < 1_000n ? 'any' : 'output'),
        freeMsat: () => 1_000_000n,
      },
      clock,
      publish: ({ type }) => void published.push(type),
    });
    const lane = lanes.of('peer', 1, 1n);
    const add = (amountMsat: bigint, place: 'passing' | 'waiting' = 'passing', to = lane) => {
      const forward = { createdAtMs: clock.now(), amountMsat };
      lanes.move(to, forward, undefined, place);
      return forward;
    };
    return { lanes, lane, clock, published, add };
  }

  it('count as held from the set age until they end', () => {
    const { lanes, lane, clock, add } = lanesOf();
    const old = add(100n);
    clock.advance(1);
    const [young, waiting] = [add(20n), add(3n, 'waiting')];
    clock.advance(9_998);
    expect(lanes.counts).toEqual({ waiting: 1, heldCount: 0, heldMsat: 0n, refused: { slots: 0, liquidity: 0 } });
    clock.advance(1);
    expect([lanes.counts, lane.count, lane.amountMsat]).toMatchObject([{ heldCount: 1, heldMsat: 100n }, 2, 120n]);
    lanes.move(lane, young, 'passing', undefined);
    expect([lane.count, lane.amountMsat, lane.heldMsat]).toEqual([1, 100n, 100n]);
    lanes.move(lane, old, 'passing', undefined);
    lanes.move(lane, waiting, 'waiting', 'passing');
    expect([lanes.counts, lane.count, lane.amountMsat]).toMatchObject([
      { waiting: 0, heldCount: 0, heldMsat: 0n },
      1,
      3n,
    ]);
  });

  it('are a jam from a refusal until none of them is held or waits', () => {
    const { lanes, lane, clock, published, add } = lanesOf();
    lanes.eased(lane);
    const [held, waiting] = [add(1n), add(1n, 'waiting')];
    lanes.refused(lane, 'slots');
    lanes.eased(lane);
    lanes.move(lane, waiting, 'waiting', undefined);
    clock.advance(10_000);
    lanes.eased(lane);
    expect([published, lanes.counts.refused]).toEqual([['jam'], { slots: 1, liquidity: 0 }]);
    lanes.move(lane, held, 'passing', undefined);
    lanes.eased(lane);
    lanes.eased(lane);
    expect(published).toEqual(['jam', 'jamOver']);
  });

  it("get less room beside other peers' forwards, and all of it again when those are gone", () => {
    const { lanes, add } = lanesOf();
    const passes = () => {
      const lane = lanes.of('peer', 1, 1n);
      const added: LaneForward[] = [];
      while (added.length < 9 && lanes.admission(lane, { createdAtMs: 0, amountMsat: 1n }) === 'pass')
        added.push(add(1n, 'passing', lane));
      for (const forward of added) lanes.move(lane, forward, 'passing', undefined);
      return added.length;
    };
    const alone = passes();
    for (const channelIndex of [2, 2, 2]) add(1n, 'passing', lanes.of('other', channelIndex, 1n));
    expect(passes()).toBe(alone);
    for (const channelIndex of [1, 1, 1]) add(1n, 'passing', lanes.of('other', channelIndex, 1n));
    expect(passes()).toBeLessThan(alone);
    lanes.clear();
    expect([passes(), lanes.of('other', 1, 1n).count]).toEqual([alone, 0]);
  });

  it('have one share for HTLCs with an output, and another for dust', () => {
    const { lanes, lane, add } = lanesOf();
    const outputs = lanes.of('peer', 1, 1_000n);
    add(1_000n, 'passing', outputs);
    const next = { createdAtMs: 0, amountMsat: 1n };
    expect([lanes.admission(outputs, next), lanes.admission(lane, next), lane.count]).toEqual(['wait', 'pass', 0]);
  });

  it('await a slot once the free ones are asked for', () => {
    const { lanes, lane } = lanesOf(2);
    expect([1, 2].map((numAsked) => lanes.awaitsSlot(lane, numAsked))).toEqual([false, true]);
  });

  it('await no slot if held forwards of any peers have them all', () => {
    const { lanes, clock, add } = lanesOf(0);
    const awaits = () => lanes.awaitsSlot(lanes.of('third', 1, 1_000n), 0);
    for (const peer of ['peer', 'other']) {
      add(1_000n, 'passing', lanes.of(peer, 1, 1_000n));
      clock.advance(9_999);
    }
    expect(awaits()).toBe(true);
    clock.advance(1);
    expect(awaits()).toBe(false);
  });
});

describe('a forward that waits for a just-in-time channel (bLIP 52)', () => {
  function holding({ admission = 'pass', isUnpaid = false, becomes = 'offering' } = {}) {
    const [clock, events] = [new VirtualClock(), [] as Fake[]];
    const send = (to: Fake, event: Fake) => {
      events.push(event);
      to.actor.state = becomes;
    };
    const held = new HeldForwards(
      fake({ clock, later: (work: () => void) => work(), directory: { blockHeight: () => 500 } }),
      fake({ laneOf: () => 'lane', admission: () => admission }),
      send,
      () => true,
    );
    const holder = {
      isReserved: (id: bigint) => id === 5n,
      isUnpaid: () => isUnpaid,
      partHeld: vi.fn(),
      partEnded: vi.fn(),
    };
    held.holder = holder;
    const request = { channelIndex: 1, next: { amountMsat: 900n, onion: filled(1) } };
    const circuit = fake({
      key: 'a',
      createdAtMs: 0,
      request,
      actor: { state: 'held', data: { outgoing: { channelIndex: 2 } } },
    });
    held.moved(circuit, undefined);
    const release = (key = 'a') => held.release(key, { channelIndex: 2, cltvExpiryDelta: 34, extraFeeMsat: 7n });
    return { held, holder, clock, events, circuit, release };
  }

  it.each(['moved', 'clear'] as const)('is forgotten with its timer by %s', (how) => {
    const { held, circuit, clock, events, release } = holding();
    expect(held.parts()).toMatchObject([{ key: 'a' }]);
    circuit.actor.state = 'failing';
    held[how](circuit, 'held');
    held.fail('a');
    release();
    expect([held.size, clock.pending, events]).toEqual([0, 0, []]);
  });

  it.each([
    ['wait', true, 'pass'],
    ['wait', false, 'slots'],
    ['liquidity', false, 'liquidity'],
  ])('is released without a routing fee and never queued (%s, unpaid channel: %s)', (given, isUnpaid, admission) => {
    const { release, events, holder } = holding({ admission: given, isUnpaid });
    release();
    const policy = { feeBaseMsat: 0, feeProportionalMillionths: 0, htlcMinimumMsat: 0n, htlcMaximumMsat: 900n };
    expect(events).toMatchObject([
      { type: 'forward', admission, extraFeeMsat: 7n, channel: { policy, isDisabled: false } },
    ]);
    expect(holder.partEnded).not.toHaveBeenCalled();
  });

  it('has ended unpaid if its release fails', () => {
    const { release, holder } = holding({ becomes: 'failing' });
    release();
    expect(holder.partEnded.mock.calls).toEqual([[2, false]]);
  });
});
