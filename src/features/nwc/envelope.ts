/** Signs, encrypts and opens the Nostr events of one connection (NIP-47, "Events" and "Encryption"). */
import * as nip04 from 'nostr-tools/nip04';
import * as nip44 from 'nostr-tools/nip44';
import { finalizeEvent, type NostrEvent } from 'nostr-tools/pure';
import { z } from 'zod';
import type { Clock } from '../../common/runtime/clock.ts';
import type { RequestHead } from './store.ts';

export const KINDS = { info: 13_194, request: 23_194, response: 23_195 } as const;
const NOTIFICATION_KINDS = { nip44_v2: 23_197, nip04: 23_196 } as const;
const ENCRYPTIONS = ['nip44_v2', 'nip04'] as const;
type Encryption = RequestHead['encryption'];

/** The date of a request may be this far from the node's clock. A relay can hold a request back for so long. */
export const MAX_AGE_SECONDS = 600;

/** NIP-01, "Events and signatures". */
export const nostrEvent = z.object({
  id: z.string().length(64),
  pubkey: z.string().length(64),
  sig: z.string().length(128),
  kind: z.int(),
  created_at: z.int(),
  tags: z.array(z.array(z.string())),
  content: z.string(),
});

export const tagOf = ({ tags }: NostrEvent, name: string): string | undefined =>
  tags.find(([first]) => first === name)?.[1];

export const secondsOf = (ms: number): number => Math.floor(ms / 1_000);

/** Returns undefined for a scheme that this node lacks. Alby's older apps name NIP-44 by the version 1.0. */
export function encryptionOf(event: NostrEvent): Encryption | undefined {
  const named = tagOf(event, 'encryption') ?? (tagOf(event, 'v') === '1.0' ? 'nip44_v2' : 'nip04');
  return ENCRYPTIONS.find((each) => each === named);
}

/**
 * Returns the extensions of NIP-47 that a connection has, by their numbers at github.com/nostr-wallet-connect/nwc. NWC-13 is
 * not among them, since `get_budget` cannot give the date of renewal that it requires.
 */
export function extensionsOf(methods: readonly string[], notifications: readonly string[]): string[] {
  return [
    notifications.length > 0 && '02',
    methods.includes('make_hold_invoice') && '03',
    methods.includes('pay_keysend') && '04',
    methods.includes('list_transactions') && '05',
    // Every connection can look up transactions, which carry metadata.
    '06',
  ].filter((number) => number !== false);
}

export class Envelope {
  readonly #secret: Uint8Array;
  readonly #clientKey: string;
  readonly #clock: Clock;
  #conversationKey: Uint8Array | undefined;

  constructor(secret: Uint8Array, clientKey: string, clock: Clock) {
    this.#secret = secret;
    this.#clientKey = clientKey;
    this.#clock = clock;
  }

  /** Returns the JSON of a request, or undefined. Check the signature first: NIP-04 has no authentication. */
  open({ content }: NostrEvent, encryption: Encryption): unknown {
    try {
      return JSON.parse(
        encryption === 'nip04'
          ? nip04.decrypt(this.#secret, this.#clientKey, content)
          : nip44.decrypt(content, this.#key()),
      );
    } catch {
      return undefined;
    }
  }

  info(methods: readonly string[], notifications: readonly string[]): NostrEvent {
    const tags = [
      ['encryption', ENCRYPTIONS.join(' ')],
      ['notifications', notifications.join(' ')],
      ['extensions', extensionsOf(methods, notifications).join(' ')],
    ];
    return this.#sign(KINDS.info, tags, [...methods, 'notifications'].join(' '));
  }

  /** A response is never dated before its request, since LNbits asks only for later events. */
  response({ id, createdAt, encryption }: RequestHead, json: string): NostrEvent {
    const tags = [
      ['p', this.#clientKey],
      ['e', id],
    ];
    return this.#sign(KINDS.response, tags, this.#encrypt(json, encryption), createdAt);
  }

  /** NIP-47, "Notification events": each scheme has an event of its own kind. */
  notifications(json: string): NostrEvent[] {
    return ENCRYPTIONS.map((encryption) =>
      this.#sign(NOTIFICATION_KINDS[encryption], [['p', this.#clientKey]], this.#encrypt(json, encryption)),
    );
  }

  #encrypt(text: string, encryption: Encryption): string {
    return encryption === 'nip04'
      ? nip04.encrypt(this.#secret, this.#clientKey, text)
      : nip44.encrypt(text, this.#key());
  }

  #key(): Uint8Array {
    return (this.#conversationKey ??= nip44.getConversationKey(this.#secret, this.#clientKey));
  }

  #sign(kind: number, tags: string[][], content: string, notBefore = 0): NostrEvent {
    const createdAt = Math.max(notBefore, secondsOf(this.#clock.now()));
    return finalizeEvent({ kind, tags, content, created_at: createdAt }, this.#secret);
  }
}
