import { isBroadcast } from '../../../protocols/gossip/gossip-message.ts';
import { MESSAGE_TYPE_NUMBERS, decodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';

/**
 * The bytes of answers that may wait to be read: several times as many as an honest peer sends. The peer is not slowed
 * down meanwhile, since the messages of channels use the same link.
 */
const MAX_WAITING_BYTES = 4 * 1024 * 1024;

/**
 * lnd paces its answers one by one. The reader gets them so many at a time, or after this time, so that their signatures
 * are checked in batches.
 */
const GATHERED = { answers: 128, ms: 500 };

export const typeOf = (message: Uint8Array): number => ((message[0] ?? 0) << 8) | (message[1] ?? 0);

const { reply_channel_range, reply_short_channel_ids_end } = MESSAGE_TYPE_NUMBERS;
/**
 * The position of `sync_complete` in a `reply_channel_range`: after the type, the chain hash, the first block and the
 * number of blocks.
 */
const SYNC_COMPLETE = 2 + 32 + 4 + 4;

/** A query that was sent to a peer over its link, and the peer's answers (BOLT 7, "Query Messages"). */
export class GossipQuestion {
  readonly #clock: Clock;
  readonly #limits: NetworkLimits;
  readonly #asked: Message;
  readonly #isAnswer: (message: Uint8Array) => boolean;
  readonly #answers: Uint8Array[] = [];
  #waitingBytes = 0;
  #bytes = 0;
  /** Whether the last answer has arrived. */
  #isAnswered = false;
  /** Whether the reader has stopped. The peer still owes its answers then. */
  #isLeft = false;
  #failure: NetworkError | undefined;
  #wake = (): void => {};
  #cancelGathering: (() => void) | undefined;

  /** @throws WireError if the query is not a message */
  constructor(query: Uint8Array, isAnswer: (message: Uint8Array) => boolean, clock: Clock, limits: NetworkLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#asked = decodeMessage(query);
    this.#isAnswer = isAnswer;
  }

  /** Whether the peer owes no more answers to the query. */
  get isAnswered(): boolean {
    return this.#isAnswered;
  }

  /** Whether a message on the link is one of the answers. The peer may send other gossip at the same time. */
  expects(message: Uint8Array): boolean {
    if (this.#isAnswered) return false;
    const type = typeOf(message);
    if (this.#asked.type === 'query_channel_range') return type === reply_channel_range;
    // LDK never ends this query. What it sends after the reader has left is news, and must not be dropped as an answer.
    return type === reply_short_channel_ids_end || (!this.#isLeft && isBroadcast(message) && this.#isAnswer(message));
  }

  /** Takes an answer. Drops it if nobody reads the answers any more. */
  push(message: Uint8Array): void {
    this.#isAnswered = isLast(message);
    if (this.#isLeft || this.#failure !== undefined) return;
    this.#answers.push(message);
    this.#waitingBytes += message.length;
    this.#bytes += message.length;
    if (this.#bytes > this.#limits.maxSyncBytes) this.fail(`more than ${this.#limits.maxSyncBytes} bytes of replies`);
    if (this.#waitingBytes > MAX_WAITING_BYTES) this.fail(`more than ${MAX_WAITING_BYTES} bytes of replies are queued`);
    if (!isBroadcast(message) || this.#answers.length >= GATHERED.answers) this.#handOver();
    else this.#cancelGathering ??= this.#clock.setTimer(GATHERED.ms, () => this.#handOver());
  }

  fail(reason: string): void {
    this.#failure ??= new NetworkError('stream_failed', `sync failed: ${reason}`, { reason });
    this.#handOver();
  }

  #handOver(): void {
    this.#cancelGathering?.();
    this.#cancelGathering = undefined;
    this.#wake();
  }

  /**
   * Yields the answers as they arrive.
   * @throws NetworkError `stream_failed` if the peer is lost, or says nothing for too long
   */
  async *answers(): AsyncGenerator<Uint8Array, void> {
    const { syncTimeoutMs, syncIdleTimeoutMs } = this.#limits;
    const cancel = this.#clock.setTimer(syncTimeoutMs, () => this.fail(`not done within ${syncTimeoutMs} ms`));
    try {
      for (;;) {
        const answer = this.#answers.shift();
        if (answer !== undefined) {
          this.#waitingBytes -= answer.length;
          yield answer;
          continue;
        }
        if (this.#failure !== undefined) throw this.#failure;
        if (this.#isAnswered) return;
        const cancelIdle = this.#clock.setTimer(syncIdleTimeoutMs, () =>
          this.#answers.length > 0 ? this.#handOver() : this.fail(`nothing happened for ${syncIdleTimeoutMs} ms`),
        );
        await new Promise<void>((resolve) => (this.#wake = resolve));
        cancelIdle();
      }
    } finally {
      cancel();
      this.#cancelGathering?.();
      this.#isLeft = true;
      this.#answers.length = 0;
    }
  }
}

/**
 * Whether an answer says that it is the last one (BOLT 7). Only the byte that says so is read. The peer could never be
 * asked again if an unreadable last answer did not count. The reader of the answers reports other faults.
 */
function isLast(message: Uint8Array): boolean {
  const type = typeOf(message);
  return type === reply_short_channel_ids_end || (type === reply_channel_range && message[SYNC_COMPLETE] !== 0);
}
