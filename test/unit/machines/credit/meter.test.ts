import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  authorize,
  emptyMeter,
  freeMsatOf,
  MeterError,
  release,
  reserve,
  settle,
  type Meter,
} from '../../../../machines/credit/meter.ts';

const paid = (amountMsat: bigint): Meter => authorize(emptyMeter, amountMsat);

describe('a meter', () => {
  it('reserves all that is authorized, and not a millisatoshi more', () => {
    const meter = reserve(paid(1_000n), 999n);
    expect(meter && reserve(meter, 2n)).toBeUndefined();
    expect(meter && reserve(meter, 1n)).toEqual({ authorizedMsat: 1_000n, spentMsat: 0n, reservedMsat: 1_000n });
  });

  it('takes the true amount and frees the rest', () => {
    const reserved = reserve(paid(1_000n), 600n);
    expect(reserved && settle(reserved, 600n, 250n)).toEqual({
      authorizedMsat: 1_000n,
      spentMsat: 250n,
      reservedMsat: 0n,
    });
    expect(reserved && release(reserved, 600n)).toEqual(paid(1_000n));
  });

  it('refuses to take more than was reserved', () => {
    const reserved = reserve(paid(1_000n), 600n)!;
    expect(() => settle(reserved, 600n, 601n)).toThrow(MeterError);
    expect(() => settle(reserved, 601n, 1n)).toThrow(MeterError);
    expect(() => settle(reserved, 600n, -1n)).toThrow(MeterError);
    expect(() => reserve(reserved, -1n)).toThrow(MeterError);
  });

  it('does not lower what is authorized when an older total arrives late', () => {
    expect(authorize(paid(1_000n), 400n)).toEqual(paid(1_000n));
  });

  it('never spends and reserves more than is authorized, whatever happens in whatever order', async () => {
    const amount = fc.bigInt({ min: 0n, max: 5_000n });
    const steps = fc.array(
      fc.oneof(
        fc.record({ kind: fc.constant('authorize' as const), amount }),
        fc.record({ kind: fc.constant('reserve' as const), amount }),
        fc.record({ kind: fc.constant('settle' as const), amount }),
        fc.record({ kind: fc.constant('release' as const), amount }),
      ),
      { maxLength: 60 },
    );
    await fc.assert(
      fc.property(steps, (events) => {
        let meter = emptyMeter;
        let charged = 0n;
        const held: bigint[] = [];
        for (const { kind, amount: amountMsat } of events) {
          if (kind === 'authorize') meter = authorize(meter, amountMsat);
          if (kind === 'reserve') {
            const next = reserve(meter, amountMsat);
            expect(next === undefined).toBe(amountMsat > freeMsatOf(meter));
            if (next !== undefined) held.push(amountMsat);
            meter = next ?? meter;
          }
          const reservedMsat = kind === 'settle' || kind === 'release' ? held.shift() : undefined;
          if (reservedMsat === undefined) continue;
          const spentMsat = kind === 'release' || amountMsat > reservedMsat ? 0n : amountMsat;
          meter = settle(meter, reservedMsat, spentMsat);
          charged += spentMsat;
        }
        expect(meter.spentMsat).toBe(charged);
        expect(freeMsatOf(meter)).toBeGreaterThanOrEqual(0n);
        expect(meter.reservedMsat).toBe(held.reduce((sum, each) => sum + each, 0n));
      }),
    );
  });
});
