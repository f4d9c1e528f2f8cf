import type { Seeded } from '../testing/seeded.ts';
/** Plans the payments of a cluster with any topology, whose channels may be small, one-sided, private or apart. */
import { waysFrom } from '../topology/ways.ts';
import { MAX_HOPS, type PlannedPayment } from './payment-plan.ts';
import type { NodeSnapshot } from './snapshot.ts';
import { range } from './topology.ts';

/** A side that can spend less than this does not count as a way. */
const LEAST_SPENDABLE_MSAT = 10_000_000n;
const MOST_MSAT = 50_000_000n;

/**
 * Plans `count` payments over one to four hops, in turn, between nodes that can pay each other. Together they take at
 * most half of the emptiest side that counts, and their fees at most the other half. So no way runs dry, whichever
 * routes the payers choose.
 */
export function planOnBalances(nodes: readonly NodeSnapshot[], count: number, random: Seeded): PlannedPayment[] {
  const arcs = nodes.flatMap(({ channels }, from) =>
    channels.flatMap(({ nodeId, announced, spendableMsat }) => {
      const to = nodes.findIndex(({ id }) => id === nodeId);
      return to === -1 || spendableMsat < LEAST_SPENDABLE_MSAT
        ? []
        : [{ from, to, private: !announced, spendableMsat }];
    }),
  );
  const shareMsat = arcs
    .map(({ spendableMsat }) => spendableMsat / BigInt(2 * Math.max(1, count)))
    .reduce((least, each) => (each < least ? each : least), MOST_MSAT);
  const pairs = nodes.flatMap((_, from) => [...waysFrom(from, arcs)].map(([to, way]) => ({ from, to, ...way })));
  const byLength = range(1, MAX_HOPS + 1)
    .map((hops) => pairs.filter((pair) => pair.hops === hops))
    .filter((some) => some.length > 0);
  return range(0, count).flatMap((index): PlannedPayment[] => {
    const pair = random.pickIfAny(byLength[index % byLength.length] ?? []);
    if (pair === undefined) return [];
    const { from, to, hops, needsInvoice } = pair;
    const amountMsat = shareMsat - BigInt(random.below(Number(shareMsat / 2n)));
    const kind = index % 3 === 2 && !needsInvoice ? 'keysend' : 'invoice';
    return [{ from, to, hops, kind, amountMsat, maxFeeMsat: shareMsat }];
  });
}
