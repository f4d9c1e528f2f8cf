import { spendableMsat } from '../../../../machines/stream/terms.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { credentialWriter, type PaymentChallenge } from '../../../../protocols/http402/payment-scheme.ts';
import { keyProofHash, type StreamPayload } from '../../../../protocols/http402/stream-method.ts';
import type { PurseContent } from '../../../../protocols/stream/purse.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { VoucherSigner } from '../../../lightning/streams/voucher-signer.ts';
import { termsOfPurse } from '../../stream/purse-terms.ts';
import { Asking } from '../asking.ts';
import type { DayBudget } from '../day-budget.ts';
import { PayError } from '../errors.ts';
import type { Price } from '../offer.ts';
import { Allowance } from './allowance.ts';
import { ChannelMeter, type SaidState } from './channel-meter.ts';
import type { Refusal } from './refusal.ts';

/** A refusal comes sooner than this, since no handler runs for it. */
const REFUSED_WITHIN_MS = 1_000;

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
  readonly #allowance: Allowance;
  /** Resolves when the first paid request of this program has an answer, or is slow. */
  #first: Promise<void> | undefined;
  /** Writes credentials for the server's latest challenge, which each payment sends back. */
  #write: ((payload: StreamPayload) => string) | undefined;
  /** True once the server has taken the channel in this program. Until then each payment carries its terms. */
  #isOpen = false;
  /** Why the channel pays nothing now. */
  #refusedBecause: { readonly reason: PayError; readonly untilMs: number } | undefined;

  constructor(content: PurseContent, budget: DayBudget) {
    const terms = termsOfPurse(content);
    this.name = content.channel;
    this.origin = new URL(content.payee).origin;
    this.meter = new ChannelMeter(spendableMsat(terms));
    this.#content = content;
    this.#signer = new VoucherSigner(terms, content.payerSecret);
    this.#keyProof = hexOf(secp256k1.sign(keyProofHash(content.channel), content.payerSecret));
    this.#allowance = new Allowance({ budget, url: this.origin, channel: this.name, meter: this.meter });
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
   * Lets the first paid request go alone: its refusal shows what an earlier program has spent, and a server that serves
   * nothing gets no more for many requests than for one. Resolves with what the caller must call at its end.
   */
  async enter(): Promise<() => void> {
    let leave = (): void => undefined;
    if (this.#first !== undefined) await this.#first;
    else {
      this.#first = new Promise((resolve) => {
        const timer = setTimeout(resolve, REFUSED_WITHIN_MS);
        leave = () => resolve(clearTimeout(timer));
      });
    }
    return leave;
  }

  /**
   * Reserves an amount for something that costs `priceMsat` a request or second, so that the next payment covers it.
   * Resolves with the reason if the channel or the budget has too little left, or the server must get no more.
   */
  async hold(amountMsat: Msat, priceMsat: Msat): Promise<PayError | undefined> {
    const { meter } = this;
    meter.notePrice(priceMsat);
    for (;;) {
      if (amountMsat > meter.leftMsat) return this.#usedUp(amountMsat);
      if (meter.isCheated) return this.#cheated();
      if (this.#allowance.use(meter.costOf(amountMsat))) return void meter.hold(amountMsat);
      try {
        await this.#allowance.raise(() => meter.costOf(amountMsat));
      } catch (error) {
        if (error instanceof PayError) return error;
        throw error;
      }
    }
  }

  /** Gives back the part of the day's budget that was not signed. */
  close(): Promise<void> {
    return this.#allowance.giveBack();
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
        return this.#refuse(
          'is waiting for confirmations',
          'try again after the next block',
          Date.now() + retryAfterMs,
        );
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
        if (state !== undefined) return this.meter.learn(this.checked(state), sentMsat, priceMsat);
        this.#refuse(`is rejected by the server (${problem ?? 'it gives no reason'})`, 'ask the owner of the server');
    }
  }

  /** Pays the server no more, and returns the reason. */
  stop(reason: PayError): PayError {
    this.#refusedBecause = { reason, untilMs: Number.POSITIVE_INFINITY };
    return reason;
  }

  /** Returns what the server says of the channel. Throws `PayError` if the payer has not signed the total. */
  checked({ channel, totalMsat, signature, spentMsat }: NonNullable<Refusal['state']>): SaidState {
    const said = { totalMsat: BigInt(totalMsat), spentMsat: BigInt(spentMsat) };
    if (channel === this.name && this.#signer.hasSigned({ totalMsat: said.totalMsat, signature: bytesOf(signature) }))
      return said;
    const message = `${this.origin} says that the stream channel has paid ${formatMsat(said.totalMsat)}, which nobody has signed`;
    throw this.stop(new PayError('overcharged', message, { hint: 'ask the owner of the server what it charged for' }));
  }

  #cheated(): PayError {
    const unserved = formatMsat(this.meter.unservedMsat);
    const message = `${this.origin} has charged the stream channel ${unserved} for responses that never arrived`;
    const hint =
      'give each program its own stream channel; if only one program uses this channel, ask the owner of the server';
    // The node must know at once, since a program may end with this error.
    void this.close().catch(() => undefined);
    return this.stop(new PayError('overcharged', message, { hint }));
  }

  #usedUp(amountMsat: Msat): PayError {
    const [left, price] = [formatMsat(this.meter.leftMsat), formatMsat(amountMsat)];
    const message = `the stream channel to ${this.origin} has ${left} left, and the request costs ${price}`;
    return new PayError('budget_exceeded', message, { hint: 'open another one with `runnel stream open`' });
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
