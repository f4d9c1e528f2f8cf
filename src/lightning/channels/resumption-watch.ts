import { quiescenceOf } from '../../../machines/channel/channel.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LiveChannel } from './live-channel.ts';

/** How long payments wait for a peer that disconnected during or right after quiescence. */
export const RECONNECTION_MS = 15_000;

/** How long Core Lightning may take to sign our pending updates after it has sent `stfu`. */
export const STALL_MS = 5_000;

export interface ResumptionWatchOptions {
  readonly clock: Clock;
  /** Returns the features of a peer's `init`. */
  readonly featuresOf: (nodeId: NodeId) => Uint8Array;
  /** Disconnects and immediately reconnects. */
  readonly reconnect: (nodeId: NodeId, reason: string) => void;
  /** Called when payments should stop waiting for a channel. */
  readonly gaveUp: () => void;
}

type Stage = 'replying' | 'paused' | 'resumed' | 'away';

/**
 * Identifies Core Lightning by its feature bits. Among the other implementations that splice, LDK lacks
 * `gossip_queries_ex`, and the rest support `option_attribution_data`.
 */
const seemsCoreLightning = (features: Uint8Array): boolean =>
  hasFeature(features, 'gossip_queries_ex') && !hasFeature(features, 'option_attribution_data');

/**
 * Resumes payments after quiescence for a splice. If the peer disconnects, payments wait briefly for it to reconnect.
 *
 * Core Lightning 26.06 has two bugs that only a reconnect clears (`channeld/channeld.c`):
 *
 * 1. It signs nothing after sending `stfu`, so an update of ours that crosses the `stfu` stays pending.
 * 2. It never sends the updates that it queued during quiescence. It then confuses its next HTLC with a queued HTLC,
 *    and cannot sign a valid commitment after a later reconnect. We cannot see its queue, so we always reconnect when
 *    quiescence ends.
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
        // Use a timer, so that the messages that end quiescence are sent first.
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
