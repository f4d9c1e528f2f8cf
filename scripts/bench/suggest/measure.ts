/** Defines how a choice of three peers is measured. The advice was tuned against this file, so it must not change. */
import { sumOf, toMsat, type Msat, type NodeId } from '../../../protocols/units.ts';
import { scaled, Seeded, weighted } from '../../../src/devnet/testing/seeded.ts';
import { loadTesting } from '../mesh/five-nodes.ts';
import { HUBS } from '../network/payments.ts';
import { median, table } from '../shared/figures.ts';

const seedsFrom = (first: number, length: number): number[] => Array.from({ length }, (_, index) => first + index);

export const SEEDS = { tuning: seedsFrom(1, 6), evaluation: seedsFrom(101, 20) } as const;
export const [NUM_CHANNELS, CHANNEL_SAT] = [3, 10_000_000n];
export const LARGEST_HUBS: readonly NodeId[] = HUBS.slice(0, NUM_CHANNELS);
const [NUM_PAYMENTS, MIN_SAT, MAX_SAT] = [100, 100, 1_000_000];

export interface Outcome {
  readonly amountMsat: Msat;
  /** Undefined if the payment has failed. */
  readonly feeMsat: Msat | undefined;
}

export type Outcomes = Readonly<Record<'suggested' | 'hubs' | 'random', readonly Outcome[]>>;

/** The seed alone decides the balances, the payees and the amounts, so all choices of peers face the same payments. */
export async function payThrough(peers: readonly NodeId[], seed: number): Promise<Outcome[]> {
  const { startMesh } = await loadTesting();
  const channels = peers.map((peer) => ['alice', peer, CHANNEL_SAT] as const);
  const mesh = await startMesh({ graph: 'mainnet', seed, model: { heldShare: 0 }, channels });
  const [alice, random, nodes] = [mesh.node('alice'), new Seeded(`${seed} payments`), mesh.network.nodes()];
  const tickets = nodes.map((node) => [Number(node.capacitySat), node] as const);
  const outcomes: Outcome[] = [];
  for (let index = 0; index < NUM_PAYMENTS; index++) {
    const payee = index % 2 === 0 ? weighted(random, tickets) : random.pick(nodes);
    const amountMsat = toMsat(BigInt(scaled(random, MIN_SAT, MAX_SAT)));
    const { invoice, paymentHash } = await payee.invoice({ amountMsat });
    let hasEnded = false;
    const paying = alice.pay({ invoice }).finally(() => (hasEnded = true));
    const isPending = async (): Promise<boolean> =>
      !hasEnded || (await alice.payment({ paymentHash })).status === 'inFlight';
    while (await isPending()) await mesh.wait(1_000);
    await paying;
    const { status, feeMsat } = await alice.payment({ paymentHash });
    outcomes.push({ amountMsat, feeMsat: status === 'succeeded' ? feeMsat : undefined });
  }
  await mesh.stop();
  return outcomes;
}

/** Fees are compared on the payments that arrive with both choices. Otherwise failing an expensive payment would pay. */
export function verdictOf(all: Outcomes): { text: string; isMet: boolean } {
  const arrives = (name: keyof Outcomes, index: number): boolean => all[name][index]?.feeMsat !== undefined;
  const count = (name: keyof Outcomes): number => all[name].filter((_, index) => arrives(name, index)).length;
  const shared = (name: keyof Outcomes, other: keyof Outcomes): Outcome[] =>
    all[name].filter((_, index) => arrives(name, index) && arrives(other, index));
  const ppmOf = (outcomes: readonly Outcome[]): number =>
    (1e6 * Number(sumOf(outcomes.map(({ feeMsat = 0n }) => feeMsat)))) /
    Number(sumOf(outcomes.map(({ amountMsat }) => amountMsat)));
  const cells = (name: keyof Outcomes, other: keyof Outcomes): string[] => [
    name,
    String(count(name)),
    ((100 * count(name)) / all[name].length).toFixed(1),
    String(count(name) - shared(name, other).length),
    ppmOf(shared(name, other)).toFixed(0),
    median(shared(name, other).map((outcome) => ppmOf([outcome]))).toFixed(0),
  ];
  const heads = ['', 'arrive', '%', 'only here', 'fees ppm', 'median'];
  const goals = {
    'more arrivals than random peers': count('suggested') > count('random'),
    'no fewer arrivals than the hubs': count('suggested') >= count('hubs'),
    'no higher fees than the hubs': ppmOf(shared('suggested', 'hubs')) <= ppmOf(shared('hubs', 'suggested')),
  };
  const tables = (['hubs', 'random'] as const).map((other) =>
    table([heads, cells('suggested', other), cells(other, 'suggested')]),
  );
  const lines = Object.entries(goals).map(([goal, isMet]) => `${isMet ? 'met' : 'MISSED'}: ${goal}`);
  return { text: [...tables, lines.join('\n')].join('\n\n'), isMet: Object.values(goals).every(Boolean) };
}
