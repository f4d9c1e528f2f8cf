/** Sets up what the table `[tor]` asks for: the dialer, the watch on Tor, and the onion services of node and tower. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fromHostPort, toHostPort, type NodeAddress } from '../../protocols/gossip/node-address.ts';
import { TOWER_PORT } from '../../protocols/watchtower/tower-address.ts';
import { writeFileDurably } from '../adapters/files/files.ts';
import { readTextFile } from '../adapters/files/read-file.ts';
import type { Libp2pNetworkOptions } from '../adapters/libp2p/libp2p-network.ts';
import { Detours } from '../adapters/tcp/detours.ts';
import { Dialer } from '../adapters/tcp/dialer.ts';
import { onionKeyOf } from '../adapters/tor/onion-key.ts';
import { TorWatch } from '../adapters/tor/tor-watch.ts';
import type { TorInfo } from '../api/contract/node.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock } from '../common/runtime/clock.ts';
import { ConfigError, type Config } from './config/config.ts';
import { LIGHTNING_PORT, MESH_PORT } from './config/written-forms.ts';
import { TOWER_ONION_KEY_FILE } from './data-files.ts';

/** Returns the dialer for all outgoing connections of a daemon. */
export function dialerOf({ tor, detoursFile, announce }: Config): Dialer {
  const ownHosts = announce.flatMap((multiaddr) => multiaddr.split('/')[2] ?? []);
  return new Dialer({
    tor: tor.mode === 'off' ? undefined : { socks: socksOf(tor), isStrict: tor.mode === 'strict' },
    detours: detoursFile === undefined ? undefined : new Detours(detoursFile, ownHosts),
  });
}

/** Returns the watch on Tor, which the caller starts and stops, or undefined if the daemon does not use Tor. */
export function watchTor({ tor }: Config, logger: Logger): TorWatch | undefined {
  if (tor.mode === 'off') return undefined;
  return new TorWatch({ ...tor, socks: socksOf(tor), clock: systemClock, logger: logger.child({ component: 'tor' }) });
}

function socksOf({ socks }: Config['tor']): NodeAddress {
  const address = fromHostPort(socks);
  if (address === undefined) throw new ConfigError([`tor.socks: expected host:port, got ${socks}`]);
  return address;
}

/** A node's part in Tor. Without a control port it has no onion service, and no addresses. */
export interface NodeOnion {
  readonly info: () => TorInfo;
  /** The mesh announces the service, and tells where it listens. */
  readonly mesh: Required<Pick<Libp2pNetworkOptions, 'onion' | 'onListening'>>;
  /** Offers the service once both networks listen. It takes their `listenAddresses`. */
  offer(listening: readonly string[]): void;
}

export function nodeOnion(config: Config, tor: TorWatch, secret: Uint8Array): NodeOnion {
  const key = onionKeyOf(secret);
  const hasService = config.tor.control !== undefined;
  // An onion service has the usual ports wherever the node listens, so that its address never changes.
  const forLightning = hasService && config.lightning.listen.length > 0 ? [`${key.host}:${LIGHTNING_PORT}`] : [];
  const hasTcp = config.listen.some((address) => tcpAddressOf(address) !== undefined);
  const forMesh = hasService && hasTcp ? [`/onion3/${key.host.replace(/\.onion$/, '')}:${MESH_PORT}`] : [];
  const onionAddresses = [...forLightning, ...forMesh];
  const mode = config.tor.mode === 'strict' ? 'strict' : 'onion';
  let mesh: NodeAddress | undefined;
  return {
    info: () => ({ mode, ...tor.status, onionAddresses }),
    mesh: { onion: forMesh, onListening: (address) => void (mesh ??= tcpAddressOf(address)) },
    offer(listening) {
      const [lightning] = listening.flatMap((address) => fromHostPort(address) ?? []);
      const ports = new Map<number, string>();
      if (lightning !== undefined) ports.set(LIGHTNING_PORT, targetOf(lightning));
      if (mesh !== undefined) ports.set(MESH_PORT, targetOf(mesh));
      if (onionAddresses.length > 0) tor.offer({ key, ports });
    },
  };
}

/** A tower has a service of its own, so that its clients do not learn which node runs it. */
export interface TowerOnion {
  /** The service's `host:port`. */
  readonly address: string;
  offer(listening: NodeAddress): void;
}

/** Returns the tower's service, or undefined without a control port. The caller holds the lock of the data folder. */
export function towerOnion(config: Config, tor: TorWatch): TowerOnion | undefined {
  if (config.tor.control === undefined) return undefined;
  const path = join(config.dataDir, TOWER_ONION_KEY_FILE);
  if (!existsSync(path)) writeFileDurably(path, `${randomBytes(32).toString('hex')}\n`);
  const digits = readTextFile(path, 1_024).trim();
  if (!/^[0-9a-f]{64}$/i.test(digits)) {
    const advice = 'restore it from a backup, or delete it to get a new onion address, which all clients must then add';
    throw new ConfigError([`${path} is damaged, since it does not hold 64 hex digits: ${advice}`]);
  }
  const key = onionKeyOf(Buffer.from(digits, 'hex'));
  return {
    address: `${key.host}:${TOWER_PORT}`,
    offer: (listening) => tor.offer({ key, ports: new Map([[TOWER_PORT, targetOf(listening)]]) }),
  };
}

/** Reads a multiaddr that is an IP address and a TCP port, and nothing else. */
function tcpAddressOf(multiaddr: string): NodeAddress | undefined {
  const [, version, host, port] = /^\/ip([46])\/([^/]+)\/tcp\/(\d+)$/.exec(multiaddr) ?? [];
  return host === undefined ? undefined : { type: version === '4' ? 'ipv4' : 'ipv6', host, port: Number(port) };
}

const LOOPBACK: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

/** Returns where Tor reaches a listener of this machine. */
const targetOf = (address: NodeAddress): string =>
  toHostPort({ ...address, host: LOOPBACK[address.host] ?? address.host });
