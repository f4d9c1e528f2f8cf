/**
 * Keeps the token of this tab, which comes from the link's fragment or from the user. It is kept only in the tab's
 * storage.
 */
import { signal } from '@preact/signals';

const KEY = 'runnel-token';
const TOKEN = /^[0-9a-f]{64}$/;

export const token = signal<string | undefined>(sessionStorage.getItem(KEY) ?? undefined);
/** The reason why the form asks for the token again, if there is one. */
export const refusal = signal<string | undefined>(undefined);

/** Removes the token from the address before any other code can see it there. */
export function takeTokenFromAddress(): void {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const given = fragment.get('token');
  if (given === null) return;
  // A link may lead to a view: `#token=…&to=/@alice/payments`.
  history.replaceState(null, '', `${location.pathname}#${fragment.get('to') ?? '/'}`);
  if (!signIn(given)) refusal.value = 'The link contains no valid token: expected 64 hex digits.';
}

/** Stores a token. Returns false if the text does not have the form of one. */
export function signIn(text: string): boolean {
  const given = text.trim().toLowerCase();
  if (!TOKEN.test(given)) return false;
  sessionStorage.setItem(KEY, given);
  refusal.value = undefined;
  token.value = given;
  return true;
}

export function signOut(reason?: string): void {
  sessionStorage.removeItem(KEY);
  refusal.value = reason;
  token.value = undefined;
}
