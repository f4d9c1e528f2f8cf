import { createHash } from 'node:crypto';

/** The handlers of the app work for so many microseconds of processor time, beside the one that does nothing. */
export const WORK_MICROS = [200, 500, 1_000] as const;

const SAMPLE_BYTES = 1_000_000;
const SAMPLES = 30;

const digestOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

/** Returns a function that hashes as many bytes as this processor can in the given time. */
export function workOf(micros: number): () => string {
  const sample = new Uint8Array(SAMPLE_BYTES).fill(1);
  const before = process.cpuUsage();
  for (let count = 0; count < SAMPLES; count++) digestOf(sample);
  const { user, system } = process.cpuUsage(before);
  const bytes = new Uint8Array(Math.round((micros * SAMPLE_BYTES * SAMPLES) / (user + system))).fill(1);
  return () => digestOf(bytes);
}
