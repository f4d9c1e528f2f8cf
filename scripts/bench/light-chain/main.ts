/** Measures how soon a light node has caught up, beside lnd's neutrino, and its memory, beside a node on bitcoind. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { address, networks } from 'bitcoinjs-lib';
import { findProgram } from '../../../src/devnet/cluster/foreign/mixed.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';
import { residentMb } from '../shared/usage.ts';
import { Miner } from './miner.ts';
import { neutrino, reach, runnel, type StartNode } from './nodes.ts';

const numMissed = countArgument(process.argv[2], 1_000, 'the number of missed blocks');
const numFull = countArgument(process.argv[3], 100, 'the number of full blocks');
const rounds = countArgument(process.argv[4], 5, 'the number of rounds');
/** A coinbase can be spent only after 100 blocks, and no wallet counts it sooner. */
const PAID_AFTER = Math.floor((numMissed - 100) / 2);

const folder = mkdtempSync(join(tmpdir(), 'runnel-bench-'));
const group = new ProcessGroup(() => {});
try {
  const miner = await Miner.start(group, join(folder, 'chain'));
  const light = runnel(group, ['--chain-peers', miner.peers.join(',')]);
  const lnd = findProgram('lnd');
  if (lnd === undefined) console.log('lnd is left out: have it on the PATH, or name it in RUNNEL_LND');
  await compareCatchingUp(miner, { Runnel: light, ...(lnd && { lnd: neutrino(group, lnd, miner.peers) }) });
  const { url, cookieFile } = miner.chain;
  const full = runnel(group, ['--chain-rpc-url', url, '--chain-rpc-cookie-file', cookieFile]);
  await compareMemory(miner, { bitcoind: full, p2p: light });
} finally {
  await group.stop();
  rmSync(folder, { recursive: true });
}

async function compareCatchingUp(miner: Miner, starts: Readonly<Record<string, StartNode>>): Promise<void> {
  const payees: Uint8Array[] = [];
  for (const [name, start] of Object.entries(starts)) {
    const node = await start(join(folder, name));
    await reach(node, await miner.chain.height());
    payees.push(address.toOutputScript(await node.newAddress(), networks.regtest));
    await node.process.stop();
  }
  const timeStarts = async (balanceSat: bigint): Promise<string[]> => {
    const height = await miner.chain.height();
    const entries = Object.entries(starts).map(([name, start]) => ({ name, start, seconds: [] as number[] }));
    for (let round = 0; round < rounds; round++) {
      for (const { name, start, seconds } of round % 2 === 0 ? entries : entries.toReversed()) {
        const copy = join(folder, `${name}-${height}-${round}`);
        cpSync(join(folder, name), copy, { recursive: true });
        const beganMs = performance.now();
        const node = await start(copy);
        await reach(node, height);
        seconds.push((performance.now() - beganMs) / 1_000);
        if ((await node.balanceSat()) !== balanceSat) throw new Error(`${name} has missed its payment`);
        await node.process.stop();
      }
    }
    return entries.map(({ seconds }) => {
      const [median, least, most] = [50, 0, 100].map((rank) => percentile(seconds, rank).toFixed(1));
      return `${median} (${least} to ${most})`;
    });
  };
  const rows = [['no block', ...(await timeStarts(0n))]];
  console.error(`Mining ${numMissed} blocks …`);
  for (let index = 0; index < numMissed; index++) await miner.mineWithLargeFilter(index === PAID_AFTER ? payees : []);
  // The index of filters is written in the background.
  await miner.chain.rpc.call('syncwithvalidationinterfacequeue');
  rows.push([`${numMissed} blocks`, ...(await timeStarts(PAID_AFTER < 0 ? 0n : 1_000n))]);
  console.log(table([['seconds from the start to the tip, after missing', ...Object.keys(starts)], ...rows]));
}

async function compareMemory(miner: Miner, starts: Readonly<Record<string, StartNode>>): Promise<void> {
  const nodes = await Promise.all(Object.entries(starts).map(([name, start]) => start(join(folder, name))));
  const follow = async (): Promise<number[]> => {
    const height = await miner.chain.height();
    for (const node of nodes) await reach(node, height);
    return nodes.map(({ process }) => residentMb(process.pid));
  };
  const before = await follow();
  console.error(`Mining ${numFull} full blocks …`);
  for (let index = 0; index < numFull; index++) {
    await miner.mineFull();
    await follow();
  }
  const peak = nodes.map(({ process }) => residentMb(process.pid, 'VmHWM'));
  const rows = Object.entries({ before, [`after ${numFull} full blocks`]: await follow(), 'at most': peak });
  const cells = rows.map(([name, values]) => [name, ...values.map((value) => value.toFixed(0))]);
  console.log(table([['MB of memory', ...Object.keys(starts)], ...cells]));
}
