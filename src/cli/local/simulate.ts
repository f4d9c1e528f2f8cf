/** `runnel simulate` plays a scenario of workload and faults on a mesh of its own. */
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, sep } from 'node:path';
import { Argument, Option } from 'commander';
import { userPath } from '../../adapters/files/paths.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import { parseSeconds } from '../../common/input/durations.ts';
import { json, table } from '../../common/text.ts';
import { chainBackends, type ChainBackend } from '../../devnet/cluster/choices.ts';
import type { Outcome } from '../../devnet/testing/scenarios/play.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import { createProgress } from '../follow.ts';
import { addToList } from '../list-option.ts';
import type { Surroundings } from '../main.ts';
import type { LocalVerb } from './local-verbs.ts';

const example = 'runnel simulate crashes --seeds 1000 --jobs 2';
const searchExample = 'runnel simulate hostile --search 20m --jobs 2';
const MAX_SEED = 1_000_000_000;
const DEFAULT_SEEDS = 100;
/** BOLT 2, "The open_channel Message": no node accepts more. */
const MAX_ACCEPTED_HTLCS = 483;
/** Without a terminal, progress is a line this often. */
const PROGRESS_MS = 30_000;

export const simulateVerb: LocalVerb = {
  words: 'simulate',
  summary: 'Play a scenario of payments and faults, seed after seed',
  description:
    'Each seed draws a list of steps and plays it on whole nodes in this process, on virtual time. Then all faults ' +
    'are removed, and every millisatoshi must be accounted for. The first seed that fails is shrunk to the steps that ' +
    'matter, and printed with the command that replays it. No node needs to run.\n\n' +
    'With --search, the attacker of a hostile scenario varies the sequences of moves that have come closest to a loss. ' +
    'A failure is written to a file, which this command plays again. --seeds then limits the number of runs.\n\n' +
    'The exit status is 1 if a seed fails, and 2 if the scenario is wrong.',
  example,
  args: [new Argument('[file]', 'YAML or JSON file, module, or name of a shipped scenario (default: list these)')],
  options: [
    new Option('--seeds <count>', `Number of seeds to play (default: ${DEFAULT_SEEDS}; 1 with --seed or --processes)`),
    new Option('--seed <number>', 'Seed to begin with. Without --seeds, plays only this one and tells its story'),
    new Option('--steps <numbers>', 'With --seed: do only these of its steps, such as 1,4,9, or none').argParser(
      addToList,
    ),
    new Option('--jobs <count>', 'Number of cores to use (default: 1)'),
    new Option('--keep-going', 'Play all seeds even if some fail, and name each of those at once'),
    new Option('--search <duration>', 'Let the attacker of a hostile scenario search for this long, such as 20m'),
    new Option(
      '--out <folder>',
      'With --search: keep failures and the corpus here, and resume from the corpus. With one run: write its audit files here',
    ),
    new Option('--processes', 'Play on real processes in real time; lists the faults that cannot be injected there'),
    new Option(
      '--chain-backend <kind>',
      'With p2p, the victim of the hostile scenarios is always a light node',
    ).choices(chainBackends),
    new Option(
      '--jamming <node>',
      'Play one seed with and without the jamming nodes, and show what they cost this node',
    ),
    new Option('--max-accepted-htlcs <n>', 'With --jamming: also show the node with this lower setting'),
  ],
  async run({ args: [name], options, json: asJson, surroundings }) {
    if (name === undefined) return list(asJson, surroundings);
    if ((options['jamming'] ?? options['maxAcceptedHtlcs']) !== undefined) {
      const terms = { ...jammingOf(options), isJson: asJson };
      const { jammingReport } = await import('./jamming-report.ts');
      return surroundings.out(`${await jammingReport(name, terms, progressOf(surroundings))}\n`);
    }
    const { loadScenario } = await import('../../devnet/testing/scenarios/load.ts');
    const { planOf } = await import('../../devnet/testing/scenarios/plan.ts');
    const searching = await import('../../devnet/testing/scenarios/search.ts');
    const report = await import('../../devnet/testing/scenarios/report.ts');
    const scenario = await loadScenario(name);
    const settings = settingsOf(options, scenario.world?.isOneRun === true);
    const { first, count, only, processes, isReplay, chainBackend, searchMs, folder } = settings;
    const space = scenario.world?.space;
    if ((searchMs ?? folder) !== undefined && space === undefined)
      throw new UsageError(`${name} has no attacker: leave out --search and --out, or play hostile`, searchExample);
    if (processes && scenario.world !== undefined)
      throw new UsageError(`${name} plays only in one process: leave out --processes`, example);
    if (chainBackend === 'p2p' && scenario.world === undefined)
      throw new UsageError(`${name} plays only with full nodes: leave out --chain-backend, or play hostile`, example);
    const numPlanned = planOf(scenario, first).steps.length;
    if (only?.some((number) => number > numPlanned))
      throw new UsageError(`--steps: seed ${first} has ${numPlanned} steps; has the scenario changed?`, example);
    let story: string | undefined;
    let audits: Outcome['audits'];
    const givesAudits = isReplay && folder !== undefined;
    const local = searching.localPlayer(scenario, { only, processes, chainBackend, tellsStory: isReplay, givesAudits });
    const here: typeof local = {
      play: async (what) => {
        const outcome = await local.play(what);
        if (isReplay) ({ story, audits } = outcome);
        return outcome;
      },
    };
    const jobs = Math.min(settings.jobs, count, availableParallelism());
    const players =
      jobs === 1 ? [here] : Array.from({ length: jobs }, () => searching.forkedPlayer(name, chainBackend));
    const progress = progressOf(surroundings);
    const backend = chainBackend === 'p2p' ? ' --chain-backend p2p' : '';
    const attacks = await import('./attack-search.ts');
    if (searchMs !== undefined && space !== undefined) {
      const result = await attacks.searchForAttacks({
        space,
        players,
        folder,
        options: { chainBackend },
        seed: first,
        durationMs: searchMs,
        maxRuns: count,
        nodes: planOf(scenario, first).topology.nodes.map((node) => node.name),
        keepsGoing: options['keepGoing'] === true,
        progress: (text) => progress.show(text),
        tell: (line) => [progress.clear(), surroundings.err(`${line}\n`)],
      });
      progress.clear();
      surroundings.out(`${asJson ? json({ scenario: name, ...result }) : attacks.searchText(result, backend)}\n`);
      if (result.failure) throw new NotDoneError(exitStatus.failed, 'seed_failed', `${result.failure.file} fails`);
      return;
    }
    const startMs = performance.now();
    const failedSeeds: number[] = [];
    const noteFailure = ({ seed, faults }: Outcome): void => {
      failedSeeds.push(seed);
      progress.clear();
      surroundings.err(`seed ${seed} fails: ${faults[0]}\n`);
    };
    const { totals, failed } = await searching.search(
      players,
      [first, first + count - 1],
      ({ numPassed }) => progress.show(`${numPassed} of ${count} seeds passed`),
      options['keepGoing'] === true ? noteFailure : undefined,
    );
    failedSeeds.sort((a, b) => a - b);
    const elapsedMs = Math.round(performance.now() - startMs);
    // Only a run that repeats itself can be shrunk.
    const failure =
      failed &&
      (processes || only !== undefined
        ? searching.failureOf(scenario, failed, only)
        : await searching.shrunk(
            scenario,
            failed,
            (numSteps) => progress.show(`seed ${failed.seed} fails, also with ${numSteps} steps`),
            chainBackend,
          ));
    progress.clear();
    const chosen = failure && (processes ? '--processes' : `--steps ${report.stepsOption(failure)}`);
    if (folder !== undefined) mkdirSync(folder, { recursive: true });
    const auditFiles = folder === undefined ? undefined : attacks.writeAudits(join(folder, sep), audits);
    const replay = `runnel simulate ${shellWord(name)}${backend} --seed ${failure?.seed} ${chosen}`;
    const simulatedSecondsPerSecond = Math.round((10 * totals.simulatedMs) / elapsedMs) / 10;
    const summary = {
      ...totals,
      elapsedMs,
      simulatedSecondsPerSecond,
      story,
      auditFiles,
      ...(failedSeeds.length > 0 && { failedSeeds }),
    };
    const parts = [
      story,
      report.totalsText(totals, elapsedMs),
      failedSeeds.length > 0 && `These seeds failed: ${failedSeeds.join(', ')}`,
      failure && report.failureText(failure, replay),
      attacks.auditsText(auditFiles ?? []).join('\n'),
    ];
    const text = asJson
      ? json({ scenario: name, ...summary, failure: failure && { ...failure, replay } })
      : parts.filter(Boolean).join('\n\n');
    surroundings.out(`${text}\n`);
    if (failure) throw new NotDoneError(exitStatus.failed, 'seed_failed', `seed ${failure.seed} fails`);
  },
};

