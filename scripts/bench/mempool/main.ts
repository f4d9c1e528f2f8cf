/** Measures what the mempool watch costs an idle node, beside a node that ignores the same mempool. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { addressToScript, bitcoinNetwork } from '../../../src/bitcoin/wallet/address.ts';
import {
  findBitcoind,
  NoBitcoindError,
  regtestArguments,
  regtestCookieFile,
} from '../../../src/devnet/cluster/bitcoind.ts';
import { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { faucetAddress } from '../../../src/devnet/cluster/chain/faucet.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { ProcessGroup, type ManagedProcess } from '../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { createClient, findApi, type Client, type NodeEvent } from '../../../src/sdk/client/client.ts';
import { countArgument } from '../shared/arguments.ts';
import { median, sum, table } from '../shared/figures.ts';
import { countRpc, type Counts } from './counter.ts';
import { Traffic } from './traffic.ts';

const NEW_PER_SECOND = 10;
/** A process compiles and collects much in its first minute, which is no cost of being idle. */
const WARM_UP_MS = 60_000;
const [BLOCKS, DEPOSITS] = [40, 10];

const size = countArgument(process.argv[2], 100_000, 'the number of transactions');
const seconds = countArgument(process.argv[3], 120, 'the number of seconds');
const folder = mkdtempSync(join(tmpdir(), 'runnel-bench-'));
const group = new ProcessGroup(() => {});

interface Measured {
  readonly pid: number;
  readonly client: Client;
  readonly counts: Counts;
}

/** Returns the CPU time of all threads of a process. */
const cpuMs = (pid: number): number =>
  sum(
    readdirSync(`/proc/${pid}/task`).map((task) =>
      parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8')),
    ),
  ) / 1e6;

const residentMB = (pid: number): number =>
  Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_000;

const pidOf = ({ pid }: ManagedProcess): number => pid ?? 0;

async function startBitcoind(rpcPort: number): Promise<ChainProcess> {
  const bitcoind = findBitcoind();
  if (bitcoind === undefined) throw new NoBitcoindError();
  const chainFolder = join(folder, 'chain');
  mkdirSync(chainFolder);
  const args = [
    bitcoind,
    ...regtestArguments({ folder: chainFolder, rpcPort }),
    '-checkmempool=0',
    '-persistmempool=0',
  ];
  const started = group.start({ name: 'bitcoind', program: 'guard', args, logPath: join(folder, 'chain.log') });
  const chain = new ChainProcess('bitcoind', started, { port: rpcPort, cookieFile: regtestCookieFile(chainFolder) });
  await waitUntil('bitcoind answers', 30_000, () => chain.height().then(() => undefined, String));
  return chain;
}

async function startNode(chain: ChainProcess, rpcPort: number, name: string, flags: string[]): Promise<Measured> {
  const [dataDir, counts] = [join(folder, name), { requests: 0, calls: 0, bytes: 0 }];
  const ports = ['--api-port', '0', '--listen', '/ip4/127.0.0.1/tcp/0', '--lightning-listen', '127.0.0.1:0'];
  const url = `http://127.0.0.1:${await countRpc(rpcPort, counts)}`;
  const rpc = ['--chain-rpc-url', url, '--chain-rpc-cookie-file', chain.cookieFile];
  const args = ['--datadir', dataDir, '--network', 'regtest', ...ports, ...rpc, ...flags];
  const started = group.start({ name, program: 'runneld', args, logPath: `${dataDir}.log` });
  await waitUntil(`${name} has an API`, 60_000, async () => (findApi(dataDir) === undefined ? 'not yet' : undefined));
  return { pid: pidOf(started), client: createClient(findApi(dataDir) ?? { url: '', token: '' }), counts };
}

/** Returns the milliseconds from the end of `cause` until the node's next event of this type. */
async function delaysMs(
  clients: readonly Client[],
  type: NodeEvent['type'],
  cause: () => Promise<unknown>,
): Promise<number[]> {
  const streams = await Promise.all(clients.map((client) => client.events([type])));
  const arrivals = streams.map((events) => events.next().then(() => performance.now()));
  await cause();
  const causedMs = performance.now();
  const arrivedMs = await Promise.all(arrivals);
  for (const events of streams) events.close();
  return arrivedMs.map((ms) => Math.max(0, ms - causedMs));
}

