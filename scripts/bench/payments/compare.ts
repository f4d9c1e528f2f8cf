/** Measures the chosen rows for all contenders, one stage after the other. */
import { setTimeout as sleep } from 'node:timers/promises';
import { sum } from '../shared/figures.ts';
import { assertDelayed } from './distant.ts';
import { withLdk } from './ldk/ldk-process.ts';
import { SMALL, type Load, type Until } from './load.ts';
import { withLines, type LinePlan, type StartedLine } from './nodes/lines.ts';
import type { Contender } from './nodes/member.ts';
import { memoryText, reportBooks, reportRounds } from './report.ts';
import { rows, type Row, type Stage } from './rows.ts';
import { takeTurns, type Entrant, type Pace, type Round } from './turns.ts';

/** The router's ends pay each other without a router on the line of this title. */
export const DIRECT = 'no router';
export const LDK = 'LDK';

/** A program that is compiled already only fills its caches. WebAssembly is compiled sooner than JavaScript. */
const [COMPILED_WARM_UP, LDK_WARM_UP] = [200, 800];
const WARM_UP_PARTS = 8;
/** Nodes that are warm need few payments for another kind of load. */
const changeOfLoad = ({ atOnce }: Load, { roundSeconds }: Pace): Until => ({
  payments: Math.max(30, 2 * atOnce),
  seconds: roundSeconds / 2,
});

export interface Field {
  readonly own: Contender;
  readonly others: readonly Contender[];
  readonly hasLdk: boolean;
}

/** The inner keys are the titles of the contenders. */
export interface Results {
  readonly rounds: Map<Row, ReadonlyMap<string, readonly Round[]>>;
  readonly idleBytes: Map<string, number>;
  readonly versions: Map<string, string>;
}

export async function compare(chosen: readonly Row[], field: Field, pace: Pace): Promise<Results> {
  const results: Results = { rounds: new Map(), idleBytes: new Map(), versions: new Map() };
  for (const stage of new Set(chosen.map((row) => row.stage))) {
    const own = chosen.filter((row) => row.stage === stage);
    const isRunnelOnly = own.every((row) => row.isRunnelOnly);
    const contenders = [field.own, ...field.others].filter(({ isRunnel }) => isRunnel || !isRunnelOnly);
    console.error(`starting the nodes for: ${own.map(({ title }) => title).join('; ')}`);
    await withLines(plansOf(stage, field.own, contenders), stage, async (lines, _chain, delayLinks) => {
      for (const { title, members } of lines) results.versions.set(title, members[1]?.version ?? '');
      if (stage === rows.small.stage) await readIdleMemory(lines, pace, results);
      const isDistant = stage.roundTripMs !== undefined;
      // The link sets the pace there, so shorter rounds vary little.
      const ownPace = isDistant ? { ...pace, roundSeconds: pace.roundSeconds / 2 } : pace;
      const measure = async (ldk: readonly Entrant[]): Promise<void> => {
        await warmAllUp(own, lines, ldk, pace);
        delayLinks();
        await measureRows(own, lines, ldk, ownPace, results);
      };
      if (!field.hasLdk || isRunnelOnly || stage.isRouter || isDistant) await measure([]);
      else await withLdk(stage.hops, (run) => measure([{ title: LDK, run }]));
      for (const started of lines) await reportEnd(started, stage);
    });
  }
  return results;
}

function plansOf({ hops, isRouter }: Stage, own: Contender, contenders: readonly Contender[]): LinePlan[] {
  if (!isRouter) return contenders.map((each) => ({ title: each.title, contenders: Array(hops + 1).fill(each) }));
  const routed = contenders.map((router) => ({ title: router.title, contenders: [own, router, own] }));
  return [...routed, { title: DIRECT, contenders: [own, own] }];
}

const isRunnel = ({ contenders }: LinePlan): boolean => contenders.every((contender) => contender.isRunnel);

async function readIdleMemory(lines: readonly StartedLine[], pace: Pace, { idleBytes }: Results): Promise<void> {
  await sleep(pace.restSeconds * 1_000);
  for (const { title, line } of lines) {
    console.log(`${title}, idle: ${memoryText(line)}`);
    idleBytes.set(title, Math.max(...line.rssBytes()));
  }
}

async function warmAllUp(
  chosen: readonly Row[],
  lines: readonly StartedLine[],
  ldk: readonly Entrant[],
  pace: Pace,
): Promise<void> {
  const warming =
    chosen.find(({ load }) => load.atOnce > 1 && load.atOnce <= SMALL.atOnce && !load.isKeysend)?.load ?? SMALL;
  const warmUp = { ...warming, amountMsat: SMALL.amountMsat };
  const isJitCompiled = ({ contenders }: StartedLine): boolean => contenders.some((each) => each.isJitCompiled);
  for (const { line } of lines.filter((each) => !isJitCompiled(each)))
    await line.run(warmUp, { payments: COMPILED_WARM_UP });
  // They warm up by turns. A node that rests for long loses compiled code, so the first one would be measured cold.
  for (let part = 0; part < WARM_UP_PARTS; part++) {
    console.error(`warming up, part ${part + 1} of ${WARM_UP_PARTS}`);
    for (const { line } of lines.filter(isJitCompiled))
      await line.run(warmUp, { payments: pace.warmUpPayments / WARM_UP_PARTS });
  }
  for (const entrant of ldk) await entrant.run(warmUp, { payments: LDK_WARM_UP });
}

async function measureRows(
  chosen: readonly Row[],
  lines: readonly StartedLine[],
  ldk: readonly Entrant[],
  pace: Pace,
  results: Results,
): Promise<void> {
  for (const row of chosen) {
    console.error(`measuring ${row.title}`);
    const taking = lines
      .filter((each) => (isRunnel(each) || !row.isRunnelOnly) && (each.title !== DIRECT || row.load.atOnce === 1))
      .filter(({ members }) => !row.load.isKeysend || members[0]?.till.keysend !== undefined)
      .map(({ title, line }) => ({ title, run: line.run.bind(line) }));
    const entrants = [...taking, ...(row.isRunnelOnly || row.load.isKeysend ? [] : ldk)];
    for (const entrant of entrants) await entrant.run(row.load, changeOfLoad(row.load, pace));
    const rounds = await takeTurns(entrants, row.load, pace);
    if (row.stage.roundTripMs !== undefined) assertDelayed(rounds);
    results.rounds.set(row, rounds);
    reportRounds(row.title, rounds);
  }
}

/** Checks the books, and shows that the load has reached all channels of a router. */
async function reportEnd(started: StartedLine, { isRouter }: Stage): Promise<void> {
  const { title, line, members } = started;
  await reportBooks(line, { mayFail: !isRunnel(started) });
  if (!isRouter || title === DIRECT) return;
  const counts: number[] = [];
  for (const end of members.filter((_, index) => index !== 1))
    for (const channel of await end.usableChannels()) counts.push((await end.sentInto?.(channel)) ?? 0);
  console.log(`${title} took ${sum(counts)} payments in by its channels: ${counts.join(', ')}`);
}
