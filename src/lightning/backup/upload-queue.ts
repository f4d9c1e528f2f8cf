import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';

/** After an upload, the queue pauses this long for each channel in it. Packing a channel takes a fraction of that. */
const PAUSE_MS_PER_CHANNEL = 1;
/**
 * The budget for uploads that are not urgent, counted in channels. A node with 20 channels updates all its peers at
 * once, and a hub sends about two full backups a minute.
 */
const ROUTINE: Rate = { burst: 400, perSecond: 5 };
const RETRY_MS = 2_000;

/** Spreads the uploads of peer storage backups over time, so that they never keep the node from other work. */
export class UploadQueue {
  readonly #clock: Clock;
  readonly #upload: (nodeId: NodeId) => void;
  readonly #budget: RateLimiter;
  /** Both map the waiting peers, in order of arrival, to the number of channels in their backups. */
  readonly #urgent = new Map<NodeId, number>();
  readonly #routine = new Map<NodeId, number>();
  #cancelTimer: (() => void) | undefined;

  constructor(clock: Clock, upload: (nodeId: NodeId) => void) {
    this.#clock = clock;
    this.#upload = upload;
    this.#budget = new RateLimiter(clock, ROUTINE, 1);
  }

  add(nodeId: NodeId, numChannels: number, isUrgent: boolean): void {
    (isUrgent ? this.#urgent : this.#routine).set(nodeId, Math.min(numChannels, ROUTINE.burst));
    if (this.#cancelTimer === undefined) this.#wait(0);
  }

  delete(nodeId: NodeId): void {
    this.#urgent.delete(nodeId);
    this.#routine.delete(nodeId);
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  #next(): void {
    this.#cancelTimer = undefined;
    const isUrgent = this.#urgent.size > 0;
    const [first] = isUrgent ? this.#urgent : this.#routine;
    if (first === undefined) return;
    const [nodeId, numChannels] = first;
    if (!isUrgent && !this.#budget.take('', numChannels)) return this.#wait(RETRY_MS);
    this.delete(nodeId);
    this.#wait(numChannels * PAUSE_MS_PER_CHANNEL);
    this.#upload(nodeId);
  }

  #wait(delayMs: number): void {
    this.#cancelTimer = this.#clock.setTimer(delayMs, () => this.#next());
  }
}
