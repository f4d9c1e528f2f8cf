/** Says how Core Lightning is started. */
import type { Launch, Place } from '../driver.ts';
import { ClnDriver } from './driver.ts';
import { clnSocket } from './socket.ts';

/** These are the values for mainnet. On regtest it has six blocks for each, which pass in half a minute. */
export const CLN_MAINNET_DELAYS = ['--cltv-delta=34', '--watchtime-blocks=144'];

/** Returns the arguments for a Core Lightning on regtest that speaks to this machine only, and gossips at once. */
export function clnArguments({ alias, dataDir, port, chain }: Place): string[] {
  return [
    `--lightning-dir=${dataDir}`,
    '--network=regtest',
    `--alias=${alias}`,
    `--bitcoin-cli=${chain.bitcoinCli}`,
    `--bitcoin-datadir=${chain.dataDir}`,
    '--bitcoin-rpcconnect=127.0.0.1',
    `--bitcoin-rpcport=${chain.rpcPort}`,
    `--bind-addr=127.0.0.1:${port}`,
    '--disable-dns',
    '--announce-addr-discovered=false',
    '--autoconnect-seeker-peers=0',
    // This plugin asks exchanges for their rates.
    '--disable-plugin=cln-currencyrate',
    // Deprecated commands, of which keysend is one, are off for developers.
    '--developer',
    '--allow-deprecated-apis=true',
    '--dev-bitcoind-poll=1',
    '--dev-fast-gossip',
  ];
}

export async function launchCln(place: Place): Promise<Launch> {
  return {
    args: [
      ...clnArguments(place),
      ...CLN_MAINNET_DELAYS,
      // The plugin for gRPC takes a fixed port, which a second node would find in use.
      '--disable-plugin=cln-grpc',
      // This is the value for mainnet. lnd does not forward to a payee that asks for only 10 blocks, as on regtest.
      '--cltv-final=18',
      '--dev-fast-reconnect',
      // With an offset, Core Lightning answers the `shutdown` of an unused channel with `update_fee`, and then refuses
      // the peer's `commitment_signed`. Runnel closes all the same, but a close with lnd never ends.
      '--commit-feerate-offset=0',
    ],
    driver: new ClnDriver(clnSocket(place.dataDir)),
    commandLine: ['lightning-cli', `--lightning-dir=${place.dataDir}`, '--network=regtest'],
  };
}
