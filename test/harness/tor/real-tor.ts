/** Real Tor processes. None of them knows the public network: it has no network at all, or only authorities of its own. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, vi } from 'vitest';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { findInstalled, findTool } from '../../../src/devnet/installed-programs.ts';

const program = findInstalled('tor');

/** `describe` for tests with Tor: they are skipped, and say so, where there is none. */
export function describeWithTor(title: string, tests: () => void): void {
  if (program !== undefined) describe(title, tests);
  else describe.skip(`${title} (skipped: no Tor; run ./scripts/install-tor)`, tests);
}

/** Runs Tor to its end for one of its small jobs, and returns the last line that it prints. It reads no torrc. */
export const askTor = (...args: readonly string[]): string =>
  execFileSync(
    program!,
    ['--quiet', '--defaults-torrc', join(import.meta.dirname, 'none'), '-f', '-', '--DisableNetwork', '1', ...args],
    { encoding: 'utf8', input: '' },
  )
    .trim()
    .split('\n')
    .at(-1)!;

export class RealTor {
  readonly folder: string;
  readonly #lines: readonly string[];
  #child: ChildProcess | undefined;

  /** `lines` are those of a torrc, and override `DisableNetwork 1` and `SocksPort 0`. */
  constructor(folder: string, lines: readonly string[]) {
    this.folder = folder;
    this.#lines = lines;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
  }

  get log(): string {
    return readFileSync(join(this.folder, 'log'), 'utf8');
  }

  async start(): Promise<this> {
    const [defaults, torrc, log] = ['defaults', 'torrc', 'log'].map((name) => join(this.folder, name)) as [
      string,
      string,
      string,
    ];
    const always = [
      `DataDirectory ${this.folder}`,
      `Log notice file ${log}`,
      `__OwningControllerProcess ${process.pid}`,
    ];
    writeFileSync(defaults, [...always, 'DisableNetwork 1', 'SocksPort 0', 'ShutdownWaitLength 0'].join('\n'));
    writeFileSync(torrc, this.#lines.join('\n'));
    writeFileSync(log, '');
    this.#child = spawn(program!, ['--hush', '--defaults-torrc', defaults, '-f', torrc], { stdio: 'ignore' });
    await this.says('Bootstrapped 0%');
    return this;
  }

  async says(text: string, timeout = 60_000): Promise<void> {
    await vi.waitFor(() => {
      if (!this.log.includes(text)) throw new Error(`Tor has not said "${text}": ${this.log.slice(-2_000)}`);
    }, timeout);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }
}

export interface PrivateNetwork {
  /** The Tor that nodes use. */
  readonly client: RealTor;
  readonly socksPort: number;
  readonly controlPort: number;
  stop(): Promise<void>;
}

/** Starts a Tor network on loopback, of authorities that are also its relays. It has no exit. */
export async function startPrivateNetwork(folder: string, count = 5): Promise<PrivateNetwork> {
  const gencert = findTool('tor-gencert', program);
  if (gencert === undefined) throw new Error(`there is no tor-gencert beside ${program}: run ./scripts/install-tor`);
  const [socksPort = 0, controlPort = 0, ...ports] = await freePorts(2 + 2 * count);
  const authorities = Array.from({ length: count }, (_, index) => {
    const [home, name, orPort, dirPort] = [join(folder, `relay${index}`), `relay${index}`, ports.pop(), ports.pop()];
    const keys = join(home, 'keys');
    mkdirSync(keys, { recursive: true, mode: 0o700 });
    const args = ['--create-identity-key', '--passphrase-fd', '0', '-a', `127.0.0.1:${dirPort}`];
    execFileSync(gencert, args, { cwd: keys, input: '\n', stdio: 'pipe' });
    askTor('--list-fingerprint', '--ORPort', `127.0.0.1:${orPort}`, '--DataDirectory', home, '--Nickname', name);
    const identity = /^fingerprint (\w+)/m.exec(readFileSync(join(keys, 'authority_certificate'), 'utf8'))![1];
    const fingerprint = readFileSync(join(home, 'fingerprint'), 'utf8').trim().split(' ')[1];
    const line = `DirAuthority ${name} orport=${orPort} no-v2 v3ident=${identity} 127.0.0.1:${dirPort} ${fingerprint}`;
    return { home, line, own: [`Nickname ${name}`, `ORPort 127.0.0.1:${orPort}`, `DirPort 127.0.0.1:${dirPort}`] };
  });
  const common = [
    ...authorities.map(({ line }) => line),
    'TestingTorNetwork 1',
    'UseDefaultFallbackDirs 0',
    'DisableNetwork 0',
    'VanguardsLiteEnabled 0',
  ];
  const ofAuthority = [
    'Address 127.0.0.1',
    'AddressDisableIPv6 1',
    'AuthoritativeDirectory 1',
    'V3AuthoritativeDirectory 1',
    'ContactInfo nobody',
    'AssumeReachable 1',
    'ExitRelay 0',
    'ExitPolicy reject *:*',
    'ServerDNSDetectHijacking 0',
    'TestingDirAuthVoteGuard *',
    'TestingDirAuthVoteHSDir *',
    'V3AuthVotingInterval 20',
    'V3AuthVoteDelay 4',
    'V3AuthDistDelay 4',
    'TestingV3AuthInitialVotingInterval 20',
    'TestingV3AuthInitialVoteDelay 4',
    'TestingV3AuthInitialDistDelay 4',
  ];
  const ofClient = [`SocksPort ${socksPort}`, `ControlPort ${controlPort}`, 'CookieAuthentication 1'];
  const client = new RealTor(join(folder, 'client'), [...common, ...ofClient]);
  const all = [...authorities.map(({ home, own }) => new RealTor(home, [...common, ...ofAuthority, ...own])), client];
  const stop = async (): Promise<void> => void (await Promise.all(all.map((tor) => tor.kill())));
  try {
    await Promise.all(all.map((tor) => tor.start()));
    await client.says('Bootstrapped 100%', 240_000);
  } catch (error) {
    await stop();
    throw error;
  }
  return { client, socksPort, controlPort, stop };
}
