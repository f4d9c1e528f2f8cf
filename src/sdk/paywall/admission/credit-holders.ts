import { problemOf } from '../../../../protocols/http402/problems.ts';
import { toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { CreditAccount } from '../credit/credit-account.ts';
import type { LedgerStore } from '../store.ts';
import { problemAnswer, type Answer } from './answer.ts';
import { verifyCredential, type Proof } from './credentials.ts';
import type { Holder, PauseNotice } from './holder.ts';
import { receiptOf } from './receipts.ts';
import type { RefundOutcome, Refunds } from './refunds.ts';
import { Refusal } from './refusal.ts';

/** Verified credentials are remembered by their text, since clients send the same one with each request. */
const MAX_REMEMBERED = 5_000;
/** Longer ones are verified each time. */
const MAX_REMEMBERED_LENGTH = 4_096;

export interface CreditHoldersOptions extends SessionActionsOptions {
  readonly rootKey: Uint8Array;
}

/** Finds the credits that credentials open. The first credential for a payment adds the payment to its credit. */
export class CreditHolders {
  readonly #options: CreditHoldersOptions;
  readonly #proofs = new BoundedMap<string, Proof>(MAX_REMEMBERED);

  constructor(options: CreditHoldersOptions) {
    this.#options = options;
  }

  /** Returns the holder of a credential that came before. */
  known(authorization: string): Holder | undefined {
    const proof = this.#proofs.get(authorization);
    const account = proof && this.#options.ledger.recent(proof.creditId);
    return account && new CreditHolder(account, proof, false, this.#options);
  }

  /** Returns undefined if the `Authorization` header has no credential for a credit. Throws what `verifyCredential` does. */
  async find(authorization: string): Promise<Holder | undefined> {
    const { rootKey, ledger } = this.#options;
    const proof = verifyCredential(rootKey, authorization);
    if (proof === undefined) return undefined;
    let hasPaid = false;
    const account = await this.#accountOf(proof, () => (hasPaid = true));
    // The first one stays: who knows the preimage of such a session could open it again.
    if (proof.action === 'spend' && proof.returnInvoice !== undefined && account.terms.returnInvoice === undefined) {
      await ledger.noteReturnInvoice(account, proof.returnInvoice);
    }
    if (proof.action === 'spend' && authorization.length <= MAX_REMEMBERED_LENGTH) {
      this.#proofs.set(authorization, { ...proof, creditId: account.id });
    }
    return new CreditHolder(account, proof, hasPaid, this.#options);
  }

  /** Returns the holder of a browser's credit. Its receipts name the credit, since a cookie names no payment. */
  async ofCookie(creditId: string): Promise<Holder | undefined> {
    const account = await this.#options.ledger.find(creditId);
    return (
      account && new CreditHolder(account, { action: 'spend', creditId, paymentHash: creditId }, false, this.#options)
    );
  }

  async #accountOf(proof: Proof, onPaid: () => void): Promise<CreditAccount> {
    const { creditId, sessionId, paymentHash, amountMsat } = proof;
    const { ledger } = this.#options;
    const session = sessionId === undefined ? undefined : await ledger.ownerOf(sessionId);
    if (sessionId !== undefined && session === undefined) throw notFound();
    const expectedId = session?.id ?? creditId;
    const account =
      amountMsat === undefined
        ? await ledger.ownerOf(paymentHash)
        : await ledger.topUp({ creditId: expectedId, paymentHash, amountMsat }, onPaid);
    if (account === undefined) throw notFound();
    if (account.id === expectedId) return account;
    // Anybody can pay into anybody's credit. That must not open the credit to the payer. But clients of sessions name a
    // credit by its first payment, and send the latest challenge, which was for another one. They open a session with a
    // return invoice. For all others the challenge stays a second secret: forwarding nodes learn the preimage too.
    const isSession =
      sessionId === undefined && account.id === paymentHash && account.terms.returnInvoice !== undefined;
    if (!isSession) throw new Refusal('invalid-challenge', 'this payment went to another credit');
    return account;
  }
}

const notFound = (): Refusal => new Refusal('lightning/session-not-found', 'nothing was paid for this');

class CreditHolder implements Holder {
  readonly account: CreditAccount;
  readonly pays: Holder['pays'];
  readonly #proof: Proof;
  readonly #actions: SessionActionsOptions;

  constructor(account: CreditAccount, proof: Proof, hasPaid: boolean, actions: SessionActionsOptions) {
    this.account = account;
    this.pays = hasPaid ? 'now' : 'never';
    this.#proof = proof;
    this.#actions = actions;
  }

  get receipt(): Holder['receipt'] {
    return { method: 'lightning', reference: this.#proof.paymentHash, challengeId: this.#proof.challengeId };
  }

  answer(): Promise<Answer> | undefined {
    return this.#proof.action === 'spend' ? undefined : answerAction(this, this.#proof, this.#actions);
  }

  insufficient(): Refusal {
    const { account } = this;
    return new Refusal(
      'lightning/insufficient-balance',
      'Your credit is too small for this request. A payment tops it up.',
      { account },
    );
  }

  /** This is the event of draft-lightning-session-00, "payment-need-topup Event". */
  pauseNotice(missingMsat: Msat): PauseNotice {
    return {
      event: 'payment-need-topup',
      data: {
        sessionId: this.#proof.paymentHash,
        balanceSpent: Number(toSatCeil(this.account.spentMsat)),
        balanceRequired: Number(toSatCeil(missingMsat)),
      },
    };
  }
}

export interface SessionActionsOptions {
  readonly ledger: LedgerStore;
  readonly refunds: Refunds;
  readonly clock: Pick<Clock, 'now'>;
}

/** Answers a request that is about the credit itself. It costs nothing, and no handler sees it. */
async function answerAction(
  holder: Pick<Holder, 'receipt'> & { readonly account: CreditAccount },
  proof: Proof,
  { ledger, refunds, clock }: SessionActionsOptions,
): Promise<Answer> {
  const { account } = holder;
  // A payer that hears of its top-up must find it again after a crash.
  if (proof.action === 'topUp') await ledger.synced();
  let outcome: RefundOutcome = {};
  if (proof.action === 'close') {
    // Forwarding nodes know the preimage too, and could name an invoice of their own.
    const returnInvoice = account.terms.returnInvoice ?? proof.returnInvoice;
    if (returnInvoice === undefined) return noReturnInvoice;
    outcome = await refunds.close(account, returnInvoice);
  }
  return {
    status: 200,
    headers: {
      'content-type': 'application/json',
      'cache-control': 'no-store',
      'payment-receipt': receiptOf(holder, clock, 0n, outcome),
    },
    body: JSON.stringify({ leftMsat: String(account.leftMsat), ...outcome }),
  };
}

const noReturnInvoice = problemAnswer(400, {
  ...problemOf('lightning/invalid-return-invoice'),
  detail: 'To get back what is left, send an invoice of yours as returnInvoice.',
});
