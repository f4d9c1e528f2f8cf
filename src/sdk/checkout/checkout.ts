/** Be paid by people: `import { checkout, lightningAddress } from 'runnel/checkout'`. */

import { setTimeout as sleep } from 'node:timers/promises';
import { RunnelError } from '../../../protocols/errors.ts';
import { CHECKOUT_PATH } from '../../api/contract/orders.ts';
import { publicUrl } from '../../common/input/own-address.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import { ApiError, type Input, type Output } from '../client/client.ts';
import { ChallengeRate, type ChallengeLimits } from '../paywall/admission/challenge-rate.ts';
import { Seller } from '../paywall/admission/seller.ts';
import { PaywallError } from '../paywall/errors.ts';
import { clientAddressOf } from '../paywall/http/client-address.ts';
import { Proxies } from '../paywall/http/paid-request.ts';
import { checkOptions, type PaywallOptions } from '../paywall/options.ts';
import { orderRouter } from './order-routes.ts';
import { publicRoutes, type PublicRoutes } from './public-routes.ts';
import { withdrawRouter } from './withdraw-router.ts';

export type { WebhookPayload } from '../client/feed-types.ts';
export { PaywallError } from '../paywall/errors.ts';
export { lightningAddress, type LightningAddressOptions } from './lightning-address.ts';
export type { PublicRoutes } from './public-routes.ts';

/** `order` waits these times before it asks a node again that did not answer. */
const RETRY_MS = [100, 200, 400, 800, 1_600];
/** It begins no further try after this time, since a buyer is waiting. */
const PATIENCE_MS = 10_000;

export interface CheckoutOptions extends Pick<
  PaywallOptions,
  'node' | 'token' | 'fingerprint' | 'behindProxy' | 'onProblem'
> {
  /** The shop's name, which the page shows. */
  readonly name?: string;
  /** The path below which the pages lie. The default is `/checkout`. */
  readonly path?: string;
  /** Where wallets reach the app, such as `https://shop.example`. Without it, the node's public port serves refunds. */
  readonly url?: string;
  /** How many orders buyers may cause. The default is 60 for each buyer and 3,000 in all. */
  readonly ordersPerMinute?: Partial<ChallengeLimits>;
}

/** The `url` is the path of the order's page in the app. */
export type Order = Output<'order'> & { readonly url: string };

/** `paymentHash` is that of the paid order. `amountMsat` includes the fee, and defaults to all that is left. */
export type RefundTerms = { readonly paymentHash: string } & Pick<
  Input<'createwithdrawlink'>,
  'amountMsat' | 'description' | 'expirySeconds' | 'maxFeeMsat' | 'label'
>;

/** The buyer's request in node:http, Express or Fastify, Hono's context, or the buyer's IP address. */
export type Buyer =
  | string
  | { readonly req: { readonly raw: Request } }
  | {
      readonly socket: { readonly remoteAddress?: string | undefined };
      readonly headers: Readonly<Record<string, string | string[] | undefined>>;
    };

export interface Checkout extends PublicRoutes {
  /** Makes an order. Rejects with `TooManyOrdersError`, or with the node's `ApiError`. */
  order(terms: Input<'order'>, buyer?: Buyer): Promise<Order>;
  /** Makes a withdraw link with which the buyer's wallet claims a refund. Rejects with the node's `ApiError`. */
  refundLink(terms: RefundTerms): Promise<Output<'createwithdrawlink'>>;
}

export class TooManyOrdersError extends RunnelError {
  /** Express and Fastify answer with this status. */
  readonly status = 429;

  constructor() {
    super('too_many_orders', 'too many orders were made: try again in a minute');
  }
}

/** Makes a checkout. The node keeps the orders, so any process of an app serves any buyer. Throws `PaywallError`. */
export function checkout({
  name,
  url,
  path = CHECKOUT_PATH,
  ordersPerMinute = {},
  ...options
}: CheckoutOptions): Checkout {
  if (!/^(\/[\w.~-]+)+\/?$/.test(path))
    throw new PaywallError('paywall_option', `path: expected a path such as /checkout; got ${path}`);
  const prefix = path.replace(/\/$/, '');
  const origin = publicUrl.optional().safeParse(url);
  if (!origin.success) throw new PaywallError('paywall_option', `url: ${origin.error.issues[0]?.message}`);
  const refundPath = `${prefix}/refund`;
  const servedAt = origin.data === undefined ? undefined : { url: origin.data, path: refundPath };
  const onProblem =
    options.onProblem ??
    (({ message, code }: PaywallError) => process.emitWarning(message, { type: 'CheckoutWarning', code }));
  const checked = checkOptions({ ...options, onProblem, challengesPerMinute: ordersPerMinute });
  const [seller, proxies] = [new Seller(checked), new Proxies(checked.proxies)];
  const rate = new ChallengeRate(systemClock, checked.challengesPerMinute);
  const orders = orderRouter({
    path: prefix,
    name,
    show: async (orderId) =>
      seller.noteUnpayable(await seller.call((client, signal) => client.showorder({ orderId }, signal))),
    onProblem: (error) => seller.report('could not look up an order', error),
  });
  const refunds = withdrawRouter(checked.client, refundPath, (error) => seller.report('could not pay a refund', error));
  function addressOf(buyer: Buyer | undefined): string | undefined {
    if (typeof buyer !== 'object') return buyer;
    if ('socket' in buyer)
      return proxies.addressOf(buyer.socket.remoteAddress, buyer.headers['x-forwarded-for']?.toString());
    if ('req' in buyer)
      return proxies.addressOf(
        clientAddressOf(buyer.req.raw, buyer),
        buyer.req.raw.headers.get('x-forwarded-for') ?? undefined,
      );
    const expected = "the request of node:http, Express or Fastify, Hono's context, or an IP address";
    throw new PaywallError('paywall_option', `the buyer of an order: expected ${expected}`);
  }
  return {
    ...publicRoutes((request) => orders(request) ?? (servedAt && refunds(request)), proxies),
    refundLink: ({ paymentHash: refundOf, ...terms }) =>
      seller.call((client, signal) => client.createwithdrawlink({ ...terms, refundOf, servedAt }, signal)),
    async order(terms, buyer) {
      if (!rate.admits(addressOf(buyer), undefined)) throw new TooManyOrdersError();
      const order = await patiently(() => seller.call((client, signal) => client.order(terms, signal)));
      return { ...(await seller.noteUnpayable(order)), url: `${prefix}/${order.orderId}` };
    },
  };
}

/** Repeating is safe: an order whose answer was lost is found by its label, or no buyer ever sees it. */
async function patiently<Result>(call: () => Promise<Result>): Promise<Result> {
  const endMs = systemClock.now() + PATIENCE_MS;
  for (const delayMs of RETRY_MS) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof ApiError && error.kind === 'unavailable') || systemClock.now() > endMs) throw error;
      await sleep(delayMs);
    }
  }
  return call();
}
