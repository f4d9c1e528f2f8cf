/**
 * Tells the calls of a connection that nobody waits for their answers any more. An `AbortSignal` would make an exception
 * with a stack for each request, and search a list of thousands of listeners for each call of a stream.
 */
export class Hangup {
  readonly listeners = new Set<() => void>();
  #hasHappened = false;

  get hasHappened(): boolean {
    return this.#hasHappened;
  }

  announce(): void {
    this.#hasHappened = true;
    for (const listener of this.listeners) listener();
  }
}
