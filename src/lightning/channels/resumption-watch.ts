import { quiescenceOf } from '../../../machines/channel/channel.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LiveChannel } from './live-channel.ts';

/** How long payments wait for a peer that disconnected during or right after quiescence. */
export const RECONNECTION_MS = 15_000;

/**
 * How long we wait for a Core Lightning peer to sign our pending updates after it has sent `stfu`. If the peer has not
 * signed by then, we reconnect.
 */
export const STALL_MS = 5_000;

export interface ResumptionWatchOptions {
  readonly clock: Clock;
  /** Returns the feature bits from a peer's `init` message. */
  readonly featuresOf: (nodeId: NodeId) => Uint8Array;
  /** Disconnects and immediately reconnects. */
  readonly reconnect: (nodeId: NodeId, reason: string) => void;
  /** Called when payments should stop waiting for a channel. */
  readonly gaveUp: () => void;
}

type Stage = 'replying' | 'paused' | 'resumed' | 'away';

/**
 * Guesses from a peer's feature bits whether the peer runs Core Lightning. We only need to tell Core Lightning apart
 * from the other implementations that support splicing:
 * - Core Lightning advertises `gossip_queries_ex`, but LDK does not.
 * - The remaining implementations advertise `option_attribution_data`, but Core Lightning does not.
 */
const seemsCoreLightning = (features: Uint8Array): boolean =>
  hasFeature(features, 'gossip_queries_ex') && !hasFeature(features, 'option_attribution_data');

/**
 * Makes sure that payments resume after a channel was quiescent for a splice. If the peer disconnects, payments wait
 * briefly for the peer to reconnect.
 *
 * This class also works around two bugs in Core Lightning 26.06 (`channeld/channeld.c`). The only way to recover from
 * either bug is to reconnect:
 *
 * 1. The peer signs nothing after sending `stfu`. If one of our updates crosses that `stfu` on the wire, the update
 *    stays pending.
 * 2. The peer never sends the updates that it queued during quiescence. It later mistakes its next HTLC for one of the
 *    queued HTLCs. After that mistake, the peer can no longer sign a valid commitment when it reconnects. We must
 *    therefore reconnect before the peer adds another HTLC. Since we cannot tell whether the peer queued anything, we
 *    always reconnect as soon as quiescence ends.
 */
export class ResumptionWatch {
  readonly #options: ResumptionWatchOptions;
  readonly #watched = new Map<number, { readonly stage: Stage; readonly cancelTimer: (() => void) | undefined }>();

  constructor(options: ResumptionWatchOptions) {
    this.#options = options;
  }

  /** Call this for each channel that a turn touched, once the turn is on disk. */
  changed(channel: LiveChannel): void {
    const before = this.#watched.get(channel.index)?.stage;
    const stage = this.#stageAfter(before, channel);
    if (stage === before) return;
    this.#forget(channel);
    if (stage === undefined) return;
    channel.isAwaited = true;
    this.#watched.set(channel.index, { stage, cancelTimer: this.#setTimer(channel, stage) });
  }

  #stageAfter(before: Stage | undefined, channel: LiveChannel): Stage | undefined {
    const { lifecycle, value, nodeId } = channel;
    if (before === undefined && !channel.isPaused) return undefined;
    if (lifecycle !== 'normal') return undefined;
    if (value.connection !== 'online') return before && 'away';
    const isFaulty = seemsCoreLightning(this.#options.featuresOf(nodeId));
    if (channel.isBrieflyUnavailable) return isFaulty && quiescenceOf(value) === 'replying' ? 'replying' : 'paused';
    return isFaulty && before !== undefined && before !== 'away' ? 'resumed' : undefined;
  }

  #setTimer(channel: LiveChannel, stage: Stage): (() => void) | undefined {
    const { clock, reconnect, gaveUp } = this.#options;
    switch (stage) {
      case 'replying':
        return clock.setTimer(STALL_MS, () => reconnect(channel.nodeId, 'the peer signs nothing after its stfu'));
      case 'paused':
        return undefined;
      case 'resumed':
        // Defer the reconnect with a zero-delay timer, so that we first send the messages that end quiescence.
        return clock.setTimer(0, () => reconnect(channel.nodeId, 'Core Lightning needs a reconnect after quiescence'));
      case 'away':
        return clock.setTimer(RECONNECTION_MS, () => {
          this.#forget(channel);
          gaveUp();
        });
    }
  }

  #forget(channel: LiveChannel): void {
    this.#watched.get(channel.index)?.cancelTimer?.();
    this.#watched.delete(channel.index);
    channel.isAwaited = false;
  }
}
