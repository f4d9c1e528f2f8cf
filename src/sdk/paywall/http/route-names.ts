const MAX_NAMES = 200;
const MAX_LENGTH = 256;

/** Names routes for the list of sales where no pattern is known. Clients choose paths, so only so many get a name. */
export class RouteNames {
  readonly #names = new Set<string>();

  /** To be called for a sale only, so that requests that pay nothing use up no names. */
  of(method: string, path: string): string {
    const name = `${method} ${path}`.slice(0, MAX_LENGTH);
    if (this.#names.size < MAX_NAMES) this.#names.add(name);
    return this.#names.has(name) ? name : 'other paths';
  }
}
