/** Measures the peers that `runnel suggest` names, in the copy of mainnet. */
import type { NodeId } from '../../../protocols/units.ts';
import { atOnce } from '../../../src/common/runtime/slices.ts';
import { KeyedGraph } from '../../../src/devnet/stand-ins/keyed-graph.ts';
import { mainnetChannels } from '../../../src/devnet/stand-ins/mainnet/mainnet.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { choosePeers, surveyPeers } from '../../../src/lightning/routing/suggestions/suggest-peers.ts';
import { refuseArgument } from '../shared/arguments.ts';
import { CHANNEL_SAT, LARGEST_HUBS, NUM_CHANNELS, payThrough, SEEDS, verdictOf, type Outcome } from './measure.ts';

const [set = 'evaluation'] = process.argv.slice(2);
const seeds = set === 'evaluation' || set === 'tuning' ? SEEDS[set] : refuseArgument('evaluation or tuning', set);

const keyed = new KeyedGraph('suggest');
for (const channel of mainnetChannels()) keyed.addChannel(channel);
const bySize = keyed.largestNodes().map((node) => keyed.fileId(node));

const startMs = performance.now();
const request = { self: '', amountSat: CHANNEL_SAT, balancesMsat: new Map(), isEligible: () => true };
const suggestions = await choosePeers(atOnce(surveyPeers(keyed.graph, request)), async () => true, setImmediate);
const suggested = suggestions.map(({ nodeId }) => keyed.fileId(keyed.findNode(nodeId)));
const ranks = suggested.map((nodeId) => bySize.indexOf(nodeId) + 1).join(', ');
const tookMs = (performance.now() - startMs).toFixed(0);
process.stdout.write(`The advice took ${tookMs} ms. By capacity, its peers have the ranks ${ranks}.\n\n`);

function randomPeers(seed: number): NodeId[] {
  const [random, peers] = [new Seeded(`${seed} peers`), new Set<NodeId>()];
  while (peers.size < NUM_CHANNELS) peers.add(random.pick(bySize));
  return [...peers];
}

const outcomes = { suggested: [] as Outcome[], hubs: [] as Outcome[], random: [] as Outcome[] };
for (const [index, seed] of seeds.entries()) {
  if (process.stderr.isTTY) process.stderr.write(`seed ${index + 1} of ${seeds.length}\r`);
  outcomes.suggested.push(...(await payThrough(suggested, seed)));
  outcomes.hubs.push(...(await payThrough(LARGEST_HUBS, seed)));
  outcomes.random.push(...(await payThrough(randomPeers(seed), seed)));
}
const { text, isMet } = verdictOf(outcomes);
process.stdout.write(`${text}\n`);
process.exitCode = isMet ? 0 : 1;
