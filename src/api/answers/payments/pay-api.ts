import { equals } from 'uint8arrays';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { INVOICE_FIELDS } from '../../../../protocols/offer/fields.ts';
import { invoiceForm, readStoredInvoice } from '../../../../protocols/offer/invoice.ts';
import { writePayerProof } from '../../../../protocols/offer/payer-proof.ts';
import { sumOf } from '../../../../protocols/units.ts';
import { Hangup } from '../../../common/hangup.ts';
import { mayHaveWays } from '../../../common/input/payment-code.ts';
import { refundAmountsOf } from '../../../common/paid-amount.ts';
import { paidAnotherWay, PaymentError } from '../../../lightning/payments/errors.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import { defaultMaxFeeMsat } from '../../../lightning/payments/sending/fee-limit.ts';
import type { IdempotencyKey } from '../../../lightning/payments/sending/idempotency-keys.ts';
import { paymentHashOf } from '../../../lightning/payments/sending/payable.ts';
import { DEFAULT_TIMEOUT_SECONDS, type PayRequest } from '../../../lightning/payments/sending/payment-request.ts';
import type { Input, NodeApi, Output } from '../../contract.ts';
import { DEFAULT_PROOF_PARTS, PROOF_PARTS } from '../../contract/payer-proof.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { textOfCode } from '../../hidden-funds.ts';
import { PAY_GRACE_MS, PaymentWaiters } from '../../payment-waiters.ts';
import { isAllowed } from '../../rights.ts';
import type { Token } from '../../tokens/token.ts';
import { aliasOf } from '../channels/shown-channel.ts';
import { findHash } from '../refs/find-hash.ts';
import { keyOf } from './payment-keys.ts';
import { begunView, defined, paymentView, routeView } from './payment-views.ts';
import { WaySearch, type Candidate } from './payment-ways.ts';
import { readRecord } from './record-views.ts';
import { payerHintsOf } from './route-hints.ts';
import { noRouteError } from './routes-api.ts';
import { withSteering } from './steering.ts';

type PayInput = Omit<Input<'pay'>, 'idempotencyKey'> & { readonly key: IdempotencyKey | undefined };

