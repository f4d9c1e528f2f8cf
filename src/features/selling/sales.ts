import { jitSaleMachine } from '../../../machines/liquidity/jit-sale.machine.ts';
import { orderMachine } from '../../../machines/liquidity/order.machine.ts';
import { BUDGET_PERIOD_MS, type SaleEffect, type SaleInput } from '../../../machines/liquidity/sale.ts';
import { stepOnce } from '../../../machines/payment/stepping.ts';
import { sumOf, type NodeId, type Sat } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { exposureSat } from './exposure.ts';
import type { Counts, Sale, SaleState, SaleStore, SoldChannel } from './sale-store.ts';

/** Runs the charts of the sales. Unpaid orders and sales that ended over a day ago are on disk alone. */
export class ChannelSales {
  readonly store: SaleStore;
  /** The sold channels whose rows are damaged, so that their capacity and their losses are unknown. */
  damaged: readonly SoldChannel[] = [];
  readonly #clock: Clock;
  readonly #perform: (sale: Sale, effect: SaleEffect) => void;
  readonly #live = new Map<string, Sale>();
  readonly #byChannel = new Map<number, Sale>();
  /** The live sales that have brought a loss, or may. Most of an LSP's sales have not. */
  readonly #exposed = new Map<string, Sale>();
  readonly #closed = new Map<string, Sale>();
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

  /** Returns the sales that may count against the budget without dust in flight, unless they closed by `sinceMs`. */
  *recent(sinceMs: number): Iterable<Sale> {
    yield* this.#exposed.values();
    for (const sale of this.#closed.values())
      if ((sale.endedAtMs ?? 0) >= sinceMs) yield sale;
      else this.#closed.delete(sale.id);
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
    for (const map of [this.#changed, this.#live, this.#byChannel, this.#exposed, this.#closed]) map.clear();
    const sinceMs = this.#clock.now() - BUDGET_PERIOD_MS;
    const sound = [...this.store.closedSince(sinceMs), ...this.store.live()];
    for (const sale of sound) this.#index(sale);
    const ids = new Set(sound.map(({ id }) => id));
    this.damaged = this.store.soldChannels(sinceMs).filter(({ id }) => !ids.has(id));
  }

  #index(sale: Sale): void {
    const { id, state, endedAtMs, channelIndex } = sale;
    this.#byChannel.delete(this.#live.get(id)?.channelIndex ?? -1);
    this.#exposed.delete(id);
    if (state === 'closed') this.#closed.set(id, sale);
    if (endedAtMs !== undefined || state === 'awaitingPayment' || state === 'expired')
      return void this.#live.delete(id);
    this.#live.set(id, sale);
    if (exposureSat(sale, sale.costs?.at(-1)) > 0n) this.#exposed.set(id, sale);
    if (channelIndex !== undefined) this.#byChannel.set(channelIndex, sale);
  }
}
