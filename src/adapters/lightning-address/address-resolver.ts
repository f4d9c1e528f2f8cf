import { isIP } from 'node:net';
import { isOnionHost } from '../../../protocols/gossip/onion-address.ts';
import type { Bip353Name } from '../../../protocols/offer/fields.ts';
import { WireError } from '../../../protocols/wire/errors.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { readLnurl, requireLnurlKind, type Lnurl } from '../../common/input/lnurl.ts';
import { isLoopbackHost } from '../../common/input/own-address.ts';
import { isInvoice, kindOf, wayName, waysIn } from '../../common/input/payment-code.ts';
import { requiresMore, splitLink } from '../../common/input/payment-link.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Fields, FirstResponse, LnurlWeb, Query } from '../../features/lnurl/client/web.ts';
import {
  noResolver,
  type Addresses,
  type Resolved,
  type AddressRequest,
} from '../../lightning/payments/addresses/addresses.ts';
import { AddressError } from '../../lightning/payments/addresses/errors.ts';
import { ON_CHAIN, Ways, type Way } from '../../lightning/payments/addresses/ways.ts';
import { Dialer, TOR_EXTRA_MS } from '../tcp/dialer.ts';
import { followAliases } from './dns/aliases.ts';
import { TYPES, type Ask } from './dns/message.ts';
import { nameOf } from './dns/names.ts';
import { askResolver, type Resolvers } from './dns/resolver-client.ts';
import { anchorData } from './dns/trust-anchors.ts';
import { Validator } from './dns/validator.ts';
import { fetchInvoice } from './lnurl-pay.ts';
import { allowsPlainHttp, callbackOf, callLink, fieldsAt } from './lnurl-request.ts';
import { hostOf, webUrlOf, type WebOptions } from './web-client.ts';

/** A look-up takes at most this long, with all its questions and requests. A node with Tor gives it more. */
export const LOOK_UP_MS = 20_000;
export const MAX_LOOK_UPS = 16;

export interface AddressResolverOptions extends Pick<WebOptions, 'privateHosts' | 'authorities' | 'httpsPort'> {
  /** Without a resolver, only the servers that Tor looks up are reached. */
  readonly resolver: Resolvers | undefined;
  /** Default: one that dials directly. */
  readonly dialer?: Dialer;
  readonly trustAnchors: readonly string[];
  readonly clock: Clock;
}

type LookUp = Pick<WebOptions, 'ask' | 'dialer' | 'signal'>;

function notPastTor(): Promise<never> {
  const message =
    "with tor.mode strict the system's resolvers are not asked: addresses.resolver must name a public one";
  return Promise.reject(new AddressError('address_no_resolver', message));
}

/** Returns the way to ask the DNS that the settings allow. */
export function askOf(resolver: Resolvers | undefined, dialer: Dialer, signal: AbortSignal): Ask {
  if (resolver === undefined) return noResolver;
  // The system's resolvers would be asked past Tor.
  return typeof resolver === 'function' && dialer.isStrict ? notPastTor : askResolver(resolver, dialer, signal);
}

/**
 * Looks up addresses in the DNS (BIP 353) and on the web (LNURL-pay), and reaches the servers of other LNURLs. It keeps
 * nothing between two look-ups.
 */
export class AddressResolver implements Addresses, LnurlWeb {
  readonly #options: AddressResolverOptions;
  readonly #underWay = new Set<AbortController>();

  constructor(options: AddressResolverOptions) {
    this.#options = options;
  }

