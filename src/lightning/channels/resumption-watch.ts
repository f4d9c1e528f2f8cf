import { quiescenceOf } from '../../../machines/channel/channel.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LiveChannel } from './live-channel.ts';

/** Payments wait this long for the peer if the connection ends over the pause for a splice. */
export const RECONNECTION_MS = 15_000;

/** After its stfu, Core Lightning has this long to sign the pending updates of this node. */
export const STALL_MS = 5_000;

export interface ResumptionWatchOptions {
  readonly clock: Clock;
  /** Returns the features of a peer's `init`. */
  readonly featuresOf: (nodeId: NodeId) => Uint8Array;
  /** Ends the connection, and makes a new one at once. */
  readonly reconnect: (nodeId: NodeId, reason: string) => void;
  /** Hears that payments should not wait for a channel any more. */
  readonly gaveUp: () => void;
}

type Stage = 'replying' | 'paused' | 'resumed' | 'away';

/** No feature names an implementation. Of the others that splice, LDK lacks the first one, and the rest have the second. */
const seemsCoreLightning = (features: Uint8Array): boolean =>
  hasFeature(features, 'gossip_queries_ex') && !hasFeature(features, 'option_attribution_data');

/**
 * Gets payments going again after the pause for a splice. They wait for a peer that the pause has disconnected.
 *
 * Core Lightning 26.06 has two faults that only a new connection ends (`channeld/channeld.c`). It signs nothing after
 * its own stfu, so an update that crosses the stfu stays pending. And it never sends the updates that it queues during
 * the pause. If one of them is an HTLC, it records its next HTLC as that one, and can sign no valid commitment after
 * its next connection. This node cannot see the queue, so it reconnects after every pause.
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
    if (channel.isPausedBriefly) return isFaulty && quiescenceOf(value) === 'replying' ? 'replying' : 'paused';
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
        // The messages that end the pause have to leave first.
        return clock.setTimer(0, () => reconnect(channel.nodeId, 'Core Lightning needs a new one after a pause'));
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
