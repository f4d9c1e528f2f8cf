/** Shows whether nodes get slower or larger with their age. */
import { alternate } from './alternate.ts';
import { SMALL } from './load.ts';
import { memoryText, progressText, reportBooks, reportRows } from './report.ts';
import { withLine } from './start-line.ts';

const PAYMENTS_PER_REPORT = 25_000;
const ROUNDS = 4;
const ROUND = { seconds: 3 };

export function history(payments: number): Promise<void> {
  return withLine(1, async (old) => {
    for (let made = 0; made < payments;) {
      const step = Math.min(PAYMENTS_PER_REPORT, payments - made);
      const run = await old.run(SMALL, { payments: step });
      made += step;
      console.log(`${made} payments: ${progressText(old, run)}`);
    }
    await withLine(1, async (fresh) => {
      for (const line of [old, fresh]) await line.warmUp(SMALL);
      const comparison = await alternate(
        ROUNDS,
        () => old.run(SMALL, ROUND),
        () => fresh.run(SMALL, ROUND),
      );
      for (const line of [old, fresh]) await reportBooks(line);
      reportRows([{ title: `after ${payments} payments`, otherName: 'a fresh pair', ...comparison }]);
    });
  });
}

export function soak(minutes: number): Promise<void> {
  return withLine(1, async (line) => {
    console.log(`idle: ${memoryText(line)}`);
    for (let minute = 1; minute <= minutes; minute++) {
      console.log(`minute ${minute}: ${progressText(line, await line.run(SMALL, { seconds: 60 }))}`);
    }
    await reportBooks(line);
  });
}
