/** Sells coffee for Lightning payments. Each order is delivered once, and only after it is paid. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiError, type Client, type EventSubscription } from 'runnel/client';

export const PRICE_MSAT = 2_500_000n;
/** An invoice's label names its order. The node may have other invoices too. */
const LABEL = 'order-';
const PAUSE_MS = 100;
const MAX_TRIES = 6;

export class Shop {
  readonly #node: Client;
  readonly #deliver: (order: string) => void;
  /** A real shop keeps this in its database, and writes it in one transaction with the delivery. */
  readonly #delivered = new Set<string>();
  readonly #watching: Promise<void>;
  #events: EventSubscription | undefined;
  #isOpen = true;

  constructor(node: Client, deliver: (order: string) => void) {
    this.#node = node;
    this.#deliver = deliver;
    this.#watching = this.#watch();
  }

  /** Returns the invoice of an order. Asking again gives the same invoice. */
  async invoice(order: string): Promise<string> {
    const label = LABEL + order;
    try {
      await patiently(() => this.#node.invoice({ amountMsat: PRICE_MSAT, description: 'coffee', label }));
    } catch (error) {
      // The node has made the invoice before, perhaps for a call whose answer was lost.
      if (!(error instanceof ApiError && error.code === 'label_taken')) throw error;
    }
    return (await this.#find(order)).invoice ?? '';
  }

  isDelivered(order: string): boolean {
    return this.#delivered.has(order);
  }

  /** Gives an order's money back to an invoice of the customer. Resolves with whether the money has arrived. */
  async refund(order: string, invoice: string): Promise<boolean> {
    const { paymentHash } = await this.#find(order);
    // A repeated refund to the same invoice pays once.
    let payment: { paymentHash: string; status: string } = await patiently(() =>
      this.#node.refund({ paymentHash, invoice }),
    );
    // A payment in flight has neither arrived nor failed.
    while (payment.status === 'inFlight') {
      await sleep(PAUSE_MS);
      payment = await patiently(() => this.#node.payment({ paymentHash: payment.paymentHash }));
    }
    return payment.status === 'succeeded';
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    this.#events?.close();
    await this.#watching;
  }

  async #find(order: string) {
    const { invoices } = await patiently(() => this.#node.invoices({ label: LABEL + order }));
    if (invoices[0] === undefined) throw new Error(`there is no order ${order}`);
    return invoices[0];
  }

  /** Listens first and looks at the list then, so that no payment falls between the two. */
  async #watch(): Promise<void> {
    while (this.#isOpen) {
      try {
        this.#events = await this.#node.events(['invoice']);
        await this.#catchUp();
        if (!this.#isOpen) return;
        for await (const event of this.#events) if (event.type === 'invoice') this.#heard(event);
      } catch (error) {
        if (!isPassing(error)) throw error;
        await sleep(PAUSE_MS);
      } finally {
        this.#events?.close();
      }
    }
  }

  /** The node does not repeat the events that came while nobody listened. */
  async #catchUp(): Promise<void> {
    let cursor: string | undefined;
    do {
      const page = await this.#node.invoices({ status: 'paid', cursor });
      for (const invoice of page.invoices) this.#heard(invoice);
      cursor = page.next;
    } while (cursor !== undefined);
  }

  #heard({ label, status }: { label?: string; status: string }): void {
    if (status !== 'paid' || !label?.startsWith(LABEL)) return;
    const order = label.slice(LABEL.length);
    if (this.#delivered.has(order)) return;
    this.#delivered.add(order);
    this.#deliver(order);
  }
}

const isPassing = (error: unknown): boolean => error instanceof ApiError && error.kind === 'unavailable';

/** Repeats a call while the node is away. The node may have carried it out, so it must be safe to repeat. */
async function patiently<Result>(call: () => Promise<Result>): Promise<Result> {
  for (let tries = 1; ; tries++) {
    try {
      return await call();
    } catch (error) {
      if (!isPassing(error) || tries === MAX_TRIES) throw error;
      await sleep(PAUSE_MS * 2 ** (tries - 1));
    }
  }
}
