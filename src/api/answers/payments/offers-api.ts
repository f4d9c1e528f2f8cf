import { readOffer } from '../../../../protocols/offer/offer.ts';
import { invoicedMsat } from '../../../common/currencies.ts';
import type { Code, CodeList, CodeStore } from '../../../lightning/offers/code-store.ts';
import { OffersError } from '../../../lightning/offers/errors.ts';
import type { Input, NodeApi } from '../../contract.ts';
import type { offersMethods } from '../../contract/offers.ts';
import type { ApiNode } from '../../core-parts.ts';
import { isAllowed } from '../../rights.ts';
import { obstacleNotes } from '../inbound-warning.ts';
import { findCode } from '../refs/find-code.ts';
import { priceIn } from './invoice-terms.ts';
import { fetchedView, offerView, payoutView } from './offer-views.ts';
import { defined, invoiceView } from './payment-views.ts';

/** The API's methods for offers and payouts. */
export function offersApi({ offers: hub, payments, rates, slots }: ApiNode): Pick<NodeApi, keyof typeof offersMethods> {
  return {
    offer: async ({ singleUse: isSingleUse, ...terms }, caller) => {
      const price = priceIn(terms);
      const made = await hub.offers.create({
        ...terms,
        price,
        isSingleUse,
        isBlinded: isBlinded(terms),
        tokenId: caller?.id,
      });
      const amountMsat =
        price === undefined ? terms.amountMsat : invoicedMsat(price, (await rates.get(price.currency)).rate);
      return { ...offerView(made), ...obstacleNotes(slots.inbound.obstacleTo(amountMsat), caller, 'offer') };
    },
    offers: async ({ offerId, ...query }) => {
      const { codes, ...page } = listed(hub.offers.store, 'offer', offerId, query);
      return defined({ ...page, offers: codes.map(offerView) });
    },
    disableoffer: async ({ offerId }, caller) =>
      offerView(await hub.offers.disable(findCode(hub.offers.store, 'offer', offerId, caller?.id))),
    fetchinvoice: async ({ offer, ...terms }, _caller, hangup) =>
      fetchedView(await hub.fetchInvoice(readOffer(offer), { ...terms, hangup })),
    payout: async ({ signed: isSigned, ...terms }, caller) => {
      const payout = await hub.payouts.create({ ...terms, isSigned, isBlinded: isBlinded(terms), tokenId: caller?.id });
      return payoutView(payout, caller);
    },
    payouts: async ({ payoutId, ...query }, caller) => {
      const tokenId = isAllowed(caller, ['read']) ? undefined : caller?.id;
      const { codes, ...page } = listed(hub.payouts.store, 'payout', payoutId, { ...query, tokenId });
      return defined({ ...page, payouts: codes.map((payout) => payoutView(payout, caller)) });
    },
    cancelpayout: async ({ payoutId }, caller) =>
      payoutView(await hub.payouts.cancel(findCode(hub.payouts.store, 'payout', payoutId, caller?.id)), caller),
    sendinvoice: async ({ request, timeoutSeconds }, caller, hangup) => {
      const { paymentHash, wasPaidBefore } = await hub.sendInvoice(request, { timeoutSeconds, hangup }, caller?.id);
      return { ...invoiceView(payments.getInvoice(paymentHash)), ...(wasPaidBefore && { alreadyPaid: true }) };
    },
  };
}

/** Returns undefined where the node is to choose. Throws `OffersError` if both ways are asked for. */
function isBlinded({ blinded, public: isPublic }: Pick<Input<'offer'>, 'blinded' | 'public'>): boolean | undefined {
  if (isPublic !== true) return blinded;
  if (blinded === true) throw new OffersError('offer_invalid', 'a code is either blinded or public: choose one');
  return false;
}

type Query<State> = Omit<Input<'offers'>, 'offerId' | 'status'> & {
  readonly status?: State | undefined;
  readonly tokenId?: number | undefined;
};

/** Returns a page of codes, or the one that `ref` names. */
function listed<Kind extends Code>(
  store: Pick<CodeStore<Kind>, 'search' | 'list'>,
  kind: 'offer' | 'payout',
  ref: string | undefined,
  { since, until, status, ...query }: Query<Kind['state']>,
): CodeList<Kind> {
  if (ref !== undefined) return { total: 1, codes: [findCode(store, kind, ref, query.tokenId)], next: undefined };
  return store.list(defined({ sinceMs: since, untilMs: until, state: status, ...query }));
}
