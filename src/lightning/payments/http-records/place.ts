/** Longer URL paths are truncated to this length. */
const MAX_PATH = 1_000;

/**
 * Returns the URL's host, and a shortened URL that has only the origin and path. We drop the query, the fragment and
 * any password, since they may contain secrets.
 */
export function placeOf(url: string): { readonly host: string; readonly url: string } {
  const { host, origin, pathname } = new URL(url);
  return { host, url: `${origin}${pathname.slice(0, MAX_PATH)}` };
}
