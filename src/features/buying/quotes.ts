import { minimumDepthFor } from '../../../machines/channel/policy.ts';
import { DELIVERY_BLOCKS } from '../../../machines/liquidity/purchase.machine.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { LspsError } from '../../../protocols/lsps/errors.ts';
import type { OpeningFeeParams } from '../../../protocols/lsps/lsps2.ts';
import type { LspsParams, LspsResult } from '../../../protocols/lsps/methods.ts';
import { MAX_MSAT, maxOf, minOf, toMsat, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { expiryMs } from '../../lightning/payments/sending/payable.ts';
import { BuyingError, reasonOf } from './errors.ts';
import type { BuyerParts } from './parts.ts';
import { ANSWER_MS, type Providers, type Reputation } from './providers.ts';
import { DAY_MS, type Purchases } from './purchases.ts';

/** The node asks for a lease of 30 days, or for the longest that the provider gives if that is shorter. */
const LEASE_BLOCKS = 4_320;
const CONFIRMS_WITHIN_BLOCKS = 6;
/** An answer is used again for so long, so that the price that was shown is the one that is paid. */
const FRESH_MS = 60_000;
/** BOLT 11 lets the last hop demand any delay. With a longer one, a provider could lock the payment up for weeks. */
const MAX_HOLD_BLOCKS = 1_008;
/**
 * Restricted tokens together may cause so many orders at a provider. Runnel's provider keeps 20 unpaid ones of a node,
 * each for 70 minutes, so five places are left for the owner and the rule.
 */
const OF_TOKENS = { burst: 8, perSecond: 1 / 600 };
const MAX_PROVIDERS = 1_000;

/** bLIP 51 names a price only for an order, so a quote is an order that nobody has paid. */
export interface QuotedOrder {
  readonly orderId: string;
  readonly invoice: string;
  readonly paymentHash: Uint8Array;
  readonly priceMsat: Msat;
  readonly leaseBlocks: number;
  readonly expiresMs: number;
}

interface Terms {
  readonly order?: QuotedOrder;
  readonly refusal?: string;
  readonly jit?: OpeningFeeParams | undefined;
  readonly jitRefusal?: string | undefined;
}

export interface Quote extends Terms, Reputation {
  readonly provider: NodeId;
}

const badAnswer = (message: string): LspsError => new LspsError('provider_bad_answer', message);

/** Asks providers for their prices, and checks what they answer. */
export class Quotes {
  readonly #parts: BuyerParts;
  readonly #providers: Providers;
  readonly #purchases: Purchases;
  readonly #recent = new BoundedMap<string, { readonly order: QuotedOrder; readonly untilMs: number }>(64);
  readonly #ofTokens: RateLimiter;

  constructor(parts: BuyerParts, providers: Providers, purchases: Purchases) {
    this.#parts = parts;
    this.#providers = providers;
    this.#purchases = purchases;
    this.#ofTokens = new RateLimiter(parts.clock, OF_TOKENS, MAX_PROVIDERS);
  }

  /** Returns the cheapest quote first, and those of cheats and without a price last. Rejects with `BuyingError`. */
  async get(amountSat: Sat, only?: NodeId, isForToken = false): Promise<Quote[]> {
    const { minFundingSatoshis: least, maxFundingSatoshis: most } = this.#parts.channelPolicy;
    if (amountSat < least || amountSat > most)
      throw new BuyingError(
        'liquidity_invalid',
        `expected a channel of ${formatSat(least)} to ${formatSat(most)}, got ${formatSat(amountSat)}: ` +
          'channel.min_funding_sat and channel.max_funding_sat set these limits',
      );
    if (only === this.#parts.nodeId) throw new BuyingError('liquidity_invalid', 'a node cannot buy from itself');
    const asked = only === undefined ? await this.#providers.find() : [only];
    const answers = await this.#providers.ask(
      asked,
      (provider) => this.#terms(provider, amountSat, isForToken),
      ({ order }) => order !== undefined,
    );
    const rank = ({ order, cheated }: Quote): number => (order === undefined ? 2 : cheated === undefined ? 0 : 1);
    return answers
      .map(({ value, ...answer }): Quote => ({ ...answer, ...value, ...this.#providers.reputation(answer.provider) }))
      .sort((a, b) => rank(a) - rank(b) || Number((a.order?.priceMsat ?? 0n) - (b.order?.priceMsat ?? 0n)));
  }

  /** Tells whether a payment or a purchase has this hash. An invoice that was paid before must not pass for a new one. */
  isUsed(paymentHash: Uint8Array): boolean {
    return (
      (this.#purchases.get(hexOf(paymentHash)) ?? this.#parts.payments.inTurnApi.payments.stateOf(paymentHash)) !==
      undefined
    );
  }

  async #terms(provider: NodeId, amountSat: Sat, isForToken: boolean): Promise<Terms> {
    const { lsps } = this.#parts;
    // LDK leaves the methods of a protocol that it lacks unanswered.
    const { protocols } = await lsps.call(provider, 'lsps0.list_protocols', {}, ANSWER_MS);
    const [jit, terms] = await Promise.all([
      protocols.includes(2) ? this.#jitTerms(provider) : {},
      protocols.includes(1)
        ? this.#order(provider, amountSat, isForToken).then(
            (order) => ({ order }),
            (error: unknown) => ({ refusal: reasonOf(error) }),
          )
        : { refusal: 'it accepts no orders' },
    ]);
    return { ...jit, ...terms };
  }

  async #jitTerms(provider: NodeId): Promise<Terms> {
    try {
      const answer = await this.#parts.lsps.call(provider, 'lsps2.get_info', {}, ANSWER_MS);
      const { usable, refusal } = sortOut(this.#parts, provider, answer.opening_fee_params_menu);
      return { jit: usable[0], jitRefusal: refusal };
    } catch (error) {
      return { jitRefusal: reasonOf(error) };
    }
  }

  async #order(provider: NodeId, amountSat: Sat, isForToken: boolean): Promise<QuotedOrder> {
    const { lsps, clock, channelPolicy } = this.#parts;
    const key = `${provider} ${amountSat}`;
    const recent = this.#recent.get(key);
    if (recent !== undefined && recent.untilMs > clock.now() && !this.isUsed(recent.order.paymentHash))
      return recent.order;
    const info = await lsps.call(provider, 'lsps1.get_info', {}, ANSWER_MS);
    const least = maxOf(info.min_initial_lsp_balance_sat, info.min_channel_balance_sat);
    const most = minOf(info.max_initial_lsp_balance_sat, info.max_channel_balance_sat);
    if (amountSat < least || amountSat > most)
      throw new BuyingError('liquidity_unavailable', `it sells channels of ${formatSat(least)} to ${formatSat(most)}`);
    const request = {
      lsp_balance_sat: amountSat,
      client_balance_sat: 0n,
      required_channel_confirmations: Math.max(
        info.min_required_channel_confirmations,
        minimumDepthFor(amountSat, channelPolicy),
      ),
      funding_confirms_within_blocks: Math.max(info.min_funding_confirms_within_blocks, CONFIRMS_WITHIN_BLOCKS),
      channel_expiry_blocks: Math.min(info.max_channel_expiry_blocks, LEASE_BLOCKS),
      announce_channel: false,
    };
    if (request.required_channel_confirmations + request.funding_confirms_within_blocks > DELIVERY_BLOCKS)
      throw badAnswer(`it needs more than ${DELIVERY_BLOCKS} blocks to deliver`);
    if (isForToken && !this.#ofTokens.take(provider))
      throw new BuyingError(
        'liquidity_busy',
        'API tokens have requested too many quotes from it: try again in ten minutes',
      );
    const order = this.#checked(request, await lsps.call(provider, 'lsps1.create_order', request, ANSWER_MS));
    this.#recent.set(key, { order, untilMs: Math.min(clock.now() + FRESH_MS, order.expiresMs) });
    return order;
  }

  /** bLIP 51, "2. lsps1.create_order": the order mirrors the request, and its invoice asks for the price and no more. */
  #checked(request: LspsParams<'lsps1.create_order'>, answer: LspsResult<'lsps1.create_order'>): QuotedOrder {
    const { payments, clock } = this.#parts;
    const changed = Object.entries(request).find(([field, value]) => Reflect.get(answer, field) !== value);
    if (changed !== undefined) throw badAnswer(`its order has a different ${changed[0]} than this node asked for`);
    const { bolt11 } = answer.payment;
    if (answer.order_state !== 'CREATED' || bolt11?.state !== 'EXPECT_PAYMENT')
      throw badAnswer('its order cannot be paid over Lightning');
    const { invoice, fee_total_sat: priceSat } = bolt11;
    const decoded = decodeInvoice(invoice);
    const priceMsat = toMsat(priceSat);
    if (bolt11.order_total_sat !== priceSat || decoded.amountMsat !== priceMsat)
      throw badAnswer(`its invoice is not for the price of ${formatSat(priceSat)}`);
    if ((decoded.minFinalCltvExpiryDelta ?? 0) > MAX_HOLD_BLOCKS)
      throw badAnswer(`it could hold the payment for more than ${MAX_HOLD_BLOCKS} blocks`);
    // The plan refuses an invoice that has expired or is for another chain, which no other wallet should see either.
    const { paymentHash } = payments.inTurnApi.plan({ invoice });
    if (this.isUsed(paymentHash)) throw badAnswer('its invoice has a payment hash that was used before');
    const expiresMs = Math.min(expiryMs(decoded), Date.parse(bolt11.expires_at), clock.now() + DAY_MS);
    if (expiresMs <= clock.now()) throw badAnswer('its order has expired');
    return {
      orderId: answer.order_id,
      invoice,
      paymentHash,
      priceMsat,
      leaseBlocks: request.channel_expiry_blocks,
      expiresMs,
    };
  }
}

/** Returns the entries of a provider's menu that this node can take, or the reason if only their delays are in the way. */
export function sortOut(
  { settings, channelPolicy }: Pick<BuyerParts, 'settings' | 'channelPolicy'>,
  provider: NodeId,
  menu: readonly OpeningFeeParams[],
): { readonly usable: readonly OpeningFeeParams[]; readonly refusal?: string } {
  const wantedBlocks = settings.delays.get(provider) ?? channelPolicy.toSelfDelay;
  const plausible = menu.filter(isPlausible);
  const usable = plausible.filter((entry) => entry.max_client_to_self_delay >= wantedBlocks);
  if (usable.length > 0 || plausible.length === 0) return { usable };
  const blocks = Math.max(...plausible.map((entry) => entry.max_client_to_self_delay));
  const refusal =
    `it accepts a to_self_delay of at most ${blocks} blocks, and this node asks for ${wantedBlocks}. The ` +
    'setting liquidity.provider_delays can allow the shorter delay, which leaves less time to punish a revoked ' +
    'commitment';
  return { usable, refusal };
}

/** Tells whether the numbers of a menu's entry are amounts of bitcoin, and a lease of less than 20 years. */
const isPlausible = (entry: OpeningFeeParams): boolean =>
  entry.proportional < 1_000_000 &&
  entry.min_lifetime < 1_000_000 &&
  maxOf(entry.min_fee_msat, entry.min_payment_size_msat) < MAX_MSAT;
