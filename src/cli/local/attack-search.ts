/** Does `runnel simulate --search`: it lets the attacker search, and writes what fails into files. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '../../adapters/process/shell.ts';
import { counted } from '../../common/text.ts';
import {
  Corpus,
  sequenceText,
  shrunkFinding,
  type Finding,
  type Playable,
  type Space,
} from '../../devnet/testing/scenarios/guided.ts';
import type { PlayOptions } from '../../devnet/testing/scenarios/play.ts';
import { faultKind, type Player } from '../../devnet/testing/scenarios/search.ts';
import { UsageError } from '../exit.ts';

const SAVE_MS = 60_000;
const SHOWN_FAULTS = 5;
/** With `--keep-going`, so many failures of one kind are written. */
const FILES_PER_KIND = 3;

export interface SearchTerms {
  readonly space: Space;
  readonly players: readonly Player[];
  readonly nodes: readonly string[];
  readonly options: PlayOptions;
  readonly seed: number;
  readonly durationMs: number;
  readonly maxRuns: number;
  readonly keepsGoing: boolean;
  /** Without a folder, failures go into the present one, and the corpus is not saved. */
  readonly folder: string | undefined;
  readonly progress: (text: string) => void;
  readonly tell: (line: string) => void;
}

export interface SearchResult {
  readonly numRuns: number;
  readonly numFailed: number;
  readonly numKept: number;
  readonly numReached: number;
  readonly elapsedMs: number;
  readonly effects: Readonly<Record<string, number>>;
  readonly tolerated: Readonly<Record<string, number>>;
  readonly failure?: {
    readonly faults: readonly string[];
    readonly sequence: Playable;
    readonly file: string;
    readonly audits: readonly string[];
  };
}

export async function searchForAttacks(terms: SearchTerms): Promise<SearchResult> {
  const { space, players, nodes, options, folder, progress } = terms;
  const saved = folder === undefined ? undefined : join(folder, 'corpus.json');
  mkdirSync(folder ?? '.', { recursive: true });
  const corpus = new Corpus(space, terms.seed);
  if (saved !== undefined && existsSync(saved)) restore(corpus, saved);
  const save = (): void => {
    if (saved === undefined) return;
    writeFileSync(`${saved}.new`, JSON.stringify(corpus.saved));
    renameSync(`${saved}.new`, saved);
  };
  const [effects, tolerated, kinds] = [{}, {}, {}];
  const count = (counts: Record<string, number>, name: string, by = 1): number =>
    (counts[name] = (counts[name] ?? 0) + by);
  const startMs = performance.now();
  let [numRuns, numFailed, savedMs] = [0, 0, startMs];
  let first: Finding | undefined;
  const isOver = (): boolean =>
    numRuns >= terms.maxRuns ||
    performance.now() - startMs >= terms.durationMs ||
    (first !== undefined && !terms.keepsGoing);
  const work = async (player: Player): Promise<void> => {
    while (!isOver()) {
      numRuns += 1;
      const found = await corpus.step((sequence) => player.play(sequence));
      const [fault] = found.outcome.faults;
      for (const [name, times] of Object.entries(found.outcome.effects ?? {})) count(effects, name, times);
      for (const row of found.outcome.tolerated ?? []) count(tolerated, row);
      if (fault !== undefined) [first, numFailed] = [first ?? found, numFailed + 1];
      if (fault !== undefined && terms.keepsGoing && count(kinds, faultKind(fault, nodes)) <= FILES_PER_KIND)
        terms.tell(`${writeSequence(found.sequence, folder)} fails: ${fault.split('\n')[0]}`);
      progress(
        `${counted(numRuns, 'run')}, ${numFailed} failed; ${corpus.numReached} states with events and other cases reached`,
      );
      if (performance.now() - savedMs < SAVE_MS) continue;
      savedMs = performance.now();
      save();
    }
  };
  try {
    await Promise.all(players.map(work));
  } finally {
    for (const player of players) player.close?.();
    save();
  }
  const elapsedMs = Math.round(performance.now() - startMs);
  const sums = { numRuns, numFailed, numKept: corpus.saved.entries.length, numReached: corpus.numReached, elapsedMs };
  const result = { ...sums, effects, tolerated };
  if (first === undefined) return result;
  // Shrinking may take minutes, and an interruption must not lose the failure.
  terms.tell(`${writeSequence(first.sequence, folder)} fails. Looking for a shorter sequence that fails too …`);
  const { sequence } = await shrunkFinding(space, first, nodes, options, (numMoves) =>
    progress(`a run fails, also with ${counted(numMoves, 'move')}`),
  );
  const file = writeSequence(sequence, folder);
  const { faults, audits } = await space.play(sequence, { ...options, givesAudits: true });
  return { ...result, failure: { faults, sequence, file, audits: writeAudits(file.replace(/\.json$/, '-'), audits) } };
}

function restore(corpus: Corpus, path: string): void {
  try {
    corpus.restore(JSON.parse(readFileSync(path, 'utf8')));
  } catch {
    throw new UsageError(
      `${path} is no corpus of this version of Runnel: remove it, or choose another folder`,
      'runnel simulate hostile --search 20m --out attacks',
    );
  }
}

function writeSequence(sequence: Playable, folder = '.'): string {
  const text = sequenceText(sequence);
  const file = join(folder, `attack-${createHash('sha256').update(text).digest('hex').slice(0, 8)}.json`);
  writeFileSync(file, text);
  return file;
}

/** Returns the paths of the files, which all begin with the prefix. */
export const writeAudits = (prefix: string, audits: Readonly<Record<string, string>> = {}): string[] =>
  Object.entries(audits).map(([name, text]) => {
    writeFileSync(`${prefix}${name}.audit`, text);
    return `${prefix}${name}.audit`;
  });

export const auditsText = (files: readonly string[]): string[] =>
  files.length === 0
    ? []
    : [
        'These show its channels in the audit viewer:',
        ...files.map((file) => `  runnel audit view ${shellWord(file)}`),
      ];

export function searchText(result: SearchResult, backend: string): string {
  const { numRuns, numFailed, numKept, numReached, elapsedMs, tolerated, failure } = result;
  const rows = Object.entries(tolerated).map(([row, count]) => `${row} (${count})`);
  const kept = numKept === 1 ? '1 sequence is kept. It reaches' : `${numKept} sequences are kept. They reach`;
  const lines = [
    `${counted(numRuns, 'run')} in ${Math.round(elapsedMs / 1_000)} s, of which ${numFailed} failed`,
    ...(numKept > 0 ? [`${kept} ${numReached} pairs of a state and an event, alarms and kinds of moves.`] : []),
    ...(rows.length > 0 ? [`Runs with a loss within a documented bound: ${rows.join(', ')}`] : []),
  ];
  if (failure === undefined) return lines.join('\n');
  return [
    ...lines,
    '',
    'The shortest sequence that was found to fail:',
    sequenceText(failure.sequence),
    'What is wrong:',
    ...failure.faults.slice(0, SHOWN_FAULTS).map((fault) => `  ${fault}`),
    '',
    'This plays it again, with the whole story:',
    `  runnel simulate ${shellWord(failure.file)}${backend}`,
    ...auditsText(failure.audits),
  ].join('\n');
}
