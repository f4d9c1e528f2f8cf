import { expect, it } from 'vitest';
import { toMsat, type NodeId } from '../../../../protocols/units.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { directionOf, type EdgePolicy } from '../../../../src/lightning/routing/graph/channel.ts';
import {
  choosePeers,
  surveyPeers,
  type SuggestionRequest,
} from '../../../../src/lightning/routing/suggestions/suggest-peers.ts';

const idOf = (name: string): NodeId => `02${Buffer.from(name.padEnd(32)).toString('hex')}`;
const nameOf = (nodeId: NodeId): string => Buffer.from(nodeId.slice(2), 'hex').toString().trim();

/** `ofA` and `ofB` change the policy of each end. */
type Channel = readonly [a: string, b: string, sat?: bigint, ofA?: Partial<EdgePolicy>, ofB?: Partial<EdgePolicy>];
const FREE = { feeProportionalMillionths: 0 };

function graphOf(channels: readonly Channel[]): ChannelGraph {
  const graph = new ChannelGraph();
  for (const [index, [a, b, sat = 10_000_000n, ofA, ofB]] of channels.entries()) {
    const [shortChannelId, capacityMsat] = [BigInt(index), toMsat(sat)];
    const [nodeId1 = '', nodeId2 = ''] = [idOf(a), idOf(b)].sort();
    graph.addChannel({ shortChannelId, nodeId1, nodeId2, capacityMsat, usable: true });
    const fees = { feeBaseMsat: 0, feeProportionalMillionths: 500, cltvExpiryDelta: 40 };
    const usual = { timestamp: 1, disabled: false, htlcMinimumMsat: 1n, htlcMaximumMsat: capacityMsat, ...fees };
    graph.applyUpdate(shortChannelId, directionOf(idOf(a), idOf(b)), { ...usual, ...ofA });
    graph.applyUpdate(shortChannelId, directionOf(idOf(b), idOf(a)), { ...usual, ...ofB });
  }
  return graph;
}

const star = (
  hub: string,
  length: number,
  ...terms: [sat?: bigint, ofHub?: Partial<EdgePolicy>, ofLeaf?: Partial<EdgePolicy>]
): Channel[] => Array.from({ length }, (_, index) => [hub, `${hub}${index}`, ...terms]);

const REQUEST: SuggestionRequest = {
  self: idOf('self'),
  amountSat: 1_000_000n,
  balancesMsat: new Map(),
  isEligible: () => true,
};

async function suggested(channels: readonly Channel[], request: Partial<SuggestionRequest> = {}): Promise<string[]> {
  const survey = atOnce(surveyPeers(graphOf(channels), { ...REQUEST, ...request }));
  return (await choosePeers(survey, async () => true, setImmediate)).map(({ nodeId }) => nameOf(nodeId));
}

/** The second best peer on its own, `twin`, leads to the same nodes as `west`. */
const REGIONS: readonly Channel[] = [
  ...star('west', 9),
  ...star('west', 7).map(([, leaf]): Channel => ['twin', leaf]),
  ...star('east', 5),
  ['west0', 'east0'],
];

it('suggests peers that complement each other, and says what each is for', async () => {
  const [west, east] = await choosePeers(
    atOnce(surveyPeers(graphOf(REGIONS), REQUEST)),
    async () => true,
    setImmediate,
  );
  expect(west).toMatchObject({ nodeId: idOf('west'), numChannels: 9, feePpm: 500 });
  expect(east).toMatchObject({ nodeId: idOf('east'), share: expect.closeTo(11 / 44) });
});

it('complements a channel that the node has, unless that channel is drained', async () => {
  const withWest = (sat: bigint) => suggested(REGIONS, { balancesMsat: new Map([[idOf('west'), toMsat(sat)]]) });
  expect((await withWest(1_000_000n))[0]).toBe('east');
  expect((await withWest(0n))[0]).not.toBe('east');
  expect(await withWest(0n)).not.toContain('west');
});

it('leaves out the node itself and peers that are not eligible', async () => {
  const channels = [...star('self', 5), ...star('old', 4), ['a', 'b'] as const];
  const isEligible = (nodeId: NodeId): boolean => !nameOf(nodeId).startsWith('old');
  expect((await suggested(channels, { isEligible })).sort()).toEqual(['a', 'b']);
});

