import { RunnelError } from '../../../../protocols/errors.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { witnessAddress } from '../../../../protocols/invoice/fallback.ts';
import type { Currency } from '../../../../protocols/invoice/prefix.ts';
import type { INVOICE_FIELDS, ValuesOf } from '../../../../protocols/offer/fields.ts';
import { expectedAmountMsat, isRefund, readInvoiceRequest } from '../../../../protocols/offer/invoice-request.ts';
import { invoiceExpiresAtMs, readBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { offerId, readOffer } from '../../../../protocols/offer/offer.ts';
import { readPayerProof } from '../../../../protocols/offer/payer-proof.ts';
import { isPast, MAINNET, toMs } from '../../../../protocols/offer/rules.ts';
import type { BlindedPath, BlindedPayInfo } from '../../../../protocols/onion/blinded-path.ts';
import { networkOf } from '../../../bitcoin/chain/chain-hashes.ts';
import { loginRequestOf, readLnurl, lnurlAdvice } from '../../../common/input/lnurl.ts';
import { isLnurl, kindOf } from '../../../common/input/payment-code.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { PaymentService } from '../../../lightning/payments/payment-service.ts';
import type { NodeApi } from '../../contract.ts';
import type { Decoded, DecodedBolt12, DecodedInvoice, DecodedLnurl } from '../../contract/decode.ts';
import { invalidRequest } from '../../errors.ts';
import { defined } from './payment-views.ts';

type Fields = ValuesOf<typeof INVOICE_FIELDS>;

/** The name that bitcoind has for the network of each BOLT 11 prefix. */
const NETWORKS: Readonly<Record<Currency, string>> = { bc: 'main', tb: 'test', tbs: 'signet', bcrt: 'regtest' };

/** The parts of a node that the method uses. */
export interface DecodeApiParts {
  readonly options: { readonly clock: Pick<Clock, 'now'> };
  readonly payments: Pick<PaymentService, 'decode'>;
}

/** The API's method that reads codes. */
export function decodeApi(node: DecodeApiParts): Pick<NodeApi, 'decode'> {
  const read = (text: string): Decoded | DecodedLnurl => {
    if (kindOf(text) === 'bolt11') return bolt11View(node.payments.decode(text));
    return isLnurl(text) ? lnurlView(text) : decodeBolt12(text, node.options.clock.now());
  };
  // The contract says why the method's type is that of BOLT 11.
  return { decode: async ({ invoice }) => read(invoice) as DecodedInvoice };
}

/** The link's path and query are left out, since they are its secret. */
function lnurlView(text: string): DecodedLnurl {
  try {
    const link = readLnurl(text);
    const action = link.kind === 'loginLink' ? loginRequestOf(link).action : undefined;
    return { kind: link.kind ?? 'lnurl', host: link.url.host, ...defined({ action }), advice: lnurlAdvice(link.kind) };
  } catch (error) {
    throw error instanceof RunnelError ? invalidRequest([{ field: 'invoice', message: error.message }]) : error;
  }
}

function decodeBolt12(text: string, nowMs: number): DecodedBolt12 {
  const expiry = (atMs: number) => ({ expiresAt: atMs / 1_000, expired: isPast(atMs, nowMs) });
  const offerExpiry = ({ offerAbsoluteExpiry: at }: Fields) => (at === undefined ? {} : expiry(toMs(at)));
  switch (kindOf(text)) {
    case 'offer': {
      const offer = readOffer(text);
      return { ...bolt12View('offer', offer, offer.offerChains ?? [MAINNET]), ...offerExpiry(offer) };
    }
    case 'request': {
      const request = readInvoiceRequest(text);
      const view = bolt12View(isRefund(request) ? 'refund' : 'invoiceRequest', request);
      return { ...view, ...defined({ amountMsat: expectedAmountMsat(request) }), ...offerExpiry(request) };
    }
    case 'bolt12Invoice': {
      const invoice = readBolt12Invoice(text);
      return { ...bolt12View('bolt12Invoice', invoice), ...expiry(invoiceExpiresAtMs(invoice)) };
    }
    default:
      return proofView(text);
  }
}

function bolt11View({ isExpired, ...invoice }: ReturnType<PaymentService['decode']>): DecodedInvoice {
  return {
    kind: 'bolt11',
    network: NETWORKS[invoice.currency],
    payee: hexOf(invoice.payeeNodeId),
    paymentHash: hexOf(invoice.paymentHash),
    ...(invoice.paymentSecret && { paymentSecret: hexOf(invoice.paymentSecret) }),
    ...(invoice.amountMsat !== undefined && { amountMsat: invoice.amountMsat }),
    ...(invoice.description !== undefined && { description: invoice.description }),
    ...(invoice.descriptionHash && { descriptionHash: hexOf(invoice.descriptionHash) }),
    createdAt: invoice.timestamp,
    expirySeconds: invoice.expirySeconds,
    expired: isExpired,
    minFinalCltvExpiryDelta: invoice.minFinalCltvExpiryDelta,
    features: hexOf(invoice.features),
    ...(invoice.paymentMetadata && { paymentMetadata: hexOf(invoice.paymentMetadata) }),
    fallbackAddresses: [...invoice.fallbackAddresses],
    routeHints: invoice.routeHints.map((hint) =>
      hint.map(({ nodeId, shortChannelId, feeBaseMsat, ...hop }) => ({
        ...hop,
        nodeId: hexOf(nodeId),
        shortChannelId: formatScid(shortChannelId),
        feeBaseMsat: BigInt(feeBaseMsat),
      })),
    ),
    ...defined({ blindedPaths: invoice.blindedPaths?.map(({ path, payInfo }) => pathView(path, payInfo)) }),
  };
}

/** A proof may hide any part of the offer. So it gives no offer's id, and no amount but the invoice's own. */
function proofView(text: string): DecodedBolt12 {
  const proof = readPayerProof(text);
  const chains = proof.invreqChain === undefined ? [] : [proof.invreqChain];
  const { offerId: _, amountMsat: __, ...view } = bolt12View('payerProof', proof, chains);
  return {
    ...view,
    ...defined({ amountMsat: proof.invoiceAmountMsat }),
    proof: {
      preimage: hexOf(proof.proofPreimage),
      ...defined({ note: proof.proofNote }),
      hiddenFields: proof.proofOmittedTlvs?.length ?? 0,
    },
  };
}

function bolt12View(
  kind: DecodedBolt12['kind'],
  fields: Fields,
  chains: readonly Uint8Array[] = [fields.invreqChain ?? MAINNET],
): DecodedBolt12 {
  const { offerCurrency: currency, offerAmount: amount, invreqBip353Name: address, invoiceCreatedAt } = fields;
  const networks = chains.map((chain) => networkOf(chain) ?? hexOf(chain));
  const paths = fields.invoicePaths ?? fields.invreqPaths ?? fields.offerPaths ?? [];
  const payInfos = fields.invoicePaths && fields.invoiceBlindedPay;
  return {
    kind,
    networks,
    ...defined({
      offerId: isRefund(fields) ? undefined : hexOf(offerId(fields)),
      payee: hexIfAny(fields.invoiceNodeId ?? fields.offerIssuerId),
      issuer: fields.offerIssuer,
      description: fields.offerDescription,
      amountMsat: fields.invoiceAmountMsat ?? (currency === undefined ? amount : undefined),
      price: currency === undefined || amount === undefined ? undefined : { currency, amount },
      quantityMax: fields.offerQuantityMax,
      quantity: fields.invreqQuantity,
      payerId: hexIfAny(fields.invreqPayerId),
      payerNote: fields.invreqPayerNote,
      address: address && `${address.name}@${address.domain}`,
      paymentHash: hexIfAny(fields.invoicePaymentHash),
      createdAt: invoiceCreatedAt === undefined ? undefined : toMs(invoiceCreatedAt) / 1_000,
      features: hexIfAny(fields.invoiceFeatures ?? fields.invreqFeatures ?? fields.offerFeatures),
    }),
    expired: false,
    fallbackAddresses: fallbackAddresses(fields, networks[0]),
    blindedPaths: paths.map((path, index) => pathView(path, payInfos?.[index])),
    unknownFields: (fields.unknownRecords ?? []).map(({ type, value }) => ({ type, hex: hexOf(value) })),
  };
}

const hexIfAny = (bytes: Uint8Array | undefined): string | undefined => bytes && hexOf(bytes);

function fallbackAddresses({ invoiceFallbacks = [] }: Fields, network: string | undefined): string[] {
  const named = network === 'testnet4' ? 'test' : network;
  const currency = (Object.keys(NETWORKS) as Currency[]).find((each) => NETWORKS[each] === named);
  if (currency === undefined) return [];
  return invoiceFallbacks.flatMap(({ version, address }) => witnessAddress(version, address, currency) ?? []);
}

function pathView({ firstNode, hops }: BlindedPath, payInfo?: BlindedPayInfo): DecodedBolt12['blindedPaths'][number] {
  const first =
    firstNode instanceof Uint8Array
      ? { firstNode: hexOf(firstNode) }
      : { firstChannel: { ...firstNode, shortChannelId: formatScid(firstNode.shortChannelId) } };
  if (payInfo === undefined) return { ...first, hops: hops.length };
  const { features: _, ...terms } = payInfo;
  return { ...first, hops: hops.length, terms };
}
