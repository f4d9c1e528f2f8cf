import { spendableMsat } from '../../../machines/stream/terms.ts';
import { portable as secp256k1 } from '../../../protocols/crypto/portable.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { credentialWriter, type PaymentChallenge } from '../../../protocols/http402/payment-scheme.ts';
import { keyProofHash, type StreamPayload } from '../../../protocols/http402/stream-method.ts';
import type { PurseContent } from '../../../protocols/stream/purse.ts';
import type { Msat } from '../../../protocols/units.ts';
import { termsOfPurse } from '../../stream-objects/purse-terms.ts';
import { VoucherSigner } from '../../stream-objects/voucher-signer.ts';
import { Asking } from '../asking.ts';
import { PayError } from '../errors.ts';
import type { Price } from '../offer.ts';
import { ChannelMeter } from './channel-meter.ts';
import type { Refusal } from './refusal.ts';

/** One stream channel as its payer uses it. Requests at the same time share it. */
export class Channel {
  /** The channel's outpoint. */
  readonly name: string;
  readonly origin: string;
  readonly meter: ChannelMeter;
  readonly asking = new Asking();
  /** The last price that the server stated for a route. */
  readonly prices = new Map<string, Price>();
  readonly #content: PurseContent;
  readonly #signer: VoucherSigner;
  readonly #keyProof: string;
  /** Writes credentials for the server's latest challenge, which each payment sends back. */
  #write: ((payload: StreamPayload) => string) | undefined;
  /** True once the server has taken the channel in this program. Until then each payment carries its terms. */
  #isOpen = false;
  /** Why the channel pays nothing now. */
  #refusedBecause: { readonly reason: PayError; readonly untilMs: number } | undefined;

  constructor(content: PurseContent) {
    const terms = termsOfPurse(content);
    this.name = content.channel;
    this.origin = new URL(content.payee).origin;
    this.meter = new ChannelMeter(spendableMsat(terms));
    this.#content = content;
    this.#signer = new VoucherSigner(terms, content.payerSecret);
    this.#keyProof = hexOf(secp256k1.sign(keyProofHash(content.channel), content.payerSecret));
  }

  /** Says why the channel pays nothing now. Undefined if it can pay. */
  get refusal(): PayError | undefined {
    const { reason, untilMs = 0 } = this.#refusedBecause ?? {};
    return Date.now() < untilMs ? reason : undefined;
  }

  /** Notes how the server wants to be paid for a route. */
  note(route: string, challenge: PaymentChallenge, price: Price): void {
    this.#write = credentialWriter(challenge);
    this.prices.set(route, price);
  }

  /**
   * Writes the `Authorization` that allows the server to take all that is spent and reserved now. With `ahead`, the
   * request that carries it buys nothing itself.
   */
  authorization(purpose: { readonly ahead?: true } = {}): string {
    const { channel, capacitySat, expiryHeight, refundKey, payeeSalt } = this.#content;
    const payment = Object.assign(this.#payment(this.meter.totalMsat), purpose);
    return this.#credential(
      this.#isOpen
        ? { action: 'voucher', channel, ...payment }
        : {
            action: 'open',
            channel,
            ...payment,
            capacitySat: String(capacitySat),
            expiryHeight,
            payerKey: hexOf(this.#signer.payerKey),
            refundKey: hexOf(refundKey),
            payeeSalt: hexOf(payeeSalt),
          },
    );
  }

  /** Writes the `Authorization` that asks the server to close the channel with what was spent. */
  closing(spentMsat: Msat): string {
    return this.#credential({ action: 'close', channel: this.name, ...this.#payment(spentMsat) });
  }

  /** The server has taken a payment. */
  accepted(): void {
    this.#isOpen = true;
  }

  /**
   * Takes note of a 402 for a request that was sent with the total `sentMsat`. Afterwards the request can be sent again,
   * or `refusal` says why not. Throws `PayError` if the server lies.
   */
  refused({ problem, state, retryAfterMs }: Refusal, sentMsat: Msat, priceMsat: Msat): void {
    switch (problem) {
      case 'session/unconfirmed':
        return this.#refuse('waits for a block', 'try again after the next block', Date.now() + retryAfterMs);
      case 'session/channel-not-found':
        // A server that has lost its memory takes the channel's terms again.
        if (this.#isOpen) this.#isOpen = false;
        else this.#refuse('is unknown to the server', 'open another one with `runnel stream open`');
        return;
      case 'session/closing':
        return this.#refuse('is closing', 'open another one with `runnel stream open`');
      // The challenge was too old, and the 402 has brought another one.
      case 'invalid-challenge':
      case 'payment-expired':
        return;
      default:
        if (state !== undefined) return this.#learn(state, sentMsat, priceMsat);
        this.#refuse(`is not taken by the server (${problem ?? 'it gives no reason'})`, 'ask the owner of the server');
    }
  }

  /** Pays the server no more, and returns the reason. */
  stop(reason: PayError): PayError {
    this.#refusedBecause = { reason, untilMs: Number.POSITIVE_INFINITY };
    return reason;
  }

  #learn({ channel, totalMsat, signature, spentMsat }: NonNullable<Refusal['state']>, sentMsat: Msat, priceMsat: Msat) {
    const said = { totalMsat: BigInt(totalMsat), spentMsat: BigInt(spentMsat) };
    const isOurs =
      channel === this.name && this.#signer.hasSigned({ totalMsat: said.totalMsat, signature: bytesOf(signature) });
    if (!isOurs) {
      const message = `${this.origin} says that the stream channel has paid ${totalMsat} msat, which nobody has signed`;
      throw this.stop(new PayError('overcharged', message, { hint: 'ask the owner of the server what it counted' }));
    }
    if (this.meter.learn(said, sentMsat, priceMsat)) return;
    const message = `${this.origin} takes payments of the stream channel and says that they are spent`;
    const hint = 'give each program a purse of its own; if only one uses this purse, the server does not count well';
    this.stop(new PayError('overcharged', message, { hint }));
  }

  #refuse(why: string, hint: string, untilMs = Number.POSITIVE_INFINITY): void {
    const reason = new PayError('channel_unusable', `the stream channel to ${this.origin} ${why}`, { hint });
    this.#refusedBecause = { reason, untilMs };
  }

  #payment(totalMsat: Msat): Pick<StreamPayload, 'totalMsat' | 'signature' | 'keyProof'> {
    const signature = hexOf(this.#signer.sign(totalMsat).signature);
    return { totalMsat: String(totalMsat), signature, keyProof: this.#keyProof };
  }

  #credential(payload: StreamPayload): string {
    if (this.#write === undefined) throw new Error('the server must say first how it wants to be paid');
    return this.#write(payload);
  }
}
