/** Fetches JSON from URLs that strangers choose. */
import { isIP, type LookupFunction } from 'node:net';
import { isOnionHost } from '../../../protocols/gossip/onion-address.ts';
import { harmless } from '../../../protocols/harmless-text.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import { AddressError } from '../../lightning/payments/addresses/errors.ts';
import type { DialOptions } from '../tcp/dialer.ts';
import { readBody, sendRequest, type HttpOptions } from '../tcp/http.ts';
import { followAliases } from './dns/aliases.ts';
import { TYPES, type Ask } from './dns/message.ts';
import { nameOf } from './dns/names.ts';
import { isPublicAddress } from './public-address.ts';

/** An answer of LNURL-pay may hold a picture of 137 kB (LUD-06). */
export const MAX_BODY_BYTES = 262_144;
const MAX_REDIRECTS = 3;
const MAX_URL_LENGTH = 4_096;
/** A host may have hundreds of addresses. */
const MAX_ADDRESSES = 4;

export interface WebOptions extends Pick<HttpOptions, 'dialer' | 'signal' | 'authorities' | 'httpsPort'> {
  readonly ask: Ask;
  /** These hosts may have any IP address. */
  readonly privateHosts: readonly string[];
  /** Refuses a redirect to another host. */
  readonly staysOnHost?: boolean;
}

/** Returns the JSON at a URL, whatever the status is (LUD-01). Each redirect is checked as the first URL was. */
export async function getJson(start: URL, options: WebOptions): Promise<unknown> {
  let url = start;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const { status, location, body } = await fetchOnce(url, options);
    if (location === undefined) {
      try {
        return JSON.parse(body.replace(/^\ufeff/, ''));
      } catch {
        if (status === 404) throw new AddressError('address_unknown', `${url.host} does not know this address`);
        throw new AddressError('address_bad_answer', `${url.host} answers with status ${status} and no JSON`);
      }
    }
    url = urlOf(location, url);
    if (options.staysOnHost === true && hostOf(url) !== hostOf(start))
      throw new AddressError('address_bad_answer', `${start.host} redirects to another host, ${url.host}`);
  }
  throw new AddressError('address_bad_answer', `${start.host} redirects more than ${MAX_REDIRECTS} times`);
}

/** Reads a URL that this node may fetch. `base` is the URL whose response has named it. */
export function urlOf(text: string, base?: URL): URL {
  const url = text.length <= MAX_URL_LENGTH && URL.canParse(text, base?.href) ? new URL(text, base) : undefined;
  // LUD-01: an onion service needs no TLS, since its name is its key.
  const isSecure = url?.protocol === 'https:' || (url?.protocol === 'http:' && isOnionHost(url.hostname));
  const isSameServer = url !== undefined && url.origin === base?.origin;
  if (url !== undefined && (isSecure || isSameServer) && url.username === '' && url.password === '') return url;
  const message = `the address leads to "${harmless(text.slice(0, 100))}", which is not a plain https URL`;
  throw new AddressError('address_unusable', message);
}

/** Reads a URL without its scheme, which is `http` for an onion service and else `https` (LUD-16, LUD-17). */
export function webUrlOf(text: string): URL {
  const url = urlOf(`https://${text}`);
  return isOnionHost(url.hostname) ? urlOf(`http://${text}`) : url;
}

export const hostOf = (url: URL): string => url.hostname.replaceAll(/^\[|\]$|\.$/g, '');

async function fetchOnce(url: URL, options: WebOptions): Promise<{ status: number; location?: string; body: string }> {
  const host = hostOf(url);
  const { signal, authorities, dialer, httpsPort } = options;
  const direct = await checkedRoute(host, options);
  try {
    const response = await sendRequest(url, {
      dialer,
      host,
      httpsPort,
      authorities,
      signal,
      direct,
      headers: { accept: 'application/json', 'user-agent': 'Runnel' },
    });
    const { statusCode: status = 0, headers } = response;
    if (status < 300 || status >= 400 || headers.location === undefined)
      return { status, body: await bodyOf(response, url) };
    response.destroy();
    return { status, location: headers.location, body: '' };
  } catch (cause) {
    if (cause instanceof AddressError) throw cause;
    if (cause instanceof NetworkError) throw new AddressError('address_unusable', harmless(cause.message.slice(-300)));
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === 'EPROTO')
      throw new AddressError('address_unreachable', `the TLS handshake with ${url.host} failed`, { cause });
    const reason = signal.aborted ? 'timed out' : harmless((message || String(code)).slice(0, 200));
    throw new AddressError('address_unreachable', `${url.host} does not answer: ${reason}`, { cause });
  }
}

type GuardOptions = Pick<WebOptions, 'ask' | 'dialer' | 'privateHosts'>;

/** Returns how to dial a host that an attacker may have named. Rejects with `AddressError` if the host is private. */
export async function checkedRoute(host: string, options: GuardOptions): Promise<NonNullable<DialOptions['direct']>> {
  // Tor looks up the name itself, and connects to no private address.
  const addresses = options.dialer.needsTor(host) && !isIP(host) ? [] : await addressesOf(host, options);
  // A direct connection goes to the addresses that were checked. A second look-up could give others.
  const found = addresses.map((address) => ({ address, family: isIP(address) }));
  const lookup: LookupFunction = (_, __, done) => process.nextTick(done, null, found);
  return { lookup, autoSelectFamily: true };
}

async function addressesOf(host: string, { ask, privateHosts }: GuardOptions): Promise<string[]> {
  const lookUp = async (type: number, size: number): Promise<Uint8Array[]> =>
    (await followAliases(ask, nameOf(host), type)).data.filter(({ length }) => length === size).slice(0, MAX_ADDRESSES);
  // RFC 6761, "Domain Name Reservation Considerations for localhost": a resolver is not asked for this name.
  const known = host === 'localhost' ? ['127.0.0.1', '::1'] : isIP(host) ? [host] : undefined;
  const addresses = known ?? [
    ...(await lookUp(TYPES.A, 4)).map((bytes) => bytes.join('.')),
    ...(await lookUp(TYPES.AAAA, 16)).map((bytes) => hexOf(bytes).replaceAll(/.{4}(?!$)/g, '$&:')),
  ];
  if (addresses.length === 0) throw new AddressError('address_unknown', `the DNS knows no host ${host}`);
  if (privateHosts.includes(host) || addresses.every((address) => isPublicAddress(address))) return addresses;
  throw new AddressError('address_forbidden', `${host} is in a private network, or in this machine's own`);
}

async function bodyOf(response: AsyncIterable<Buffer>, url: URL): Promise<string> {
  const body = await readBody(response, MAX_BODY_BYTES);
  if (body !== undefined) return body.toString();
  throw new AddressError('address_bad_answer', `${url.host} answers with more than ${MAX_BODY_BYTES} bytes`);
}
