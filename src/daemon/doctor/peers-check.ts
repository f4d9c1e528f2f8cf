/** Judges the node's Lightning peers, and the graph that it loads from them. */
import { bytesOf } from '../../../protocols/hex.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { counted } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';
import type { Config } from '../config/config.ts';
import { discoveryOf } from '../discovery.ts';
import { ok, warning, type Finding } from './finding.ts';

type Peers = Output<'peers'>['peers'];

type Graph = Partial<Pick<Output<'getinfo'>, 'graphSync' | 'numGraphChannels'>>;

const CONNECT = '`runnel connect <node id>@<host>:<port>`';

const offering = (peers: Peers, feature: Parameters<typeof hasFeature>[1]): Peers =>
  peers.filter(({ connected, features = '' }) => connected && hasFeature(bytesOf(features), feature));

/** A simulated node has no `config`. */
export function checkPeers(
  peers: Peers,
  config: Config | undefined,
  { graphSync, numGraphChannels }: Graph = {},
): Finding {
  const numConnected = peers.filter(({ connected }) => connected).length;
  const numGossiping = offering(peers, 'gossip_queries').length;
  if (numConnected === 0) return warning('the node has no Lightning peer', adviceFor(config));
  const message = `the node has ${counted(numConnected, 'Lightning peer')}`;
  if (numGossiping === 0) return warning(`${message}, but none that shares gossip`, adviceFor(config));
  if (graphSync !== undefined)
    return warning(`${message}, and ${graphSync.text}`, 'keep it running; until then a payment may find no route');
  if (numGraphChannels === 0 && config !== undefined && config.network !== 'regtest')
    return warning(`${message}, but knows no channel of the network`, adviceFor(config));
  return ok(numGossiping === numConnected ? message : `${message}, and gets gossip from ${numGossiping}`);
}

function adviceFor(config: Config | undefined): string {
  if (config === undefined || discoveryOf(config) === undefined) return `connect to a node with ${CONNECT}`;
  const suspect = config.tor.mode === 'strict' ? 'Tor' : "this machine's connection and DNS";
  return `it looks for peers by itself; if that takes minutes, check ${suspect}, or name one with ${CONNECT}`;
}

/** Whether `runnel liquidity buy` is sure to have somebody to ask. The graph may name more providers. */
export const knowsProvider = (peers: Peers, config: Config | undefined): boolean =>
  (config?.liquidity.providers.length ?? 0) > 0 || offering(peers, 'option_supports_lsps').length > 0;
