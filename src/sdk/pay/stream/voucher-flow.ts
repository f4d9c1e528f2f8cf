import { maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import { receiptOf, show, type Place } from '../credentials.ts';
import { PayError } from '../errors.ts';
import type { Costs, Flow } from '../flow.ts';
import type { Price } from '../offer.ts';
import type { Limits } from '../terms.ts';
import type { Channel } from './channel.ts';

/** The payer signs this many units ahead, or as much as the last second has cost: large files come faster then. */
const UNITS_AHEAD = 3n;

export interface VoucherFlowOptions {
  /** Where higher totals are sent. */
  readonly place: Place;
  readonly channel: Channel;
  readonly per: Price['per'];
  /** What is reserved for the beginning of the answer. */
  readonly heldMsat: Msat;
  readonly limits: Limits;
}

/** Pays for an answer through a stream channel, a few units ahead. The payments go to the same address by themselves. */
export class VoucherFlow implements Flow {
  readonly paymentHash = '';
  readonly #options: VoucherFlowOptions;
  #heldMsat: Msat;
  #spentMsat: Msat = 0n;
  /** What a unit costs, or the last second if that was more. */
  #priceMsat: Msat = 0n;
  #paying: Promise<unknown> = Promise.resolve();

  constructor(options: VoucherFlowOptions) {
    this.#options = options;
    this.#heldMsat = options.heldMsat;
  }

  get channel(): string {
    return this.#options.channel.name;
  }

  get paidMsat(): Msat {
    return this.#spentMsat;
  }

  get leftMsat(): Msat {
    return this.#heldMsat;
  }

  get restMsat(): Msat {
    return this.#heldMsat + this.#options.channel.meter.restMsat;
  }

  spend(amountMsat: Msat): void {
    this.#options.channel.meter.settle(amountMsat, amountMsat);
    this.#heldMsat -= amountMsat;
    this.#spentMsat += amountMsat;
  }

  step({ unitMsat, secondMsat, missingMsat }: Costs): { readonly leastMsat: Msat; readonly amountMsat: Msat } {
    // The measured price per second may be too high, since it includes the time until the first byte.
    this.#priceMsat = this.#options.per === 'byte' ? maxOf(unitMsat, secondMsat) : unitMsat;
    // What the server has taken without serving is part of what it may get ahead.
    const lessMsat = UNITS_AHEAD * unitMsat - this.#options.channel.meter.unservedMsat;
    const aheadMsat = maxOf(lessMsat, this.#priceMsat);
    const amountMsat = aheadMsat - this.#heldMsat;
    return {
      leastMsat: aheadMsat - aheadMsat / UNITS_AHEAD,
      amountMsat: missingMsat === undefined ? amountMsat : minOf(amountMsat, missingMsat),
    };
  }

  pay(amountMsat: Msat): Promise<Msat> {
    const paid = this.#pay(amountMsat);
    this.#paying = paid.catch(() => undefined);
    return paid;
  }

  async #pay(wantedMsat: Msat): Promise<Msat> {
    const { channel, place, limits } = this.#options;
    const { meter, origin } = channel;
    const amountMsat = minOf(wantedMsat, meter.leftMsat);
    if (amountMsat === 0n) {
      const hint = 'open another one with `runnel stream open`';
      throw new PayError('budget_exceeded', `the stream channel to ${origin} is used up`, { hint });
    }
    const refusal = await channel.hold(amountMsat, this.#priceMsat);
    if (refusal !== undefined) throw refusal.after({ msat: this.#spentMsat, paymentHash: '' });
    let isTaken = false;
    try {
      const response = await show(place, () => channel.authorization({ ahead: true }), limits);
      void response.body?.cancel();
      isTaken = response.ok && receiptOf(response) !== undefined;
      if (isTaken) {
        this.#heldMsat += amountMsat;
        return amountMsat;
      }
      const message = `${origin} accepts no more payments for this response: it answered with status ${response.status}`;
      throw new PayError('channel_unusable', message, { hint: 'repeat the request' });
    } finally {
      // The signature is there, and the next payment needs no more than that.
      if (!isTaken) meter.settle(amountMsat, 0n);
    }
  }

  async end(_spentMsat: Msat, unseenMsat: Msat): Promise<Msat> {
    const { channel, place, limits } = this.#options;
    const { meter } = channel;
    await this.#paying;
    // What the server may rightly have taken counts as spent, until it says less.
    const mayBeMsat = minOf(unseenMsat, this.#heldMsat);
    meter.settle(this.#heldMsat, mayBeMsat);
    this.#heldMsat = 0n;
    let sentMsat: Msat = 0n;
    const authorization = (): string => {
      sentMsat = meter.totalMsat;
      return channel.authorization({ ahead: true });
    };
    const response = await show(place, authorization, limits).catch(() => undefined);
    void response?.body?.cancel();
    const { leftMsat, authorizedMsat = sentMsat } = (response?.ok === true && receiptOf(response)) || {};
    const heardMsat = leftMsat === undefined ? undefined : meter.hear(BigInt(leftMsat), BigInt(authorizedMsat));
    const moreMsat = heardMsat === undefined ? 0n : maxOf(mayBeMsat + heardMsat, -this.#spentMsat);
    this.#spentMsat += moreMsat;
    return moreMsat;
  }
}
