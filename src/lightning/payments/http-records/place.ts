/** A path may have any length. The beginning of a longer one says enough. */
const MAX_PATH = 1_000;

/** Returns the host, and the origin with the path. Query, fragment and password may be secrets, so they are dropped. */
export function placeOf(url: string): { readonly host: string; readonly url: string } {
  const { host, origin, pathname } = new URL(url);
  return { host, url: `${origin}${pathname.slice(0, MAX_PATH)}` };
}
