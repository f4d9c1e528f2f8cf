/** Shows whether nodes get slower or larger with their age. */
import { median } from '../shared/figures.ts';
import { perSecond, SMALL } from './load.ts';
import { figure, memoryText, progressText, reportBooks, reportRounds } from './report.ts';
import { withLine } from './start-line.ts';
import { FULL, takeTurns } from './turns.ts';

const PAYMENTS_PER_REPORT = 25_000;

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
      const entrants = [
        { title: 'the old pair', run: old.run.bind(old) },
        { title: 'a fresh pair', run: fresh.run.bind(fresh) },
      ];
      const rounds = await takeTurns(entrants, SMALL, FULL);
      for (const line of [old, fresh]) await reportBooks(line);
      reportRounds(`after ${payments} payments`, rounds);
      const [ofOld = 0, ofFresh = 0] = [...rounds.values()].map((each) => median(each.map(perSecond)));
      console.log(`The old pair has ${figure((100 * ofOld) / ofFresh)} % of the fresh pair's rate.`);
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
