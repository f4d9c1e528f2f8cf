import { BlockList, isIP } from 'node:net';
import type { Clock } from '../../common/runtime/clock.ts';
import { hostOf, isThisMachine } from '../../common/runtime/ip-address.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';

/** The number of hosts whose rate is watched. */
const MAX_HOSTS = 4_096;

type RateLimits = Pick<NetworkLimits, 'maxInboundPerSecond' | 'inboundPerNeighbour' | 'inboundPerHost'>;

/**
 * Limits how many connections each host may make.
 *
 * A handshake takes some 7 ms, and only then do we know whether the peer is banned. So each host has a low rate limit.
 * But a cluster on this machine has a single host too, and all peers behind a proxy, a router or a container bridge
 * come from one neighbour.
 */
export class InboundRate {
  readonly #ofThisMachine: RateLimiter;
  readonly #ofNeighbour: RateLimiter;
  readonly #ofAnother: RateLimiter;

  constructor(clock: Clock, { maxInboundPerSecond, inboundPerNeighbour, inboundPerHost }: RateLimits) {
    this.#ofThisMachine = new RateLimiter(
      clock,
      { burst: maxInboundPerSecond, perSecond: maxInboundPerSecond },
      MAX_HOSTS,
    );
    this.#ofNeighbour = new RateLimiter(clock, inboundPerNeighbour, MAX_HOSTS);
    this.#ofAnother = new RateLimiter(clock, inboundPerHost, MAX_HOSTS);
  }

  /** Counts a connection from an IP address, and returns whether it may be made. */
  admits(address: string): boolean {
    const host = hostOf(address);
    if (isThisMachine(address)) return this.#ofThisMachine.take(host);
    return (isNeighbour(address) ? this.#ofNeighbour : this.#ofAnother).take(host);
  }
}

/** Addresses that are given out within one network (RFC 1918, 3927, 4193, 4291 and 6598). */
const privateNetworks = new BlockList();
for (const [network, prefix] of [
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['169.254.0.0', 16],
  ['100.64.0.0', 10],
] as const) {
  privateNetworks.addSubnet(network, prefix, 'ipv4');
}
for (const [network, prefix] of [
  ['fc00::', 7],
  ['fe80::', 10],
] as const)
  privateNetworks.addSubnet(network, prefix, 'ipv6');

/** Whether an IP address belongs to this machine's own network. Any number of peers may share such an address. */
export function isNeighbour(address: string): boolean {
  const bare = address.replace(/%.*$/, '');
  const version = isIP(bare);
  return version !== 0 && privateNetworks.check(bare, version === 4 ? 'ipv4' : 'ipv6');
}
