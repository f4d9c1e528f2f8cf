/** Answers LNURL-pay for `name@domain` (LUD-06, 12, 16 and 21, and NIP-57). It stores nothing: the node's invoices say all. */
import { createHash, timingSafeEqual } from 'node:crypto';
import { maxOf, minOf, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import { zapIn } from '../../common/zap-description.ts';
import type { Output } from '../../features/all/contract.ts';
import type { Methods } from '../client/client-methods.ts';
import type { Answer } from '../paywall/admission/answer.ts';
import { ChallengeRate, type ChallengeLimits } from '../paywall/admission/challenge-rate.ts';
import { jsonAnswer, refusal, TOO_OFTEN } from './lnurl-answers.ts';
import type { PublicRequest, Router } from './public-routes.ts';

export interface AddressTerms {
  /** Where wallets reach these routes, such as `https://example.com`. Its host is the domain of the addresses. */
  readonly url: string;
  /** The parts before the @. */
  readonly names: readonly string[];
  /** The text that the payer's wallet shows. The default is `Payment to name@domain`. */
  readonly description?: string | undefined;
  /** The smallest payment. The default is 1 sat. */
  readonly minMsat?: Msat | undefined;
  /** The largest payment. The default is 1 bitcoin. */
  readonly maxMsat?: Msat | undefined;
  /** How many invoices strangers may ask for. They may ask ten times as often whether an invoice is paid. */
  readonly invoicesPerMinute?: Partial<ChallengeLimits> | undefined;
}

export const DEFAULT_MIN_MSAT: Msat = 1_000n;
export const DEFAULT_MAX_MSAT: Msat = 100_000_000_000n;

const PREFIX = '/.well-known/lnurlp/';
const COMMENT_CHARACTERS = 255;
/** The API takes no longer description. */
const DESCRIPTION_LENGTH = 639;
const INVOICE_SECONDS = 900;
const NODE_TIMEOUT_MS = 10_000;
const CHECKS_PER_INVOICE = 10;

/** One name that takes payments. */
interface Payee {
  readonly address: string;
  /** The URL of the name's terms. It comes from the settings, since a request's `Host` is the client's to choose. */
  readonly url: string;
  readonly metadata: string;
}

type NodeError = Error & { readonly code?: unknown };

interface Limits {
  readonly minMsat: Msat;
  readonly maxMsat: Msat;
}

/** `terms` must have been checked. `onProblem` hears why the node does not answer, once for each new reason. */
export function addressRouter(
  node: Pick<Methods, 'invoice' | 'invoices' | 'receivable' | 'zapkey' | 'zapinvoice'>,
  terms: AddressTerms,
  onProblem: (error: Error) => void,
  clock: Clock = systemClock,
): Router {
  const { minMsat = DEFAULT_MIN_MSAT, maxMsat = DEFAULT_MAX_MSAT } = terms;
  const { perClient = 60, inAll = 1_200 } = terms.invoicesPerMinute ?? {};
  const payees = new Map(terms.names.map((name) => [name, payeeOf(name, terms)]));
  const invoiceRate = new ChallengeRate(clock, { perClient, inAll });
  const checkRate = new ChallengeRate(clock, {
    perClient: perClient * CHECKS_PER_INVOICE,
    inAll: inAll * CHECKS_PER_INVOICE,
  });
  let lastProblem: string | undefined;

  const configured: Limits = { minMsat, maxMsat };
  let limits = configured;
  let nostrPubkey: string | undefined;

  /**
   * Narrows the owner's limits to what the node can receive now. LUD-06 cannot state an empty range, so a payer hears from
   * the callback that nothing can be paid.
   */
  async function currentLimits(): Promise<Limits> {
    const told = await node.receivable({}, AbortSignal.timeout(NODE_TIMEOUT_MS)).catch(() => undefined);
    const narrowed = { minMsat: maxOf(minMsat, told?.minMsat ?? 0n), maxMsat: minOf(maxMsat, told?.maxMsat ?? 0n) };
    return (limits = narrowed.minMsat <= narrowed.maxMsat ? narrowed : configured);
  }

  /** Nostr clients check earlier receipts against this key, so it stays while the node does not answer. */
  async function refreshKey(): Promise<void> {
    try {
      ({ nostrPubkey } = await node.zapkey({}, AbortSignal.timeout(NODE_TIMEOUT_MS)));
    } catch (error) {
      if (lacksZaps(error as NodeError)) nostrPubkey = undefined;
    }
  }

  async function payRequest({ url, metadata }: Payee, client: string | undefined): Promise<Answer> {
    const [stated] = checkRate.admits(client, undefined)
      ? await Promise.all([currentLimits(), refreshKey()])
      : [limits];
    return jsonAnswer(200, {
      tag: 'payRequest',
      callback: `${url}/callback`,
      minSendable: Number(stated.minMsat),
      maxSendable: Number(stated.maxMsat),
      metadata,
      commentAllowed: COMMENT_CHARACTERS,
      // NIP-57, Appendix C.
      ...(nostrPubkey !== undefined && { allowsNostr: true, nostrPubkey }),
    });
  }

  function report(error: Error): void {
    if (error.message !== lastProblem) onProblem(error);
    lastProblem = error.message;
  }

  async function callback(payee: Payee, { query, address: client }: PublicRequest): Promise<Answer> {
    const amount = query.getAll('amount').join();
    if (!/^\d{1,19}$/.test(amount)) return refusal(400, 'Expected one amount, as a whole number of millisatoshi.');
    const amountMsat = BigInt(amount);
    if (!isWithin(configured, amountMsat)) return outside(configured);
    // LUD-12. The address comes first, so a comment cannot pass for the description of another invoice.
    const comment = (query.get('comment') ?? '').replace(/\p{Cc}+/gu, ' ').trim();
    const description = comment === '' ? payee.address : `${payee.address}: ${comment}`;
    const isTooLong = Array.from(comment).length > COMMENT_CHARACTERS || description.length > DESCRIPTION_LENGTH;
    // A zap has its comment in the signed request. Some clients repeat it in `comment`, whatever its length.
    const zapRequest = zapRequestIn(query);
    if (isTooLong && zapRequest === undefined) return COMMENT_TOO_LONG;
    if (!invoiceRate.admits(client, undefined)) return TOO_OFTEN;
    const stated = await currentLimits();
    // A stranger who asks for more than is stated must not cause the owner's alarm.
    if (amountMsat > stated.maxMsat) return outside(stated);
    const zapped = zapRequest === undefined ? undefined : await zapInvoice(payee, amountMsat, zapRequest);
    if (isTooLong && zapped === undefined) return COMMENT_TOO_LONG;
    // Wallets of LUD-06's first version check this hash.
    const descriptionHash = hashOf(payee.metadata);
    const { invoice, paymentHash, unpayable, inboundWarning } =
      zapped ??
      (await node.invoice(
        { amountMsat, description, descriptionHash, expirySeconds: INVOICE_SECONDS, temporary: true },
        AbortSignal.timeout(NODE_TIMEOUT_MS),
      ));
    if (unpayable === true) {
      report(new Error(inboundWarning));
      return isWithin(stated, amountMsat) ? CANNOT_RECEIVE : outside(stated);
    }
    lastProblem = undefined;
    return jsonAnswer(200, {
      pr: invoice,
      routes: [],
      verify: `${payee.url}/verify/${paymentHash}/${hashOf(invoice)}`,
    });
  }

  /** Returns undefined if the node accepts no zaps. The payment is then a plain one. */
  function zapInvoice(
    { address }: Payee,
    amountMsat: Msat,
    zapRequest: string,
  ): Promise<Output<'invoice'> | undefined> {
    return node
      .zapinvoice({ amountMsat, zapRequest, address }, AbortSignal.timeout(NODE_TIMEOUT_MS))
      .catch((error: NodeError) => (lacksZaps(error) ? undefined : Promise.reject(error)));
  }

  /**
   * LUD-21. Every node on a payment's route knows its hash, and must not learn payee or payment secret here. So the URL
   * also has the hash of the invoice's text, which proves that the client has the invoice already.
   */
  async function verify({ address }: Payee, route: string, client: string | undefined): Promise<Answer> {
    const [, paymentHash, proof] = /^verify\/([0-9a-f]{64})\/([0-9a-f]{64})$/.exec(route) ?? [];
    if (paymentHash === undefined || proof === undefined) return NOT_FOUND;
    if (!checkRate.admits(client, undefined)) return TOO_OFTEN;
    const { invoices } = await node.invoices({ paymentHash }, AbortSignal.timeout(NODE_TIMEOUT_MS));
    const { invoice, description, descriptionHash, status, preimage } = invoices[0] ?? {};
    const paidTo = zapIn(description)?.address ?? description?.split(': ', 1)[0];
    const isOfAddress = descriptionHash !== undefined && paidTo === address;
    if (invoice === undefined || !isOfAddress || !timingSafeEqual(Buffer.from(hashOf(invoice)), Buffer.from(proof)))
      return NOT_FOUND;
    const settled = status === 'paid';
    return jsonAnswer(200, { status: 'OK', settled, preimage: settled ? preimage : null, pr: invoice });
  }

  function failed(error: NodeError): Answer {
    // This includes an archived invoice: without its text we cannot check the proof, and so must reveal nothing.
    if (error.code === 'invoice_unknown') return NOT_FOUND;
    if (error.code === 'zap_request_invalid' || error.code === 'zap_request_too_large')
      return refusal(400, `${error.message.replace(/^t/, 'T')}.`);
    report(error);
    return refusal(503, "The payee's node does not answer now. Try again later.");
  }

  return (request) => {
    if (!request.path.startsWith(PREFIX)) return undefined;
    const [name = '', ...rest] = request.path.slice(PREFIX.length).split('/');
    // A phone's keyboard begins with a capital, and not every wallet corrects that.
    const payee = payees.get(name.toLowerCase());
    if (payee === undefined) return refusal(404, 'This domain has no Lightning address with that name.');
    const route = rest.join('/');
    if (route === '') return payRequest(payee, request.address);
    return (route === 'callback' ? callback(payee, request) : verify(payee, route, request.address)).catch(failed);
  };
}

function payeeOf(name: string, { url, description }: AddressTerms): Payee {
  const address = `${name}@${new URL(url).host}`;
  // LUD-06 asks for `text/plain`, and LUD-16 for `text/identifier`.
  const entries = Object.entries({ 'text/plain': description ?? `Payment to ${address}`, 'text/identifier': address });
  return { address, url: `${url}${PREFIX}${name}`, metadata: JSON.stringify(entries) };
}

/** An older node does not know the methods for zaps. */
const lacksZaps = ({ code }: NodeError): boolean => code === 'unknown_route' || code === 'zaps_unavailable';

/** NIP-57, Appendix B. Some clients send the parameter without a request, and some encode the request twice. */
function zapRequestIn(query: URLSearchParams): string | undefined {
  const text = query.get('nostr') ?? '';
  if (['', 'null', 'undefined'].includes(text)) return undefined;
  try {
    if (text.startsWith('"')) return JSON.parse(text) as string;
    return /^%7B/i.test(text) ? decodeURIComponent(text) : text;
  } catch {
    return text;
  }
}

const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex');

const isWithin = ({ minMsat, maxMsat }: Limits, amountMsat: Msat): boolean =>
  amountMsat >= minMsat && amountMsat <= maxMsat;
const outside = ({ minMsat, maxMsat }: Limits): Answer =>
  refusal(400, `This address accepts ${formatMsat(minMsat)} to ${formatMsat(maxMsat)}.`);

const COMMENT_TOO_LONG = refusal(400, `The comment is too long: it may have at most ${COMMENT_CHARACTERS} characters.`);
const CANNOT_RECEIVE = refusal(503, 'The payee cannot receive this amount at the moment. Try again later.');
const NOT_FOUND = refusal(404, 'Not found');
