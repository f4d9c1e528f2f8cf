/**
 * Batches signatures during bursts of payments. Sometimes our next `commitment_signed` would do nothing but acknowledge
 * fulfilled HTLCs. If we sent it at once, the next payment would have to wait a round trip for the peer's
 * `revoke_and_ack`, and both nodes would run an extra turn. We therefore delay the `commitment_signed` briefly, so that
 * it can also cover the next HTLC.
 */
import { freeSlots } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { ChannelTurnEvent } from '../../common/runtime/turn.ts';
import type { LiveChannel } from './live-channel.ts';

/** The default delay. It gives an app on the same machine enough time to request and pay the next invoice. */
export const SIGNING_DELAY_MS = 25;

export interface SigningDelayOptions {
  /** How long to delay our `commitment_signed`. A value of 0 disables the delay. */
  readonly delayMs: number;
  readonly clock: Clock;
  readonly tasks: Tasks;
  readonly dispatcher: Pick<Dispatcher, 'submit' | 'inTurn'>;
}

const signing = (channelIndex: number): ChannelTurnEvent => ({
  to: 'channel',
  channelIndex,
  event: { type: 'turnEnded' },
});

export class SigningDelay {
  readonly #options: SigningDelayOptions;
  readonly #fulfilledMs = new WeakMap<LiveChannel, number>();
  /**
   * The channels that are in a burst of payments. A channel is in a burst if we offered its latest HTLC within
   * `delayMs` after an earlier HTLC was fulfilled.
   */
  readonly #busy = new WeakSet<LiveChannel>();
  /** For each channel with a delayed signature, maps the channel index to a function that cancels the timer. */
  readonly #waiting = new Map<number, () => void>();

  constructor(options: SigningDelayOptions) {
    this.#options = options;
  }

  changed(channel: LiveChannel, htlcs: readonly HtlcChange[]): void {
    const { clock, delayMs } = this.#options;
    const offered = htlcs.filter(({ after }) => after?.details.direction === 'offered');
    if (offered.some(({ before, after }) => before?.removal === undefined && after?.removal?.kind === 'fulfilled'))
      this.#fulfilledMs.set(channel, clock.now());
    if (!offered.some(({ before }) => before === undefined)) return;
    if (clock.now() - (this.#fulfilledMs.get(channel) ?? -Infinity) < delayMs) this.#busy.add(channel);
    else this.#busy.delete(channel);
  }

  /**
   * Returns whether to delay a channel's signature. If so, a timer sends `turnEnded` to the channel after the delay,
   * which makes the channel sign.
   */
  holds(channel: LiveChannel): boolean {
    const { delayMs, tasks, dispatcher } = this.#options;
    const { index } = channel;
    if (tasks.isStopped || !this.#busy.has(channel) || !onlyAcknowledges(channel)) {
      this.#waiting.get(index)?.();
      this.#waiting.delete(index);
      return false;
    }
    const sign = (): void => {
      this.#waiting.delete(index);
      dispatcher.submit(signing(index));
    };
    if (!this.#waiting.has(index)) this.#waiting.set(index, tasks.after(delayMs, sign));
    return true;
  }

  /**
   * Sends all delayed signatures before the node shuts down. Without our signature, a peer would have to force close to
   * collect the HTLCs that it has fulfilled. Returns undefined if no signature is delayed.
   */
  finish(): Promise<void> | undefined {
    const indexes = [...this.#waiting.keys()];
    if (indexes.length === 0) return undefined;
    this.#waiting.clear();
    return this.#options.dispatcher.inTurn((turn) => indexes.map(signing).forEach(turn.dispatch)).catch(() => {});
  }
}

/**
 * Returns true if our next `commitment_signed` would only acknowledge fulfilled HTLCs. Nothing is waiting on such a
 * signature, so it can be delayed. By contrast, a signature must not be delayed if, for example, it commits an HTLC
 * failure or frees an HTLC slot in a full channel.
 */
function onlyAcknowledges({ data, htlcs, isUsable }: LiveChannel): boolean {
  const isNeeded = (['SENT_ADD_HTLC', 'SENT_REMOVE_HTLC', 'SENT_ADD_REVOCATION'] as const).some(
    (state) => htlcs.inState(state).length > 0,
  );
  if (
    isNeeded ||
    !isUsable ||
    data.feeUpdates.length > 0 ||
    freeSlots(negotiated(data), htlcs, 'local', 'output') === 0
  )
    return false;
  return htlcs.inState('SENT_REMOVE_REVOCATION').every(({ removal }) => removal?.kind === 'fulfilled');
}
