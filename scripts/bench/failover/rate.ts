/** Measures payments a second on SQLite alone, on PostgreSQL, and of lnd on the same PostgreSQL. */
import { findBitcoind } from '../../../src/devnet/cluster/bitcoind.ts';
import { findProgram } from '../../../src/devnet/cluster/foreign/mixed.ts';
import { nameOf } from '../../../src/devnet/cluster/names.ts';
import { writeLogSettings } from '../../../src/devnet/cluster/standby/machines.ts';
import type { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { PostgresServer } from '../../../src/devnet/postgres/server.ts';
import type { Line } from '../payments/line.ts';
import { perSecond, SMALL, type Outcome } from '../payments/load.ts';
import { reportBooks } from '../payments/report.ts';
import { withLine } from '../payments/start-line.ts';
import { median, table } from '../shared/figures.ts';
import { withLnds, type RunLoad } from './lnd.ts';

export const ROUNDS = 3;
const ROUND = { seconds: 4 };
/** lnd is compiled already, and only fills its caches and pools. */
const LND_WARM_UP = { payments: 100 };
const LOADS = [SMALL, { ...SMALL, atOnce: 1 }];
const NAMES = ['Runnel on SQLite', 'Runnel on PostgreSQL', 'lnd on PostgreSQL'];

export async function measureRates(): Promise<void> {
  const primary = await PostgresServer.create();
  // Each lnd has two pools of up to 50 connections.
  await primary.query('ALTER SYSTEM SET max_connections = 300');
  await primary.stop();
  await primary.start();
  const replica = await primary.addReplica();
  const twoDatabases = async (): Promise<string[]> => [await primary.createDatabase(), await primary.createDatabase()];
  const urls = await twoDatabases();
  const prepare = (state: StateFolder): void =>
    urls.forEach((url, index) => writeLogSettings(state.dataDir(nameOf(index)), { url, name: nameOf(index) }));
  const measure = async (lines: readonly Line[]): Promise<void> => {
    if (findProgram('lnd') !== undefined && findBitcoind() !== undefined)
      return withLnds(await twoDatabases(), (lnd) => takeTurns(lines, lnd));
    console.log('lnd is left out, since it or bitcoind is not installed.');
    return takeTurns(lines);
  };
  try {
    await withLine(1, (alone) => withLine(1, (logged) => measure([alone, logged]), { prepare }));
  } finally {
    await Promise.all([primary.remove(), replica.remove()]);
  }
}

async function takeTurns(lines: readonly Line[], lnd?: RunLoad): Promise<void> {
  const runs: RunLoad[] = [...lines.map((line) => line.run.bind(line)), ...(lnd === undefined ? [] : [lnd])];
  await lnd?.(SMALL, LND_WARM_UP);
  for (const load of LOADS) {
    const title = load.atOnce === 1 ? 'one alone' : `${load.atOnce} at once`;
    console.error(`measuring ${title}`);
    for (const line of lines) await line.warmUp(load);
    const pairs = runs.map((run, index) => ({ run, name: NAMES[index] ?? '', outcomes: [] as Outcome[] }));
    for (let round = 0; round < ROUNDS; round++) {
      const first = round % pairs.length;
      for (const { run, outcomes } of [...pairs.slice(first), ...pairs.slice(0, first)])
        outcomes.push(await run(load, ROUND));
    }
    const rates = pairs.map(({ outcomes }) => median(outcomes.map(perSecond)));
    const rows = pairs.map(({ name, outcomes }, index) => [
      name,
      (rates[index] ?? Number.NaN).toFixed(1),
      outcomes.map((outcome) => perSecond(outcome).toFixed(1)).join(' '),
      median(outcomes.flatMap(({ latenciesMs }) => latenciesMs)).toFixed(1),
      String(outcomes.flatMap(({ failures }) => failures).length),
    ]);
    console.log(`\n${table([[title, 'a second', 'each round', 'p50 ms', 'failed'], ...rows])}`);
    const [sqlite = Number.NaN, postgres = Number.NaN, ofLnd] = rates;
    const besideLnd = ofLnd === undefined ? '' : `, and ${(postgres / ofLnd).toFixed(1)} times that of lnd`;
    console.log(
      `On PostgreSQL, Runnel has ${((100 * postgres) / sqlite).toFixed(0)} % of its rate on SQLite${besideLnd}.`,
    );
    for (const reason of new Set(pairs[2]?.outcomes.flatMap(({ failures }) => failures)))
      console.log(`A payment of lnd failed: ${reason}`);
  }
  console.log('\nThe goals are 80 % and 5 times.');
  for (const line of lines) await reportBooks(line);
}
