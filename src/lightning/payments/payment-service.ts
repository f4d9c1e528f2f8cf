import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import type { Invoice, RouteHint } from '../../../protocols/invoice/invoice.ts';
import type { Currency } from '../../../protocols/invoice/prefix.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { PaymentsEvent, Turn, TurnParticipant } from '../../common/runtime/turn.ts';
import type { ForwardAnswer, ForwardQuestion } from '../hooks/forward-hook.ts';
import type { HookPoint } from '../hooks/hook-point.ts';
import type { RouteRequest } from '../routing/route-request.ts';
import type { Spender } from './budgets/budget.ts';
import type { DayLimits } from './budgets/budgets.ts';
import type { LaneCounts } from './forwarding/lanes.ts';
import type { AllowanceRecord } from './http-records/allowances.ts';
import { Purchases } from './http-records/purchases.ts';
import type { InTurnPayments } from './in-turn-payments.ts';
import type { InvoiceRequest, JitHint } from './receiving/invoice-maker.ts';
import { routeHintOf, routeHints } from './receiving/route-hints.ts';
import type { InvoiceRecord, PaymentRecord, ProbeRecord } from './records.ts';
import { Alternatives } from './sending/alternatives.ts';
import { circleRequest, type RebalanceRequest } from './sending/circles.ts';
import type { IdempotencyKey } from './sending/idempotency-keys.ts';
import { expiryMs } from './sending/payable.ts';
import {
  planInvoice,
  routeRequestFor,
  type FindRouteRequest,
  type HashRequest,
  type KeysendRequest,
  type Payer,
  type PaymentPlan,
  type PayRequest,
} from './sending/payment-request.ts';
import { PaymentStarter, type GivenRouteCall, type InvoiceCall, type PayOnce } from './sending/payment-starter.ts';
import type { ProbeRequest } from './sending/probe.ts';
import { Refunds, type RefundRequest } from './sending/refunds.ts';
import { missing } from './storage/archived.ts';
import type { StoredPayment } from './storage/payment-store.ts';
import { PaymentsReader } from './storage/payments-reader.ts';
import type { AcceptedHtlc } from './switch/accepted-htlcs.ts';
import type { ChannelDirectory } from './switch/directory.ts';
import type { InterceptTerms, InterceptedHtlcs } from './switch/htlc-interceptor.ts';
import { HtlcSwitch, type HtlcSwitchOptions } from './switch/htlc-switch.ts';
import type { HtlcStep } from './switch/htlc-watch.ts';
import type { Tip } from './tips/tip-store.ts';
import type { TipRequest } from './tips/tips.ts';

export type PaymentServiceOptions = Omit<HtlcSwitchOptions, 'stores' | 'labels' | 'purchases' | 'onSettled'> &
  Pick<Payer, 'nodeId' | 'chainHash'>;

interface Label {
  /** A name that the node's owner gives to the invoice or payment. */
  readonly label?: string;
}

/**
 * The API's entry point for payments, invoices and tips. Each request runs in a turn and is delegated to `HtlcSwitch`.
 * The dispatcher also reaches `HtlcSwitch` and its actors through this class.
 */
export class PaymentService extends PaymentsReader implements TurnParticipant<PaymentsEvent> {
  readonly purchases: Purchases;
  readonly alternatives: Alternatives;
  readonly inTurnApi: InTurnPayments;
  readonly #options: PaymentServiceOptions;
  readonly #payer: Payer;
  readonly #refunds: Refunds;
  readonly #actors: HtlcSwitch;
  readonly #starter: PaymentStarter;

