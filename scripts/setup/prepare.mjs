/** Brings a checkout's packages and its build up to date. Processes that do so at the same time wait for each other. */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root, say, SetupError } from './commands.mjs';
import { withLock } from './lock.mjs';
import { A_CHART, groups, sourcePaths, STAMPS, steps } from './steps.mjs';

/** @import { Step } from './steps.mjs' */

/**
 * Returns the step after all that it needs.
 *
 * @param {string} name
 * @returns {Step[]}
 */
function withNeeds(name) {
  const [group, step] = [groups[name], steps[name]];
  if (group !== undefined) return group.flatMap(withNeeds);
  if (step !== undefined) return [...step.needs.flatMap(withNeeds), step];
  throw new SetupError(`There is no step ${name}. Expected ${Object.keys({ ...groups, ...steps }).join(', ')}.`);
}

/** @type {(step: Step) => boolean} */
function isCurrent({ stamp, inputs, output }) {
  try {
    return readFileSync(join(root, stamp), 'utf8') === inputs() && existsSync(join(root, output));
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === 'ENOENT') return false;
    throw error;
  }
}

/** @type {(step: Step) => Promise<void>} */
async function runStep(step) {
  const [stamp, inputs] = [join(root, step.stamp), step.inputs()];
  rmSync(stamp, { force: true });
  say(`${step.title} …`);
  await step.run();
  mkdirSync(dirname(stamp), { recursive: true });
  writeFileSync(stamp, inputs);
}

/**
 * Runs each step as soon as those that it needs are done. It waits for all of them even after a failure, since the lock
 * must be held while any of them writes.
 *
 * @param {readonly Step[]} wanted Has each step after those that it needs.
 * @returns {Promise<void>}
 */
async function runTogether(wanted) {
  /** @type {Map<Step | undefined, Promise<void>>} */
  const running = new Map();
  for (const step of wanted) {
    const needed = Promise.all(step.needs.map((name) => running.get(steps[name])));
    running.set(
      step,
      needed.then(() => (isCurrent(step) ? undefined : runStep(step))),
    );
  }
  const failure = (await Promise.allSettled(running.values())).find((result) => result.status === 'rejected');
  if (failure !== undefined) throw failure.reason;
}

/**
 * @param {readonly string[]} names Steps or groups of `steps.mjs`.
 * @returns {Promise<void>}
 */
export async function prepare(names) {
  const asked = names.flatMap(withNeeds);
  if (asked.every(isCurrent)) return;
  await withLock(join(root, 'dist/.lock'), async () => {
    // A new dashboard deletes the charts. A running node may serve them, and under systemd it cannot build them again.
    const losesCharts = asked.some((step) => step === steps.dashboard) && existsSync(join(root, A_CHART));
    const wanted = [...new Set([...asked, ...(losesCharts ? withNeeds('charts') : [])])];
    // A program builds a page on its first use only if the page has no stamp, so the outdated stamps must go.
    for (const step of Object.values(steps))
      if (step.stamp.startsWith(STAMPS) && !isCurrent(step)) rmSync(join(root, step.stamp), { force: true });
    await runTogether(wanted.filter((step) => step === steps.packages));
    await runTogether(wanted);
  });
}

/**
 * Writes the note from which `scripts/runnel` tells, without Node.js, that these steps are still up to date. They are
 * while each output exists, and no input has changed since the note's time, which is the start of this process.
 *
 * @type {(path: string, names: readonly string[]) => void}
 */
export function writeNote(path, names) {
  const asked = [...new Set(names.flatMap(withNeeds))];
  const inputs = [...sourcePaths(), ...asked.map(({ stamp }) => stamp)];
  const lines = [...inputs.map((input) => `input ${input}\n`), ...asked.map(({ output }) => `output ${output}\n`)];
  const [draft, start] = [join(root, `${path}.${process.pid}`), new Date(performance.timeOrigin)];
  try {
    writeFileSync(draft, lines.join(''));
    utimesSync(draft, start, start);
    renameSync(draft, join(root, path));
  } catch {
    // Whoever may not write to the checkout gets the full check each time.
  }
}
