import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import type { Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { isSignedBy } from '../../lightning/streams/voucher-signer.ts';
import type { ClosingOptions } from './closing.ts';
import { StreamError } from './errors.ts';
import { readPayment, writePayment } from './payment-bytes.ts';

/** What a payment has changed. */
export interface Received {
  /** How much more was paid than before: 0 if the payment is older than another one, or repeated. */
  readonly msat: Msat;
  /** What was paid in all. */
  readonly totalMsat: Msat;
  /** True if the payer wants the channel to be closed. */
  readonly asksToClose: boolean;
}

/**
 * Is paid through a stream channel. The program gives it the bytes that come from the payer, and keeps `best` on disk
 * before it does what was paid for.
 */
export class StreamPayee {
  readonly terms: StreamTerms;
  readonly #hashes: VoucherHashes;
  #best: Voucher | undefined;

  /** `best` is what an earlier program has kept. Throws `StreamError` if it is no payment of this channel. */
  constructor(terms: StreamTerms, best?: Uint8Array) {
    this.terms = terms;
    this.#hashes = new VoucherHashes(terms);
    if (best !== undefined) this.receive(best);
  }

  /** What was paid in all. */
  get totalMsat(): Msat {
    return this.#best?.totalMsat ?? 0n;
  }

  /** The payment with the highest total. It is all that closing takes, and it lets a payer go on that lost its memory. */
  get best(): Uint8Array | undefined {
    return this.#best && writePayment('payment', this.#best);
  }

  /** Takes a payment. Throws `StreamError` `payment_malformed` or `payment_unsigned`, and then nothing has changed. */
  receive(payment: Uint8Array): Received {
    const { kind, ...voucher } = readPayment(payment);
    if (!isSignedBy(this.terms.payerKey, this.#hashes, voucher)) {
      throw new StreamError('payment_unsigned', `the payer has not signed a total of ${formatMsat(voucher.totalMsat)}`);
    }
    const beforeMsat = this.totalMsat;
    if (this.#best === undefined || voucher.totalMsat > beforeMsat) this.#best = voucher;
    return { msat: this.totalMsat - beforeMsat, totalMsat: this.totalMsat, asksToClose: kind === 'close' };
  }

  /**
   * Resolves with the transaction that takes what was paid, and gives the rest back to the payer. It must be in a block
   * before the channel expires. Rejects with `StreamError` `closing_worthless` if nothing would be left after the fee.
   */
  async closingTransaction(options: ClosingOptions): Promise<Uint8Array> {
    // A page that only pays needs none of this.
    const { buildClosing } = await import('./closing.ts');
    return buildClosing(this.terms, this.#best, options);
  }
}
