import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { LspsRefusal } from '../../../../protocols/lsps/errors.ts';
import { openingFeeMsat, type OpeningFeeParams } from '../../../../protocols/lsps/lsps2.ts';
import type { LspsResult } from '../../../../protocols/lsps/methods.ts';
import {
  MAX_MSAT,
  maxOf,
  minOf,
  toMsat,
  toSatCeil,
  type Msat,
  type NodeId,
  type Sat,
} from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import { DEFAULT_EXPIRY_SECONDS, type InvoiceRequest } from '../../../lightning/payments/invoice-maker.ts';
import type { InvoiceRecord } from '../../../lightning/payments/records.ts';
import { BuyingError, reasonOf } from './errors.ts';
import { comingMsat, lackingMsat } from './inbound.ts';
import type { BuyerParts } from './parts.ts';
import { ANSWER_MS, NO_PROVIDER, type Providers } from './providers.ts';
import type { Purchases } from './purchases.ts';
import { isPlausible } from './quotes.ts';
import type { Trust } from './trust.ts';

/** Any visitor of a shop can cause invoices. These limits keep that from reaching the providers or the disk. */
const MAX_OFFERED = 500;
const BUY_RATE = { burst: 50, perSecond: 2 };
const MENU_MS = 60_000;
const NO_MENU_MS = 5_000;
/** An invoice expires with the provider's promise, which must leave the payer at least so long. */
const LEAST_SECONDS = 300;
const MAX_TRIES = 3;
const BUY_MS = 3_000;
/** Payers refuse routes with long delays, so a larger `lsp_cltv_expiry_delta` makes an invoice useless. */
const MAX_CLTV_DELTA = 1_008;

type Request = InvoiceRequest & { readonly label?: string };

interface Offer {
  readonly provider: NodeId;
  readonly entry: OpeningFeeParams;
}

interface Menus {
  offers: Offer[];
  /** Says why there is no offer, should that be so. */
  refusal: string;
}

type Reservation = Offer & LspsResult<'lsps2.buy'> & { readonly priceMsat: Msat };

const refusal = (message: string): BuyingError => new BuyingError('liquidity_unavailable', message);

/** Makes invoices whose payment buys the channel that it needs (bLIP 52). */
export class JitInvoices {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  readonly #providers: Providers;
  readonly #trust: Trust;
  readonly #rate: RateLimiter;
  readonly #refusals = new BoundedMap<string, string>(1_024);
  #menus: { readonly answer: Promise<Menus>; untilMs: number } | undefined;

  constructor(parts: BuyerParts, purchases: Purchases, providers: Providers, trust: Trust) {
    this.#parts = parts;
    this.#purchases = purchases;
    this.#providers = providers;
    this.#trust = trust;
    this.#rate = new RateLimiter(parts.clock, BUY_RATE, 1);
  }

