import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { isForceable } from '../../../machines/channel/lifecycle.ts';
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { estimateOf, nextEstimate, USUAL_FEERATE_PER_KW } from '../../../machines/channel/updates/fee-exposure.ts';
import type { Logger } from '../../common/logging.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { DueChannels, type WatchedChannels } from './due-channels.ts';
import { boundingEstimate, isNear, type FeeChain } from './feerates.ts';

export interface FeeEstimateOptions {
  readonly chain: FeeChain;
  readonly channels: WatchedChannels;
  readonly submit: (channelIndex: number, event: ExternalChannelEvent) => void;
  readonly logger: Pick<Logger, 'debug'>;
}

/**
 * Tracks the fee estimate from which channels derive their limits on the commitment feerate. Each channel gets the
 * estimate as an event, so that the channel's journal can be replayed without a chain backend.
 */
export class FeeEstimate {
  readonly #options: FeeEstimateOptions;
  readonly #due: DueChannels;
  #feeratePerKw = USUAL_FEERATE_PER_KW;
  #isAsking = false;
  #isDue = false;

  constructor(options: FeeEstimateOptions) {
    this.#options = options;
    this.#due = new DueChannels(options.channels);
  }

  /** The current fee estimate. A new channel takes this value as its initial estimate. */
  get feeratePerKw(): number {
    return this.#feeratePerKw;
  }

  /**
   * Fetches a new fee estimate. Peers can trigger a refresh, so we limit the load on the chain backend to one request
   * at a time.
   */
  refresh(): void {
    this.#isDue = true;
    if (!this.#isAsking) void this.#ask();
  }

  async #ask(): Promise<void> {
    const { chain, logger } = this.#options;
    this.#isAsking = true;
    while (this.#isDue) {
      this.#isDue = false;
      try {
        this.#feeratePerKw = await boundingEstimate(chain);
        for (const channel of this.#due.take(this.#feeratePerKw)) this.#notify(channel);
      } catch (error) {
        logger.debug({ err: error }, 'no fee estimate is available: the feerate limits of the channels are unchanged');
      }
    }
    this.#isAsking = false;
  }

  #notify({ index, data, lifecycle, value }: LiveChannel): void {
    if (!formatRulesOf(data).hasFeerate) return;
    const feeratePerKw = this.#feeratePerKw;
    const [known, next] = [estimateOf(data), nextEstimate(data, feeratePerKw)];
    // Do not lower the channel's estimate while the peer is offline. After reconnecting, the peer may retransmit an
    // `update_fee` that was based on the higher estimate.
    if (!isForceable(lifecycle) || isNear(next, known) || (next < known && value.connection !== 'online')) return;
    this.#due.keep(index);
    this.#options.submit(index, { type: 'feeEstimate', feeratePerKw });
  }
}
