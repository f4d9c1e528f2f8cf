/** The requests that were sent without a credential. What they lead to may be of use to others. */
export class Asking {
  readonly #requests = new Set<Promise<void>>();

  /** Notes such a request. The returned function is to be called when it has a credential, or has ended. */
  begin(): () => void {
    let resolve = (): void => undefined;
    const ended = new Promise<void>((end) => (resolve = end));
    this.#requests.add(ended);
    return () => {
      this.#requests.delete(ended);
      resolve();
    };
  }

  /** Resolves when the next of them has come so far. Returns undefined if there is none. */
  next(): Promise<void> | undefined {
    return this.#requests.size === 0 ? undefined : Promise.race(this.#requests);
  }
}
