import { hexOf, bytesOf } from '../../../../protocols/hex.ts';
import { placeOf } from '../../../lightning/payments/http-records/place.ts';
import type { PurchaseRecord } from '../../../lightning/payments/http-records/purchases.ts';
import { sumOf } from '../../../lightning/payments/http-records/sales.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { isAllowed } from '../../rights.ts';
import type { Token } from '../../tokens/token.ts';
import { purchaseEvent } from '../events/payment-events.ts';
import { defined } from '../payments/payment-views.ts';

type PurchaseView = Output<'updatepurchase'>;

/** The API's methods for what was bought by HTTP. */
export function purchasesApi(node: ApiNode): Pick<NodeApi, 'purchases' | 'updatepurchase' | 'allowance'> {
  const { purchases } = node.payments;
  const { clock, events } = node.options;
  const view = (purchase: PurchaseRecord, caller: Token | undefined): PurchaseView => {
    const isOwn = caller === undefined || purchase.tokenId === caller.id;
    const credential = isOwn ? purchases.credentialOf(purchase.paymentHash) : undefined;
    return {
      ...purchaseView(purchase),
      ...(credential && { challenge: credential.challenge }),
      ...(credential?.preimage && { preimage: hexOf(credential.preimage) }),
    };
  };
  return {
    purchases: async ({ by, host, unspent, since, until, limit, offset, cursor }, caller) => {
      const query = defined({
        tokenId: isAllowed(caller, ['read']) ? undefined : caller?.id,
        host: host?.toLowerCase(),
        isUnspent: unspent,
        sinceMs: since,
        untilMs: until,
        limit,
        offset,
        cursor,
      });
      if (by !== undefined) {
        const { total, rows, next } = purchases.sums(by, query);
        return { total, purchases: [], sums: [...rows], ...(next !== undefined && { next }) };
      }
      const { total, purchases: list, next } = purchases.list(query);
      return { total, purchases: list.map((each) => view(each, caller)), ...(next !== undefined && { next }) };
    },
    updatepurchase: async ({ paymentHash, closed, ...usage }, caller) => {
      const hash = bytesOf(paymentHash);
      const isOwn = (purchase: PurchaseRecord): boolean => caller === undefined || purchase.tokenId === caller.id;
      const before = purchases.get(hash);
      const archived = before === undefined ? node.payments.archived.errorFor(['payment'], paymentHash) : undefined;
      if (archived !== undefined) throw archived;
      if (before === undefined || !isOwn(before)) {
        const message = `this token made no purchase with the payment hash ${paymentHash}`;
        throw new ApiError('notFound', 'purchase_unknown', message, {
          hint: '`pay` makes one if its input has `purchase`',
        });
      }
      purchases.update(hash, usage, closed);
      const purchase = purchases.get(hash) ?? before;
      events.publish(purchaseEvent(purchase, clock.now()));
      return view(purchase, caller);
    },
    allowance: async ({ url, leastMsat = 0n, perDayMsat, perHostDayMsat, ...rest }, caller) => {
      const wanted = { ...rest, tokenId: caller?.id, host: placeOf(url).host };
      const amountMsat = node.payments.allow(wanted, leastMsat, defined({ perDayMsat, perHostDayMsat }));
      const standing =
        rest.channel === undefined ? undefined : purchases.allowances.standingOf(caller?.id, rest.channel);
      return { amountMsat, ...(standing && { standing }) };
    },
  };
}

export function purchaseView(purchase: PurchaseRecord): PurchaseView {
  const { paymentHash, tokenId, isClosed, createdAtMs, finishedAtMs, ...rest } = purchase;
  return {
    ...rest,
    paymentHash: hexOf(paymentHash),
    ...(tokenId !== undefined && { tokenId }),
    closed: isClosed,
    createdAt: Math.floor(createdAtMs / 1_000),
    ...(finishedAtMs !== undefined && { finishedAt: Math.floor(finishedAtMs / 1_000) }),
  };
}

const MINUTE_MS = 60_000;

/** The API's methods for what was sold by HTTP. */
export function salesApi({ sales, options }: ApiNode): Pick<NodeApi, 'sales' | 'reportsales'> {
  const { clock, events } = options;
  return {
    sales: async ({ by, since, until, ...rest }) => {
      const query = defined({ ...rest, sinceMs: since, untilMs: until });
      if (by !== undefined) {
        const { total, rows, next } = sales.sums(by, query);
        return { total, sales: [], sums: [...rows], ...(next !== undefined && { next }) };
      }
      const { total, sales: list, next } = sales.list(query);
      return {
        total,
        sales: list.map(({ timeMs, ...sale }) => ({ ...sale, time: timeMs / 1_000 })),
        ...(next !== undefined && { next }),
      };
    },
    reportsales: async ({ shop, source = '', sequence, rows: reported }) => {
      const rows = reported.map(({ route, minute, requests, msat: amountMsat }) => ({
        route,
        timeMs: minute * MINUTE_MS,
        requests,
        amountMsat,
      }));
      const counted = sales.add({ shop, source, sequence, rows });
      if (counted && rows.length > 0) events.publish({ type: 'sale', timeMs: clock.now(), shop, ...sumOf(rows) });
      return { counted };
    },
  };
}
