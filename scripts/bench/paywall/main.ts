/**
 * Compares requests on credit with the same requests for free: one app, one handler, in alternating order. The app has
 * a process of its own, and its credit is on the disk of the temporary folder.
 */
import { countArgument } from '../shared/arguments.ts';
import { median } from '../shared/figures.ts';
import { AppProcess } from './app-process.ts';
import { buyCredit } from './credit.ts';
import { load, type Round } from './paywall-load.ts';
import { compareStores } from './stores.ts';

const SECONDS = 3;

async function compare(app: string, authorization: string, connections: number, rounds: number): Promise<void> {
  const results: Record<'free' | 'paid', Round[]> = { free: [], paid: [] };
  for (let round = -1; round < rounds; round++) {
    for (const kind of round % 2 === 0 ? (['free', 'paid'] as const) : (['paid', 'free'] as const)) {
      const result = await load(new URL(`/${kind}`, app), {
        connections,
        seconds: SECONDS,
        authorize: () => authorization,
      });
      // The first round warms up.
      if (round >= 0) results[kind].push(result);
    }
  }
  const ratios = results.paid.map(({ perSecond }, round) => perSecond / (results.free[round]?.perSecond ?? 1));
  console.log(`\n${connections} connections, ${rounds} rounds of ${SECONDS} s each, medians:`);
  for (const kind of ['free', 'paid'] as const) {
    const of = (key: keyof Round): number => median(results[kind].map((round) => round[key]));
    console.log(
      `${kind}: ${of('perSecond').toFixed(0)} requests a second, p50 ${of('p50Ms').toFixed(2)} ms, ` +
        `p99 ${of('p99Ms').toFixed(2)} ms`,
    );
  }
  const percent = (ratio: number): string => `${(100 * ratio).toFixed(0)} %`;
  console.log(
    `paid to free: ${percent(median(ratios))} (${percent(Math.min(...ratios))} to ${percent(Math.max(...ratios))})`,
  );
}

async function compareWithFree(rounds: number): Promise<void> {
  const app = await AppProcess.start();
  try {
    const authorization = await buyCredit(app.url);
    for (const connections of [256, 64, 1]) await compare(app.url, authorization, connections, rounds);
  } finally {
    await app.stop();
  }
}

const isPostgres = process.argv[2] === 'postgres';
const rounds = countArgument(process.argv[isPostgres ? 3 : 2], 8, 'a number of rounds');
await (isPostgres ? compareStores(rounds) : compareWithFree(rounds));
