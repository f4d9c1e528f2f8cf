import { maxOf, type Msat } from '../../../protocols/units.ts';
import type { CreditFetch } from './credit-fetch.ts';
import type { CreditPayer } from './credit-payer.ts';
import { PayError } from './errors.ts';
import { offerOf } from './offer.ts';
import { afterRedirect, withPayment, type PaidResponse, type Payment } from './payment.ts';
import { checkOffer } from './quote.ts';
import { followed, hidesRedirect, MOST_REDIRECTS, redirectOf, showingRedirects } from './redirects.ts';
import { plain, repeatable, type RepeatableRequest } from './request.ts';
import { ChannelFetch } from './stream/channel-fetch.ts';
import type { Channel } from './stream/channel.ts';
import type { Channels } from './stream/channels.ts';
import { streamOfferOf } from './stream/stream-offer.ts';
import type { Limits } from './terms.ts';

export interface PaidFetchOptions {
  readonly limits: Limits;
  readonly channels: Channels;
  /** Undefined for a payer without a node. */
  readonly payer: CreditPayer | undefined;
}

/** Sends requests, and pays for those that cost something: through a stream channel if there is one, or by credit. */
export class PaidFetch {
  readonly #options: PaidFetchOptions;
  readonly #credit: CreditFetch | undefined;

  constructor(options: PaidFetchOptions) {
    this.#options = options;
    this.#credit = options.payer?.within(options.limits);
  }

  async fetch(input: string | URL | Request, init?: RequestInit): Promise<PaidResponse> {
    const request = await repeatable(input, init, this.#options.limits.maxBodyBytes);
    return this.#follow(showingRedirects(request), undefined, request.init.redirect, 0);
  }

  /** Gets the answer of one address, and of those to which it redirects. Together they cost what one request may. */
  async #follow(
    request: RepeatableRequest,
    first: Response | undefined,
    mode: RequestInit['redirect'],
    redirects: number,
  ): Promise<PaidResponse> {
    const response = await this.#fetch(request, first);
    const { status, payment, body } = response;
    if (status < 300) return response;
    // `fetch` has followed a redirect to an address that wants to be paid.
    const isAsked = response !== first && hidesRedirect(request, response) && asksForPayment(response);
    const next = isAsked ? followed(request, response, payment) : redirectOf(request, response, mode);
    if (next === undefined) return response;
    if (!isAsked) await body?.cancel().catch(() => undefined);
    if (redirects === MOST_REDIRECTS) throw new TypeError(`the request was redirected more than ${redirects} times`);
    try {
      const rest = this.#after(payment);
      return afterRedirect(await rest.#follow(next, isAsked ? response : undefined, mode, redirects + 1), payment);
    } catch (error) {
      throw error instanceof PayError && payment !== undefined
        ? error.after({ ...payment, msat: costOf(payment) })
        : error;
    }
  }

  /** Returns what pays for the rest of a request that has cost something already. */
  #after(payment: Payment | undefined): PaidFetch {
    if (payment === undefined) return this;
    const { limits } = this.#options;
    const perRequestMsat = maxOf(limits.perRequestMsat - costOf(payment), 0n);
    return new PaidFetch({ ...this.#options, limits: { ...limits, perRequestMsat } });
  }

  /** `first` is the 402 that the request has got already. */
  #fetch(request: RepeatableRequest, first: Response | undefined): Promise<PaidResponse> {
    const { channels } = this.#options;
    const channel = request.headers.has('authorization') ? undefined : channels.usable(request.url.origin);
    return channel === undefined ? this.#withoutChannel(request, first) : this.#byChannel(channel, request, first);
  }

  async #byChannel(channel: Channel, request: RepeatableRequest, first: Response | undefined): Promise<PaidResponse> {
    const answer = await new ChannelFetch(channel, this.#options.limits).fetch(request, first);
    if (!('because' in answer)) return answer;
    if (this.#credit === undefined) {
      void answer.response?.body?.cancel();
      throw answer.because;
    }
    return this.#byCredit(this.#credit, request, answer.response, channel);
  }

  /** Pays by credit, unless the server takes stream channels and there is another one than that which was tried. */
  #byCredit(credit: CreditFetch, request: RepeatableRequest, first?: Response, tried?: Channel): Promise<PaidResponse> {
    return credit.fetch(request, first, async (response) => {
      const offer = streamOfferOf(response);
      if (offer === undefined) return undefined;
      // No channel is opened for what must not be paid.
      checkOffer(request, offer, this.#options.limits);
      const channel = await this.#options.channels.find(request.url, offer);
      return channel === undefined || channel === tried ? undefined : this.#byChannel(channel, request, response);
    });
  }

  async #withoutChannel(request: RepeatableRequest, first: Response | undefined): Promise<PaidResponse> {
    const { limits, channels } = this.#options;
    if (this.#credit !== undefined) return this.#byCredit(this.#credit, request, first);
    const response = first ?? (await limits.fetch(...plain(request)));
    if (response.status !== 402 || (response !== first && hidesRedirect(request, response))) {
      return withPayment(response, undefined);
    }
    const [{ refusal, origin } = { refusal: undefined, origin: 'another server' }] = channels.all;
    if (refusal !== undefined && origin === request.url.origin) throw refusal;
    const message = `${request.url.host} wants to be paid, but the stream channel pays only ${origin}`;
    throw new PayError('host_not_allowed', message, { hint: 'give the payer a node too, which pays other servers' });
  }
}

/** A server that keeps no credit has taken the whole payment, whatever it says of the request. */
const costOf = ({ msat, paidMsat, leftMsat }: Payment): Msat => (leftMsat === undefined ? maxOf(msat, paidMsat) : msat);

const asksForPayment = (response: Response): boolean =>
  response.status === 402 && (streamOfferOf(response) ?? offerOf(response)) !== undefined;
