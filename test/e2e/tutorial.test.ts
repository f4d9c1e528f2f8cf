/**
 * Plays docs/start.md: it types each command of the page, answers each question as the page does, and expects the lines
 * that the page shows. Only three things differ from a reader's run: the clone is this build, the node takes free ports,
 * and blocks come sooner while a command waits for them.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { HttpChainRpc } from '../../src/adapters/bitcoind/rpc.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { CTRL_D, Terminal, writeDownWords } from '../harness/cli/terminal.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

interface Step {
  readonly command: string;
  /** The lines that the page shows below the command. */
  readonly lines: readonly string[];
}

const steps: Step[] = [...readFileSync(join(repo, 'docs/start.md'), 'utf8').matchAll(/^```console\n([^]*?)^```/gm)]
  .flatMap(([, block = '']) => block.split(/^\$ /m).slice(1))
  .map((text) => text.trimEnd().split('\n'))
  .map(([command = '', ...lines]) => ({ command, lines: lines.filter((line) => line !== '…') }));

/** These commands run until they are stopped, or read from the terminal. */
const IN_TERMINAL = /^(runneld|runnel cluster --|runnel init|cat >)/;
/** A reader is slower than this test. These commands may be repeated until the nodes have caught up. */
const REPEATABLE = /^\w+ (doctor|balance|pending|invoices|pay|getinfo)\b/;
const PLACEHOLDER = /<[^<>]+>/g;
/** The figures that differ from run to run: ids, heights, and amounts after fees. Round amounts must be as shown. */
const VARYING = /\b(?:[0-9a-f]{16,}|[0-9]+x[0-9]+x[0-9]+|(?![0-9]*00\b)[0-9]{3,}(?<!\.[0-9]{3}))\b/;

const folder = mkdtempSync(join(tmpdir(), 'runnel-tutorial-'));
const terminals: Terminal[] = [];
/** What the reader has chosen or copied, by the page's name for it. */
const known = new Map([['<your passphrase>', 'correct horse']]);
/** The commands that have changed the shell's folder or variables. */
const shellSetup: string[] = [];
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  compilePrograms();
  const [api, mesh, lightning] = await freePorts(3);
  env = {
    PATH: process.env.PATH,
    HOME: folder,
    TMPDIR: folder,
    RUNNEL_API_PORT: String(api),
    RUNNEL_LISTEN: `/ip4/127.0.0.1/tcp/${mesh}`,
    RUNNEL_LIGHTNING_LISTEN: `127.0.0.1:${lightning}`,
  };
}, 300_000);

afterAll(async () => {
  for (const terminal of terminals.toReversed()) await terminal.interrupt();
  rmSync(folder, { recursive: true, force: true });
});

const filled = (text: string): string =>
  text.replace(PLACEHOLDER, (name) => known.get(name) ?? expect.fail(`${name} is not known yet`));

function patternOf(line: string): RegExp {
  const parts = line.trim().split(new RegExp(`(<[^<>]+>| ?… ?| +|${VARYING.source})`));
  const source = parts.map((part, index) => {
    if (index % 2 === 0) return part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
    if (part.startsWith('<')) return '(\\S+)';
    if (part.includes('…')) return '.*';
    if (part.trim() === '') return ' +';
    // Fees change only the last four digits of an amount.
    return /^[0-9]{6,7}$/.test(part) ? `${part.slice(0, -4)}[0-9]{4}` : '[0-9a-fx]+';
  });
  return new RegExp(`^ *${source.join('')} *$`, 'm');
}

/** Expects the lines in their order, and copies what the page names in them. */
function expectLines(output: string, { command, lines }: Step): void {
  let rest = output;
  for (const line of lines) {
    const match = patternOf(line).exec(rest) ?? expect.fail(`\`${command}\` does not print "${line}":\n${output}`);
    rest = rest.slice(match.index + match[0].length);
    const [name] = line.match(PLACEHOLDER) ?? [];
    if (name === undefined) continue;
    known.set(name, match[1]!);
    if (name.endsWith('address>')) known.set(name.replace('address', 'id'), match[1]!.split('@')[0]!);
  }
}

