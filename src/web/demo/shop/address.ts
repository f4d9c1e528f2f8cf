/** The link to the shop says this after its `#`. */
export interface Address {
  /** The API of the buyer's node. */
  readonly node: string;
  /** A token that may pay a little. */
  readonly token: string;
  /** The names of the buyer's node and the seller's. */
  readonly names: readonly string[];
  /** The cluster's dashboard, if there is one. */
  readonly dashboard: string | undefined;
}

/** Reads the link and removes the token from the address bar. A reload finds it in the tab's storage. */
export function readAddress(): Address {
  const KEY = 'shop';
  const text = location.hash.slice(1) || (sessionStorage.getItem(KEY) ?? '');
  sessionStorage.setItem(KEY, text);
  history.replaceState(null, '', location.pathname);
  const given = new URLSearchParams(text);
  return {
    node: given.get('node') ?? '',
    token: given.get('token') ?? '',
    names: (given.get('names') ?? '').split(' '),
    dashboard: given.get('dashboard') ?? undefined,
  };
}
