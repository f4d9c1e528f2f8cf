/** Several instances of one app on one store, before a node that pays refunds and counts sales. */
import type { Input, Output } from '../../../src/features/all/contract.ts';
import {
  paywall,
  type FetchHandler,
  type Paywall,
  type PaywallOptions,
  type PriceOf,
} from '../../../src/sdk/paywall/paywall.ts';
import { exampleOutput, TOKEN } from '../api/fake-node.ts';
import { FakeStreams } from './fake-streams.ts';
import { sell, Shop, type Ask } from './shop.ts';

export type Place = { readonly folder: string } | { readonly store: string };

export const REFUND_FEE_MSAT = 30n;

export const paysBack = async ({ amountMsat = 0n }: Input<'refund'>): Promise<Output<'refund'>> => ({
  ...exampleOutput('refund'),
  amountMsat: amountMsat - REFUND_FEE_MSAT,
  feeMsat: REFUND_FEE_MSAT,
});

export class Instances {
  /** Tests change how the node answers a refund here. */
  refund: typeof paysBack = paysBack;
  refunds: Input<'refund'>[] = [];
  /** The price of a bitcoin in any currency. */
  rate = '100000.00';
  sold = { requests: 0, amountMsat: 0n };
  readonly shop: Shop = new Shop({
    refund: (input) => {
      this.refunds.push(input);
      return this.refund(input);
    },
    rate: async () => ({ ...exampleOutput('rate'), rate: this.rate }),
    reportsales: async (input) => this.#count(input),
  });
  readonly #lastReports = new Map<string, number>();
  readonly #running: Paywall[] = [];

  start(place: Place, options: Partial<PaywallOptions> = {}): Paywall {
    const { nodeUrl, problems } = this.shop;
    const challengesPerMinute = { perClient: 10_000, inAll: 10_000 };
    const onProblem: PaywallOptions['onProblem'] = (error) => void problems.push(error);
    const pay = paywall({ node: nodeUrl, token: TOKEN, challengesPerMinute, onProblem, ...place, ...options });
    this.#running.push(pay);
    return pay;
  }

  /** Ends all instances, the first one last. */
  async close(): Promise<void> {
    for (const pay of this.#running.splice(0).toReversed()) await pay.close();
  }

  /** Ends all instances, and lets the node forget them. */
  async reset(): Promise<void> {
    await this.close();
    this.refund = paysBack;
    this.refunds = [];
    this.sold = { requests: 0, amountMsat: 0n };
    this.shop.problems.length = 0;
    this.shop.streams = new FakeStreams();
    this.#lastReports.clear();
  }

  /** Counts a report as a node does: only if its number is above the last one. */
  #count({ source = '', sequence, rows }: Input<'reportsales'>): Output<'reportsales'> {
    const counted = sequence > (this.#lastReports.get(source) ?? 0);
    if (!counted) return { ...exampleOutput('reportsales'), counted };
    this.#lastReports.set(source, sequence);
    for (const { requests, msat } of rows) {
      this.sold = { requests: this.sold.requests + requests, amountMsat: this.sold.amountMsat + msat };
    }
    return { ...exampleOutput('reportsales'), counted };
  }
}

/** Sells what `handler` returns at one instance. */
export const sellAt = (pay: Paywall, price: PriceOf<Request>, handler?: FetchHandler): Ask =>
  sell({ pay }, price, handler);

/** A promise that a test resolves, so that a handler stays at work until then. */
export function latch(): { readonly opened: Promise<void>; open(): void } {
  let open = (): void => {};
  return { opened: new Promise<void>((resolve) => (open = resolve)), open: () => open() };
}
