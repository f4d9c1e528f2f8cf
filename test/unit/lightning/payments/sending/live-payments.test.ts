import { describe, expect, it } from 'vitest';
import { LivePayments } from '../../../../../src/lightning/payments/sending/live-payments.ts';
import {
  isUnknownToPayee,
  notSent,
  notTaken,
  readPartFailure,
} from '../../../../../src/lightning/payments/sending/part-outcome.ts';
import { fake, filled, type Fake } from '../../../../harness/fakes.ts';

describe('the payments in memory', () => {
  const htlc = { channelIndex: 1, id: 0n };
  const outcome = { kind: 'failed' };
  const paymentOf = (key: string, state: string, ...parts: object[]): Fake => ({
    key,
    actor: { state, data: { parts: parts.map((part, number) => ({ number, ...part })) } },
  });

  it.each([
    ['routing', [], true],
    ['failing', [{ htlc }, {}], true],
    ['failing', [{ htlc }, { outcome }], false],
  ])('wait for an answer while they search or have a part without an HTLC (%#)', (state, parts, isAsking) => {
    const [live, payment] = [new LivePayments(), paymentOf('a', 'routing')];
    live.add(payment);
    live.index(Object.assign(payment, paymentOf('a', state, ...parts)));
    expect(live.asking()).toEqual(isAsking ? [payment] : []);
  });

  it('are found by an HTLC until its own part has ended, although an earlier part had the same id', () => {
    const live = new LivePayments();
    const payment = paymentOf('a', 'routing', { htlc }, { htlc, outcome });
    live.add(payment);
    live.add(paymentOf('b', 'routing', { htlc, outcome }));
    expect(live.byHtlc(htlc)).toMatchObject({ payment: { key: 'a' }, part: { number: 0 } });
    payment.actor.data.parts[0].outcome = outcome;
    live.index(payment);
    expect(live.byHtlc(htlc)).toBeUndefined();
  });

  it('are all forgotten with a discarded turn', () => {
    const live = new LivePayments();
    live.add(paymentOf('a', 'routing', { htlc }));
    live.clear();
    expect([live.size, live.byHtlc(htlc), live.asking()]).toEqual([0, undefined, []]);
  });
});

describe('a failed part', () => {
  const hops = [1, 2].map((number) => ({ nodeId: `node ${number}`, shortChannelId: BigInt(number) }));
  const route = fake({ hops });

  it('blames our own channel if it never left, and is local unless that channel has closed', () => {
    const reports = [
      notSent(route, 'full', 'why'),
      notTaken(route, 'temporary_channel_failure'),
      notTaken(route, 'permanent_channel_failure'),
    ];
    expect(reports.map(({ failure }) => [failure.shortChannelId, failure.isLocal])).toEqual([
      [1n, true],
      [1n, true],
      [1n, undefined],
    ]);
  });

  it.each([
    [1, { index: 1 }, 'failed_blinded', 'blinded path 2, which begins at node 1, says invalid_onion_blinding'],
    [2, { index: 1 }, 'not_sent', 'our peer could not read the onion: invalid_onion_blinding'],
    [1, undefined, 'not_sent', 'our peer could not read the onion: invalid_onion_blinding'],
  ])(
    "that is malformed is a blinded path's failure only if our peer is in it (%#)",
    (length, blindedPath, type, message) => {
      const removal = { kind: 'malformed', failureCode: 0xc018, sha256OfOnion: filled(1) } as const;
      const report = readPartFailure(fake({ hops: hops.slice(0, length), blindedPath }), [], removal, []);
      expect(report).toMatchObject({ outcome: { type }, failure: { message, nodeId: 'node 1' } });
    },
  );

  it('has reached the payee only if that one does not know the payment', () => {
    const unknown = { type: 'incorrect_or_unknown_payment_details' };
    const outcomes = [{}, { hopIndex: 0 }, { type: 'unreadable' }, { failure: { type: 'mpp_timeout' } }];
    const reached = outcomes.map((each) =>
      isUnknownToPayee(fake({ type: 'failed', route, hopIndex: 1, failure: unknown, ...each })),
    );
    expect(reached).toEqual([true, false, false, false]);
  });
});
