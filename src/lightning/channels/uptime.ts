/** Measures for how long a channel has been online since it was loaded or created. */
export class Uptime {
  #startMs: number | undefined;
  #onlineSinceMs: number | undefined;
  #earlierMs = 0;

  note(isOnline: boolean, timeMs: number): void {
    this.#startMs ??= timeMs;
    if (isOnline === (this.#onlineSinceMs !== undefined)) return;
    this.#earlierMs = this.onlineMs(timeMs);
    this.#onlineSinceMs = isOnline ? timeMs : undefined;
  }

  /** Returns for how long the channel has been observed. */
  observedMs(nowMs: number): number {
    return Math.max(0, nowMs - (this.#startMs ?? nowMs));
  }

  onlineMs(nowMs: number): number {
    return this.#earlierMs + Math.max(0, nowMs - (this.#onlineSinceMs ?? nowMs));
  }
}
