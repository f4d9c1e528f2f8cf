// A test that fakes the global timers must not stop the mesh.
import { clearTimeout, setTimeout } from 'node:timers';
import { openRelaySocket } from '../../../adapters/nostr/relay-socket.ts';
import { Dialer } from '../../../adapters/tcp/dialer.ts';
import { isLoopbackHost } from '../../../common/input/own-address.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { ZapRelays } from '../../../features/lnurl/zaps/relays.ts';
import type { NostrTransport, RelayHandlers, RelaySocket } from '../../../features/nwc/transport.ts';
import type { LoopbackRelay } from '../../nostr/loopback-relay.ts';
import { todayMs, type Pace } from './pace.ts';

/** Links simulated nodes to wallet apps, over real sockets and on real time. Its relay starts with the first app. */
export class MeshNostr implements NostrTransport, ZapRelays {
  readonly clock: Clock = {
    now: todayMs,
    setTimer(delayMs, callback) {
      const timer = setTimeout(callback, delayMs).unref();
      return () => clearTimeout(timer);
    },
  };
  readonly #paceNow: () => Pace;
  #relay: Promise<LoopbackRelay> | undefined;

  constructor(paceNow: () => Pace) {
    this.#paceNow = paceNow;
  }

  async defaultRelays(): Promise<string[]> {
    this.#relay ??= import('../../nostr/loopback-relay.ts').then(({ LoopbackRelay }) => LoopbackRelay.start());
    return [(await this.#relay).url];
  }

  /** A test's zap receipts must not reach the public relays that a Nostr library names by default. */
  mayReach(url: string): boolean {
    return isLoopbackHost(new URL(url).hostname);
  }

  /** The mesh's time passes while an app may wait for it, and the work for each message passes at once. */
  open(url: string, handlers: RelayHandlers): RelaySocket {
    const pace = this.#paceNow();
    const endWaiting = pace.beginWaiting();
    const onMessage = (text: string): void => {
      void pace.quiet();
      handlers.onMessage(text);
    };
    const socket = openRelaySocket(new Dialer(), url, { ...handlers, onMessage });
    return {
      send: socket.send,
      close() {
        endWaiting();
        socket.close();
      },
    };
  }

  async close(): Promise<void> {
    await (await this.#relay)?.close();
  }
}