  async resolve(code: string, wish: AddressRequest, ways = new Ways()): Promise<Resolved> {
    if (kindOf(code) === 'lnurl') return this.#askServer(readLnurl(code), wish);
    const isDnsOnly = code.startsWith('₿');
    const [name = '', domain = ''] = code.replace('₿', '').split('@');
    // LUD-16.
    const url = webUrlOf(`${domain}/.well-known/lnurlp/${name}`);
    const isOnlyWeb = isOnionHost(domain) || /[:[]/.test(domain) || isIP(domain) !== 0 || domain === 'localhost';
    if (isOnlyWeb && isDnsOnly) {
      const what = isOnionHost(domain) ? 'an onion service' : 'an address with a port or without a domain';
      throw new AddressError('address_unusable', `${what} has no BIP 353 record: leave out the ₿`);
    }
    // An invoice request cannot carry a name with `+`, and the DNS has none with an empty label.
    const isDnsName = !isOnlyWeb && /^[\w-]+(?:\.[\w-]+)*$/.test(name);
    // If this fails, no other way is tried. The resolver may have refused a forged record.
    const link = isDnsName ? await this.#recordOf({ name, domain }) : undefined;
    if (link === undefined && isDnsOnly) {
      const message = `${domain} has no BIP 353 record for ${name}. Without ₿ in front, its web server is asked too`;
      throw new AddressError('address_unknown', message);
    }

    const addWeb = (title: string, linkOfWay: () => Lnurl): void => {
      if (isDnsOnly) return ways.skip(title, 'with ₿ in front of an address, no web server is asked');
      const find: Way['find'] = async (lookUpSeconds) => this.#askServer(linkOfWay(), { ...wish, lookUpSeconds }, url);
      ways.add({ name: title, find });
    };
    for (const each of link === undefined ? [] : codesOfRecord(link, ways)) {
      const inRecord = `${wayName(each)} in the DNS record`;
      const found: Resolved = isInvoice(each)
        ? { invoice: each, isPublished: true }
        : { offer: each, bip353Name: { name, domain } };
      if (kindOf(each) === 'lnurl') addWeb(inRecord, () => readLnurl(each));
      else ways.add({ name: inRecord, find: async () => found });
    }
    const linkTo = (to: URL) => (): Lnurl => ({ url: to, kind: 'payLink', isSchemeOpen: false });
    if (allowsPlainHttp(url, this.#options.privateHosts))
      addWeb('LNURL-pay over HTTP', linkTo(new URL(`http://${domain}${url.pathname}`)));
    addWeb('LNURL-pay', linkTo(url));
    return ways.next();
  }

  async open(link: Lnurl): Promise<FirstResponse> {
    const { url, fields } = await this.#onWeb(link.url, (web) => callLink(link, {}, web));
    return {
      fields,
      callback: (text) => {
        const callback = callbackOf(text, url);
        return (query) => this.#onWeb(url, (web) => fieldsAt(callback, query, web));
      },
    };
  }

  async submit(link: Lnurl, query: Query): Promise<Fields> {
    return (await this.#onWeb(link.url, (web) => callLink(link, query, { ...web, staysOnHost: true }))).fields;
  }

  /** Ends the look-ups that are under way. */
  close(): void {
    for (const lookUp of this.#underWay) lookUp.abort();
  }

  #recordOf(name: Bip353Name): Promise<string | undefined> {
    const { trustAnchors, clock } = this.#options;
    return this.#lookUp(undefined, ({ ask }) =>
      paymentLinkOf(name, ask, new Validator(ask, trustAnchors.map(anchorData), clock.now())),
    );
  }

  /** Gets an invoice by LNURL-pay. `named` is the URL that the payer has named, which may have led to `url`. */
  async #askServer(link: Lnurl, wish: AddressRequest, named = link.url): Promise<Resolved> {
    // A request to another kind of link may already sign in or withdraw.
    requireLnurlKind(link.kind, 'payLink');
    return this.#onWeb(link.url, (web) => fetchInvoice(link, wish, web), named, wish.lookUpSeconds);
  }

  /** Runs web requests that begin at `url`, as one look-up. */
  #onWeb<Found>(url: URL, run: (web: WebOptions) => Promise<Found>, named = url, seconds?: number): Promise<Found> {
    const { resolver, privateHosts, authorities, httpsPort } = this.#options;
    return this.#lookUp(seconds, async (lookUp) => {
      const isFound =
        lookUp.dialer.needsTor(url.hostname) || privateHosts.includes(hostOf(url)) || isLoopbackHost(url.hostname);
      if (resolver === undefined && !isFound) return noResolver();
      // An unknown server or DNS record must not send the node on to one of the owner's private hosts.
      const allowed = privateHosts.includes(hostOf(named)) ? privateHosts : [];
      return run({ privateHosts: allowed, authorities, httpsPort, ...lookUp });
    });
  }

  /** Runs the DNS queries and web requests of one look-up, within the limits on time and on concurrent look-ups. */
  async #lookUp<Found>(seconds: number | undefined, run: (lookUp: LookUp) => Promise<Found>): Promise<Found> {
    if (this.#underWay.size >= MAX_LOOK_UPS) {
      throw new AddressError('address_unreachable', `${MAX_LOOK_UPS} addresses are being looked up already`);
    }
    const lookUp = new AbortController();
    this.#underWay.add(lookUp);
    const { clock, dialer = new Dialer() } = this.#options;
    const { signal } = lookUp;
    const limitMs = Math.min(LOOK_UP_MS + (dialer.hasTor ? TOR_EXTRA_MS : 0), (seconds ?? Infinity) * 1_000);
    const cancelTimer = clock.setTimer(limitMs, () => lookUp.abort());
    try {
      return await run({ ask: askOf(this.#options.resolver, dialer, signal), dialer, signal });
    } catch (cause) {
      if (!(cause instanceof WireError)) throw cause;
      throw new AddressError('address_bad_answer', `a DNS response is malformed: ${cause.message}`, { cause });
    } finally {
      cancelTimer();
      this.#underWay.delete(lookUp);
    }
  }
}

/** Returns the invoices, offers and LNURLs of a DNS record, and notes in `ways` what else it has. */
function codesOfRecord(link: string, ways: Ways): readonly string[] {
  const { codes = [], address } = waysIn(link) ?? {};
  const isUnderstood = !requiresMore(splitLink(link));
  if (isUnderstood && codes.length > 0) {
    if (address !== undefined) ways.skip(`the bitcoin address ${address} in the DNS record`, ON_CHAIN);
    return codes;
  }
  const lack =
    address === undefined ? 'it has no invoice, offer or LNURL' : `it has only the address ${address}, and ${ON_CHAIN}`;
  const cause = isUnderstood ? lack : 'it requires a parameter that this node does not support (req-…)';
  ways.add({ name: 'the DNS record', find: () => Promise.reject(new AddressError('address_unusable', cause)) });
  return [];
}

/**
 * Returns the `bitcoin:` link that a domain has signed for a name (BIP 353, "Resolution"), or undefined if the resolver
 * shows none. That there is none is not proven.
 */
async function paymentLinkOf(
  { name, domain }: Bip353Name,
  ask: Ask,
  validator: Validator,
): Promise<string | undefined> {
  const { data, steps } = await followAliases(ask, nameOf(`${name}.user._bitcoin-payment.${domain}`), TYPES.TXT);
  const [link, ...others] = new Set(data.map(textOf).filter((text) => /^bitcoin:/i.test(text)));
  if (link === undefined) return undefined;
  for (const step of steps) await validator.proven(step.answer, step.name, step.type);
  if (others.length === 0) return link;
  throw new AddressError('address_bad_answer', `${name}@${domain} has several records, which BIP 353 forbids`);
}

/** A TXT record holds its text in pieces of up to 255 bytes. */
function textOf(data: Uint8Array): string {
  const reader = new Reader(data);
  let text = '';
  while (reader.remaining > 0) text += String.fromCodePoint(...reader.bytes(reader.uint(1)));
  return text;
}
