import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readTowerAddress } from '../../../src/common/input/tower-address.ts';
import { TOWER_DATABASE_FILE } from '../../../src/daemon/data-files.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import type { TowerProcess } from '../../../src/devnet/cluster/tower-process.ts';
import { joinRuns, type Line, type Run } from '../payments/line.ts';
import { perSecond, SMALL } from '../payments/load.ts';
import { withLine } from '../payments/start-line.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';
import { meter, usageOf } from '../shared/usage.ts';
import { CHANNELS, MadeUpNode } from './made-up-node.ts';

const ROUNDS = 3;
const ROUND_SECONDS = 3;
/** A tower takes 64 new connections a second from one machine. */
const CONNECT_GAP_MS = 18;
/** The load is reported in this many parts, to show whether memory grows. */
const PARTS = 4;

const numNodes = countArgument(process.argv[2], 2_000, 'a number of nodes');
const seconds = countArgument(process.argv[3], 60, 'a number of seconds');

const say = (text: string): void => void process.stderr.write(`${text}\n`);
const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(0);

/** Lets the same two nodes pay with no tower, an own one and somebody else's, in turns. */
async function comparePayments(line: Line, nodes: readonly NodeProcess[], tower: TowerProcess): Promise<string> {
  const kinds = [
    { title: 'no tower', invitation: undefined },
    { title: 'an own tower', invitation: await tower.client.towerinvite({ own: true }) },
    { title: "somebody else's", invitation: await tower.client.towerinvite({}) },
  ].map((kind) => ({ ...kind, runs: [] as Run[] }));
  await line.warmUp(SMALL);
  for (let round = 0; round < ROUNDS; round++) {
    for (const { invitation, runs } of kinds) {
      for (const { client } of nodes) {
        for (const { name } of (await client.towers()).towers) await client.removetower({ tower: name });
        if (invitation !== undefined) await client.addtower({ address: invitation.address, own: invitation.own });
      }
      await line.run(SMALL, { seconds: 1 });
      runs.push(await line.run(SMALL, { seconds: ROUND_SECONDS }));
    }
  }
  const alone = perSecond(joinRuns(kinds[0]?.runs ?? []));
  const rows = kinds.map(({ title, runs }) => {
    const run = joinRuns(runs);
    const cpuMs = (run.payer.cpuMs + run.payee.cpuMs) / run.latenciesMs.length;
    return [title, perSecond(run).toFixed(0), (perSecond(run) / alone).toFixed(2), cpuMs.toFixed(2)];
  });
  return table([['both nodes have', 'payments a second', 'ratio', 'CPU ms of both nodes'], ...rows]);
}

/** Each node sends a batch at this interval, or as soon as the last one is answered. */
async function load(nodes: readonly MadeUpNode[], tower: TowerProcess, intervalMs: number, durationMs: number) {
  const used = meter(tower.process.pid);
  const beganMs = performance.now();
  const latenciesMs: number[] = [];
  const send = async (node: MadeUpNode, index: number): Promise<void> => {
    let dueMs = beganMs + (index * intervalMs) / nodes.length;
    while (dueMs < beganMs + durationMs) {
      await sleep(Math.max(dueMs - performance.now(), 0));
      const sentMs = performance.now();
      await node.cover();
      latenciesMs.push(performance.now() - sentMs);
      dueMs = Math.max(dueMs + intervalMs, performance.now());
    }
  };
  await Promise.all(nodes.map(send));
  const { cpuMs, rssBytes } = used();
  return [
    String(nodes.length),
    String(1_000 / intervalMs),
    ((1_000 * latenciesMs.length) / (performance.now() - beganMs)).toFixed(0),
    percentile(latenciesMs, 50).toFixed(0),
    percentile(latenciesMs, 99).toFixed(0),
    (cpuMs / latenciesMs.length).toFixed(2),
    megabytes(rssBytes),
  ];
}

async function loadTower(tower: TowerProcess): Promise<string> {
  const idleBytes = usageOf(tower.process.pid).rssBytes;
  const address = readTowerAddress((await tower.client.towerinvite({ own: true })).address);
  const nodes = Array.from({ length: numNodes }, () => new MadeUpNode());
  say(`${numNodes} nodes connect, which takes ${Math.ceil((numNodes * CONNECT_GAP_MS) / 1_000)} s …`);
  await Promise.all(nodes.map((node, index) => sleep(index * CONNECT_GAP_MS).then(() => node.connect(address))));
  const partMs = (seconds * 1_000) / PARTS;
  const rows = [await load(nodes.slice(0, Math.ceil(numNodes / 10)), tower, 1_000, 10_000)];
  for (let part = 1; part <= PARTS; part++) {
    say(`load, part ${part} of ${PARTS} …`);
    rows.push(await load(nodes, tower, 1_000, partMs));
  }
  rows.push(await load(nodes, tower, 100, 10_000));
  await Promise.all(nodes.map((node) => node.close()));
  await tower.stop();
  const diskBytes = statSync(join(tower.options.dataDir, TOWER_DATABASE_FILE)).size;
  const titles = ['nodes', 'batches a second each', 'answered a second', 'p50 ms', 'p99 ms', 'CPU ms a batch', 'MB'];
  const perChannel = (diskBytes / (numNodes * CHANNELS)).toFixed(0);
  return `${table([titles, ...rows])}\n\n${megabytes(idleBytes)} MB before the nodes came; ${perChannel} bytes on disk a channel`;
}

await withLine(
  1,
  async (line, { nodes, tower }) => {
    if (tower === undefined) throw new Error('expected a tower');
    say('payments with and without a tower …');
    console.log(`${await comparePayments(line, nodes, tower)}\n`);
    for (const { name } of (await tower.client.towerguests()).invitations) await tower.client.toweruninvite({ name });
    await Promise.all(nodes.map((node) => node.stop()));
    await tower.restart();
    console.log(await loadTower(tower));
  },
  { hasTower: true },
);
