import { describe, expect, it } from 'vitest';
import { invoiceMachine } from '../../../../machines/invoice/invoice.machine.ts';
import { isSetLost } from '../../../../machines/invoice/rules.ts';
import { stepOnce } from '../../../../machines/payment/stepping.ts';
import { fake, type Fake } from '../../../harness/fakes.ts';

const partOf = (id: bigint, cltvExpiry = 900) => ({
  channelIndex: 1,
  id,
  amountMsat: 400n,
  amtToForwardMsat: 400n,
  cltvExpiry,
});
const step = (state: string, event: object, data: object = {}): Fake =>
  stepOnce(
    invoiceMachine,
    state,
    { minFinalCltvExpiryDelta: 24, parts: [partOf(0n), partOf(1n, 830)], ...data },
    fake({ blockHeight: 800, nowMs: 5, ...event }),
  );
const arrival = { type: 'partArrived', part: partOf(2n), amtToForwardMsat: 400n, outgoingCltvValue: 900 };

describe('the parts that an invoice holds', () => {
  it.each([
    [[undefined, undefined], false, false],
    [['confirmed', undefined], true, true],
    [['unconfirmed', undefined], false, true],
    [['unconfirmed', undefined], true, false],
    [['unconfirmed', 'unconfirmed'], true, true],
  ] as const)(
    'are lost by one confirmed loss, or by any unless the set is complete: %j, %s',
    (losses, isComplete, isLost) => {
      expect(isSetLost(losses, isComplete)).toBe(isLost);
    },
  );

  it.each([
    ['collecting', arrival, 'open', 3],
    ['collecting', { type: 'blockHeight' }, 'open', 2],
    ['held', { type: 'blockHeight' }, 'cancelled', 2],
    ['held', { type: 'settle' }, 'cancelled', 2],
  ])('are all failed if they are lost, or if one has fewer than 21 blocks left: %s (%#)', (state, event, to, count) => {
    const failed = ({ effects }: Fake) => effects.filter(({ type }: Fake) => type === 'failPart').length;
    for (const why of [{ isLost: true }, { blockHeight: 810 }]) {
      const after = step(state, { ...event, ...why });
      expect([after.state, after.data.parts, failed(after)]).toEqual([to, [], count]);
    }
    expect(failed(step(state, { ...event, isLost: false, blockHeight: 809 }))).toBe(0);
  });

  it('wait 60 seconds for the others', () => {
    const paymentSecret = new Uint8Array(32);
    const first = { ...arrival, payment: { paymentSecret, totalMsat: 401n } };
    expect(step('open', first, { parts: [], paymentSecret }).effects).toEqual([{ type: 'setTimer', atMs: 60_005 }]);
  });

  it.each(['collecting', 'held', 'settling'])('stay when another HTLC ends: %s', (state) => {
    const ended = { type: 'htlcEnded', htlc: { channelIndex: 1, id: 7n }, isPaid: false };
    for (const parts of [[], [partOf(0n)]])
      expect(step(state, ended, { parts })).toMatchObject({
        state,
        data: { parts },
        effects: [{ type: 'unexpected' }],
      });
  });
});
