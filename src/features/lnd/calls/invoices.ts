/** The calls that make, settle, cancel and decode invoices. */
import { Invoices } from 'lightning/generated/invoices_pb.js';
import { BlindedPathConfigSchema, Lightning, type Invoice } from 'lightning/generated/lightning_pb.js';
import type { z } from 'zod';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { PayablePath } from '../../../../protocols/onion/blinded-path.ts';
import { toSatFloor } from '../../../../protocols/units.ts';
import { featureBits } from '../../../../protocols/wire/features.ts';
import type { CoreContract, Output } from '../../../api/contract.ts';
import { MAX_HINTS } from '../../../api/contract/invoices.ts';
import { archivedSaleOf } from '../../../common/archived-sale.ts';
import { featuresOf } from '../feature-bits.ts';
import { allowOnly } from '../fields.ts';
import { hintTextsOf, lndHintsOf } from '../hints.ts';
import { unary, type Call, type Served } from '../method.ts';
import { failure, unsupported } from '../status.ts';
import { amountOf, defaultFinalDelta, hashIn, MAX_CLTV_DELTA } from '../values.ts';
import { invoiceReadCalls, UNKNOWN_INVOICE } from './invoices-reads.ts';

const TERMS = [
  'memo',
  'value',
  'valueMsat',
  'descriptionHash',
  'expiry',
  'cltvExpiry',
  'routeHints',
  'private',
] as const;

/** These describe an invoice that exists, so lnd does not read them. LNbits sends the hash along with its preimage. */
const RESULTS = [
  ...(['rHash', 'paymentRequest', 'paymentAddr', 'features', 'isKeysend', 'creationDate', 'addIndex'] as const),
  ...(['state', 'settled', 'settleDate', 'settleIndex', 'amtPaid', 'amtPaidSat', 'amtPaidMsat'] as const),
  ...(['htlcs', 'ampInvoiceState'] as const),
];

const DAY_SECONDS = 86_400;
const MIN_CLTV_DELTA = 24n;
const ALREADY_SETTLED = 'invoice already settled';

type Asked = Pick<Invoice, (typeof TERMS)[number]> & Partial<Pick<Invoice, 'isAmp' | 'isBlinded'>>;
type Terms = z.input<CoreContract['invoice']['input']> & z.input<CoreContract['holdinvoice']['input']>;

function termsOf(request: Asked, call: Call): Terms {
  const { memo, descriptionHash, expiry, cltvExpiry } = request;
  const amountMsat = amountOf(request.value, request.valueMsat);
  if (descriptionHash.length > 0 && descriptionHash.length !== 32)
    throw failure(`description hash is ${descriptionHash.length} bytes, must be 32`);
  if (cltvExpiry !== 0n && cltvExpiry < MIN_CLTV_DELTA)
    throw failure(`CLTV delta of ${cltvExpiry} must be greater than minimum of ${MIN_CLTV_DELTA}`);
  if (cltvExpiry > MAX_CLTV_DELTA) throw unsupported('cltv_expiry', `expected at most ${MAX_CLTV_DELTA} blocks`);
  const routeHints = hintsOf(request, call);
  return {
    description: memo,
    expirySeconds: expiry > 0n ? Number(expiry) : (request.isAmp === true ? 30 : 1) * DAY_SECONDS,
    ...(amountMsat > 0n && { amountMsat: String(amountMsat) }),
    ...(descriptionHash.length > 0 && { descriptionHash: hexOf(descriptionHash) }),
    finalCltvDelta: Number(cltvExpiry) || defaultFinalDelta(call.node),
    ...(routeHints && { routeHints }),
  };
}

/** Returns undefined to let the node choose. As in lnd, an invoice reveals private channels only if `private` is set. */
function hintsOf({ routeHints, private: isPrivate, isBlinded }: Asked, { node }: Call): string[] | undefined {
  const given = hintTextsOf(routeHints);
  if (isBlinded === true && (isPrivate || given.length > 0))
    throw failure("can't set both hop hints and add blinded payment paths");
  if (given.length === 0) return isPrivate || isBlinded === true ? undefined : [];
  const own = isPrivate ? hintTextsOf(lndHintsOf(node.payments.defaultRouteHints().map((hop) => [hop]))) : [];
  return [...given, ...own.filter((hint) => !given.includes(hint)).slice(0, Math.max(MAX_HINTS - given.length, 0))];
}

/** Returns lnd's text for an error of Runnel's API, if lnd has the same error. */
function textOf(error: unknown): string | undefined {
  if (!(error instanceof RunnelError)) return undefined;
  if (error.code === 'invoice_not_open' || archivedSaleOf(error) !== undefined) return ALREADY_SETTLED;
  if (error.code === 'payment_hash_taken') return 'invoice with payment hash already exists';
  if (error.code === 'invoice_unknown') return UNKNOWN_INVOICE;
  if (error.code !== 'invoice_not_accepted') return undefined;
  const { status } = error.details as { readonly status?: string };
  return status === 'canceled' || status === 'expired' ? 'invoice already canceled' : 'invoice still open';
}

