/**
 * Plays a page as its reader would: it types each command, answers each question as the page does, and expects the lines
 * that the page shows. Only four things differ from a reader's run: the clone is this build, the node takes free ports,
 * the browser is a program that ends at once, and blocks come sooner while a command waits for them.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, vi } from 'vitest';
import { HttpChainRpc } from '../../../src/adapters/bitcoind/rpc.ts';
import { ungrouped } from '../../../src/common/amounts.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { programPath } from '../../../src/devnet/cluster/programs.ts';
import { CTRL_D, Terminal, writeDownWords } from '../cli/terminal.ts';
import { repo } from '../cluster/programs.ts';

interface Step {
  readonly command: string;
  /** The lines that the page shows below the command. */
  readonly lines: readonly string[];
}

const stepsOf = (page: string): Step[] =>
  [...readFileSync(join(repo, page), 'utf8').matchAll(/^```console\n([^]*?)^```/gm)]
    .flatMap(([, block = '']) => block.split(/^\$ /m).slice(1))
    .map((text) => text.trimEnd().split('\n'))
    .map(([command = '', ...lines]) => ({ command, lines: lines.filter((line) => line !== '…') }));

/** These commands run until they are stopped, or read from the terminal. */
const IN_TERMINAL = /^(runneld|runnel cluster --|\.\/scripts\/cluster|runnel init|cat >)/;
/** A reader is slower than this test. These commands may be repeated until the nodes have caught up. */
const REPEATABLE = /^\w+ (doctor|balance|pending|invoices|pay|getinfo|connect)\b/;
const PLACEHOLDER = /<[a-z][^<>]+>/g;
/** The figures that differ from run to run: ids, heights, and amounts after fees. Round amounts must be as shown. */
const VARYING = /\b(?:[0-9a-f]{16,}|[0-9]+x[0-9]+x[0-9]+|(?![0-9]*00\b)[0-9]{3,}(?<!\.[0-9]{3}))\b/;

export function patternOf(line: string): RegExp {
  const parts = ungrouped(line)
    .trim()
    .split(new RegExp(`(<[^<>]+>| ?… ?| +|${VARYING.source})`));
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

export class Reader {
  readonly folder = mkdtempSync(join(tmpdir(), 'runnel-reader-'));
  readonly terminals: Terminal[] = [];
  /** Each command that has ended by itself, with what it has printed. */
  readonly printed: { readonly command: string; readonly output: string }[] = [];
  /** What the reader has chosen or copied, by the page's name for it. */
  readonly #known = new Map([
    ['<your passphrase>', 'correct horse'],
    ['<folder>', join(this.folder, 'tutorial/net')],
  ]);
  /** The commands that have changed the shell's folder or variables. */
  readonly #shellSetup: string[] = [];
  readonly #env: NodeJS.ProcessEnv;

  private constructor([api, mesh, lightning]: number[]) {
    this.#env = {
      PATH: process.env.PATH,
      HOME: this.folder,
      TMPDIR: this.folder,
      BROWSER: 'true',
      RUNNEL_API_PORT: String(api),
      RUNNEL_LISTEN: `/ip4/127.0.0.1/tcp/${mesh}`,
      RUNNEL_LIGHTNING_LISTEN: `127.0.0.1:${lightning}`,
    };
  }

  static async start(): Promise<Reader> {
    const reader = new Reader(await freePorts(3));
    onTestFinished(async () => {
      for (const terminal of reader.terminals.toReversed()) await terminal.interrupt();
      rmSync(reader.folder, { recursive: true, force: true });
    }, 60_000);
    return reader;
  }

  async follow(page: string): Promise<void> {
    for (const step of stepsOf(page)) {
      const { command } = step;
      if (command.startsWith('git clone')) {
        mkdirSync(join(this.folder, 'runnel/scripts'), { recursive: true });
        for (const name of ['runnel', 'runneld', 'cluster'] as const)
          symlinkSync(programPath(name), join(this.folder, 'runnel/scripts', name));
      } else if (/^(cd |PATH=|export )/.test(command)) this.#shellSetup.push(command);
      else if (IN_TERMINAL.test(command)) await this.#runInTerminal(step);
      else this.printed.push({ command, output: await this.#play(step) });
      if (command === 'runnel stop') expect(await this.terminals.at(-1)?.ended).toBe(0);
    }
  }

  #filled(text: string): string {
    return text.replace(PLACEHOLDER, (name) => this.#known.get(name) ?? expect.fail(`${name} is not known yet`));
  }

  #inShell(command: string): string {
    return this.#filled([...this.#shellSetup, command].join('\n'));
  }

  /** Copies what the page names in a line of the output. */
  #copy(line: string, [, value = '']: RegExpExecArray): void {
    const [name] = line.match(PLACEHOLDER) ?? [];
    if (name === undefined) return;
    this.#known.set(name, value);
  }

  #play({ command, lines }: Step): Promise<string> {
    const once = async (): Promise<string> => {
      const output = await this.#run(command);
      let rest = ungrouped(output);
      for (const line of lines) {
        const match = patternOf(line).exec(rest) ?? expect.fail(`\`${command}\` does not print "${line}":\n${output}`);
        rest = rest.slice(match.index + match[0].length);
        this.#copy(line, match);
      }
      return output;
    };
    const played = REPEATABLE.test(command) ? vi.waitFor(once, { timeout: 90_000, interval: 200 }) : once();
    return /--wait|pending|balance/.test(command) ? this.#withBlocks(played) : played;
  }

  #run(command: string): Promise<string> {
    const script = this.#inShell(`${command} 2>&1`);
    return new Promise((resolve, reject) =>
      execFile('bash', ['-ec', script], { cwd: this.folder, env: this.#env }, (error, output) =>
        error === null
          ? resolve(output)
          : reject(new Error(`\`${command}\` failed:\n${output}\n${this.terminals.at(-1)?.text}`)),
      ),
    );
  }

  /** A job in the background gets a terminal too, through which the test can end it. */
  async #runInTerminal({ command, lines }: Step): Promise<void> {
    const script = this.#inShell(`exec ${command.replace(/ &$/, '')}`);
    const terminal = new Terminal(script, { cwd: this.folder, env: this.#env });
    this.terminals.push(terminal);
    for (const line of lines) {
      const [, prompt, answer = ''] = /^([A-Z][^:]*: )(.*)$/.exec(line) ?? [];
      if (prompt !== undefined)
        await terminal.answer(new RegExp(prompt.replace(/[[\]]/g, '\\$&')), this.#filled(answer));
      else if (command.startsWith('cat')) terminal.press(`${this.#filled(line)}\r${CTRL_D}`);
      else this.#copy(line, await terminal.shows(patternOf(line)));
    }
    if (/^runnel init (?!--restore)/.test(command)) this.#known.set('<your 24 words>', await writeDownWords(terminal));
    if (/^(runnel init|cat)/.test(command)) expect(await terminal.ended, terminal.text).toBe(0);
  }

  /** Mines a block now and then until `work` is over. */
  async #withBlocks<Result>(work: Promise<Result>): Promise<Result> {
    const chain = this.#filled('<folder>/chain');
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
}
