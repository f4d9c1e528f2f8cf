import { describe, expect, it } from 'vitest';
import { paymentMachine } from '../../../../machines/payment/payment.machine.ts';
import { stepOnce } from '../../../../machines/payment/stepping.ts';
import { fake, type Fake } from '../../../harness/fakes.ts';

const failure = { code: 'temporary_channel_failure', message: 'full' };
const partOf = (number: number, rest: object = {}) => ({ number, route: { amountMsat: 500n }, htlc: {}, ...rest });
const [first, second] = [partOf(0), partOf(1)];
const failed = { type: 'partFailed', part: 0, failure, mayRetry: true, isUnknownToPayee: false, nowMs: 99 };
const step = (state: string, parts: object[], event: object, data: object = {}): Fake =>
  stepOnce(
    paymentMachine,
    state,
    { purpose: 'payment', amountMsat: 1_000n, maxAttempts: 3, deadlineMs: 100, parts, ...data },
    fake(event),
  );
const search = [{ type: 'findRoutes', isFirst: false }];

describe('a part that fails', () => {
  it.each([
    ['routing', second, 'routing', []],
    ['queued', second, 'routing', search],
    ['waiting', second, 'routing', search],
    ['sending', second, 'routing', search],
    ['sending', partOf(1, { htlc: undefined }), 'sending', []],
  ])('is noted and sent again by the next search: %s (%#)', (state, other, to, effects) => {
    expect(step(state, [first, other], failed)).toMatchObject({
      state: to,
      effects,
      data: { parts: [{ outcome: { kind: 'failed', failure } }, other] },
    });
  });

  it.each([
    [[first], 'failed'],
    [[first, second], 'failing'],
  ])('for good gives the payment its reason (%#)', (parts, state) => {
    const after = step('waiting', parts, { ...failed, mayRetry: false });
    expect([after.state, after.data.failure, after.data.parts[0].outcome]).toEqual([
      state,
      failure,
      { kind: 'failed', failure },
    ]);
  });

  it("answers a probe only if it is the probe's last", () => {
    const answer = { ...failed, mayRetry: false, isUnknownToPayee: true };
    const states = [[first], [first, second]].map(
      (parts) => step('waiting', parts, answer, { purpose: 'probe' }).state,
    );
    expect(states).toEqual(['probed', 'failing']);
  });

  it('is named when no further route is found', () => {
    const parts = [partOf(0, { outcome: { kind: 'failed', failure } }), second];
    const messageOf = (some: object[]) =>
      step('routing', some, { type: 'noRoute', failure: { message: 'No route' } }).data.failure.message;
    expect([messageOf(parts), messageOf([])]).toEqual(['No route (last failure: full)', 'No route']);
  });
});

describe('a payment', () => {
  it('searches for the first time only before it has waited or tried', () => {
    const isFirst = (state: string, parts: object[]) => step(state, parts, { type: 'search' }).effects[0].isFirst;
    expect([isFirst('routing', []), isFirst('routing', [first]), isFirst('queued', [])]).toEqual([true, false, false]);
  });

  it('searches again after the last offer if a part has failed meanwhile', () => {
    const parts = [partOf(0, { htlc: undefined }), partOf(1, { outcome: { kind: 'failed', failure } })];
    const htlc = { channelIndex: 1, id: 2n };
    expect(step('sending', parts, { type: 'htlcOffered', part: 0, htlc })).toMatchObject({
      state: 'routing',
      effects: search,
      data: { parts: [{ htlc }, {}] },
    });
  });

  it.each([
    ['routing', { type: 'noRoute', failure, mayWait: true }],
    ['queued', { type: 'giveUp' }],
  ])('that finds no way on fails only after its parts in flight: %s, %j', (state, event) => {
    expect(step(state, [first], event)).toMatchObject({ state: 'failing', effects: [] });
  });

  it('waits for a full channel although a part is in flight', () => {
    const channel = { shortChannelId: 1n, slot: 'output' };
    expect(step('routing', [first], { type: 'channelFull', ...channel })).toMatchObject({
      state: 'queued',
      effects: [{ type: 'awaitChannel', ...channel }],
    });
  });
});
