/** Finds the running daemon of a data folder, or starts one in the background. */
import { spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { lockHolder } from '../../adapters/files/lock.ts';
import { seedFileState } from '../../adapters/files/seed-file.ts';
import { ApiError } from '../../api/errors.ts';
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

const isRunning = (dataDir: string): boolean => lockHolder(dataDir) !== undefined;

/** Waits for a daemon that is starting or stopping. The node may still be reading the chain when its API answers. */
export async function runningNode(dataDir: string, steps: Steps): Promise<Answering | undefined> {
  const { node } = await steps.until<{ readonly node?: Answering }>(async () => {
    if (!isRunning(dataDir)) return {};
    const node = await answering(dataDir);
    return node === undefined ? 'waiting for the node, which is starting or stopping' : { node };
  });
  return node;
}

/** Resolves once the API answers. Throws `NotDoneError` if the daemon ends before that. */
export async function startNode(config: Config, surroundings: Surroundings, steps: Steps): Promise<Answering> {
  const { dataDir, passphraseFile } = config;
  const isLocked = config.passphrase === undefined && seedFileState(dataDir) === 'encrypted';
  const passphrase = isLocked ? await surroundings.askSecret?.('Passphrase of the seed: ') : undefined;
  const flags = ['--datadir', dataDir, ...(passphraseFile === undefined ? [] : ['--passphrase-file', passphraseFile])];
  const path = join(dataDir, LOG_FILE);
  const log = openSync(path, 'a', 0o600);
  const { size } = fstatSync(log);
  const daemon = spawn(process.execPath, [programPath('runneld'), ...flags], {
    detached: true,
    windowsHide: true,
    stdio: ['ignore', log, log],
    env: { ...surroundings.environment, ...(passphrase !== undefined && { RUNNEL_PASSPHRASE: passphrase }) },
  });
  daemon.unref();
  closeSync(log);
  return steps.until(async () => {
    if (daemon.exitCode === null && daemon.signalCode === null)
      return (await answering(dataDir)) ?? 'starting the node';
    const last = readFileSync(path).subarray(size).toString().trimEnd().split('\n').slice(-5).join('\n');
    throw new NotDoneError(exitStatus.failed, 'node_failed', `the node did not start:\n${last}`, `its log is ${path}`);
  });
}

async function answering(dataDir: string): Promise<Answering | undefined> {
  // Without the lock, the address in the folder is that of a daemon which was killed.
  const api = isRunning(dataDir) ? findApi(dataDir) : undefined;
  if (api === undefined) return undefined;
  const client = createClient(api);
  try {
    return { client, info: await client.getinfo() };
  } catch (error) {
    if (error instanceof ApiError && error.kind === 'unavailable') return undefined;
    throw error;
  }
}
