/** A node that pays invoices, as a payer sees it: with budgets of a day and a list of purchases. */
import { randomBytes } from 'node:crypto';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { encodeInvoice } from '../../../protocols/invoice/encode.ts';
import type { Currency } from '../../../protocols/invoice/prefix.ts';
import { readInvoiceTerms } from '../../../protocols/invoice/terms.ts';
import { sumOf } from '../../../protocols/units.ts';
import { ApiError } from '../../../src/api/api-error.ts';
import type {
  FundInput,
  NodePayment,
  NodePurchase,
  NodeStream,
  PayerNode,
  PayInput,
} from '../../../src/sdk/pay/node.ts';
import { makePurse } from './fake-payee.ts';

const secretKey = new Uint8Array(32).fill(0x77);
const preimages = new Map<string, Uint8Array>();

/** Makes an invoice that a `FakeWallet` can pay. */
export function sell(
  amountMsat: bigint | undefined,
  more: { readonly currency?: Currency; readonly ageSeconds?: number } = {},
): { readonly invoice: string; readonly paymentHash: string; readonly preimage: Uint8Array } {
  const preimage = new Uint8Array(randomBytes(32));
  const hash = sha256(preimage);
  preimages.set(hexOf(hash), preimage);
  const invoice = encodeInvoice(
    {
      currency: more.currency ?? 'bcrt',
      ...(amountMsat !== undefined && { amountMsat }),
      timestamp: Math.floor(Date.now() / 1_000) - (more.ageSeconds ?? 0),
      paymentHash: hash,
      paymentSecret: new Uint8Array(32).fill(2),
      description: 'quotes',
    },
    (digest) => secp256k1.signRecoverable(digest, secretKey),
  );
  return { invoice, paymentHash: hexOf(hash), preimage };
}

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

export class FakeWallet implements PayerNode {
  readonly bought = new Map<string, Mutable<NodePurchase>>();
  /** What others paid to this node's invoices, by payment hash. */
  readonly received = new Map<string, bigint>();
  /** The names of the methods that were called, in order. */
  readonly calls: string[] = [];
  /** The stream channel that the node has. */
  purse: string | undefined;
  /** For which payees the node has locked coins. */
  readonly funded: FundInput[] = [];
  /** Runs instead of an answer to `pay`: to lose it, to delay it, or to say that the payment is in flight. */
  disturb: ((settle: () => NodePayment) => NodePayment | Promise<NodePayment>) | undefined;

  /** What left the wallet. */
  get paidMsat(): bigint {
    return sumOf([...this.bought.values()].map(({ amountMsat }) => amountMsat));
  }

  async pay({ invoice, purchase }: PayInput): Promise<NodePayment> {
    this.calls.push('pay');
    const { paymentHash, amountMsat = 0n, currency, expiresAtMs } = readInvoiceTerms(invoice);
    const hash = hexOf(paymentHash);
    if (purchase === undefined) throw new Error('a payer names what it buys');
    if (currency !== 'bcrt') throw new ApiError('refused', 'invoice_wrong_network', 'expected lnbcrt…');
    if (expiresAtMs < Date.now()) throw new ApiError('refused', 'invoice_expired', 'the invoice expired');
    const { url, challenge, perDayMsat = 0n, perHostDayMsat = 0n } = purchase;
    const { host } = new URL(url);
    const ofHost = [...this.bought.values()].filter((other) => new URL(other.url).host === host);
    if (
      !this.bought.has(hash) &&
      (this.paidMsat + amountMsat > perDayMsat ||
        sumOf(ofHost.map((other) => other.amountMsat)) + amountMsat > perHostDayMsat)
    ) {
      throw new ApiError('forbidden', 'budget_exceeded', 'the budget of the day has too little left');
    }
    const settle = (): NodePayment => {
      const preimage = hexOf(preimages.get(hash) ?? bytesOf(''));
      const usage = { requests: 0, spentMsat: 0n, leftMsat: amountMsat };
      const createdAt = Math.floor(Date.now() / 1_000);
      if (!this.bought.has(hash)) {
        this.bought.set(hash, {
          paymentHash: hash,
          url,
          challenge,
          status: 'succeeded',
          amountMsat,
          createdAt,
          preimage,
          ...usage,
        });
      }
      return { status: 'succeeded', feeMsat: 0n, preimage };
    };
    return this.disturb === undefined ? settle() : this.disturb(settle);
  }

  async payment({ paymentHash }: { readonly paymentHash: string }): Promise<NodePayment> {
    this.calls.push('payment');
    const bought = this.bought.get(paymentHash);
    if (bought === undefined) throw new ApiError('notFound', 'not_found', 'there is no such payment');
    return { status: bought.status, feeMsat: 0n, preimage: bought.preimage };
  }

  async purchases({ by, host, unspent }: Parameters<PayerNode['purchases']>[0]): ReturnType<PayerNode['purchases']> {
    this.calls.push('purchases');
    const left = [...this.bought.values()].filter(({ leftMsat }) => leftMsat > 0n);
    if (by === undefined) return { purchases: left.filter(({ url }) => new URL(url).host === host).toReversed() };
    const hosts = new Map<string, { amountMsat: bigint; leftMsat: bigint }>();
    for (const { url, amountMsat, leftMsat } of unspent === true ? left : this.bought.values()) {
      const { host } = new URL(url);
      const sum = hosts.get(host) ?? { amountMsat: 0n, leftMsat: 0n };
      hosts.set(host, { amountMsat: sum.amountMsat + amountMsat, leftMsat: sum.leftMsat + leftMsat });
    }
    return { purchases: [], sums: [...hosts].map(([host, sum]) => ({ host, ...sum })) };
  }

  async updatepurchase(usage: Parameters<PayerNode['updatepurchase']>[0]): Promise<void> {
    this.calls.push('updatepurchase');
    const bought = this.bought.get(usage.paymentHash);
    if (bought !== undefined && usage.requests >= bought.requests) Object.assign(bought, usage);
  }

  async findstream(): Promise<{ readonly stream?: NodeStream | undefined }> {
    this.calls.push('findstream');
    return { stream: this.purse === undefined ? undefined : { purse: this.purse } };
  }

  async fundstream(input: FundInput): Promise<NodeStream> {
    this.funded.push(input);
    this.purse = makePurse({ payee: input.payee, capacitySat: input.capacitySat });
    return { purse: this.purse };
  }

  async invoice(): ReturnType<PayerNode['invoice']> {
    this.calls.push('invoice');
    return sell(undefined);
  }

  /** Takes a payment to an invoice of this node. */
  receive(invoice: string, amountMsat: bigint): boolean {
    const hash = hexOf(readInvoiceTerms(invoice).paymentHash);
    if (!this.received.has(hash)) this.received.set(hash, amountMsat);
    return true;
  }

  async invoices({ paymentHash }: { readonly paymentHash: string }): ReturnType<PayerNode['invoices']> {
    return { invoices: [{ receivedMsat: this.received.get(paymentHash) }] };
  }
}
