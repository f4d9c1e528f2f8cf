import { describe, expect, it } from 'vitest';
import { feerateProblem, minPerVbyte, parseFeerate } from '../../../src/common/feerates.ts';

describe('a feerate that somebody types', () => {
  it.each([
    ['2500', 2_500],
    [' 2500 ', 2_500],
    ['10sat/vb', 2_500],
    ['10 sat/vB', 2_500],
    ['10 SATS/VBYTE', 2_500],
    ['10 sat per vbyte', 2_500],
    ['10sat/b', 2_500],
    ['2.5sat/vB', 625],
    ['1.013sat/vB', 254],
    ['2500sat/kw', 2_500],
    ['2500 sat per kw', 2_500],
    ['2500perkw', 2_500],
    ['10000sat/kvB', 2_500],
    ['10000perkb', 2_500],
    // The least that nodes relay: 250 by arithmetic.
    ['1sat/vB', 253],
    ['0.9sat/vB', 225],
    ['250', 250],
  ])('%s is %i sat per 1,000 weight units', (text, feeratePerKw) => expect(parseFeerate(text)).toBe(feeratePerKw));

  it.each(['', 'fast', '2.5', '-5', '10 btc', '1e3', '1,5sat/vB', 'sat/vB', '10sat', '10sat/vB/s'])(
    'is refused: %j',
    (text) => expect(parseFeerate(text)).toBeUndefined(),
  );

  it('is refused out of bounds, with the unit and the bounds', () => {
    expect([253, 2_500_000].map(feerateProblem)).toEqual([undefined, undefined]);
    const bounds = 'expected a feerate from 253 to 2500000 sat/kw (1 to 10000 sat/vB)';
    expect(feerateProblem(252)).toBe(`${bounds}, got 252 sat/kw`);
    expect(feerateProblem(2_500_001)).toBe(`${bounds}, got 2500001 sat/kw`);
  });
});

it('a printed minimum feerate meets that minimum when it is typed, and is less than 0.1 sat/vB above it', () => {
  for (let minPerKw = 253; minPerKw < 3_000; minPerKw++) {
    const excess = parseFeerate(minPerVbyte(minPerKw))! - minPerKw;
    expect(excess).toBeGreaterThanOrEqual(0);
    expect(excess).toBeLessThan(25);
  }
});
