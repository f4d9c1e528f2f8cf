/** Runs two lnd with a channel, which keep their data in PostgreSQL. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nameOf } from '../../../src/devnet/cluster/names.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import type { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { keepPaying, type Load, type Outcome, type Until } from '../payments/load.ts';
import { lndTill } from '../payments/nodes/lnd.ts';
import { withNodes } from '../payments/start-line.ts';
import { payInvoice, type Till } from '../payments/till.ts';

export type RunLoad = (load: Load, until: Until) => Promise<Outcome>;

/** Each of the two URLs names an empty database. */
export function withLnds<Result>(urls: readonly string[], use: (run: RunLoad) => Promise<Result>): Promise<Result> {
  const prepare = (state: StateFolder): void => {
    for (const [index, url] of urls.entries()) {
      const folder = join(state.dataDir(nameOf(index)), 'lnd');
      const settings = ['backend=postgres', `postgres.dsn=${url}`, 'postgres.timeout=0', 'use-native-sql=true'];
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      writeFileSync(join(folder, 'lnd.conf'), `[db]\n${settings.map((line) => `db.${line}\n`).join('')}`);
    }
  };
  return withNodes(
    1,
    ({ nodes }) => {
      const [payer, payee] = nodes.map(tillOf);
      if (payer === undefined || payee === undefined) throw new RangeError('expected two nodes');
      return use((load, until) => keepPaying(load, until, async () => (await payInvoice(payer, payee, load)).failure));
    },
    { numLnds: 2, prepare },
  );
}

/** The calls go to lnd itself, so that the cluster's adapter costs it nothing. */
function tillOf({ name, options: { logPath } }: NodeProcess): Till {
  const [, port] = /gRPC proxy started at \S+:(\d+)/.exec(readFileSync(logPath, 'utf8')) ?? [];
  if (port === undefined) throw new Error(`${logPath} does not name the REST port of ${name}`);
  return lndTill(Number(port));
}
