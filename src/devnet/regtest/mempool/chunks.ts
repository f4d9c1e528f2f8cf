/**
 * Orders transactions as a cluster mempool does. A cluster is a set of transactions that spends connect in either
 * direction. A chunk is a part of a cluster that is mined or evicted as a whole.
 */
import { minOf, type Sat } from '../../../../protocols/units.ts';
import { type MempoolEntry, closure, totals } from './pool.ts';

export interface ClusterChunk {
  /** Each transaction comes after its parents. */
  readonly entries: readonly MempoolEntry[];
  readonly feeSat: Sat;
  readonly weight: number;
}

interface Vertex {
  readonly entry: MempoolEntry;
  readonly parents: Set<Vertex>;
  readonly children: Set<Vertex>;
}

export const weightOf = (entries: readonly MempoolEntry[]): number =>
  entries.reduce((sum, { weight }) => sum + weight, 0);

export function clustersOf(entries: Iterable<MempoolEntry>): MempoolEntry[][] {
  return componentsOf(graphOf(entries)).map(entriesOf);
}

/** Returns the chunks of these transactions, the highest feerate first. A chunk depends only on earlier chunks. */
export function chunksOf(entries: Iterable<MempoolEntry>): ClusterChunk[] {
  return divide(graphOf(entries)).sort((a, b) => Number(b.feeSat * BigInt(a.weight) - a.feeSat * BigInt(b.weight)));
}

const entriesOf = (vertices: Iterable<Vertex>): MempoolEntry[] => Array.from(vertices, ({ entry }) => entry);

function graphOf(entries: Iterable<MempoolEntry>): Vertex[] {
  const vertices = new Map<string, Vertex>();
  for (const entry of entries) vertices.set(entry.transaction.txid, { entry, parents: new Set(), children: new Set() });
  for (const child of vertices.values()) {
    for (const key of child.entry.transaction.spends) {
      const parent = vertices.get(key.slice(0, key.indexOf(':')));
      if (parent === undefined) continue;
      parent.children.add(child);
      child.parents.add(parent);
    }
  }
  return [...vertices.values()];
}

function componentsOf(vertices: Iterable<Vertex>): Set<Vertex>[] {
  const left = new Set(vertices);
  const components: Set<Vertex>[] = [];
  for (const first of left) {
    const component = closure([first], (each) => [...each.parents, ...each.children].filter((next) => left.has(next)));
    for (const each of component) left.delete(each);
    components.push(component);
  }
  return components;
}

/** Divides each connected set until no part of it could be mined first at a higher feerate. This order is optimal. */
function divide(vertices: Iterable<Vertex>): ClusterChunk[] {
  return componentsOf(vertices).flatMap((component) => {
    const entries = entriesOf(parentsFirst(component));
    const whole = { entries, feeSat: totals(entries).feeSat, weight: weightOf(entries) };
    const better = betterPart(component, whole);
    if (better.size === 0) return whole;
    return [...divide(better), ...divide([...component].filter((each) => !better.has(each)))];
  });
}

function parentsFirst(vertices: ReadonlySet<Vertex>): Set<Vertex> {
  const sorted = new Set<Vertex>();
  const visit = (vertex: Vertex): void => {
    if (sorted.has(vertex) || !vertices.has(vertex)) return;
    vertex.parents.forEach(visit);
    sorted.add(vertex);
  };
  vertices.forEach(visit);
  return sorted;
}

/**
 * Returns the subset, with all its ancestors, that pays most above the feerate of the whole set. This is a closure of
 * maximum weight, found by a maximum flow: each transaction passes its surplus fee to ancestors that pay too little.
 * The result consists of the transactions that the remaining surplus can still reach.
 */
function betterPart(vertices: ReadonlySet<Vertex>, { feeSat, weight }: ClusterChunk): Set<Vertex> {
  interface Account {
    readonly vertex: Vertex;
    surplus: bigint;
    /** The amount that each child has passed to this transaction, and that may be passed back. */
    readonly received: Map<Account, bigint>;
  }
  const accounts = new Map<Vertex, Account>();
  for (const vertex of vertices) {
    const surplus = vertex.entry.feeSat * BigInt(weight) - feeSat * BigInt(vertex.entry.weight);
    accounts.set(vertex, { vertex, surplus, received: new Map() });
  }
  for (;;) {
    const sources = [...accounts.values()].filter(({ surplus }) => surplus > 0n);
    const paths = new Map(sources.map((source) => [source, { source, steps: [] as [Account, Account][] }]));
    for (const [from, { source, steps }] of paths) {
      if (from.surplus < 0n) break;
      const parents = [...from.vertex.parents].flatMap((parent) => accounts.get(parent) ?? []);
      for (const to of [...parents, ...from.received.keys()])
        if (!paths.has(to)) paths.set(to, { source, steps: [...steps, [from, to]] });
    }
    const found = [...paths].find(([{ surplus }]) => surplus < 0n);
    if (found === undefined) return new Set(Array.from(paths.keys(), ({ vertex }) => vertex));
    const [sink, { source, steps }] = found;
    const limits = steps.flatMap(([from, to]) => from.received.get(to) ?? []);
    const amount = limits.reduce(minOf, minOf(source.surplus, -sink.surplus));
    source.surplus -= amount;
    sink.surplus += amount;
    for (const [from, to] of steps) {
      const back = from.received.get(to);
      if (back === undefined) to.received.set(from, (to.received.get(from) ?? 0n) + amount);
      else if (back === amount) from.received.delete(to);
      else from.received.set(to, back - amount);
    }
  }
}
