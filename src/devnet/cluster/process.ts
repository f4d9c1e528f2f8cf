/**
 * Manages the processes of a cluster. None of them outlives the cluster. If one fails, the error shows the end of its
 * log.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { endWithParentUrl, programPath, shiftedClockUrl, type Program } from './programs.ts';

/** A process has this long to stop. It is longer than the daemon itself needs at most. */
const STOP_TIMEOUT_MS = 25_000;
const LOG_TAIL_LINES = 15;

/** Thrown when a process ended although nobody asked it to, or could not be started. */
export class ProcessFailedError extends RunnelError {
  constructor(name: string, how: string, logPath: string) {
    super('process_failed', `${name} ${how}. The end of its log, ${logPath}:\n${logTail(logPath)}`, {
      name,
      how,
      logPath,
    });
  }
}

export interface ProcessOptions {
  /** The name for people, such as `alice`. */
  readonly name: string;
  readonly program: Program;
  readonly args: readonly string[];
  /** The output of the process is appended to this file. */
  readonly logPath: string;
  /** With this, the process has an IPC channel, which carries bigints and bytes. */
  readonly onChannel?: ((child: ChildProcess) => void) | undefined;
}

/** Controls one started process. */
export class ManagedProcess {
  readonly name: string;
  readonly logPath: string;
  /** Resolves with a text that says how the process ended, such as `ended with exit status 1`. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcess;
  #isExpectedToEnd = false;
  #how: string | undefined;

  constructor({ name, program, args, logPath, onChannel }: ProcessOptions, warpedSeconds = 0) {
    this.name = name;
    this.logPath = logPath;
    mkdirSync(dirname(logPath), { recursive: true, mode: 0o700 });
    const log = openSync(logPath, 'a', 0o600);
    const clock = warpedSeconds === 0 ? [] : ['--import', shiftedClockUrl(warpedSeconds)];
    try {
      this.#child = spawn(process.execPath, ['--import', endWithParentUrl(), ...clock, programPath(program), ...args], {
        // The process has a group of its own. So Ctrl-C reaches only the cluster, which then stops its processes in
        // order.
        detached: true,
        stdio: ['pipe', log, log, ...(onChannel === undefined ? [] : (['ipc'] as const))],
        serialization: 'advanced',
        env: withoutOwnVariables(process.env),
      });
    } finally {
      closeSync(log);
    }
    onChannel?.(this.#child);
    this.ended = new Promise((resolve) => {
      const end = (how: string): void => {
        this.#how ??= how;
        resolve(this.#how);
      };
      this.#child.once('error', (error) => end(`could not be started: ${error.message}`));
      this.#child.once('exit', (status, signal) =>
        end(signal === null ? `ended with exit status ${status}` : `was ended by ${signal}`),
      );
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Says how the process ended. Undefined while it runs. */
  get how(): string | undefined {
    return this.#how;
  }

  /** True if the process ended in order, for example because its API told it to. */
  get hasStopped(): boolean {
    return this.#child.exitCode === 0;
  }

  get isExpectedToEnd(): boolean {
    return this.#isExpectedToEnd;
  }

  /**
   * Ends the process in order, or by force if that takes too long. Resolves when it has ended. May be called more than
   * once.
   */
  async stop(): Promise<void> {
    this.#isExpectedToEnd = true;
    if (this.#how !== undefined) return;
    const timer = setTimeout(() => this.#killGroup(), STOP_TIMEOUT_MS);
    this.#child.kill('SIGTERM');
    await this.ended;
    clearTimeout(timer);
  }

  /** Kills the process, as in a crash. Resolves when it has ended. */
  async kill(): Promise<void> {
    this.killNow();
    await this.ended;
  }

  /** Kills the process without waiting for its end. */
  killNow(): void {
    this.#isExpectedToEnd = true;
    this.#killGroup();
  }

  /** Throws `ProcessFailedError` if the process has ended. */
  assertRunning(): void {
    if (this.#how !== undefined) throw this.failure();
  }

  /** Kills the process together with the program that it guards. That program would not notice the end of its guard. */
  #killGroup(): void {
    const { pid } = this.#child;
    if (pid === undefined || this.#how !== undefined) return;
    try {
      process.kill(-pid, 'SIGKILL');
    } catch {
      this.#child.kill('SIGKILL');
    }
  }

  failure(): ProcessFailedError {
    return new ProcessFailedError(this.name, this.#how ?? 'does not answer', this.logPath);
  }
}

/** Holds all processes of a cluster. */
export class ProcessGroup {
  /** The clock of each process that starts is so far ahead of the machine's. */
  warpedSeconds = 0;
  readonly #running = new Set<ManagedProcess>();
  readonly #onFailure: (failed: ManagedProcess) => void;
  readonly #afterStop: (() => Promise<void>)[] = [];
  #isStopping = false;
  readonly #onExit = (): void => {
    for (const child of this.#running) child.killNow();
  };

  /** `onFailure` is called for each process that ends although nobody asked it to. */
  constructor(onFailure: (failed: ManagedProcess) => void) {
    this.#onFailure = onFailure;
    process.on('exit', this.#onExit);
  }

  /** True if no process is left. */
  get isEmpty(): boolean {
    return this.#running.size === 0;
  }

  /** Has `stop` close something that serves the processes from this one. */
  afterStop(close: () => Promise<void>): void {
    this.#afterStop.push(close);
  }

  start(options: ProcessOptions): ManagedProcess {
    if (this.#isStopping) throw new RunnelError('stopping', `${options.name} is not started: the cluster is stopping`);
    const child = new ManagedProcess(options, this.warpedSeconds);
    this.#running.add(child);
    child.ended.then(
      () => {
        this.#running.delete(child);
        if (!child.isExpectedToEnd) this.#onFailure(child);
      },
      () => {},
    );
    return child;
  }

  /**
   * Stops all processes. The first one that was started is the last to stop, after all others have ended, since the
   * nodes need their chain until then.
   */
  async stop(): Promise<void> {
    this.#isStopping = true;
    const [first, ...rest] = this.#running;
    await Promise.all(rest.map((child) => child.stop()));
    await first?.stop();
    await Promise.all(this.#afterStop.splice(0).map((close) => close()));
    process.off('exit', this.#onExit);
  }

  killNow(): void {
    this.#isStopping = true;
    this.#onExit();
  }
}

/** Returns the environment without Runnel's variables, which are for the user's own node and not for the cluster's. */
function withoutOwnVariables(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith('RUNNEL_')));
}

function logTail(path: string): string {
  try {
    const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
    return lines
      .slice(-LOG_TAIL_LINES)
      .map((line) => `  ${line}`)
      .join('\n');
  } catch (error) {
    return `  (not readable: ${(error as Error).message})`;
  }
}
