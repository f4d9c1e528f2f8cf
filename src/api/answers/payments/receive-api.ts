import { bytesOf } from '../../../../protocols/hex.ts';
import { maxOf, minOf, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { OffersError } from '../../../lightning/offers/errors.ts';
import type { OwnOffer } from '../../../lightning/offers/offers.ts';
import { isBolt12 } from '../../../lightning/payments/in-turn-payments.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { invalidRequest } from '../../errors.ts';
import { isAllowed } from '../../rights.ts';
import { renewedView } from '../inbound-warning.ts';
import { findHash } from '../refs/find-hash.ts';
import { invoiceViewer } from './invoice-htlcs.ts';
import { invoiceTermsOf } from './invoice-terms.ts';
import { defined, invoiceView, newInvoiceView } from './payment-views.ts';

const RECORD_TTL_SECONDS = 3_600;

/** The API's methods for links and DNS records. They build on the other methods, and so have their checks and warnings. */
export function receiveApi(
  { offers: { offers } }: ApiNode,
  api: () => Pick<NodeApi, 'invoice' | 'newaddress'>,
): Pick<NodeApi, 'receive' | 'dnsrecord'> {
  /** The offer asks for the invoice's amount, not for its price, so that every way of the link costs the same. */
  async function offerFor(invoice: Output<'invoice'>): Promise<Pick<Output<'receive'>, 'offer' | 'offerProblem'>> {
    const { amountMsat, description, label, createdAt, expiresAt } = invoice;
    const expirySeconds = expiresAt && expiresAt - createdAt;
    try {
      // BOLT 12, "Requirements For Offers": an amount needs a description.
      const terms = { amountMsat, description: description?.toWellFormed() || 'Payment', label, expirySeconds };
      return { offer: (await offers.create({ isSingleUse: true, ...terms })).text };
    } catch (error) {
      // A node without channels can still be paid on chain.
      if (error instanceof OffersError && error.code === 'cannot_hide') return { offerProblem: error.message };
      throw error;
    }
  }

  /** An offer of a restricted token does not count: that token could refund to anybody what the address receives. */
  const offerLabelled = (label: string): OwnOffer | undefined =>
    offers.store.where("state = 'active' AND label = ? AND token_id IS NULL ORDER BY rowid LIMIT 1", label)[0];

  return {
    receive: async ({ withoutOffer, ...terms }) => {
      const invoice = await api().invoice(terms);
      const offered = withoutOffer === true ? {} : await offerFor(invoice);
      const { address, reused: _, ...notes } = await api().newaddress({});
      const ways = { address, ...offered, ...invoice };
      return { uri: uriOf(ways), ...ways, ...notes };
    },
    dnsrecord: async ({ address: given, public: isPublic }) => {
      const address = given.replace('₿', '');
      const label = `₿${address}`;
      const found =
        offerLabelled(label) ??
        (await offers.create({ description: address, label, ...(isPublic && { isBlinded: false }) }));
      // Two calls at once may each make an offer. Both then answer with the first.
      const offer = offerLabelled(label) ?? found;
      // BIP 353, "Records". The link has no on-chain address, which every payer would use again ("Address Reuse").
      const name = `${address.replace('@', '.user._bitcoin-payment.')}.`;
      const text = `bitcoin:?lno=${offer.text}`;
      // RFC 1035, 3.3: a string has at most 255 bytes.
      const strings = text.replace(/.{1,255}/g, ' "$&"');
      return { record: `${name} ${RECORD_TTL_SECONDS} IN TXT${strings}`, name, text, offerId: offer.id };
    },
  };
}

/** Writes the link of BIP 321. Its keys are in lower case, since wallets of BIP 21 know no others. */
function uriOf({ address, amountMsat, description, invoice, offer }: Omit<Output<'receive'>, 'uri'>): string {
  const amount = amountMsat === undefined ? undefined : inBitcoin(amountMsat);
  const parameters = Object.entries({ amount, message: description, lightning: invoice, lno: offer }).flatMap(
    ([key, value]) => (value ? `${key}=${escaped(value)}` : []),
  );
  return `bitcoin:${address}?${parameters.join('&')}`;
}

/** People put a link between apostrophes in a shell, so it must hold none. */
const escaped = (text: string): string => encodeURIComponent(text.toWellFormed()).replaceAll("'", '%27');

/** The chain knows no fractions of a satoshi, so the amount is rounded up. */
function inBitcoin(amountMsat: Msat): string {
  const digits = toSatCeil(amountMsat).toString().padStart(9, '0');
  return `${digits.slice(0, -8)}.${digits.slice(-8)}`.replace(/\.?0+$/, '');
}

/** Keeps two digits, so that payers who are told the limit do not see each payment that the node gets. */
export function roundedDown(amountMsat: Msat): Msat {
  const unit = 10n ** BigInt(Math.max(0, amountMsat.toString().length - 2));
  return amountMsat - (amountMsat % unit);
}

/** The API's methods that say what the node can receive, and keep an invoice payable. */
export const receivableApi = (node: ApiNode): Pick<NodeApi, 'receivable' | 'renewinvoice'> => ({
  receivable: async (_, caller) => {
    const { channels, purchase } = await node.slots.inbound.receivable();
    const ranges = [channels, purchase].filter((range) => typeof range === 'object');
    const details = isAllowed(caller, ['read']) && {
      ...(channels && { channels }),
      ...(typeof purchase === 'string' ? { purchaseProblem: purchase } : { purchase }),
    };
    if (ranges.length === 0) return { ...details };
    const minMsat = ranges.map((range) => range.minMsat).reduce(minOf);
    const last = ranges.reduce((a, b) => (b.maxMsat > a.maxMsat ? b : a));
    return { minMsat, maxMsat: maxOf(last.minMsat, roundedDown(last.maxMsat)), ...details };
  },
  renewinvoice: async ({ paymentHash }, caller) => {
    const invoice = node.payments.getInvoice(findHash(node.payments, 'invoice', paymentHash));
    if (invoice.invoice === undefined || isBolt12(invoice.invoice))
      throw invalidRequest([{ field: 'paymentHash', message: 'expected the payment hash of a BOLT 11 invoice' }]);
    return renewedView(node, invoice, caller);
  },
});

/** The API's methods for invoices whose owner decides how they end. */
export const holdInvoicesApi = (node: ApiNode): Pick<NodeApi, 'holdinvoice' | 'settleinvoice' | 'cancelinvoice'> => ({
  holdinvoice: async ({ paymentHash, ...input }, caller) => {
    const hold = {
      ...(paymentHash !== undefined && { paymentHash: bytesOf(paymentHash) }),
      ...(input.holdBlocks !== undefined && { blocks: input.holdBlocks }),
    };
    const terms = await invoiceTermsOf(node, input, caller);
    return newInvoiceView(await node.payments.createInvoice(defined({ hold, tokenId: caller?.id, ...terms })));
  },
  settleinvoice: async ({ paymentHash, preimage }, caller) => {
    const settled = await node.payments.settleInvoice(
      findHash(node.payments, 'invoice', paymentHash),
      preimage === undefined ? undefined : bytesOf(preimage),
      caller?.id,
    );
    return invoiceViewer(node, caller)(settled);
  },
  cancelinvoice: async ({ paymentHash }) =>
    invoiceView(await node.payments.cancelInvoice(findHash(node.payments, 'invoice', paymentHash))),
});