/** The API's methods that pay, estimate, prove and refund. For an offer or an address, `pay` first asks for an invoice. */
export function payApi(node: ApiNode): Pick<NodeApi, 'pay' | 'estimatepayment' | 'payerproof' | 'refund'> {
  const { options, payments } = node;
  return {
    pay: async (input, caller, hangup) => {
      const { idempotencyKey, ...request } = input;
      const key = idempotencyKey === undefined ? undefined : keyOf(idempotencyKey, input, caller?.id);
      const earlier = key && payments.paymentOfKey(key);
      if (earlier !== undefined) return begunView(node, earlier);
      try {
        const payment = await payRequest(node, { key, ...request }, caller, hangup);
        const meanwhile = payment.status === 'failed' ? key && payments.paymentOfKey(key) : undefined;
        return meanwhile === undefined ? payment : begunView(node, meanwhile);
      } catch (error) {
        // Another call with the key may have paid meanwhile. An error would then say wrongly that nothing is paid.
        const meanwhile = key && payments.paymentOfKey(key);
        if (meanwhile === undefined) throw error;
        return begunView(node, meanwhile);
      }
    },
    async estimatepayment({ invoice, amountMsat, quantity, payerNote, ...input }, caller, hangup) {
      const choices = defined(withSteering(node, input));
      const search = new WaySearch(node, invoice, { hangup, isShown: true, amountMsat, quantity, payerNote });
      if (earlierPayment(node, search, caller?.id) !== undefined) throw paidBefore(false);
      const found = await search.run((candidate) => estimate(node, candidate, choices, caller));
      return { ...found, ...(search.ways.hasMore && { hasOtherWays: true }) };
    },
    // This stores nothing: the payer's key follows from the seed and the invoice.
    payerproof: async ({ paymentHash: digits, show = DEFAULT_PROOF_PARTS, note }, caller) => {
      const paymentHash = findHash(payments, 'payment', digits, caller?.id);
      const { invoice: text, preimage, status, tokenId } = payments.getPayment(paymentHash);
      // A proof speaks for the payer, so a token makes one only for what it paid itself.
      if (caller !== undefined && tokenId !== caller.id) {
        throw new ApiError('notFound', 'payment_unknown', `this token made no payment with the payment hash ${digits}`);
      }
      if (status !== 'succeeded' || preimage === undefined) throw noProof('the payment has not succeeded');
      if (text?.startsWith('lni1') !== true) throw noProof('it was not made for an offer or a payout', PREIMAGE_HINT);
      const invoice = readStoredInvoice(text);
      const signer = options.signer.offers;
      const key = (['node', { role: 'payer', metadata: invoice.invreqMetadata }] as const).find((each) =>
        equals(signer.publicKey(each), invoice.invreqPayerId),
      );
      if (key === undefined) throw noProof('another node requested its invoice', PREIMAGE_HINT);

      const words = show.split(',');
      const names = PROOF_PARTS.filter((part) => words.includes(part)).flatMap((part) => FIELDS_OF[part]);
      // Without its chain, a payment on a test network would look like one on mainnet.
      const chosen = words.includes('all')
        ? invoiceForm.records(invoice)
        : [INVOICE_FIELDS.invreqChain, ...names.map((name) => INVOICE_FIELDS[name])];
      const terms = { preimage, note, shown: chosen.map(({ type }) => type) };
      return {
        paymentHash: hexOf(paymentHash),
        proof: writePayerProof(invoice, terms, (hash) => signer.sign(hash, key)),
      };
    },
    refund: async ({ paymentHash: digits, ...request }, caller): Promise<Output<'refund'>> => {
      const paymentHash = findHash(payments, 'invoice', digits, caller?.id);
      const payment = await payments.refund({ ...defined(request), paymentHash }, caller?.id);
      return { ...paymentView(payment, node), ...refundAmountsOf(payments.getInvoice(paymentHash)) };
    },
  };
}

/**
 * Returns the payment of a URI that is paid already. Throws if one of its ways is in flight. The payment of another
 * token is not passed off as the caller's own, since that token could have made up a URI with the same invoice.
 */
function earlierPayment({ payments }: ApiNode, search: WaySearch, tokenId?: number): PaymentRecord | undefined {
  const invoices = search.ownInvoices();
  const own = invoices.map(paymentHashOf);
  const paymentHash = payments.alternatives.paidAmong([
    ...own,
    ...invoices.flatMap((invoice) => payments.alternatives.of(invoice)),
  ]);
  if (paymentHash === undefined) return undefined;
  const payment = payments.getPayment(paymentHash);
  if (payment.tokenId === tokenId || own.some((hash) => equals(hash, paymentHash))) return payment;
  throw paidAnotherWay(hexOf(paymentHash));
}

