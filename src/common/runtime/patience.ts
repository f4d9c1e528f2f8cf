import type { Clock } from './clock.ts';

/** Waits up to `patienceMs` for the promise `answer`. Returns the promise's result, or undefined on timeout. */
export async function answerWithin<T>(
  clock: Pick<Clock, 'setTimer'>,
  patienceMs: number,
  answer: Promise<T>,
): Promise<T | undefined> {
  let cancel = (): void => {};
  const tired = new Promise<undefined>((resolve) => (cancel = clock.setTimer(patienceMs, () => resolve(undefined))));
  try {
    return await Promise.race([answer, tired]);
  } finally {
    cancel();
  }
}
