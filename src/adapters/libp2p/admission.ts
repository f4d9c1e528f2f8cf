import type { MultiaddrConnection } from '@libp2p/interface';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { hostOf } from '../../common/runtime/ip-address.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import { InboundRate } from '../tcp/inbound-rate.ts';
import { Places } from '../tcp/places.ts';
import type { ReservedHandshakes } from '../tcp/reserved-handshakes.ts';
import { Strangers, type Stranger } from '../tcp/strangers.ts';
import { abortConnection } from './disconnect.ts';
import { sourceOf } from './multiaddrs.ts';

export interface AdmissionOptions {
  readonly limits: NetworkLimits;
  readonly isKept: (nodeId: NodeId) => boolean;
  readonly reserved?: ReservedHandshakes;
}

const DISPLACED = 'its connection slot was needed for another peer';

/**
 * Decides which inbound connections stay. libp2p's own limits apply before it knows who has dialled, so with them
 * strangers could keep out the peers with channels.
 */
export class Admission {
  readonly #strangers: Strangers;
  readonly #places: Places;
  readonly #handshakes = new WeakMap<MultiaddrConnection, Stranger>();

  constructor(clock: Clock, { limits, isKept, reserved }: AdmissionOptions) {
    this.#strangers = new Strangers(new InboundRate(clock, limits), limits.maxHandshakes, reserved);
    this.#places = new Places(limits.maxConnections, isKept);
  }

  /** Returns whether the connection may begin its handshake. */
  beginHandshake(connection: MultiaddrConnection): boolean {
    if (connection.status !== 'open') return false;
    const stranger = { destroy: (): void => connection.abort(new Error(DISPLACED)) };
    this.#handshakes.set(connection, stranger);
    connection.addEventListener('close', () => this.endHandshake(connection));
    return this.#strangers.comes(stranger, sourceOf(connection.remoteAddr));
  }

  /** Returns whether a peer that has proved its id can stay. Another peer may have to leave for it. */
  takePlace(nodeId: NodeId, connection: MultiaddrConnection): boolean {
    if (connection.status !== 'open') return false;
    const guest = { nodeId, host: hostOf(sourceOf(connection.remoteAddr)) };
    connection.addEventListener('close', () => this.#places.leaves(guest));
    return this.#places.comes(guest, () => abortConnection(connection, DISPLACED));
  }

  endHandshake(connection: MultiaddrConnection): void {
    const stranger = this.#handshakes.get(connection);
    if (stranger !== undefined) this.#strangers.leaves(stranger);
  }
}
