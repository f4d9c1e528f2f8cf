/** Measures for how long a splice holds payments up, in the same way for each implementation. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { clnSocket } from '../../../src/devnet/cluster/foreign/cln/socket.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import { SMALL } from '../payments/load.ts';
import { withLines, type StartedLine } from '../payments/nodes/lines.ts';
import type { Contender, Member } from '../payments/nodes/member.ts';
import { median, percentile, table } from '../shared/figures.ts';
import {
  AMOUNT_SAT,
  channelBetween,
  clientOf,
  DEPTH,
  PATIENCE_MS,
  payerOf,
  untilBroadcast,
  untilLocked,
  type Finding,
} from './splices.ts';
import { Traffic, type Payer } from './traffic.ts';

const ALONE = { ...SMALL, atOnce: 1 };
/** The usual time between two payments is the median of so many before the splice. */
const USUAL_GAPS = 20;
/** The splice's effect is looked for until so many payments after its call has returned. */
const PAYMENTS_AFTER = 5;
/** The nodes rest before each splice, so that the work on the last blocks is not measured. */
const REST_MS = 2_000;

interface Sample {
  readonly usualMs: number;
  readonly pauseMs: number;
}

interface Side {
  readonly started: StartedLine;
  /** These are the times of the calls that spliced an idle channel. Each includes the whole quiescence. */
  readonly callsMs: number[];
  readonly samples: Sample[];
  readonly failures: string[];
  /** A round that ends with an error leaves the channel in an unknown state, so it is the last one of its side. */
  hasEnded: boolean;
}

export interface PausePace {
  readonly rounds: number;
  /** A node that is compiled while it runs makes so many payments first. */
  readonly warmUpPayments: number;
}

export function measurePause(
  contenders: readonly Contender[],
  { rounds, warmUpPayments }: PausePace,
): Promise<Finding> {
  const plans = contenders.map((contender) => ({ title: contender.title, contenders: [contender, contender] }));
  return withLines(plans, {}, async (lines, chain) => {
    const sides = lines.map((started): Side => ({ started, callsMs: [], samples: [], failures: [], hasEnded: false }));
    for (const { line, contenders: pair } of lines)
      if (pair[0]?.isJitCompiled) await line.run(SMALL, { payments: warmUpPayments });
    for (const round of range(0, 2 * rounds)) {
      process.stderr.write(`splice ${round + 1} of ${2 * rounds}\n`);
      for (const side of round % 2 === 0 ? sides : sides.toReversed()) {
        if (side.hasEnded) continue;
        await playRound(side, chain, round < rounds ? whileIdle : whilePaying).catch((error: unknown) => {
          side.failures.push(String(error));
          side.hasEnded = true;
        });
      }
    }
    const rows = [
      ['ms', 'splices', 'median', 'least', 'most'],
      ...sides.map((side) => rowOf(side, 'call on an idle channel', side.callsMs)),
      ...sides.map((side) =>
        rowOf(
          side,
          'pause of payments',
          side.samples.map(({ pauseMs }) => pauseMs),
        ),
      ),
      ...sides.map((side) =>
        rowOf(
          side,
          'usual payment',
          side.samples.map(({ usualMs }) => usualMs),
        ),
      ),
    ];
    const notes = sides.flatMap(({ started, failures }) =>
      [...new Set(failures)].map((each) => `${started.title}: ${each}`),
    );
    return {
      text: [table(rows), ...notes].join('\n'),
      failures: sides.flatMap(({ started, failures }) => (started.contenders[0]?.isRunnel ? failures : [])),
    };
  });
}

/** Measures one splice, and resolves with its txid. */
type Measure = (side: Side, spliceOut: SpliceOut, pay: Payer) => Promise<string>;

async function playRound(side: Side, chain: ChainProcess, measure: Measure): Promise<void> {
  const { members, contenders } = side.started;
  const [payer, payee] = members;
  if (payer === undefined || payee === undefined) throw new RangeError('expected two nodes');
  const channel = await channelBetween(payer, payee);
  const spliceOut = await (contenders[0]?.isRunnel ? ofRunnel : ofCoreLightning)(payer, channel);
  const inTime = async (): Promise<string> => {
    const txid = await Promise.race([spliceOut(), sleep(PATIENCE_MS, undefined, { ref: false })]);
    if (txid === undefined) throw new Error(`the splice did not end within ${PATIENCE_MS / 1_000} s`);
    return txid;
  };
  await sleep(REST_MS);
  await untilBroadcast(chain, await measure(side, inTime, payerOf(payer, payee, ALONE)));
  await chain.mine(DEPTH);
  await untilLocked(payer, payee, channel);
}

const whileIdle: Measure = async ({ callsMs }, spliceOut) => {
  const startMs = performance.now();
  const txid = await spliceOut();
  callsMs.push(performance.now() - startMs);
  return txid;
};

const whilePaying: Measure = async ({ samples, failures }, spliceOut, pay) => {
  const traffic = new Traffic([pay]);
  try {
    await traffic.pass(USUAL_GAPS + 1);
    const numBefore = traffic.endsMs.length;
    const txid = await spliceOut();
    await traffic.pass(PAYMENTS_AFTER);
    if (traffic.failures.length > 0) throw new Error('payments failed, so this splice has no pause to measure');
    const usualMs = median(gapsOf(traffic.endsMs.slice(0, numBefore)).slice(-USUAL_GAPS));
    samples.push({ usualMs, pauseMs: Math.max(...gapsOf(traffic.endsMs.slice(numBefore - 1))) - usualMs });
    return txid;
  } finally {
    await traffic.stop().finally(() => failures.push(...traffic.failures));
  }
};

/** Each node pays its own wallet at its own feerate, by one call that resolves with the txid. */
type SpliceOut = () => Promise<string>;

async function ofRunnel(node: Member, channel: string): Promise<SpliceOut> {
  const client = clientOf(node);
  return async () => (await client.spliceOut({ channel, amountSat: AMOUNT_SAT })).txid;
}

async function ofCoreLightning({ dataDir }: Member): Promise<SpliceOut> {
  const call = clnSocket(dataDir);
  const listed = z.object({ channels: z.tuple([z.object({ channel_id: z.string() })]) });
  const [{ channel_id: channel }] = listed.parse(await call('listpeerchannels', {})).channels;
  return async () =>
    z.object({ txid: z.string() }).parse(await call('spliceout', { channel, amount: `${AMOUNT_SAT}` })).txid;
}

const gapsOf = (timesMs: readonly number[]): number[] =>
  timesMs.slice(1).map((timeMs, place) => timeMs - (timesMs[place] ?? timeMs));

function rowOf({ started: { title } }: Side, what: string, timesMs: readonly number[]): string[] {
  const figures = [50, 0, 100].map((percent) => (timesMs.length === 0 ? '–' : percentile(timesMs, percent).toFixed(0)));
  return [`${title}, ${what}`, String(timesMs.length), ...figures];
}