/** Pays a request. If it may have several ways, this waits for the end of each payment before it begins the next. */
async function payRequest(node: ApiNode, input: PayInput, caller: Token | undefined, hangup = new Hangup()) {
  const tokenId = caller?.id;
  const { payments, options } = node;
  const { quantity, payerNote, invoice: text, routeHints, records, ...terms } = withSteering(node, input);
  const request = { customRecords: records?.map(readRecord), ...payerHintsOf(routeHints), ...terms };
  if (request.again === true && request.amp !== true)
    throw new ApiError('invalid', 'invalid_request', '--again needs --amp, since no other invoice may be paid twice');
  const { amountMsat, timeoutSeconds = DEFAULT_TIMEOUT_SECONDS } = request;
  const search = new WaySearch(node, text, { amountMsat, timeoutSeconds, quantity, payerNote, hangup });
  const pay = async (candidate: Candidate): Promise<Output<'pay'>> =>
    begunView(node, await payments.pay(defined({ ...request, ...candidate }), tokenId));
  if (!mayHaveWays(text)) return search.run(pay);
  // The ways of a request exclude each other by their payment hashes, and an AMP payment has a random one.
  if (request.amp === true)
    throw new PaymentError(
      'amp_unsupported',
      '--amp needs the invoice itself, and not an address or a URI with several ways',
    );

  const earlier = earlierPayment(node, search, tokenId);
  if (earlier !== undefined) return begunView(node, earlier);
  const deadlineMs = options.clock.now() + timeoutSeconds * 1_000 + PAY_GRACE_MS;
  const waiters = new PaymentWaiters(options.events, options.clock);
  let failed: Output<'pay'> | undefined;
  try {
    return await search.run(async (candidate) => {
      const payment = await waiters.settled({
        begin: () => pay(candidate),
        look: async ({ paymentHash }) => paymentView(payments.getPayment(bytesOf(paymentHash)), node),
        timeoutMs: deadlineMs - options.clock.now(),
        hangup,
      });
      if (payment.status !== 'failed') return payment;
      failed = payment;
      const { code = 'payment_failed', message = 'the payment failed' } = payment.failure ?? {};
      throw new ApiError('refused', 'payment_failed', isAllowed(caller, ['read']) ? message : textOfCode(code));
    });
  } catch (error) {
    if (failed?.failure === undefined || !search.ways.isExhausted) throw error;
    return { ...failed, failure: { ...failed.failure, message: (error as Error).message } };
  } finally {
    waiters.close();
  }
}

/** Plans the payment of an invoice as `pay` does, and stops before the first HTLC. */
async function estimate(
  node: ApiNode,
  { invoice, amountMsat: givenMsat, isNew }: Candidate,
  choices: Omit<PayRequest, 'invoice'>,
  caller: Token | undefined,
) {
  const { inTurnApi } = node.payments;
  const paymentHash = paymentHashOf(invoice);
  const { amountMsat, payee, description, search } = await inTurnApi.command(() => {
    // This comes before the expiry, which would invite the payer to ask for another invoice and pay again.
    node.payments.alternatives.check(invoice);
    if (node.payments.alternatives.paidAmong([paymentHash]) !== undefined) throw paidBefore(isNew);
    return node.payments.plan(defined({ invoice, amountMsat: givenMsat, ...choices }));
  });
  const result = node.router.findParts(search.request, search.maxParts);
  if (!result.found && !isAllowed(caller, ['read'])) throw new ApiError('refused', 'no_route', textOfCode('no_route'));
  if (!result.found) throw noRouteError(node, search.request, search.maxParts, result);
  return {
    invoice,
    paymentHash: hexOf(paymentHash),
    destination: payee,
    amountMsat,
    feeMsat: sumOf(result.parts.map(({ route }) => routeView(route).feeMsat)),
    maxFeeMsat: choices.maxFeeMsat ?? defaultMaxFeeMsat(amountMsat),
    ...defined({ description, destinationAlias: aliasOf(node, payee) }),
    ...(search.request.blindedPaths !== undefined && { blinded: true }),
  };
}

const paidBefore = (isFetched: boolean): Error =>
  isFetched
    ? new PaymentError('payment_hash_used', 'the payee has sent an invoice that this node has paid before')
    : new ApiError('conflict', 'already_paid', 'this node has paid this invoice already');

const FIELDS_OF: Readonly<Record<(typeof PROOF_PARTS)[number], readonly (keyof typeof INVOICE_FIELDS)[]>> = {
  amount: ['invoiceAmountMsat'],
  description: ['offerDescription'],
  issuer: ['offerIssuer', 'offerIssuerId'],
  time: ['invoiceCreatedAt'],
  quantity: ['invreqQuantity'],
  note: ['invreqPayerNote'],
  address: ['invreqBip353Name'],
};

const PREIMAGE_HINT = 'the invoice and its preimage show that it was paid, but not by whom: see `runnel payment`';

const noProof = (reason: string, hint?: string): ApiError =>
  new ApiError('refused', 'proof_unavailable', `this payment has no payer proof: ${reason}`, hint ? { hint } : {});
