import { matchesState } from 'xstate';
import { attemptName, isOpeningTogether } from '../../../../machines/channel/splice/attempts.ts';
import type { Message } from '../../../../protocols/wire/messages.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import type { LiveChannel } from '../live-channel.ts';

/** This is enough for four attempts with the largest earlier transactions, or for about a thousand usual splices. */
const BYTES_A_DAY = 4_000_000;
/** A short message takes a whole entry of the journal too. */
const LEAST_BYTES = 500;
/** Strangers can begin many dual fundings at no cost, so their messages count several times. */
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
  refusal(
    channel: Pick<LiveChannel, 'index' | 'nodeId' | 'value' | 'data'>,
    { type }: Message,
    size: number,
  ): string | undefined {
    if (!COUNTED.has(type)) return undefined;
    const { index, nodeId, value, data } = channel;
    const factor = isOpeningTogether(data) && !data.isOpener ? OPENING_FACTOR : 1;
    // The index of an opening that came to nothing goes to the next one, which may be another peer's.
    if (this.#bytes.take(`${nodeId}/${index}`, factor * Math.max(size, LEAST_BYTES))) return undefined;
    if (type === 'tx_abort' && ABORTABLE.some((state) => matchesState(state, value.funding ?? 'single')))
      return undefined;
    return `expected at most ${BYTES_A_DAY / factor} bytes a day for the ${attemptName(data)}s of a channel: try again in some hours`;
  }
}
