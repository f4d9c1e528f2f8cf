/** Says how eclair is started. It keeps its coins in a wallet of bitcoind, which is named after the node. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { HttpChainRpc } from '../../../../adapters/bitcoind/rpc.ts';
import { freePorts } from '../../ports.ts';
import type { Launch, Place } from '../driver.ts';
import { EclairDriver } from './driver.ts';
import { ECLAIR_PASSWORD, eclairHttp } from './http.ts';

/**
 * A node of a test runs for so short a time that thorough compiling would not pay. Java also leaves the classes
 * unverified, which saves a tenth of its start.
 */
export const eclairEnvironment = {
  JAVA_OPTS:
    '-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote',
};

/**
 * Prepares an eclair on regtest that speaks to this machine only, and gossips at once. `settings` are further lines of
 * its configuration. Resolves with its arguments.
 */
export async function prepareEclair(place: Place, apiPort: number, settings: string): Promise<string[]> {
  const { alias, dataDir, port, chain } = place;
  await loadWallet(place);
  const configuration = `
eclair.chain = regtest
eclair.node-alias = "${alias}"
eclair.server { binding-ip = 127.0.0.1, port = ${port} }
eclair.api { enabled = true, binding-ip = 127.0.0.1, port = ${apiPort}, password = ${ECLAIR_PASSWORD} }
eclair.bitcoind {
  host = 127.0.0.1, rpcport = ${chain.rpcPort}, wallet = "${alias}"
  auth = safecookie, cookie = ${JSON.stringify(chain.cookieFile)}
  zmqblock = "${chain.zmqBlock}", zmqtx = "${chain.zmqTransaction}", startup-locked-utxos-behavior = unlock
}
eclair.router.broadcast-interval = 1 second
eclair.channel { max-block-processing-delay = 0 seconds, max-tx-publish-retry-delay = 1 second, max-restart-watch-delay = 0 seconds }
// A peer waits for as many blocks once it has closed by force: 720 by default.
eclair.channel.to-remote-delay-blocks = 144
eclair.initial-random-reconnect-delay = 1 second
eclair.max-reconnect-interval = 2 seconds
// These sources are other hosts, which eclair would ask for the chain's tip.
eclair.blockchain-watchdog.sources = []
${settings}`;
  writeFileSync(join(dataDir, 'eclair.conf'), configuration);
  return [`-Declair.datadir=${dataDir}`];
}

const CLUSTER_SETTINGS = `
eclair.features.keysend = optional
// By default eclair waits for eight blocks, which is more than the cluster mines. It allows no fewer than six.
eclair.channel.min-depth-blocks = 6
// By default eclair asks few peers for gossip, and avoids a failed channel for a minute.
eclair.router { sync.peer-limit = 100, channel-exclude-duration = 5 seconds }
// eclair cannot read Core Lightning's failure for a channel that is too empty, and then gives up. On the best route it
// meets fewer such channels than on one of the best three, which is its default.
eclair.router.path-finding.experiments.control.randomize-route-selection = false
// On regtest eclair assumes 5 sat/vB or more. Core Lightning offers less for a mutual close, which then never ends.
eclair.on-chain-fees.default-feerates { minimum = 1, slow = 1 }
// By default eclair lets HTLCs take 45 % of a channel, and so less than its peer's half.
eclair.channel.max-htlc-value-in-flight-percent = 100
`;

export async function launchEclair(place: Place): Promise<Launch> {
  const [apiPort = 0] = await freePorts(1);
  return {
    args: [...(await prepareEclair(place, apiPort, CLUSTER_SETTINGS)), '-Declair.printToConsole'],
    environment: eclairEnvironment,
    driver: new EclairDriver(eclairHttp(apiPort)),
    commandLine: ['eclair-cli', '-p', ECLAIR_PASSWORD, '-a', `127.0.0.1:${apiPort}`],
  };
}

async function loadWallet({ alias, chain: { rpcPort, cookieFile } }: Place): Promise<void> {
  const rpc = new HttpChainRpc({ host: '127.0.0.1', port: rpcPort, credentials: { cookieFile } });
  try {
    const loaded = z.array(z.string()).parse(await rpc.call('listwallets'));
    if (loaded.includes(alias)) return;
    const stored = z
      .object({ wallets: z.array(z.object({ name: z.string() })) })
      .parse(await rpc.call('listwalletdir'));
    await rpc.call(stored.wallets.some(({ name }) => name === alias) ? 'loadwallet' : 'createwallet', [alias]);
  } finally {
    rpc.close();
  }
}
