import { maxOf, minOf, type Msat } from '../../../protocols/units.ts';
import { receiptOf, show } from '../credentials.ts';
import { PayError } from '../errors.ts';
import type { Costs, Flow } from '../flow.ts';
import type { RepeatableRequest } from '../request.ts';
import type { Limits } from '../terms.ts';
import type { Channel } from './channel.ts';

/** The payer signs this many units ahead, or as much as the last second has cost: large files come faster then. */
const UNITS_AHEAD = 3n;

export interface VoucherFlowOptions {
  readonly request: RepeatableRequest;
  readonly channel: Channel;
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
    const aheadMsat = maxOf(UNITS_AHEAD * unitMsat, secondMsat);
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
    const { channel, request, limits } = this.#options;
    const { meter, origin } = channel;
    const amountMsat = minOf(wantedMsat, meter.leftMsat);
    if (amountMsat === 0n || !meter.hold(amountMsat)) {
      const hint = 'open another one with `runnel stream open`';
      throw new PayError('budget_exceeded', `the stream channel to ${origin} is used up`, { hint });
    }
    let isTaken = false;
    try {
      const response = await show(request.url.href, () => channel.authorization({ ahead: true }), limits);
      void response.body?.cancel();
      isTaken = response.ok;
      if (response.ok) {
        this.#heldMsat += amountMsat;
        return amountMsat;
      }
      const message = `${origin} takes no more payments for the answer: it answered with status ${response.status}`;
      throw new PayError('channel_unusable', message, { hint: 'ask for it again' });
    } finally {
      // The signature is there, and the next payment needs no more than that.
      if (!isTaken) meter.settle(amountMsat, 0n);
    }
  }

  async end(): Promise<Msat> {
    const { channel, request, limits } = this.#options;
    const { meter } = channel;
    await this.#paying;
    // Until the server says so, nobody knows whether it has taken the last step.
    meter.doubt(this.#heldMsat);
    this.#heldMsat = 0n;
    let sentMsat: Msat = 0n;
    const authorization = (): string => {
      sentMsat = meter.totalMsat;
      return channel.authorization({ ahead: true });
    };
    const response = await show(request.url.href, authorization, limits).catch(() => undefined);
    void response?.body?.cancel();
    const { leftMsat, authorizedMsat = sentMsat } = (response?.ok === true && receiptOf(response)) || {};
    const moreMsat = leftMsat === undefined ? 0n : meter.hear(BigInt(leftMsat), BigInt(authorizedMsat));
    this.#spentMsat = maxOf(this.#spentMsat + moreMsat, 0n);
    return moreMsat;
  }
}
