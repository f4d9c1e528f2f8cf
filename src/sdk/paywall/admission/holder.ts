import type { Receipt } from '../../../../protocols/http402/payment-scheme.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Account } from '../credit/account.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { Tariff } from '../prices.ts';
import type { Awaitable } from '../store.ts';
import type { Answer } from './answer.ts';
import type { Refusal } from './refusal.ts';

/** Tells readers of server-sent events why no more of them come. */
export interface PauseNotice {
  readonly event: string;
  readonly data: object;
}

/** Who sent a valid credential, and for which account. */
export interface Holder {
  readonly account: Account;
  /**
   * When the seller gains money that it did not have: `now` with a Lightning payment that was not known before, and
   * `whenSpent` through a stream channel, whose payer gets back what it has only signed.
   */
  readonly pays: 'now' | 'whenSpent' | 'never';
  /** What all receipts for this credential say. */
  readonly receipt: Pick<Receipt, 'method' | 'reference' | 'challengeId' | 'authorizedMsat'>;
  /** Answers a request that is about the money itself. Returns undefined if the app is to answer. */
  answer(request: PaidRequest, tariff: Tariff): Promise<Answer> | undefined;
  /** Says that the account has too little for a request. */
  insufficient(): Refusal;
  /** Describes a pause that ends when this much more is paid. */
  pauseNotice(missingMsat: Msat): PauseNotice;
}

/** Looks for the holder of one credential, and throws `Refusal` if it proves nothing. */
export type HolderSearch = () => Awaitable<Holder | undefined>;