function rethrow(error: unknown): never {
  const text = textOf(error);
  throw text === undefined ? error : failure(text);
}

function added({ paymentHash, invoice }: Output<'invoice'>, { node }: Call) {
  const rHash = bytesOf(paymentHash);
  const { addIndex = 0, paymentSecret = new Uint8Array(32) } = node.payments.invoiceHandles(rHash);
  return { rHash, paymentRequest: invoice, addIndex: BigInt(addIndex), paymentAddr: paymentSecret };
}

function blindedPathOf({ path: { firstNode, firstPathKey, hops }, payInfo }: PayablePath) {
  return {
    blindedPath: {
      // In a BOLT 11 invoice, the first node is always named by its id.
      introductionNode: firstNode instanceof Uint8Array ? firstNode : new Uint8Array(),
      blindingPoint: firstPathKey,
      blindedHops: hops.map((hop) => ({ blindedNode: hop.blindedNodeId, encryptedData: hop.encryptedData })),
    },
    baseFeeMsat: payInfo.feeBaseMsat,
    proportionalFeeRate: payInfo.feeProportionalMillionths,
    totalCltvDelta: payInfo.cltvExpiryDelta,
    htlcMinMsat: payInfo.htlcMinimumMsat,
    htlcMaxMsat: payInfo.htlcMaximumMsat,
    features: featureBits(payInfo.features),
  };
}

export const invoiceCalls: readonly Served[] = [
  ...invoiceReadCalls,
  unary(Lightning.method.addInvoice, 'POST /v1/invoices', 'invoices:write', {
    needs: ['invoice'],
    fields: [...TERMS, ...RESULTS, 'rPreimage', 'isAmp', 'isBlinded', 'blindedPathConfig'],
    async run(request, call) {
      const { rPreimage, isAmp, isBlinded } = request;
      // lncli sends an empty configuration with every blinded invoice.
      allowOnly(BlindedPathConfigSchema, request.blindedPathConfig, [], 'blinded_path_config');
      const preimage = rPreimage.length === 0 ? undefined : hashIn(rPreimage, 'preimage');
      const terms = termsOf(request, call);
      if (preimage) terms.preimage = hexOf(preimage);
      if (isAmp) terms.amp = true;
      if (isBlinded) terms.blind = true;
      return added(await call.ask('invoice', terms).catch(rethrow), call);
    },
  }),
  unary(Invoices.method.addHoldInvoice, 'POST /v2/invoices/hodl', 'invoices:write', {
    needs: ['invoice'],
    fields: [...TERMS, 'hash'],
    async run(request, call) {
      const terms = { paymentHash: hexOf(hashIn(request.hash)), ...termsOf(request, call) };
      return added(await call.ask('holdinvoice', terms).catch(rethrow), call);
    },
  }),
  unary(Invoices.method.settleInvoice, 'POST /v2/invoices/settle', 'invoices:write', {
    needs: ['invoice'],
    fields: ['preimage'],
    async run({ preimage }, call) {
      const input = { paymentHash: hexOf(sha256(hashIn(preimage, 'preimage'))), preimage: hexOf(preimage) };
      await call.ask('settleinvoice', input).catch((error) => textOf(error) === ALREADY_SETTLED || rethrow(error));
      return {};
    },
  }),
  unary(Invoices.method.cancelInvoice, 'POST /v2/invoices/cancel', 'invoices:write', {
    needs: ['invoice'],
    fields: ['paymentHash'],
    async run({ paymentHash }, call) {
      await call.ask('cancelinvoice', { paymentHash: hexOf(hashIn(paymentHash)) }).catch(rethrow);
      return {};
    },
  }),
  unary(Lightning.method.decodePayReq, 'GET /v1/payreq/{pay_req}', 'offchain:read', {
    needs: ['read', 'invoice', 'pay', 'refund'],
    fields: ['payReq'],
    async run({ payReq }, { node }) {
      const invoice = node.payments.decode(payReq);
      const { amountMsat = 0n } = invoice;
      if (invoice.currency !== node.payments.currency) {
        const network = { main: 'mainnet', test: 'testnet3' }[node.options.chainName] ?? node.options.chainName;
        throw failure(`invoice not for current active network '${network}'`);
      }
      return {
        destination: hexOf(invoice.payeeNodeId),
        paymentHash: hexOf(invoice.paymentHash),
        numSatoshis: toSatFloor(amountMsat),
        numMsat: amountMsat,
        timestamp: BigInt(invoice.timestamp),
        expiry: BigInt(invoice.expirySeconds),
        description: invoice.description ?? '',
        descriptionHash: hexOf(invoice.descriptionHash ?? new Uint8Array()),
        fallbackAddr: invoice.fallbackAddresses[0] ?? '',
        cltvExpiry: BigInt(invoice.minFinalCltvExpiryDelta),
        routeHints: lndHintsOf(invoice.routeHints),
        blindedPaths: invoice.blindedPaths?.map(blindedPathOf) ?? [],
        paymentAddr: invoice.paymentSecret ?? new Uint8Array(32),
        features: featuresOf(featureBits(invoice.features)),
      };
    },
  }),
];
