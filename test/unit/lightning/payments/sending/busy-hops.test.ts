import { describe, expect, it, vi } from 'vitest';
import { Tasks } from '../../../../../src/common/runtime/tasks.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { BusyHops } from '../../../../../src/lightning/payments/sending/busy-hops.ts';
import { fake, type Fake } from '../../../../harness/fakes.ts';

const hopsOf = (names: string) => [...names].map((nodeId, at) => ({ nodeId, shortChannelId: BigInt(at + 1) }));
const failure = (hopIndex: number, type = 'temporary_channel_failure') =>
  fake({ type: 'failed', hopIndex, failure: { type } });
const exclusion = { channels: [2n] };

function setUp(run?: (work: () => void) => void) {
  const clock = new VirtualClock(100_000);
  const busy = new BusyHops(clock, new Tasks(clock, run));
  let count = 0;
  /** Sends a new payment in one part, by default from our peer `a` to `b`. */
  const send = (amountMsat = 1_000n, route = {}, more = {}) => {
    const actor = { data: { amountMsat, deadlineMs: 160_000 } };
    const payment = { key: `p${++count}`, createdAtMs: count, actor, search: { request: { blockHeight: 0 } }, ...more };
    return again(fake({ payment, part: { number: -1, route: { hops: hopsOf('ab'), amountMsat, ...route } } }));
  };
  const again = ({ payment, part }: Fake) => {
    const next = fake({ payment, part: { ...part, number: part.number + 1 } });
    busy.sent(payment, next.part);
    return next;
  };
  const refuse = (sent: Fake, outcome = failure(0)) => {
    const hop = busy.ended(sent, outcome);
    if (hop !== undefined) busy.avoid(sent, hop, exclusion);
    return hop;
  };
  const settle = (sent: Fake) => busy.ended(sent, fake({ type: 'settled' }));
  const queue = (sent: Fake) => {
    expect([refuse(sent), busy.wait(sent.payment)]).toEqual(['a/b', true]);
    return sent;
  };
  const due = () => [1, 2, 3, 4].flatMap(() => busy.takeNext()?.key ?? []);
  return { clock, busy, send, again, refuse, settle, queue, due };
}

it('wakes the sender while a single payment waits', () => {
  const woken = vi.fn((work) => work());
  const { clock, send, queue } = setUp(woken);
  send();
  queue(send());
  clock.advance(250);
  clock.advance(250);
  expect(woken).toHaveBeenCalledTimes(2);
});

describe('temporary_channel_failure means a lack of slots', () => {
  it.each<Fake[]>([
    [[], undefined],
    [[99n], undefined],
    [[60n, 40n], 'a/b'],
    [[1n, 1n, 1n, 1n], undefined],
    [[1n, 1n, 1n, 1n, 1n], 'a/b'],
  ])('beside five other HTLCs or a tenth of the amount, whichever came first (%#)', (amounts, hop) => {
    const [before, after] = [setUp(), setUp()];
    const first = after.send();
    for (const amountMsat of amounts) for (const { send } of [before, after]) send(amountMsat);
    expect([before.refuse(before.send()), after.refuse(first)]).toEqual([hop, hop]);
  });

  it("never beside the payment's own parts", () => {
    const { send, again, refuse, settle } = setUp();
    const first = send();
    const second = again(first);
    const third = again(second);
    settle(first);
    expect([refuse(second), refuse(third)]).toEqual([undefined, undefined]);
  });

  it.each<Fake[]>([
    [failure(0), 'a/b'],
    [failure(1), 'b/c'],
    [failure(2), undefined],
    [failure(0, 'fee_insufficient'), undefined],
    [{ type: 'unreadable' }, undefined],
  ])('only at the hop that has sent it (%#)', (outcome, hop) => {
    const { send, refuse } = setUp();
    send(1_000n, { hops: hopsOf('abc') });
    expect(refuse(send(1_000n, { hops: hopsOf('abc') }), outcome)).toBe(hop);
  });

  it.each<Fake[]>([
    ['settled', { type: 'settled' }, 'a/b'],
    ['failed further on', failure(1), 'a/b'],
    ['was never sent', undefined, undefined],
  ])('if the HTLC before it has passed meanwhile: it %s', (_, outcome, hop) => {
    const { send, refuse, busy } = setUp();
    const [other, own] = [send(), send()];
    busy.ended(other, outcome);
    expect(refuse(own)).toBe(hop);
  });

  it.each<Fake[]>([
    [true, 1_999, 'a/b'],
    [true, 2_000, undefined],
    [false, 0, undefined],
  ])('for two seconds after the last HTLC, at a hop that was full (%s, after %i ms)', (wasFull, delayMs, hop) => {
    const { send, refuse, settle, clock } = setUp();
    const other = send();
    if (wasFull) refuse(send());
    settle(other);
    clock.advance(delayMs);
    expect(refuse(send())).toBe(hop);
  });

  it('at most 32 times for one payment', () => {
    const { send, again, refuse } = setUp();
    send();
    const first = send();
    const hops = Array.from({ length: 33 }, (_, at) => refuse(at === 0 ? first : again(first)));
    expect(hops).toEqual([...Array(32).fill('a/b'), undefined]);
  });

  it('until all HTLCs before the first refusal are refused too, and then the hop stays excluded', () => {
    const { send, refuse, queue, busy, due } = setUp();
    const [first, second, third] = [send(), send(), send()];
    queue(first);
    send();
    expect([refuse(second), busy.exclusionsOf(first.payment), due()]).toEqual(['a/b', [exclusion], []]);
    expect([refuse(third), busy.exclusionsOf(first.payment), due()]).toEqual([undefined, [], ['p1']]);
    expect(first.payment.search.request.exclude.channels).toEqual([2n]);
  });

  it.each<Fake[]>([
    [2, 'lni1', 'b/blinded/payee'],
    [2, 'lnbc', 'b/blinded/'],
    [0, 'lni1', undefined],
  ])('for any failure in a blinded path that hides a node (%i hidden, %s)', (hiddenHops, invoice, hop) => {
    const { send, refuse, busy } = setUp();
    const blinded = (hops = 'ab') =>
      send(1_000n, { hops: hopsOf(hops), blindedPath: { hiddenHops, index: 1 } }, { invoice, payee: 'payee' });
    blinded();
    const own = blinded();
    expect(refuse(own, failure(1, 'invalid_onion_blinding'))).toBe(hop);
    expect(busy.avoidedIn(own.payment, own.part.route)).toEqual(hop ? [{ shortChannelId: -2n, direction: 0 }] : []);
    expect(refuse(blinded('b'), fake({ type: 'failed_blinded' }))).toBe(hop);
  });
});

