import type { Clock } from '../../common/runtime/clock.ts';
import type { Gate } from '../../common/runtime/gate.ts';
import { overriding } from '../../node/gate/overriding.ts';

/** A transport closes a socket on which a relay sends a longer message. */
export const MAX_RELAY_MESSAGE_BYTES = 262_144;

/** A transport never calls these before `open` has returned, nor after `close`. */
export interface RelayHandlers {
  onOpen(): void;
  /** A frame without text, such as a ping, arrives as an empty message, so that it counts towards a flood. */
  onMessage(text: string): void;
  /** The socket has ended, or did not open in time. */
  onClose(reason: string): void;
}

export interface RelaySocket {
  send(text: string): void;
  close(): void;
}

/** A node reaches Nostr relays through this. */
export interface NostrTransport {
  /** The time of relays and apps. It differs from the node's in a test mesh, whose clock may show any date. */
  readonly clock: Clock;
  /** Returns the relays of a connection that names none. */
  defaultRelays(): Promise<readonly string[]>;
  open(url: string, handlers: RelayHandlers): RelaySocket;
}

/** Holds what the node sends to relays until its commits are acknowledged. */
export function gatedNostr(nostr: NostrTransport, gate: Gate): NostrTransport {
  return overriding(nostr, {
    open(url, handlers) {
      const socket = nostr.open(url, handlers);
      let isClosed = false;
      return {
        send: (text) => gate.after(() => (isClosed ? undefined : socket.send(text))),
        close() {
          isClosed = true;
          socket.close();
        },
      };
    },
  });
}
