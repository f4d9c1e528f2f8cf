/** Renders invoices, payments and routes for people. */
import type { Msat } from '../../../protocols/units.ts';
import { isPayeeHidden } from '../../api/hidden-payee.ts';
import { successText } from '../../api/success-text.ts';
import { formatMsat } from '../../common/amounts.ts';
import { formatPrice } from '../../common/currencies.ts';
import { paidMsatOf } from '../../common/paid-amount.ts';
import { counted, cut, harmless, list, paragraph, section, table, time } from '../../common/text.ts';
import { zapSummary } from '../../common/zap-description.ts';
import type { Output } from '../../sdk/client/client.ts';
import { msatCell } from './cells.ts';
import { fullNodeName, nodeName, type Aliases } from './names.ts';
import { renderRate } from './rates.ts';

type Payment = Output<'payment'>;

/** The first digits of a payment hash. They are enough for `runnel payment`. */
export const SHOWN_DIGITS = 16;
/** So many digits tell the offers and the payers of a list apart. */
const SHORT_DIGITS = 8;
/** Strangers write aliases and descriptions. Longer ones are cut, so that each payment stays on one line. */
const ALIAS_WIDTH = 20;
export const DESCRIPTION_WIDTH = 40;

export const anyOr = (amountMsat: Msat | undefined): string =>
  amountMsat === undefined ? 'any' : formatMsat(amountMsat);

const NOT_HIDDEN =
  'NOT hidden: a path begins at this node. Hiding needs a peer that has route blinding and other announced channels';

function hidingText({ hidden, payerKey }: Output<'settleinvoice'>): string | undefined {
  if (hidden === true) return 'the payer does not learn which node this is';
  // Every invoice of BOLT 12 has blinded paths, also one whose owner never asked to hide.
  return payerKey === undefined ? NOT_HIDDEN : undefined;
}

/** Returns the lines for what an invoice of BOLT 12 repeats of its request. */
export const requestLines = (facts: Output<'settleinvoice' | 'payment' | 'fetchinvoice'>) => ({
  'offer id': facts.offerId,
  'payout id': facts.payoutId,
  issuer: facts.issuer,
  quantity: facts.quantity,
  "payer's note": facts.payerNote,
  "payer's key": facts.payerKey,
});

const recordLines = ({ message, records }: Output<'settleinvoice'>) => ({
  "payer's message": message,
  records: records?.map(({ type, hex, text }) => `${type}: ${text ?? hex}`),
});

export const renderInvoice = (invoice: Output<'settleinvoice'>): string => list(invoiceFacts(invoice));

/** Renders an invoice that was just settled or canceled, with that result first. */
export function renderResolvedInvoice(invoice: Output<'settleinvoice'>): string {
  const { status, ...rest } = invoiceFacts(invoice);
  return list({ status, ...rest });
}

function invoiceFacts(invoice: Output<'settleinvoice'>): Parameters<typeof list>[0] {
  return {
    invoice: invoice.invoice,
    'payment hash': invoice.paymentHash,
    amount: anyOr(invoice.amountMsat),
    price: invoice.price && formatPrice(invoice.price),
    rate: invoice.price && renderRate(invoice.price),
    description: invoice.description,
    'description hash': invoice.descriptionHash,
    ...requestLines(invoice),
    label: invoice.label,
    status: invoice.status,
    hold:
      invoice.hold && (invoice.status === 'open' || invoice.status === 'accepted')
        ? 'the node holds the payment until you settle or cancel the invoice'
        : undefined,
    AMP: invoice.amp && invoice.status === 'open' && 'any number of payers can pay it until it expires',
    blind: invoice.blind && hidingText(invoice),
    temporary: invoice.temporary && invoice.status !== 'paid' && 'deleted an hour after it expired, unless it is paid',
    paid: invoice.liquidityFeeMsat ? msatCell(paidMsatOf(invoice)) : undefined,
    'channel price': msatCell(invoice.liquidityFeeMsat),
    received: msatCell(invoice.receivedMsat),
    'paid by this node': msatCell(invoice.transferredMsat),
    refunded: msatCell(invoice.refundedMsat),
    held: msatCell(invoice.heldMsat),
    'canceled at': invoice.cancelHeight && `block ${invoice.cancelHeight}, unless you settle it before`,
    preimage: invoice.preimage,
    ...recordLines(invoice),
    expires: time(invoice.expiresAt),
  };
}

