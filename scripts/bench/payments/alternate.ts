import { joinRuns, type Run } from './line.ts';
import { joinOutcomes, type Outcome } from './load.ts';

export interface Comparison {
  readonly run: Run;
  readonly other: Outcome;
}

/** Measures two things by turns, and changes which goes first, so that a machine that slows down hits both alike. */
export async function alternate(
  rounds: number,
  run: () => Promise<Run>,
  other: () => Promise<Outcome>,
): Promise<Comparison> {
  const runs: Run[] = [];
  const others: Outcome[] = [];
  for (let round = 0; round < rounds; round++) {
    if (round % 2 === 0) others.push(await other());
    runs.push(await run());
    if (round % 2 === 1) others.push(await other());
  }
  return { run: joinRuns(runs), other: joinOutcomes(others) };
}
