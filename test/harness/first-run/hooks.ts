/** RUNNEL_FIRST_RUN: the histories of chains are recorded for a bitcoind, and the second run repeats no test of the first. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect } from 'vitest';
import { startRecording, stopRecording } from '../chain/histories.ts';
import { saveRecorded, testsThatRan } from './first-run.ts';

const replayed = readFileSync(join(import.meta.dirname, 'replayed-folders.txt'), 'utf8')
  .trim()
  .split('\n');
const done = testsThatRan(expect.getState().testPath ?? '');

beforeEach(({ task, skip }) => {
  skip(done.has(task.fullTestName), 'it ran in the first run');
  if (replayed.some((folder) => task.file.name.startsWith(`${folder}/`))) startRecording();
});

afterEach(({ task }) => {
  const histories = stopRecording();
  if (histories.length > 0) saveRecorded(task.file.name, task.id, { name: task.fullTestName, histories });
});
