import { problemOf } from '../../../../protocols/http402/problems.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { CreditAccount } from '../credit/credit-account.ts';
import type { LedgerStore } from '../store.ts';
import { problemAnswer, type Answer } from './answer.ts';
import type { Proof } from './credentials.ts';
import type { Holder } from './holder.ts';
import { receiptOf } from './receipts.ts';
import type { RefundOutcome, Refunds } from './refunds.ts';

export interface SessionActionsOptions {
  readonly ledger: LedgerStore;
  readonly refunds: Refunds;
  readonly clock: Pick<Clock, 'now'>;
}

/** Answers a request that is about the credit itself. It costs nothing, and no handler sees it. */
export async function answerAction(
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
