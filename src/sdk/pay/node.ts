/** Calls a node's API from Node.js or a browser, without the schemas of the whole API. */
import type { Msat, Sat } from '../../../protocols/units.ts';
import { ApiError, ConnectionError, kindOfStatus } from '../../api/api-error.ts';
import type { ReceivedAmounts } from '../../common/paid-amount.ts';
import type { Standing } from '../../lightning/payments/http-records/allowance-terms.ts';
import { requestOf, sendByFetch } from '../client/request.ts';

export interface PayInput {
  readonly invoice: string;
  readonly maxFeeMsat?: Msat;
  readonly timeoutSeconds?: number;
  readonly purchase?: {
    readonly url: string;
    readonly challenge: string;
    readonly perDayMsat?: Msat;
    readonly perHostDayMsat?: Msat;
  };
}

/** What a payer must see of a payment. */
export interface NodePayment {
  readonly status: 'inFlight' | 'succeeded' | 'failed';
  readonly feeMsat: Msat;
  readonly preimage?: string | undefined;
  readonly failure?: { readonly code: string; readonly message: string } | undefined;
}

/** What a payer must see of a purchase. */
export interface NodePurchase {
  readonly paymentHash: string;
  readonly url: string;
  readonly status: NodePayment['status'];
  readonly amountMsat: Msat;
  readonly requests: number;
  readonly spentMsat: Msat;
  readonly leftMsat: Msat;
  /** In seconds since 1970. */
  readonly createdAt: number;
  readonly challenge?: string | undefined;
  readonly preimage?: string | undefined;
}

/** What the node has bought at one host. */
export interface PurchaseSum {
  readonly host?: string | undefined;
  readonly amountMsat?: Msat;
  readonly leftMsat: Msat;
}

/** What a payer must see of a stream channel of its node. */
export interface NodeStream {
  /** The key of the channel, with all that a payment takes. */
  readonly purse: string;
}

/** The most that may be paid in any 24 hours. */
export interface DayLimits {
  readonly perDayMsat: Msat;
  readonly perHostDayMsat: Msat;
}

/** How a node is asked for a part of the day's budget, which is then paid through a stream channel. */
export interface AllowanceInput extends DayLimits {
  readonly id: string;
  readonly url: string;
  /** What the allowance is to have in all, as far as the limits allow. */
  readonly amountMsat: Msat;
  /** The call fails if they allow less. */
  readonly leastMsat: Msat;
  readonly channel?: string;
  readonly standing?: Standing;
}

export interface Allowed {
  readonly amountMsat: Msat;
  /** How far the programs with the same token have come in the channel. */
  readonly standing?: Standing | undefined;
}

/** How a node is asked to lock coins for a server. */
export interface FundInput {
  readonly payee: string;
  readonly payeeKey: string;
  readonly payeeSalt: string;
  readonly blocks: number;
  readonly capacitySat: Sat;
  /** The fees of the channel count against these. */
  readonly limits?: { readonly [Name in keyof DayLimits]?: Msat | undefined } | undefined;
}

/** The methods of the API that a payer calls. The client of `runnel/client` has them all. */
export interface PayerNode {
  pay(input: PayInput, signal?: AbortSignal): Promise<NodePayment>;
  payment(input: { readonly paymentHash: string }, signal?: AbortSignal): Promise<NodePayment>;
  purchases(
    input: { readonly by?: 'host'; readonly host?: string; readonly unspent?: boolean; readonly limit?: number },
    signal?: AbortSignal,
  ): Promise<{
    readonly purchases: readonly NodePurchase[];
    /** Present if `by` is given. */
    readonly sums?: readonly PurchaseSum[] | undefined;
  }>;
  updatepurchase(
    input: {
      readonly paymentHash: string;
      readonly requests: number;
      readonly spentMsat: Msat;
      readonly leftMsat: Msat;
      readonly closed?: boolean;
    },
    signal?: AbortSignal,
  ): Promise<unknown>;
  invoice(
    input: { readonly description?: string; readonly temporary?: boolean },
    signal?: AbortSignal,
  ): Promise<{ readonly invoice?: string | undefined; readonly paymentHash: string }>;
  invoices(
    input: { readonly paymentHash: string },
    signal?: AbortSignal,
  ): Promise<{ readonly invoices: readonly ReceivedAmounts[] }>;
  /** Without these two, the payer pays by credit alone. */
  findstream?(
    input: { readonly payee: string },
    signal?: AbortSignal,
  ): Promise<{ readonly stream?: NodeStream | undefined }>;
  fundstream?(input: FundInput, signal?: AbortSignal): Promise<NodeStream>;
  /** Without this one, the program counts by itself what it pays through stream channels. */
  allowance?(input: AllowanceInput, signal?: AbortSignal): Promise<Allowed>;
}

/** Makes the calls to the node at an address. They reject as those of `runnel/client` do. */
export function connectNode(url: string, token: string): PayerNode {
  const call =
    (route: string) =>
    async (input: object, signal?: AbortSignal): Promise<never> => {
      let status: number;
      let json: unknown;
      try {
        // With `cache: 'no-store'`, Chromium would repeat the preflight before each call.
        const answer = await sendByFetch({ url, token }, requestOf(route, input), { signal });
        ({ status } = answer);
        json = JSON.parse(answer.text, readAmount);
      } catch (cause) {
        if (signal?.aborted === true) throw cause;
        const hint = 'start the node, or correct the address: `runnel getinfo` shows the port of its API';
        const [code, what] =
          cause instanceof SyntaxError
            ? (['bad_answer', `the answer from ${url} is not that of a node`] as const)
            : (['unreachable', `no node answers at ${url}`] as const);
        throw new ConnectionError(code, url, what, { hint, cause });
      }
      if (status === 200) return json as never;
      const { code = 'bad_answer', message = `status ${status}`, hint, details } = Object(json) as Partial<ApiError>;
      throw new ApiError(kindOfStatus(status), code, message, {
        ...(hint !== undefined && { hint }),
        ...(details !== undefined && { details }),
      });
    };
  return {
    pay: call('POST /v1/payments'),
    payment: call('GET /v1/payments/{paymentHash}'),
    purchases: call('GET /v1/purchases'),
    updatepurchase: call('POST /v1/purchases/{paymentHash}'),
    invoice: call('POST /v1/invoices'),
    invoices: call('GET /v1/invoices'),
    findstream: call('GET /v1/streams/find'),
    fundstream: call('POST /v1/streams/fund'),
    allowance: call('POST /v1/allowances'),
  };
}

/** Amounts are decimal strings in JSON, and their names end in the unit. */
const readAmount = (name: string, value: unknown): unknown =>
  name.endsWith('Msat') && typeof value === 'string' && /^\d{1,20}$/.test(value) ? BigInt(value) : value;
