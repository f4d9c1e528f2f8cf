import type { MultiaddrConnection } from '@libp2p/interface';
import type { Stranger, Strangers } from '../tcp/strangers.ts';
import { sourceOf } from './multiaddrs.ts';

/**
 * Applies the limits for strangers to inbound connections until their handshake has ended. libp2p has one number for all
 * hosts, so that silent peers of a relay or an onion service could keep everybody else out.
 */
export class Handshakes {
  readonly #strangers: Strangers;
  readonly #running = new WeakMap<MultiaddrConnection, Stranger>();

  constructor(strangers: Strangers) {
    this.#strangers = strangers;
  }

  /** Returns whether the connection may stay. */
  begin(connection: MultiaddrConnection): boolean {
    if (connection.status !== 'open') return false;
    const stranger = { destroy: (): void => connection.abort(new Error('its place was needed')) };
    this.#running.set(connection, stranger);
    connection.addEventListener('close', () => this.end(connection));
    return this.#strangers.comes(stranger, sourceOf(connection.remoteAddr));
  }

  end(connection: MultiaddrConnection): void {
    const stranger = this.#running.get(connection);
    if (stranger !== undefined) this.#strangers.leaves(stranger);
  }
}
