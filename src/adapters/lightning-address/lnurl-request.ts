/** The requests that all kinds of LNURL have in common (LUD-01). */
import { z } from 'zod';
import { harmless } from '../../../protocols/harmless-text.ts';
import type { Lnurl } from '../../common/input/lnurl.ts';
import { isLoopbackHost } from '../../common/input/own-address.ts';
import type { Fields, Query } from '../../features/lnurl/client/web.ts';
import { AddressError } from '../../lightning/payments/addresses/errors.ts';
import { getJson, hostOf, urlOf, type WebOptions } from './web-client.ts';

interface Response {
  /** The link's URL, with the scheme by which its server has responded. */
  readonly url: URL;
  readonly fields: Fields;
}

/** A server on this machine may have no certificate (see `publicUrl`). */
export const allowsPlainHttp = (url: URL, privateHosts: readonly string[]): boolean =>
  isLoopbackHost(url.hostname) && privateHosts.includes(hostOf(url));

/** Calls the URL of a link. */
export async function callLink({ url, isSchemeOpen }: Lnurl, query: Query, web: WebOptions): Promise<Response> {
  const call = async (text: string, base?: URL): Promise<Response> => {
    const checked = urlOf(text, base);
    return { url: checked, fields: await fieldsAt(checked, query, web) };
  };
  if (!allowsPlainHttp(url, web.privateHosts)) {
    if (url.protocol !== 'http:' || !isLoopbackHost(url.hostname)) return call(url.href);
    const message = `the link leads to this machine: to allow that, add ${hostOf(url)} to the setting addresses.private_hosts, and restart the node`;
    throw new AddressError('address_unusable', message);
  }
  if (!isSchemeOpen) return call(url.href, url.protocol === 'http:' ? url : undefined);
  const plain = new URL(url.href.replace(/^https/, 'http'));
  return call(plain.href, plain).catch((first: unknown) => {
    if (!hasCode(first, 'address_unreachable') && !hasCode(first, 'address_bad_answer')) throw first;
    return call(url.href).catch((second: unknown) => {
      throw hasCode(first, 'address_bad_answer') && hasCode(second, 'address_unreachable') ? first : second;
    });
  });
}

const hasCode = (error: unknown, code: AddressError['code']): boolean =>
  error instanceof AddressError && error.code === code;

/** Reads the callback that the response at `url` names. It must be a whole URL. */
export const callbackOf = (text: string, url: URL): URL => urlOf(text, URL.canParse(text) ? url : undefined);

/** Returns the JSON object at a URL, after adding a query to it. Rejects with `address_refused` for an error response. */
export async function fieldsAt(start: URL, query: Query, web: WebOptions): Promise<Fields> {
  const url = new URL(start);
  for (const [name, value] of Object.entries(query)) {
    // Some callbacks already carry their k1, and many servers read a repeated parameter as a list.
    if (start.searchParams.get(name) === value) continue;
    // `searchParams` would encode the server's own parameters anew, which breaks signed URLs.
    url.search += `${url.search === '' ? '' : '&'}${name}=${encodeURIComponent(value.toWellFormed())}`;
  }
  const { data } = z.record(z.string(), z.unknown()).safeParse(await getJson(url, web));
  if (data === undefined)
    throw new AddressError('address_bad_answer', `the answer of ${url.host} is not an LNURL response`);
  if (typeof data['status'] !== 'string' || data['status'].toUpperCase() !== 'ERROR') return data;
  const reason = typeof data['reason'] === 'string' ? harmless(data['reason'].slice(0, 200)) : '';
  throw new AddressError('address_refused', `${url.host} refuses, and says: "${reason}"`);
}
