/** Does the moves by which whole nodes ask for money, are paid, and buy channels. */
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { toMsat, type Msat } from '../../../../../protocols/units.ts';
import type { NodeApi } from '../../../../api/contract.ts';
import type { Party, TradeDeed } from './deeds.ts';
import type { Owner } from './owner.ts';
import type { Stage } from './stage.ts';

/** A payment that nobody holds has ended after this time, also if a channel is opened for it. */
const PAYMENT_MS = 2_000;

type Request = Extract<TradeDeed, { count: number }>;

export class Trade {
  /** The payment hashes of the orders, by their labels. */
  readonly orders = new Map<string, Set<string>>();
  readonly #stage: Stage;
  #numRequests = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  do(move: TradeDeed): Promise<void> {
    const owner = this.#stage.owner(move.owner);
    if (move.kind === 'decide') return this.#decide(owner, move.settle);
    return move.kind === 'buy' ? this.#buy(owner, move) : this.#sell(owner, move);
  }

  async #sell(shop: Owner, move: Request): Promise<void> {
    const { kind, payer, sat, count, again } = move;
    const { mesh, note } = this.#stage;
    const labels = Array.from({ length: count }, () => `${kind} ${(this.#numRequests += 1)}`);
    for (let round = again === true ? 2 : 1; round > 0; round--) {
      const amountMsat = toMsat(BigInt(sat));
      const made = await shop.ask((api) =>
        Promise.all(labels.map((label) => this.#request(api, kind, amountMsat, label))),
      );
      if (made === undefined) return;
      if (kind === 'probe') return this.#probe(payer, made[0]?.invoice ?? '');
      await this.#pay(
        payer,
        made.map(({ invoice = '' }) => invoice),
      );
      await mesh.runFor(PAYMENT_MS);
      const listed = await shop.ask((api) => api.invoices({ paymentHash: made[0]?.paymentHash }));
      if (listed?.invoices[0]?.status === (kind === 'holdInvoice' ? 'accepted' : 'paid')) note(kind);
    }
  }

  async #request(
    api: NodeApi,
    kind: Request['kind'],
    amountMsat: Msat,
    label: string,
  ): Promise<{ readonly invoice?: string | undefined; readonly paymentHash: string }> {
    if (kind !== 'order') return kind === 'holdInvoice' ? api.holdinvoice({ amountMsat }) : api.invoice({ amountMsat });
    const order = await api.order({ amountMsat, label });
    this.orders.set(label, (this.orders.get(label) ?? new Set<string>()).add(order.paymentHash));
    return order;
  }

  async #probe(payer: Party, target: string): Promise<void> {
    const { mesh, note, owners } = this.#stage;
    const prober = owners.find(({ name }) => name === payer);
    const begun = await prober?.ask((api) => api.probe({ target }));
    await mesh.runFor(PAYMENT_MS);
    const listed = begun && (await prober?.ask((api) => api.probes({ paymentHash: begun.paymentHash })));
    if (listed?.probes[0]?.status === 'arrived') note('probe');
  }

  async #pay(payer: Party, invoices: readonly string[]): Promise<void> {
    const { owners, payments, neighbours } = this.#stage;
    const neighbour = neighbours.find(({ name }) => name === payer);
    if (neighbour !== undefined) return payments.payInvoices(neighbour, invoices.map(decodeInvoice));
    const owner = owners.find(({ name }) => name === payer);
    await owner?.ask((api) => Promise.all(invoices.map((invoice) => api.pay({ invoice }))));
  }

  async #decide(shop: Owner, settle: boolean): Promise<void> {
    const held = await shop.ask((api) => api.invoices({ status: 'accepted', limit: 1_000 }));
    const hashes = held?.invoices.map(({ paymentHash }) => ({ paymentHash })) ?? [];
    const decided = await shop.ask((api) =>
      Promise.all(hashes.map((each) => (settle ? api.settleinvoice(each) : api.cancelinvoice(each)))),
    );
    if (decided?.[0] !== undefined) this.#stage.note('decide');
  }

  async #buy(buyer: Owner, { provider, sat, payer }: Extract<TradeDeed, { kind: 'buy' }>): Promise<void> {
    const { mesh, note, owner } = this.#stage;
    const terms = { amountSat: BigInt(sat), provider: owner(provider).nodeId, maxPriceSat: BigInt(sat) / 2n };
    const purchase = await buyer.ask((api) => api.liquidityBuy(terms));
    if (purchase === undefined) return;
    buyer.orderedHashes.add(purchase.paymentHash);
    if (purchase.invoice !== undefined) await this.#pay(payer, [purchase.invoice]);
    await mesh.runFor(PAYMENT_MS);
    const { sales = [] } = (await owner(provider).ask((api) => api.liquiditySales({}))) ?? {};
    if (sales.some(({ kind, state }) => kind === 'order' && state !== 'awaitingPayment')) note('buy');
  }
}
