import { isPending, type Purchase } from '../../../machines/liquidity/purchase.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { followDelivery } from './delivery.ts';
import { Inbound } from './inbound.ts';
import { JitInvoices } from './jit-invoices.ts';
import { Menus } from './menus.ts';
import { Orders } from './orders.ts';
import type { BuyerParts } from './parts.ts';
import { isBreach, Providers } from './providers.ts';
import { DAY_MS, MONTH_MS, Purchases } from './purchases.ts';
import { Quotes } from './quotes.ts';
import { Rooms } from './room.ts';
import type { BuyingSettings } from './settings.ts';
import { TopUp } from './top-up.ts';
import { Trust } from './trust.ts';

/** An unpaid order is asked about often while a person is likely to wait for it. The rule runs at the slower pace. */
const QUICK_MS = 2_000;
const QUICK_FOR_MS = 600_000;
const SLOW_MS = 15_000;

/** Buys inbound liquidity. This class joins the parts that do so to the node's turns, timers, peers and alarms. */
export class Buyer {
  readonly settings: BuyingSettings;
  readonly purchases: Purchases;
  readonly trust: Trust;
  readonly quotes: Quotes;
  readonly orders: Orders;
  readonly inbound: Inbound;
  readonly #parts: BuyerParts;
  readonly #providers: Providers;
  readonly #topUp: TopUp;
  /** The names of the work that is waiting or running. */
  readonly #busy = new Set<string>();
  #wanted = new Set<NodeId>();
  #hasStarted = false;
  #hasWritten = false;

  constructor(parts: BuyerParts) {
    this.#parts = parts;
    this.settings = parts.settings;
    this.purchases = new Purchases(parts);
    this.trust = new Trust(parts, this.purchases);
    this.#providers = new Providers(parts, this.purchases);
    this.quotes = new Quotes(parts, this.#providers, this.purchases);
    this.orders = new Orders(parts, this.purchases, this.#providers, this.quotes);
    const rooms = new Rooms(parts, this.purchases, this.#providers, this.trust);
    const menus = new Menus(parts, this.purchases, this.#providers, this.trust);
    const jit = new JitInvoices(parts, this.purchases, this.#providers, menus);
    this.inbound = new Inbound(parts, rooms, menus, jit, this.trust);
    this.#topUp = new TopUp(parts, this.purchases, rooms, this.orders);
  }

  /** Must be called once the node has joined its networks. */
  start(): void {
    this.#hasStarted = true;
    this.#review();
  }

  /** Tells whether the node must stay connected to a provider, which could not open its channel otherwise. */
  needs(nodeId: NodeId): boolean {
    return this.#wanted.has(nodeId);
  }

  persist(): void {
    for (const purchase of this.purchases.watched()) followDelivery(this.#parts, this.purchases, this.trust, purchase);
    this.#hasWritten = this.purchases.persist();
  }

  committed(): void {
    if (this.#hasWritten) this.#review();
  }

  reset(): void {
    this.purchases.reset();
  }

  /** Brings connections, alarms and timers in line with the purchases on disk. */
  #review(): void {
    if (!this.#hasStarted || this.#parts.tasks.isStopped) return;
    const { peers, release, clock, dispatcher } = this.#parts;
    const all = this.purchases.all();
    const pending = all.filter(isPending);
    const before = this.#wanted;
    this.#wanted = new Set(pending.map(({ provider }) => provider));
    for (const provider of this.#wanted) if (!peers.isWanted(provider)) peers.want(provider);
    for (const provider of before) if (!this.#wanted.has(provider)) release(provider);
    for (const purchase of all) if (purchase.dueHeight !== undefined) this.#alarm(purchase);
    for (const order of pending.filter(({ kind, paidMs }) => kind === 'order' && paidMs === undefined)) {
      const delayMs = clock.now() < order.changedMs + QUICK_FOR_MS ? QUICK_MS : SLOW_MS;
      this.#later(hexOf(order.paymentHash), delayMs, () => this.orders.poll(order));
    }
    if (this.settings.keepInboundSat > 0n) this.#later('rule', SLOW_MS, () => this.#topUp.check());
    if (all.length > 0) this.#later('prune', DAY_MS, () => dispatcher.inTurn(() => this.#prune()));
  }

  #alarm(purchase: Purchase): void {
    const { alarms, clock } = this.#parts;
    const { provider, problem, changedMs, atRiskMsat } = purchase;
    const key = hexOf(purchase.paymentHash);
    if (!isBreach(purchase) || changedMs <= clock.now() - MONTH_MS || this.#providers.cheated(provider) === undefined)
      return alarms.clear('provider_cheated', key);
    const risk = atRiskMsat === 0n ? '' : `; ${formatMsat(atRiskMsat)} depend on that funding transaction`;
    alarms.raise('provider_cheated', key, {
      message: `the LSP ${this.#providers.name(provider)} has broken the agreement: ${problem}${risk}`,
    });
  }

  #prune(): void {
    const oldMs = this.#parts.clock.now() - MONTH_MS;
    for (const purchase of this.purchases.all())
      if ((purchase.state === 'unpaid' || purchase.state === 'refunded') && purchase.changedMs < oldMs)
        this.purchases.delete(purchase);
  }

  /** Runs `work` after a delay, unless work of that name is waiting or running. */
  #later(name: string, delayMs: number, work: () => Promise<void>): void {
    if (this.#busy.has(name)) return;
    const { tasks, logger } = this.#parts;
    const run = async (): Promise<void> => {
      await work().catch((error: unknown) => {
        if (!tasks.isStopped) logger.warn({ err: error }, 'could not check the liquidity purchases');
      });
      this.#busy.delete(name);
      this.#review();
    };
    this.#busy.add(name);
    tasks.after(delayMs, () => void run());
  }
}
