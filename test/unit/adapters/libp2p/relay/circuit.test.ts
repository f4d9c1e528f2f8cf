import { expect, it } from 'vitest';
import { Pace } from '../../../../../src/adapters/libp2p/relay/circuit.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';

const [BYTES_PER_SECOND, CIRCUITS, SECONDS] = [1_000_000, 32, 600];

it('holds a flood to the limit of bytes, and does not make a small message wait for it', () => {
  const clock = new VirtualClock();
  const pace = new Pace(clock, BYTES_PER_SECOND, () => CIRCUITS);
  let passed = 0;
  const flood = (): void => {
    passed += 250_000;
    clock.setTimer(pace.spend(250_000), flood);
  };
  for (let sender = 0; sender < 2 * (CIRCUITS - 1); sender++) flood();
  expect(pace.spend(1_500)).toBeLessThan(100);
  expect(pace.spend(0)).toBeGreaterThan(10_000);
  clock.advance(SECONDS * 1_000);
  expect(passed / SECONDS / BYTES_PER_SECOND).toBeCloseTo(1, 1);
});
