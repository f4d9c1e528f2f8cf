/** Holds a copy of the checkout, in which tests and the compiler run with some mutants. */
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Tier } from '../tiers.ts';
import { mutated, type Mutant } from './mutants.ts';

/** What a test file has done. It lacks `seconds` if it never ended. */
export interface FileResult {
  file: string;
  seconds?: number;
  failure?: string;
  reached?: number[];
}

type Edit = Pick<Mutant, 'file' | 'start' | 'end' | 'replacement'>;

export class Sandbox {
  readonly #folder: string;
  readonly #tiers: readonly Tier[];

  /** A folder that exists is used again, with the code that it had then. */
  constructor(folder: string, tiers: readonly Tier[]) {
    this.#folder = folder;
    this.#tiers = tiers;
    if (existsSync(folder)) {
      this.#git('restore', '.');
      return;
    }
    const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
      encoding: 'utf8',
    });
    for (const path of [...listed.split('\0'), 'dist'].filter(existsSync))
      cpSync(path, join(folder, path), { recursive: true });
    for (const path of ['node_modules', 'test/extras/node_modules']) symlinkSync(resolve(path), join(folder, path));
    this.#git('init');
    this.#git('add', '.');
  }

  /** Runs the files without a mutant, and learns which of the mutants each one reaches. */
  probe(files: readonly string[], mutants: readonly Mutant[]): Promise<FileResult[]> {
    const edits = mutants.flatMap(({ file, expression: { start, end } }, number): Edit[] => [
      { file, start, end: start, replacement: `(globalThis.reachMutant?.(${number}), ` },
      { file, start: end, end, replacement: ')' },
    ]);
    return this.test(files, edits, Infinity);
  }

  /** Stops at the first file that fails, or when the time is over, since a mutant may loop for ever. */
  async test(files: readonly string[], edits: readonly Edit[], maxSeconds: number): Promise<FileResult[]> {
    const events = join(this.#folder, 'events.jsonl');
    writeFileSync(events, '');
    const projects = this.#tiers.map((tier) => `--project=${tier}:*`);
    const options = ['--root', '.', '--config', 'test/mutation/vitest.config.ts', ...projects];
    const { status, output } = await this.#run(edits, ['vitest', 'run', ...options, ...files], maxSeconds);
    const results = new Map<string, FileResult>();
    for (const line of readFileSync(events, 'utf8').split('\n').slice(0, -1)) {
      const event = JSON.parse(line) as FileResult;
      // A file with tests in two tiers runs twice.
      const earlier = results.get(event.file);
      const reached = [...new Set([...(earlier?.reached ?? []), ...(event.reached ?? [])])];
      const seconds = event.seconds === undefined ? earlier?.seconds : event.seconds + (earlier?.seconds ?? 0);
      results.set(event.file, { ...earlier, ...event, reached, seconds });
    }
    if (results.size === 0) throw new Error(`vitest ran none of ${files.join(', ')}:\n${output}`);
    const all = [...results.values()];
    const failed = all.findIndex(({ failure }) => failure !== undefined);
    if (failed >= 0) return all.slice(0, failed + 1);
    if (status !== 0) all.at(-1)!.failure = status === null ? 'it did not end' : 'an error outside a test';
    return all;
  }

  /** Returns the files with type errors. A name that a mutant leaves unused is none, since a person would remove it. */
  async typeErrors(mutants: readonly Mutant[]): Promise<string[]> {
    const command = ['tsc', '-p', 'test/mutation/tsconfig.json', '--checkers', '1'];
    const { output } = await this.#run(mutants, command, Infinity);
    return [...output.matchAll(/^(\S+)\(\d+,\d+\): error/gm)].map(([, file]) => file!);
  }

  async #run(edits: readonly Edit[], [program, ...rest]: readonly string[], maxSeconds: number) {
    const originals = [...new Set(edits.map(({ file }) => file))].map((file) => {
      const [path, own] = [join(this.#folder, file), edits.filter((each) => each.file === file)];
      const text = readFileSync(path, 'utf8');
      writeFileSync(path, mutated(text, own));
      return [path, text] as const;
    });
    const child = spawn(`node_modules/.bin/${program}`, rest, { cwd: this.#folder, detached: true, stdio: 'pipe' });
    const kill = (): void => void process.kill(-child.pid!, 'SIGKILL');
    const timer = Number.isFinite(maxSeconds) ? setTimeout(kill, 1_000 * maxSeconds) : undefined;
    process.once('exit', kill);
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => void (output = `${output}${chunk}`.slice(-1_000_000)));
    const status = await new Promise<number | null>((ended) => child.on('exit', ended));
    clearTimeout(timer);
    process.off('exit', kill);
    for (const [path, text] of originals) writeFileSync(path, text);
    return { status, output };
  }

  #git(...words: string[]): void {
    execFileSync('git', words, { cwd: this.#folder, stdio: 'ignore' });
  }
}
