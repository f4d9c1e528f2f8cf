import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { SignatureClaim } from '../../../protocols/gossip/gossip-message.ts';
import { CheckerStoppedError, SignatureThreadError } from '../../lightning/gossip/verify/errors.ts';
import { packClaims } from '../../lightning/gossip/verify/signature-batch.ts';
import { inlineSignatures, type SignatureChecker } from '../../lightning/gossip/verify/signature-checker.ts';

export interface SignaturePoolOptions {
  /** Called when a thread broke down. Its signatures are still checked, in the calling thread. */
  readonly onProblem: (error: SignatureThreadError) => void;
  /** Threads that may run at once. The default is one less than the machine has cores, and at most four. */
  readonly maxThreads?: number;
  /**
   * So many questions go to a thread without waiting for the end of the event loop's turn. The thread then works while
   * the caller reads on.
   */
  readonly earlyQuestions?: number;
  /** While no thread runs, up to so many signatures a second are checked in the calling thread. The default is none. */
  readonly inPlacePerSecond?: number;
}

/** A batch has this many signatures. It takes some milliseconds, so that the next one does not wait long. */
const BATCH_CLAIMS = 128;
/** A thread works on one batch, and has the next one ready. */
const BATCHES_PER_THREAD = 2;
const MAX_THREADS = 4;
/** A thread holds some 15 MB, so it ends after this time without work. */
const IDLE_MS = 20_000;

interface Question {
  readonly claims: readonly SignatureClaim[];
  resolve(areValid: boolean): void;
  reject(error: Error): void;
}

interface Thread {
  readonly worker: Worker;
  readonly idle: NodeJS.Timeout;
  /** The batches that the thread has not answered yet, oldest first. */
  readonly batches: (readonly Question[])[];
}

/**
 * Checks signatures in threads, many at a time, so that a flood of gossip takes no time from channels and payments.
 * Questions from the same turn of the event loop go out together. While all threads are busy, questions gather into
 * fuller batches.
 *
 * The first question beyond `inPlacePerSecond` starts a thread. Another thread starts when the others have more than
 * they can do. The callers limit how many questions wait.
 */
export class SignaturePool implements SignatureChecker {
  readonly #options: SignaturePoolOptions;
  readonly #maxThreads: number;
  readonly #threads = new Set<Thread>();
  #waiting: Question[] = [];
  #turn: NodeJS.Immediate | undefined;
  #isStopped = false;
  /** Counts the signatures that were asked for while no thread ran, in the second that has begun at `sinceMs`. */
  #trickle = { sinceMs: -Infinity, claims: 0 };

  constructor(options: SignaturePoolOptions) {
    this.#options = options;
    this.#maxThreads = options.maxThreads ?? Math.max(1, Math.min(MAX_THREADS, availableParallelism() - 1));
  }

  areValid(claims: readonly SignatureClaim[]): Promise<boolean> {
    if (this.#isStopped) return Promise.reject(new CheckerStoppedError());
    if (this.#isTrickle(claims.length)) return inlineSignatures.areValid(claims);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ claims, resolve, reject });
      if (this.#waiting.length === this.#options.earlyQuestions) this.#handOut();
      this.#turn ??= setImmediate(() => {
        this.#turn = undefined;
        this.#handOut();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    clearImmediate(this.#turn);
    const open = [...this.#waiting, ...[...this.#threads].flatMap(({ batches }) => batches.flat())];
    this.#waiting = [];
    for (const thread of this.#threads) this.#end(thread);
    for (const question of open) question.reject(new CheckerStoppedError());
  }

  /** Tells whether so few signatures come that a thread is not worth its memory. */
  #isTrickle(claims: number): boolean {
    const { inPlacePerSecond } = this.#options;
    if (inPlacePerSecond === undefined || this.#threads.size > 0 || this.#waiting.length > 0) return false;
    const nowMs = performance.now();
    if (nowMs - this.#trickle.sinceMs >= 1_000) this.#trickle = { sinceMs: nowMs, claims: 0 };
    this.#trickle.claims += claims;
    return this.#trickle.claims <= inPlacePerSecond;
  }

  #handOut(): void {
    while (this.#waiting.length > 0) {
      let thread: Thread | undefined;
      try {
        thread = this.#leastBusy();
      } catch (error) {
        // A process may be forbidden to start threads, or be bundled without the address of their file.
        this.#answerInPlace(this.#waiting.splice(0), error as Error);
      }
      if (thread === undefined) return;
      const batch = this.#takeBatch();
      thread.batches.push(batch);
      // A thread keeps the process alive only while somebody waits for it.
      thread.worker.ref();
      const packed = packClaims(batch.flatMap(({ claims }) => claims));
      thread.worker.postMessage(packed, [packed.buffer]);
    }
  }

  /** Returns the thread with the least to do, or undefined if all have enough. */
  #leastBusy(): Thread | undefined {
    const [least] = [...this.#threads].sort((a, b) => a.batches.length - b.batches.length);
    if (least?.batches.length === 0) return least;
    if (this.#threads.size < this.#maxThreads) return this.#start();
    return least !== undefined && least.batches.length < BATCHES_PER_THREAD ? least : undefined;
  }

  #takeBatch(): Question[] {
    let claims = 0;
    let end = 0;
    while (end < this.#waiting.length && claims < BATCH_CLAIMS) claims += this.#waiting[end++]?.claims.length ?? 0;
    const batch = this.#waiting.slice(0, end);
    this.#waiting = this.#waiting.slice(end);
    return batch;
  }

  #start(): Thread {
    const worker = new Worker(new URL('./signature-worker.js', import.meta.url));
    const idle = setTimeout(() => thread.batches.length === 0 && this.#end(thread), IDLE_MS).unref();
    const thread: Thread = { worker, idle, batches: [] };
    worker.on('message', (verdicts: Uint8Array) => this.#answer(thread, verdicts));
    worker.on('error', (error: Error) => this.#lost(thread, error));
    worker.on('exit', (code) => this.#lost(thread, new Error(`it ended with status ${code}`)));
    this.#threads.add(thread);
    return thread;
  }

  #end(thread: Thread): void {
    this.#threads.delete(thread);
    clearTimeout(thread.idle);
    void thread.worker.terminate();
  }

  #answer(thread: Thread, verdicts: Uint8Array): void {
    thread.idle.refresh();
    if (thread.batches.length === 1) thread.worker.unref();
    let at = 0;
    for (const { claims, resolve } of thread.batches.shift() ?? []) {
      const end = at + claims.length;
      resolve(verdicts.subarray(at, end).every((verdict) => verdict === 1));
      at = end;
    }
    this.#handOut();
  }

  /** Answers a lost thread's questions in the calling thread. The next question starts a new thread. */
  #lost(thread: Thread, cause: Error): void {
    if (!this.#threads.delete(thread)) return;
    this.#answerInPlace(thread.batches.flat(), cause);
    this.#handOut();
  }

  #answerInPlace(questions: readonly Question[], cause: Error): void {
    for (const { claims, resolve, reject } of questions) inlineSignatures.areValid(claims).then(resolve, reject);
    this.#options.onProblem(new SignatureThreadError(cause));
  }
}
