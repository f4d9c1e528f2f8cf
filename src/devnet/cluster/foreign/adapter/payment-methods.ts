/** Answers the methods about invoices and payments. */
import { setTimeout as sleep } from 'node:timers/promises';
import { hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { DEFAULT_EXPIRY_SECONDS } from '../../../../../protocols/invoice/invoice.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import { decodeApi } from '../../../../api/answers/payments/decode-api.ts';
import { onlyCandidate } from '../../../../api/answers/refs/candidates.ts';
import { ApiError } from '../../../../api/errors.ts';
import { firstWayOf, kindOf } from '../../../../common/input/payment-code.ts';
import type { Input, Output } from '../../../../features/all/contract.ts';
import { defaultMaxFeeMsat } from '../../../../lightning/payments/sending/fee-limit.ts';
import { ForeignRefusal, type Payment, type PaymentLimits } from '../driver.ts';
import { pageOf, type Adapter, type Methods } from './adapter.ts';

const DEFAULT_TIMEOUT_SECONDS = 60;
/** A node stops trying when the time is up, and then has this long to say so. */
const GRACE_MS = 3_000;
const HASH_DIGITS = 64;

export function paymentMethods(adapter: Adapter): Methods {
  const { driver } = adapter;
  const decode = (text: string) => {
    const invoice = decodeInvoice(text);
    return { ...invoice, isExpired: Date.now() >= (invoice.timestamp + invoice.expirySeconds) * 1_000 };
  };
  return {
    decode: { takes: ['invoice'], answer: decodeApi({ options: { clock: Date }, payments: { decode } }).decode },
    invoice: { takes: ['amountMsat', 'description', 'expirySeconds'], answer: (input) => invoice(adapter, input) },
    invoices: {
      takes: ['paymentHash', 'status', 'limit', 'offset'],
      answer: async ({ paymentHash = '', status, ...paging }) => {
        const all = await driver.invoices(paymentHash.length === HASH_DIGITS ? paymentHash : undefined);
        const chosen = all.filter((each) => each.paymentHash.startsWith(paymentHash) && hasStatus(each, status));
        return { total: chosen.length, invoices: pageOf(chosen, paging) };
      },
    },
    pay: {
      takes: ['invoice', 'amountMsat', 'maxFeeMsat', 'timeoutSeconds'],
      answer: (input) => pay(adapter, { ...input, invoice: firstWayOf(input.invoice) }),
    },
    keysend: {
      takes: ['nodeId', 'amountMsat', 'maxFeeMsat', 'timeoutSeconds'],
      answer: (input) => keysend(adapter, input),
    },
    payments: {
      takes: ['status', 'limit', 'offset'],
      answer: async ({ status, ...paging }) => {
        const chosen = (await driver.payments()).filter((payment) => hasStatus(payment, status));
        return { total: chosen.length, payments: await viewsOf(adapter, pageOf(chosen, paging)) };
      },
    },
    payment: {
      takes: ['paymentHash'],
      answer: async ({ paymentHash }) => {
        const found = await findPayment(adapter, paymentHash);
        if (found !== undefined) return viewOf(found, await adapter.names.aliases([found.destination]));
        throw new ApiError('notFound', 'payment_unknown', `${adapter.title} lists no payment ${paymentHash}`, {
          hint: 'see `runnel payments`',
        });
      },
    },
  };
}

const hasStatus = (entry: { readonly status: string }, status = entry.status): boolean => entry.status === status;

async function invoice({ driver, watcher }: Adapter, input: Input<'invoice'>): Promise<Output<'invoice'>> {
  const { amountMsat, description = '', expirySeconds = DEFAULT_EXPIRY_SECONDS } = input;
  const text = await driver.createInvoice({ amountMsat, description, expirySeconds });
  const made = decodeInvoice(text);
  const paymentHash = hexOf(made.paymentHash);
  watcher.follow(paymentHash);
  const times = { createdAt: made.timestamp, expiresAt: made.timestamp + made.expirySeconds };
  return { paymentHash, invoice: text, description, amountMsat, status: 'open', ...times };
}

async function pay(adapter: Adapter, input: Input<'pay'>): Promise<Output<'pay'>> {
  const { driver, title, commandPath } = adapter;
  if (kindOf(input.invoice) !== 'bolt11') {
    throw new ApiError('refused', 'not_offered', `through Runnel's API, ${title} pays invoices of BOLT 11 only`, {
      hint: `use its own command line: ${commandPath}`,
    });
  }
  const asked = decodeInvoice(input.invoice);
  const amountMsat = asked.amountMsat ?? input.amountMsat;
  if (amountMsat === undefined || amountMsat !== (input.amountMsat ?? amountMsat)) {
    const message = amountMsat === undefined ? 'the invoice names no amount' : 'the invoice names another amount';
    throw new ApiError('invalid', 'invalid_amount', message, { hint: 'give an amount only if the invoice has none' });
  }
  const limits = limitsOf(input, amountMsat);
  const begun: Payment = {
    paymentHash: hexOf(asked.paymentHash),
    status: 'inFlight',
    destination: hexOf(asked.payeeNodeId),
    amountMsat,
    feeMsat: 0n,
    invoice: input.invoice,
    createdAt: Math.floor(Date.now() / 1_000),
    routes: [],
  };
  const paying = driver.pay(input.invoice, asked.amountMsat === undefined ? amountMsat : undefined, limits);
  const ending = paying.catch(async (error: unknown): Promise<Payment> => {
    if (!(error instanceof ForeignRefusal)) throw error;
    // A node also refuses an invoice that it has paid, or is paying.
    const earlier = await findPayment(adapter, begun.paymentHash);
    const isKnown = earlier !== undefined && earlier.status !== 'failed';
    return isKnown ? earlier : { ...begun, status: 'failed', failure: error.message };
  });
  const payment = (await endOf(adapter, ending, limits)) ?? begun;
  return viewOf({ ...payment, invoice: input.invoice }, await adapter.names.aliases([payment.destination]));
}

async function keysend(adapter: Adapter, input: Input<'keysend'>): Promise<Output<'keysend'>> {
  const { driver, names, title } = adapter;
  const limits = limitsOf(input, input.amountMsat);
  const nodeId = await names.node(input.nodeId);
  const payment = await endOf(adapter, driver.keysend(nodeId, input.amountMsat, limits), limits);
  if (payment !== undefined) return viewOf({ ...payment, invoice: undefined }, await names.aliases([nodeId]));
  throw new ApiError(
    'unavailable',
    'payment_in_doubt',
    `${title} is still paying, and has not reported the payment hash`,
    {
      hint: '`runnel payments` shows how it ends',
    },
  );
}

const limitsOf = ({ maxFeeMsat, timeoutSeconds }: Input<'pay' | 'keysend'>, amountMsat: Msat): PaymentLimits => ({
  maxFeeMsat: maxFeeMsat ?? defaultMaxFeeMsat(amountMsat),
  timeoutSeconds: timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS,
});

/** Resolves with the payment after its end, or with undefined when the time is up. An event tells of the end. */
async function endOf(adapter: Adapter, ending: Promise<Payment>, limits: PaymentLimits): Promise<Payment | undefined> {
  const told = ending.then((payment) => {
    const { paymentHash, status, amountMsat, feeMsat, failure: message } = payment;
    adapter.publish({
      type: 'payment',
      timeMs: Date.now(),
      paymentHash,
      status,
      amountMsat,
      feeMsat,
      attempt: 1,
      message,
    });
    return payment;
  });
  const waiting = new AbortController();
  try {
    return await Promise.race([told, sleep(limits.timeoutSeconds * 1_000 + GRACE_MS, undefined, waiting)]);
  } finally {
    waiting.abort();
  }
}

/** Of several tries to pay one invoice, the last counts. */
async function findPayment({ driver }: Adapter, digits: string): Promise<Payment | undefined> {
  const meant = (await driver.payments()).filter(({ paymentHash }) => paymentHash.startsWith(digits));
  const last = new Map(meant.map((value) => [value.paymentHash, { id: value.paymentHash, label: undefined, value }]));
  return onlyCandidate('payment', digits, [...last.values()]);
}

async function viewsOf({ names }: Adapter, payments: readonly Payment[]): Promise<Output<'payment'>[]> {
  const aliases = await names.aliases(payments.map(({ destination }) => destination));
  return payments.map((payment) => viewOf(payment, aliases));
}

function viewOf({ routes, failure, ...same }: Payment, aliases: ReadonlyMap<string, string>): Output<'payment'> {
  return {
    ...same,
    destinationAlias: aliases.get(same.destination),
    keysend: same.invoice === undefined,
    attempts: routes.map((route) => ({ status: 'succeeded', route, learnt: [] })),
    ...(same.status === 'failed' && {
      failure: { code: 'foreign_failure', message: failure ?? 'the node does not say why' },
    }),
  };
}