export function renderOrder(order: Output<'order'>): string {
  const inApp = `/checkout/${order.orderId} in an app with runnel/checkout. With public.listen and public.url, the node serves it.`;
  return `${renderInvoice(order)}\n\nThe buyer pays at ${order.url ?? inApp}`;
}

function purposeOf({ description, message, amp, setId }: Output<'settleinvoice'>): string {
  if (amp === undefined && setId === undefined) return description ?? (message ? `keysend: ${message}` : '');
  const text = description || message;
  return `AMP ${amp ? 'invoice' : 'payment'}${text ? `: ${text}` : ''}`;
}

function shortPurposeOf(invoice: Output<'settleinvoice'>): string {
  const zap = zapSummary(invoice.description);
  return zap === undefined ? cut(purposeOf(invoice), DESCRIPTION_WIDTH) : cut(zap, 2 * DESCRIPTION_WIDTH);
}

/** Returns the paragraphs that follow a list of one invoice. */
function detailsOf(invoice: Output<'settleinvoice'>): string[] {
  const { setId, ampInvoice, records, htlcs = [] } = invoice;
  const facts = { 'set id': setId, 'AMP invoice': ampInvoice, ...recordLines(invoice) };
  const rows = htlcs.map((htlc) => [
    htlc.shortChannelId ?? htlc.channelId?.slice(0, SHORT_DIGITS),
    htlc.htlcId,
    formatMsat(htlc.amountMsat),
    `block ${htlc.cltvExpiry}`,
    htlc.status,
    time(htlc.acceptedAt),
    time(htlc.resolvedAt),
  ]);
  const titles = ['CHANNEL', 'HTLC', 'AMOUNT', 'EXPIRY', 'STATUS', 'ACCEPTED', 'RESOLVED'];
  return [
    ...((setId ?? records) === undefined ? [] : [list(facts)]),
    ...(rows.length === 0 ? [] : [table(titles, rows, '')]),
  ];
}

export function renderInvoices({ invoices, total }: Output<'invoices'>): string {
  const hasRequests = invoices.some(({ offerId }) => offerId !== undefined);
  const hasFees = invoices.some(({ liquidityFeeMsat }) => liquidityFeeMsat !== undefined);
  const hasRefunds = invoices.some(({ refundedMsat = 0n }) => refundedMsat > 0n);
  const hasSets = invoices[0]?.amp === true && invoices.slice(1).every(({ ampInvoice }) => ampInvoice !== undefined);
  const hasPrices = invoices.some(({ price }) => price !== undefined);
  const rows = invoices.map((invoice) => [
    invoice.paymentHash.slice(0, SHOWN_DIGITS),
    invoice.cancelHeight === undefined ? invoice.status : `${invoice.status} until block ${invoice.cancelHeight}`,
    anyOr(invoice.amountMsat),
    msatCell(invoice.receivedMsat),
    time(invoice.createdAt),
    // The description may hold a payer's comment, which the owner reads by naming the invoice.
    invoices.length === 1 ? purposeOf(invoice) : shortPurposeOf(invoice),
    invoice.label,
    ...(hasPrices ? [invoice.price && formatPrice(invoice.price)] : []),
    ...(hasRequests
      ? [
          invoice.offerId?.slice(0, SHORT_DIGITS),
          invoice.quantity,
          invoice.payerKey?.slice(0, SHORT_DIGITS),
          invoice.payerNote && cut(invoice.payerNote, DESCRIPTION_WIDTH),
        ]
      : []),
    ...(hasFees ? [msatCell(paidMsatOf(invoice)), msatCell(invoice.liquidityFeeMsat)] : []),
    ...(hasRefunds ? [msatCell(invoice.refundedMsat)] : []),
    ...(hasSets ? [invoice.setId] : []),
  ]);
  const titles = ['PAYMENT HASH', 'STATUS', 'AMOUNT', 'RECEIVED', 'CREATED', 'DESCRIPTION', 'LABEL'];
  if (hasPrices) titles.push('PRICE');
  if (hasRequests) titles.push('OFFER', 'QUANTITY', 'PAYER', 'NOTE');
  if (hasFees) titles.push('PAID', 'CHANNEL PRICE');
  if (hasRefunds) titles.push('REFUNDED');
  if (hasSets) titles.push('SET ID');
  const lines = table(titles, rows, 'No such invoices; `runnel invoice <amount in sat>` makes one.');
  const [only] = invoices.length === 1 ? invoices : [];
  return withTotal([lines, ...(only === undefined ? [] : detailsOf(only))].join('\n\n'), rows.length, total);
}

