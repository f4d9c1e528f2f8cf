import type { Voucher } from '../../../../machines/stream/terms.ts';
import { STREAM_METHOD, type StreamPayload } from '../../../../protocols/http402/stream-method.ts';
import { toMsat, type Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { problemAnswer, type Answer } from '../admission/answer.ts';
import type { Holder, PauseNotice } from '../admission/holder.ts';
import { receiptOf } from '../admission/receipts.ts';
import type { Refusal } from '../admission/refusal.ts';
import type { StreamAccount } from '../credit/stream-account.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { Tariff } from '../prices.ts';
import type { LedgerStore, StreamStore } from '../store.ts';
import { insufficient, notWhatWasSpent } from './stream-refusals.ts';
import type { StreamReporter } from './stream-reporter.ts';

export interface StreamHolderOptions {
  readonly accounts: StreamStore;
  readonly ledger: LedgerStore;
  readonly reporter: StreamReporter;
  readonly clock: Clock;
}

export interface StreamProof {
  readonly account: StreamAccount;
  readonly challengeId: string;
  readonly payload: StreamPayload;
  /** The payload's total and signature. */
  readonly voucher: Voucher;
}

/** The payer of a stream channel, who has proven that by a signature. */
export class StreamHolder implements Holder {
  readonly pays = 'whenSpent';
  readonly #proof: StreamProof;
  readonly #options: StreamHolderOptions;

  constructor(proof: StreamProof, options: StreamHolderOptions) {
    this.#proof = proof;
    this.#options = options;
  }

  get account(): StreamAccount {
    return this.#proof.account;
  }

  get receipt(): Holder['receipt'] {
    const { channel, authorizedMsat } = this.account;
    const { challengeId } = this.#proof;
    return { method: STREAM_METHOD, reference: channel, challengeId, authorizedMsat: String(authorizedMsat) };
  }

  answer(request: PaidRequest, tariff: Tariff): Promise<Answer> | undefined {
    const { payload, voucher } = this.#proof;
    if (payload.action === 'close') return this.#close(voucher);
    const isAhead = payload.ahead ?? looksAhead(request, tariff, payload);
    return isAhead ? this.#signAhead() : undefined;
  }

  insufficient(): Refusal {
    return insufficient(this.account);
  }

  /** This is the event of draft-tempo-session-00 with millisatoshis, since `Payment` has none for all methods. */
  pauseNotice(missingMsat: Msat): PauseNotice {
    const { channel, authorizedMsat, freeMsat, terms } = this.account;
    return {
      event: 'payment-need-voucher',
      data: {
        channelId: channel,
        requiredCumulative: String(authorizedMsat - freeMsat + missingMsat),
        acceptedCumulative: String(authorizedMsat),
        deposit: String(toMsat(terms.capacitySat)),
      },
    };
  }

  /** The answer that this total pays for may flow from another instance. */
  async #signAhead(): Promise<Answer> {
    await this.#options.accounts.refresh(this.account);
    return this.#answer('');
  }

  async #close(voucher: Voucher): Promise<Answer> {
    const { account } = this;
    const { accounts, ledger, reporter } = this.#options;
    if (account.state !== 'asked' && account.state !== 'closing') {
      const closing = await accounts.close(account, voucher);
      if (closing === 'busy') return busy;
      if (closing === 'notWhatWasSpent') throw notWhatWasSpent(account);
      await ledger.synced();
      await reporter.report(account);
    }
    const { channel, spentMsat, closingTxid } = account;
    return this.#answer(JSON.stringify({ channel, state: 'closing', spentMsat: String(spentMsat), closingTxid }));
  }

  #answer(body: string): Answer {
    return {
      status: 200,
      headers: {
        'content-type': 'application/json',
        'cache-control': 'no-store',
        'payment-receipt': receiptOf(this, this.#options.clock, 0n),
      },
      body,
    };
  }
}

/**
 * Payers of the first release do not say that a request only signs ahead. They send HEAD for that, or an empty POST
 * where a route takes nothing else. What they buy always has an idempotency key.
 */
function looksAhead(request: PaidRequest, { unit }: Tariff, { keyProof }: StreamPayload): boolean {
  if (unit !== 'second' && unit !== 'byte') return false;
  if (request.method === 'HEAD') return true;
  const isEmptyPost = request.method === 'POST' && request.header('content-length') === '0';
  return isEmptyPost && keyProof === undefined && request.header('idempotency-key') === undefined;
}

const busy = problemAnswer(
  409,
  {
    title: 'Requests are under way',
    detail: 'The channel is paying for a response that is still being sent. Finish or cancel that request first.',
  },
  { 'retry-after': '1' },
);
