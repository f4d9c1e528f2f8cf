import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import {
  encodePayload,
  type BlindedFinalPayload,
  type FinalPayload,
  type ForwardPayload,
} from '../../../../protocols/onion/payload.ts';
import type { InvoiceRecord, PaymentRecord } from '../../../lightning/payments/records.ts';
import type { InvoiceQuery } from '../../../lightning/payments/storage/invoice-store.ts';
import { framed, type HopPayload } from '../../../lightning/routing/hop-payloads.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { isAllowed } from '../../rights.ts';
import type { Token } from '../../tokens/token.ts';
import { findCode } from '../refs/find-code.ts';
import { findHash } from '../refs/find-hash.ts';
import { findPayee } from '../refs/find-node.ts';
import { invoiceViewer } from './invoice-htlcs.ts';
import { invoiceTermsOf } from './invoice-terms.ts';
import { pageOf } from './list-query.ts';
import { keyFor, once } from './payment-keys.ts';
import { defined, newInvoiceView, paymentView } from './payment-views.ts';
import { readRecord } from './record-views.ts';
import { payerHintsOf } from './route-hints.ts';
import { withSteering } from './steering.ts';

type Methods = Pick<NodeApi, 'invoice' | 'invoices' | 'keysend' | 'payments' | 'payment' | 'onion' | 'label'>;
type PaymentView = Output<'payment'>;

/** A token that may pay or refund, and not read, sees only the payments that it made. */
const seesAll = (caller: Token | undefined): boolean => isAllowed(caller, ['read']);

const notOwn = (paymentHash: string): ApiError =>
  new ApiError('notFound', 'payment_unknown', `this token made no payment with the payment hash ${paymentHash}`);

/** The API's methods for invoices and payments. */
export function paymentsApi(node: ApiNode): Methods {
  const { payments } = node;
  const view = (payment: PaymentRecord): PaymentView => paymentView(payment, node);
  const find = (paymentHash: string, caller: Token | undefined): PaymentRecord => {
    const own = seesAll(caller) ? undefined : caller?.id;
    const payment = payments.getPayment(findHash(payments, 'payment', paymentHash, own));
    if (!seesAll(caller) && payment.tokenId !== caller?.id) throw notOwn(paymentHash);
    return payment;
  };
  return {
    invoice: async (input, caller) => {
      const terms = await invoiceTermsOf(node, input, caller);
      const isTemporary = input.temporary === true;
      return newInvoiceView(
        await node.slots.inbound.createInvoice(defined({ isTemporary, tokenId: caller?.id, ...terms })),
      );
    },
    invoices: async ({ paymentHash, setId, label, status, offer, ...query }, caller) => {
      const show = invoiceViewer(node, caller);
      const list = (filter: InvoiceQuery): Output<'invoices'> => {
        const asked = {
          ...pageOf(node, query, caller),
          ...(status && { status }),
          transfers: query.transfers ?? false,
          ...filter,
        };
        const { total, invoices, next } = payments.listInvoices(asked);
        return { total, invoices: invoices.map(show), ...(next !== undefined && { next }) };
      };
      const named = (invoice: InvoiceRecord | undefined): Output<'invoices'> => {
        if (invoice === undefined) return { total: 0, invoices: [] };
        if (invoice.amp?.kind !== 'invoice') return { total: 1, invoices: [show(invoice)] };
        const { total, invoices, ...end } = list({ status: 'paid', ampInvoice: invoice.paymentHash });
        const isFirstPage = query.cursor === undefined && (query.offset ?? 0) === 0;
        return { total: total + 1, invoices: isFirstPage ? [show(invoice), ...invoices] : invoices, ...end };
      };
      if (label !== undefined) return named(payments.invoiceLabelled(label));
      if (paymentHash !== undefined) return named(payments.getInvoice(findHash(payments, 'invoice', paymentHash)));
      if (setId !== undefined) return named(payments.getAmpReceipt(bytesOf(setId)));
      return list(offer === undefined ? {} : { offerId: findCode(node.offers.offers.store, 'offer', offer).id });
    },
    label: async ({ paymentHash: digits, label }) => {
      const found = findHash(payments, ['payment', 'invoice'], digits);
      await payments.setLabel(found, label === '' ? undefined : label);
      return { paymentHash: hexOf(found), ...(label !== '' && { label }) };
    },
    keysend: async ({ nodeId, records = [], routeHints, idempotencyKey, ...input }, caller) => {
      if (input.amp === true ? input.preimage !== undefined : (input.maxParts ?? 1) > 1)
        throw new ApiError('invalid', 'invalid_request', 'several parts need --amp, and --amp excludes --preimage');
      const payee = findPayee(node, nodeId);
      const key = keyFor(idempotencyKey, [payee, input.preimage, ...records], input.amountMsat, caller?.id);
      const terms = { nodeId: payee, customRecords: records.map(readRecord), ...payerHintsOf(routeHints) };
      const call = () => ({ ...defined({ key, ...withSteering(node, input) }), ...terms });
      return view(await once(node, key, () => payments.keysend(call(), caller?.id)));
    },
    payments: async ({ status, ...query }, caller) => {
      const own = seesAll(caller) ? undefined : caller?.id;
      // A stuck transfer locks funds like any payment, so it must not be hidden.
      const transfers = query.transfers ?? (status === 'inFlight' ? undefined : false);
      const asked = { ...pageOf(node, query, caller), ...defined({ status, transfers, tokenId: own }) };
      const { total, payments: list, next } = payments.listPayments(asked);
      return { total, payments: list.map(view), ...(next !== undefined && { next }) };
    },
    payment: async ({ paymentHash }, caller) => view(find(paymentHash, caller)),
    onion: async ({ paymentHash: digits, attempt }, caller) => {
      const { paymentHash, attempts } = find(digits, caller);
      if (attempt >= attempts.length) {
        const expected =
          attempts.length === 0
            ? 'the payment made no attempt'
            : `expected an attempt from 0 to ${attempts.length - 1}, got ${attempt}`;
        throw new ApiError('notFound', 'attempt_unknown', expected);
      }
      return { layers: payments.onionPayloads(paymentHash, attempt).map(layerView) };
    },
  };
}

/** Shows a layer of an onion without its secrets: a node that learned a keysend's preimage could take the payment. */
function layerView({ nodeId, payload }: HopPayload): Output<'onion'>['layers'][number] {
  const records: Partial<ForwardPayload & FinalPayload & BlindedFinalPayload> = payload;
  const { shortChannelId, paymentData, customRecords = [] } = records;
  const others: (readonly [string, Uint8Array | undefined])[] = [
    ['payment_secret', paymentData?.paymentSecret],
    ['encrypted_recipient_data', records.encryptedRecipientData],
    ['current_path_key', records.currentPathKey],
    ['payment_metadata', records.paymentMetadata],
    ['keysend_preimage', records.keysendPreimage],
    ['amp_root_share', records.amp?.rootShare],
    ['amp_set_id', records.amp?.setId],
    ...customRecords.map(({ type, value }) => [String(type), value] as const),
  ];
  return defined({
    nodeId,
    sizeBytes: framed(encodePayload(payload).length),
    amountMsat: records.amtToForwardMsat,
    cltvExpiry: records.outgoingCltvValue,
    shortChannelId: shortChannelId === undefined ? undefined : formatScid(shortChannelId),
    totalMsat: paymentData?.totalMsat ?? records.totalAmountMsat,
    otherRecords: others.flatMap(([name, value]) => (value === undefined ? [] : [{ name, sizeBytes: value.length }])),
  });
}
