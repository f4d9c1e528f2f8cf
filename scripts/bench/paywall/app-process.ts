import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { FastifyInstance } from 'fastify';

/** Runs in the app's process: tells the parent the address, and on each message how long the processor has worked. */
export async function serveParent(app: FastifyInstance): Promise<void> {
  process.send?.(await app.listen({ port: 0, host: '127.0.0.1' }));
  process.on('message', () => {
    const { user, system } = process.cpuUsage();
    process.send?.(user + system);
  });
  process.once('disconnect', () => process.exit());
}

/** The app that is measured, in a process of its own. What it sells is on the disk of the temporary folder. */
export class AppProcess {
  readonly url: string;
  readonly #child: ChildProcess;
  readonly #folder: string;

  private constructor(child: ChildProcess, folder: string, url: string) {
    this.#child = child;
    this.#folder = folder;
    this.url = url;
  }

  /** `program` is a file of this folder. Its arguments are a folder for its paywall, and then `args`. */
  static async start(program = 'paywall-app', args: readonly string[] = []): Promise<AppProcess> {
    const folder = mkdtempSync(join(tmpdir(), 'runnel-bench-'));
    const child = fork(fileURLToPath(new URL(`./${program}.js`, import.meta.url)), [join(folder, 'paywall'), ...args]);
    const ended = once(child, 'exit').then(() => {
      throw new Error('the app ended');
    });
    const [url] = (await Promise.race([once(child, 'message'), ended])) as [string];
    ended.catch(() => undefined);
    return new AppProcess(child, folder, url);
  }

  /** Returns how long the processor has worked for the app so far. */
  async cpuMicros(): Promise<number> {
    this.#child.send('cpu');
    const [micros] = (await once(this.#child, 'message')) as [number];
    return micros;
  }

  async stop(): Promise<void> {
    const exit = once(this.#child, 'exit');
    this.#child.disconnect();
    await exit;
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
