/** Gives the page's address as a signal. */
import { computed, signal } from '@preact/signals';
import { formatRoute, parseRoute, views, type Route } from '../../../devnet/cluster/dashboard-route.ts';
import * as featurePages from '../../../features/pages.ts';
import { splitFragment } from '../lib/fragment.ts';
import { takeTokenFromAddress } from './session.ts';

// The token must be gone before any other code reads the address.
takeTokenFromAddress();
const hash = signal(location.hash);
window.addEventListener('hashchange', () => {
  takeTokenFromAddress();
  hash.value = location.hash;
});

const known = [...views, ...Object.values(featurePages).map(({ view }) => view)];

/** The view that the address names, or undefined if there is no such view. */
export const route = computed(() => parseRoute(splitFragment(hash.value).view, known));
/** The node of a cluster that the address names. */
export const routeNode = computed(() => route.value?.node);

export function go(to: Route): void {
  location.hash = formatRoute(to);
}

/**
 * Changes the address without a new entry in the browser's history. This is for selections and moments, so that the
 * back button does not go through each of them.
 */
export function replace(to: Route): void {
  history.replaceState(history.state, '', `#${splitFragment(location.hash).situation}${formatRoute(to).slice(1)}`);
  hash.value = location.hash;
}

/** Shows this view whenever the address names none. */
export function showByDefault(view: Route): void {
  hash.subscribe(() => {
    // The signal lags behind the address until `hashchange`, and must not undo a step that the user has just taken.
    if (/^\/?$/.test(splitFragment(location.hash).view)) replace(view);
  });
}

/** Returns the address of a view of the node that the page shows. */
export function hrefOf(to: Route): string {
  return formatRoute(routeNode.value === undefined ? to : { node: routeNode.value, ...to });
}
