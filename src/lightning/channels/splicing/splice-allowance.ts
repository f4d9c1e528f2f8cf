import { matchesState } from 'xstate';
import type { Message } from '../../../../protocols/wire/messages.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import type { LiveChannel } from '../live-channel.ts';

/** This is enough for four attempts with the largest earlier transactions, or for about a thousand usual splices. */
const BYTES_A_DAY = 4_000_000;
/** A short message takes a whole entry of the journal too. */
const LEAST_BYTES = 500;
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

/** These states of the region `funding` end by the peer's `tx_abort`, and a new connection does not end all of them. */
const ABORTABLE = ['aborting', 'signing.awaitingCommitment', 'signing.awaitingSignatures', 'signing.withoutCoins'];

/**
 * Limits what a peer can write into a channel's journal by negotiating splices, which costs it nothing. The chart cannot
 * do that, since it has no clock.
 */
export class SpliceAllowance {
  readonly #bytes: RateLimiter;

  constructor(clock: Clock) {
    this.#bytes = new RateLimiter(clock, { burst: BYTES_A_DAY, perSecond: BYTES_A_DAY / 86_400 }, MAX_CHANNELS);
  }

  /** Counts a message of so many bytes. Returns why the channel must not get it, or undefined. */
  refusal({ index, value }: Pick<LiveChannel, 'index' | 'value'>, { type }: Message, size: number): string | undefined {
    if (!COUNTED.has(type) || this.#bytes.take(String(index), Math.max(size, LEAST_BYTES))) return undefined;
    if (type === 'tx_abort' && ABORTABLE.some((state) => matchesState(state, value.funding ?? 'single')))
      return undefined;
    return `expected at most ${BYTES_A_DAY} bytes a day for the splices of a channel: try again in some hours`;
  }
}
