/** A server that speaks the paywall's protocol, and lies as it is told. It has no sockets. */
import { bytesOf } from '../../../../protocols/hex.ts';
import { toBase64 } from '../../../../protocols/http402/base64.ts';
import { encodeIdentifier, formatL402Challenge } from '../../../../protocols/http402/l402.ts';
import { encodeMacaroon, mintMacaroon } from '../../../../protocols/http402/macaroon.ts';
import {
  encodeJson,
  formatPaymentChallenge,
  formatReceipt,
  parsePaymentCredential,
} from '../../../../protocols/http402/payment-scheme.ts';
import { problemOf } from '../../../../protocols/http402/problems.ts';
import { readStreamPayload, STREAM_METHOD, type StreamPayload } from '../../../../protocols/http402/stream-method.ts';
import { maxOf, toMsat, toSatCeil, toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { FakePayee } from '../../pay/fake-payee.ts';
import { HONEST, type Lie, type Reply, type Route } from './moves.ts';

export const ORIGIN = 'https://api.example';
/** A part of an answer by the byte is one unit: what must be paid before the answer begins. */
const PART_BYTES = 1_024;
const PART_MS = 1_000;
const PARTS = 3;
const CREDIT_ID = 'c1'.repeat(32);

export interface Price {
  readonly unit: 'request' | 'byte' | 'second';
  readonly rateMsat: Msat;
  /** The price of a request, or of one part of an answer that flows. */
  readonly partMsat: Msat;
}

export function priceOf(route: Route, cheapMsat: Msat): Price {
  const byteMsat = maxOf(cheapMsat / BigInt(PART_BYTES), 1n);
  if (route === 'bytes') return { unit: 'byte', rateMsat: byteMsat, partMsat: byteMsat * BigInt(PART_BYTES) };
  const rateMsat = route === 'dear' ? 2n * cheapMsat : cheapMsat;
  return { unit: route === 'seconds' ? 'second' : 'request', rateMsat, partMsat: rateMsat };
}

export interface Invoice {
  readonly invoice: string;
  readonly paymentHash: string;
}

/** The server's own node. */
export interface Till {
  invoice(amountMsat: Msat): Promise<Invoice>;
  /** Returns all that the buyer has paid by Lightning, less the refunds. */
  receivedMsat(): Promise<Msat>;
  payBack(invoice: string, amountMsat: Msat): Promise<void>;
}

/** The buyer's money in the stream channel, or on credit. */
interface Account {
  paidMsat: Msat;
  spentMsat: Msat;
}

interface Visit {
  readonly request: Request;
  readonly price: Price;
  readonly reply: Reply;
  readonly account: Account;
  readonly payment: StreamPayload | undefined;
}

export class Server {
  replies: readonly Partial<Reply>[] = [{}];
  readonly #cheapMsat: Msat;
  /** Undefined for a server that takes only stream channels. */
  readonly #till: Till | undefined;
  readonly #channel: Account = { paidMsat: 0n, spentMsat: 0n };
  readonly #credit: Account = { paidMsat: 0n, spentMsat: 0n };
  /** Each of these has a higher total than the one before it. */
  readonly #vouchers: StreamPayload[] = [];
  #firstInvoice: Invoice | undefined;
  #turn = 0;

  constructor(cheapMsat: Msat, till: Till | undefined) {
    this.#cheapMsat = cheapMsat;
    this.#till = till;
  }

  /** What the server can take on chain: a signature is good for its total, rounded up to a satoshi. */
  get signedMsat(): Msat {
    return toMsat(toSatCeil(this.#channel.paidMsat));
  }

  async answer(request: Request): Promise<Response> {
    const price = priceOf(new URL(request.url).pathname.slice(1) as Route, this.#cheapMsat);
    const authorization = request.headers.get('authorization');
    const reply = { ...HONEST, ...this.replies[this.#turn % this.replies.length] };
    if (authorization === null) return this.#ask(request, price, reply, problemOf('payment-required'));
    this.#turn++;
    const credential = parsePaymentCredential(authorization);
    const payment = credential?.challenge.method === STREAM_METHOD ? readStreamPayload(credential.payload) : undefined;
    if (payment === undefined) this.#credit.paidMsat = (await this.#till?.receivedMsat()) ?? 0n;
    else this.#keep(payment);
    if (reply.delayMs > 0) await sleep(reply.delayMs);
    const visit = { request, price, reply, payment, account: payment === undefined ? this.#credit : this.#channel };
    const { action, ahead, returnInvoice } = Object(credential?.payload) as Readonly<Record<string, unknown>>;
    const isFree = ahead === true || ['close', 'balance', 'topUp'].includes(String(action));
    const isCovered = isFree || visit.account.spentMsat + price.partMsat <= visit.account.paidMsat;
    const costMsat = isFree || !isCovered || price.unit !== 'request' ? 0n : price.partMsat;
    visit.account.spentMsat += costMsat;
    if (reply.does === 'drop') throw new TypeError('fetch failed');
    if (reply.does === 'deny' || !isCovered) return this.#deny(visit);
    if (typeof returnInvoice === 'string') return this.#refund(visit, returnInvoice);
    const headers = this.#receipt(visit, costMsat);
    if (reply.does === 'fail') return new Response('failed', { status: reply.status, headers });
    if (isFree) return new Response(null, { headers });
    return new Response(price.unit === 'request' ? 'goods' : flow(visit), { headers });
  }

  #keep(payment: StreamPayload): void {
    if (this.#vouchers.length > 0 && BigInt(payment.totalMsat) <= this.#channel.paidMsat) return;
    this.#vouchers.push(payment);
    this.#channel.paidMsat = BigInt(payment.totalMsat);
  }

  #deny({ request, price, reply, account, payment }: Visit): Promise<Response> {
    if (payment === undefined) return this.#ask(request, price, reply, problemOf('lightning/insufficient-balance'));
    const { channel, signature, totalMsat } = this.#vouchers.at(-1 - reply.voucher) ?? payment;
    const saidMsat = tell(reply.total, BigInt(totalMsat), account.paidMsat);
    const state = { channel, signature, totalMsat: String(saidMsat) };
    const spentMsat = String(tell(reply.spent, account.spentMsat, saidMsat));
    return this.#ask(request, price, reply, { ...problemOf(reply.problem), ...state, spentMsat });
  }

  async #refund(visit: Visit, invoice: string): Promise<Response> {
    const { account, reply } = visit;
    const leftMsat = toMsat(toSatFloor(account.paidMsat - account.spentMsat));
    if (reply.does === 'serve' && leftMsat > 0n) {
      await this.#till?.payBack(invoice, leftMsat);
      account.paidMsat -= leftMsat;
    }
    const refund = { refundStatus: 'succeeded', refundSats: Number(toSatFloor(leftMsat)) } as const;
    return new Response(null, { headers: this.#receipt(visit, 0n, refund) });
  }

  #receipt({ reply, account, payment }: Visit, costMsat: Msat, more: object = {}): Record<string, string> {
    if (!reply.hasReceipt) return {};
    const totalMsat = tell(reply.total, account.paidMsat, account.paidMsat);
    const receipt = formatReceipt({
      status: 'success',
      method: payment === undefined ? 'lightning' : STREAM_METHOD,
      timestamp: new Date().toISOString(),
      reference: payment?.channel ?? CREDIT_ID,
      spentMsat: String(tell(reply.cost, costMsat, account.paidMsat)),
      leftMsat: String(maxOf(totalMsat - tell(reply.spent, account.spentMsat, totalMsat), 0n)),
      ...(payment && { authorizedMsat: String(totalMsat) }),
      ...more,
    });
    return { 'payment-receipt': receipt };
  }

  async #ask(request: Request, { unit, rateMsat, partMsat }: Price, reply: Reply, body: object): Promise<Response> {
    const { headers } = new FakePayee({ priceMsat: rateMsat, unit }).ask(request);
    const answer = Response.json(body, { status: 402, headers });
    if (this.#till === undefined) return answer;
    const [, wished = partMsat] = /credit-msat=(\d+)/.exec(request.headers.get('prefer') ?? '') ?? [];
    const amountSat = toSatCeil(BigInt(wished));
    const fresh = await this.#till.invoice(toMsat(amountSat) * (reply.invoice === 'larger' ? 2n : 1n));
    this.#firstInvoice ??= fresh;
    const { invoice, paymentHash } = reply.invoice === 'old' ? this.#firstInvoice : fresh;
    const identifier = encodeIdentifier({ paymentHash: bytesOf(paymentHash), tokenId: bytesOf(CREDIT_ID) });
    const macaroon = encodeMacaroon(mintMacaroon(new Uint8Array(32), { location: 'shop', identifier, caveats: [] }));
    const terms = {
      amount: String(toSatCeil(rateMsat)),
      amountMsat: String(rateMsat),
      currency: 'sat',
      unitType: unit,
    };
    const deposit = { externalId: CREDIT_ID, depositInvoice: invoice, depositAmount: String(amountSat), paymentHash };
    const session = { id: 'x', realm: 'shop', method: 'lightning', intent: 'session' };
    answer.headers.append('www-authenticate', formatL402Challenge({ macaroon: toBase64(macaroon), invoice }));
    answer.headers.append(
      'www-authenticate',
      formatPaymentChallenge({ ...session, request: encodeJson({ ...terms, ...deposit }) }),
    );
    return answer;
  }
}

const tell = (lie: Lie, trueMsat: Msat, allMsat: Msat): Msat =>
  ({
    true: trueMsat,
    roundedUp: toMsat(toSatCeil(trueMsat)),
    roundedDown: toMsat(toSatFloor(trueMsat)),
    oneMore: trueMsat + 1n,
    oneLess: maxOf(trueMsat - 1n, 0n),
    zero: 0n,
    twice: 2n * trueMsat,
    all: allMsat,
  })[lie];

const sleep = (durationMs: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, durationMs));

/** Sends a part each second, whether that is paid for or not. */
function flow({ price, reply, account }: Visit): ReadableStream<Uint8Array> {
  let parts = 0;
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    if (parts === PARTS) return controller.close();
    if (parts++ > 0 && reply.does === 'cut') return controller.error(new TypeError('terminated'));
    await sleep(PART_MS);
    account.spentMsat += price.partMsat;
    controller.enqueue(new Uint8Array(PART_BYTES));
  };
  return new ReadableStream({ pull }, { highWaterMark: 0 });
}
