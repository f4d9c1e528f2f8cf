/** A Nostr user's zap requests, and relays in memory for their receipts. */
import { finalizeEvent, getPublicKey, type NostrEvent } from 'nostr-tools/pure';
import type { Clock } from '../../../src/common/runtime/clock.ts';
import type { ZapRelays } from '../../../src/features/lnurl/zaps/relays.ts';
import type { RelayHandlers, RelaySocket } from '../../../src/features/nwc/transport.ts';

export const SENDER_SECRET = new Uint8Array(32).fill(7);
export const SENDER = getPublicKey(SENDER_SECRET);
export const RECIPIENT = getPublicKey(new Uint8Array(32).fill(8));

export const signedRequest = (tags: string[][], content = ''): string =>
  JSON.stringify(finalizeEvent({ kind: 9_734, created_at: 1_795_000_000, tags, content }, SENDER_SECRET));

export const zapRequestFor = (relays: readonly string[], content = '', ...more: string[][]): string =>
  signedRequest([['p', RECIPIENT], ['relays', ...relays], ...more], content);

/** A relay is `down`, stays `silent`, or sends these messages for an event. */
type Manner = 'down' | 'silent' | ((event: NostrEvent) => unknown[][]);

export const TAKES: Manner = ({ id }) => [['OK', id, true, '']];

export class MemoryRelays implements ZapRelays {
  mannerOf: (url: string) => Manner = () => TAKES;
  readonly dials: string[] = [];
  readonly offers: { url: string; event: NostrEvent }[] = [];
  numOpen = 0;
  maxOpen = 0;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  mayReach = (url: string): boolean => !url.includes('localhost');

  open(url: string, handlers: RelayHandlers): RelaySocket {
    const manner = this.mannerOf(url);
    let isOpen = true;
    const soon = (call: () => void): void => void this.#clock.setTimer(5, () => isOpen && call());
    this.dials.push(url);
    this.maxOpen = Math.max(this.maxOpen, ++this.numOpen);
    soon(() => (manner === 'down' ? handlers.onClose('it is down') : handlers.onOpen()));
    return {
      send: (text) => {
        const [, event] = JSON.parse(text) as [string, NostrEvent];
        this.offers.push({ url, event });
        if (typeof manner === 'function')
          for (const message of manner(event)) soon(() => handlers.onMessage(JSON.stringify(message)));
      },
      close: () => {
        if (isOpen) this.numOpen -= 1;
        isOpen = false;
      },
    };
  }
}
