import { patienceMs, waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { joinUsages, meter, usageOfFamily, type Usage } from '../shared/usage.ts';
import type { LineEnd, LineNode } from './line-end.ts';
import { joinOutcomes, KEPT_MSAT, MAX_HOP_FEE_MSAT, SMALL, type Load, type Outcome, type Until } from './load.ts';

/** The JIT has compiled a payment's path after about this many. */
const WARM_UP_PAYMENTS = 5_000;
/** A slow machine warms up with fewer payments, so that a run still takes only minutes. */
const WARM_UP_SECONDS = 20;
/** Nodes that are warm need little time for another kind of load. */
const CHANGE_OF_LOAD_SECONDS = 3;

export type Role = 'payer' | 'payee' | 'forwarders' | 'client';
export type Run = Outcome & Readonly<Record<Role, Usage>>;

export function joinRuns(runs: readonly Run[]): Run {
  const of = (role: Role): Usage => joinUsages(runs.map((run) => run[role]));
  return {
    ...joinOutcomes(runs),
    payer: of('payer'),
    payee: of('payee'),
    forwarders: of('forwarders'),
    client: of('client'),
  };
}

/** Pays from one end of a line of nodes to the other, and back when the money is there. */
export class Line {
  /** Counts all payments that failed by their reason, also those that only warm up. */
  readonly failures = new Map<string, number>();
  readonly #nodes: readonly LineNode[];
  #payer: LineEnd;
  #payee: LineEnd;
  #isWarm = false;

  constructor(nodes: readonly LineNode[], first: LineEnd, last: LineEnd) {
    this.#nodes = nodes;
    this.#payer = first;
    this.#payee = last;
  }

  rssBytes(): number[] {
    return this.#nodes.map((node) => usageOfFamily(node.process.pid).rssBytes);
  }

  async warmUp(load: Load): Promise<void> {
    if (!this.#isWarm) await this.run({ ...load, ...SMALL }, { payments: WARM_UP_PAYMENTS, seconds: WARM_UP_SECONDS });
    this.#isWarm = true;
    await this.run(load, { payments: WARM_UP_PAYMENTS, seconds: CHANGE_OF_LOAD_SECONDS });
  }

  async run(load: Load, { payments = Infinity, seconds = Infinity }: Until): Promise<Run> {
    const costMsat = load.amountMsat + MAX_HOP_FEE_MSAT * BigInt(this.#nodes.length - 2);
    const affordable = (): number => Number((this.#payer.localMsat - KEPT_MSAT) / costMsat);
    const legs: Run[] = [];
    while (payments > 0 && seconds > 0) {
      if (affordable() < load.atOnce) [this.#payer, this.#payee] = [this.#payee, this.#payer];
      const leg = await this.#runLeg(load, { payments: Math.min(payments, affordable()), seconds });
      payments -= leg.latenciesMs.length + leg.failures.length;
      seconds -= leg.seconds;
      legs.push(leg);
    }
    return joinRuns(legs);
  }

  checkBooks(): Promise<string[]> {
    return Promise.all([this.#payer.checkBooks(), this.#payee.checkBooks()]);
  }

  async #pay(load: Load, until: Required<Until>): Promise<Outcome> {
    if (load.isBothWays !== true) return this.#payer.pay(this.#payee, load, until);
    const half = [
      { ...load, atOnce: load.atOnce / 2 },
      { ...until, payments: Math.ceil(until.payments / 2) },
    ] as const;
    const ways = await Promise.all([this.#payer.pay(this.#payee, ...half), this.#payee.pay(this.#payer, ...half)]);
    return { ...joinOutcomes(ways), seconds: Math.max(...ways.map(({ seconds }) => seconds)) };
  }

  async #runLeg(load: Load, until: Required<Until>): Promise<Run> {
    const payer = meter(this.#payer.node.process.pid, usageOfFamily);
    const payee = meter(this.#payee.node.process.pid, usageOfFamily);
    const forwarders = this.#nodes.slice(1, -1).map((node) => meter(node.process.pid, usageOfFamily));
    const client = meter(process.pid);
    const outcome = await this.#pay(load, until);
    for (const reason of outcome.failures) this.failures.set(reason, (this.failures.get(reason) ?? 0) + 1);
    // The dance may go on after the last answer, and belongs to the cost.
    await waitUntil('all HTLCs are settled', patienceMs(this.#nodes), async () => {
      for (const node of this.#nodes) {
        const { channels } = await node.client.balance();
        if (channels.offeredHtlcsMsat + channels.receivedHtlcsMsat > 0n) return `${node.name} has some`;
      }
      return undefined;
    });
    return {
      ...outcome,
      payer: payer(),
      payee: payee(),
      forwarders: joinUsages(forwarders.map((read) => read())),
      client: client(),
    };
  }
}
