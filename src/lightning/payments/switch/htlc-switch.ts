import type { HtlcNotice } from '../../../../machines/channel/effects.ts';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { NodeSigner } from '../../../bitcoin/keys/signer-api.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import type { PaymentsEvent, Turn, TurnParticipant } from '../../../common/runtime/turn.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { UnbackedLimit } from '../../fees/unbacked-limit.ts';
import type { ForwardHook } from '../../hooks/forward-hook.ts';
import type { HookOptions } from '../../hooks/hook-point.ts';
import type { Spenders } from '../budgets/budget.ts';
import { Circuits } from '../forwarding/circuits.ts';
import type { ForwardQueueOptions } from '../forwarding/forward-queue.ts';
import type { LaneCounts } from '../forwarding/lanes.ts';
import type { Purchases } from '../http-records/purchases.ts';
import type { InTurnPayments, PaymentsListener } from '../in-turn-payments.ts';
import type { InvoiceMakerOptions } from '../receiving/invoice-maker.ts';
import { InvoiceRegistry, type InvoiceRegistryOptions } from '../receiving/invoice-registry.ts';
import type { PaymentsNotice, UnexpectedEvent } from '../records.ts';
import { IdempotencyKeys } from '../sending/idempotency-keys.ts';
import { planKeysend, type Moment } from '../sending/payment-request.ts';
import { PaymentSender } from '../sending/payment-sender.ts';
import type { PaymentSenderOptions } from '../sending/sender-options.ts';
import type { Labels } from '../storage/labels.ts';
import type { PaymentStores } from '../storage/payments-reader.ts';
import { TipStore } from '../tips/tip-store.ts';
import { Tips } from '../tips/tips.ts';
import { acceptedHtlcs, type AcceptedHtlc } from './accepted-htlcs.ts';
import { CurrentTurn } from './current-turn.ts';
import { HtlcInterceptor } from './htlc-interceptor.ts';
import { htlcKey } from './htlc-key.ts';
import { HtlcResponder } from './htlc-responder.ts';
import { HtlcWatch } from './htlc-watch.ts';
import { IncomingHtlcs } from './incoming-htlcs.ts';
import { MaskedFailures } from './masked-failures.ts';
import { OnionReplayLog } from './onion-replay-log.ts';

export interface HtlcSwitchOptions
  extends
    Omit<InvoiceMakerOptions, 'signer'>,
    Pick<PaymentSenderOptions, 'router' | 'clock' | 'lockedSince' | 'isGraphLoading' | 'refusePayment'>,
    Pick<InvoiceRegistryOptions, 'onSettled' | 'onMoney' | 'jit'>,
    Pick<ForwardQueueOptions, 'peerShares' | 'awaitsPeer'>,
    HookOptions {
  readonly stores: PaymentStores;
  readonly labels: Labels;
  readonly purchases: Purchases;
  readonly database: Database;
  readonly tokens: Spenders;
  readonly signer: Pick<NodeSigner, 'ecdh' | 'nodeId' | 'signInvoice'>;
  /**
   * Runs `work` in a turn. The promise resolves with the result of `work` once the turn is on disk. The promise rejects
   * if `work` throws or the turn is discarded.
   */
  readonly inTurn: Dispatcher['inTurn'];
  readonly losses?: Pick<UnbackedLimit, 'hasAny' | 'averted'>;
  /** If true, keysend and AMP payments without an invoice fail. */
  readonly refusesSpontaneous?: boolean | undefined;
  /** Publishes a notice. Called once the turn that produced the notice is on disk. Must not throw. */
  readonly publish: (notice: PaymentsNotice) => void;
  readonly onUnexpected: (unexpected: UnexpectedEvent) => void;
}

/**
 * Connects payments, invoices and forwards to the dispatcher, which runs the node's turns. When a channel sends a
 * notice about an HTLC, the switch delivers the notice to the actor that owns the HTLC. The switch then performs the
 * actor's effects in the same turn, and persists the actor. Only actors with HTLCs are kept in memory.
 */
export class HtlcSwitch implements TurnParticipant<PaymentsEvent> {
  readonly payments: PaymentSender;
  readonly invoices: InvoiceRegistry;
  readonly tips: Tips;
  readonly keys: IdempotencyKeys;
  readonly interceptor: HtlcInterceptor;
  readonly watch: HtlcWatch;
  readonly #options: HtlcSwitchOptions;
  readonly #currentTurn = new CurrentTurn();
  readonly #upstream: HtlcResponder;
  readonly #circuits: Circuits;
  readonly #maskedFailures: MaskedFailures;
  readonly #replayLog: OnionReplayLog;
  readonly #receiver: IncomingHtlcs;
  /** The most recent turn in which the switch did any work. We use this field to detect the start of a new turn. */
  #turn: Turn | undefined;
  readonly #listeners: PaymentsListener[] = [];

