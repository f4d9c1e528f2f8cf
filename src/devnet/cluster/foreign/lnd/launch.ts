/** Says how lnd is started. */
import { freePorts } from '../../ports.ts';
import type { Launch, Place } from '../driver.ts';
import { LndDriver } from './driver.ts';
import { lndRest } from './rest.ts';

/** Returns the arguments for an lnd on regtest that speaks to this machine only, and gossips at once. */
export function lndArguments({ alias, dataDir, port, chain }: Place, rpcPort: number, restPort: number): string[] {
  return [
    `--lnddir=${dataDir}`,
    `--alias=${alias}`,
    '--logging.file.disable',
    '--bitcoin.regtest',
    '--bitcoin.node=bitcoind',
    `--bitcoind.rpchost=127.0.0.1:${chain.rpcPort}`,
    `--bitcoind.rpccookie=${chain.cookieFile}`,
    `--bitcoind.zmqpubrawblock=${chain.zmqBlock}`,
    `--bitcoind.zmqpubrawtx=${chain.zmqTransaction}`,
    `--listen=127.0.0.1:${port}`,
    `--rpclisten=127.0.0.1:${rpcPort}`,
    `--restlisten=127.0.0.1:${restPort}`,
    '--no-rest-tls',
    '--tlsdisableautofill',
    '--no-macaroons',
    '--nobootstrap',
    '--trickledelay=100',
    '--gossip.sub-batch-delay=100ms',
    '--maxbackoff=2s',
  ];
}

export async function launchLnd(place: Place): Promise<Launch> {
  const [rpcPort = 0, restPort = 0] = await freePorts(2);
  const args = [
    ...lndArguments(place, rpcPort, restPort),
    // lnd then makes and unlocks its wallet by itself.
    '--noseedbackup',
    '--accept-keysend',
    // A topology may have large channels, and several between two nodes.
    '--protocol.wumbo-channels',
    '--maxpendingchannels=100',
    '--bitcoin.defaultchanconfs=3',
    // By default lnd hears gossip of three peers only.
    '--numgraphsyncpeers=100',
    // By default lnd takes one update a minute after ten updates of a channel.
    '--gossip.channel-update-interval=1s',
    '--caches.rpc-graph-cache-duration=0',
    // By default lnd avoids a channel for an hour once it has failed, even if the fault was fixed.
    '--routerrpc.apriori.penaltyhalflife=10s',
  ];
  return {
    args,
    driver: new LndDriver(lndRest(`http://127.0.0.1:${restPort}`)),
    commandLine: [
      'lncli',
      `--lnddir=${place.dataDir}`,
      '--network=regtest',
      `--rpcserver=127.0.0.1:${rpcPort}`,
      '--no-macaroons',
    ],
  };
}
