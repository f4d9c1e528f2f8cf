import { affordableMsat } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { Purchase, PurchaseEvent } from '../../../machines/liquidity/purchase.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { LspsResult } from '../../../protocols/lsps/methods.ts';
import { sumOf, toMsat, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { BuyingError, NOT_NEEDED, unavailable } from './errors.ts';
import type { BuyerParts } from './parts.ts';
import { ANSWER_MS, NO_PROVIDER, type Providers } from './providers.ts';
import { costOf, DAY_MS, type Purchases } from './purchases.ts';
import type { QuotedOrder, Quotes } from './quotes.ts';

/** So many orders may wait for their payment at once. */
const MAX_UNPAID = 10;
/** bLIP 51 calls an expired order refunded too, and the provider's clock may be so far ahead. */
const CLOCK_SKEW_MS = 60_000;

export interface OrderRequest {
  readonly amountSat: Sat;
  readonly provider?: NodeId | undefined;
  readonly maxPriceSat?: Sat | undefined;
  /** Another wallet pays. */
  readonly external?: boolean | undefined;
  /** The restricted token whose budget pays. */
  readonly tokenId?: number | undefined;
  readonly isAutomatic?: boolean;
  /** Called again before the payment. Querying a disconnected LSP makes its channel usable again. */
  readonly isNeeded?: () => boolean;
}

/** Orders channels (bLIP 51), and asks the provider about payments that this node cannot see. */
export class Orders {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  readonly #providers: Providers;
  readonly #quotes: Quotes;

  constructor(parts: BuyerParts, purchases: Purchases, providers: Providers, quotes: Quotes) {
    this.#parts = parts;
    this.#purchases = purchases;
    this.#providers = providers;
    this.#quotes = quotes;
  }

  /** Resolves once the order and the beginning of its payment are on disk. If it rejects, nothing was paid. */
  async place(request: OrderRequest): Promise<Purchase> {
    const {
      payments: { inTurnApi },
      settings,
      feed,
    } = this.#parts;
    const { amountSat, maxPriceSat = settings.maxPriceSat, isAutomatic = false, tokenId } = request;
    const { provider, order } = await this.#choose(request);
    const terms = {
      kind: 'order',
      provider,
      capacitySat: amountSat,
      isAutomatic,
      trustsProvider: false,
      ...order,
    } as const;
    const price = `${this.#providers.name(provider)} asks ${formatMsat(order.priceMsat)}`;
    return inTurnApi.command(() => {
      if (request.isNeeded?.() === false) throw unavailable(NOT_NEEDED);
      const overLimit = isAutomatic ? this.#purchases.overLimit(terms) : undefined;
      if (overLimit !== undefined || order.priceMsat > toMsat(maxPriceSat))
        throw new BuyingError(
          'liquidity_too_expensive',
          overLimit ?? `${price}, and the limit is ${formatSat(maxPriceSat)}`,
          {
            priceMsat: order.priceMsat,
          },
        );
      const overRisk = this.#parts.risk.purchaseFault(provider, costOf(terms));
      if (overRisk !== undefined)
        throw new BuyingError('liquidity_too_expensive', `${price}, but then ${overRisk}`, {
          priceMsat: order.priceMsat,
        });
      if (this.#quotes.isUsed(order.paymentHash))
        throw new BuyingError('liquidity_busy', 'another call has just placed the same order');
      if (request.external === true || !this.#canSend(order.priceMsat)) {
        if (isAutomatic) throw new BuyingError('liquidity_unavailable', `${price}, which the channels cannot send`);
        if (this.#purchases.all().filter(({ state }) => state === 'ordered').length >= MAX_UNPAID)
          throw new BuyingError('liquidity_busy', `${MAX_UNPAID} orders are already awaiting payment`);
        return this.#purchases.add(terms);
      }
      inTurnApi.payments.pay({ ...inTurnApi.plan({ invoice: order.invoice }), tokenId });
      return this.#purchases.send(this.#purchases.add(terms), { type: 'paymentSent', height: feed.height });
    });
  }

  /** Finds out how an unpaid order stands. The provider's word counts only where no payment of this node tells. */
  async poll(order: Purchase): Promise<void> {
    const { lsps, dispatcher } = this.#parts;
    if (this.#isPaying(order)) return;
    const answer = await lsps
      .call(order.provider, 'lsps1.get_order', { order_id: order.orderId ?? '' }, ANSWER_MS)
      .catch(() => undefined);
    await dispatcher.inTurn(() => {
      const now = this.#purchases.get(hexOf(order.paymentHash));
      const event = now === undefined || this.#isPaying(now) ? undefined : this.#eventOf(now, answer);
      if (event !== undefined) this.#purchases.send(order, event);
    });
  }

  #eventOf(
    { paymentHash, provider, state, isAutomatic, expiresMs }: Purchase,
    answer: LspsResult<'lsps1.get_order'> | undefined,
  ): PurchaseEvent | undefined {
    const {
      payments,
      clock,
      feed: { height },
    } = this.#parts;
    const said = answer?.payment.bolt11?.state;
    const nowMs = clock.now();
    if (answer?.order_state === 'FAILED') {
      const wasPaid = state !== 'ordered' || (said !== 'EXPECT_PAYMENT' && nowMs < expiresMs - CLOCK_SKEW_MS);
      if (said !== 'PAID') return { type: wasPaid ? 'refunded' : 'lapsed' };
    }
    // Nobody else sees the invoice of an order that the node placed by itself.
    if (!isAutomatic && said === 'PAID') return { type: 'paid', feePaidMsat: 0n, nowMs, height };
    if (!isAutomatic && said === 'HOLD') return { type: 'paymentSent', height };
    // An offline LSP gets a day to report that another wallet has paid meanwhile.
    const graceMs = this.#parts.peers.isUp(provider) ? 0 : DAY_MS;
    if (state === 'ordered') return nowMs >= expiresMs + graceMs ? { type: 'lapsed' } : undefined;
    if (payments.inTurnApi.payments.stateOf(paymentHash) !== 'failed') return undefined;
    if (state !== 'paying') return isAutomatic ? { type: 'refunded' } : undefined;
    return {
      type: 'paymentFailed',
      problem: `the payment of this node failed (\`runnel payment ${hexOf(paymentHash).slice(0, 16)}\` says why)`,
    };
  }

  #isPaying({ paymentHash }: Purchase): boolean {
    return (this.#parts.payments.inTurnApi.payments.stateOf(paymentHash) ?? 'failed') !== 'failed';
  }

  #canSend(amountMsat: Msat): boolean {
    const usable = [...this.#parts.channels.all()].filter(({ isUsable }) => isUsable);
    return sumOf(usable.map(({ data, htlcs }) => affordableMsat(negotiated(data), htlcs, 'local'))) >= amountMsat;
  }

  async #choose({
    amountSat,
    provider: only,
    isAutomatic,
    tokenId,
  }: OrderRequest): Promise<{ provider: NodeId; order: QuotedOrder }> {
    const quotes = await this.#quotes.get(amountSat, only, tokenId !== undefined);
    const offers = quotes.flatMap(({ provider, order, cheated }) =>
      order !== undefined && (cheated === undefined || provider === only) ? [{ provider, order }] : [],
    );
    // A cheap provider that never delivers must not keep the node from trying the next one.
    const failed = new Set(
      this.#purchases
        .all()
        .filter((each) => each.state === 'refunded' || (each.state === 'unpaid' && each.isAutomatic))
        .map(({ provider }) => provider),
    );
    const untried = offers.find(
      ({ provider, order }) =>
        !failed.has(provider) && this.#purchases.overLimit({ kind: 'order', ...order }) === undefined,
    );
    const best = (isAutomatic === true ? untried : undefined) ?? offers[0];
    if (best !== undefined) return best;
    const reasons = quotes.map(
      ({ provider, refusal, cheated }) => `${this.#providers.name(provider)}: ${refusal ?? cheated}`,
    );
    throw new BuyingError(
      'liquidity_unavailable',
      quotes.length === 0 ? NO_PROVIDER : `no LSP sells this channel (${reasons.join('; ')})`,
    );
  }
}