export function renderPayment(payment: Payment, aliases?: Aliases): string {
  return withAttempts(payment, aliases, payment.failure?.message);
}

/** Renders a payment that was just made. If it failed, the reason is left out here, since it is printed as an error. */
export const renderOutcome = (payment: Payment, aliases?: Aliases): string => withAttempts(payment, aliases);

function withAttempts(payment: Payment, aliases?: Aliases, failure?: string): string {
  const head = list({
    ...resultFacts(payment),
    ...hashFact(payment),
    description: payment.description,
    ...requestLines(payment),
    label: payment.label,
    'refund of': payment.refundOf,
    'made by token': payment.tokenId,
    preimage: payment.preimage,
    ...successFacts(payment),
    created: time(payment.createdAt),
    finished: time(payment.finishedAt),
    failure,
  });
  const attempts = payment.attempts.map((attempt, index) => {
    const outcome = attempt.failure === undefined ? attempt.status : `${attempt.status}: ${attempt.failure.message}`;
    const learnt = attempt.learnt.map(({ text }) => harmless(`- ${text}`));
    const body = [
      renderHops(attempt.route.hops, aliases, attempt.failedHop),
      ...renderBlindedPath(attempt.route),
      ...(learnt.length === 0 ? [] : ['pathfinding learned:', ...learnt]),
    ];
    return section(`attempt ${index + 1}, ${formatMsat(attempt.route.amountMsat)}, ${outcome}`, body.join('\n'));
  });
  return [head, ...attempts].join('\n\n');
}

const hashFact = ({ amp, paymentHash }: Payment) => ({ [amp === true ? 'AMP set id' : 'payment hash']: paymentHash });

const resultFacts = (payment: Payment) => ({
  status: payment.alreadyPaid === true ? 'paid before; nothing was sent now' : payment.status,
  amount: formatMsat(payment.amountMsat),
  fee: formatMsat(payment.feeMsat),
  payee: named(payment),
});

const successFacts = ({ successAction }: Payment) => ({
  "payee's message": successAction?.message,
  "payee's link": successAction?.url,
  "payee's secret": successAction?.secret,
});

/** A summary shows the routes of at most this many MPP parts. */
const MAX_ROUTES = 3;

function briefFacts(payment: Payment, aliases: Aliases | undefined) {
  const parts = payment.attempts.filter(({ status }) => status !== 'failed').map(({ route }) => route);
  const routes = parts
    .slice(0, MAX_ROUTES)
    .map((route) => `${routeText(route, aliases)}${parts.length > 1 ? `: ${formatMsat(route.amountMsat)}` : ''}`);
  if (parts.length > MAX_ROUTES) routes.push(`and ${counted(parts.length - MAX_ROUTES, 'more part')}`);
  const numFailed = payment.attempts.length - parts.length;
  const command = `runnel payment ${payment.paymentHash.slice(0, SHOWN_DIGITS)} --verbose`;
  return {
    ...resultFacts(payment),
    route: routes,
    moved: payment.transfer === true ? parts.slice(0, MAX_ROUTES).map(endsText) : undefined,
    attempts: numFailed === 0 ? undefined : `${numFailed} of ${payment.attempts.length} failed; see \`${command}\``,
    description: payment.description,
    label: payment.label,
    'refund of': payment.refundOf,
    ...hashFact(payment),
    preimage: payment.preimage,
    ...successFacts(payment),
  };
}

