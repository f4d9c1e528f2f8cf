/** Renders what invoices, offers and payer proofs say. */
import { requiresFeature } from '../../../protocols/wire/features.ts';
import type { Decoded, DecodedBolt12, DecodedInvoice, DecodedLnurl } from '../../api/contract/decode.ts';
import { formatMsat } from '../../common/amounts.ts';
import { formatPrice, priceOfMinorUnits } from '../../common/currencies.ts';
import { LOGIN_ACTIONS } from '../../common/input/lnurl.ts';
import { list, paragraph, time } from '../../common/text.ts';
import { anyOr } from './payments.ts';

export function renderCode(decoded: Decoded | DecodedLnurl): string {
  if ('routeHints' in decoded) return renderBolt11(decoded);
  return 'host' in decoded ? renderLnurl(decoded) : renderBolt12(decoded);
}

const renderLnurl = ({ advice, host, action }: DecodedLnurl): string =>
  list({ kind: advice, server: host, action: action && LOGIN_ACTIONS[action] });

const hopText = (hop: DecodedInvoice['routeHints'][number][number]): string =>
  `${hop.nodeId} over ${hop.shortChannelId} (${formatMsat(hop.feeBaseMsat)} + ${hop.feeProportionalMillionths} ppm, ` +
  `CLTV delta ${hop.cltvExpiryDelta})`;

function renderBolt11(decoded: DecodedInvoice): string {
  const hints = decoded.routeHints.map((hops) => hops.map(hopText).join(', then '));
  return list({
    payee: decoded.blindedPaths === undefined ? decoded.payee : 'hidden behind blinded paths',
    amount: anyOr(decoded.amountMsat),
    description: decoded.description,
    'description hash': decoded.descriptionHash,
    'payment hash': decoded.paymentHash,
    network: decoded.network,
    created: time(decoded.createdAt),
    expires: `${time(decoded.createdAt + decoded.expirySeconds)}${decoded.expired ? ' (expired)' : ''}`,
    'final CLTV delta': decoded.minFinalCltvExpiryDelta,
    'payment secret': decoded.paymentSecret,
    features: decoded.features,
    AMP: requiresFeature(Buffer.from(decoded.features, 'hex'), 'amp') ? 'required: pay it with --amp' : undefined,
    'fallback addresses': decoded.fallbackAddresses.join(' '),
    ...Object.fromEntries(hints.map((hint, index) => [`route hint ${index + 1}`, hint])),
    'blinded paths': decoded.blindedPaths?.map(renderPath),
  });
}

const KINDS: Readonly<Record<DecodedBolt12['kind'], string>> = {
  offer: 'offer: `runnel pay` pays it',
  invoiceRequest: 'invoice request for an offer',
  refund: 'refund: `runnel sendinvoice` claims it',
  bolt12Invoice: 'BOLT 12 invoice',
  payerProof: 'payer proof, valid',
};

const PROVEN =
  'The payee signed this invoice and released its preimage, and the invoice’s payer signed this proof. Anyone can ' +
  'make a key: compare the payee with the one that you expect.';

function renderBolt12(decoded: DecodedBolt12): string {
  const { amountMsat, price, quantityMax, proof } = decoded;
  const withoutAmount = proof === undefined ? (price === undefined ? 'any' : undefined) : 'hidden';
  const fields = list({
    kind: KINDS[decoded.kind],
    payee: decoded.payee,
    issuer: decoded.issuer,
    amount: amountMsat === undefined ? withoutAmount : formatMsat(amountMsat),
    price: price && renderPrice(price),
    'items at a time': quantityMax === 0n ? 'any number' : quantityMax && `up to ${quantityMax}`,
    quantity: decoded.quantity,
    description: decoded.description,
    payer: decoded.payerId,
    "payer's note": decoded.payerNote,
    address: decoded.address,
    'payment hash': decoded.paymentHash,
    preimage: proof?.preimage,
    "proof's note": proof?.note,
    'hidden fields': proof?.hiddenFields,
    network: decoded.networks.join(', ') || 'main, or hidden',
    created: time(decoded.createdAt),
    expires: time(decoded.expiresAt)?.concat(decoded.expired ? ' (expired)' : ''),
    'offer id': decoded.offerId,
    features: decoded.features,
    'fallback addresses': decoded.fallbackAddresses.join(' '),
    'blinded paths': decoded.blindedPaths.map(renderPath),
    'unknown fields': decoded.unknownFields.map(({ type, hex }) => `${type}: ${hex}`),
  });
  return proof === undefined ? fields : `${fields}\n\n${paragraph(PROVEN)}`;
}

function renderPrice({ currency, amount }: NonNullable<DecodedBolt12['price']>): string {
  const price = priceOfMinorUnits(amount, currency);
  return price === undefined ? `${amount} in the smallest unit of ${currency}` : formatPrice(price);
}

function renderPath({ firstNode, firstChannel, hops, terms }: DecodedBolt12['blindedPaths'][number]): string {
  const start = firstNode ?? `end ${firstChannel?.direction} of channel ${firstChannel?.shortChannelId}`;
  const way = `from ${start}, ${hops} ${hops === 1 ? 'node' : 'nodes'}`;
  if (terms === undefined) return way;
  const fee = `${formatMsat(terms.feeBaseMsat)} + ${terms.feeProportionalMillionths} ppm`;
  return `${way}, fee ${fee}, ${terms.cltvExpiryDelta} blocks`;
}
