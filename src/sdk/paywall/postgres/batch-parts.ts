/** What `runnel_paywall.run_batch` hears and says of one account. Amounts are texts, since JSON has no bigint. */
import type { CreditState } from '../../../../machines/credit/credit.machine.ts';
import { emptyMeter } from '../../../../machines/credit/meter.ts';
import type { Voucher } from '../../../../machines/stream/terms.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { Answer } from '../admission/answer.ts';
import type { Account } from '../credit/account.ts';
import { CreditAccount } from '../credit/credit-account.ts';
import { StreamAccount, type StreamState } from '../credit/stream-account.ts';
import type { PaidBefore } from '../store.ts';

interface VoucherJson {
  readonly totalMsat: string;
  readonly signature: string;
}

/** Names the claim of an idempotency key. The key is in hex, since PostgreSQL's texts cannot hold every character. */
export interface ClaimJson {
  readonly key: string;
  readonly run: string;
}

export interface DebitJson extends Partial<ClaimJson> {
  readonly spentMsat: string;
  readonly route: string;
  readonly requests: number;
  /** The other fields are those of a request with a key. This is what it has cost so far. */
  readonly allMsat?: string;
  readonly requestHash?: string;
  readonly isRedirect?: boolean | undefined;
  readonly head?: string | undefined;
  /** In base64. */
  readonly body?: string | undefined;
}

/** The function goes through the fields in this order. */
export interface Part {
  readonly id: string;
  readonly vouchers: readonly VoucherJson[];
  readonly debits: readonly DebitJson[];
  /** What this instance still holds after the debits. It is a total, so a lost batch leaves no error behind. */
  readonly heldMsat: string;
  readonly wantsMsat: readonly string[];
  readonly releases: readonly ClaimJson[];
  readonly renewals: readonly ClaimJson[];
  readonly claims: readonly ClaimJson[];
}

interface PaidJson {
  readonly requestHash: string;
  readonly spentMsat: string;
  readonly repeats: number;
  readonly isRedirect: boolean;
  readonly head: string | null;
  readonly body: string | null;
}

export type ClaimOutcome = 'busy' | 'new' | PaidJson;

/** The account after its part, and the verdicts in the order of the questions. */
export interface Outcome {
  readonly state: string;
  readonly paidMsat: string;
  /** With refunds. */
  readonly spentMsat: string;
  /** What other instances hold. */
  readonly othersMsat: string;
  readonly freeMsat: string;
  readonly returnInvoice: string | null;
  readonly stream: {
    readonly needsKeyProof: boolean;
    readonly hasSignedNothing: boolean;
    readonly due: VoucherJson;
    readonly latest: VoucherJson;
  } | null;
  readonly debits: readonly boolean[];
  readonly wants: readonly boolean[];
  readonly claims: readonly ClaimOutcome[];
  /** The runs that another instance waits for, or has replaced. */
  readonly stops: readonly string[];
}

export const voucherJson = ({ totalMsat, signature }: Voucher): VoucherJson => ({
  totalMsat: String(totalMsat),
  signature: hexOf(signature),
});

const voucherOf = ({ totalMsat, signature }: VoucherJson): Voucher => ({
  totalMsat: BigInt(totalMsat),
  signature: bytesOf(signature),
});

/** A route may hold a stranger's text. PostgreSQL would refuse the whole batch for a NUL, or for half a surrogate pair. */
export const storableText = (text: string): string => text.replace(/[\0\p{Surrogate}]/gu, '\uFFFD');

export function paidBeforeOf({ requestHash, spentMsat, repeats, isRedirect, head, body }: PaidJson): PaidBefore {
  const answer =
    head === null
      ? undefined
      : { body: Buffer.from(body ?? '', 'base64'), ...(JSON.parse(head) as Omit<Answer, 'body'>) };
  return { requestHash: bytesOf(requestHash), spentMsat: BigInt(spentMsat), repeats, isRedirect, answer };
}

/** Brings an account up to date. The outcome is null if the database has no such account. */
export function observe(account: Account, outcome: Outcome | null): void {
  if (outcome === null) {
    if (account instanceof StreamAccount) account.state = 'closing';
    else account.observe(emptyMeter);
    return;
  }
  const { state, stream, returnInvoice } = outcome;
  if (account instanceof CreditAccount) {
    account.terms = { state: state as CreditState, refund: undefined, returnInvoice: returnInvoice ?? undefined };
  } else if (account instanceof StreamAccount && stream !== null) {
    account.state = state as StreamState;
    account.needsKeyProof ||= stream.needsKeyProof;
    account.hasSignedNothing ||= stream.hasSignedNothing;
    account.observeSigned(voucherOf(stream.due), voucherOf(stream.latest));
  }
  const [authorizedMsat, spentMsat] = [BigInt(outcome.paidMsat), BigInt(outcome.spentMsat)];
  account.observe({ authorizedMsat, spentMsat, reservedMsat: authorizedMsat - spentMsat - BigInt(outcome.freeMsat) });
}
