import { isForceable, isOpen } from '../../../machines/channel/lifecycle.ts';
import type { SaleEffect } from '../../../machines/liquidity/sale.ts';
import type { Msat } from '../../../protocols/units.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { ForwardHolder } from '../../lightning/payments/held-forwards.ts';
import { Capital } from './capital.ts';
import type { ProviderParts, Selling } from './context.ts';
import { CostWatch } from './cost-watch.ts';
import { jitMethods } from './jit-methods.ts';
import { collectPayments } from './jit-payments.ts';
import { deliverPayments } from './jit-sales.ts';
import { leaseBlocksLeft } from './lease.ts';
import { orderMethods } from './order-methods.ts';
import { batchDueMs, reviewOrders } from './paid-orders.ts';
import { Reservations } from './reservations.ts';
import { SaleFeerates } from './sale-feerates.ts';
import { SaleOpenings } from './sale-openings.ts';
import { SaleStore, type Sale } from './sale-store.ts';
import { ChannelSales } from './sales.ts';
import { defaultSelling, withinPolicy, type SellingSettings } from './settings.ts';

/** While a payment waits, the provider reviews its sales at least this often. */
const RETRY_MS = 5_000;
/** After a start, buyers have this long to connect before a deadline counts against them. */
const GRACE_MS = 60_000;

/**
 * Sells channels by LSPS1 and LSPS2. Whatever happens only wakes the provider. Its review then compares each sale with
 * the invoices, channels and held forwards as they are, and gives the charts the events that follow. So a restart needs
 * no steps of its own. A node that has stopped selling still completes its sales.
 */
export class Provider {
  readonly settings: SellingSettings;
  readonly sales: ChannelSales;
  readonly capital: Capital;
  readonly holder: ForwardHolder;
  readonly #costs: CostWatch;
  readonly #selling: Selling;
  readonly #reservations: Reservations;
  readonly #openings: SaleOpenings;
  readonly #timers: Tasks;
  /** Undefined before `start` and after `stop`. */
  #running: { readonly sinceMs: number; readonly unsubscribe: () => void } | undefined;
  #isWoken = false;

