/** Longer URL paths are truncated to this length. */
const MAX_PATH = 1_000;

/** Returns the host, and the origin with the path. Query, fragment and password may be secrets, so they are dropped. */
export function placeOf(url: string): { readonly host: string; readonly url: string } {
  const { host, origin, pathname } = new URL(url);
  return { host, url: `${origin}${pathname.slice(0, MAX_PATH)}` };
}
