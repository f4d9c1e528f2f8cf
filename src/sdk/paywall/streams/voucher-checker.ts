import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import type { SignatureClaim } from '../../../../protocols/gossip/gossip-message.ts';
import { SignaturePool } from '../../../adapters/threads/signature-pool.ts';
import { PaywallError } from '../errors.ts';

/** While no thread is at work, so many signatures of a turn of the event loop are checked in place, which is sooner. */
const IN_PLACE = 4;
const EARLY_QUESTIONS = 16;

/**
 * Checks the signatures of payments. A check takes longer than all else in a request, so a busy app has threads do it.
 * An app with few requests at a time never starts one.
 */
export class VoucherChecker {
  #pool: SignaturePool | undefined;
  #checksInTurn = 0;
  readonly #underWay = new Set<Promise<boolean>>();

  constructor(onProblem: (error: PaywallError) => void) {
    this.#pool = new SignaturePool({
      earlyQuestions: EARLY_QUESTIONS,
      // A bundler may have left out the thread's file, and then each new thread would fail too.
      onProblem: (cause) => {
        if (this.#pool === undefined) return;
        this.#pool = undefined;
        const message = `${cause.message}. The app checks them by itself now, which is slower`;
        onProblem(new PaywallError('paywall_thread', message, { cause }));
      },
    });
  }

  isValid(claim: SignatureClaim): boolean | Promise<boolean> {
    if (this.#checksInTurn++ === 0) setImmediate(() => (this.#checksInTurn = 0));
    const isQuiet = this.#checksInTurn <= IN_PLACE && this.#underWay.size === 0;
    if (this.#pool === undefined || isQuiet) return secp256k1.verify(claim.signature, claim.hash, claim.key);
    const verdict: Promise<boolean> = this.#pool.areValid([claim]).then((isValid) => {
      this.#underWay.delete(verdict);
      return isValid;
    });
    this.#underWay.add(verdict);
    return verdict;
  }

  /** Resolves when the threads answer next. Undefined if they have nothing to do. */
  get nextVerdict(): Promise<unknown> | undefined {
    return this.#underWay.values().next().value;
  }

  /** Ends the threads once they have answered, so that no request fails for it. Later checks are made in place. */
  async stop(): Promise<void> {
    const pool = this.#pool;
    this.#pool = undefined;
    await Promise.all(this.#underWay);
    pool?.stop();
    // The requests that waited reach the ledger before the paywall closes it.
    await new Promise(setImmediate);
  }
}
