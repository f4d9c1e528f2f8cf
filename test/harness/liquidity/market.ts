/** Sets up a provider with clients whose every move a test decides. */
import { onTestFinished } from 'vitest';
import type { ChannelEvent } from '../../../machines/channel/events.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { encodeInvoice } from '../../../protocols/invoice/encode.ts';
import type { LspsMethod, LspsParams, LspsResult } from '../../../protocols/lsps/methods.ts';
import { encodePayload } from '../../../protocols/onion/payload.ts';
import { encodeFeatures } from '../../../protocols/wire/features.ts';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { Output } from '../../../src/features/all/contract.ts';
import { defaultSelling, type SellingSettings } from '../../../src/features/selling/settings.ts';
import type { PaymentRecord } from '../../../src/lightning/payments/records.ts';
import { channelOf, offerByHand } from '../mesh/blinded.ts';
import { apiOf } from '../opening/trio.ts';

export const HOUR_MS = 60 * 60_000;
export const ORDER: LspsParams<'lsps1.create_order'> = {
  lsp_balance_sat: 200_000n,
  client_balance_sat: 0n,
  required_channel_confirmations: 1,
  funding_confirms_within_blocks: 6,
  channel_expiry_blocks: 10,
  announce_channel: false,
};

interface MarketOptions extends Pick<MeshOptions, 'policyOf'> {
  readonly selling?: Partial<SellingSettings>;
  /** The provider's wallet has these coins. By default only one of them can fund a channel. */
  readonly coinsSat?: readonly bigint[];
}

export class Client {
  /** Decides about each HTLC for an invoice of `jitInvoice`. */
  answer: (htlc: HtlcDetails) => 'claim' | 'fail' | 'stall' = () => 'claim';
  readonly offered: HtlcDetails[] = [];
  readonly self: MeshNode;
  readonly #market: Market;
  readonly #preimages = new Map<string, Uint8Array>();

  constructor(market: Market, self: MeshNode) {
    this.#market = market;
    this.self = self;
    const { payments } = self.node;
    const handle = payments.handle.bind(payments);
    payments.handle = (event, turn) => {
      if (event.type !== 'htlcNotice' || event.notice.type !== 'htlcReceived') return handle(event, turn);
      const { htlc } = event.notice;
      const paymentPreimage = this.#preimages.get(hexOf(htlc.paymentHash));
      this.offered.push(htlc);
      const answer = this.answer(htlc);
      if (paymentPreimage === undefined || answer === 'fail') return handle(event, turn);
      const claim = { type: 'removeHtlc', id: htlc.id, removal: { kind: 'fulfilled', paymentPreimage } } as const;
      if (answer === 'claim') turn.dispatch({ to: 'channel', channelIndex: event.channelIndex, event: claim });
    };
  }

  get balanceMsat(): bigint {
    return [...this.self.node.channels.all()].reduce((sum, { data }) => sum + data.toLocalMsat, 0n);
  }

