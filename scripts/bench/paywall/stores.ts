/**
 * Compares four instances of an app on PostgreSQL with one on its folder, in alternating order and under the same load.
 * Then the four race for one credit.
 */
import { PostgresServer } from '../../../src/devnet/postgres/server.ts';
import { median } from '../shared/figures.ts';
import { AppProcess } from './app-process.ts';
import { buyCredit } from './credit.ts';
import { load } from './paywall-load.ts';

const INSTANCES = 4;
const CONNECTIONS = 256;
const SECONDS = 3;
const PRICE_MSAT = 250n;
const RACED_REQUESTS = 5_000;

interface Case {
  readonly title: string;
  readonly credits: number;
  readonly hasKeys: boolean;
}

/** Runnel's payer sends a key with each request. */
const CASES: readonly Case[] = [
  { title: 'one credit', credits: 1, hasKeys: false },
  { title: 'a credit for each connection', credits: CONNECTIONS, hasKeys: false },
  { title: 'a credit for each connection, with idempotency keys', credits: CONNECTIONS, hasKeys: true },
];

let lastKey = 0;

/** Returns a function that runs one round, and resolves with the requests a second of all instances together. */
async function prepare(apps: readonly AppProcess[], { credits, hasKeys }: Case): Promise<() => Promise<number>> {
  const authorizations: string[] = [];
  while (authorizations.length < credits) authorizations.push(await buyCredit(apps[0]?.url ?? ''));
  const connections = CONNECTIONS / apps.length;
  const loadOf = ({ url }: AppProcess, instance: number): ReturnType<typeof load> =>
    load(new URL('/paid', url), {
      connections,
      seconds: SECONDS,
      authorize: (connection) => authorizations[(instance * connections + connection) % credits],
      ...(hasKeys && { nextKey: () => String(++lastKey) }),
    });
  return async () => {
    const beganAt = performance.now();
    const rounds = await Promise.all(apps.map(loadOf));
    return (rounds.reduce((sum, { requests }) => sum + requests, 0) / (performance.now() - beganAt)) * 1_000;
  };
}

async function compare(folder: AppProcess, shared: readonly AppProcess[], each: Case, rounds: number): Promise<void> {
  const run = { folder: await prepare([folder], each), shared: await prepare(shared, each) };
  const rates: Record<keyof typeof run, number[]> = { folder: [], shared: [] };
  for (let round = -1; round < rounds; round++) {
    for (const store of round % 2 === 0 ? (['folder', 'shared'] as const) : (['shared', 'folder'] as const)) {
      const rate = await run[store]();
      // The first round warms up.
      if (round >= 0) rates[store].push(rate);
    }
  }
  const percents = rates.shared.map((rate, round) => (100 * rate) / (rates.folder[round] ?? 1));
  const [middle, least, most] = [median(percents), Math.min(...percents), Math.max(...percents)].map(Math.round);
  console.log(`\n${each.title}:`);
  console.log(`SQLite, one instance: ${median(rates.folder).toFixed(0)} requests a second`);
  console.log(`PostgreSQL, ${INSTANCES} instances: ${median(rates.shared).toFixed(0)} requests a second`);
  console.log(`PostgreSQL to SQLite: ${middle} % (${least} % to ${most} %)`);
}

async function race(shared: readonly AppProcess[]): Promise<void> {
  const headers = { authorization: await buyCredit(shared[0]?.url ?? '', BigInt(RACED_REQUESTS) * PRICE_MSAT) };
  let granted = 0;
  const spend = async ({ url }: AppProcess): Promise<void> => {
    for (;;) {
      const answer = await fetch(new URL('/paid', url), { headers });
      await answer.arrayBuffer();
      if (answer.status === 402) return;
      if (answer.status !== 200) throw new Error(`expected status 200 or 402, got ${answer.status}`);
      granted++;
    }
  };
  await Promise.all(shared.flatMap((app) => Array.from({ length: CONNECTIONS / INSTANCES }, () => spend(app))));
  console.log(`\n${INSTANCES} instances race for one credit: ${RACED_REQUESTS} requests paid, ${granted} granted`);
  if (granted !== RACED_REQUESTS) process.exitCode = 1;
}

export async function compareStores(rounds: number): Promise<void> {
  const server = await PostgresServer.create();
  const apps: AppProcess[] = [];
  try {
    const folder = await AppProcess.start();
    apps.push(folder);
    while (apps.length <= INSTANCES) apps.push(await AppProcess.start('paywall-app', [server.url()]));
    console.log(`${CONNECTIONS} connections in all, ${rounds} rounds of ${SECONDS} s each, medians`);
    for (const each of CASES) await compare(folder, apps.slice(1), each, rounds);
    await race(apps.slice(1));
  } finally {
    await Promise.all(apps.map((app) => app.stop()));
    await server.remove();
  }
}
