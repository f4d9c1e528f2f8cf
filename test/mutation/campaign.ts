/**
 * Finds out which mutants the tests kill. A whole run for each mutant would take days, so:
 * 1. one run without mutants shows which test files reach each of them;
 * 2. each mutant meets its most specific files alone, for a few seconds;
 * 3. all that are left meet every file together, and a failure is narrowed down by halving;
 * 4. the compiler checks the survivors.
 * A mutant counts as killed only if it fails a test by itself. Two that hide each other would both count as survivors.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { overlap, type Mutant } from './mutants.ts';
import type { FileResult, Sandbox } from './sandbox.ts';

/** A mutant meets files of so many seconds alone. */
const ALONE_SECONDS = 8;
/** So many files share a process in the runs of all files. */
const BATCH = 60;

/** This is saved after each step, so that a campaign can go on after an interruption. */
interface State {
  readonly mutants: (Mutant & { killer?: string; isTriedAlone?: true })[];
  readonly files: (FileResult & { isTried?: true })[];
}
export type Result = State['mutants'][number];

export class Campaign {
  readonly state: State;
  readonly #path: string;
  readonly #sandboxes: readonly Sandbox[];
  readonly #tell: (progress: string) => void;

  constructor(path: string, fresh: () => State, sandboxes: readonly Sandbox[], tell: (progress: string) => void) {
    this.state = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : fresh();
    this.#path = path;
    this.#sandboxes = sandboxes;
    this.#tell = tell;
  }

  get #alive(): Result[] {
    return this.state.mutants.filter(({ killer }) => killer === undefined);
  }

  async run(): Promise<void> {
    const { mutants, files } = this.state;
    const unprobed = files.filter(({ seconds }) => seconds === undefined);
    await this.#share('batches of tests probed', batchesOf(unprobed), (batch, sandbox) => this.#probe(batch, sandbox));
    const untried = mutants.filter(({ isTriedAlone }) => !isTriedAlone);
    await this.#share('mutants tried alone', untried, (mutant, sandbox) => this.#tryAlone(mutant, sandbox));
    const left = files.filter(({ isTried }) => !isTried).toSorted((a, b) => a.seconds! - b.seconds!);
    await this.#share('batches of tests run with all survivors', batchesOf(left), async (batch, sandbox) => {
      for (const group of groupsOf(this.#alive, overlap)) await this.#tryTogether(group, batch, sandbox);
      for (const each of batch) each.isTried = true;
    });
    const groups = groupsOf(this.#alive, (a, b) => a.file === b.file);
    await this.#share('groups of survivors compiled', groups, async (group, sandbox) => {
      const files = await sandbox.typeErrors(group);
      for (const mutant of group) if (files.includes(mutant.file)) mutant.killer = 'the compiler';
    });
  }

  async #probe(batch: FileResult[], sandbox: Sandbox): Promise<void> {
    for (const result of await sandbox.probe(namesOf(batch), this.state.mutants)) {
      if (result.failure !== undefined) throw new Error(`${result.file} fails without a mutant: ${result.failure}`);
      Object.assign(
        batch.find(({ file }) => file === result.file)!,
        result,
      );
    }
  }

  async #tryAlone(mutant: Result, sandbox: Sandbox): Promise<void> {
    const number = this.state.mutants.indexOf(mutant);
    const words = new Set(mutant.file.split(/[/.-]/));
    // A file that reaches few mutants, or whose path has the words of the mutant's, is likely to be about that code.
    const costOf = ({ file, reached, seconds }: FileResult): number =>
      ((seconds! + 0.5) * (reached!.length + 5)) / 3 ** file.split(/[/.-]/).filter((word) => words.has(word)).length;
    const reaching = this.state.files.filter(({ reached }) => reached?.includes(number));
    let totalSeconds = 0;
    const files = reaching
      .toSorted((a, b) => costOf(a) - costOf(b))
      .filter(({ seconds }) => (totalSeconds += seconds!) - seconds! < ALONE_SECONDS);
    if (files.length > 0) await this.#failureWith([mutant], files, sandbox);
    mutant.isTriedAlone = true;
  }

  async #tryTogether(group: Result[], files: FileResult[], sandbox: Sandbox): Promise<void> {
    const alive = group.filter(({ killer }) => killer === undefined);
    const failed = alive.length > 0 && files.length > 0 && (await this.#failureWith(alive, files, sandbox));
    if (!failed) return;
    const isReached = (mutant: Result): boolean =>
      failed.reached?.includes(this.state.mutants.indexOf(mutant)) ?? false;
    // Code that runs when a module is loaded, or whose result is kept, is reached only by the first file of a process.
    for (const part of [alive.filter(isReached), alive.filter((each) => !isReached(each))])
      await this.#narrow(part, failed, sandbox);
    await this.#tryTogether(alive, files.slice(files.indexOf(failed) + 1), sandbox);
  }

  async #narrow(group: Result[], file: FileResult, sandbox: Sandbox): Promise<void> {
    const alive = group.filter(({ killer }) => killer === undefined);
    if (alive.length === 0 || !(await this.#failureWith(alive, [file], sandbox)) || alive.length === 1) return;
    const half = Math.ceil(alive.length / 2);
    for (const part of [alive.slice(0, half), alive.slice(half)]) await this.#narrow(part, file, sandbox);
  }

  /** Returns the first file that fails. If there is only one mutant, that file has killed it. */
  async #failureWith(group: Result[], files: FileResult[], sandbox: Sandbox): Promise<FileResult | undefined> {
    const maxSeconds = 40 + 3 * files.reduce((total, { seconds }) => total + seconds!, 0);
    const { file, failure } = (await sandbox.test(namesOf(files), group, maxSeconds)).at(-1)!;
    if (failure !== undefined && group.length === 1) group[0]!.killer = `${file} > ${failure}`;
    return failure === undefined ? undefined : files.find((each) => each.file === file);
  }

  async #share<Item>(
    what: string,
    items: Item[],
    work: (item: Item, sandbox: Sandbox) => Promise<void>,
  ): Promise<void> {
    const queue = items.values();
    let numDone = 0;
    await Promise.all(
      this.#sandboxes.map(async (sandbox) => {
        for (const item of queue) {
          await work(item, sandbox);
          writeFileSync(this.#path, JSON.stringify(this.state));
          this.#tell(`${(numDone += 1)} of ${items.length} ${what}; ${this.#alive.length} mutants are alive`);
        }
      }),
    );
  }
}

const namesOf = (files: readonly FileResult[]): string[] => files.map(({ file }) => file);

const batchesOf = <Item>(items: readonly Item[]): Item[][] =>
  Array.from({ length: Math.ceil(items.length / BATCH) }, (_, index) =>
    items.slice(index * BATCH, (index + 1) * BATCH),
  );

/** Puts each mutant into the first group in which it has no conflict. */
function groupsOf(mutants: readonly Result[], conflict: (a: Mutant, b: Mutant) => boolean): Result[][] {
  const groups: Result[][] = [];
  for (const mutant of mutants) {
    const free = groups.find((group) => !group.some((other) => conflict(mutant, other)));
    if (free === undefined) groups.push([mutant]);
    else free.push(mutant);
  }
  return groups;
}
