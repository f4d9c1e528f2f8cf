import { openingFeeMsat, type OpeningFeeParams } from '../../../protocols/lsps/lsps2.ts';
import {
  MAX_MSAT,
  maxOf,
  minOf,
  toMsat,
  toSatCeil,
  type Msat,
  type NodeId,
  type Sat,
} from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import type { Range } from '../../lightning/slots.ts';
import { unavailable } from './errors.ts';
import type { BuyerParts } from './parts.ts';
import { ANSWER_MS, NO_PROVIDER, type Providers } from './providers.ts';
import type { Purchases } from './purchases.ts';
import { sortOut } from './quotes.ts';
import type { Trust } from './trust.ts';

/** Any visitor of a shop can cause invoices, so the providers' answers are kept for so long. */
const MENU_MS = 60_000;
const NO_MENU_MS = 5_000;
/** An invoice expires with the provider's promise, which must leave the payer at least so long. */
const LEAST_SECONDS = 300;

export interface Offer {
  readonly provider: NodeId;
  readonly entry: OpeningFeeParams;
}

interface Answers {
  offers: Offer[];
  /** Says why there is no offer, should that be so. */
  refusal: string;
}

/** Returns the smallest payment that the provider takes and of which its fee leaves something. */
export const smallestSat = (entry: OpeningFeeParams): Sat =>
  toSatCeil(maxOf(entry.min_payment_size_msat, entry.min_fee_msat + 1n));

export const priceOf = ({ entry }: Offer, amountMsat: Msat = 0n): Msat => openingFeeMsat(entry, amountMsat) ?? MAX_MSAT;

/** Returns when an invoice with these terms must expire. A second is taken off for the time until it is made. */
export const endOf = ({ entry }: Offer): number => Date.parse(entry.valid_until) - 1_000;

/** Knows the providers' terms for just-in-time channels, and which of them the owner's limits allow (bLIP 52). */
export class Menus {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  readonly #providers: Providers;
  readonly #trust: Trust;
  #asked: { readonly answers: Promise<Answers>; untilMs: number } | undefined;

  constructor(parts: BuyerParts, purchases: Purchases, providers: Providers, trust: Trust) {
    this.#parts = parts;
    this.#purchases = purchases;
    this.#providers = providers;
    this.#trust = trust;
  }

  /** Returns each provider's best offer for a payment, the cheapest first. Throws `BuyingError` if there is none. */
  async choose(amountMsat: Msat | undefined): Promise<Offer[]> {
    const problem = this.amountProblem(amountMsat);
    if (problem !== undefined) throw unavailable(problem);
    const allowed = await this.#allowed(() => amountMsat);
    const fitting = allowed.filter(
      ({ entry }) =>
        amountMsat === undefined ||
        (amountMsat >= toMsat(smallestSat(entry)) && amountMsat <= entry.max_payment_size_msat),
    );
    if (fitting.length > 0)
      return fitting.filter((offer) => offer === fitting.find(({ provider }) => provider === offer.provider));
    const larger = allowed.map(({ entry }) => smallestSat(entry)).filter((sat) => toMsat(sat) > (amountMsat ?? 0n));
    if (larger.length > 0)
      throw unavailable(`the smallest payment that buys a channel is ${formatSat(larger.reduce(minOf))}`);
    const largestMsat = allowed.map(({ entry }) => entry.max_payment_size_msat).reduce(maxOf);
    throw unavailable(`the largest payment that buys a channel is ${formatMsat(largestMsat)}`);
  }

