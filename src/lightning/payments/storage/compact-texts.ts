/**
 * Compact encodings for the long text columns of payments. The encodings omit data that is already stored in other
 * columns. Each decoder also accepts the format written by earlier versions, and throws `JsonError` for corrupt input.
 */
import type { Route, RouteHop } from '../../../../machines/payment/route.ts';
import { bytesToWords } from '../../../../protocols/invoice/words.ts';
import { decodeJson, encodeJson, JsonError } from '../../../../protocols/json.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { RawRecord } from '../../../../protocols/wire/tlv.ts';
import { InvalidValue } from '../../../common/storage/damaged-rows.ts';
import type { BlindedTail } from '../../routing/blinded/blinded-tail.ts';
import type { Finding } from '../../routing/liquidity/findings.ts';
import type { PaymentSearch } from './payment-store.ts';

const BECH32 = new TextEncoder().encode('qpzry9x8gf2tvdw0s3jn54khce6mua7l');
const spelled = (bytes: Uint8Array): string =>
  String.fromCharCode(...bytesToWords(bytes).map((word) => BECH32[word] ?? 0));

/** The invoice fields that are also stored in columns of their own. */
export interface InvoiceSecrets {
  readonly paymentHash: Uint8Array;
  readonly paymentSecret?: Uint8Array | undefined;
}

/**
 * The fields that most of our invoices have: the default expiry with the default final CLTV delta, and the features.
 * Without them, a page of the database holds three paid invoices with short descriptions, and not two.
 */
const [USUAL_TIMES, USUAL_FEATURES] = ['xqrrsscqpc', '9qyysgq'];

/**
 * Shortens an invoice string for storage, by replacing the payment hash with `*`, the payment secret with `#`, and the
 * usual fields with `@` and `!`. None of these characters can occur in an invoice.
 */
export function invoiceText(invoice: string | undefined, secrets: InvoiceSecrets): string | undefined {
  const text = invoice
    ?.replace(spelled(secrets.paymentHash), '*')
    .replace(USUAL_TIMES, '@')
    .replace(USUAL_FEATURES, '!');
  return secrets.paymentSecret === undefined ? text : text?.replace(spelled(secrets.paymentSecret), '#');
}

