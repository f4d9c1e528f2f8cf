/** Reads what the text of an LNURL says. Whatever pays, claims, signs in with or decodes an LNURL begins here. */
import { bech32 } from '@scure/base';
import { RunnelError } from '../../../protocols/errors.ts';
import { isOnionHost } from '../../../protocols/gossip/onion-address.ts';

export const lnurlKinds = ['payLink', 'withdrawLink', 'loginLink', 'otherLink'] as const;
export type LnurlKind = (typeof lnurlKinds)[number];

export interface Lnurl {
  /** Its path and query are a secret, unless the link is for paying. */
  readonly url: URL;
  /** Undefined if only the server's first response tells. */
  readonly kind: LnurlKind | undefined;
  /** Whether the link leaves the choice between HTTPS and HTTP to the wallet (LUD-17). */
  readonly isSchemeOpen: boolean;
}

const USES: Readonly<Record<LnurlKind, string>> = {
  payLink: 'a pay link: `runnel pay` pays it',
  withdrawLink: 'a withdraw link: `runnel claim` collects its money',
  loginLink: 'a login link: `runnel login` signs in with it',
  otherLink: 'a kind of LNURL that Runnel does not support: open it in a wallet that supports it',
};

/** Names a kind of LNURL, and the command that takes it. */
export const lnurlAdvice = (kind: LnurlKind | undefined): string =>
  kind === undefined
    ? 'an LNURL whose kind only its server knows: `runnel pay` pays a pay link, and `runnel claim` collects a withdraw link'
    : USES[kind];

const TAGS: Readonly<Partial<Record<string, LnurlKind>>> = {
  payrequest: 'payLink',
  withdrawrequest: 'withdrawLink',
  login: 'loginLink',
};

/** Returns the kind that the `tag` of a URL or of a server's response names (LUD-01). */
export const kindOfTag = (tag: string): LnurlKind =>
  Object.entries(TAGS).find(([name]) => name === tag.toLowerCase())?.[1] ?? 'otherLink';

const SCHEMES: Readonly<Partial<Record<string, LnurlKind>>> = {
  lnurlp: 'payLink',
  lnurlw: 'withdrawLink',
  keyauth: 'loginLink',
};

/** Returns a parameter of a URL's query. A QR code may have turned its name into capitals. */
export const parameterOf = (url: URL, name: string): string | undefined =>
  [...url.searchParams].find(([key]) => key.toLowerCase() === name)?.[1];

/** Returns the text that `lnurl1…` encodes (LUD-01), or undefined if its checksum is wrong. */
export function textInLnurl(code: string): string | undefined {
  const words = bech32.decodeUnsafe(code, false)?.words;
  const bytes = words && bech32.fromWordsUnsafe(words);
  return bytes ? new TextDecoder().decode(bytes) : undefined;
}

/** Reads an LNURL that `codeIn` has cleaned. Throws `address_unusable` if it holds no URL. */
export function readLnurl(code: string): Lnurl {
  const text = code.startsWith('lnurl1') ? textInLnurl(code) : code;
  if (text === undefined) throw unusable('the LNURL is cut off or mistyped: its checksum is wrong');
  const [, scheme, rest] = /^(lnurl[a-z]|keyauth):\/*(.*)$/is.exec(text) ?? [];
  const whole = scheme === undefined ? text : `https://${rest}`;
  if (!URL.canParse(whole)) throw unusable('the LNURL holds no valid URL');
  // LUD-17, "No more bech32-encoding".
  const url = new URL(scheme !== undefined && isOnionHost(new URL(whole).hostname) ? `http://${rest}` : whole);
  const tag = parameterOf(url, 'tag');
  const tagged = tag === undefined ? undefined : kindOfTag(tag);
  const named = scheme === undefined ? undefined : (SCHEMES[scheme.toLowerCase()] ?? 'otherLink');
  // LUD-04: a wallet must not fetch a URL with this tag, whatever its scheme claims.
  return { url, kind: tagged === 'loginLink' ? tagged : (named ?? tagged), isSchemeOpen: scheme !== undefined };
}

const PURPOSES = { payLink: 'paying', withdrawLink: 'claiming', loginLink: 'signing in' } as const;

/** Throws `address_unusable` with the right command if an LNURL is known to be of another kind. */
export function requireLnurlKind(kind: LnurlKind | undefined, wanted: keyof typeof PURPOSES): void {
  // A login link always says what it is.
  if (kind === wanted || (kind === undefined && wanted !== 'loginLink')) return;
  throw unusable(`this LNURL is not for ${PURPOSES[wanted]}. It is ${lnurlAdvice(kind)}`);
}

export const loginActions = ['register', 'login', 'link', 'auth'] as const;
export type LoginAction = (typeof loginActions)[number];

/** The meanings of `action` (LUD-04, "Wallet to service interaction flow"). */
export const LOGIN_ACTIONS: Readonly<Record<LoginAction, string>> = {
  register: 'create a new account',
  login: 'sign in',
  link: 'add your key to an existing account',
  auth: 'authorize an action',
};

export interface LoginRequest {
  /** The name from which the key derives: in punycode, and without a port or a last dot (LUD-05). */
  readonly domain: string;
  /** The challenge: 32 bytes in hex. */
  readonly k1: string;
  readonly action: LoginAction | undefined;
}

/** Reads what a login link asks for. Throws `address_unusable` for any other LNURL. */
export function loginRequestOf({ url, kind }: Lnurl): LoginRequest {
  requireLnurlKind(kind, 'loginLink');
  const k1 = parameterOf(url, 'k1')?.toLowerCase() ?? '';
  if (!/^[0-9a-f]{64}$/.test(k1)) throw unusable('the login link is cut off: expected a k1 of 32 bytes in hex');
  const action = parameterOf(url, 'action')?.toLowerCase();
  return { domain: url.hostname.replace(/\.$/, ''), k1, action: loginActions.find((each) => each === action) };
}

const unusable = (message: string): RunnelError => new RunnelError('address_unusable', message);
