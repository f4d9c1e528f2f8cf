/**
 * Compares requests that are paid through stream channels with the same requests for free, in alternating order. Each
 * has a new signature, made before the round begins, which the app verifies and writes to the disk before it answers.
 * The first handler does nothing, and others work for a stated time. Then come Runnel's payments by HTLC, and the vouchers
 * of another library.
 */
import { AppProcess } from '../paywall/app-process.ts';
import { WORK_MICROS } from '../paywall/handler-work.ts';
import { load, type Round } from '../paywall/paywall-load.ts';
import { countArgument } from '../shared/arguments.ts';
import { median } from '../shared/figures.ts';
import { htlcsASecond } from './htlc-speed.ts';
import { openStream } from './stream-payer.ts';
import { mppxVoucher, runnelVoucher, speedOf } from './voucher-speed.ts';

const SECONDS = 2;
/** More than an app can take in a round. */
const VOUCHERS = 36_000;
/** Connections share channels, since an app takes only some new ones at once. */
const CHANNELS = 16;

interface Row {
  readonly connections: number;
  /** The handler works for so long, with and without payment. */
  readonly workMicros: number;
}

const ROWS: readonly Row[] = [
  ...[256, 64, 1].map((connections) => ({ connections, workMicros: 0 })),
  ...WORK_MICROS.map((workMicros) => ({ connections: 64, workMicros })),
];
const rounds = countArgument(process.argv[2], 5, 'a number of rounds');

interface Measured extends Round {
  /** Processor time of the app for a request, in microseconds. */
  readonly cpuMicros: number;
}

/** A payer signs before a round begins, and keeps what is left for the next one. */
interface Payer {
  readonly sign: () => string;
  /** The next one is the last. */
  signed: string[];
}

async function compare(app: AppProcess, all: readonly Payer[], { connections, workMicros }: Row): Promise<void> {
  const results: Record<'free' | 'paid', Measured[]> = { free: [], paid: [] };
  const handler = workMicros === 0 ? '' : `/${workMicros}`;
  const payers = all.slice(0, connections);
  const each = Math.ceil(VOUCHERS / Math.max(payers.length, 4));
  for (let round = -1; round < rounds; round++) {
    for (const payer of payers)
      payer.signed = [...Array.from({ length: each - payer.signed.length }, payer.sign).reverse(), ...payer.signed];
    for (const kind of round % 2 === 0 ? (['free', 'paid'] as const) : (['paid', 'free'] as const)) {
      const before = await app.cpuMicros();
      const measured = await load(new URL(`${kind === 'paid' ? '/sat' : '/free'}${handler}`, app.url), {
        connections,
        seconds: SECONDS,
        authorize: (connection) => (kind === 'paid' ? payers[connection % payers.length]?.signed.pop() : 'none'),
      });
      const cpuMicros = ((await app.cpuMicros()) - before) / measured.requests;
      // The first round warms up.
      if (round >= 0) results[kind].push({ ...measured, cpuMicros });
    }
  }
  const work = workMicros === 0 ? 'an empty handler' : `a handler that works for ${workMicros / 1_000} ms`;
  console.log(`\n${work}, ${connections} connections, ${rounds} rounds of ${SECONDS} s each, medians:`);
  for (const kind of ['free', 'paid'] as const) {
    const of = (key: keyof Measured): number => median(results[kind].map((round) => round[key]));
    console.log(
      `${kind}: ${of('perSecond').toFixed(0)} requests a second, p50 ${of('p50Ms').toFixed(2)} ms, ` +
        `p99 ${of('p99Ms').toFixed(2)} ms, ${of('cpuMicros').toFixed(0)} µs of processor time each`,
    );
  }
  const ratios = results.paid.map(({ perSecond }, round) => perSecond / (results.free[round]?.perSecond ?? 1));
  console.log(`paid to free: ${(100 * median(ratios)).toFixed(0)} %`);
}

const app = await AppProcess.start();
try {
  const signers = await Promise.all(Array.from({ length: CHANNELS }, () => openStream(new URL('/sat', app.url))));
  const payers = signers.map((sign): Payer => ({ sign, signed: [] }));
  for (const row of ROWS) await compare(app, payers, row);
} finally {
  await app.stop();
}

const vouchers = { Runnel: runnelVoucher(), mppx: mppxVoucher() };
const speeds = { Runnel: [] as number[], mppx: [] as number[] };
for (let round = 0; round < rounds; round++) {
  for (const name of ['Runnel', 'mppx'] as const) speeds[name].push(await speedOf(vouchers[name], 1));
}
console.log('\nvouchers that one core signs and verifies a second, without a server:');
for (const name of ['Runnel', 'mppx'] as const) console.log(`${name}: ${median(speeds[name]).toFixed(0)}`);

const htlcs = await htlcsASecond(rounds, SECONDS);
console.log(`\npayments by HTLC over one channel: ${median(htlcs).toFixed(0)} a second`);
