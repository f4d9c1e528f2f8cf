/** Answers the buyer's browser: the page of an order, its status, and the script of the web component. */
import { RunnelError } from '../../../protocols/errors.ts';
import { archivedSaleOf } from '../../common/archived-sale.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import type { Output } from '../../features/all/contract.ts';
import { problemAnswer, type Answer } from '../paywall/admission/answer.ts';
import { ChallengeRate } from '../paywall/admission/challenge-rate.ts';
import { checkoutScript, invoiceFacts, pageAnswer, STATUS_LIMITS, viewAnswer } from './payment-page.ts';
import type { PaymentView } from './payment-view.ts';
import type { Router } from './public-routes.ts';

export interface OrderRoutesOptions {
  /** The routes lie below this path, which has no slash at its end. */
  readonly path: string;
  readonly name: string | undefined;
  /** Asks the node for an order. */
  readonly show: (orderId: string) => Promise<Output<'showorder'>>;
  readonly onProblem: (error: Error) => void;
}

/** The statuses say that the order is unknown, that the client asks too often, and that the node does not answer. */
type Found = PaymentView | 404 | 429 | 503;

export function orderRouter({ path: prefix, name, show, onProblem }: OrderRoutesOptions): Router {
  const rate = new ChallengeRate(systemClock, STATUS_LIMITS);

  async function find(orderId: string, address: string | undefined): Promise<Found> {
    if (!rate.admits(address, undefined)) return 429;
    try {
      return viewOf(await show(orderId), name);
    } catch (error) {
      const sale = archivedSaleOf(error);
      if (sale !== undefined)
        return { status: 'paid', shop: name, description: 'Archived order', amountMsat: sale.paidMsat?.toString() };
      if (error instanceof RunnelError && error.code === 'order_unknown') return 404;
      onProblem(error as Error);
      return 503;
    }
  }

  return ({ path, address }) => {
    if (!path.startsWith(`${prefix}/`)) return undefined;
    const rest = path.slice(prefix.length + 1);
    if (rest === 'element.js') return Promise.resolve().then(scriptAnswer);
    const [, orderId, status] = /^([\da-f]{32})(\/status)?\/?$/.exec(rest) ?? [];
    return orderId === undefined ? undefined : find(orderId, address).then(status ? statusAnswer : orderPage);
  };
}

function viewOf(order: Output<'showorder'>, shop: string | undefined): PaymentView {
  const { status, description, price, returnUrl, cancelUrl } = order;
  return {
    shop,
    description,
    price: price && { amount: price.amount, currency: price.currency },
    // The address may lead to the goods.
    ...(status === 'paid' ? { returnUrl } : { cancelUrl }),
    ...invoiceFacts(order, systemClock.now()),
  };
}

/** The node deletes an unpaid order some time after its expiry. */
const DELETED: PaymentView = { status: 'expired' };

function orderPage(found: Found): Answer {
  if (typeof found === 'object') return pageAnswer(200, { view: found });
  // A page without a view goes on asking, so it recovers by itself.
  return pageAnswer(found, found === 404 ? { view: DELETED } : {});
}

function statusAnswer(found: Found): Answer {
  if (typeof found === 'object') return forAnyPage(viewAnswer(found));
  if (found === 404) return forAnyPage({ ...viewAnswer(DELETED), status: 404 });
  const title = found === 429 ? 'Too many requests' : 'The status is not known now';
  return forAnyPage(problemAnswer(found, { title, detail: 'Ask again in a few seconds.' }, { 'retry-after': '3' }));
}

const scriptAnswer = (): Answer =>
  forAnyPage({
    status: 200,
    headers: { 'content-type': 'text/javascript; charset=utf-8', 'cache-control': 'max-age=600' },
    body: checkoutScript().text,
  });

/** The web component may stand in a page of another origin. The order's id is the only permission that it needs. */
const forAnyPage = (answer: Answer): Answer => ({
  ...answer,
  headers: { 'access-control-allow-origin': '*', ...answer.headers },
});
