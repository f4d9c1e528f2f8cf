import type { Msat } from '../../../protocols/units.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { keepPaying, type Load, type Outcome, type Until } from './load.ts';
import { asFailure, payInvoice, runnelTill, type Till } from './till.ts';

export type ChannelsBalance = Readonly<Record<'localMsat' | 'offeredHtlcsMsat' | 'receivedHtlcsMsat', Msat>>;

/** A line needs this much of each node. A node of a cluster has it. */
export interface LineNode {
  readonly name: string;
  readonly id: string;
  readonly process: { readonly pid: number | undefined };
  readonly client: { balance(): Promise<{ readonly channels: ChannelsBalance }> };
}

/** Drives the first or last node of a line, and keeps its books from the answers alone. */
export class LineEnd {
  readonly node: LineNode;
  readonly #till: Till;
  #localMsat: Msat;
  #sent = 0;
  #received = 0;

  private constructor(node: LineNode, till: Till, localMsat: Msat) {
    this.node = node;
    this.#till = till;
    this.#localMsat = localMsat;
  }

  static async open(node: NodeProcess): Promise<LineEnd> {
    return LineEnd.withTill(node, await runnelTill(node));
  }

  static async withTill(node: LineNode, till: Till): Promise<LineEnd> {
    return new LineEnd(node, till, (await node.client.balance()).channels.localMsat);
  }

  get localMsat(): Msat {
    return this.#localMsat;
  }

  pay(payee: LineEnd, load: Load, until: Required<Until>): Promise<Outcome> {
    return keepPaying(load, until, async () => {
      const paid = await (load.isKeysend
        ? this.#till.keysend?.(payee.node.id, load).catch(asFailure)
        : payInvoice(this.#till, payee.#till, load));
      if (paid === undefined) throw new Error(`${this.node.name} makes no payments without an invoice`);
      if (paid.failure !== undefined) return paid.failure;
      this.#localMsat -= load.amountMsat + paid.feeMsat;
      this.#sent++;
      payee.#localMsat += load.amountMsat;
      payee.#received++;
      return undefined;
    });
  }

  /** Returns the node's balance and counts in words. Throws unless they are those of the books. */
  async checkBooks(): Promise<string> {
    const { client, name } = this.node;
    const { channels } = await client.balance();
    const { sent = this.#sent, received = this.#received } = (await this.#till.counts?.()) ?? {};
    const expected = booksText(this.#localMsat, this.#sent, this.#received);
    const got = booksText(channels.localMsat, sent, received);
    if (got !== expected) throw new Error(`${name}: expected ${expected}, got ${got}`);
    return `${name} has ${got}, as expected`;
  }
}

const booksText = (localMsat: Msat, sent: number, received: number): string =>
  `${localMsat} msat after ${sent} payments sent and ${received} received`;
