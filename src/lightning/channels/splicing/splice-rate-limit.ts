import { matchesState } from 'xstate';
import { attemptName, isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import type { Message } from '../../../../protocols/wire/messages.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import type { LiveChannel } from '../live-channel.ts';

/** Enough for four attempts with maximum-size `prevtx` fields, or for about a thousand typical splices. */
const BYTES_A_DAY = 4_000_000;
/** The minimum charge per message, since even a short message needs a full journal entry. */
const MIN_BYTES = 500;
/**
 * A message of an inbound dual-funded open is charged at this multiple of its size, since anybody can start such opens
 * for free.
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
 * In these `funding` states, `tx_abort` is accepted even over the limit. The channel could otherwise get stuck, since
 * some of these states survive a reconnect.
 */
const ABORTABLE = ['aborting', 'signing.awaitingCommitment', 'signing.awaitingSignatures', 'signing.withoutCoins'];

/**
 * Rate-limits splice negotiation messages, with which a peer could fill the journal at no cost. The limit lives outside
 * the statechart, which has no clock.
 */
export class SpliceRateLimit {
  readonly #bytes: RateLimiter;

  constructor(clock: Clock) {
    this.#bytes = new RateLimiter(clock, { burst: BYTES_A_DAY, perSecond: BYTES_A_DAY / 86_400 }, MAX_CHANNELS);
  }

  /** Charges a message of `size` bytes to the limit. Returns the reason for rejecting it, or undefined. */
  refusal(
    channel: Pick<LiveChannel, 'index' | 'nodeId' | 'value' | 'data'>,
    { type }: Message,
    size: number,
  ): string | undefined {
    if (!COUNTED.has(type)) return undefined;
    const { index, nodeId, value, data } = channel;
    const factor = isDualFundingPending(data) && !data.isOpener ? OPENING_FACTOR : 1;
    // The key includes the peer, since the index of a failed open may be reused for another peer.
    if (this.#bytes.take(`${nodeId}/${index}`, factor * Math.max(size, MIN_BYTES))) return undefined;
    if (type === 'tx_abort' && ABORTABLE.some((state) => matchesState(state, value.funding ?? 'single')))
      return undefined;
    return `expected at most ${BYTES_A_DAY / factor} bytes a day for the ${attemptName(data)}s of a channel: try again in some hours`;
  }
}
