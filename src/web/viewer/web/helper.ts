import { ApiFailure } from '../../dashboard/api/failure.ts';
import type { Answer, Jobs, Request } from './worker.ts';
// oxlint-disable-next-line import/default -- the bundler makes this class of the module
import InlineWorker from './worker.ts?worker&inline';

/** Gives jobs to a worker of its own. */
export class Helper {
  readonly #worker = new InlineWorker();
  readonly #waiting = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  #lastId = 0;

  constructor(onProgress: (done: number) => void = () => {}) {
    this.#worker.addEventListener('message', ({ data }: MessageEvent<Answer>) => {
      if ('done' in data) return onProgress(data.done);
      const caller = this.#waiting.get(data.id);
      this.#waiting.delete(data.id);
      if ('error' in data) caller?.reject(new ApiFailure('audit', data.error));
      else caller?.resolve(data.result);
    });
    this.#worker.addEventListener('error', ({ message }) => {
      const hint = 'use a current browser with WebAssembly, or `runnel audit verify`';
      for (const { reject } of this.#waiting.values())
        reject(new ApiFailure('no_worker', `this browser cannot check the file: ${message}`, hint));
    });
  }

  /** Rejects with `ApiFailure`. */
  do<Job extends keyof Jobs>(job: Job, ...parameters: Parameters<Jobs[Job]>): Promise<Awaited<ReturnType<Jobs[Job]>>> {
    const id = ++this.#lastId;
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker's messages have no origin
    this.#worker.postMessage({ id, job, parameters } satisfies Request);
    return new Promise((resolve, reject) => this.#waiting.set(id, { resolve, reject }));
  }

  end(): void {
    this.#worker.terminate();
  }
}
