import { equals } from 'uint8arrays/equals';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Account } from '../credit/account.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { Tariff } from '../prices.ts';
import type { AnswerStore, PaidBefore, RequestKey } from '../store.ts';
import { problemAnswer, type Answer } from './answer.ts';
import { KeyedRun } from './keyed-run.ts';

/** The handler runs again this often for one payment, if its answer was not kept. */
const MAX_REPEATS = 10;
/**
 * The same for an answer that costs more while it flows. What flows live is another thing each time, so this leaves
 * little to gain by a false repeat. Runnel's client repeats a request twice.
 */
const MAX_STREAM_REPEATS = 3;
const MAX_KEY_LENGTH = 255;

/** What to do with a request that has an `Idempotency-Key`. */
export type Repetition =
  /** Its handler has to run. The run's `end` must be called. */
  | { readonly type: 'run'; readonly run: KeyedRun }
  | { readonly type: 'answered'; readonly answer: Answer; readonly before?: PaidBefore };

/** Finds out whether a request was paid for before. A client repeats it when it has not heard the answer. */
export class RepeatedRequests {
  readonly #answers: AnswerStore;
  readonly #underWay = new Map<string, KeyedRun>();

  constructor(answers: AnswerStore) {
    this.#answers = answers;
  }

  /**
   * While the handler is at work for the same request, this waits for its outcome. With `isResumed`, the handler is at
   * work for this very request already, so it is no repetition.
   */
  async enter(
    account: Account,
    given: string,
    request: PaidRequest,
    { unit }: Tariff,
    isResumed: boolean,
  ): Promise<Repetition> {
    if (given.length > MAX_KEY_LENGTH) return { type: 'answered', answer: longKey };
    const { method, host, target } = request;
    // A load balancer may name each process of the app by its port.
    const requestHash = hashOf(`${method} ${host.replace(/:\d+$/, '')} ${target}`);
    // Earlier versions wrote the hash without the host.
    const isSame = (paid: PaidBefore): boolean =>
      equals(paid.requestHash, requestHash) || equals(paid.requestHash, hashOf(`${method} ${target}`));
    const creditId = account.id;
    let key = { creditId, key: given, requestHash };
    let run = await this.#claim(account, key);
    // A client that follows a redirect brings the same key to the next address, which is a request of its own.
    if (run.before?.isRedirect === true && !isSame(run.before)) {
      run.end();
      key = { creditId, key: `${given}\n${hexOf(requestHash)}`, requestHash };
      run = await this.#claim(account, key);
    }
    const { before } = run;
    if (before === undefined || (isResumed && isSame(before))) return { type: 'run', run };
    const answered: Repetition | undefined = isSame(before)
      ? answerAgain(before, request, unit)
      : { type: 'answered', answer: otherRequest };
    if (answered !== undefined) {
      run.end();
      return answered;
    }
    try {
      await this.#answers.countRepeat(key);
    } catch (error) {
      run.end();
      throw error;
    }
    return { type: 'run', run };
  }

  /** Waits until no other run has the key: first in this process, and then among the instances that share the store. */
  async #claim(account: Account, key: RequestKey): Promise<KeyedRun> {
    const name = `${key.creditId} ${key.key}`;
    for (let other = this.#underWay.get(name); other !== undefined; other = this.#underWay.get(name)) {
      await other.decided;
      await other.stop();
    }
    const onEnd = (): void => {
      // An answer that was stopped ends again when its connection closes. By then another run may have its place.
      if (this.#underWay.get(name) !== run) return;
      this.#underWay.delete(name);
      this.#answers.release(account, key);
    };
    const run = new KeyedRun({ key, onEnd });
    this.#underWay.set(name, run);
    try {
      const before = this.#answers.claim(account, key, () => void run.stop());
      run.before = before instanceof Promise ? await before : before;
    } catch (error) {
      run.end();
      throw error;
    }
    return run;
  }
}

/** Answers a request that was paid for. Returns undefined if its handler has to run again. */
function answerAgain(before: PaidBefore, request: PaidRequest, unit: Tariff['unit']): Repetition | undefined {
  if (before.answer !== undefined) return { type: 'answered', answer: before.answer, before };
  // With another body it would be another request, which nobody has paid for.
  if (request.mayHaveBody) return { type: 'answered', answer: notKept, before };
  const mayRepeat = before.repeats < (unit === 'request' ? MAX_REPEATS : MAX_STREAM_REPEATS);
  return mayRepeat ? undefined : { type: 'answered', answer: repeatedTooOften(before.repeats) };
}

const hashOf = (text: string): Uint8Array => sha256(Buffer.from(text));

const longKey = problemAnswer(400, {
  title: 'Idempotency-Key too long',
  detail: `Expected at most ${MAX_KEY_LENGTH} characters.`,
});

const otherRequest = problemAnswer(422, {
  title: 'Idempotency-Key used before',
  detail: 'Another request had this key. Choose a new key for each request, and keep it only to repeat that one.',
});

const notKept = problemAnswer(409, {
  title: 'Answer not kept',
  detail:
    'This request was paid for and answered. Large and streamed answers are not kept. Choose a new key to pay again.',
});

const repeatedTooOften = (repeats: number): Answer =>
  problemAnswer(409, {
    title: 'Repeated too often',
    detail: `This request was paid for once and answered ${repeats + 1} times. Choose a new key to pay for it again.`,
  });
