/** Starts the daemon of a data folder in the background, unless it runs. */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { lockHolder } from '../../adapters/files/lock.ts';
import { seedFileState } from '../../adapters/files/seed-file.ts';
import { ConnectionError } from '../../api/errors.ts';
import type { Config } from '../../daemon/config/config.ts';
import { programPath } from '../../devnet/cluster/programs.ts';
import { createClient, findApi, type Client, type Output } from '../../sdk/client/client.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import type { Surroundings } from '../main.ts';
import type { Steps } from './steps.ts';

export const LOG_FILE = 'runneld.log';

export interface Answering {
  readonly client: Client;
  readonly info: Output<'getinfo'>;
}

export const isRunning = (dataDir: string): boolean => lockHolder(dataDir) !== undefined;

/** Resolves once the node's API answers. The node may still be reading the chain then. Throws `NotDoneError`. */
export async function answeringNode(config: Config, surroundings: Surroundings, steps: Steps): Promise<Answering> {
  const { dataDir } = config;
  const started = isRunning(dataDir) ? undefined : await start(config, surroundings);
  const found = Promise.withResolvers<Answering>();
  await steps.until(async () => {
    started?.assertRunning();
    // Until the daemon has the lock, the address in the folder is that of a daemon which was killed.
    const api = isRunning(dataDir) ? findApi(dataDir) : undefined;
    try {
      const client = api && createClient(api);
      if (client !== undefined) return void found.resolve({ client, info: await client.getinfo() });
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
    }
    return 'waiting for the node to start';
  });
  return found.promise;
}

async function start(config: Config, { environment, askSecret }: Surroundings): Promise<{ assertRunning(): void }> {
  const { dataDir } = config;
  const isLocked = config.passphrase === undefined && seedFileState(dataDir) === 'encrypted';
  const passphrase = isLocked ? await askSecret?.('Passphrase of the seed, to start the node: ') : undefined;
  const path = join(dataDir, LOG_FILE);
  const log = openSync(path, 'a', 0o600);
  const { size } = fstatSync(log);
  const child: ChildProcess = spawn(process.execPath, [programPath('runneld'), '--datadir', dataDir], {
    detached: true,
    windowsHide: true,
    stdio: ['ignore', log, log],
    env: { ...environment, ...(passphrase !== undefined && { RUNNEL_PASSPHRASE: passphrase }) },
  });
  child.unref();
  closeSync(log);
  return {
    assertRunning() {
      if (child.exitCode === null && child.signalCode === null) return;
      const last = readFileSync(path).subarray(size).toString().trimEnd().split('\n').slice(-5).join('\n');
      throw new NotDoneError(
        exitStatus.failed,
        'node_failed',
        `the node did not start:\n${last}`,
        `its log is ${path}`,
      );
    },
  };
}
