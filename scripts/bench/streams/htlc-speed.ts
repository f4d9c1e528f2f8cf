import { perSecond, SMALL } from '../payments/load.ts';
import { withLine } from '../payments/start-line.ts';

const LOAD = { ...SMALL, atOnce: 64, isKeysend: true };

/** Returns how many payments of 1 sat one channel between two nodes carries a second, in each of several rounds. */
export function htlcsASecond(rounds: number, seconds: number): Promise<readonly number[]> {
  return withLine(1, async (line) => {
    await line.warmUp(LOAD);
    const speeds: number[] = [];
    for (let round = 0; round < rounds; round++) speeds.push(perSecond(await line.run(LOAD, { seconds })));
    return speeds;
  });
}