  /** Gives an event to the client's first channel. */
  tell(event: Extract<ChannelEvent, { type: 'forceClose' | 'removeHtlc' }>): void {
    const channelIndex = channelOf(this.self, this.#market.provider).index;
    this.self.act(({ dispatcher }) => dispatcher.submit({ to: 'channel', channelIndex, event }));
  }

  call<M extends LspsMethod>(method: M, params: LspsParams<M>): Promise<LspsResult<M>> {
    return this.#market.mesh.outcome(this.self.node.lsps.call(this.#market.provider.nodeId, method, params));
  }

  async order(terms: Partial<typeof ORDER> = {}): Promise<{ readonly id: string; readonly invoice: string }> {
    const { order_id: id, payment } = await this.call('lsps1.create_order', { ...ORDER, ...terms });
    return { id, invoice: payment.bolt11!.invoice };
  }

  async stateOf({ id }: { readonly id: string }): Promise<string> {
    const { order_state: state, payment } = await this.call('lsps1.get_order', { order_id: id });
    return `${state} ${payment.bolt11!.state}`;
  }

  /** The provider is told `sizeMsat`, or no amount if that is null. The hint asks for `shortBy` too few blocks. */
  async jitInvoice(amountMsat: bigint, sizeMsat: bigint | null = amountMsat, shortBy = 0): Promise<string> {
    const { clock, signer, randomBytes } = this.self.node.options;
    const [params] = (await this.call('lsps2.get_info', {})).opening_fee_params_menu;
    const bought = await this.call('lsps2.buy', { opening_fee_params: params!, payment_size_msat: sizeMsat });
    const preimage = randomBytes(32);
    this.#preimages.set(hexOf(sha256(preimage)), preimage);
    const hint = {
      nodeId: bytesOf(this.#market.provider.nodeId),
      shortChannelId: bought.jit_channel_scid,
      feeBaseMsat: 0,
      feeProportionalMillionths: 0,
      cltvExpiryDelta: bought.lsp_cltv_expiry_delta - shortBy,
    };
    return encodeInvoice(
      {
        currency: 'bcrt',
        timestamp: Math.floor(clock.now() / 1_000),
        amountMsat,
        paymentHash: sha256(preimage),
        paymentSecret: randomBytes(32),
        description: '',
        expirySeconds: 86_400,
        routeHints: [[hint]],
        features: encodeFeatures({ var_onion_optin: 'required', payment_secret: 'required', basic_mpp: 'optional' }),
      },
      (hash) => signer.node.signInvoice(hash),
    );
  }
}

/** The payer has two channels of 1,000,000 sat to the provider, so a larger payment has two parts. */
export class Market {
  readonly mesh: Mesh;
  readonly payer: MeshNode;
  readonly provider: MeshNode;

  private constructor(mesh: Mesh) {
    this.mesh = mesh;
    this.payer = mesh.named('payer');
    this.provider = mesh.add('provider');
  }

  static async open({ selling, coinsSat = [12_000_000n, 150_000n], ...more }: MarketOptions = {}): Promise<Market> {
    const market = new Market(await Mesh.create({ seed: 'market', nodes: ['payer'], ...more }));
    const { mesh, payer, provider } = market;
    onTestFinished(() => mesh.end());
    provider.options = { selling: { ...defaultSelling, capitalSat: 10_000_000n, ...selling } };
    await mesh.chain.setFees({ estimate: 1_000 });
    provider.start();
    await mesh.runFor(100);
    mesh.chain.fund(coinsSat.map((amountSat) => ({ script: provider.node.wallet.newAddress().script, amountSat })));
    for (let count = 0; count < 2; count++)
      await mesh.outcome(mesh.openChannel(payer, provider, 1_000_000n, { announce: false }));
    await market.mine(1);
    return market;
  }

  /** Adds a connected node without coins. */
  async client({ trusts = true } = {}): Promise<Client> {
    const { mesh, provider } = this;
    const self = mesh.add(`client${mesh.nodes.length - 1}`);
    if (trusts) self.zeroConfPeers = [provider.nodeId];
    self.start();
    await mesh.runFor(100);
    await mesh.outcome(mesh.connect(self, provider));
    // A buyer stays connected, also when an opening fails.
    self.node.peers.want(provider.nodeId);
    self.node.peers.unwant = () => {};
    return new Client(this, self);
  }

  /** Adds clients, and resolves with what each one's move gives. */
  async crowd<T>(count: number, move: (client: Client, place: number) => Promise<T>): Promise<T[]> {
    const results: T[] = [];
    for (let place = 0; place < count; place++) results.push(await move(await this.client(), place));
    return results;
  }

  /** Begins a payment, and resolves with a function that returns it as it is then. */
  async begin(invoice: string): Promise<() => PaymentRecord> {
    const { paymentHash } = await this.mesh.outcome(this.payer.node.payments.pay({ invoice }));
    return () => this.payer.node.payments.getPayment(paymentHash);
  }

  /** Pays the invoices at once, and resolves with the statuses in which the payments end. */
  async pay(...invoices: readonly string[]): Promise<string[]> {
    const payments: (() => PaymentRecord)[] = [];
    for (const invoice of invoices) payments.push(await this.begin(invoice));
    while (payments.some((payment) => payment().status === 'inFlight')) {
      if (this.mesh.clock.now() > payments[0]!().createdAtMs + HOUR_MS) throw new Error('a payment hangs');
      await this.mesh.runFor(1_000);
      this.provider.start();
    }
    await this.mesh.runFor(1_000);
    return payments.map((payment) => payment().status);
  }

  /** Offers parts of these amounts for a just-in-time invoice, and lets the provider act on them. */
  async offerParts(invoice: string, amountsMsat: readonly bigint[]): Promise<void> {
    const { mesh, payer, provider } = this;
    const { paymentHash, payeeNodeId, routeHints } = decodeInvoice(invoice);
    const { nodeId, shortChannelId, cltvExpiryDelta } = routeHints[0]![0]!;
    const outgoingCltvValue = provider.node.feed.height + 20;
    const cltvExpiry = outgoingCltvValue + cltvExpiryDelta;
    for (const amountMsat of amountsMsat) {
      const onward = { amtToForwardMsat: amountMsat, outgoingCltvValue };
      const hops = [
        { nodeId, payload: encodePayload({ shortChannelId, ...onward }) },
        { nodeId: payeeNodeId, payload: encodePayload(onward) },
      ];
      offerByHand(mesh, payer, provider, { hops, paymentHash, amountMsat, cltvExpiry });
    }
    await mesh.runFor(10_000);
  }

  /** Mines blocks one by one, and lets the nodes act on each. */
  async mine(count: number): Promise<void> {
    for (let block = 0; block < count; block++) {
      await this.mesh.runFor(500);
      await this.mesh.mine(1);
    }
    await this.mesh.runFor(1_000);
  }

  /** Lets much time pass while the provider is down, which spares the simulation its timers. */
  async skip(durationMs: number): Promise<void> {
    await this.mesh.outcome(this.provider.stop());
    await this.mesh.runFor(durationMs);
    this.provider.start();
    await this.mesh.runFor(120_000);
    await this.mine(1);
  }

  report(): Promise<Output<'liquiditySales'>> {
    return apiOf(this.provider).liquiditySales({});
  }

  /** Returns the states of the sales, the oldest first. */
  get states(): string[] {
    return this.provider.node.features.selling.provider.sales.store
      .list()
      .map(({ state }) => state)
      .reverse();
  }

  /** Returns the codes with which the provider has failed forwards, each once. */
  get failures(): string[] {
    return [
      ...new Set(this.provider.node.payments.listForwards({}).forwards.flatMap(({ failureCode }) => failureCode ?? [])),
    ];
  }

  get walletSat(): bigint {
    const { confirmedSat, unconfirmedSat } = this.provider.node.wallet.balance();
    return confirmedSat + unconfirmedSat;
  }

  /** Returns the provider's transactions that wait for a block. */
  get fundings(): ReturnType<MeshNode['node']['wallet']['unconfirmedTransactions']> {
    return this.provider.node.wallet.unconfirmedTransactions();
  }

  rows(table: 'liquidity_sales' | 'jit_reservations'): number {
    return this.provider.database.all(`SELECT buyer FROM ${table}`).length;
  }
}
