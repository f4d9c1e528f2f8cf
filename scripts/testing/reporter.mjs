/** A reporter for vitest that prints progress and failures, and sends the results to `main.mjs`. */

/** @import { Reporter, TestCase, TestModule, TestSpecification, Vitest } from 'vitest/node' */

/**
 * @typedef {object} Results
 * @property {Record<string, number>} passed The number of tests in each tier.
 * @property {string[]} failed
 * @property {string[]} skipped Has the tests that skipped themselves, and not those that a filter left out.
 * @property {[file: string, ms: number][]} times
 */

const PROGRESS_MS = process.stderr.isTTY ? 1_000 : 30_000;
/** A fault in the setup fails every test in the same way. */
const MAX_DETAILED = 20;
const CLEAR_LINE = process.stderr.isTTY ? '\r\u001b[K' : '';

/** @type {(ms: number) => string} */
export const minutesOf = (ms) => `${Math.floor(ms / 60_000)}:${String(Math.floor(ms / 1_000) % 60).padStart(2, '0')}`;

/**
 * Vitest also marks those tests of a file as skipped that belong to another tier, or that `-t` leaves out.
 *
 * @param {TestCase} test
 * @returns {boolean}
 */
const wasChosen = ({ project, tags }) =>
  project.config.testNamePattern === undefined &&
  (project.config.tagsFilter ?? []).every((tag) => tags.includes(tag.replace('!', '')) !== tag.startsWith('!'));

/** @type {(module: TestModule) => string} */
function nameOf({ relativeModuleId, project }) {
  const condition = /:(with-[^:]+)/.exec(project.name)?.[1];
  return condition === undefined ? relativeModuleId : `${relativeModuleId} (${condition.replaceAll('-', ' ')})`;
}

/** @implements {Reporter} */
export default class Progress {
  /** @type {Results} */
  #results = { passed: {}, failed: [], skipped: [], times: [] };
  /** @type {Set<string>} */
  #running = new Set();
  /** @type {Vitest | undefined} */
  #vitest;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** @param {Vitest} vitest */
  onInit(vitest) {
    this.#vitest = vitest;
  }

  /** @param {readonly TestSpecification[]} files */
  onTestRunStart(files) {
    const startMs = Date.now();
    this.#timer = setInterval(() => {
      // The setup, which comes first, prints its own progress.
      if (this.#running.size === 0) return;
      const done = `${minutesOf(Date.now() - startMs)}  ${this.#results.times.length} of ${files.length} files`;
      const line = `${done}; running ${[...this.#running].join(', ')}`;
      process.stderr.write(CLEAR_LINE ? CLEAR_LINE + line.slice(0, (process.stderr.columns || 80) - 1) : `${line}\n`);
    }, PROGRESS_MS).unref();
  }

  /** @param {TestModule} module */
  onTestModuleQueued(module) {
    this.#running.add(nameOf(module));
  }

  /** @param {{ content: string }} log */
  onUserConsoleLog({ content }) {
    process.stderr.write(CLEAR_LINE);
    process.stdout.write(content);
  }

  /** @param {TestModule} module */
  onTestModuleEnd(module) {
    const { passed, skipped, times } = this.#results;
    const [file, [tier = '']] = [nameOf(module), module.project.name.split(':')];
    const { collectDuration, duration } = module.diagnostic();
    this.#running.delete(file);
    times.push([file, collectDuration + duration]);
    this.#fail(module, file, module.errors());
    for (const suite of module.children.allSuites()) this.#fail(module, `${file} > ${suite.fullName}`, suite.errors());
    for (const test of module.children.allTests()) {
      const [name, result] = [`${file} > ${test.fullName}`, test.result()];
      if (result.state === 'passed') passed[tier] = (passed[tier] ?? 0) + 1;
      else if (result.state === 'failed') this.#fail(module, name, result.errors);
      else if (wasChosen(test)) skipped.push('note' in result && result.note ? `${name} (${result.note})` : name);
    }
  }

  /**
   * @param {readonly TestModule[]} _
   * @param {readonly unknown[]} errors
   */
  onTestRunEnd(_, errors) {
    clearInterval(this.#timer);
    process.stderr.write(CLEAR_LINE);
    if (errors.length > 0) {
      this.#vitest?.logger.printUnhandledErrors(errors);
      this.#results.failed.push('an error outside the tests');
    }
    process.send?.(this.#results);
  }

  /**
   * @param {TestModule} module
   * @param {string} name
   * @param {readonly unknown[]} errors
   */
  #fail({ project }, name, errors) {
    if (errors.length === 0 || this.#results.failed.push(name) > MAX_DETAILED) return;
    process.stderr.write(`${CLEAR_LINE}FAILED ${name}\n`);
    for (const error of errors) this.#vitest?.logger.printError(error, { project });
  }
}