let ticker: NodeJS.Timeout | undefined;
try {
  const [rpcPort = 0] = await freePorts(1);
  const chain = await startBitcoind(rpcPort);
  const traffic = new Traffic(chain);
  console.error(`sending ${size} transactions …`);
  await traffic.prepare(size + NEW_PER_SECOND * (seconds + 600));
  for (let sent = 0; sent < size; sent += 100) await Promise.all(Array.from({ length: 100 }, () => traffic.pay()));
  ticker = setInterval(() => void traffic.pay(), 1_000 / NEW_PER_SECOND);

  const nodes = [
    await startNode(chain, rpcPort, 'ignoring', ['--chain-ignore-mempool']),
    await startNode(chain, rpcPort, 'watching', []),
  ] as const;
  const [, watching] = nodes;
  const startedMs = performance.now();
  await waitUntil('the node has read the mempool', 600_000, async () =>
    watching.counts.calls < size ? 'not yet' : undefined,
  );
  const firstReadSeconds = (performance.now() - startedMs) / 1_000;
  const startCpu = nodes.map(({ pid }) => cpuMs(pid) / 1_000);
  const { address } = await watching.client.newaddress();
  console.error(`idling for ${WARM_UP_MS / 1_000 + seconds} s …`);
  await sleep(WARM_UP_MS);

  const read = () => nodes.map(({ pid, counts }) => ({ cpu: cpuMs(pid), ...counts }));
  const bitcoindPid = Number(readFileSync(join(folder, 'chain', 'regtest', 'bitcoind.pid'), 'utf8'));
  const [before, bitcoindBeforeMs] = [read(), cpuMs(bitcoindPid)];
  const memory: number[][] = [];
  for (let second = 0; second < seconds; second++)
    memory.push(
      await sleep(
        1_000,
        nodes.map(({ pid }) => residentMB(pid)),
      ),
    );
  const [after, bitcoindMs] = [read(), cpuMs(bitcoindPid) - bitcoindBeforeMs];
  const perSecond = (key: 'cpu' | keyof Counts, unit = 1): number[] =>
    after.map((each, at) => (each[key] - (before[at]?.[key] ?? 0)) / seconds / unit);

  console.error('mining blocks, and sending deposits …');
  const [blocks, deposits]: [number[][], number[]] = [[], []];
  const script = addressToScript(address, bitcoinNetwork('regtest'));
  const timeBlocks = async (): Promise<void> => {
    // The pauses fall on all phases of the nodes' polls.
    for (let round = 0; round < BLOCKS; round++) {
      await sleep((round * 377) % 1_000);
      const clients = nodes.map(({ client }) => client);
      blocks.push(await delaysMs(clients, 'block', () => chain.rpc.call('generateblock', [faucetAddress, []])));
    }
  };
  const timeDeposits = async (): Promise<void> => {
    for (let round = 0; round < DEPOSITS; round++) {
      await sleep(round * 1_000);
      deposits.push(...(await delaysMs([watching.client], 'deposit', () => traffic.pay(script))));
    }
  };
  await Promise.all([timeBlocks(), timeDeposits()]);

  const column = (rows: readonly number[][], of: (values: number[]) => number): number[] =>
    [0, 1].map((at) => of(rows.map((values) => values[at] ?? 0)));
  const row = (what: string, [ignoring = 0, watched = 0]: readonly number[]): string[] => [
    what,
    ...[ignoring, watched, watched / ignoring].map((value) => value.toFixed(2)),
  ];
  console.log(
    table([
      ['', 'ignores the mempool', 'watches it', 'ratio'],
      row('CPU ms a second', perSecond('cpu')),
      row('resident MB, median', column(memory, median)),
      row('HTTP requests a second', perSecond('requests')),
      row('RPC calls a second', perSecond('calls')),
      row('kB from bitcoind a second', perSecond('bytes', 1_000)),
      row('ms until a block, median', column(blocks, median)),
      row(
        'ms until a block, max',
        column(blocks, (values) => Math.max(...values)),
      ),
      row('CPU s of the start', startCpu),
    ]),
  );
  const [usual, longest] = [median(deposits), Math.max(...deposits)].map((ms) => (ms / 1_000).toFixed(1));
  console.log(`A deposit appears after ${usual} s (median), and after ${longest} s at most.`);
  console.log(`After a start, the whole mempool is read in ${firstReadSeconds.toFixed(0)} s.`);
  console.log(
    `bitcoind takes ${(bitcoindMs / seconds).toFixed(1)} ms of CPU time a second, with the new transactions.`,
  );
} finally {
  clearInterval(ticker);
  await group.stop();
  rmSync(folder, { recursive: true });
}
