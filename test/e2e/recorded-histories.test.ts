/** `./scripts/test --rest` leads a bitcoind through what the tests of the first run have done to the embedded chain. */
import { describe, expect, it } from 'vitest';
import { replay } from '../harness/chain/replay.ts';
import { isFirstRunOver, recordedFiles, recordedTests } from '../harness/first-run/first-run.ts';

/** Each history has a bitcoind of its own, and much of its time is spent waiting for that to start. */
const AT_ONCE = 4;

describe.runIf(isFirstRunOver)('a bitcoind', { timeout: 1_800_000 }, () => {
  it('has histories to replay', () => expect(recordedFiles()).not.toEqual([]));

  it.each(recordedFiles())('agrees with the embedded chain in %s', async (file) => {
    const tests = recordedTests(file);
    const differences: string[] = [];
    async function replayNextTests(): Promise<void> {
      for (const { name, histories } of tests) {
        for (const history of histories) {
          const difference = await replay(history);
          if (difference !== undefined) differences.push(`${name}: ${difference}`);
        }
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, replayNextTests));
    expect(differences).toEqual([]);
  });
});
