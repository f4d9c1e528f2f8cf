/**
 * A mesh of 30 nodes lives through 21 days. Prints samples, and a line for each check.
 * With `--real-minutes <n>`, the same events happen within that much real time, and no clock is changed.
 */
import { parseArgs } from 'node:util';
import { messageOf } from '../../../src/lightning/network/errors.ts';
import { find, graphFaults, growth, pairFaults, pay, rowsByTable, sample, type Sample } from './checks.ts';
import { acceleratedTime, realTime } from './time.ts';
import { Member, World } from './world.ts';

const DAYS = 21;
/** The samples of these days are compared. */
const EARLY_DAYS = [9, 10, 11];
const LATE_DAYS = [19, 20, 21];
const NODES = 30;
const realMinutes = parseArgs({ options: { 'real-minutes': { type: 'string' } } }).values['real-minutes'];
const isReal = realMinutes !== undefined;
const dayMs = isReal ? (Number(realMinutes) * 60_000) / DAYS : 24 * 60 * 60_000;
// With the defaults, each refresh connects nearly all pairs, which is too costly for a test. With few neighbours, nodes
// also have to search for each other as in a large mesh.
const SMALL_DHT = { dhtRefreshMs: 6 * dayMs, dhtNeighbours: 4 };
const world = isReal ? new World(realTime(), {}) : new World(acceleratedTime(), SMALL_DHT);
// libp2p makes errors for every stream that it closes, and mapping their stack traces is slow.
process.setSourceMapsEnabled(false);
const members = Array.from({ length: NODES + 3 }, (_, index) => new Member(world, `n${index}`));
const n = (index: number): Member => members[index]!;
const channels: Member[][] = [];
const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function check(name: string, faultsOf: () => string[] | Promise<string[] | void>): Promise<void> {
  const faults =
    (await Promise.resolve()
      .then(faultsOf)
      .catch((error: unknown) => [messageOf(error)])) ?? [];
  say(faults.length === 0 ? `held: ${name}` : `FAILED: ${name} (${faults.length}): ${faults.slice(0, 8).join('; ')}`);
  if (faults.length > 0) process.exitCode = 1;
}

/** Nodes 1 to 3 are hubs in a ring. Every other node has a channel with a hub, and every fourth with a neighbour. */
async function open(index: number): Promise<void> {
  const { api, node, name } = n(index);
  const peers = [n(1 + (index % 3)), ...(index % 4 === 1 && index > 4 ? [n(index - 1)] : [])];
  for (const { nodeId } of peers)
    await world.until(`${name} finds a peer`, () =>
      world.finish(node.peers.connect(nodeId)).then(
        () => true,
        () => false,
      ),
    );
  const wanted = peers.map(({ nodeId }) => ({ nodeId, amountSat: 2_000_000n }));
  const { fundingTxid } = await world.finish(api.openmany({ channels: wanted, pushMsat: 1_000_000_000n }));
  await world.until('the funding is broadcast', async () =>
    ((await world.rpc.call('getrawmempool', [])) as unknown[]).includes(fundingTxid),
  );
  channels.push(...peers.map((peer) => [n(index), peer]));
}

async function join(index: number, through: number): Promise<void> {
  n(index).bootstrap = [n(through).known];
  n(index).port = 0;
  await n(index).start();
  const numAlive = channels.filter((ends) => ends.every((end) => world.running.has(end))).length;
  await world.until('the graph comes from the bootstrap peer', () => n(index).node.graph.channelCount >= numAlive);
  await open(index);
  await world.mine(6);
}

async function restart(...indexes: number[]): Promise<void> {
  for (const member of indexes.map(n)) {
    await member.stop();
    await member.start();
  }
}

/** All stop before the first one starts, so none of them knows where the others are. */
async function move(...indexes: number[]): Promise<void> {
  for (const member of indexes.map(n)) await member.stop();
  for (const member of indexes.map(n)) {
    member.port = 0;
    await member.start();
  }
}

