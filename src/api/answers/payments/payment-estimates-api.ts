import { hexOf } from '../../../../protocols/hex.ts';
import { writeBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { readOffer } from '../../../../protocols/offer/offer.ts';
import { sumOf } from '../../../../protocols/units.ts';
import { kindOf } from '../../../common/input/payment-code.ts';
import { PaymentError, stillInFlight } from '../../../lightning/payments/errors.ts';
import { defaultMaxFeeMsat } from '../../../lightning/payments/fee-limit.ts';
import { paymentHashOf } from '../../../lightning/payments/payable.ts';
import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { aliasOf } from '../channels/shown-channel.ts';
import { invoiceToPay } from './pay-api.ts';
import { defined, routeView } from './payment-views.ts';

/** The API's method that plans a payment as `pay` does, and stops before the first HTLC. */
export function paymentEstimatesApi(node: ApiNode): Pick<NodeApi, 'estimatepayment'> {
  return {
    async estimatepayment({ invoice: code, maxFeeMsat, ...terms }, _, hangup) {
      const { desk } = node.payments;
      // Without rates, `pay` refuses an offer in another currency, since nobody would see its amount. This caller does.
      const invoice =
        kindOf(code) === 'offer' && node.rates.settings.sources.length === 0
          ? writeBolt12Invoice(await node.offers.fetchInvoice(readOffer(code), { hangup, ...terms }))
          : (await invoiceToPay(node, code, { hangup, ...terms })).invoice;
      const paymentHash = paymentHashOf(invoice);
      const { amountMsat, payee, description, search } = await desk.command(() => {
        // This comes before the expiry, which would invite the payer to ask for another invoice and pay again.
        const state = desk.payments.stateOf(paymentHash);
        if (state === 'succeeded') throw paidBefore(invoice !== code);
        if (state !== undefined && state !== 'failed') throw stillInFlight(hexOf(paymentHash));
        return desk.plan(defined({ invoice, amountMsat: terms.amountMsat, maxFeeMsat }));
      });
      const result = node.router.findParts(search.request, search.maxParts);
      if (!result.found) throw new ApiError('refused', 'no_route', `no route: ${result.cause}`);
      return {
        invoice,
        paymentHash: hexOf(paymentHash),
        destination: payee,
        amountMsat,
        feeMsat: sumOf(result.parts.map(({ route }) => routeView(route).feeMsat)),
        maxFeeMsat: maxFeeMsat ?? defaultMaxFeeMsat(amountMsat),
        ...defined({ description, destinationAlias: aliasOf(node, payee) }),
        ...(search.request.blindedPaths !== undefined && { blinded: true }),
      };
    },
  };
}

const paidBefore = (isFetched: boolean): Error =>
  isFetched
    ? new PaymentError('payment_hash_used', 'the payee has sent an invoice that this node has paid before')
    : new ApiError('conflict', 'already_paid', 'this node has paid this invoice already');
