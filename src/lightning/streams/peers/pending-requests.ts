import type { Clock } from '../../../common/runtime/clock.ts';

interface PendingRequest<T> {
  readonly resolve: (answer: T) => void;
  readonly reject: (error: Error) => void;
}

/** The pending requests to one peer. Responses arrive in the order of the requests. */
export class PendingRequests<T> {
  readonly #clock: Clock;
  readonly #requests = new Set<PendingRequest<T>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with the response. After `timeoutMs`, rejects with the error that `onTimeout` returns. */
  next(timeoutMs: number, onTimeout: () => Error): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.setTimer(timeoutMs, () => request.reject(onTimeout()));
      const end = (): void => {
        cancel();
        this.#requests.delete(request);
      };
      const request: PendingRequest<T> = {
        resolve: (answer) => (end(), resolve(answer)),
        reject: (error) => (end(), reject(error)),
      };
      this.#requests.add(request);
    });
  }

  answer(answer: T): void {
    for (const { resolve } of this.#requests) return resolve(answer);
  }

  answerAll(answer: T): void {
    for (const { resolve } of this.#requests) resolve(answer);
  }

  refuse(error: Error): void {
    for (const { reject } of this.#requests) return reject(error);
  }

  refuseAll(error: Error): void {
    for (const { reject } of this.#requests) reject(error);
  }
}
