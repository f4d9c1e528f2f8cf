import { Transaction } from 'bitcoinjs-lib';
import { isForceable, isOpen } from '../../../machines/channel/lifecycle.ts';
import { ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import {
  ORDER_PATIENCE_MS,
  type SaleCosts,
  type SaleEffect,
  type SaleFunding,
} from '../../../machines/liquidity/sale.ts';
import { sumOf, type Msat, type Sat } from '../../../protocols/units.ts';
import { shownLive } from '../../api/answers/channels/shown-channel.ts';
import type { Here } from '../../api/answers/closing/closing-view.ts';
import { hereOf, pendingOf } from '../../api/answers/closing/pending-api.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { PaymentError } from '../../lightning/payments/errors.ts';
import type { ForwardHolder } from '../../lightning/payments/forwarding/held-forwards.ts';
import { Capital } from './capital.ts';
import type { ProviderParts, Selling } from './context.ts';
import { jitMethods } from './jit-methods.ts';
import { collectPayments } from './jit-payments.ts';
import { deliverPayments } from './jit-sales.ts';
import { leaseBlocksLeft } from './lease.ts';
import { orderMethods } from './order-methods.ts';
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
      if (event.type === 'block') {
        this.#selling.feerates.expire();
        this.#wakeIfNeeded();
      } else if (event.type === 'invoice' && event.status === 'accepted') this.#wakeIfNeeded();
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
    if (channel.isEnded || (channel.isUsable && this.#selling.payments.inTurnApi.held.size > 0)) this.#wake();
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

  mayCarryDust(channel: LiveChannel, changeMsat: (channel: LiveChannel) => Msat, changed?: Iterable<number>): boolean {
    return this.capital.mayCarryDust(channel, changeMsat, changed);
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
    payments.inTurnApi
      .command(() => this.#review())
      .catch((error: unknown) => {
        this.#isWoken = false;
        if (this.#running === undefined) return;
        options.logger.warn({ err: error }, 'could not check the channel sales');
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
    return this.#selling.payments.inTurnApi.held.size > 0 || this.sales.inState('queued', 'settling').length > 0;
  }

  #perform({ id, state, paymentHash, channelIndex = -1 }: Sale, effect: SaleEffect): void {
    const { channels, feerates, options } = this.#selling;
    const { inTurnApi } = this.#selling.payments;
    const channel = channels.get(channelIndex);
    switch (effect.type) {
      case 'refund':
        return inTurnApi.invoices.withdraw(paymentHash);
      case 'close': {
        if (channel === undefined || !isOpen(channel.lifecycle)) return;
        const feeratePerKw = feerates.now()?.fundingFeeratePerKw ?? channel.data.openingFeeratePerKw;
        const event = { type: 'close', scriptpubkey: undefined, feeratePerKw } as const;
        return inTurnApi.dispatch({ to: 'channel', channelIndex, event });
      }
      case 'forceClose':
        if (channel === undefined || !isForceable(channel.lifecycle)) return;
        return inTurnApi.dispatch({ to: 'channel', channelIndex, event: { type: 'forceClose' } });
      case 'unexpected':
        options.logger.error({ sale: id, state, event: effect.event }, 'a sale got an event that it does not expect');
    }
  }
}

type CloseCosts = Pick<SaleCosts, 'closeFeesSat' | 'lostSat'>;

/** The opener pays for the anchors of a commitment. One that our child has spent is in that child's fee. */
function anchorsSat({ data: { ending, fundingSpend, outputs } }: LiveChannel): Sat {
  if (ending === undefined || fundingSpend === undefined) return 0n;
  const all = Transaction.fromBuffer(fundingSpend.transaction).outs.filter(({ value }) => value === ANCHOR_SAT);
  const spent = outputs.filter(({ kind, spend }) => kind === 'anchor' && spend?.by === 'us');
  return BigInt(all.length - spent.length) * ANCHOR_SAT;
}

/** Tells each sale what its channel has really cost on chain. The figures of a close are those of `runnel pending`. */
class CostWatch {
  readonly #selling: Selling;
  /** Computing a close's costs reads the wallet's whole history, so they are kept until the chain changes them. */
  readonly #known = new WeakMap<LiveChannel, { readonly spends: string; readonly costs: CloseCosts }>();

  constructor(selling: Selling) {
    this.#selling = selling;
  }

  /** Must be called within a turn. */
  review(): void {
    const { sales, channels, feed } = this.#selling;
    const node = { ...this.#selling, height: feed.height };
    const here = hereOf(node);
    for (const { id, funding, channelIndex = -1, costs = [] } of sales.live()) {
      const channel = channels.get(channelIndex);
      if (channel === undefined || funding === undefined) continue;
      const { childFeeSat = 0n, closeFeesSat, lostSat = 0n } = costs.at(-1) ?? {};
      const now = {
        childFeeSat: this.#childFeeSat(channel, funding) ?? childFeeSat,
        ...this.#closeCosts(channel, here),
      };
      if (now.childFeeSat !== childFeeSat || now.closeFeesSat !== closeFeesSat || now.lostSat !== lostSat)
        sales.send(id, { type: 'costsChanged', ...now });
    }
  }

  /** Returns the channel's share of the child that pays for its funding, or undefined once that cannot change. */
  #childFeeSat({ data }: LiveChannel, { outpoint }: SaleFunding): Sat | undefined {
    const { sales, wallet, feed, options } = this.#selling;
    const depth = feed.height - (data.confirmation?.blockHeight ?? Infinity);
    if (depth >= options.channelPolicy.irrevocableDepth) return undefined;
    const [txid = ''] = outpoint.split(':');
    const feeSat = wallet.childFeeSat(txid);
    if (feeSat === 0n) return 0n;
    return feeSat / BigInt(sales.live().filter(({ funding }) => funding?.outpoint.startsWith(txid)).length);
  }

  #closeCosts(channel: LiveChannel, here: Here): CloseCosts {
    const { fundingSpend, outputs } = channel.data;
    if (fundingSpend === undefined) return { closeFeesSat: undefined, lostSat: 0n };
    const spends = [fundingSpend, ...outputs.map(({ spend }) => spend)].map((each) => each?.blockHeight).join();
    const known = this.#known.get(channel);
    if (known?.spends === spends) return known.costs;
    const node = { ...this.#selling, height: here.height };
    const { view, fees } = pendingOf(node, shownLive(node, channel), here);
    const { sweepFeesSat = 0n, lostSat } = view.totals;
    const closeFeesSat = (fees.get(view.closing?.txid ?? '') ?? 0n) + sweepFeesSat + anchorsSat(channel);
    const costs = { closeFeesSat, lostSat };
    this.#known.set(channel, { spends, costs });
    return costs;
  }
}

// Takes orders from their payment to their channel (bLIP 51, "4.1 Channel Open").

const MAX_BATCH = 50;
/** After this many spoiled batches an order is opened alone, so that stallers who take turns cannot block it. */
const SHARED_ATTEMPTS = 2;

/** Returns the time at which a queued order stops waiting for others. */
const batchDueMs = ({ settings }: Selling, { deadlineMs }: Sale): number =>
  deadlineMs - ORDER_PATIENCE_MS + settings.batchSeconds * 1_000;

/** Must be called within a turn. */
function reviewOrders(selling: Selling, openings: SaleOpenings): void {
  const { sales, payments } = selling;
  for (const { id } of sales.store.newlyPaid())
    if (sales.get(id)?.state === 'awaitingPayment') sales.send(id, { type: 'paymentHeld' });
  for (const { id, state, paymentHash } of sales.inState('queued', 'settling')) {
    if (state === 'settling') settle(selling, paymentHash);
    const status = payments.inTurnApi.invoices.get(paymentHash)?.status;
    if (status !== 'accepted' && status !== 'paid') sales.send(id, { type: 'paymentCanceled' });
    else if (status === 'paid' && state === 'settling') sales.send(id, { type: 'paymentSettled' });
  }
  for (const sale of sales.inState('queued')) if (sale.attempts >= SHARED_ATTEMPTS) open(selling, openings, [sale]);
  open(
    selling,
    openings,
    sales.inState('queued').filter(({ attempts }) => attempts < SHARED_ATTEMPTS),
  );
}

/** If the invoice refuses, its status says whether the next review is to try again. */
function settle({ payments }: Selling, paymentHash: Uint8Array): void {
  try {
    payments.inTurnApi.invoices.settle(paymentHash, undefined);
  } catch (error) {
    if (!(error instanceof PaymentError)) throw error;
  }
}

/** Opens the orders that can be opened with one transaction, once one of them has waited long enough. */
function open(selling: Selling, openings: SaleOpenings, queued: readonly Sale[]): void {
  const { sales, capital, peers, options } = selling;
  const underWay = sales.inState('opening');
  // Many nodes accept only one opening from a peer at a time.
  const busy = new Set(underWay.map(({ buyer }) => buyer));
  const ready = queued.filter(({ buyer }) => peers.isUp(buyer) && !busy.has(buyer));
  if (!ready.some((sale) => sale.attempts > 0 || batchDueMs(selling, sale) <= options.clock.now())) return;
  const feerates = selling.feerates.now();
  if (feerates === undefined) return;
  const batch: Sale[] = [];
  for (const sale of ready) {
    if (busy.has(sale.buyer) || batch.length === MAX_BATCH) continue;
    const shortage = capital.orderShortage(
      sumOf([...batch, sale].map(({ capacitySat }) => capacitySat)),
      feerates.fundingFeeratePerKw,
    );
    if (shortage === undefined) {
      batch.push(sale);
      busy.add(sale.buyer);
    } else if (batch.length === 0 && underWay.length === 0) {
      // Otherwise the order waits, since an opening that fails gives its capital back.
      sales.send(sale.id, { type: 'refused', problem: capital.refuse(shortage) });
    }
  }
  if (batch.length === 0) return;
  for (const [place, { index: channelIndex }] of openings.begin(batch, feerates).entries())
    sales.send(batch[place]?.id ?? '', { type: 'open', channelIndex });
}