const EVENTS: Readonly<Record<number, readonly [string, () => Promise<void>]>> = {
  1: ['a node joins', () => join(30, 0)],
  2: ['a node leaves for good', () => n(12).stop()],
  3: ['a second node joins', () => join(31, 0)],
  4: ['a second node leaves for good', () => n(22).stop()],
  5: ['the bootstrap peer disappears', () => n(0).stop()],
  6: ['a node moves', () => move(7)],
  7: ['three nodes restart', () => restart(5, 14, 30)],
  12: ['both ends of a channel move', () => move(8, 9)],
  14: ['a hub moves', () => move(2)],
  16: ['a hub and two nodes restart', () => restart(3, 13, 19)],
  17: ['a latecomer joins', () => join(32, 6)],
  18: ['a node moves again', () => move(7)],
  20: ['a node changes its fee', async () => void (await world.finish(n(17).api.setpolicy({ feeBaseMsat: 1_234n })))],
};

for (const [index, member] of members.entries()) {
  if (index > 0 && index < NODES) member.bootstrap = [n(0).known];
  await member.start();
  await world.rpc.call('generatetoaddress', [1, (await world.finish(member.api.newaddress({}))).address]);
  if (index >= NODES) await member.stop();
  await world.time.pass(1_000);
}
await world.mine(100);
await world.until('the coins mature', () =>
  [...world.running].every(({ node }) => node.feed.height >= members.length + 100),
);
for (let index = 0; index < NODES; index++) await open(index);
await world.mine(6);
await world.until('the first graph', async () => (await graphFaults(world, channels.length, [])).length === 0);

say(`start: ${JSON.stringify(sample(world))}`);
const startMs = Date.now();
const samples: Sample[] = [];
for (let day = 1; day <= DAYS; day++) {
  const [name, event] = EVENTS[day] ?? [];
  if (event !== undefined) await check(`day ${day}: ${name}`, event);
  await world.mine(1);
  // Short steps around the day's leap let retries, heartbeats and the closing of idle connections take their course.
  if (!isReal && event !== undefined) for (const stepMs of [2_000, 10_000]) await world.time.pass(stepMs);
  await world.time.pass(startMs + day * dayMs - Date.now());
  if (!isReal && ![...EARLY_DAYS, ...LATE_DAYS].includes(day)) continue;
  if (!isReal) for (const stepMs of [2_000, 60_000, 30_000]) await world.time.pass(stepMs);
  samples[day] = sample(world);
  say(`day ${day}, minute ${Math.round((Date.now() - startMs) / 60_000)}: ${JSON.stringify(samples.at(-1))}`);
  if (day === 10 || day === DAYS) say(`rows: ${JSON.stringify(rowsByTable(world.running))}`);
}

const early = EARLY_DAYS.map((day) => samples[day]!);
const late = LATE_DAYS.map((day) => samples[day]!);
for (const figure of ['connections', 'timers', 'heapMb', 'rows'] as const)
  await check(`no growth of ${figure}`, () => growth(figure, early, late));
await check('stopped nodes are garbage collected', () =>
  world.stopped.filter(({ part }) => part.deref() !== undefined).map(({ name }) => name),
);
await check('idle connections are closed', () => {
  const fewest = Math.min(...late.map(({ connections }) => connections));
  return fewest <= channels.length + 3 * NODES ? [] : [`${fewest} connections for ${channels.length} channels`];
});
const expired = isReal ? [] : members.filter((member) => !world.running.has(member));
const numChannels = channels.filter((ends) => !ends.some((end) => expired.includes(end))).length;
await check('every node has the same graph', () => graphFaults(world, numChannels, expired));
await check('every node pays every other', () => pairFaults(world, pay));
say(`after the payments: ${JSON.stringify(sample(world))}`);
await check('every node finds every other by its id', () => pairFaults(world, find));
say(`end: ${JSON.stringify(sample(world))}`);
process.stdout.write('', () => process.exit());
