/** Runs two lnd with a channel, which keep their data in PostgreSQL. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { ForeignRefusal } from '../../../src/devnet/cluster/foreign/driver.ts';
import { lndRest, type LndCall } from '../../../src/devnet/cluster/foreign/lnd/rest.ts';
import { nameOf } from '../../../src/devnet/cluster/names.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import type { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { keepPaying, type Load, type Outcome, type Until } from '../payments/load.ts';
import { withNodes } from '../payments/start-line.ts';

export type RunLoad = (load: Load, until: Until) => Promise<Outcome>;

const invoiceSchema = z.object({ payment_request: z.string() });
const paymentSchema = z.object({ status: z.string(), failure_reason: z.string() });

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
      const [payer, payee] = nodes.map(restOf);
      if (payer === undefined || payee === undefined) throw new RangeError('expected two nodes');
      return use((load, until) => keepPaying(load, until, () => payOnce(payer, payee, load)));
    },
    { numLnds: 2, prepare },
  );
}

/** The calls go to lnd itself, so that the cluster's adapter costs it nothing. */
function restOf({ name, options: { logPath } }: NodeProcess): LndCall {
  const [, address] = /gRPC proxy started at (\S+)/.exec(readFileSync(logPath, 'utf8')) ?? [];
  if (address === undefined) throw new Error(`${logPath} does not name the REST port of ${name}`);
  return lndRest(`http://${address}`);
}

async function payOnce(payer: LndCall, payee: LndCall, { amountMsat }: Load): Promise<string | undefined> {
  try {
    const invoice = invoiceSchema.parse(await payee('POST', '/v1/invoices', { value_msat: String(amountMsat) }));
    const request = { timeout_seconds: 60, no_inflight_updates: true, ...invoice };
    const { status, failure_reason: reason } = paymentSchema.parse(await payer('POST', '/v2/router/send', request));
    return status === 'SUCCEEDED' ? undefined : reason;
  } catch (error) {
    if (error instanceof ForeignRefusal) return error.message;
    throw error;
  }
}
