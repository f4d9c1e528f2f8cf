import { matchesState } from 'xstate';
import { attemptName, isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import type { Message } from '../../../../protocols/wire/messages.ts';
import { peerText, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import type { LiveChannel } from '../live-channel.ts';

/**
 * Each channel's daily budget for splice negotiation messages. It is enough for four attempts with maximum-size
 * `prevtx` fields, or for about a thousand typical splices.
 */
const BYTES_A_DAY = 4_000_000;
/**
 * For the rate limit, each message counts as at least this many bytes, since even a short message needs a full journal
 * entry.
 */
const MIN_BYTES = 500;
/**
 * When a peer opens a dual-funded channel, the rate limit multiplies the size of each message by this factor. We are
 * stricter than for splices, because anybody can start a dual-funded open for free.
 */
const OPENING_FACTOR = 4;
const MAX_CHANNELS = 10_000;

const COUNTED: ReadonlySet<Message['type']> = new Set([
  'splice_init',
  'tx_init_rbf',
  'tx_add_input',
  'tx_add_output',
  'tx_remove_input',
  'tx_remove_output',
  'tx_abort',
] as const);

/**
 * In these states of the channel's `funding` region, we accept `tx_abort` even if the peer is over the rate limit. Some
 * of these states survive a reconnect, so rejecting the `tx_abort` could leave the channel stuck.
 */
const ABORTABLE = ['aborting', 'signing.awaitingCommitment', 'signing.awaitingSignatures', 'signing.withoutCoins'];

/**
 * Rate-limits splice negotiation messages, so that a peer cannot fill the journal with them at no cost. The limit is
 * enforced here because the statechart has no clock.
 */
export class SpliceRateLimit {
  readonly #bytes: RateLimiter;

  constructor(clock: Clock) {
    this.#bytes = new RateLimiter(clock, { burst: BYTES_A_DAY, perSecond: BYTES_A_DAY / 86_400 }, MAX_CHANNELS);
  }

  /**
   * Counts a message of `size` bytes against the rate limit. Returns the reason to reject the message, or undefined if
   * the message is allowed.
   */
  refusal(
    channel: Pick<LiveChannel, 'index' | 'nodeId' | 'value' | 'data'>,
    { type }: Message,
    size: number,
  ): PeerText | undefined {
    if (!COUNTED.has(type)) return undefined;
    const { index, nodeId, value, data } = channel;
    const factor = isDualFundingPending(data) && !data.isOpener ? OPENING_FACTOR : 1;
    // Key the limit by peer as well as by channel index, since the index of a failed open may be reused for another
    // peer.
    if (this.#bytes.take(`${nodeId}/${index}`, factor * Math.max(size, MIN_BYTES))) return undefined;
    if (type === 'tx_abort' && ABORTABLE.some((state) => matchesState(state, value.funding ?? 'single')))
      return undefined;
    return peerText`expected at most ${BYTES_A_DAY / factor} bytes a day for the ${attemptName(data)}s of a channel: try again in some hours`;
  }
}
