/** Measures the CPU time of everyday commands against a running node, by turns with `node -e 0`. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { findBitcoind } from '../../../src/devnet/cluster/bitcoind.ts';
import { findProgram } from '../../../src/devnet/cluster/foreign/mixed.ts';
import { endWithParentUrl, programPath } from '../../../src/devnet/cluster/programs.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { findTool } from '../../../src/devnet/installed-programs.ts';
import { countArgument } from '../shared/arguments.ts';
import { median, table } from '../shared/figures.ts';

type Line = readonly string[];
/** A command line may need a fresh invoice, so it is made anew for each run. */
type Row = readonly [title: string, line: () => Line | Promise<Line>];

const rounds = countArgument(process.argv[2], 15, 'the number of rounds');
const baseline = process.argv[3];
const PATIENCE_MS = 300_000;

const folder = mkdtempSync(join(tmpdir(), 'runnel-commands-'));
const kept = join(folder, 'cluster');
const bin = (name: string): string => join(kept, 'bin', name);
// Variables such as NODE_EXTRA_CA_CERTS slow down every start of Node.js, which would flatter the ratios.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(NODE_|SSL_CERT_)/.test(name)));

/** Bash's `time` counts all processes below the command, to the millisecond. */
async function cpuMsOf(line: Line): Promise<number> {
  const script = 'TIMEFORMAT="%3U %3S"; time "$@"';
  const { stderr } = await promisify(execFile)('bash', ['-c', script, 'bash', ...line], { env });
  const [, user = '', system = ''] = /(\S+) (\S+)\n$/.exec(stderr.replaceAll(',', '.')) ?? [];
  return (Number(user) + Number(system)) * 1_000;
}

async function newInvoice(): Promise<string> {
  const { stdout } = await promisify(execFile)(bin('bob'), ['invoice', '10', '--json']);
  return (JSON.parse(stdout) as { invoice: string }).invoice;
}

/** The word INVOICE stands for a new invoice of bob. */
const rowsOf = (name: string, program: Line, commands: readonly string[]): Row[] =>
  commands.map((command) => [
    `${name} ${command}`,
    async () => [
      ...program,
      ...command.replace('INVOICE', command.includes('INVOICE') ? await newInvoice() : '').split(' '),
    ],
  ]);

const EVERYDAY = ['--version', 'help', 'getinfo', 'channels', 'balance', 'invoice 10', 'pay INVOICE', 'payments'];
const COMPLETIONS = ['__complete cha', '__complete pay --', '__complete close 1'];
const LNCLI = ['--version', 'getinfo', 'listchannels', 'walletbalance', 'addinvoice 10', 'listpayments'];

const lnd = findProgram('lnd');
const hasLnd = lnd !== undefined && findBitcoind() !== undefined && findTool('lncli', lnd) !== undefined;
env.RUNNEL_DIR = join(kept, 'alice');
const rows: readonly Row[] = [
  ['node -e 0', () => [process.execPath, '-e', '0']],
  ...rowsOf(
    'runnel',
    [process.execPath, programPath('runnel')],
    [...EVERYDAY.flatMap((command) => [command, `${command} --json`]), ...COMPLETIONS],
  ),
  ...rowsOf('alice', [bin('alice')], ['getinfo']),
  ...rowsOf('./scripts/runnel', [resolve('scripts/runnel')], ['getinfo']),
  ...(hasLnd ? rowsOf('lncli', [bin('carol-cli')], LNCLI) : []),
  ...(baseline === undefined
    ? []
    : rowsOf(
        'baseline',
        [process.execPath, resolve(baseline, 'dist/programs/runnel.js')],
        ['--version', 'getinfo', 'pay INVOICE'],
      )),
];

const flags = ['--nodes', '2', '--payments', '4', '--block-interval', '0', '--no-dashboard', '--keep', kept];
const cluster = spawn(process.execPath, [
  '--import',
  endWithParentUrl(),
  programPath('cluster'),
  ...flags,
  ...(hasLnd ? ['--with', 'lnd'] : []),
]);
const ended = once(cluster, 'exit');
try {
  let text = '';
  for (const output of [cluster.stdout, cluster.stderr]) output.on('data', (chunk: Buffer) => (text += String(chunk)));
  await waitUntil('the cluster runs', PATIENCE_MS, () => {
    if (cluster.exitCode !== null) throw new Error(`the cluster has ended:\n${text}`);
    return text.includes('The cluster is running') ? undefined : text;
  });
  const times = rows.map((): number[] => []);
  // The first round fills the caches, and does not count.
  for (let round = 0; round <= rounds; round++)
    for (const [index, [, line]] of rows.entries()) times[index]?.push(await cpuMsOf(await line()));
  const medians = times.map((each) => median(each.slice(1)));
  const [nodeMs = Number.NaN] = medians;
  const width = Math.max(...rows.map(([title]) => title.length));
  const lines = medians.map((ms, index) => [
    rows[index]?.[0].padEnd(width) ?? '',
    ms.toFixed(0),
    (ms / nodeMs).toFixed(2),
  ]);
  process.stdout.write(`${table([['command'.padEnd(width), 'CPU ms', 'ratio'], ...lines])}\n`);
  if (!hasLnd) process.stdout.write('lncli is left out: it needs lnd, lncli and a bitcoind.\n');
} finally {
  cluster.kill('SIGINT');
  await ended;
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
}