  /** Makes an ordinary invoice if the node can receive it, or if no channel can be bought for it. */
  create(request: Request): Promise<InvoiceRecord> {
    const { settings, payments } = this.#parts;
    const lackMsat = settings.maxPriceSat === 0n ? 0n : lackingMsat(this.#parts, this.#trust, request.amountMsat ?? 1n);
    return lackMsat === 0n ? payments.createInvoice(request) : this.#createBuying(request, lackMsat);
  }

  /** Says why an invoice that was made a moment ago buys no channel, although it needs one. */
  refusalOf(key: string): string | undefined {
    return this.#refusals.get(key);
  }

  async #createBuying(request: Request, lackMsat: Msat): Promise<InvoiceRecord> {
    const { payments } = this.#parts;
    const reserved = await this.#reserve(request, lackMsat).catch(reasonOf);
    if (typeof reserved === 'string') {
      const invoice = await payments.createInvoice(request);
      this.#refusals.set(hexOf(invoice.paymentHash), reserved);
      return invoice;
    }
    const { provider, entry, priceMsat } = reserved;
    const jitHint = {
      nodeId: bytesOf(provider),
      shortChannelId: reserved.jit_channel_scid,
      feeBaseMsat: 0,
      feeProportionalMillionths: 0,
      cltvExpiryDelta: reserved.lsp_cltv_expiry_delta,
    };
    const expirySeconds = Math.min(request.expirySeconds ?? DEFAULT_EXPIRY_SECONDS, this.#secondsLeft(entry));
    return payments.createInvoice({ ...request, jitHint, expirySeconds }, ({ paymentHash, expiresAtMs = 0 }) =>
      this.#purchases.add({
        kind: 'jit',
        paymentHash,
        provider,
        priceMsat,
        feePpm: request.amountMsat === undefined ? entry.proportional : undefined,
        isAutomatic: true,
        leaseBlocks: entry.min_lifetime,
        trustsProvider: reserved.client_trusts_lsp === true,
        expiresMs: expiresAtMs,
      }),
    );
  }

  async #reserve({ amountMsat, blind }: Request, lackMsat: Msat): Promise<Reservation> {
    const { lsps, reserve, peers, clock } = this.#parts;
    if (blind === true) throw refusal('a blinded path cannot lead over a channel that does not exist yet');
    if ((await comingMsat(this.#parts, this.#purchases)) >= lackMsat)
      throw refusal('one with enough room is about to confirm');
    const leftMsat = this.#trust.leftMsat();
    if ((amountMsat ?? 1n) > leftMsat)
      throw refusal(
        `liquidity.max_trusted_sat allows only ${formatMsat(leftMsat)} sat more before a channel confirms; \`runnel liquidity buy\` orders one in advance`,
      );
    if (!reserve.mayReceive(amountMsat ?? 0n)) throw refusal('the amount is above channel.max_unbacked_sat');
    const menus = await this.#currentMenus();
    for (const offer of this.#choose(menus, amountMsat).slice(0, MAX_TRIES)) {
      const { provider, entry } = offer;
      const numOffered = this.#purchases.all().filter(({ state }) => state === 'offered').length;
      if (numOffered >= MAX_OFFERED || !this.#rate.take('all'))
        throw refusal('too many other invoices wait to buy one');
      try {
        if (!peers.isUp(provider)) await answerWithin(clock, BUY_MS, peers.connect(provider));
        const bought = await lsps.call(
          provider,
          'lsps2.buy',
          { opening_fee_params: entry, payment_size_msat: amountMsat },
          BUY_MS,
        );
        if (bought.lsp_cltv_expiry_delta > MAX_CLTV_DELTA)
          throw refusal(`it asks payers for a delay of ${bought.lsp_cltv_expiry_delta} blocks`);
        return { ...bought, ...offer };
      } catch (error) {
        menus.refusal = `${this.#providers.name(provider)}: ${reasonOf(error)}`;
        // A refusal may concern this amount alone. A provider that stalls must not delay the next invoice too.
        if (!(error instanceof LspsRefusal)) menus.offers = menus.offers.filter((each) => each.provider !== provider);
      }
    }
    if (this.#menus !== undefined) this.#menus.untilMs = Math.min(this.#menus.untilMs, clock.now() + NO_MENU_MS);
    throw refusal(menus.refusal);
  }

  /** Returns each provider's best offer within the owner's limits, the cheapest first. Throws if there is none. */
  #choose(menus: Menus, amountMsat: Msat | undefined): (Offer & { priceMsat: Msat })[] {
    const valid = menus.offers.filter(
      ({ provider, entry }) =>
        this.#secondsLeft(entry) >= LEAST_SECONDS && this.#providers.cheated(provider) === undefined,
    );
    if (valid.length === 0) throw refusal(menus.refusal);
    const priced = valid
      .map((offer) => ({ priceMsat: openingFeeMsat(offer.entry, amountMsat ?? 0n) ?? MAX_MSAT, ...offer }))
      .sort((a, b) => Number(a.priceMsat - b.priceMsat));
    const problems = priced.map(
      ({ provider, priceMsat }) =>
        this.#purchases.overLimit({ kind: 'jit', priceMsat }) ??
        this.#parts.risk.purchaseFault(provider, amountMsat ?? priceMsat),
    );
    const allowed = priced.filter((_, index) => problems[index] === undefined);
    if (allowed.length === 0) throw refusal(problems[0] ?? '');
    const fitting = allowed.filter(
      ({ entry }) =>
        amountMsat === undefined ||
        (amountMsat >= toMsat(smallestSat(entry)) && amountMsat <= entry.max_payment_size_msat),
    );
    if (fitting.length > 0)
      return fitting.filter((offer) => offer === fitting.find(({ provider }) => provider === offer.provider));
    const larger = allowed.map(({ entry }) => smallestSat(entry)).filter((sat) => toMsat(sat) > (amountMsat ?? 0n));
    if (larger.length > 0) throw refusal(`the smallest payment that buys one is ${larger.reduce(minOf)} sat`);
    throw refusal(
      `the largest payment that buys one is ${formatMsat(allowed.map(({ entry }) => entry.max_payment_size_msat).reduce(maxOf))} sat`,
    );
  }

  #currentMenus(): Promise<Menus> {
    const { clock } = this.#parts;
    if (this.#menus !== undefined && this.#menus.untilMs > clock.now()) return this.#menus.answer;
    const asked = { answer: this.#askMenus(), untilMs: clock.now() + MENU_MS };
    this.#menus = asked;
    return asked.answer.then((menus) => {
      // Without a provider nobody was asked, and the next gossip may bring one.
      if (menus.offers.length === 0) asked.untilMs = clock.now() + (menus.refusal === NO_PROVIDER ? 0 : NO_MENU_MS);
      return menus;
    });
  }

  async #askMenus(): Promise<Menus> {
    const { lsps, channelPolicy } = this.#parts;
    const menuOf = async (provider: NodeId): Promise<Offer[]> => {
      const cheated = this.#providers.cheated(provider);
      if (cheated !== undefined) throw refusal(cheated);
      const { opening_fee_params_menu: menu } = await lsps.call(provider, 'lsps2.get_info', {}, ANSWER_MS);
      const usable = menu.filter(
        (entry) => isPlausible(entry) && entry.max_client_to_self_delay >= channelPolicy.toSelfDelay,
      );
      return usable.slice(0, 10).map((entry) => ({ provider, entry }));
    };
    const answers = await this.#providers.ask(await this.#providers.find(), menuOf, (offers) => offers.length > 0);
    const reasons = answers.map(
      (answer) =>
        `${this.#providers.name(answer.provider)}: ${answer.refusal ?? 'it has no offer that this node can take'}`,
    );
    return { offers: answers.flatMap(({ value = [] }) => value), refusal: reasons.join('; ') || NO_PROVIDER };
  }

  /** A second is taken off for the time until the invoice is made. */
  #secondsLeft({ valid_until: validUntil }: OpeningFeeParams): number {
    return Math.floor((Date.parse(validUntil) - this.#parts.clock.now()) / 1_000) - 1;
  }
}

/** Returns the smallest payment that the provider takes and of which its fee leaves something. */
export const smallestSat = (entry: OpeningFeeParams): Sat =>
  toSatCeil(maxOf(entry.min_payment_size_msat, entry.min_fee_msat + 1n));