export const readInvoice = (text: string | null, { paymentHash, paymentSecret }: InvoiceSecrets): string | undefined =>
  text
    ?.replace('@', USUAL_TIMES)
    .replace('!', USUAL_FEATURES)
    .replace(/[*#]/g, (mark) => spelled(mark === '*' ? paymentHash : (paymentSecret ?? new Uint8Array())));

/**
 * Encodes a route as text. The route's totals come first, then one entry per hop, with semicolons as separators. For
 * the final hop, we store only the channel and the expiry. The SQL expression `PART_MSAT` depends on this
 * format, since it parses the first total.
 */
export function routeText({ hops, blindedPath: path, ...route }: Route, payee: NodeId): string {
  const totals = `${route.totalAmountMsat} ${route.totalFeeMsat} ${route.amountMsat} ${route.cltvExpiry} ${route.totalCltvDelta}`;
  function hopText({ shortChannelId, outgoingCltvExpiry, amountToForwardMsat, feeMsat, nodeId }: RouteHop): string {
    const isPayee = nodeId === payee && amountToForwardMsat === route.amountMsat && feeMsat === 0n;
    return `;${shortChannelId} ${outgoingCltvExpiry}${isPayee ? '' : ` ${amountToForwardMsat} ${feeMsat} ${nodeId}`}`;
  }
  return `${totals}${path === undefined ? '' : ` ${path.index} ${path.hiddenHops}`}${hops.map(hopText).join('')}`;
}

const ROUTE = /^\d+(?: \d+){4}(?: \d+ \d+)?(?:;\d+ \d+(?: \d+ \d+ [0-9a-f]{66})?)*$/;

export function readRoute(text: string, payee: NodeId): Route {
  if (text.startsWith('{')) return decodeJson(text) as Route;
  if (!ROUTE.test(text)) throw new JsonError('json_malformed', 'expected a route');
  const [totals = [], ...hops] = text.split(';').map((part) => part.split(' '));
  const [total = '', fee = '', amount = '', expiry, delta, index, hiddenHops] = totals;
  return {
    hops: hops.map(([id = '', outgoingExpiry, forwarded = amount, hopFee = '0', nodeId = payee]) => ({
      nodeId,
      shortChannelId: BigInt(id),
      amountToForwardMsat: BigInt(forwarded),
      outgoingCltvExpiry: Number(outgoingExpiry),
      feeMsat: BigInt(hopFee),
    })),
    amountMsat: BigInt(amount),
    totalAmountMsat: BigInt(total),
    totalFeeMsat: BigInt(fee),
    cltvExpiry: Number(expiry),
    totalCltvDelta: Number(delta),
    ...(index !== undefined && { blindedPath: { index: Number(index), hiddenHops: Number(hiddenHops) } }),
  };
}

/** An SQL expression for the amount of a part's HTLC. */
export const PART_MSAT = `CAST(IIF(route LIKE '{%' AND json_valid(route), route ->> '$.totalAmountMsat."$n"', route) AS INTEGER)`;

/** An SQL condition for a part that has paid. Unlike SQLite's JSON functions, it does not throw for a damaged text. */
export const PAID_PART = `outcome = '{"kind":"succeeded"}'`;

/**
 * Encodes what the router learned from a part. To save space, the id of each node on the route is replaced by
 * `@<hop index>`.
 */
export function findingsText(findings: readonly Finding[] | undefined, { hops }: Route): string | undefined {
  if (findings === undefined || findings.length === 0) return undefined;
  return hops.reduce((text, { nodeId }, hop) => text.replaceAll(`"${nodeId}"`, `"@${hop}"`), encodeJson(findings));
}

export function readFindings(text: string, { hops }: Route): Finding[] {
  const findings = decodeJson(text.replace(/"@(\d+)"/g, (_, hop) => `"${hops[Number(hop)]?.nodeId}"`)) as Finding[];
  for (const { shortChannelId = 0n, amountMsat = 0n, nodeId, fromNodeId, toNodeId } of findings) {
    const hasNumbers = [shortChannelId, amountMsat].every((value) => typeof value === 'bigint' && value >= 0n);
    if (!hasNumbers || ![nodeId, fromNodeId, toNodeId].every((id) => id === undefined || /^[0-9a-f]{66}$/.test(id)))
      throw new InvalidValue('a finding of one of its parts is invalid');
  }
  return findings;
}

/**
 * The part of a `PaymentSearch` that we keep once the payment has completed. Of the final hop's secrets and
 * metadata, we keep only the sizes, because the API does not need the values.
 */
interface EndedSearch {
  readonly secret?: number | undefined;
  readonly metadata?: number | undefined;
  readonly preimage?: number | undefined;
  /** Earlier versions kept only the size of each value. */
  readonly records?: readonly (readonly [type: bigint, value: Uint8Array | number])[] | undefined;
  readonly circular?: boolean | undefined;
  readonly paysCallersInvoice?: boolean | undefined;
  readonly guided?: PaymentSearch['guided'] | undefined;
  /** The hash of each part of an AMP payment, by part number. */
  readonly amp?: Readonly<Record<number, Uint8Array>> | undefined;
  /** Only the blinded paths that were tried are kept. */
  readonly paths?: readonly BlindedTail[] | undefined;
}

const mapValues = <From, To>(items: Readonly<Record<number, From>>, map: (item: From) => To): Record<number, To> =>
  Object.fromEntries(Object.entries(items).map(([number, item]) => [number, map(item)]));

export function endedSearchText(
  { details, request, paysCallersInvoice, guided, amp, areRecordsErased }: PaymentSearch,
  routes: readonly Route[],
): string {
  return encodeJson({
    secret: details.paymentSecret?.length,
    metadata: details.paymentMetadata?.length,
    preimage: details.keysendPreimage?.length,
    records: details.customRecords?.map(({ type, value }) => [type, areRecordsErased ? value.length : value] as const),
    circular: request.circular,
    paysCallersInvoice,
    guided,
    amp: amp && mapValues(amp.children, ({ paymentHash }) => paymentHash),
    paths: request.blindedPaths?.filter(({ index }) => routes.some(({ blindedPath }) => blindedPath?.index === index)),
  } satisfies EndedSearch);
}

function readRecord([type, value]: NonNullable<EndedSearch['records']>[number]): RawRecord {
  if (typeof type !== 'bigint' || !(typeof value === 'number' || value instanceof Uint8Array))
    throw new InvalidValue('one of its custom records is invalid');
  return { type, value: typeof value === 'number' ? new Uint8Array(value) : value };
}

/**
 * Decodes a stored `PaymentSearch`. Once a payment has completed, we stop storing its limits and the values of the
 * final hop's secrets. This function fills those missing fields with zeros.
 */
export function readSearch(text: string, payee: NodeId, amountMsat: Msat): PaymentSearch {
  const kept = decodeJson(text) as EndedSearch | Omit<PaymentSearch, 'maxParts'>;
  // Earlier versions stored no `maxParts`, since they sent one part at a time.
  if ('request' in kept) return { maxParts: 1, ...kept };
  const { secret, metadata, preimage, records, circular, paths, paysCallersInvoice, guided, amp } = kept;
  const erased = new Uint8Array(32);
  const limits = { blockHeight: 0, finalCltvDelta: 0, maxFeeMsat: 0n, maxTotalCltvDelta: 0 };
  return {
    maxParts: 1,
    ...(paysCallersInvoice && { paysCallersInvoice }),
    ...(guided && { guided }),
    ...(typeof records?.[0]?.[1] === 'number' && { areRecordsErased: true }),
    ...(amp && {
      amp: { root: erased, children: mapValues(amp, (paymentHash) => ({ paymentHash, rootShare: erased })) },
    }),
    details: {
      ...(secret !== undefined && { paymentSecret: new Uint8Array(secret) }),
      ...(metadata !== undefined && { paymentMetadata: new Uint8Array(metadata) }),
      ...(preimage !== undefined && { keysendPreimage: new Uint8Array(preimage) }),
      ...(records && { customRecords: records.map(readRecord) }),
    },
    request: { payee, amountMsat, ...limits, ...(circular && { circular }), ...(paths && { blindedPaths: paths }) },
  };
}
