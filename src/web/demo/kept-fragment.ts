/** Returns what the link has after its `#`. That secret leaves the address bar, and a reload finds it in the tab's storage. */
export function keptFragment(key: string): string {
  const fragment = location.hash.slice(1) || (sessionStorage.getItem(key) ?? '');
  sessionStorage.setItem(key, fragment);
  history.replaceState(null, '', location.pathname);
  return fragment;
}
