#!/usr/bin/env node
/**
 * Runs a node of another implementation for a cluster, and answers Runnel's API for it. The cluster starts this adapter
 * in the place of a `runneld`, with the same flags for folder, API and chain.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { RunnelError } from '../../../../protocols/errors.ts';
import { HttpChainRpc } from '../../../adapters/bitcoind/rpc.ts';
import { implementationTitles, implementations, type Implementation } from '../choices.ts';
import { runGuarded } from '../guarded.ts';
import { launchCln } from './cln/launch.ts';
import type { Launch, Place } from './driver.ts';
import { launchEclair } from './eclair/launch.ts';
import { launchLnd } from './lnd/launch.ts';
import { ownCommandPath, writeOwnCommand } from './own-command.ts';
import { describeChain } from './shared-chain.ts';

const launches: Readonly<Record<Implementation, (place: Place) => Promise<Launch>>> = {
  lnd: launchLnd,
  cln: launchCln,
  eclair: launchEclair,
};

const flagsSchema = z.object({
  implementation: z.enum(implementations),
  program: z.string(),
  'bitcoin-cli': z.string(),
  alias: z.string(),
  port: z.coerce.number(),
  datadir: z.string(),
  'api-port': z.coerce.number(),
  'chain-rpc-url': z.string(),
  'chain-rpc-cookie-file': z.string(),
});

async function main(args: string[]): Promise<void> {
  const options = Object.fromEntries(Object.keys(flagsSchema.shape).map((name) => [name, { type: 'string' as const }]));
  const flags = flagsSchema.parse(parseArgs({ args, options, strict: false }).values);
  const { implementation, program, alias, port, datadir: dataDir, 'chain-rpc-cookie-file': cookieFile } = flags;
  const rpcPort = Number(new URL(flags['chain-rpc-url']).port);
  const rpc = new HttpChainRpc({ host: '127.0.0.1', port: rpcPort, credentials: { cookieFile } });
  const chain = await describeChain(rpc, { rpcPort, cookieFile, bitcoinCli: flags['bitcoin-cli'] });
  const ownDir = join(dataDir, implementation);
  mkdirSync(ownDir, { recursive: true, mode: 0o700 });
  // From here, the path of Core Lightning's socket is short enough.
  process.chdir(ownDir);
  const launch = await launches[implementation]({ alias, dataDir: ownDir, port, chain });
  writeOwnCommand(dataDir, program, launch.commandLine);
  // With this home, the program reads no configuration of the user's own.
  runGuarded(program, launch.args, { ...process.env, ...launch.environment, HOME: ownDir });
  // The server's modules load while the node starts.
  const { serve } = await import('./adapter/serve.ts');
  await serve({
    title: implementationTitles[implementation],
    alias,
    address: `127.0.0.1:${port}`,
    commandPath: ownCommandPath(dataDir),
    driver: launch.driver,
    blockHash: async (height) => z.string().parse(await rpc.call('getblockhash', [height])),
    stop: () => process.kill(process.pid, 'SIGTERM'),
    dataDir,
    port: flags['api-port'],
  });
}

await main(process.argv.slice(2)).catch((error: unknown) => {
  console.error(error instanceof RunnelError ? error.message : error);
  process.exit(1);
});
