import { hostOf } from '../../common/runtime/ip-address.ts';
import { defaultNetworkLimits } from '../../lightning/network/limits.ts';
import type { InboundRate } from './inbound-rate.ts';
import type { ReservedHandshakes } from './reserved-handshakes.ts';

/** The default number of connections whose handshake may be under way. */
export const MAX_STRANGERS: number = defaultNetworkLimits.maxHandshakes;

/** A socket, or a connection of libp2p. */
export interface Stranger {
  destroy(): void;
}

/**
 * Limits the connections whose other end has not proved who it is, per host and second and in total.
 *
 * If there are too many, the host with the most of them loses its oldest to a host with fewer. So no host can keep all
 * others out. A connection that these limits refuse may use a handshake that is reserved for its host.
 */
export class Strangers {
  /** The connections in the order in which they came. */
  readonly #hosts = new Map<Stranger, string>();
  readonly #rate: InboundRate;
  readonly #size: number;
  readonly #reserved: ReservedHandshakes | undefined;

  constructor(rate: InboundRate, size: number = MAX_STRANGERS, reserved?: ReservedHandshakes) {
    this.#size = size;
    this.#reserved = reserved;
    this.#rate = rate;
  }

  /**
   * Whether a connection can stay. If there are too many, another one may be closed for it. It counts until `leaves`.
   */
  comes(stranger: Stranger, address: string): boolean {
    const host = hostOf(address);
    if (!this.#rate.admits(address) || (this.#hosts.size >= this.#size && !this.#makeRoom(host)))
      return this.#reserved?.take(host) === true;
    this.#hosts.set(stranger, host);
    return true;
  }

  leaves(stranger: Stranger): void {
    this.#hosts.delete(stranger);
  }

  /** Closes all of these connections. */
  end(): void {
    for (const stranger of this.#hosts.keys()) stranger.destroy();
  }

  #makeRoom(host: string): boolean {
    const counts = new Map<string, number>();
    for (const other of this.#hosts.values()) counts.set(other, (counts.get(other) ?? 0) + 1);
    const [fullest, most] = [...counts].reduce((one, other) => (other[1] > one[1] ? other : one));
    if (most <= (counts.get(host) ?? 0) + 1) return false;
    const oldest = [...this.#hosts].find(([, other]) => other === fullest)?.[0];
    if (oldest === undefined) return false;
    oldest.destroy();
    this.leaves(oldest);
    return true;
  }
}