const endsText = ({ hops }: Payment['attempts'][number]['route']): string =>
  `from channel ${hops[0]?.shortChannelId} to channel ${hops.at(-1)?.shortChannelId}`;

export function routeText({ hops, blindedPath }: Payment['attempts'][number]['route'], aliases?: Aliases): string {
  const names = hops.map(({ nodeId }) => nodeName(nodeId, aliases?.get(nodeId)));
  return [...names, ...(blindedPath?.hiddenHops ? [counted(blindedPath.hiddenHops, 'blinded hop')] : [])].join(' → ');
}

/** The latest attempts come first, since they matter most if the lookup of aliases times out. */
export const hopIds = ({ attempts }: Output<'payment' | 'probe'>): string[] =>
  attempts.toReversed().flatMap(({ route }) => route.hops.map(({ nodeId }) => nodeId));

export const briefOutcome = (payment: Payment, aliases?: Aliases): string => list(briefFacts(payment, aliases));

export const briefPayment = (payment: Payment, aliases?: Aliases): string =>
  list({ ...briefFacts(payment, aliases), created: time(payment.createdAt), failure: payment.failure?.message });

const refundFacts = ({ refundedMsat, leftMsat }: Output<'refund'>) => ({
  'total refunded': formatMsat(refundedMsat),
  'still refundable': formatMsat(leftMsat),
});

export const renderRefund = (refund: Output<'refund'>, aliases?: Aliases): string =>
  `${renderOutcome(refund, aliases)}\n\n${list(refundFacts(refund))}`;

export const briefRefund = (refund: Output<'refund'>, aliases?: Aliases): string =>
  list({ ...briefFacts(refund, aliases), ...refundFacts(refund) });

function named(payment: Payment): string {
  const { destination, destinationAlias } = payment;
  if (isPayeeHidden(payment)) return 'hidden behind blinded paths';
  return fullNodeName(destination, destinationAlias);
}

function renderBlindedPath({ blindedPath }: Payment['attempts'][number]['route']): string[] {
  if (blindedPath === undefined || blindedPath.hiddenHops === 0) return [];
  const { index, hiddenHops } = blindedPath;
  const hops = hiddenHops === 1 ? '1 hidden hop' : `${hiddenHops} hidden hops`;
  return [`then blinded path ${index + 1}, with ${hops}; the last fee covers the whole path`];
}

/** Renders the evidence for the failures of a payment or a probe. It begins a section of its own if there is any. */
export function renderEvidence({ attempts, failure }: Output<'payment' | 'probe'>): string {
  const lines = [...attempts.map((attempt) => attempt.failure), failure].flatMap((each) => each?.why ?? []);
  return lines.length === 0 ? '' : `\n\n${section('evidence', lines.map((line) => paragraph(`- ${line}`)).join('\n'))}`;
}