async function list(asJson: boolean, { out }: Surroundings): Promise<void> {
  const { shippedScenarios } = await import('../../devnet/testing/scenarios/shipped.ts');
  const all = Object.entries(shippedScenarios).map(([name, { description = '' }]) => ({ name, description }));
  const rows = all.map(({ name, description }) => [name, description]);
  out(`${asJson ? json(all) : table(['NAME', 'SCENARIO'], rows, '')}\n`);
}

function settingsOf(options: Readonly<Record<string, unknown>>, isOneRun: boolean) {
  const { seeds, seed, steps, search, out, jobs = '1' } = options as Readonly<Record<string, string | undefined>>;
  const processes = options['processes'] === true;
  const isReplay = (seed !== undefined || isOneRun) && seeds === undefined && search === undefined;
  const searchSeconds = search === undefined ? undefined : (parseSeconds(search) ?? 0);
  if (searchSeconds === 0)
    throw new UsageError(`--search: expected a duration such as 90s, 20m or 4h, got ${search}`, searchExample);
  if (out !== undefined && !isReplay && search === undefined)
    throw new UsageError('--out needs --search, or --seed without --seeds', searchExample);
  if (steps !== undefined && !isReplay) throw new UsageError('--steps needs --seed, and no --seeds', example);
  if (processes && jobs !== '1')
    throw new UsageError('--processes plays one seed at a time: leave out --jobs', example);
  const numbers = steps === 'none' ? [] : steps?.split(',');
  return {
    first: wholeNumber('--seed', seed ?? '1'),
    count: wholeNumber(
      '--seeds',
      seeds ?? String(isReplay || processes ? 1 : search === undefined ? DEFAULT_SEEDS : MAX_SEED),
    ),
    only: numbers?.map((number) => wholeNumber('--steps', number)),
    jobs: wholeNumber('--jobs', jobs),
    processes,
    chainBackend: options['chainBackend'] as ChainBackend | undefined,
    isReplay,
    searchMs: searchSeconds && 1_000 * searchSeconds,
    folder: out === undefined ? undefined : userPath(out),
  };
}