  constructor(options: PaymentServiceOptions) {
    super(options.database);
    this.#options = options;
    const { stores, labels } = this;
    this.purchases = new Purchases(options.database);
    this.#payer = {
      ...options,
      isOwnInvoice: (hash, text) => stores.invoices.get(hash)?.invoice === text.toLowerCase(),
    };
    this.#refunds = new Refunds({
      payer: this.#payer,
      ...options,
      ...stores,
      live: () => this.#actors.payments.live(),
      liquidityFeeMsat: (paymentHash) => this.liquidityFeeMsat(paymentHash),
    });
    this.#actors = new HtlcSwitch({
      ...options,
      stores,
      labels,
      purchases: this.purchases,
      publish: (notice) => options.publish(this.complete(notice)),
      onSettled: (paymentHash) => this.#refunds.invoiceSettled(paymentHash),
    });
    this.alternatives = new Alternatives(options.database, this.#actors.payments);
    this.#starter = new PaymentStarter({
      ...options,
      payer: this.#payer,
      actors: this.#actors,
      alternatives: this.alternatives,
      labels,
      store: stores.payments,
    });
    this.inTurnApi = this.#actors.inTurnApi({
      plan: (request) => planInvoice(request, this.#payer, this.#actors.moment()),
      planRefund: (request, tokenId) => this.#refunds.plan(request, tokenId, this.#actors.moment()),
    });
  }

  /** Must be called once the channels are loaded. */
  start(): Promise<void> {
    return this.#actors.start();
  }

  /** Stops all timers. */
  stop(): void {
    this.#actors.stop();
  }

  handle(event: PaymentsEvent, turn: Turn): void {
    this.#actors.handle(event, turn);
  }

  endTurn(turn: Turn): void {
    this.#actors.endTurn(turn);
  }

  persist(): void {
    this.#actors.persist();
  }

  reset(): void {
    this.#actors.reset();
  }

  /**
   * Creates an invoice, with route hints for unannounced channels. Rejects with `PaymentError` or `InvoiceError`.
   * `onMade` runs in the turn that creates the invoice.
   */
  createInvoice(
    { label, ...request }: InvoiceRequest & Label,
    onMade?: (made: InvoiceRecord) => void,
  ): Promise<InvoiceRecord> {
    return this.#actors.begin(() => {
      if (label !== undefined) this.labels.checkFree(label);
      const made = this.#actors.invoices.create(request);
      if (label !== undefined) this.labels.set('invoice', made.paymentHash, label);
      onMade?.(made);
      return this.completeInvoice(made);
    });
  }

  /**
   * Refreshes an invoice's route hints, and then calls `onDone` in the same turn. Does nothing if the invoice is no
   * longer open. This method is only for invoices without blinded paths.
   */
  async rewriteInvoice(
    paymentHash: Uint8Array,
    jit: JitHint | undefined,
    onDone: (invoice: InvoiceRecord) => void,
  ): Promise<InvoiceRecord> {
    await this.#actors.begin(() => {
      if (this.#actors.invoices.rewrite(paymentHash, jit)) onDone(this.getInvoice(paymentHash));
    });
    return this.getInvoice(paymentHash);
  }

  /** Returns the hop of a route hint that leads over one of our channels, once the peer has told us its fees. */
  routeHintOf(channelIndex: number): RouteHint | undefined {
    const channel = this.#options.directory.byIndex(channelIndex);
    return channel && routeHintOf(channel);
  }

  /** Returns the route hints that a new invoice gets by default. Each has one hop. */
  defaultRouteHints(): RouteHint[] {
    return routeHints(this.#options.directory);
  }

  get directory(): ChannelDirectory {
    return this.#options.directory;
  }

  /** The currency prefix of this network's invoices. */
  get currency(): Currency {
    return this.#options.currency;
  }

  /** Cancels an invoice and fails the parts that are held for it. Rejects with `PaymentError`. */
  cancelInvoice(paymentHash: Uint8Array): Promise<InvoiceRecord> {
    return this.#actors.command(() => this.completeInvoice(this.#actors.invoices.cancel(paymentHash)));
  }

  /**
   * Settles a hold invoice. Idempotent. The preimage may be omitted if this node generated it. `tokenId` is the
   * caller's restricted token, if any. Rejects with `PaymentError`.
   */
  settleInvoice(paymentHash: Uint8Array, preimage?: Uint8Array, tokenId?: number): Promise<InvoiceRecord> {
    return this.#actors.command(() =>
      this.completeInvoice(this.#actors.invoices.settle(paymentHash, preimage, tokenId)),
    );
  }

  /**
   * Starts paying an invoice, and charges the budget of `tokenId`. Resolves with the payment, which is usually still in
   * flight. Resolves with an earlier payment instead in two cases:
   * - The invoice was already paid, even if it has expired since.
   * - A payment with the same idempotency `key` is in flight or has succeeded.
   *
   * Rejects with `InvoiceError`, `OfferError`, `PaymentError` or `TokenError`, in which case nothing is sent.
   */
  async pay(call: InvoiceCall, tokenId?: number): Promise<PaymentRecord> {
    return this.getPayment(await this.#actors.begin(() => this.#starter.pay(call, tokenId)));
  }

  /** Plans the payment of an invoice as `pay` does. Must run in a turn. */
  plan(request: PayRequest): PaymentPlan {
    return this.#starter.planInvoice(request);
  }

  /** Returns the pending or successful payment with this idempotency key, if any. Throws `PaymentError`. */
  paymentOfKey(key: IdempotencyKey): PaymentRecord | undefined {
    const paymentHash = this.#starter.standingOf(key);
    return paymentHash && this.getPayment(paymentHash);
  }

  /** Starts a keysend payment (bLIP 3) or a spontaneous AMP payment. Resolves and rejects as `pay` does. */
  async keysend(call: KeysendRequest & PayOnce, tokenId?: number): Promise<PaymentRecord> {
    return this.getPayment(await this.#actors.begin(() => this.#starter.keysend(call, tokenId)));
  }

  /** Starts paying a hash without an invoice. Resolves and rejects as `pay` does. */
  async payHash(call: HashRequest & PayOnce, tokenId?: number): Promise<PaymentRecord> {
    return this.getPayment(await this.#actors.begin(() => this.#starter.payHash(call, tokenId)));
  }

  /** Makes no further attempt for this payment. If the node stops first, the payment goes on until its deadline. */
  cancelPayment(paymentHash: Uint8Array, paymentIndex: number | undefined): void {
    const { payments } = this.#actors;
    if (payments.retrying(paymentHash, paymentIndex) !== undefined)
      this.#actors.command(() => payments.cancel(paymentHash, paymentIndex)).catch(() => {});
  }

  /** Sends one part of a payment over the caller's route, and resolves with its number. Rejects as `pay` does. */
  async sendRoute(call: GivenRouteCall, tokenId?: number): Promise<readonly [PaymentRecord, attempt: number]> {
    const { paymentHash, number } = await this.#actors.begin(() => this.#starter.sendRoute(call, tokenId));
    return [this.getPayment(paymentHash), number];
  }

  /**
   * Queues a tip, which is an amount to be split among payees. The payees receive their shares at the end of the
   * minute. Rejects with `PaymentError`.
   */
  tip(request: TipRequest): Promise<void> {
    return this.#actors.command(() => this.#actors.tips.add(request));
  }

  /** Cancels the queued tips for a payee. Payments in flight are not affected. */
  cancelTips(nodeId: NodeId): Promise<void> {
    return this.#actors.command(() => this.#actors.tips.cancel(nodeId));
  }

  /** Lists the tips that are queued or in flight. */
  listTips(): Tip[] {
    return this.#actors.tips.list();
  }

  /**
   * Starts a full or partial refund of a paid invoice, and resolves in the same way as `pay`. If the same refund is
   * already in flight or has succeeded, we do not send it again. On failure, sends nothing and rejects with
   * `InvoiceError`, `PaymentError`, `RoutingError` or `TokenError`.
   */
  async refund(request: RefundRequest, tokenId?: number): Promise<PaymentRecord> {
    const { paymentHash } = request;
    if (this.stores.invoices.get(paymentHash)?.state === 'settling') await this.#refunds.settled(paymentHash);
    await this.#actors.command(() => {
      const plan = this.inTurnApi.planRefund(request, tokenId);
      if (plan !== undefined) this.#actors.payments.pay({ ...plan, tokenId });
    });
    return this.getPayment(decodeInvoice(request.invoice).paymentHash);
  }

  /** Resolves with the most that a refund may cost now, or with `wantedMsat` if that fits. Rejects as `refund` does. */
  async refundable(paymentHash: Uint8Array, wantedMsat: Msat | undefined, tokenId?: number): Promise<Msat> {
    if (this.stores.invoices.get(paymentHash)?.state === 'settling') await this.#refunds.settled(paymentHash);
    return this.#refunds.refundableMsat(paymentHash, wantedMsat, tokenId);
  }

  /**
   * Sets or removes the label of the invoice or payment with this hash. In the rare case that an invoice and a payment
   * share the hash, both labels are changed. Rejects with `PaymentError` if the hash is unknown, or if another invoice
   * already has the label.
   */
  setLabel(paymentHash: Uint8Array, label: string | undefined): Promise<void> {
    const { payments, invoices } = this.stores;
    return this.#actors.command(() => {
      const isInvoice = invoices.get(paymentHash) !== undefined;
      const isPayment = payments.get(paymentHash)?.data.purpose === 'payment';
      if (!isInvoice && !isPayment) throw missing(this.archived, ['invoice', 'payment'], paymentHash);
      if (isInvoice && label !== undefined) this.labels.checkFree(label, paymentHash);
      if (isInvoice) this.labels.set('invoice', paymentHash, label);
      if (isPayment) this.labels.set('payment', paymentHash, label);
    });
  }

  /**
   * Starts a probe, which is a payment that nobody can settle. Resolves with the probe's initial record. On failure,
   * sends nothing and rejects with `InvoiceError`, `PaymentError` or `RoutingError`.
   */
  async probe(request: ProbeRequest, tokenId?: number): Promise<ProbeRecord> {
    return this.getProbe(await this.#actors.begin(() => this.#starter.probe(request, tokenId)));
  }

  /**
   * Starts a circular rebalance, out over one channel and back over another. Rejects with `PaymentError` if the
   * channels are unsuitable, in which case nothing is sent.
   */
  async rebalance(call: RebalanceRequest & PayOnce, tokenId?: number): Promise<PaymentRecord> {
    return this.getPayment(await this.#actors.begin(() => this.#starter.rebalance(call, tokenId)));
  }

  /** Builds the router request for a route query, without paying. Throws `PaymentError` or `RoutingError`. */
  routeRequestFor(request: FindRouteRequest): RouteRequest {
    return routeRequestFor(request, this.#options.directory.blockHeight());
  }

  /** Completes a route query whose payee is this node. Throws `PaymentError` `circle_invalid`. */
  circleRequestFor(request: RouteRequest): RouteRequest {
    return circleRequest(request, 1, this.#options.directory);
  }

  /** Reports the steps of all HTLCs from now on, until the returned function is called. */
  watchHtlcs(listener: (step: HtlcStep) => void): () => void {
    return this.#actors.watch.add(listener);
  }

  /** Reads an invoice. Throws `InvoiceError`. */
  decode(text: string): Invoice & { readonly isExpired: boolean } {
    const invoice = decodeInvoice(text);
    return { ...invoice, isExpired: this.#options.clock.now() >= expiryMs(invoice) };
  }

  /** Returns the amount that currently counts against an API token's budget. */
  spentMsat(token: Spender): Msat {
    return this.#actors.payments.budgets.spentMsat(token);
  }

  /** Throws `PaymentError` or `TokenError` unless the token is allowed to lock `neededMsat` in a stream channel now. */
  checkLock(tokenId: number, neededMsat: Msat): void {
    this.#actors.payments.budgets.checkLock(tokenId, neededMsat);
  }

  /**
   * Reserves part of a payer's daily spending limits, so that the payer can spend that amount through stream channels.
   * Returns the reserved amount. Throws `PaymentError`.
   */
  allow(wanted: AllowanceRecord, minMsat: Msat, limits: DayLimits): Msat {
    return this.#actors.payments.budgets.allow(wanted, minMsat, limits);
  }

  /** Makes the node hold incoming HTLCs, to simulate jamming. Only for nodes of a test mesh. */
  keepHtlcs(terms: InterceptTerms): Promise<InterceptedHtlcs> {
    return this.#actors.command(() => this.#actors.interceptor.set(terms));
  }

  get forwardHooks(): HookPoint<ForwardQuestion> {
    return this.#actors.forwardHook.point;
  }

  isIntercepted(id: string): boolean {
    return this.#actors.forwardHook.has(id);
  }

  /** Resolves with whether a hook's answer was applied. Rejects with `PaymentError`. */
  decideForward(id: string, answer: ForwardAnswer): Promise<boolean> {
    return this.#actors.command(() => this.#actors.forwardHook.decide(id, answer));
  }

  acceptedHtlcs(): AcceptedHtlc[] {
    return this.#actors.acceptedHtlcs();
  }

  /**
   * Given the outgoing HTLC of a forward, returns the expiry of the incoming HTLC. Returns undefined if the outgoing
   * HTLC is not part of a forward.
   */
  upstreamExpiry(channelIndex: number, id: bigint): number | undefined {
    return this.#actors.upstreamExpiry(channelIndex, id);
  }

  /**
   * Jamming metrics: how many forwards are queued, how many are stuck downstream, and how many we have rejected because
   * the incoming peer exceeded its limits.
   */
  get laneCounts(): LaneCounts {
    return this.#actors.laneCounts;
  }

  /** Counts the actors in memory. */
  get liveActors(): HtlcSwitch['liveActors'] {
    return this.#actors.liveActors;
  }

  /**
   * Returns the fee that an LSP deducted from an invoice's payment. The fee is reported even if the payment was later
   * lost on chain.
   */
  liquidityFeeMsat(paymentHash: Uint8Array): Msat {
    return this.#options.jit?.().feePaidMsat(paymentHash) ?? 0n;
  }

  protected override completeInvoice(invoice: InvoiceRecord): InvoiceRecord {
    const completed = super.completeInvoice(invoice);
    if (invoice.receivedMsat === undefined) return completed;
    const liquidityFeeMsat = this.liquidityFeeMsat(invoice.paymentHash);
    return liquidityFeeMsat === 0n ? completed : { liquidityFeeMsat, ...completed };
  }

  /** Must be called when a payment is archived, since a node that pays rarely still has its last payment cached. */
  uncachePayment(paymentHash: Uint8Array): void {
    this.#actors.payments.uncache(paymentHash);
  }

  protected override findPayment(paymentHash: Uint8Array): StoredPayment | undefined {
    return this.#actors.payments.justWritten(paymentHash) ?? super.findPayment(paymentHash);
  }
}