describe('a payment that waits for a busy hop', () => {
  it('gets the slot that an HTLC frees, the oldest first, and may then use the hop', () => {
    const { send, queue, settle, due, busy } = setUp();
    const [holder] = [send(), send()];
    const [older, younger] = [send(), send()];
    queue(younger);
    queue(older);
    expect(due()).toEqual([]);
    settle(holder);
    expect([due(), busy.exclusionsOf(older.payment), busy.hasWaiting]).toEqual([['p3'], [], true]);
  });

  it('goes together with a second one if the hop refused nothing while that HTLC was in flight', () => {
    const { send, queue, settle, due } = setUp();
    send();
    for (let count = 0; count < 3; count++) queue(send());
    settle(send());
    expect(due()).toEqual(['p2', 'p3']);
  });

  it('gets no slot that was freed for another one which has stopped waiting', () => {
    const { send, queue, settle, due, busy } = setUp();
    const [holder] = [send(), send()];
    const gone = queue(send());
    settle(holder);
    busy.stopWaiting(gone.payment);
    queue(send());
    expect(due()).toEqual([]);
  });

  it('tries again 250 ms after the refusal if no other HTLC is left there', () => {
    const { send, queue, due, busy, clock } = setUp();
    const holder = send();
    queue(send());
    busy.ended(holder);
    clock.advance(249);
    expect(due()).toEqual([]);
    clock.advance(1);
    expect(due()).toEqual(['p2']);
  });

  it('avoids parallel channels for five seconds, unless it is larger than the others, and gives up at its deadline', () => {
    const { send, queue, refuse, due, busy, clock } = setUp();
    const avoided = ({ payment, part }: Fake) => busy.avoidedIn(payment, part.route);
    send(400n);
    send(600n);
    const [own, larger] = [queue(send()), send(1_001n)];
    refuse(larger);
    clock.advance(4_999);
    expect([due(), avoided(own), avoided(larger)]).toEqual([[], [{ shortChannelId: 2n, direction: 0 }], []]);
    clock.advance(1);
    expect([due(), avoided(own)]).toEqual([['p3'], []]);
    busy.wait(own.payment);
    clock.advance(54_999);
    expect(due()).toEqual([]);
    clock.advance(1);
    expect(due()).toEqual(['p3']);
  });

  it('keeps one timer going, only while any payment waits', () => {
    const { send, queue, busy, clock } = setUp();
    send();
    const [first, second] = [queue(send()), queue(send())];
    busy.stopWaiting(first.payment);
    clock.advance(600);
    expect([clock.pending, clock.nextDueMs]).toEqual([1, 100_750]);
    busy.stopWaiting(second.payment);
    expect([clock.pending, busy.hasWaiting]).toEqual([0, false]);
    queue(send());
    busy.clear();
    expect([clock.pending, busy.hasWaiting, busy.ended(send(), failure(0))]).toEqual([0, false, undefined]);
  });

  it('is one of at most 5,000', () => {
    const { busy } = setUp();
    expect(Array.from({ length: 5_001 }, () => busy.wait(fake({}))).indexOf(false)).toBe(5_000);
  });
});
