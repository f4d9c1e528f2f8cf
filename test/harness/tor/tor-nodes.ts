/** Daemons for tests with Tor, on an embedded chain. They listen at their defaults, but on ports of their own. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { systemClock } from '../../../src/common/runtime/clock.ts';
import { endWithParentUrl, programPath } from '../../../src/devnet/cluster/programs.ts';
import { startChainServer } from '../../../src/devnet/regtest/server.ts';
import { createClient, findApi, type Client } from '../../../src/sdk/client/client.ts';
import { TestChain } from '../chain/fixtures.ts';
import { Program } from '../cli/program.ts';
import { compilePrograms } from '../cluster/programs.ts';

/** Tests outside a network namespace cannot have the usual ports. */
export const ANY_PORTS = [
  '--listen',
  '/ip4/127.0.0.1/tcp/0',
  '--lightning-listen',
  '127.0.0.1:0',
  '--tower-listen',
  '127.0.0.1:0',
];

export interface TorNode {
  readonly client: Client;
  /** Runs a command of `runnel`, and returns what it prints, also if it fails. */
  runnel(...args: readonly string[]): Promise<string>;
  stop(): Promise<void>;
}

/** Everything ends with the test. */
export async function torNodes() {
  compilePrograms();
  const folder = mkdtempSync(join(tmpdir(), 'runnel-tor-'));
  const chain = TestChain.funded(2);
  const server = await startChainServer({ chain: chain.chain, clock: systemClock, folder, port: 0 });
  const stops: (() => Promise<void>)[] = [];
  onTestFinished(async () => {
    await Promise.all(stops.map((stop) => stop()));
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  }, 60_000);

  /** `wrapper` is a program with its arguments, which runs the daemon. A light node need not get ready. */
  async function start(name: string, flags: readonly string[], wrapper: readonly string[] = []): Promise<TorNode> {
    const place = ['--datadir', join(folder, name)];
    const isLight = flags.includes('p2p');
    const login = ['--chain-rpc-url', `http://127.0.0.1:${server.port}`, '--chain-rpc-cookie-file', server.cookieFile];
    const [program, ...args] = [...wrapper, process.execPath, '--import', endWithParentUrl(), programPath('runneld')];
    args.push(...place, ...(isLight ? [] : login), '--api-port', '0', '--alias', name, ...flags);
    const daemon = new Program(program!, args, { stdio: 'pipe' });
    const stop = async (): Promise<void> => {
      daemon.child.stdin!.on('error', () => {}).end();
      await daemon.ended;
    };
    stops.push(stop);
    const isReady = () => daemon.said.includes(' ready') || (isLight && findApi(join(folder, name)) !== undefined);
    await daemon.until(isReady, `${name} is ready`);
    const runnel = (...words: readonly string[]): Promise<string> =>
      promisify(execFile)(process.execPath, [programPath('runnel'), ...place, ...words]).then(
        ({ stdout }) => stdout,
        (error: { stdout: string; stderr: string }) => error.stdout + error.stderr,
      );
    return { client: createClient(findApi(join(folder, name))!), runnel, stop };
  }
  return { folder, chain, chainPort: server.port, start };
}
