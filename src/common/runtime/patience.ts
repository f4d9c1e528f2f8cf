import type { Clock } from './clock.ts';

/** Waits for the promise `answer` and returns its result. Returns undefined after a timeout of `patienceMs`. */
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
