import { minOf, type Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { receiptOf } from '../credentials.ts';
import { PayError } from '../errors.ts';
import { priceOfReceipt, type Price } from '../offer.ts';
import { costUntilNow, PaidStream } from '../paid-stream.ts';
import { afterRedirect, withBody, withPayment, type PaidResponse, type Payment } from '../payment.ts';
import { checkOffer, isAffordable } from '../quote.ts';
import { hidesRedirect, isOfOrigin } from '../redirects.ts';
import { plain, routeOf, type RepeatableRequest } from '../request.ts';
import { sendPaid } from '../sending.ts';
import type { Limits } from '../terms.ts';
import { until } from '../until.ts';
import type { Channel } from './channel.ts';
import { refusalOf } from './refusal.ts';
import { streamOfferOf } from './stream-offer.ts';
import { VoucherFlow } from './voucher-flow.ts';

/** A price or challenge may change under way, and another program may pay too. But no server is asked without end. */
const MOST_SENDS = 5;

/** A request that the channel does not pay for. */
export interface Unpaid {
  /** The server's 402, if it has answered. */
  readonly response: Response | undefined;
  readonly because: PayError;
}

/** What was sent with a payment, and what it reserved. */
interface Sent {
  readonly response: Response;
  readonly price: Price;
  /** The total that was signed for the request. */
  readonly totalMsat: Msat;
  readonly sentAtMs: number;
}

/** Sends one request to a server, and pays for it through a stream channel. */
export class ChannelFetch {
  readonly #channel: Channel;
  readonly #limits: Limits;
  /** Ends the wait of other requests for this one. Undefined until this one is about to pay. */
  #leave: (() => void) | undefined;

  constructor(channel: Channel, limits: Limits) {
    this.#channel = channel;
    this.#limits = limits;
  }

  /**
   * Resolves with the server's answer, or says why the channel does not pay for it: then nothing was spent. `first` is
   * the 402 that the request has got already. Rejects with `PayError`, or as the platform's `fetch` does.
   */
  async fetch(request: RepeatableRequest, first: Response | undefined): Promise<PaidResponse | Unpaid> {
    try {
      return await this.#fetch(request, first);
    } finally {
      this.#leave?.();
    }
  }

  async #fetch(request: RepeatableRequest, first: Response | undefined): Promise<PaidResponse | Unpaid> {
    const channel = this.#channel;
    let unpaid = first;
    let sent: Sent | undefined;
    for (let sends = 0; sends < MOST_SENDS; sends++) {
      if (unpaid === undefined) {
        const price = this.#knownPrice(request);
        if (price !== undefined) {
          this.#leave ??= await channel.enter();
          const because = channel.refusal ?? (await channel.hold(price.entryMsat, price.entryMsat));
          if (because !== undefined) return { response: undefined, because };
        }
        sent = price && (await this.#sendPaid(request, price));
        const response = sent?.response ?? (await this.#ask(request));
        if (response === undefined) continue;
        const isRedirected = hidesRedirect(request, response);
        if (isRedirected || response.status !== 402) {
          if (sent === undefined) return withPayment(response, undefined);
          return isRedirected ? this.#redirected(request, sent) : this.#served(request, sent);
        }
        if (sent !== undefined) channel.meter.settle(sent.price.entryMsat, 0n);
        unpaid = response;
      }
      const offer = streamOfferOf(unpaid);
      if (offer === undefined) {
        const message = `${request.url.host} accepts no payments through the stream channel`;
        const because = new PayError('channel_unusable', message, { hint: 'ask the owner of the server' });
        return { response: unpaid, because };
      }
      checkOffer(request, offer, this.#limits);
      channel.note(routeOf(request), offer.challenge, offer.price);
      if (sent !== undefined) channel.refused(await refusalOf(unpaid), sent.totalMsat, offer.price.entryMsat);
      if (channel.refusal !== undefined) return { response: unpaid, because: channel.refusal };
      void unpaid.body?.cancel();
      unpaid = undefined;
    }
    const message = `${channel.origin} repeatedly demands a higher total`;
    const hint = 'give each program its own stream channel, or try again';
    return { response: undefined, because: new PayError('channel_unusable', message, { hint }) };
  }

  /** Returns the price that the server last stated, unless the request may not cost that much. */
  #knownPrice(request: RepeatableRequest): Price | undefined {
    const price = this.#channel.prices.get(routeOf(request));
    return price !== undefined && isAffordable(price, this.#limits) ? price : undefined;
  }

  /** Sends a request without a payment. Returns undefined if the server tells no more prices and others know it now. */
  async #ask(request: RepeatableRequest): Promise<Response | undefined> {
    const { asking, prices } = this.#channel;
    const response = await this.#limits.fetch(...plain(request)).finally(asking.begin());
    if (response.status !== 429) return response;
    for (let others = asking.next(); others !== undefined && !prices.has(routeOf(request)); others = asking.next()) {
      await until(others, request.signal);
    }
    if (!prices.has(routeOf(request))) return response;
    void response.body?.cancel();
    return undefined;
  }

  async #sendPaid(request: RepeatableRequest, price: Price): Promise<Sent> {
    const { meter } = this.#channel;
    let totalMsat: Msat = 0n;
    const headers = async (): Promise<Record<string, string>> => {
      totalMsat = meter.totalMsat;
      return { authorization: this.#channel.authorization(), 'idempotency-key': request.key };
    };
    const paid = { paymentHash: undefined, amountMsat: price.entryMsat };
    const sentAtMs = Date.now();
    try {
      const response = await sendPaid(request, { hasKey: true, headers, paid }, this.#limits);
      return { response, price, totalMsat, sentAtMs };
    } catch (error) {
      // If the server has charged it, it says so at the next request.
      meter.lose(price.entryMsat, 0n);
      throw error;
    }
  }

  /** Counts a request whose redirect `fetch` has followed. The credential has gone along within the same origin only. */
  async #redirected(request: RepeatableRequest, { response, price, totalMsat, sentAtMs }: Sent): Promise<PaidResponse> {
    const channel = this.#channel;
    // Nobody has seen the receipt, so the request counts at its price until the next receipt says less.
    const spentMsat = price.per === 'request' ? price.entryMsat : costUntilNow({ price, receipt: undefined, sentAtMs });
    channel.meter.settle(price.entryMsat, spentMsat);
    channel.accepted();
    const before = this.#payment(spentMsat);
    const receipt = isOfOrigin(response, request.url) ? receiptOf(response) : undefined;
    if (receipt === undefined) return withPayment(response, before);
    // The last address has taken what was signed ahead.
    const last = { ...request, url: new URL(response.url), through: request.url };
    const tookMsat = minOf(BigInt(receipt.spentMsat ?? 0), this.#limits.perRequestMsat);
    const lastPrice = priceOfReceipt(receipt) ?? { per: 'request', rateMsat: tookMsat, entryMsat: tookMsat };
    const { entryMsat } = lastPrice;
    const isHeld = isAffordable(lastPrice, this.#limits) && (await channel.hold(entryMsat, entryMsat)) === undefined;
    if (!isHeld) return withPayment(response, before);
    return afterRedirect(await this.#served(last, { response, price: lastPrice, totalMsat, sentAtMs }), before);
  }

  /** Counts what a request has cost. Rejects with `PayError` `overcharged` if that is more than was signed for it. */
  async #served(request: RepeatableRequest, sent: Sent): Promise<PaidResponse> {
    const { response, totalMsat, sentAtMs } = sent;
    const channel = this.#channel;
    const limits = this.#limits;
    const { meter } = channel;
    const heldMsat = sent.price.entryMsat;
    const receipt = receiptOf(response);
    if (receipt === undefined) {
      // A server gives a receipt for all that it takes. If a proxy has lost it, the server says so at the next request.
      meter.lose(heldMsat, 0n);
      return withPayment(response, undefined);
    }
    channel.accepted();
    const told = priceOfReceipt(receipt);
    const price = told ?? sent.price;
    const isServed = response.status < 400;
    if (isServed && response.body !== null && price.per !== 'request') {
      // An older paywall takes all but HEAD for a purchase.
      const place = { url: request.url.href, ...(told && { request, isUnderWay: true }) };
      const takenMsat = meter.explain(costUntilNow({ price, receipt, sentAtMs }) - heldMsat);
      const flow = new VoucherFlow({ place, channel, per: price.per, heldMsat: heldMsat + takenMsat, limits });
      return new PaidStream(response, response.body, { request, price, flow, receipt, sentAtMs, limits }).answer();
    }
    const saidMsat = BigInt(receipt.spentMsat ?? heldMsat);
    if (price.per === 'request' && saidMsat > heldMsat) throw this.#overcharged(sent, saidMsat);
    const spentMsat = minOf(
      isServed && price.per === 'second' ? costUntilNow({ price, receipt, sentAtMs }) : saidMsat,
      heldMsat,
    );
    if (isServed) meter.settle(heldMsat, spentMsat);
    else meter.lose(heldMsat, spentMsat);
    const { leftMsat, authorizedMsat = totalMsat } = receipt;
    if (leftMsat !== undefined && price.per === 'request') meter.hear(BigInt(leftMsat), BigInt(authorizedMsat));
    const payment = this.#payment(spentMsat);
    const restMsat = heldMsat - spentMsat;
    if (
      !isServed ||
      response.body === null ||
      restMsat === 0n ||
      (await channel.hold(restMsat, heldMsat)) !== undefined
    ) {
      return withPayment(response, payment);
    }
    // The handler may charge the rest while the answer flows. It counts as spent until the next receipt says less.
    const body = readBody(response.body, () => meter.settle(restMsat, restMsat));
    return withPayment(withBody(response, body), payment);
  }

  #overcharged({ response, price: { entryMsat } }: Sent, tookMsat: Msat): PayError {
    const channel = this.#channel;
    channel.meter.settle(entryMsat, entryMsat);
    const [took, limit] = [formatMsat(tookMsat), formatMsat(entryMsat)];
    const message = `${channel.origin} said that the request costs ${limit}, but took ${took}`;
    const hint = '`error.response` has the response. The channel makes no more payments';
    const payment = { paymentHash: undefined, amountMsat: entryMsat };
    return channel.stop(new PayError('overcharged', message, { hint, payment, response }));
  }

  #payment(msat: Msat): Payment {
    const { meter, name } = this.#channel;
    return { msat, paidMsat: msat, leftMsat: meter.restMsat, paymentHash: '', channel: name };
  }
}

/** Returns the same body, and calls back once when it was read, has failed, or its reader has left. */
function readBody(body: ReadableStream<Uint8Array>, onEnd: () => void): ReadableStream<Uint8Array> {
  const reader = body.getReader();
  let hasEnded = false;
  // A reader may leave while a part is being read.
  const end = (): void => {
    if (!hasEnded) onEnd();
    hasEnded = true;
  };
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        try {
          const { done, value } = await reader.read();
          if (!done) return controller.enqueue(value);
          controller.close();
        } catch (error) {
          controller.error(error);
        }
        end();
      },
      cancel(reason) {
        end();
        return reader.cancel(reason);
      },
    },
    { highWaterMark: 0 },
  );
}
