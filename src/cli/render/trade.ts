/** Renders what was bought and sold by HTTP. Strangers choose hosts and paths, so long ones are cut. */
import { formatMsat } from '../../common/amounts.ts';
import { cut, table, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { withTotal } from './payments.ts';

const URL_WIDTH = 60;
/** The first digits of a payment hash. They are enough for `runnel payment`. */
const SHOWN_DIGITS = 16;

export function renderPurchases({ purchases, sums, total }: Output<'purchases'>): string {
  const none = 'No such purchases. A program makes one when it pays for a URL.';
  if (sums !== undefined) {
    const rows = sums.map((sum) => [
      cut(sum.host ?? sum.url ?? sum.day ?? '', URL_WIDTH),
      sum.purchases,
      formatMsat(sum.amountMsat),
      formatMsat(sum.feeMsat),
      sum.requests,
      formatMsat(sum.spentMsat),
      formatMsat(sum.leftMsat),
    ]);
    const titles = [titleOf(sums[0]), 'PURCHASES', 'AMOUNT', 'FEE', 'REQUESTS', 'SPENT', 'LEFT'];
    return withTotal(table(titles, rows, none), rows.length, total);
  }
  const rows = purchases.map((purchase) => [
    purchase.paymentHash.slice(0, SHOWN_DIGITS),
    purchase.status,
    formatMsat(purchase.amountMsat),
    formatMsat(purchase.feeMsat),
    purchase.requests,
    formatMsat(purchase.leftMsat),
    time(purchase.createdAt),
    cut(purchase.url, URL_WIDTH),
  ]);
  const titles = ['PAYMENT HASH', 'STATUS', 'AMOUNT', 'FEE', 'REQUESTS', 'LEFT', 'CREATED', 'URL'];
  return withTotal(table(titles, rows, none), rows.length, total);
}

export function renderSales({ sales, sums, total }: Output<'sales'>): string {
  const none = 'No such sales. A paywall reports what it sells.';
  if (sums !== undefined) {
    const isByRoute = sums[0]?.route !== undefined;
    const rows = sums.map(({ shop, route, day, requests, amountMsat }) => [
      cut(route ?? shop ?? day ?? '', URL_WIDTH),
      ...(isByRoute ? [shop] : []),
      requests,
      formatMsat(amountMsat),
    ]);
    const titles = [titleOf(sums[0]), ...(isByRoute ? ['SHOP'] : []), 'REQUESTS', 'AMOUNT'];
    return withTotal(table(titles, rows, none), rows.length, total);
  }
  const rows = sales.map((sale) => [
    time(sale.time),
    sale.shop,
    cut(sale.route, URL_WIDTH),
    sale.requests,
    formatMsat(sale.amountMsat),
  ]);
  return withTotal(table(['FROM', 'SHOP', 'ROUTE', 'REQUESTS', 'AMOUNT'], rows, none), rows.length, total);
}

type Sum = NonNullable<Output<'purchases'>['sums'] | Output<'sales'>['sums']>[number];
const titleOf = (sum: Sum | undefined): string =>
  ['route', 'url', 'host', 'day', 'shop'].find((key) => sum !== undefined && key in sum)?.toUpperCase() ?? '';
