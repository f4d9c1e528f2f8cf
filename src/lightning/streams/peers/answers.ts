import type { Clock } from '../../../common/runtime/clock.ts';

interface Question<T> {
  readonly resolve: (answer: T) => void;
  readonly reject: (error: Error) => void;
}

/** The pending requests to one peer. Responses arrive in the order of the requests. */
export class Answers<T> {
  readonly #clock: Clock;
  readonly #questions = new Set<Question<T>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with the response, or rejects with the error of `onTimeout`. */
  next(timeoutMs: number, onTimeout: () => Error): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.setTimer(timeoutMs, () => question.reject(onTimeout()));
      const end = (): void => {
        cancel();
        this.#questions.delete(question);
      };
      const question: Question<T> = {
        resolve: (answer) => (end(), resolve(answer)),
        reject: (error) => (end(), reject(error)),
      };
      this.#questions.add(question);
    });
  }

  answer(answer: T): void {
    for (const { resolve } of this.#questions) return resolve(answer);
  }

  answerAll(answer: T): void {
    for (const { resolve } of this.#questions) resolve(answer);
  }

  refuse(error: Error): void {
    for (const { reject } of this.#questions) return reject(error);
  }

  refuseAll(error: Error): void {
    for (const { reject } of this.#questions) reject(error);
  }
}
