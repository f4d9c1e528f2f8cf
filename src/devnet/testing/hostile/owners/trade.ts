/** Does the moves by which whole nodes ask for money, are paid, and buy channels. */
import { hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { maxOf, minOf, toMsat, type Msat } from '../../../../../protocols/units.ts';
import type { NodeApi } from '../../../../features/all/contract.ts';
import { NEIGHBOURS } from '../layouts.ts';
import type { Action, Party } from '../moves.ts';
import type { World } from '../world.ts';
import type { Owner } from './owner.ts';
import { meansMsat } from './payers.ts';
import type { WalletApp } from './wallet-app.ts';
import { Witness, type Handout, type Trial } from './witness.ts';

/** A payment that nobody holds has ended after this time, also if a channel is opened for it. */
const PAYMENT_MS = 2_000;
/** More payments of whole nodes at once would only take long. This many make more dust than a channel allows. */
const MAX_REQUESTS = 60;

type Request = Action<'order' | 'invoice' | 'holdInvoice' | 'probe' | 'offer'>;
type Sale = Action<`saleBy${'Invoice' | 'Order' | 'App' | 'Cart'}`>;

export class Trade {
  /** The payment hashes of the orders, by their labels. */
  readonly orders = new Map<string, Set<string>>();
  readonly trials: Trial[] = [];
  readonly #world: World;
  readonly #app: WalletApp;
  #numRequests = 0;

  constructor(world: World, app: WalletApp) {
    this.#world = world;
    this.#app = app;
  }

  do(move: Request | Sale | Action<'decide' | 'buy' | 'cart'>): Promise<void> {
    const owner = this.#world.owner(move.owner);
    if (move.kind === 'decide') return this.#decide(owner, move.settle);
    if (move.kind === 'buy') return this.#buy(owner, move);
    if (move.kind === 'cart') return this.#fillCart(owner, move);
    if (move.kind === 'offer') return this.#offer(owner, move);
    return 'count' in move ? this.#sell(owner, move) : this.#sellOne(owner, move);
  }

  async #sell(shop: Owner, move: Request): Promise<void> {
    const { kind, sat, count, again } = move;
    const payer = this.#payerOf(shop, move);
    const labels = Array.from({ length: Math.min(count, MAX_REQUESTS) }, () => `${kind} ${(this.#numRequests += 1)}`);
    for (let round = again === true ? 2 : 1; round > 0; round--) {
      const amountMsat = toMsat(BigInt(sat));
      const ask = () =>
        shop.ask((api) => Promise.all(labels.map((label) => this.#request(api, kind, amountMsat, label))));
      const made = kind === 'probe' ? await ask() : await this.#askAndPay(shop, payer, kind, ask);
      if (made === undefined) return;
      if (kind === 'probe') return this.#probe(payer, made[0]?.invoice ?? '');
      const listed = await shop.ask((api) => api.invoices({ paymentHash: made[0]?.paymentHash }));
      if (listed?.invoices[0]?.status === (kind === 'holdInvoice' ? 'accepted' : 'paid')) this.#world.note(kind);
    }
  }

  /** Only a whole node can ask for the invoice of an offer. */
  async #offer(shop: Owner, { payer, sat, count }: Request): Promise<void> {
    const { owners, mesh, note } = this.#world;
    const buyer = owners.find(({ name }) => name === payer) ?? owners.find((each) => each !== shop);
    const made = await shop.ask((api) =>
      api.offer({ amountMsat: toMsat(BigInt(sat)), description: `item ${(this.#numRequests += 1)}` }),
    );
    if (made === undefined || buyer === undefined) return;
    const length = Math.min(count, MAX_REQUESTS);
    const paid = await buyer.ask((api) => Promise.all(Array.from({ length }, () => api.pay({ invoice: made.offer }))));
    await mesh.runFor(PAYMENT_MS);
    const listed = paid && (await shop.ask((api) => api.invoices({ paymentHash: paid[0]?.paymentHash })));
    if (listed?.invoices[0]?.status === 'paid') note('offer');
  }

  async #fillCart(shop: Owner, { cart, sat }: Action<'cart'>): Promise<void> {
    const made = await shop.ask((api) => this.#request(api, 'order', toMsat(BigInt(sat)), `cart ${cart}`));
    if (made !== undefined) this.#world.note('cart');
  }

  async #sellOne(shop: Owner, move: Sale): Promise<void> {
    const { kind, sat } = move;
    const payer = this.#payerOf(shop, move);
    const amountMsat = await this.#amountOf(shop, payer, sat);
    if (amountMsat === undefined) return;
    const label = move.kind === 'saleByCart' ? `cart ${move.cart}` : `${kind} ${(this.#numRequests += 1)}`;
    const numBefore = this.trials.length;
    const made = await this.#askAndPay(shop, payer, kind, async () => {
      const handout = await (kind === 'saleByApp'
        ? (this.#world.deeds.zaps.maybeZap(amountMsat) ?? this.#app.makeInvoice(amountMsat))
        : shop.ask((api) => this.#request(api, kind === 'saleByInvoice' ? 'invoice' : 'order', amountMsat, label)));
      return handout && [handout];
    });
    if (this.trials[numBefore]?.isPaid === true) return this.#world.note(kind);
    // An invoice that stays open would give the next ones a warning, and so keep them from being judged.
    const invoice = made?.[0]?.invoice;
    if (invoice === undefined) return;
    await shop.ask((api) => api.cancelinvoice({ paymentHash: hexOf(decodeInvoice(invoice).paymentHash) }));
  }

  /** Another party buys if the one that was drawn cannot pay. */
  #payerOf(shop: Owner, { payer, sat }: Sale | Request): Party {
    const { owners } = this.#world;
    const wantedMsat = toMsat(typeof sat === 'number' ? BigInt(sat) : 1n);
    const parties = [payer, ...NEIGHBOURS, ...owners.map(({ name }) => name)];
    return parties.find((name) => name !== shop.name && meansMsat(this.#world, name, shop) >= wantedMsat) ?? payer;
  }

  /** The most is cut to what the payer has. */
  async #amountOf(shop: Owner, payer: Party, sat: Sale['sat']): Promise<Msat | undefined> {
    if (typeof sat === 'number') return toMsat(BigInt(sat));
    const { channels, purchase } = (await shop.ask((api) => api.receivable({}))) ?? {};
    const range = channels ?? purchase;
    if (range === undefined) return undefined;
    return sat === 'least' ? range.minMsat : maxOf(1n, minOf(range.maxMsat, meansMsat(this.#world, payer, shop)));
  }

  /** The payer tries each request at once, also one with a warning. */
  async #askAndPay<Made extends Handout>(
    shop: Owner,
    payer: Party,
    way: string,
    ask: () => Promise<Made[] | undefined>,
  ): Promise<Made[] | undefined> {
    const witness = new Witness(this.#world, shop, payer);
    const made = await ask();
    if (made !== undefined) {
      for (const each of made) witness.note(each);
      await this.#pay(
        payer,
        made.map(({ invoice = '' }) => invoice),
      );
      await this.#world.mesh.runFor(PAYMENT_MS);
    }
    this.trials.push(...witness.end(way));
    return made;
  }

  async #request(
    api: NodeApi,
    kind: Request['kind'],
    amountMsat: Msat,
    label: string,
  ): Promise<Handout & { readonly paymentHash: string }> {
    if (kind === 'invoice') return this.#world.deeds.zaps.invoice(api, amountMsat);
    if (kind !== 'order') return kind === 'holdInvoice' ? api.holdinvoice({ amountMsat }) : api.invoice({ amountMsat });
    const order = await api.order({ amountMsat, label });
    this.orders.set(label, (this.orders.get(label) ?? new Set<string>()).add(order.paymentHash));
    return order;
  }

  async #probe(payer: Party, target: string): Promise<void> {
    const { mesh, note, owners } = this.#world;
    const prober = owners.find(({ name }) => name === payer);
    const begun = await prober?.ask((api) => api.probe({ target }));
    await mesh.runFor(PAYMENT_MS);
    const listed = begun && (await prober?.ask((api) => api.probes({ paymentHash: begun.paymentHash })));
    if (listed?.probes[0]?.status === 'arrived') note('probe');
  }

  async #pay(payer: Party, invoices: readonly string[]): Promise<void> {
    const { owners, payments, neighbours } = this.#world;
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
    if (decided?.[0] !== undefined) this.#world.note('decide');
  }

  async #buy(buyer: Owner, { provider, sat, payer }: Action<'buy'>): Promise<void> {
    const { mesh, note, owner } = this.#world;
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
