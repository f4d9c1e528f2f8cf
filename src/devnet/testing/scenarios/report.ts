/** Says what a search has found, for people. */
import type { Failure, Totals } from './search.ts';

const SHOWN_FAULTS = 5;
const SHOWN_LINES = 40;
/** These lines of a story are many, and say little. */
const ROUTINE = / (debug:|sends (ping|pong|init|peer_storage\w*) )/;

export const stepsOption = ({ steps }: Failure): string => steps.map(({ number }) => number).join(',') || 'none';

export function failureText(failure: Failure, replay: string): string {
  const { seed, faults, steps, numPlanned, story } = failure;
  const lines = story.split('\n').filter((line) => !ROUTINE.test(line));
  const indented = (each: readonly string[]): string[] => each.map((line) => `  ${line}`);
  return [
    `The story of seed ${seed} ends with:`,
    ...indented(lines.slice(-SHOWN_LINES).map((line) => line.slice(0, 200))),
    '',
    `Seed ${seed} fails with ${steps.length} of its ${numPlanned} steps:`,
    ...indented(
      steps.map(
        ({ number, atMs, text }) => `${String(number).padStart(3)} ${(atMs / 1_000).toFixed(3).padStart(8)}s  ${text}`,
      ),
    ),
    '',
    'What is wrong:',
    ...indented(faults.slice(0, SHOWN_FAULTS)),
    ...(faults.length > SHOWN_FAULTS ? [`  and ${faults.length - SHOWN_FAULTS} more`] : []),
    '',
    'This plays it again, with the whole story:',
    `  ${replay}`,
  ].join('\n');
}

const counted = (counts: Readonly<Record<string, number>>): string[] =>
  Object.entries(counts).map(([name, count]) => `${name} (${count})`);

/** A single seed draws few kinds of moves, so the others are not named then. */
function effectsLines({ effects, numPassed }: Totals): string[] {
  const all = Object.entries(effects);
  const some = counted(Object.fromEntries(all.filter(([, count]) => count > 0)));
  const none = all.flatMap(([name, count]) => (count === 0 ? name : []));
  return [
    ...(some.length > 0 ? [`Moves that took effect: ${some.join(', ')}`] : []),
    ...(none.length > 0 && numPassed > 1 ? [`Moves without effect: ${none.join(', ')}`] : []),
  ];
}

export function totalsText(totals: Totals, elapsedMs: number): string {
  const { numPassed, numSteps, numPayments, numPaid, simulatedMs } = totals;
  const [skipped, tolerated] = [counted(totals.skipped), counted(totals.tolerated)];
  return [
    `${numPassed} ${numPassed === 1 ? 'seed' : 'seeds'} passed: ${numSteps} steps, ${numPaid} of ${numPayments} payments succeeded`,
    `${Math.round(simulatedMs / 1_000)} s simulated in ${(elapsedMs / 1_000).toFixed(1)} s: ${(simulatedMs / elapsedMs).toFixed(1)} a second`,
    ...effectsLines(totals),
    ...(tolerated.length > 0 ? [`Seeds with a loss within a documented bound: ${tolerated.join(', ')}`] : []),
    ...(skipped.length > 0 ? [`Left out, since only a mesh in one process can do them: ${skipped.join(', ')}`] : []),
  ].join('\n');
}
