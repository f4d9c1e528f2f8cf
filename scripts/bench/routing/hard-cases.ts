/** How much longer a search takes with inbound fees, and on networks that are crafted against it. Times are CPU times. */
import type { NodeId } from '../../../protocols/units.ts';
import { systemClock } from '../../../src/common/runtime/clock.ts';
import { HashSeeded } from '../../../src/devnet/testing/seeded.ts';
import { AdjacencyIndex } from '../../../src/lightning/routing/graph/adjacency-index.ts';
import { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';
import type { EdgePolicy } from '../../../src/lightning/routing/graph/channel.ts';
import { MissionControl } from '../../../src/lightning/routing/liquidity/mission-control.ts';
import { findParts } from '../../../src/lightning/routing/parts/find-parts.ts';
import { MAX_PARTS, type LocalChannel, type RouteRequest } from '../../../src/lightning/routing/route-request.ts';
import { Router } from '../../../src/lightning/routing/router.ts';
import { median, sum, table } from '../shared/figures.ts';
import { CRAFTED_NETWORKS, idOf, rowsOf, TERMS } from './crafted-networks.ts';
import { localChannelsOf, pairsOf, type Pair } from './graph-pairs.ts';
import { addRows, type GraphRow } from './graph-rows.ts';
import { maxFeeOf } from './terms.ts';

const ROUNDS = 3;
const CRAFTED_SIZE = 4_000;

/** Gives 9 % of the policies an inbound fee of up to 500 ppm. One in five has a base too, and 19 in 20 are discounts. */
export function withInboundFees(rows: readonly GraphRow[]): GraphRow[] {
  const random = new HashSeeded('inbound fees');
  const changed = (policy: EdgePolicy | undefined): EdgePolicy | undefined => {
    if (policy === undefined || random.below(100) >= 9) return policy;
    const sign = random.below(20) === 0 ? 1 : -1;
    const baseMsat = random.below(5) === 0 ? sign * (1 + random.below(1_000)) : 0;
    return { ...policy, inboundFee: { baseMsat, proportionalMillionths: sign * (1 + random.below(500)) } };
  };
  return rows.map(({ channel, policies: [a, b] }) => ({ channel, policies: [changed(a), changed(b)] }));
}

/** Returns a function that gives the router of any payer. All of them share the graph's index. */
function routersOn(graph: ChannelGraph): (payer: NodeId) => Router {
  const liquidity = new MissionControl(systemClock);
  let own: LocalChannel[] = [];
  const options = { self: '', chainHash: new Uint8Array(32), graph, liquidity, localChannels: () => own };
  const router = new Router(options);
  return (payer) => {
    [options.self, own] = [payer, localChannelsOf(graph, payer)];
    return router;
  };
}

function cpuMs(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1_000;
}

const requestOf = ({ payee }: Pair, amountMsat: bigint): RouteRequest => ({
  ...TERMS,
  payee,
  amountMsat,
  maxFeeMsat: maxFeeOf(amountMsat),
});

export function measureHardCases(rows: readonly GraphRow[], count: number): void {
  const graph = addRows(new ChannelGraph(), rows);
  const [plain, charging] = [routersOn(graph), routersOn(addRows(new ChannelGraph(), withInboundFees(rows)))];
  const adjacency = new AdjacencyIndex(graph, new MissionControl(systemClock));
  const contextOf = (self: NodeId) => ({ adjacency, self, localChannels: localChannelsOf(graph, self), isTrial: true });
  const routable = (amountMsat: bigint, maxParts: number, most: number): Pair[] => {
    const pairs: Pair[] = [];
    for (const pair of pairsOf(graph, `hard cases ${amountMsat}`)) {
      if (pairs.length === most) break;
      if (findParts(contextOf(pair.payer), requestOf(pair, amountMsat), maxParts).found) pairs.push(pair);
    }
    return pairs;
  };

  let [ordinaryMs, plainTotalMs, chargingTotalMs] = [0, 0, 0];
  const kinds = [
    [1_000n, 1],
    [100_000n, 1],
    [5_000_000n, 1],
    [5_000_000n, MAX_PARTS],
  ] as const;
  const lines = kinds.map(([amountSat, maxParts]) => {
    const amountMsat = amountSat * 1_000n;
    const pairs = routable(amountMsat, maxParts, maxParts === 1 ? count : Math.ceil(count / 2));
    const meanMs = (routerOf: typeof plain): number =>
      sum(
        pairs.map((pair) => {
          const router = routerOf(pair.payer);
          return cpuMs(() => router.findParts(requestOf(pair, amountMsat), maxParts));
        }),
      ) / pairs.length;
    const rounds = Array.from({ length: ROUNDS }, () => [meanMs(plain), meanMs(charging)] as const);
    const [plainMs, chargingMs] = [median(rounds.map(([ms]) => ms)), median(rounds.map(([, ms]) => ms))];
    if (maxParts > 1) ordinaryMs = plainMs;
    else [plainTotalMs, chargingTotalMs] = [plainTotalMs + plainMs, chargingTotalMs + chargingMs];
    return [`${amountSat}`, `${maxParts}`, ...[plainMs, chargingMs, chargingMs / plainMs].map((n) => n.toFixed(2))];
  });
  console.log(table([['sat', 'max parts', 'mean ms', 'with inbound fees', 'ratio'], ...lines]));
  console.log(
    `Inbound fees: a search for one route takes ${(chargingTotalMs / plainTotalMs).toFixed(2)} times as long\n`,
  );

  const [pair] = routable(TERMS.amountMsat, 1, 1) as [Pair];
  let worstMs = 0;
  const crafted = Object.entries(CRAFTED_NETWORKS).map(([name, { build, invoice }]) => {
    const more = rowsOf((connect) => {
      for (const { peer } of localChannelsOf(graph, pair.payer)) connect(peer, 'entry');
      build(connect, CRAFTED_SIZE);
      // The network looks like a way to the honest payee, but this time lock rules it out.
      connect('exit', pair.payee, { cltvExpiryDelta: 2_010, isOneWay: true });
    });
    const router = routersOn(addRows(new ChannelGraph(), [...rows, ...more]))(pair.payer);
    // The first search builds the index.
    router.findRoute({ ...TERMS, payee: idOf('entry') });
    const pay = (request: RouteRequest): string[] => {
      let outcome = '';
      const search = (): void => {
        const result = router.findParts(request, MAX_PARTS);
        if (!result.found) router.diagnose(request, MAX_PARTS, result);
        outcome = result.found ? `${result.totalFeeMsat} msat` : result.reason;
      };
      const ms = median(Array.from({ length: ROUNDS }, () => cpuMs(search)));
      worstMs = Math.max(worstMs, ms);
      return [ms.toFixed(0), outcome];
    };
    return [name, ...pay({ ...TERMS, payee: idOf('exit'), ...invoice }), ...pay({ ...TERMS, payee: pair.payee })];
  });
  console.log(table([['crafted network', 'as the payee, ms', 'fee', 'as a bystander, ms', 'fee'], ...crafted]));
  console.log(
    `Crafted networks: the slowest search takes ${(worstMs / ordinaryMs).toFixed(1)} times as long as an ordinary one ` +
      `(${ordinaryMs.toFixed(1)} ms)`,
  );
}
