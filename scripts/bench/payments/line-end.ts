import type { Msat } from '../../../protocols/units.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { ApiError, ConnectionError, type Calls, type Output } from '../../../src/sdk/client/client.ts';
import { keepPaying, type Load, type Outcome, type Until } from './load.ts';

/** Drives the first or last node of a line, and keeps its books from the answers alone. */
export class LineEnd {
  readonly node: NodeProcess;
  readonly #calls: Calls;
  #localMsat: Msat;
  #sent = 0;
  #received = 0;

  private constructor(node: NodeProcess, calls: Calls, localMsat: Msat) {
    this.node = node;
    this.#calls = calls;
    this.#localMsat = localMsat;
  }

  static async open(node: NodeProcess): Promise<LineEnd> {
    const { channels } = await node.client.balance();
    return new LineEnd(node, await node.client.calls(), channels.localMsat);
  }

  get localMsat(): Msat {
    return this.#localMsat;
  }

  pay(payee: LineEnd, load: Load, until: Required<Until>): Promise<Outcome> {
    return keepPaying(load, until, async () => {
      try {
        const { status, failure } = await this.#payOnce(payee, load);
        return status === 'succeeded' ? undefined : (failure?.code ?? status);
      } catch (error) {
        if (!(error instanceof ApiError) || error instanceof ConnectionError) throw error;
        return error.code;
      }
    });
  }

  /** Returns the node's balance and counts in words. Throws unless they are those of the books. */
  async checkBooks(): Promise<string> {
    const { client, name } = this.node;
    const { channels } = await client.balance();
    const sent = await client.payments({ status: 'succeeded', limit: 1 });
    const received = await client.invoices({ status: 'paid', limit: 1 });
    const expected = booksText(this.#localMsat, this.#sent, this.#received);
    const got = booksText(channels.localMsat, sent.total, received.total);
    if (got !== expected) throw new Error(`${name}: expected ${expected}, got ${got}`);
    return `${name} has ${got}, as expected`;
  }

  async #payOnce(payee: LineEnd, { amountMsat, isByHttp, isKeysend }: Load): Promise<Output<'pay'>> {
    const from = isByHttp ? this.node.client : this.#calls;
    const to = isByHttp ? payee.node.client : payee.#calls;
    const payment = isKeysend
      ? await from.keysend({ nodeId: payee.node.id, amountMsat })
      : await from.pay({ invoice: (await to.invoice({ amountMsat })).invoice ?? '' });
    if (payment.status === 'succeeded') {
      this.#localMsat -= amountMsat + payment.feeMsat;
      this.#sent++;
      payee.#localMsat += amountMsat;
      payee.#received++;
    }
    return payment;
  }
}

const booksText = (localMsat: Msat, sent: number, received: number): string =>
  `${localMsat} msat after ${sent} payments sent and ${received} received`;