export function renderPayments({ payments, total }: Output<'payments'>): string {
  const rows = payments.map((payment) => [
    payment.paymentHash.slice(0, SHOWN_DIGITS),
    payment.failure === undefined ? payment.status : `${payment.status} (${payment.failure.code})`,
    formatMsat(payment.amountMsat),
    formatMsat(payment.feeMsat),
    isPayeeHidden(payment)
      ? '(hidden)'
      : cut(payment.destinationAlias ?? payment.destination.slice(0, 12), ALIAS_WIDTH),
    time(payment.createdAt),
    payment.keysend ? 'keysend' : cut(payment.description ?? '', DESCRIPTION_WIDTH),
    payment.label,
    cut(successText(payment) ?? '-', DESCRIPTION_WIDTH),
  ]);
  const titles = ['PAYMENT HASH', 'STATUS', 'AMOUNT', 'FEE', 'TO', 'CREATED', 'DESCRIPTION', 'LABEL'];
  if (payments.some(({ successAction }) => successAction !== undefined)) titles.push("PAYEE'S MESSAGE");
  return withTotal(table(titles, rows, 'No such payments; `runnel pay <invoice>` makes one.'), rows.length, total);
}

type Weighed = Output<'route'>['routes'][number];

export function renderRoutes({ routes, parts, weights }: Output<'route'>, aliases?: Aliases): string {
  const title = (index: number): string => (parts ? `part ${index + 1} of ${routes.length}` : `route ${index + 1}`);
  const shown = routes.map((route, index) =>
    routes.length === 1 ? renderRoute(route, aliases) : section(title(index), renderRoute(route, aliases)),
  );
  if (routes.some(({ reasons }) => reasons !== undefined)) shown.push(renderWeights(weights));
  return shown.join('\n\n');
}

function renderRoute(route: Weighed, aliases?: Aliases): string {
  const head = list({
    amount: formatMsat(route.amountMsat),
    fee: formatMsat(route.feeMsat),
    total: formatMsat(route.totalMsat),
    score: formatMsat(route.costMsat),
    chance: percent(route.chancePpm),
    'first expiry': route.cltvExpiry,
  });
  return [
    head,
    renderHops(route.hops, aliases),
    ...(route.reasons === undefined ? [] : [renderReasons(route.reasons)]),
  ].join('\n\n');
}

/** Renders the parts of a route's score. */
function renderReasons(reasons: NonNullable<Weighed['reasons']>): string {
  return table(
    ['WHY', 'FEE', 'LOCK', 'RISK', 'CHANCE', 'ESTIMATED LIQUIDITY', 'BASED ON'],
    reasons.map((reason) => [
      reason.shortChannelId,
      formatMsat(reason.feeMsat),
      formatMsat(reason.lockPriceMsat),
      formatMsat(reason.riskPriceMsat),
      percent(reason.chancePpm),
      `${formatMsat(reason.atLeastMsat)} to ${formatMsat(reason.lessThanMsat - 1n)}`,
      reason.learned ? 'attempts' : 'its capacity',
    ]),
    'The route uses our own channel only: no fee, no locked time, no risk.',
  );
}

const renderWeights = ({ attemptCostMsat, attemptCostPpm, timeValuePpb }: Output<'route'>['weights']): string =>
  `Prices: a failed attempt costs ${formatMsat(attemptCostMsat)} and ${attemptCostPpm} millionths of the amount; ` +
  `a block of locked time costs ${timeValuePpb} billionths (--attempt-cost, --attempt-ppm, --time-ppb).`;

const percent = (ppm: number): string => `${(ppm / 10_000).toFixed(2)} %`;

/** Renders the hops of a route. `failedHop` is the hop at whose end the payment failed. */
export function renderHops(hops: Weighed['hops'], aliases?: Aliases, failedHop?: number): string {
  return table(
    ['CHANNEL', 'AMOUNT', 'FEE', 'EXPIRY', 'TO NODE'],
    hops.map((hop, index) => [
      hop.shortChannelId,
      formatMsat(hop.amountMsat),
      formatMsat(hop.feeMsat),
      hop.cltvExpiry,
      `${fullNodeName(hop.nodeId, aliases?.get(hop.nodeId))}${index === failedHop ? ' (reported the failure)' : ''}`,
    ]),
    'no hops',
  );
}

export function withTotal(text: string, shown: number, total: number): string {
  return shown < total ? `${text}\n\n${shown} of ${total}; --limit and --offset show more` : text;
}
