import { concat, equals, fromString } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import type { MailAddress } from '../../../protocols/mail/address.ts';
import {
  encodeLetter,
  LETTER_ID_BYTES,
  LETTER_TYPE,
  readLetter,
  RECEIPT_TYPE,
} from '../../../protocols/mail/letter.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import { StorageError } from '../../common/storage/database.ts';
import type { Messenger } from '../../lightning/onion-messages/messenger.ts';
import type { Destination, Purpose, Received, SendOptions, Sent } from '../../lightning/onion-messages/types.ts';
import type { Arrived, Inbox, InboxEntry } from './inbox.ts';

export interface MailOptions {
  readonly messenger: Pick<Messenger, 'send' | 'ask' | 'reply' | 'handle' | 'pathsToSelf'>;
  readonly inbox: Inbox;
  readonly clock: Clock;
  readonly tasks: Tasks;
  readonly randomBytes: RandomBytes;
  readonly logger: Logger;
  /** Hears of each new letter, once it is on disk. */
  readonly onLetter: (entry: InboxEntry) => void;
}

export interface Posting extends SendOptions {
  readonly topic: string;
  readonly body: Uint8Array;
  /** A letter without a reply path gets no receipt and no reply. */
  readonly isOneWay: boolean;
  /** The time for all tries together. */
  readonly timeoutMs: number;
}

export interface Posted extends Sent {
  readonly id: Uint8Array;
  /** `arrived`: a receipt came. `unconfirmed`: none came in time. `sent`: none was asked for. */
  readonly delivery: 'arrived' | 'unconfirmed' | 'sent';
}

const TRIES = 3;
/** Letters that arrive within this time share one write to disk, so that a flood of them does not hold up turns. */
const GATHER_MS = 100;
const TAG_BYTES = 8;
const NONCE_BYTES = 8;

/**
 * The purpose of a path begins with this tag, and the path takes no other topic. Otherwise a stranger could reach,
 * through an address that hides the node, an app that tells its name.
 */
const tagOf = (topic: string): Uint8Array => sha256(fromString(topic)).subarray(0, TAG_BYTES);

/** Sends and receives the letters of people and apps, as onion messages. A receipt leaves only for what is on disk. */
export class Mail {
  readonly inbox: Inbox;
  readonly #options: MailOptions;
  /** Gathers letters until its timer writes them. `stored` tells whether that worked. */
  #batch: { readonly letters: Arrived[]; readonly stored: Promise<boolean> } | undefined;

  constructor(options: MailOptions) {
    this.#options = options;
    this.inbox = options.inbox;
    options.messenger.handle(LETTER_TYPE, (message) => this.#receive(message));
  }

  /** Sends a letter to one of the destinations. Rejects with `OnionMessageError` if it cannot leave. */
  async post(to: readonly Destination[], { topic, body, isOneWay, timeoutMs, ...how }: Posting): Promise<Posted> {
    const { messenger, randomBytes } = this.#options;
    const id = randomBytes(LETTER_ID_BYTES);
    const content = { type: LETTER_TYPE, value: encodeLetter({ id, topic, body }) };
    if (isOneWay) return { id, delivery: 'sent', ...(await messenger.send(to, content, how)) };
    const { answer, sent } = await messenger.ask(to, content, {
      accept: ({ content: { type, value } }) => (type === RECEIPT_TYPE && equals(value, id)) || undefined,
      tries: TRIES,
      tryMs: timeoutMs / TRIES,
      replyPurpose: { kind: 'mail', data: concat([tagOf(topic), id]) },
      ...how,
    });
    return { id, delivery: answer === true ? 'arrived' : 'unconfirmed', ...sent };
  }

  /** Makes an address for one topic, with at most `count` paths. Nothing is stored for it. */
  newAddress(topic: string, count: number): MailAddress {
    const { messenger, randomBytes } = this.#options;
    const purpose: Purpose = { kind: 'address', data: concat([tagOf(topic), randomBytes(NONCE_BYTES)]) };
    return { topic, paths: messenger.pathsToSelf(purpose, { count, hops: 2, dummyHops: 1 }) };
  }

  async #receive(message: Received): Promise<void> {
    const { content, purpose, replyPath, hiddenBehind } = message;
    const letter = readLetter(content.value);
    if (letter === undefined) return;
    const { id, topic, body } = letter;
    const via = viaOf(purpose, topic);
    if (via === undefined) return;
    const isStored = await this.#store({
      // The key depends on the path. Otherwise one id, sent twice, would show that two paths lead to the same node.
      key: sha256(concat([id, tagOf(topic), purpose?.data ?? new Uint8Array()])),
      receivedMs: this.#options.clock.now(),
      topic,
      body,
      via,
      inReplyTo: via === 'reply' ? purpose?.data.slice(TAG_BYTES) : undefined,
      replyPath,
      hiddenBehind,
    });
    if (!isStored || replyPath === undefined) return;
    await this.#options.messenger.reply(message, { type: RECEIPT_TYPE, value: id }, { mayConnect: false });
  }

  #store(letter: Arrived): Promise<boolean> {
    if (this.#batch === undefined) {
      const letters: Arrived[] = [];
      // A stop drops the letters that are not on disk yet. Their senders have no receipt.
      const due = new Promise<void>((resolve) => this.#options.tasks.after(GATHER_MS, resolve));
      this.#batch = { letters, stored: due.then(() => this.#write(letters)) };
    }
    this.#batch.letters.push(letter);
    return this.#batch.stored;
  }

  #write(letters: readonly Arrived[]): boolean {
    const { logger, onLetter } = this.#options;
    this.#batch = undefined;
    try {
      for (const entry of this.inbox.add(letters)) onLetter(entry);
      return true;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      logger.warn({ err: error }, 'mail could not be stored: its senders get no receipt');
      return false;
    }
  }
}

/** Returns undefined for a path that was not made for mail of this topic. */
function viaOf(purpose: Purpose | undefined, topic: string): Arrived['via'] | undefined {
  if (purpose === undefined) return 'node';
  if (!equals(purpose.data.subarray(0, TAG_BYTES), tagOf(topic))) return undefined;
  if (purpose.kind === 'address') return 'address';
  return purpose.kind === 'mail' ? 'reply' : undefined;
}
