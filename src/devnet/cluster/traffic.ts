/** Makes random small payments between a cluster's nodes, at a rate that the user chooses. */
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import type { Seeded } from '../testing/seeded.ts';
import type { Topology } from '../topology/topology.ts';
import { arcsAmong, bothWays, waysFrom, type Arc } from '../topology/ways.ts';
import type { NodeProcess } from './node-process.ts';
import { makePayment } from './payments.ts';

/**
 * At most this many payments are under way. Payments can hang, for example behind a node that was killed, and must not
 * pile up.
 */
const MAX_IN_FLIGHT = 64;
const PAYMENT_TIMEOUT_SECONDS = 20;
/** A timer with a longer delay runs at once. */
const MAX_PAUSE_MS = 2 ** 31 - 1;
/** Amounts are 100 to 5,000 sat, with a fraction of a satoshi. */
const [LEAST_MSAT, MOST_MSAT] = [100_000, 5_000_000];

export interface TrafficStatus {
  readonly perSecond: number;
  readonly succeeded: number;
  readonly failed: number;
  /** The number of failed payments for each reason. Absent while none has failed. */
  readonly failures?: Readonly<Record<string, number>> | undefined;
}

type Party = Pick<NodeProcess, 'name' | 'id' | 'state' | 'client'>;

export class Traffic {
  readonly #nodes: readonly Party[];
  readonly #random: Seeded;
  readonly #listeners = new Set<() => void>();
  readonly #clock: Clock;
  #cancelNext = (): void => {};
  #perSecond = 0;
  #inFlight = 0;
  #succeeded = 0;
  #failed = 0;
  readonly #failures = new Map<string, number>();
  /** Without it, any node may pay any other. */
  #arcs: readonly Arc<string>[] | undefined;
  /** These only forward, since their own invoices cannot be paid from the graph. */
  #gateways: readonly string[] = [];

  constructor(nodes: readonly Party[], random: Seeded, clock = systemClock) {
    this.#clock = clock;
    this.#nodes = nodes;
    this.#random = random;
  }

  get status(): TrafficStatus {
    return {
      perSecond: this.#perSecond,
      succeeded: this.#succeeded,
      failed: this.#failed,
      ...(this.#failed > 0 && { failures: Object.fromEntries(this.#failures) }),
    };
  }

  /** Makes payments only between nodes that these channels join, from now on. */
  follow({ channels, nodes = [] }: Pick<Topology, 'channels'> & Partial<Topology>): void {
    this.#gateways = nodes.flatMap(({ name, standsFor }) => (standsFor === undefined ? [] : name));
    this.#arcs = [...bothWays(channels), ...arcsAmong(this.#gateways)];
  }

  /** Makes this many payments a second from now on. 0 stops them. */
  set(perSecond: number): void {
    if (perSecond === this.#perSecond) return;
    this.#cancelNext();
    this.#perSecond = perSecond;
    if (perSecond > 0) this.#payLater();
    this.#tell();
  }

  /** Calls `listener` after each change of the status. The returned function ends this. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #payLater(): void {
    this.#cancelNext = this.#clock.setTimer(Math.min(Math.floor(1_000 / this.#perSecond), MAX_PAUSE_MS), () => {
      this.#payLater();
      void this.#pay();
    });
  }

  async #pay(): Promise<void> {
    const arcs = this.#arcs;
    const up = this.#nodes.filter(
      ({ name, state }) =>
        state === 'up' && !this.#gateways.includes(name) && arcs?.some((arc) => arc.from === name) !== false,
    );
    const from = this.#random.pickIfAny(up);
    const ways = from && arcs && waysFrom(from.name, arcs);
    const to = this.#random.pickIfAny(up.filter((node) => node !== from && ways?.has(node.name) !== false));
    if (from === undefined || to === undefined || this.#inFlight >= MAX_IN_FLIGHT) return;
    const amountMsat = BigInt(LEAST_MSAT + this.#random.below(MOST_MSAT - LEAST_MSAT));
    const kind = this.#random.below(2) === 0 || ways?.get(to.name)?.needsInvoice === true ? 'invoice' : 'keysend';
    this.#inFlight++;
    try {
      const { status, reason = status } = await makePayment(from, to, { kind, amountMsat }, PAYMENT_TIMEOUT_SECONDS);
      if (status === 'succeeded') this.#succeeded++;
      else {
        this.#failed++;
        this.#failures.set(reason, (this.#failures.get(reason) ?? 0) + 1);
      }
    } finally {
      this.#inFlight--;
      this.#tell();
    }
  }

  #tell(): void {
    for (const listener of this.#listeners) listener();
  }
}
