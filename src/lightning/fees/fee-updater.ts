import { namesClosingFee } from '../../../machines/channel/closing/rules.ts';
import { isForceable, isOpen } from '../../../machines/channel/lifecycle.ts';
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { highestProposal } from '../../../machines/channel/updates/fee-exposure.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { RoundAlarms } from '../../common/alarms/round-alarms.ts';
import { perVbyte } from '../../common/feerates.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { nameOf } from '../chain/onchain-resolver.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { DueChannels, type WatchedChannels } from './due-channels.ts';
import {
  CLOSING_TARGET_BLOCKS,
  COMMITMENT_TARGET_BLOCKS,
  commitmentFeerateAt,
  estimateFor,
  highestClosingFeerate,
  isNear,
} from './feerates.ts';

/**
 * After the peer rejects a feerate, we wait six hours before proposing it again. Some peers disconnect whenever they
 * reject a feerate, and each disconnect interrupts all our channels with that peer.
 */
const PATIENCE_BLOCKS = 36;

const paysFees = ({ data, lifecycle }: LiveChannel): boolean => namesClosingFee(data) && isForceable(lifecycle);

export interface FeeUpdaterOptions {
  readonly chain: Pick<Chain, 'feeratePerKw' | 'floorFeeratePerKw'>;
  readonly channels: WatchedChannels;
  readonly dispatcher: Pick<Dispatcher, 'submit'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
}

/**
 * Updates our channels' feerates as the fee estimates change. It handles the fees that we pay:
 * - The commitment fee and the mutual close fee of each channel that we opened.
 * - The fee of any close that we requested with `option_simple_close`.
 *
 * If a peer rejects a feerate, we raise an alarm and propose the feerate again later.
 */
export class FeeUpdater {
  readonly #options: FeeUpdaterOptions;
  readonly #due: DueChannels;
  readonly #alarms: RoundAlarms;
  /**
   * When a peer rejects our feerate, we wait before proposing the feerate again. This map holds the height at which
   * each wait began.
   */
  readonly #refusedSince = new Map<string, number>();

  constructor(options: FeeUpdaterOptions) {
    this.#options = options;
    this.#due = new DueChannels(options.channels);
    this.#alarms = new RoundAlarms(options.alarms);
  }

  /**
   * Updates the channels' commitment and closing feerates. Must be called at each block. If the backend has no fee
   * estimate, we raise a feerate only to keep up with the mempool minimum.
   */
  async update(height: number): Promise<void> {
    const { chain, channels } = this.#options;
    if (channels.count(paysFees) > 0) {
      const commitment = await estimateFor(chain, COMMITMENT_TARGET_BLOCKS);
      const closing = await estimateFor(chain, CLOSING_TARGET_BLOCKS);
      const floor = await chain.floorFeeratePerKw();
      for (const channel of this.#due.take(commitment, closing, floor).filter(paysFees)) {
        const { data } = channel;
        if (data.isOpener && formatRulesOf(data).hasFeerate)
          this.#updateCommitment(channel, commitmentFeerateAt(commitment ?? data.feeratePerKw, floor), height);
        this.#updateClosing(channel, closing ?? Math.max(data.closing.feeratePerKw, floor), height);
      }
    }
    this.#alarms.settle();
  }

  #updateCommitment(channel: LiveChannel, todays: number, height: number): void {
    // Do not propose more than the channel's feerate limits allow. The new estimate can exceed those limits, because
    // they are still based on the previous block's estimate. The peer's limits may lag behind too.
    const wanted = Math.min(todays, Math.max(highestProposal(channel.data), channel.data.feeratePerKw));
    const {
      index,
      data: { feeratePerKw, refusedFeeratePerKw },
    } = channel;
    const isWanted = !isNear(wanted, feeratePerKw);
    const isRefused = isWanted && refusedFeeratePerKw !== undefined && isNear(wanted, refusedFeeratePerKw);
    if (isRefused) {
      this.#due.keep(index);
      const message = `channel ${nameOf(channel)}: the peer rejects ${perVbyte(refusedFeeratePerKw)} for its commitments, which stay at ${perVbyte(feeratePerKw)}`;
      this.#alarms.raise('feerate_refused', index, message);
    }
    const isPutOff = this.#isPutOff(`commitment ${index}`, isRefused, height);
    if (isWanted && !isPutOff && channel.isUsable) this.#submit(channel, 'setFeerate', wanted);
  }

  #updateClosing(channel: LiveChannel, todays: number, height: number): void {
    const {
      index,
      data: {
        closing: { feeratePerKw, refusedFeeratePerKw },
      },
    } = channel;
    // `highestClosingFeerate` caps the feerate. But a close that has already begun may keep a feerate above the cap,
    // since the owner may have agreed to that feerate.
    const isBegun = !isOpen(channel.lifecycle);
    const wanted = Math.min(todays, Math.max(highestClosingFeerate(channel.data), isBegun ? feeratePerKw : 0));
    const isRefused = feeratePerKw === refusedFeeratePerKw;
    if (isRefused) {
      this.#due.keep(index);
      this.#alarms.raise(
        'closing_fee_refused',
        index,
        `channel ${nameOf(channel)}: the peer refuses to close it at ${perVbyte(feeratePerKw)}`,
      );
    }
    const isPutOff = this.#isPutOff(`closing ${index}`, isRefused, height);
    if (!isNear(wanted, feeratePerKw)) this.#submit(channel, 'closingFeerate', wanted);
    else if (isRefused && !isPutOff) this.#submit(channel, 'closingFeerate', feeratePerKw);
  }

  #submit({ index: channelIndex }: LiveChannel, type: 'setFeerate' | 'closingFeerate', feeratePerKw: number): void {
    this.#due.keep(channelIndex);
    this.#options.dispatcher.submit({ to: 'channel', channelIndex, event: { type, feeratePerKw } });
  }

  /** Returns true if it is too early to propose a rejected feerate again. We retry once every `PATIENCE_BLOCKS`. */
  #isPutOff(key: string, isRefused: boolean, height: number): boolean {
    const since = this.#refusedSince.get(key) ?? height;
    const isOver = height - since >= PATIENCE_BLOCKS;
    if (!isRefused) this.#refusedSince.delete(key);
    else this.#refusedSince.set(key, isOver ? height : since);
    return isRefused && !isOver;
  }
}