it('replaces an unreachable peer, and asks about no peer twice', async () => {
  const asked: string[] = [];
  const isReachable = async (nodeId: NodeId): Promise<boolean> => asked.push(nameOf(nodeId)) > 1;
  const chosen = await choosePeers(atOnce(surveyPeers(graphOf(REGIONS), REQUEST)), isReachable, setImmediate);
  expect(asked).toEqual([...new Set(asked)]);
  expect(asked).toEqual(expect.arrayContaining(['west', ...chosen.map(({ nodeId }) => nameOf(nodeId))]));
  expect(chosen.map(({ nodeId }) => nameOf(nodeId))).not.toContain('west');
  expect(chosen).toHaveLength(3);
});

it('prefers the smaller of two peers that are about equally good', async () => {
  const third = async (largeSat: bigint): Promise<string | undefined> =>
    (await suggested([...star('a', 20), ...star('b', 20), ...star('large', 9, largeSat), ...star('small', 9)]))[2];
  expect([await third(10_500_000n), await third(12_000_000n)]).toEqual(['small', 'large']);
});

it.each<[string, Channel[]]>([
  ['whose peers have disabled their channels', star('bad', 9, undefined, FREE, { disabled: true })],
  ['with many tiny channels', star('bad', 2_000, 40_000n, FREE)],
  ['whose HTLC minimum is above the payments', star('bad', 9, undefined, { htlcMinimumMsat: 100_000_000n })],
  ['whose peers allow only small HTLCs', star('bad', 9, 10n ** 9n, FREE, { htlcMaximumMsat: 1_000n })],
  ['whose many channels are all larger than the new one', star('bad', 50, 1_000_001n)],
])('does not suggest a node %s', async (_, channels) => {
  expect(await suggested([...star('hub', 3), ...channels])).not.toContain('bad');
});

it('counts an inbound surcharge as a fee', async () => {
  const inboundFee = { baseMsat: 0, proportionalMillionths: 5_000 };
  expect((await suggested([...star('hub', 9), ...star('bad', 9, undefined, FREE, { inboundFee })]))[0]).toBe('hub');
});

it('lets no small node win by zero fees in a large network', async () => {
  const hubs = Array.from({ length: 100 }, (_, index) => `hub${index}`);
  const ring = hubs.map((hub, index): Channel => [hub, `hub${(index + 1) % 100}`, 100_000_000n]);
  const cheap = hubs.map((hub): Channel => ['bad', hub, 1_000_000n, FREE]);
  expect(await suggested([...ring, ...cheap])).not.toContain('bad');
});

it('gives made-up channels little weight on a light node', async () => {
  const madeUp = star('bad', 40, 10n ** 9n, FREE, FREE);
  const channels = [...star('hub', 9), ...madeUp, ['bad', 'hub0', 100_000n, FREE] as const];
  expect((await suggested(channels))[0]).toMatch(/^bad/);
  const names = await suggested(channels, { anchors: new Set([idOf('hub1')]) });
  expect(names.filter((name) => !name.startsWith('hub'))).toEqual([]);
  expect(names).toHaveLength(3);
});

it('uses no spent channel, and no node that requires an unknown feature', () => {
  const graph = graphOf([
    ['a', 'b'],
    ['c', 'd'],
    ['e', 'f'],
  ]);
  graph.setChannelUsable(0n, false, true);
  graph.setNodeUsable(idOf('c'), false);
  expect(atOnce(surveyPeers(graph, REQUEST)).candidates.map(({ nodeId }) => nameOf(nodeId))).toEqual(['e', 'f']);
});

it('does not credit a node with the channels of one that took its index during a pause', () => {
  const graph = graphOf([
    ['gone', 'a'],
    ['a', 'b'],
  ]);
  const steps = surveyPeers(graph, REQUEST);
  steps.next();
  const policy = graph.policy(0n, 0) as EdgePolicy;
  graph.removeChannel(0n);
  graph.addChannel({ ...graph.channel(1n)!, shortChannelId: 2n, nodeId2: idOf('new') });
  for (const direction of [0, 1] as const) graph.applyUpdate(2n, direction, policy);
  expect(atOnce(steps).candidates.map(({ nodeId }) => nameOf(nodeId))).toEqual(['a', 'b']);
});
