/** Says which runs a report on jamming compares, and shows their results. */
import { toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { table, type Cell } from '../../../common/text.ts';
import type { Topology, TopologyNode } from '../../topology/topology.ts';
import type { Toll } from './toll.ts';

export interface ReportTerms {
  /** The report is about this node. */
  readonly node: string;
  /** Two more runs show what the node gains by accepting only this many HTLCs in a channel. */
  readonly maxAcceptedHtlcs?: number | undefined;
}

export interface Variant {
  readonly name: string;
  /** If false, no node holds and nobody floods. */
  readonly isJammed: boolean;
  readonly topology: Topology;
}

export interface JammingRun extends Toll {
  readonly name: string;
  /** The node earned this much less than in the run without a holder. It is negative if the node earned more. */
  readonly incomeLostMsat: Msat;
}

export interface JammingReport {
  readonly node: string;
  readonly seed: number;
  readonly runs: readonly JammingRun[];
}

const NO_LIMITS = { slotsPercent: 100, liquidityPercent: 100 };

/** Returns the runs to compare. The first has no holder. They differ in the settings of one node alone. */
export function variantsOf(topology: Topology, { node, maxAcceptedHtlcs }: ReportTerms): Variant[] {
  const variant = (name: string, change: (given: TopologyNode) => Partial<TopologyNode>): Variant => ({
    name,
    isJammed: true,
    topology: {
      ...topology,
      nodes: topology.nodes.map((given) => (given.name === node ? { ...given, ...change(given) } : given)),
    },
  });
  const fewer = (given: TopologyNode, most: number) => ({ channel: { ...given.channel, maxAcceptedHtlcs: most } });
  const runs = [
    { name: 'no holder', isJammed: false, topology },
    variant('no defence', () => ({ jamming: NO_LIMITS })),
    variant('defence', () => ({})),
  ];
  if (maxAcceptedHtlcs === undefined) return runs;
  return [
    ...runs,
    variant(`${maxAcceptedHtlcs} slots`, (given) => ({ ...fewer(given, maxAcceptedHtlcs), jamming: NO_LIMITS })),
    variant('both', (given) => fewer(given, maxAcceptedHtlcs)),
  ];
}

/** Returns the report as a table with a column for each run. It leaves out channels in which the holder changes nothing. */
export function renderReport({ node, seed, runs }: JammingReport): string {
  const row = (title: string, cell: (run: JammingRun) => Cell): Cell[] => [title, ...runs.map(cell)];
  const ways = new Map(runs.flatMap(({ taken }) => taken.map(({ from, to }) => [`${from} to ${to}`, { from, to }])));
  const takenRows = [...ways].flatMap(([way, { from, to }]) => {
    const peak = ({ taken }: Toll) => taken.find((each) => each.from === from && each.to === to);
    const [calm = 0, ...others] = runs.map((run) => peak(run)?.slots ?? 0);
    if (Math.max(...others) <= calm) return [];
    return [
      row(`slots taken, ${way}`, (run) => peak(run)?.slots ?? 0),
      row(`sat taken, ${way}`, (run) => toSatFloor(peak(run)?.amountMsat ?? 0n)),
    ];
  });
  const rows = [
    ...takenRows,
    row('honest payments', (run) => run.honestPayments),
    row('of these failed', (run) => run.honestFailed),
    row('sat earned', (run) => toSatFloor(run.earnedMsat)),
    row('sat of income lost', (run) => toSatFloor(run.incomeLostMsat)),
    row('channels closed', (run) => run.channelsClosed),
  ];
  return table([`${node}, seed ${seed}`, ...runs.map(({ name }) => name)], rows, '');
}
