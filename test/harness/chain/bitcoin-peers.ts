import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { Bitcoind } from './bitcoind.ts';

/** With these arguments a bitcoind serves blocks and filters on loopback. */
export const servingArguments = (port: number): string[] => [
  '-listen=1',
  `-bind=127.0.0.1:${port}`,
  '-listenonion=0',
  '-blockfilterindex',
  '-peerblockfilters',
];

/** Starts bitcoinds that serve blocks and filters on loopback. Each is connected to the first. */
export async function startBitcoinPeers(count: number) {
  const ports = await freePorts(count);
  const nodes: Bitcoind[] = [];
  for (const port of ports) {
    const node = await Bitcoind.start({ args: servingArguments(port) });
    if (nodes.push(node) > 1) await node.rpc.call('addnode', [`127.0.0.1:${ports[0]}`, 'onetry']);
  }
  return { nodes, addresses: ports.map((port) => ({ host: '127.0.0.1', port })) };
}
