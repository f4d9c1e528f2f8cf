import { spendableMsat, type StreamTerms } from '../../../machines/stream/terms.ts';
import { parsePurse } from '../../../protocols/stream/purse.ts';
import type { Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { VoucherSigner } from '../../lightning/streams/voucher-signer.ts';
import { StreamError } from './errors.ts';
import { readPayment, writePayment } from './payment-bytes.ts';
import { termsOfPurse } from './purse-terms.ts';

/** Pays through a stream channel. Each payment is some bytes, which the program sends to the payee as it likes. */
export class StreamPayer {
  readonly terms: StreamTerms;
  readonly #signer: VoucherSigner;
  #totalMsat: Msat = 0n;

  /** `secret` is that of the payer's key, 32 bytes. */
  constructor(terms: StreamTerms, secret: Uint8Array) {
    this.terms = terms;
    this.#signer = new VoucherSigner(terms, secret);
  }

  /** Takes the channel of a purse, which `runnel stream purse` shows. Throws `PurseError` if the text is none. */
  static ofPurse(purse: string): StreamPayer {
    const content = parsePurse(purse);
    return new StreamPayer(termsOfPurse(content), content.payerSecret);
  }

  /** What was paid in all. */
  get totalMsat(): Msat {
    return this.#totalMsat;
  }

  /** What can still be paid. */
  get leftMsat(): Msat {
    return spendableMsat(this.terms) - this.#totalMsat;
  }

  /** Pays an amount. Throws `StreamError` `capacity_exceeded` if the channel has less. */
  pay(amountMsat: Msat): Uint8Array {
    if (amountMsat < 0n) throw new RangeError(`expected an amount of 0 msat or more, got ${amountMsat}`);
    if (amountMsat > this.leftMsat) {
      const [asked, left] = [formatMsat(amountMsat), formatMsat(this.leftMsat)];
      throw new StreamError('capacity_exceeded', `${asked} cannot be paid: the channel has ${left} left`);
    }
    this.#totalMsat += amountMsat;
    return writePayment('payment', this.#signer.sign(this.#totalMsat));
  }

  /** Asks the payee to close. The bytes are the last payment too. */
  close(): Uint8Array {
    return writePayment('close', this.#signer.sign(this.#totalMsat));
  }

  /**
   * Goes on after a restart with the best payment that the payee has. Throws `StreamError` `payment_unsigned` unless
   * the payer has signed it, so a payee cannot make up a total.
   */
  resume(payment: Uint8Array): void {
    const voucher = readPayment(payment);
    if (!this.#signer.hasSigned(voucher)) {
      throw new StreamError('payment_unsigned', 'the payee shows a payment that this payer has not signed');
    }
    if (voucher.totalMsat > this.#totalMsat) this.#totalMsat = voucher.totalMsat;
  }
}
