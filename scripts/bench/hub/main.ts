/** Measures the same work on a small and a large hub, in turns. */
import { setTimeout as sleep } from 'node:timers/promises';
import { range } from '../../../src/devnet/cluster/topology.ts';
import { findOther } from '../payments/nodes/others.ts';
import { runnelIn } from '../payments/nodes/runnel.ts';
import { withProcesses } from '../payments/processes.ts';
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { median, table } from '../shared/figures.ts';
import { residentMb } from '../shared/usage.ts';
import { Hub, type Cost } from './hub.ts';
import { emptyBlock, forward, invoice, opening, payment } from './jobs.ts';
import { startLndHub } from './lnd-hub.ts';
import { massClose } from './mass-close.ts';
import { say, seatFor, untilAll, type Site } from './site.ts';

const MIN_CHANNELS = 20;
const NUM_UTXOS = 40;
const WARM_UP_ROUNDS = 2;
const ROUNDS = 7;
/** Long enough for each periodic job of a connection: pings and the gossip flush. */
const IDLE_MS = 60_000;

const sizes = [200, 2_000].map((fallback, index) => {
  const size = countArgument(process.argv[2 + index], fallback, 'a number of channels');
  return size >= MIN_CHANNELS ? size : refuseArgument(`at least ${MIN_CHANNELS} channels`, String(size));
});
const runnel = await runnelIn('.', 'Runnel');
if (runnel === undefined) throw new Error('run scripts/benchmark hub');

const cells = ([small = 0, large = 0]: readonly number[]): string[] => [
  ...[small, large].map((value) => value.toFixed(value < 100 ? 1 : 0)),
  (large / small).toFixed(2),
];
const rows = [['', ...['CPU ms', 'pause ms'].flatMap((unit) => [...sizes.map((size) => `${unit}, ${size}`), 'ratio'])]];
const longestPauses = [0, 0];
const notes: string[] = [];

/** Adds a row with the median CPU time and the longest pause of the rounds. */
async function compare(what: string, hubs: Hub[], rounds: number, job: (hub: Hub) => Promise<Cost>): Promise<void> {
  const costs = hubs.map((): Cost[] => []);
  for (const _ of range(0, rounds)) for (const [index, hub] of hubs.entries()) costs[index]?.push(await job(hub));
  const pauses = costs.map((each) => Math.max(...each.map(({ pauseMs }) => pauseMs)));
  for (const [index, pauseMs] of pauses.entries()) longestPauses[index] = Math.max(longestPauses[index] ?? 0, pauseMs);
  const row = [what, ...cells(costs.map((each) => median(each.map(({ cpuMs }) => cpuMs)))), ...cells(pauses)];
  rows.push(row);
  say(row.join('  '));
}

const memoryMb = ({ member }: Site): number => residentMb(member.process.pid);

await withProcesses(async (group, state) => {
  const hubs: Hub[] = [];
  for (const name of ['small', 'large']) hubs.push(await Hub.start(runnel, await seatFor(name, group, state)));
  for (const hub of hubs) await hub.fund(NUM_UTXOS);
  const program = findOther('lnd');
  const lnd = program && (await startLndHub(program, await seatFor('lnd', group, state)));
  const sites = lnd === undefined ? hubs : [lnd, ...hubs];
  const sizeOf = (site: Site): number => sizes[site === hubs[1] ? 1 : 0] ?? 0;
  say('measuring the memory of nodes without channels');
  for (const site of sites) await site.restart();
  await sleep(IDLE_MS);
  const emptyMb = sites.map(memoryMb);

  for (const site of sites) {
    await site.grow(sizeOf(site), (peers) => site.open(peers));
    await site.bringOnline();
    await site.untilReconnected();
    say(`all peers of ${site.member.name} are online`);
  }
  await lnd?.restart();
  for (const { peers, member } of hubs)
    await untilAll(peers, "stores the hub's backup", ({ node }) => node.peerStorage.held.get(member.id) !== undefined);
  // A channel that was disabled while its peer was offline is enabled again within this time.
  for (const hub of hubs) await hub.rest(6_000);
  await compare('start', hubs, 1, (hub) => hub.restart());
  await Promise.all(hubs.map(async (hub) => (hub.idleLoad = await hub.load(IDLE_MS))));
  rows.push(['idle second', ...cells(hubs.map(({ idleLoad }) => 1_000 * idleLoad))]);
  for (const [index, site] of sites.entries()) {
    const [before = 0, after] = [emptyMb[index], memoryMb(site)];
    const each = (1_024 * (after - before)) / sizeOf(site);
    const sums = `${before.toFixed(0)} MiB without channels, ${after.toFixed(0)} MiB with ${sizeOf(site)}`;
    notes.push(`${site === lnd ? 'lnd' : 'Runnel'}: ${sums}, ${each.toFixed(0)} KiB for each idle channel`);
  }
  for (const note of notes) say(note);
  await lnd?.stop();

  for (const [what, job] of Object.entries({ payment, forward, invoice, 'empty block': emptyBlock })) {
    for (const hub of hubs) for (const _ of range(0, WARM_UP_ROUNDS)) await job(hub);
    await compare(what, hubs, ROUNDS, job);
  }
  await compare('one more channel', hubs, 1, opening);
  await compare('a third force closed', hubs, 1, async (hub) => {
    const count = Math.round(sizeOf(hub) / 3);
    const result = await massClose(hub, count);
    notes.push(`${count} force closes: all outputs claimed, ${result.spareBlocks} blocks before the first deadline`);
    return result;
  });
  rows.push(['longest pause', '', '', '', ...cells(longestPauses)]);
  process.stdout.write(`${table(rows)}\n\n${notes.join('\n')}\n`);
});
process.exit(0);