  /** Without `terms` the node sells nothing new. */
  constructor(parts: ProviderParts, terms: SellingSettings | undefined) {
    const { options, lsps } = parts;
    const { database, clock } = options;
    const wake = (): void => this.#wake();
    const settings = withinPolicy(terms ?? defaultSelling, options.channelPolicy);
    const sales = new ChannelSales(new SaleStore(database), clock, (sale, effect) => this.#perform(sale, effect));
    const capital = new Capital(parts, settings, sales);
    this.settings = settings;
    this.sales = sales;
    this.#selling = { ...parts, settings, sales, capital, feerates: new SaleFeerates(options, wake), wake };
    this.capital = capital;
    this.#costs = new CostWatch(this.#selling);
    this.#reservations = new Reservations(database);
    this.#openings = new SaleOpenings(this.#selling);
    this.#timers = new Tasks(clock);
    this.holder = {
      isReserved: (shortChannelId) => this.#reservations.get(shortChannelId, clock.now()) !== undefined,
      isUnpaid(channelIndex) {
        const sale = sales.ofChannel(channelIndex);
        return sale !== undefined && sale.paidAtMs === undefined;
      },
      partHeld: wake,
      partEnded(channelIndex, isPaid) {
        const sale = sales.ofChannel(channelIndex);
        if (sale?.state !== 'forwarding') return;
        sales.send(sale.id, { type: 'partEnded', isPaid });
        wake();
      },
    };
    if (terms === undefined) return;
    lsps.serve({
      'lsps0.list_protocols': () => ({ protocols: [1, 2] }),
      ...orderMethods(this.#selling),
      ...jitMethods(this.#selling, this.#reservations),
    });
  }

  /** Must be called once the node has processed the blocks that it missed. */
  start(): void {
    const { clock, events } = this.#selling.options;
    const unsubscribe = events.subscribe((event) => {
      if (event.type === 'block') this.#wakeIfNeeded();
      else if (event.type === 'invoice' && event.status === 'accepted') this.#wakeIfNeeded();
      else if (event.type === 'peer' && event.connected && this.#isPaymentWaiting()) this.#wake();
    });
    this.#running = { sinceMs: clock.now(), unsubscribe };
    this.#wakeIfNeeded();
  }

  stop(): void {
    this.#running?.unsubscribe();
    this.#running = undefined;
    this.#timers.clear();
  }

  /** Must be called when a turn that changed the channel is on disk. */
  channelChanged(channel: LiveChannel): void {
    if (this.sales.ofChannel(channel.index) === undefined) return;
    if (channel.isEnded || (channel.isUsable && this.#selling.payments.desk.held.size > 0)) this.#wake();
  }

  leaseWarning(channel: LiveChannel): string | undefined {
    const blocks = leaseBlocksLeft(this.sales.ofChannel(channel.index), channel, this.#selling.feed.height);
    if (blocks === 0 || !isOpen(channel.lifecycle)) return undefined;
    return `the peer has paid for this channel to stay open for ${blocks} more ${blocks === 1 ? 'block' : 'blocks'}`;
  }

  reasonToKeep(channel: LiveChannel): string | undefined {
    const sale = this.sales.ofChannel(channel.index);
    const isForSale = sale !== undefined && sale.paidAtMs === undefined && sale.state !== 'reclaiming';
    return isForSale ? 'the channel was opened for a buyer, who may still pay for it' : this.leaseWarning(channel);
  }

  mayCarryDust(channel: LiveChannel, changeMsat: (channel: LiveChannel) => Msat): boolean {
    return this.capital.mayCarryDust(channel, changeMsat);
  }

  persist(): void {
    this.sales.persist();
    this.#reservations.persist();
  }

  reset(): void {
    this.sales.reset();
    this.#reservations.reset();
  }

  /** A node that never sold a channel spends no turn on this. */
  #wakeIfNeeded(): void {
    const { isProvider, clock } = this.#selling.options;
    if (isProvider === true || !this.sales.store.isEmpty || this.#reservations.hasExpired(clock.now())) this.#wake();
  }

  #wake(): void {
    if (this.#running === undefined || this.#isWoken) return;
    const { payments, options } = this.#selling;
    this.#isWoken = true;
    payments.desk
      .command(() => this.#review())
      .catch((error: unknown) => {
        this.#isWoken = false;
        if (this.#running === undefined) return;
        options.logger.warn({ err: error }, 'the sales of channels could not be reviewed');
        this.#timers.at('review', options.clock.now() + RETRY_MS, () => this.#wake());
      });
  }

  #review(): void {
    this.#isWoken = false;
    const selling = this.#selling;
    const nowMs = selling.options.clock.now();
    this.#costs.review();
    this.#openings.review();
    reviewOrders(selling, this.#openings);
    deliverPayments(selling, this.#openings, collectPayments(selling, this.#reservations));
    for (const sale of this.sales.live()) this.#reviewEnd(sale, nowMs);
    for (const { id } of this.sales.store.overdueOrders(nowMs))
      if (this.sales.get(id)?.state === 'awaitingPayment') this.sales.send(id, { type: 'timedOut' });
    if (this.#reservations.hasExpired(nowMs)) this.#reservations.deleteExpired(nowMs);
    selling.capital.reviewAlarm();
    if (!this.#isPaymentWaiting()) return this.#timers.cancel('review');
    const batches = this.sales.inState('queued').map((sale) => batchDueMs(selling, sale));
    const nextMs = Math.min(nowMs + RETRY_MS, ...batches.filter((dueMs) => dueMs > nowMs));
    this.#timers.at('review', nextMs, () => this.#wake());
  }

  /** Tells a sale that its channel, its lease or its time has ended. */
  #reviewEnd(sale: Sale, nowMs: number): void {
    const { channels, feed, feerates } = this.#selling;
    const { id, state, funding, deadlineMs, channelIndex = -1 } = sale;
    const channel = channels.get(channelIndex);
    if (state === 'settling') return;
    if (funding !== undefined && channel === undefined) return this.sales.send(id, { type: 'channelClosed' });
    if (state === 'leased' && leaseBlocksLeft(sale, channel, feed.height) === 0)
      return this.sales.send(id, { type: 'leaseEnded' });
    if (nowMs < Math.max(deadlineMs, (this.#running?.sinceMs ?? nowMs) + GRACE_MS)) return;
    if (state === 'queued' || state === 'reclaiming' || (state === 'unpaid' && feerates.now() !== undefined))
      this.sales.send(id, { type: 'timedOut' });
  }

  #isPaymentWaiting(): boolean {
    return this.#selling.payments.desk.held.size > 0 || this.sales.inState('queued', 'settling').length > 0;
  }

  #perform({ id, state, paymentHash, channelIndex = -1 }: Sale, effect: SaleEffect): void {
    const { channels, feerates, options } = this.#selling;
    const { desk } = this.#selling.payments;
    const channel = channels.get(channelIndex);
    switch (effect.type) {
      case 'refund':
        return desk.invoices.withdraw(paymentHash);
      case 'close': {
        if (channel === undefined || !isOpen(channel.lifecycle)) return;
        const feeratePerKw = feerates.now()?.fundingFeeratePerKw ?? channel.data.openingFeeratePerKw;
        const event = { type: 'close', scriptpubkey: undefined, feeratePerKw } as const;
        return desk.dispatch({ to: 'channel', channelIndex, event });
      }
      case 'forceClose':
        if (channel === undefined || !isForceable(channel.lifecycle)) return;
        return desk.dispatch({ to: 'channel', channelIndex, event: { type: 'forceClose' } });
      case 'unexpected':
        options.logger.error({ sale: id, state, event: effect.event }, 'a sale got an event that it does not expect');
    }
  }
}
