import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { PATIENCE_MS } from '../time-limits.ts';

/** A process with all that it has printed so far. */
export class Program {
  readonly child: ChildProcess;
  /** Resolves once all output has arrived, with the exit status, or with null if a signal ended the process. */
  readonly ended: Promise<number | null>;
  stdout = '';
  stderr = '';
  /** Both outputs, in the order of their arrival. */
  said = '';
  #hasEnded = false;

  constructor(command: string, args: readonly string[], options: SpawnOptions = {}) {
    this.child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
    for (const output of ['stdout', 'stderr'] as const) {
      this.child[output]?.setEncoding('utf8').on('data', (text: string) => {
        this[output] += text;
        this.said += text;
      });
    }
    this.ended = once(this.child, 'close')
      .then(() => this.child.exitCode)
      .finally(() => (this.#hasEnded = true));
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.child.kill(signal);
    return this.ended;
  }

  /** Rejects with the output if the process ends first. */
  until(holds: () => boolean, what = String(holds)): Promise<void> {
    return waitUntil(what, PATIENCE_MS, () => {
      if (holds()) return undefined;
      if (!this.#hasEnded) return this.said;
      const { exitCode, signalCode } = this.child;
      throw new Error(`the process ended with ${exitCode ?? signalCode} before ${what}: ${this.said}`);
    });
  }

  /** Resolves with what the pattern's group matches in the output. */
  async says(pattern: RegExp): Promise<string> {
    await this.until(() => pattern.test(this.said), `it says ${pattern}`);
    return pattern.exec(this.said)?.[1] ?? '';
  }
}
