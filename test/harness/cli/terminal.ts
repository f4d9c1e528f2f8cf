/** A command in a real pseudo-terminal, which util-linux's `script` provides. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';
import { expect, vi } from 'vitest';

export const CTRL_C = '\u0003';
export const CTRL_D = '\u0004';

export class Terminal {
  /** Resolves with the command's exit status. */
  readonly ended: Promise<number | null>;
  /** All that the terminal was sent, with its control sequences. */
  raw = '';
  readonly #child: ChildProcessWithoutNullStreams;
  #seen = 0;

  constructor(command: string, options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv }) {
    const env = { ...options.env, SHELL: '/bin/bash', TERM: 'xterm' };
    this.#child = spawn('script', ['-qefc', command, '/dev/null'], { cwd: options.cwd, env });
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => (this.raw += text));
    // The command may have ended before the last key.
    this.#child.stdin.on('error', () => {});
    this.ended = new Promise((resolve) => this.#child.once('close', resolve));
  }

  get text(): string {
    return stripVTControlCharacters(this.raw).replaceAll('\r', '');
  }

  /** Waits for text after that which the last call found. */
  async shows(pattern: RegExp): Promise<RegExpExecArray> {
    await vi.waitFor(() => expect(this.text.slice(this.#seen)).toMatch(pattern), { timeout: 120_000, interval: 20 });
    const match = pattern.exec(this.text.slice(this.#seen))!;
    this.#seen += match.index + match[0].length;
    return match;
  }

  press(keys: string): void {
    this.#child.stdin.write(keys);
  }

  /** Waits for a prompt, and types a line. */
  async answer(prompt: RegExp, line: string): Promise<void> {
    await this.shows(prompt);
    this.press(`${line}\r`);
  }

  /** Ends the command as a person would. */
  interrupt(): Promise<number | null> {
    this.press(CTRL_C);
    return this.ended;
  }
}

/** Copies the words that `runnel init` shows, and gives those that it asks for. */
export async function writeDownWords(terminal: Terminal): Promise<string> {
  const [screen] = await terminal.shows(/These 24 words[^]*written them down\. /);
  const words: string[] = [];
  for (const [, number, word = ''] of screen.matchAll(/([0-9]+)\. ([a-z]+)/g)) words[Number(number) - 1] = word;
  terminal.press('\r');
  for (let asked = 0; asked < 3; asked++) {
    const [, number] = await terminal.shows(/Word ([0-9]+): /);
    terminal.press(`${words[Number(number) - 1]}\r`);
  }
  return words.join(' ');
}
