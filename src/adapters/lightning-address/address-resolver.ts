import { isOnionHost } from '../../../protocols/gossip/onion-address.ts';
import type { Bip353Name } from '../../../protocols/offer/fields.ts';
import { WireError } from '../../../protocols/wire/errors.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { codeIn, kindOf } from '../../common/input/payment-code.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import {
  noResolver,
  type Addresses,
  type Resolved,
  type AddressRequest,
} from '../../lightning/payments/addresses/addresses.ts';
import { AddressError } from '../../lightning/payments/addresses/errors.ts';
import { Dialer, TOR_EXTRA_MS } from '../tcp/dialer.ts';
import { followAliases } from './dns/aliases.ts';
import { TYPES, type Ask } from './dns/message.ts';
import { nameOf } from './dns/names.ts';
import { askResolver, type Resolvers } from './dns/resolver-client.ts';
import { anchorData } from './dns/trust-anchors.ts';
import { Validator } from './dns/validator.ts';
import { fetchInvoice, lnurlOf } from './lnurl-pay.ts';
import { webUrlOf, type WebOptions } from './web-client.ts';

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

function notPastTor(): Promise<never> {
  const message =
    "with tor.mode strict the system's resolvers are not asked: addresses.resolver must name a public one";
  return Promise.reject(new AddressError('address_no_resolver', message));
}

/** Looks up addresses in the DNS (BIP 353) and on the web (LNURL-pay). It keeps nothing between two look-ups. */
export class AddressResolver implements Addresses {
  readonly #options: AddressResolverOptions;
  readonly #underWay = new Set<AbortController>();

  constructor(options: AddressResolverOptions) {
    this.#options = options;
  }

  async resolve(code: string, wish: AddressRequest): Promise<Resolved> {
    if (this.#underWay.size >= MAX_LOOK_UPS) {
      throw new AddressError('address_unreachable', `${MAX_LOOK_UPS} addresses are being looked up already`);
    }
    const lookUp = new AbortController();
    this.#underWay.add(lookUp);
    const { clock, dialer } = this.#options;
    const cancelTimer = clock.setTimer(LOOK_UP_MS + (dialer?.hasTor === true ? TOR_EXTRA_MS : 0), () => lookUp.abort());
    try {
      return await this.#resolve(code, wish, lookUp.signal);
    } catch (cause) {
      if (!(cause instanceof WireError)) throw cause;
      throw new AddressError('address_bad_answer', `a DNS response is malformed: ${cause.message}`, { cause });
    } finally {
      cancelTimer();
      this.#underWay.delete(lookUp);
    }
  }

  /** Ends the look-ups that are under way. */
  close(): void {
    for (const lookUp of this.#underWay) lookUp.abort();
  }

  async #resolve(code: string, wish: AddressRequest, signal: AbortSignal): Promise<Resolved> {
    const { resolver, trustAnchors, clock, dialer = new Dialer(), ...web } = this.#options;
    // The system's resolvers would be asked past Tor.
    const isBarred = typeof resolver === 'function' && dialer.isStrict;
    const ask = resolver === undefined ? noResolver : isBarred ? notPastTor : askResolver(resolver, dialer, signal);
    const byLnurl = async (url: URL): Promise<Resolved> => {
      if (resolver === undefined && !dialer.needsTor(url.hostname)) return noResolver();
      // A stranger's server must not send the node on to one of the owner's private hosts.
      const privateHosts = web.privateHosts.includes(url.hostname) ? web.privateHosts : [];
      return fetchInvoice(url, wish, { ...web, privateHosts, dialer, ask, signal });
    };
    if (kindOf(code) === 'lnurl') return byLnurl(lnurlOf(code));

    const [name = '', domain = ''] = code.replace('₿', '').split('@');
    // LUD-16.
    const url = webUrlOf(`${domain}/.well-known/lnurlp/${name}`);
    if (isOnionHost(domain)) {
      if (!code.startsWith('₿')) return byLnurl(url);
      throw new AddressError('address_unusable', 'an onion service has no BIP 353 record: leave out the ₿');
    }
    const validator = new Validator(ask, trustAnchors.map(anchorData), clock.now());
    // An invoice request cannot carry a name with `+`, and the DNS has none with an empty label.
    const isDnsName = /^[\w-]+(?:\.[\w-]+)*$/.test(name);
    const link = isDnsName ? await paymentLinkOf({ name, domain }, ask, validator) : undefined;
    if (link === undefined) {
      if (!code.startsWith('₿')) return byLnurl(url);
      const message = `${domain} has no BIP 353 record for ${name}. Without ₿ in front, its web server is asked too`;
      throw new AddressError('address_unknown', message);
    }
    const offer = codeIn(link, ['offer']);
    if (kindOf(offer) === 'offer') return { offer, bip353Name: { name, domain } };
    throw new AddressError('address_unusable', `the record of ${code} has no offer that this node can use`);
  }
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