function jammingOf(options: Readonly<Record<string, unknown>>) {
  const { jamming: node, maxAcceptedHtlcs: most, seed = '1' } = options as Readonly<Record<string, string | undefined>>;
  const usage = 'runnel simulate jam-slots --jamming bob --max-accepted-htlcs 300';
  if (node === undefined) throw new UsageError('--max-accepted-htlcs needs --jamming', usage);
  const other = ['seeds', 'steps', 'jobs', 'processes', 'search', 'out'].find(
    (option) => options[option] !== undefined,
  );
  if (options['chainBackend'] === 'p2p')
    throw new UsageError('--jamming plays only with full nodes: leave out --chain-backend', usage);
  if (other !== undefined)
    throw new UsageError(`--jamming plays one whole seed in this process: leave out --${other}`, usage);
  return {
    node,
    seed: wholeNumber('--seed', seed),
    maxAcceptedHtlcs: most === undefined ? undefined : wholeNumber('--max-accepted-htlcs', most, MAX_ACCEPTED_HTLCS),
  };
}

function wholeNumber(flag: string, text: string, most = MAX_SEED): number {
  const number = /^\s*[0-9][0-9_]*\s*$/.test(text) ? Number(text.replaceAll('_', '')) : 0;
  if (number >= 1 && number <= most) return number;
  throw new UsageError(`${flag}: expected a whole number from 1 to ${most}, got ${text}`, example);
}

function progressOf({ terminal, err }: Surroundings): ReturnType<typeof createProgress> {
  if (terminal !== undefined) return createProgress(terminal);
  let lastMs = performance.now();
  const show = (text: string): void => {
    if (performance.now() - lastMs < PROGRESS_MS) return;
    lastMs = performance.now();
    err(`${text}\n`);
  };
  return { isShown: true, show, clear: () => {} };
}