  constructor(options: HtlcSwitchOptions) {
    this.#options = options;
    const { stores, labels } = options;
    this.watch = new HtlcWatch(this.#currentTurn, options.directory, (htlc) => this.#circuits.dataOf(htlc));
    this.#upstream = new HtlcResponder(this.#currentTurn, options.clock, this.watch);
    const common = {
      ...options,
      currentTurn: this.#currentTurn,
      upstream: this.#upstream,
      later: (work: () => void) => this.#later(work),
    };
    this.payments = new PaymentSender({
      ...common,
      store: stores.payments,
      onEnded: (...end) => this.#listeners.forEach((listener) => listener.ended(...end)),
      onRebalancingFailed: (paymentHash) => this.invoices.withdraw(paymentHash),
    });
    this.#maskedFailures = new MaskedFailures(common);
    this.#circuits = new Circuits({ ...common, store: stores.circuits, maskedFailures: this.#maskedFailures });
    this.invoices = new InvoiceRegistry({
      ...common,
      store: stores.invoices,
      onSettled: options.onSettled,
      paymentState: (hash) => this.payments.stateOf(hash) ?? stores.payments.stateOfHtlc(hash),
      onReceived: (...change) => this.#listeners.forEach((listener) => listener.received?.(...change)),
      onDeleted: (paymentHash) => labels.set('invoice', paymentHash, undefined),
    });
    this.tips = new Tips({
      ...common,
      store: new TipStore(options.database),
      payments: stores.payments,
      plan: (request) => planKeysend(request, options.randomBytes, this.moment()),
      pay: (plan) => this.payments.pay(plan),
    });
    this.keys = new IdempotencyKeys(options.database);
    this.#replayLog = new OnionReplayLog(options.database);
    this.interceptor = new HtlcInterceptor(common);
    this.#receiver = new IncomingHtlcs({
      clock: options.clock,
      interceptor: this.interceptor,
      jit: options.jit,
      refusesSpontaneous: options.refusesSpontaneous,
      command: (work) => this.command(work),
      signer: options.signer,
      replayLog: this.#replayLog,
      circuits: this.#circuits,
      invoices: this.invoices,
      parts: this.payments.parts,
      currentTurn: this.#currentTurn,
      upstream: this.#upstream,
      maskedFailures: this.#maskedFailures,
      directory: options.directory,
    });
  }

  /**
   * Runs the first turn after startup. Before the node stopped, we may have asked channels to add HTLCs without getting
   * a response, and this turn follows up on those requests. Must be called after the channels are loaded.
   */
  start(): Promise<void> {
    return this.command(() => this.#circuits.repeatWarnings());
  }

  /** Stops all timers. */
  stop(): void {
    this.payments.stop();
    this.invoices.stop();
    this.tips.stop();
    this.#maskedFailures.stop();
    this.#circuits.stop();
    this.interceptor.stop();
    this.#receiver.stop();
  }

  acceptedHtlcs(): AcceptedHtlc[] {
    return acceptedHtlcs(this.#circuits.live.values(), this.invoices.live.values());
  }

  upstreamExpiry(channelIndex: number, id: bigint): number | undefined {
    return this.#circuits.incomingOf({ channelIndex, id })?.cltvExpiry;
  }

  handle(event: PaymentsEvent, turn: Turn): void {
    this.#within(turn, () => {
      switch (event.type) {
        case 'htlcNotice':
          this.#notice(event.channelIndex, event.notice);
          return;
        case 'continueQueued':
          // Resume one payment at a time, and dispatch another `continueQueued` event for the next payment. Events are
          // handled in order, so the channel adds the first payment's HTLC before the next payment checks for a free
          // slot.
          if (this.payments.continueQueued()) turn.dispatch({ to: 'payments', event });
          else this.#circuits.queue.continuePaused();
          return;
        case 'blockHeight':
          this.#replayLog.blockHeight(event.height);
          this.#circuits.blockHeight(event.height);
          this.invoices.blockHeight(event.height);
          this.interceptor.blockHeight(event.height);
      }
    });
  }

  endTurn(turn: Turn): void {
    if (this.payments.hasQueued || this.#circuits.queue.waitsForPause)
      turn.dispatch({ to: 'payments', event: { type: 'continueQueued' } });
  }

  persist(): void {
    for (const part of this.#stored) part.persist();
  }

  reset(): void {
    for (const part of this.#stored) part.reset();
    this.#maskedFailures.reset();
    this.interceptor.reset();
  }

  /**
   * Runs an API request in a turn. Resolves with the result of `work` once the turn is on disk. Rejects if `work`
   * throws or the turn is discarded.
   */
  command<T>(work: () => T): Promise<T> {
    return this.#options.inTurn((turn) => this.#within(turn, work));
  }

  /** Like `command`, but with low priority under load. Used for new payments and invoices. */
  begin<T>(work: () => T): Promise<T> {
    return this.#options.inTurn((turn) => this.#within(turn, work), { mayWait: true });
  }

  /** Returns the interface that other modules use to work with payments, invoices and forwards within a turn. */
  inTurnApi(planners: Pick<InTurnPayments, 'plan' | 'planRefund'>): InTurnPayments {
    return {
      command: (work) => this.command(work),
      begin: (work) => this.begin(work),
      listen: (listener) => void this.#listeners.push(listener),
      afterCommit: (action) => this.#currentTurn.afterCommit(action),
      dispatch: (event) => this.#currentTurn.dispatch(event),
      held: this.#circuits.held,
      forwardOf: (incoming) => this.#circuits.live.get(htlcKey(incoming))?.actor.data,
      ...planners,
      labels: this.#options.labels,
      invoices: this.invoices,
      payments: this.payments,
    };
  }

  /** Returns the current time and block height, for planning a payment. */
  moment(): Moment {
    return { nowMs: this.#options.clock.now(), blockHeight: this.#options.directory.blockHeight() };
  }

  /** Counts the actors in memory. */
  get liveActors(): { readonly payments: number; readonly invoices: number; readonly circuits: number } {
    return { payments: this.payments.size, invoices: this.invoices.live.size, circuits: this.#circuits.live.size };
  }

  get forwardHook(): ForwardHook {
    return this.#circuits.hook;
  }

  get laneCounts(): LaneCounts {
    return this.#circuits.laneCounts;
  }

  get #stored(): readonly { persist(): void; reset(): void }[] {
    return [this.#replayLog, this.#circuits, this.invoices, this.payments, this.tips, this.keys, this.#options.labels];
  }

  /**
   * Runs `work` in a turn. The first call in each turn also follows up on earlier turns, in which we may have asked a
   * channel to add an HTLC without getting a response. We cannot simply wait for that response, because a channel
   * responds either in the same turn as the request or not at all.
   */
  #within<T>(turn: Turn, work: () => T): T {
    return this.#currentTurn.within(turn, () => {
      if (this.#turn !== turn) {
        this.#turn = turn;
        this.#circuits.reconcile();
        this.payments.reconcile();
      }
      return work();
    });
  }

  /**
   * Runs a timer's callback in a turn. If the turn fails, we can safely ignore the error: the switch is then reset or
   * the node restarts, and in both cases the timers are scheduled again.
   */
  #later(work: () => void): void {
    this.command(work).catch(() => {});
  }

  /**
   * Routes a channel's notice to the actor that owns the HTLC. If no actor owns the HTLC any more, we ignore the
   * notice: the HTLC is already resolved, and the channel is just repeating the notice after a restart.
   */
  #notice(channelIndex: number, notice: HtlcNotice): void {
    const circuits = this.#circuits;
    const payments = this.payments.parts;
    switch (notice.type) {
      case 'htlcReceived':
        this.#receiver.receive(channelIndex, notice.htlc);
        return;
      case 'htlcOffered': {
        const { reference, htlc } = notice;
        const { id, amountMsat, cltvExpiry } = htlc;
        if (!circuits.offered(reference, htlc)) payments.offered(reference, { channelIndex, id });
        this.watch.offered({ channelIndex, id, amountMsat, cltvExpiry });
        return;
      }
      case 'htlcRefused':
        if (!circuits.refused(notice.reference)) payments.refused(notice.reference, notice.code, notice.reason);
        return;
      case 'htlcFulfilled': {
        const htlc = { channelIndex, id: notice.htlc.id };
        const { paymentPreimage, attribution, fulfillmentPayload } = notice;
        // The circuits would search the database for an HTLC that they do not know.
        if (!payments.has(htlc) && circuits.fulfilled(htlc, paymentPreimage, attribution, fulfillmentPayload)) return;
        payments.fulfilled(htlc, paymentPreimage, attribution, fulfillmentPayload);
        this.watch.tell({ type: 'fulfilled', outgoing: htlc, paymentPreimage });
        return;
      }
      case 'htlcFailed': {
        const htlc = { channelIndex, id: notice.htlc.id };
        this.#endedUnpaid(htlc);
        if (circuits.failed(htlc, notice.removal)) return;
        payments.failed(htlc, notice.removal);
        this.watch.tell({ type: 'failed', outgoing: htlc });
        return;
      }
      case 'htlcReturned': {
        const htlc = { channelIndex, id: notice.htlc.id };
        this.#endedUnpaid(htlc);
        if (circuits.returned(htlc, notice.code)) return;
        payments.returned(htlc, notice.code);
        this.watch.tell({ type: 'failed', outgoing: htlc });
        return;
      }
      case 'htlcEnded': {
        const htlc = { channelIndex, id: notice.htlc.id };
        if (notice.removal.kind === 'fulfilled') this.#options.losses?.averted(htlc);
        this.#upstream.ended(htlc);
        this.watch.tell({ type: 'ended', incoming: htlc, isPaid: notice.removal.kind === 'fulfilled' });
        this.interceptor.ended(htlc);
        this.#receiver.ended(htlc);
        if (!circuits.ended(htlc, notice.removal)) this.invoices.ended(htlc, notice.removal);
      }
    }
  }

  /** A forward whose outgoing HTLC has ended without a preimage has lost nothing. */
  #endedUnpaid(outgoing: HtlcLocation): void {
    const incoming = this.#options.losses?.hasAny === true ? this.#circuits.incomingOf(outgoing) : undefined;
    if (incoming !== undefined) this.#options.losses?.averted(incoming);
  }
}
