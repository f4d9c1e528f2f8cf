/**
 * RUNNEL_CHAIN=bitcoind, for tests whose nodes run in this process. They need virtual time and a chain that answers
 * within the call, which a bitcoind does not give; so they keep the embedded chain, and once a test is over, a bitcoind
 * of its own is led through the same history. (Tests with processes of their own run on a bitcoind altogether.)
 */
import { afterEach, beforeEach } from 'vitest';
import { startRecording, stopRecording } from './histories.ts';
import { replay } from './replay.ts';

beforeEach(startRecording);

afterEach(async () => {
  const differences: string[] = [];
  for (const history of stopRecording()) {
    const difference = await replay(history);
    if (difference !== undefined) differences.push(difference);
  }
  if (differences.length > 0) throw new Error(`bitcoind sees it differently:\n${differences.join('\n')}`);
});
