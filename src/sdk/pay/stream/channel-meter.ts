import { authorize, emptyMeter, reserve, settle, type Meter } from '../../../../machines/credit/meter.ts';
import { maxOf, minOf, toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import type { Standing } from '../../../lightning/payments/http-records/allowance-terms.ts';

/** With the next request, a payee that lies gets 3 prices. That is as much as a payer signs ahead of a stream. */
const MOST_UNSERVED = 2n;
/** Honest payees lose an answer now and then, so one part in so many of what they serve makes up for that. */
const SERVED_PER_FORGIVEN = 100n;

/** What the payee says of a channel, with a total that the payer has signed. */
export interface SaidState {
  readonly totalMsat: Msat;
  readonly spentMsat: Msat;
}

/** One signature is good for all totals of the same number of whole satoshis. */
const signedOf = (totalMsat: Msat): Msat => toMsat(toSatCeil(totalMsat));

/**
 * Counts what the payer of one stream channel has signed, spent and reserved. Only `hold` signs more, and never above
 * what is spent and reserved then. A request without an answer counts as not spent, so the next one uses its signature.
 * Whatever the payee then says is spent, and has not served, adds up in `unservedMsat`.
 */
export class ChannelMeter {
  readonly #capacityMsat: Msat;
  #meter: Meter = emptyMeter;
  #unservedMsat: Msat = 0n;
  /** What was served, and has not made up for anything yet. */
  #servedMsat: Msat = 0n;
  /** The highest price of a request, or of a second of a stream. */
  #priceMsat: Msat = 0n;
  /** True if a request has gone without its answer, or met another program's total, and nothing was served since. */
  #isInDoubt = false;
  /** What other programs have spent, as the payee says. It is only shown: no signature depends on it. */
  #elsewhereMsat: Msat = 0n;

  constructor(capacityMsat: Msat) {
    this.#capacityMsat = capacityMsat;
  }

  /** The highest total that the payer has signed, or is about to. */
  get totalMsat(): Msat {
    return this.#meter.authorizedMsat;
  }

  /** What the payee has taken without serving anything for it. */
  get unservedMsat(): Msat {
    return this.#unservedMsat;
  }

  /** True if the payee has taken so much without serving that it must get no more. */
  get isCheated(): boolean {
    return this.#unservedMsat > MOST_UNSERVED * this.#priceMsat;
  }

  /** What can still be spent. */
  get leftMsat(): Msat {
    return maxOf(this.#capacityMsat - this.#meter.spentMsat - this.#meter.reservedMsat, 0n);
  }

  /** What is left for all programs that have the purse. */
  get restMsat(): Msat {
    return maxOf(this.leftMsat - this.#elsewhereMsat, 0n);
  }

  /** What a later program needs to go on from here. Requests under way count as served. */
  get standing(): Standing {
    const { authorizedMsat: totalMsat, spentMsat, reservedMsat } = this.#meter;
    return { totalMsat, spentMsat: minOf(spentMsat + reservedMsat, totalMsat), unservedMsat: this.#unservedMsat };
  }

  /** Goes on where an earlier program has stopped, unless this one has begun. */
  resume({ totalMsat, spentMsat, unservedMsat }: Standing): void {
    if (this.totalMsat > 0n) return;
    this.#meter = { authorizedMsat: minOf(totalMsat, this.#capacityMsat), spentMsat, reservedMsat: 0n };
    this.#unservedMsat = unservedMsat;
  }

  /** Notes the price of a request, or of a second of a stream. */
  notePrice(priceMsat: Msat): void {
    if (priceMsat > this.#priceMsat) this.#priceMsat = priceMsat;
  }

  /** Returns how much more the payee could take if this amount were held. */
  costOf(amountMsat: Msat): Msat {
    const { authorizedMsat, spentMsat, reservedMsat } = this.#meter;
    return maxOf(signedOf(spentMsat + reservedMsat + amountMsat) - signedOf(authorizedMsat), 0n);
  }

  /** Reserves an amount, which must be left. */
  hold(amountMsat: Msat): void {
    const { spentMsat, reservedMsat } = this.#meter;
    this.#meter = reserve(authorize(this.#meter, spentMsat + reservedMsat + amountMsat), amountMsat) ?? this.#meter;
  }

  /** Notes that so much was served of an amount that was held, and frees the rest. */
  settle(amountMsat: Msat, servedMsat: Msat): void {
    this.#meter = settle(this.#meter, amountMsat, servedMsat);
    if (servedMsat > 0n) this.#isInDoubt = false;
    if (this.#unservedMsat === 0n) return;
    this.#servedMsat += servedMsat;
    this.#unservedMsat = maxOf(this.#unservedMsat - this.#servedMsat / SERVED_PER_FORGIVEN, 0n);
    this.#servedMsat %= SERVED_PER_FORGIVEN;
  }

  /** Notes that the payee has taken so much of an amount that was held, and has served nothing. */
  lose(amountMsat: Msat, takenMsat: Msat): void {
    this.#meter = settle(this.#meter, amountMsat, takenMsat);
    this.#unservedMsat += takenMsat;
    this.#isInDoubt = true;
  }

  /**
   * Holds up to this amount of what the payee was thought to have taken without serving, and returns how much that is. An
   * answer that costs by the second takes what is signed ahead while its first byte is awaited, and says so only then.
   */
  explain(amountMsat: Msat): Msat {
    const { authorizedMsat, spentMsat, reservedMsat } = this.#meter;
    const heldMsat = maxOf(minOf(amountMsat, minOf(this.#unservedMsat, spentMsat)), 0n);
    this.#meter = { authorizedMsat, spentMsat: spentMsat - heldMsat, reservedMsat: reservedMsat + heldMsat };
    this.#unservedMsat -= heldMsat;
    return heldMsat;
  }

  /**
   * Hears what the payee has left of the highest total that it knows. If that is the last one of this program, and no
   * other request is under way, it shows what became of lost requests, and what answers have cost that were only
   * estimated. Returns what was spent beside what this payer has counted, which may be negative, or undefined if it shows
   * nothing.
   */
  hear(leftMsat: Msat, totalMsat: Msat): Msat | undefined {
    const { authorizedMsat, spentMsat, reservedMsat } = this.#meter;
    const moreMsat = maxOf(totalMsat - leftMsat, 0n) - spentMsat;
    const isSettled = reservedMsat === 0n && totalMsat === authorizedMsat;
    this.#elsewhereMsat = isSettled ? 0n : maxOf(moreMsat - reservedMsat, 0n);
    if (!isSettled) return undefined;
    this.#meter = { authorizedMsat, spentMsat: spentMsat + moreMsat, reservedMsat };
    this.#unservedMsat = maxOf(this.#unservedMsat + moreMsat, 0n);
    return moreMsat;
  }

  /**
   * Learns why the payee did not take a request that was sent with the total `sentMsat` and costs `priceMsat`. The
   * payer must have signed the total that the payee names.
   *
   * A signature that this program has not made comes from another one, or from a time before a restart: it costs nothing
   * to believe that all of it is spent. All else that the payee calls spent, it has not served.
   */
  learn({ totalMsat, spentMsat }: SaidState, sentMsat: Msat, priceMsat: Msat): void {
    const { authorizedMsat: ownMsat, spentMsat: knownMsat, reservedMsat } = this.#meter;
    const isNews = signedOf(totalMsat) > signedOf(ownMsat);
    // Meanwhile the payee may have heard of a higher total, by which the request can be sent again.
    if (!isNews && sentMsat < ownMsat) return;
    // If enough seems to be left, the payee has reserved it for answers that have not ended.
    const usedMsat = spentMsat + priceMsat > totalMsat ? minOf(spentMsat, totalMsat) : totalMsat;
    const moreMsat = maxOf(usedMsat - knownMsat - (isNews ? 0n : reservedMsat), 0n);
    this.#meter = { authorizedMsat: maxOf(ownMsat, totalMsat), spentMsat: knownMsat + moreMsat, reservedMsat };
    this.#elsewhereMsat = 0n;
    if (isNews) {
      // A payee could show each of two programs what the other has just signed, without end.
      if (this.#isInDoubt) this.#unservedMsat += priceMsat;
      this.#isInDoubt = true;
      return;
    }
    // An earlier program may have spent the rest of the first satoshi that this one signs.
    const earlierMsat = knownMsat === 0n ? maxOf(usedMsat - ownMsat, 0n) : 0n;
    this.#unservedMsat += maxOf(moreMsat - earlierMsat, 0n);
  }
}
