/** A paywall before a node that makes invoices and knows their preimages, and clients that pay them. */
import { randomBytes } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { parseChallenges, type Challenge } from '../../../protocols/http402/challenges.ts';
import { formatL402Credential, l402ChallengeOf } from '../../../protocols/http402/l402.ts';
import { parseReceipt, type Receipt } from '../../../protocols/http402/payment-scheme.ts';
import type { ApiServer } from '../../../src/daemon/http/server.ts';
import type { Api } from '../../../src/features/all/contract.ts';
import {
  paywall,
  type FetchHandler,
  type Paywall,
  type PaywallError,
  type PaywallOptions,
  type PriceOf,
} from '../../../src/sdk/paywall/paywall.ts';
import { fakeNode, serve, TOKEN, type FakeNode } from '../api/fake-node.ts';
import { FakeStreams } from './fake-streams.ts';

/** What an invoice was for, and its secret. */
interface Sold {
  readonly preimage: Uint8Array;
  readonly amountMsat: bigint;
}

/** Its node takes a second to start, so tests share it and open a paywall each. */
export class Shop {
  readonly node: FakeNode;
  /** What the paywall told its developer. */
  readonly problems: PaywallError[] = [];
  /** The stream channels that pay the running paywall. */
  streams = new FakeStreams();
  readonly #folder = mkdtempSync(join(tmpdir(), 'runnel-paywall-'));
  readonly #invoices = new Map<string, Sold>();
  #server: ApiServer | undefined;
  #port = 0;
  #pay: Paywall | undefined;
  #opened = 0;

  constructor(overrides: Partial<Api> = {}) {
    this.node = fakeNode({
      showtoken: async () => ({ all: true }),
      invoice: async ({ amountMsat = 0n }) => this.#makeInvoice(amountMsat),
      streamterms: async () => this.streams.terms,
      acceptstream: async (input) => this.streams.accept(input),
      reportstreams: async (input) => this.streams.report(input),
      ...overrides,
    });
  }

  /** The running paywall. */
  get pay(): Paywall {
    if (this.#pay === undefined) throw new Error('the shop is not open');
    return this.#pay;
  }

  get nodeUrl(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  /** The folder of the running paywall. */
  get folder(): string {
    return join(this.#folder, String(this.#opened));
  }

  async startNode(): Promise<void> {
    this.#server = await serve(this.node, undefined, this.#port);
    this.#port = this.#server.port;
  }

  async stopNode(): Promise<void> {
    await this.#server?.close();
    this.#server = undefined;
  }

  /** Opens a paywall that has sold nothing yet. */
  open(options: Partial<PaywallOptions> = {}): Paywall {
    this.#opened++;
    this.problems.length = 0;
    this.streams = new FakeStreams();
    return this.reopen(options);
  }

  /** Opens the paywall again after `close`. */
  reopen(options: Partial<PaywallOptions> = {}): Paywall {
    this.#pay = paywall({
      node: this.nodeUrl,
      token: TOKEN,
      folder: this.folder,
      onProblem: (error) => void this.problems.push(error),
      ...options,
    });
    return this.#pay;
  }

  /**
   * Opens a paywall on the files as they are now, as after a crash. What the one before still answers must be ignored.
   * Resolves when that has ended.
   */
  async crash(): Promise<void> {
    const before = this.#pay;
    const { folder } = this;
    this.#opened++;
    mkdirSync(this.folder);
    for (const file of ['paywall.db', 'paywall.db-wal']) {
      if (existsSync(join(folder, file))) copyFileSync(join(folder, file), join(this.folder, file));
    }
    this.reopen();
    await before?.close();
  }

  async close(): Promise<void> {
    await this.#pay?.close();
    this.#pay = undefined;
  }

  async end(): Promise<void> {
    await this.close();
    await this.stopNode();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Pays an invoice, and returns what a payer learns by that. */
  preimageOf(invoice: string): Uint8Array {
    return this.#sold(invoice).preimage;
  }

  amountOf(invoice: string): bigint {
    return this.#sold(invoice).amountMsat;
  }

  #sold(invoice: string): Sold {
    const sold = this.#invoices.get(invoice);
    if (sold === undefined) throw new Error('the node did not make this invoice');
    return sold;
  }

  async #makeInvoice(amountMsat: bigint) {
    const preimage = new Uint8Array(randomBytes(32));
    const paymentHash = hexOf(sha256(preimage));
    const invoice = `lnbcrt1${paymentHash}`;
    this.#invoices.set(invoice, { preimage, amountMsat });
    const createdAt = Math.floor(Date.now() / 1000);
    return { paymentHash, invoice, amountMsat, status: 'open' as const, createdAt, expiresAt: createdAt + 900 };
  }
}

/** Asks for something that costs money. */
export type Ask = (
  authorization?: string,
  headers?: Readonly<Record<string, string>>,
  method?: string,
) => Promise<Response>;

/** Sells what `handler` returns, and returns how to ask for it. */
export function sell(
  shop: Pick<Shop, 'pay'>,
  price: PriceOf<Request>,
  handler: FetchHandler = () => new Response('42'),
): Ask {
  const paid = shop.pay.fetch(price, handler);
  return (authorization, headers, method = 'GET') =>
    paid(
      new Request('http://localhost/quote', {
        method,
        headers: { ...headers, ...(authorization !== undefined && { authorization }) },
      }),
    );
}

/** The challenges of a 402. */
export const challengesOf = (response: Response): readonly Challenge[] =>
  parseChallenges(response.headers.get('www-authenticate') ?? '');

/** The invoice of a 402. */
export function invoiceOf(response: Response): string {
  const challenge = l402ChallengeOf(challengesOf(response));
  if (challenge === undefined) throw new Error(`expected an L402 challenge, got status ${response.status}`);
  return challenge.invoice;
}

/** Pays a 402, and returns the `Authorization` that it buys. */
export function payFor(shop: Shop, response: Response): string {
  const { macaroon = '' } = l402ChallengeOf(challengesOf(response)) ?? {};
  return formatL402Credential({ macaroon, preimage: shop.preimageOf(invoiceOf(response)) });
}

/** The receipt of an answer that was paid for. */
export const receiptOf = (response: Response): Receipt => parseReceipt(response.headers.get('payment-receipt') ?? '');