  /** Returns the amounts above `aboveMsat` whose payment can buy a channel. Throws `BuyingError` if there are none. */
  async range(aboveMsat: Msat): Promise<Range> {
    const problem = this.amountProblem(aboveMsat + 1n);
    if (problem !== undefined) throw unavailable(problem);
    const leastOf = ({ entry }: Offer): Msat => maxOf(toMsat(smallestSat(entry)), aboveMsat + 1n);
    const ranges = (await this.#allowed(leastOf))
      .filter((offer) => this.#isPossible(offer, leastOf(offer)))
      .map((offer) => ({ minMsat: leastOf(offer), maxMsat: this.#largestMsat(offer, leastOf(offer)) }));
    if (ranges.length === 0) throw unavailable("no LSP accepts a payment size within this node's limits");
    return ranges.reduce((a, b) => ({ minMsat: minOf(a.minMsat, b.minMsat), maxMsat: maxOf(a.maxMsat, b.maxMsat) }));
  }

  /** Says why a payment of this amount can buy a channel from no provider. */
  amountProblem(amountMsat: Msat = 1n): string | undefined {
    const damage = this.#purchases.damage();
    if (damage !== undefined) return damage;
    const leftMsat = this.#trust.leftMsat();
    if (amountMsat > leftMsat)
      return `liquidity.max_trusted_sat allows only ${formatMsat(leftMsat)} more before a channel confirms; \`runnel liquidity buy\` orders one in advance`;
    const isUnbacked = this.#parts.reserve.receivableMsat(amountMsat) < amountMsat;
    return isUnbacked ? 'the amount is above channel.max_unbacked_sat' : undefined;
  }

  /** Says why the node may not buy from this provider at this price. */
  priceProblem(provider: NodeId, priceMsat: Msat, amountMsat: Msat = priceMsat): string | undefined {
    return (
      this.#purchases.overLimit({ kind: 'jit', priceMsat }) ?? this.#parts.risk.purchaseFault(provider, amountMsat)
    );
  }

  /** Leaves a provider that has stalled out until all are asked again, so that it does not delay the next invoice too. */
  async leaveOut(stalled: NodeId, refusal: string): Promise<void> {
    const answers = await this.#asked?.answers;
    if (answers === undefined) return;
    answers.offers = answers.offers.filter(({ provider }) => provider !== stalled);
    answers.refusal = refusal;
  }

  askAgainSoon(): void {
    const asked = this.#asked;
    if (asked !== undefined) asked.untilMs = Math.min(asked.untilMs, this.#parts.clock.now() + NO_MENU_MS);
  }

  /** Returns the offers within the owner's limits, the cheapest first. Throws `BuyingError` if there is none. */
  async #allowed(amountOf: (offer: Offer) => Msat | undefined): Promise<Offer[]> {
    const { offers, refusal } = await this.#current();
    const leastEndMs = this.#parts.clock.now() + LEAST_SECONDS * 1_000;
    const valid = offers
      .filter((offer) => endOf(offer) >= leastEndMs && this.#providers.cheated(offer.provider) === undefined)
      .sort((a, b) => Number(priceOf(a, amountOf(a)) - priceOf(b, amountOf(b))));
    if (valid.length === 0) throw unavailable(refusal);
    const problems = valid.map((each) =>
      this.priceProblem(each.provider, priceOf(each, amountOf(each)), amountOf(each)),
    );
    const allowed = valid.filter((_, index) => problems[index] === undefined);
    if (allowed.length === 0) throw unavailable(problems[0] ?? '');
    return allowed;
  }

  #isPossible(offer: Offer, amountMsat: Msat): boolean {
    if (amountMsat > offer.entry.max_payment_size_msat || this.amountProblem(amountMsat) !== undefined) return false;
    return this.priceProblem(offer.provider, priceOf(offer, amountMsat), amountMsat) === undefined;
  }

  /** Finds the largest possible payment by bisection, since each limit is a yes or a no of the part that enforces it. */
  #largestMsat(offer: Offer, possibleMsat: Msat): Msat {
    let [low, high] = [possibleMsat, minOf(offer.entry.max_payment_size_msat, this.#trust.leftMsat())];
    if (this.#isPossible(offer, high)) return high;
    while (high - low > 1n) {
      const middle = (low + high) / 2n;
      if (this.#isPossible(offer, middle)) low = middle;
      else high = middle;
    }
    return low;
  }

  #current(): Promise<Answers> {
    const { clock } = this.#parts;
    if (this.#asked !== undefined && this.#asked.untilMs > clock.now()) return this.#asked.answers;
    const asked = { answers: this.#ask(), untilMs: clock.now() + MENU_MS };
    this.#asked = asked;
    return asked.answers.then((answers) => {
      // Without a provider nobody was asked, and the next gossip may bring one.
      if (answers.offers.length === 0) asked.untilMs = clock.now() + (answers.refusal === NO_PROVIDER ? 0 : NO_MENU_MS);
      return answers;
    });
  }

  async #ask(): Promise<Answers> {
    const { lsps } = this.#parts;
    const menuOf = async (provider: NodeId): Promise<Offer[]> => {
      const cheated = this.#providers.cheated(provider);
      if (cheated !== undefined) throw unavailable(cheated);
      const { opening_fee_params_menu: menu } = await lsps.call(provider, 'lsps2.get_info', {}, ANSWER_MS);
      const { usable, refusal } = sortOut(this.#parts, provider, menu);
      if (refusal !== undefined) throw unavailable(refusal);
      return usable.slice(0, 10).map((entry) => ({ provider, entry }));
    };
    const answers = await this.#providers.ask(await this.#providers.find(), menuOf, (offers) => offers.length > 0);
    const reasons = answers.map(
      (answer) =>
        `${this.#providers.name(answer.provider)}: ${answer.refusal ?? 'it has no offer that this node can accept'}`,
    );
    return { offers: answers.flatMap(({ value = [] }) => value), refusal: reasons.join('; ') || NO_PROVIDER };
  }
}