const inShell = (command: string): string => [...shellSetup, command].join('\n');

function run(command: string): Promise<string> {
  return new Promise((resolve, reject) =>
    execFile('bash', ['-ec', inShell(`${filled(command)} 2>&1`)], { cwd: folder, env }, (error, output) =>
      error === null
        ? resolve(output)
        : reject(new Error(`\`${command}\` failed:\n${output}\n${terminals.at(-1)?.text}`)),
    ),
  );
}

async function runInTerminal({ command, lines }: Step): Promise<void> {
  const terminal = new Terminal(inShell(`exec ${command}`), { cwd: folder, env });
  terminals.push(terminal);
  for (const line of lines) {
    const [, prompt, answer = ''] = /^([A-Z][^:]*: )(.*)$/.exec(line) ?? [];
    if (prompt !== undefined) await terminal.answer(new RegExp(prompt.replace(/[[\]]/g, '\\$&')), filled(answer));
    else if (command.startsWith('cat')) terminal.press(`${filled(line)}\r${CTRL_D}`);
    else await terminal.shows(patternOf(line));
  }
  if (/^runnel init (?!--restore)/.test(command)) known.set('<your 24 words>', await writeDownWords(terminal));
  if (/^(runnel init|cat)/.test(command)) expect(await terminal.ended, terminal.text).toBe(0);
}

/** Mines a block now and then until `work` is over. */
async function withBlocks<Result>(work: Promise<Result>): Promise<Result> {
  const chain = join(folder, 'tutorial/net/chain');
  const port = Number(readFileSync(join(chain, 'rpcport'), 'utf8'));
  const rpc = new HttpChainRpc({ host: '127.0.0.1', port, credentials: { cookieFile: join(chain, '.cookie') } });
  const over = work.then(
    () => true,
    () => true,
  );
  while (!(await Promise.race([over, sleep(700, false)])))
    await rpc.call('generatetoaddress', [1, 'bcrt1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqdku202']);
  rpc.close();
  return work;
}

async function play(step: Step): Promise<string> {
  const once = async (): Promise<string> => {
    const output = await run(step.command);
    expectLines(output, step);
    return output;
  };
  const played = REPEATABLE.test(step.command) ? vi.waitFor(once, { timeout: 90_000, interval: 200 }) : once();
  return /--wait|pending|balance/.test(step.command) ? withBlocks(played) : played;
}

const satIn = (balance: string, row: string): number => Number(new RegExp(`${row} +([0-9]+)`).exec(balance)?.[1]);

it('leads from nothing to a channel, a payment and a restore', { timeout: 400_000 }, async () => {
  const balances: string[] = [];
  for (const step of steps) {
    const { command } = step;
    if (command.startsWith('git clone')) {
      mkdirSync(join(folder, 'runnel/scripts'), { recursive: true });
      for (const name of ['runnel', 'runneld'] as const)
        symlinkSync(programPath(name), join(folder, 'runnel/scripts', name));
    } else if (/^(cd |PATH=|export )/.test(command)) shellSetup.push(command);
    else if (IN_TERMINAL.test(command)) await runInTerminal(step);
    else if (command === 'runnel balance') balances.push(await play(step));
    else await play(step);
    if (command === 'runnel stop') expect(await terminals.at(-1)?.ended).toBe(0);
  }
  const [before = '', after = ''] = balances.slice(-2);
  const lostSat =
    satIn(before, 'on chain, confirmed') + satIn(before, 'channels, local') - satIn(after, 'on chain, confirmed');
  expect(satIn(before, 'channels, local')).toBe(1_047_498);
  expect(lostSat).toBeGreaterThan(0);
  expect(lostSat).toBeLessThan(10_000);
  const firstStart = terminals.find(({ text }) => text.startsWith('Passphrase of the seed'));
  expect(firstStart?.text).not.toMatch(/seed is not new|correct horse/);
});
