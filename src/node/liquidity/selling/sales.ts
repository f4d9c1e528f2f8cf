import { jitSaleMachine } from '../../../../machines/liquidity/jit-sale.machine.ts';
import { orderMachine } from '../../../../machines/liquidity/order.machine.ts';
import type { SaleEffect, SaleInput } from '../../../../machines/liquidity/sale.ts';
import { stepOnce } from '../../../../machines/payment/stepping.ts';
import { maxOf, sumOf, toSatFloor, type NodeId, type Sat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Counts, Sale, SaleState, SaleStore } from './sale-store.ts';

const DAY_MS = 24 * 60 * 60_000;

/** Returns what the node may lose on a sale. The held payment of an order counts as paid. */
export function exposureSat({ kind, state, paidAtMs, costSat, riskSat, feeMsat }: Sale): Sat {
  const isCovered = paidAtMs !== undefined || (kind === 'order' && (state === 'opening' || state === 'settling'));
  return isCovered ? maxOf(costSat - toSatFloor(feeMsat), 0n) : riskSat;
}

/** Runs the charts of the sales. Unpaid orders and sales that have ended are on disk alone. */
export class ChannelSales {
  readonly store: SaleStore;
  readonly #clock: Clock;
  readonly #perform: (sale: Sale, effect: SaleEffect) => void;
  readonly #live = new Map<string, Sale>();
  readonly #byChannel = new Map<number, Sale>();
  readonly #changed = new Map<string, Sale>();

  constructor(store: SaleStore, clock: Clock, perform: (sale: Sale, effect: SaleEffect) => void) {
    this.store = store;
    this.#clock = clock;
    this.#perform = perform;
    this.reset();
  }

  /** Returns a sale as it is in the present turn. */
  get(id: string): Sale | undefined {
    return this.#changed.get(id) ?? this.#live.get(id) ?? this.store.get(id);
  }

  ofChannel(channelIndex: number): Sale | undefined {
    return this.#byChannel.get(channelIndex);
  }

  live(): Sale[] {
    return [...this.#live.values()];
  }

  inState(...states: readonly SaleState[]): Sale[] {
    return this.live().filter(({ state }) => states.includes(state));
  }

  unpaidOrders(buyer: NodeId): Counts {
    const { own, all } = this.store.unpaidOrders(buyer);
    const added = [...this.#changed.values()].filter(({ state }) => state === 'awaitingPayment');
    return { own: own + added.filter((sale) => sale.buyer === buyer).length, all: all + added.length };
  }

  /** Returns the capacity of the channels that are being opened or are not closed yet. */
  capitalInUseSat(): Sat {
    return sumOf([...this.#byChannel.values()].map(({ capacitySat }) => capacitySat));
  }

  /** Returns what the node may lose on the channels that it has funded in the last 24 hours. */
  budgetUsedSat(): Sat {
    const sinceMs = this.#clock.now() - DAY_MS;
    const closed = this.store.closedSince(sinceMs).map((sale) => [sale.id, sale] as const);
    const sales = [...new Map([...closed, ...this.#live, ...this.#changed]).values()];
    return sumOf(sales.filter(({ funding }) => (funding?.atMs ?? Infinity) > sinceMs).map(exposureSat));
  }

  /** Adds or replaces a sale. Like `send`, this must be called within a turn. */
  set(sale: Sale): void {
    this.#changed.set(sale.id, sale);
    this.#index(sale);
  }

  send(id: string, input: SaleInput): void {
    const sale = this.get(id);
    if (sale === undefined) return;
    const machine = sale.kind === 'order' ? orderMachine : jitSaleMachine;
    const event = { nowMs: this.#clock.now(), ...input };
    const { state, data, effects } = stepOnce<SaleState, Sale, SaleEffect>(machine, sale.state, sale, event);
    const next = { ...data, state };
    this.set(next);
    for (const effect of effects) this.#perform(next, effect);
  }

  persist(): void {
    for (const sale of this.#changed.values()) this.store.save(sale);
    this.#changed.clear();
  }

  reset(): void {
    for (const map of [this.#changed, this.#live, this.#byChannel]) map.clear();
    for (const sale of this.store.live()) this.#index(sale);
  }

  #index(sale: Sale): void {
    const { id, state, endedAtMs, channelIndex } = sale;
    this.#byChannel.delete(this.#live.get(id)?.channelIndex ?? -1);
    if (endedAtMs !== undefined || state === 'awaitingPayment' || state === 'expired')
      return void this.#live.delete(id);
    this.#live.set(id, sale);
    if (channelIndex !== undefined) this.#byChannel.set(channelIndex, sale);
  }
}
