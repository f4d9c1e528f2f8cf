import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcRemoval } from '../../../../machines/htlc/htlc.machine.ts';
import type { InvoiceEffect, InvoiceEvent } from '../../../../machines/invoice/invoice.ts';
import { unknownDetails } from '../../../../machines/invoice/rules.ts';
import type { PaymentState } from '../../../../machines/payment/payment.machine.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import { DamagedRowError, unlessDamaged } from '../../../common/storage/damaged-rows.ts';
import { hashOfPayment, hashTaken, PaymentError } from '../errors.ts';
import { isBolt12, type PaymentsListener } from '../in-turn-payments.ts';
import { invoiceChange, type MoneyListener } from '../money-changes.ts';
import type { InvoiceRecord, PaymentsNotice, UnexpectedEvent } from '../records.ts';
import { missing } from '../storage/archived.ts';
import { hashKey, type InvoiceStore } from '../storage/invoice-store.ts';
import type { HtlcUse } from '../switch/accepted-htlcs.ts';
import type { CurrentTurn } from '../switch/current-turn.ts';
import type { ChannelDirectory } from '../switch/directory.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import type { HtlcResponder } from '../switch/htlc-responder.ts';
import { invoiceFor, isCrowded, partOf, useOf, withRecords, type FinalHtlc } from './arrivals.ts';
import { InvoiceExpiry } from './invoice-expiry.ts';
import {
  makeInvoice,
  rewriteInvoice,
  type InvoiceMakerOptions,
  type InvoiceRequest,
  type JitHint,
} from './invoice-maker.ts';
import { invoiceRecord } from './invoice-record.ts';
import type { JitGate } from './jit-gate.ts';
import {
  assignIndexes,
  isFailedSet,
  isSetOf,
  liveInvoice,
  preimageOfPart,
  requestedInvoice,
  storedInvoice,
  type LiveInvoice,
} from './live-invoice.ts';
import { chainOld, isLost, isPaid, lossNotice, notAccepted, preimageFor } from './settling.ts';

export interface InvoiceRegistryOptions extends InvoiceMakerOptions {
  readonly store: InvoiceStore;
  readonly currentTurn: CurrentTurn;
  readonly upstream: HtlcResponder;
  readonly directory: ChannelDirectory;
  readonly clock: Clock;
  /** Runs `work` soon, in a separate turn. */
  readonly later: (work: () => void) => void;
  readonly publish: (notice: PaymentsNotice) => void;
  /** Deletes an invoice's related data from other tables. Called in the same turn that deletes the invoice. */
  readonly onDeleted: (paymentHash: Uint8Array) => void;
  /** Returns the state of our own payment that has this hash or an AMP part with it, even one that has failed or is archived. */
  readonly paymentState: (paymentHash: Uint8Array) => PaymentState | undefined;
  readonly onReceived: NonNullable<PaymentsListener['received']>;
  /** Called once all HTLCs of a paid invoice are irrevocably resolved and their resolution is stored on disk. */
  readonly onSettled: (paymentHash: Uint8Array) => void;
  readonly onMoney?: MoneyListener;
  readonly jit?: () => JitGate;
  readonly onUnexpected: (unexpected: UnexpectedEvent) => void;
}

/**
 * The number of recent open invoices that we cache. Most invoices are paid right after they are created, so the cache
 * usually saves a database read.
 */
const RECENT_INVOICES = 1_024;

/**
 * Manages invoices. An invoice is live (kept in memory) only while it has HTLCs or has changed in this turn. Other
 * invoices are loaded on demand.
 */
export class InvoiceRegistry {
  readonly #options: InvoiceRegistryOptions;
  readonly #live = new Map<string, LiveInvoice>();
  readonly #recent = new BoundedMap<string, LiveInvoice>(RECENT_INVOICES);
  readonly #byPart = new Map<string, LiveInvoice>();
  readonly #touched = new Set<LiveInvoice>();
  readonly #rewritten = new Set<LiveInvoice>();
  /** The hashes of the invoices to delete when this turn is committed. */
  readonly #outdated: Uint8Array[] = [];
  readonly #timers: Tasks;
  readonly #expiry: InvoiceExpiry;

  constructor(options: InvoiceRegistryOptions) {
    this.#options = options;
    this.#timers = new Tasks(options.clock, options.later);
    this.#expiry = new InvoiceExpiry({
      ...options,
      timers: this.#timers,
      expire: (hash) => this.#expire(hash),
      remove: (hash) => this.#remove(hash),
    });
    this.#load();
  }

  get live(): ReadonlyMap<string, LiveInvoice> {
    return this.#live;
  }

  /** Creates an invoice. On failure, throws `PaymentError` or `InvoiceError` and stores nothing. */
  create(request: InvoiceRequest): InvoiceRecord {
    const nowMs = this.#options.clock.now();
    const made = makeInvoice(this.#options, request, nowMs);
    const { paymentHash: hash } = made;
    const isChosen = (request.preimage ?? request.hold?.paymentHash) !== undefined;
    if (isChosen) this.#checkUnused(hash, request.preimage !== undefined);
    const invoice = this.#add(requestedInvoice(request, made, nowMs));
    assignIndexes(invoice, this.#options.store);
    this.#touch(invoice);
    return invoiceRecord(storedInvoice(invoice));
  }

  /** A node on the route that knows the preimage could keep the invoice's payment. */
  #checkUnused(hash: Uint8Array, hasPreimage: boolean): void {
    const { store, paymentState } = this.#options;
    if (this.#find(hash) ?? store.archived.invoice(hash)) throw hashTaken(hashKey(hash));
    // A hold invoice may wrap a payment of ours, as in a swap, until that payment has revealed the preimage.
    const state = paymentState(hash);
    const isKnown = hasPreimage ? state !== undefined : state === 'succeeded' || state === 'settling';
    if (isKnown || store.hasAmpPart(hash)) throw hashOfPayment(hashKey(hash));
  }

  /** Refreshes an invoice's route hints. Returns false instead if it is not open, or if the caller chose its hints. */
  rewrite(paymentHash: Uint8Array, jit: JitHint | undefined): boolean {
    const invoice = this.#known(paymentHash);
    if (invoice.actor.state !== 'open' || invoice.hasOwnHints === true) return false;
    invoice.invoice = rewriteInvoice(this.#options, storedInvoice(invoice), jit);
    this.#rewritten.add(invoice);
    return true;
  }

  /**
   * Cancels an invoice. Does nothing if the invoice is already expired or canceled. Throws `PaymentError` if the
   * invoice is unknown or paid.
   */
  cancel(paymentHash: Uint8Array): InvoiceRecord {
    const invoice = this.#known(paymentHash);
    if (isPaid(invoice)) {
      const message = 'the invoice is already paid, so it cannot be canceled';
      throw new PaymentError('invoice_not_open', message, { paymentHash: invoice.key, status: 'paid' });
    }
    const event = { type: 'cancel', blockHeight: this.#options.directory.blockHeight() } as const;
    this.#send(invoice, event);
    if (invoice.actor.data.amp?.kind === 'invoice')
      for (const set of this.#live.values()) if (isSetOf(set, paymentHash)) this.#send(set, event);
    return invoiceRecord(storedInvoice(invoice));
  }

  /**
   * Settles a hold invoice with the preimage `given`. The caller may omit `given` if this node generated the preimage.
   *
   * Throws `PaymentError` if the preimage is wrong or the invoice has no accepted payment. In both cases, the preimage
   * is not revealed to the payer.
   */
  settle(paymentHash: Uint8Array, given: Uint8Array | undefined, tokenId?: number): InvoiceRecord {
    const { clock, directory } = this.#options;
    const invoice = this.#known(paymentHash);
    const preimage = preimageFor(storedInvoice(invoice), given);
    if (!isPaid(invoice)) {
      if (invoice.actor.state !== 'held') throw notAccepted(storedInvoice(invoice));
      // A restricted API token may settle somebody else's hold invoice only by providing the preimage. We require this
      // because settling obliges the invoice's creator to deliver the goods.
      if (tokenId !== undefined && given === undefined && storedInvoice(invoice).tokenId !== tokenId)
        throw new PaymentError(
          'invoice_of_another',
          'a token needs the preimage to settle a hold invoice that it did not create',
        );
      if (directory.isChainOld()) throw chainOld();
      invoice.preimage = preimage;
      const [blockHeight, nowMs] = [directory.blockHeight(), clock.now()];
      this.#send(invoice, { type: 'settle', blockHeight, nowMs, isLost: isLost(invoice, directory) });
      // The `settle` event may have canceled the invoice instead of settling it. That happens if a part was lost on
      // chain or is too close to its expiry.
      if (!isPaid(invoice)) throw notAccepted(storedInvoice(invoice));
    }
    return invoiceRecord(storedInvoice(invoice));
  }

  /** Cancels an invoice unless it is paid or unknown. */
  withdraw(paymentHash: Uint8Array): void {
    const invoice = unlessDamaged(() => this.#find(paymentHash));
    if (invoice !== undefined && !isPaid(invoice)) this.cancel(paymentHash);
  }

  /** Returns an invoice, including any uncommitted changes from the current turn. A damaged invoice counts as absent. */
  get(paymentHash: Uint8Array): InvoiceRecord | undefined {
    const invoice = unlessDamaged(() => this.#find(paymentHash));
    return invoice && invoiceRecord(storedInvoice(invoice));
  }

  /** Deletes a stored invoice immediately, unless it is paid or being paid. */
  discard(paymentHash: Uint8Array): void {
    const invoice = unlessDamaged(() => this.#find(paymentHash));
    if (invoice?.actor.state === 'open') this.cancel(paymentHash);
    if (invoice?.actor.state === 'cancelled' || invoice?.actor.state === 'expired') this.#remove(paymentHash);
  }

  /**
   * Handles an HTLC for which we are the final hop. The HTLC is failed unless it pays an invoice, or is a keysend
   * or AMP payment.
   */
  arrived(final: FinalHtlc): void {
    try {
      this.#take(final);
    } catch (error) {
      // The invoice's row is damaged. It is read before anything changes, so the turn can go on.
      if (!(error instanceof DamagedRowError)) throw error;
      const { upstream, directory } = this.#options;
      const part = { channelIndex: final.channelIndex, id: final.htlc.id, amountMsat: final.htlc.amountMsat };
      upstream.fail(part, final.sharedSecret, unknownDetails(part, directory.blockHeight()));
    }
  }

  /** Says what an HTLC is for, before `arrived` takes it. */
  useOf(final: Pick<FinalHtlc, 'htlc' | 'payload'>): HtlcUse {
    const { clock, store } = this.#options;
    return useOf(final.payload, () => {
      try {
        return invoiceFor(final, { find: (hash) => this.#find(hash), archived: store.archived }, clock.now());
      } catch (error) {
        if (error instanceof DamagedRowError) return undefined;
        throw error;
      }
    });
  }

  #take(final: FinalHtlc): void {
    const { upstream, directory, clock, jit, store } = this.#options;
    const { channelIndex, htlc, payload, sharedSecret } = final;
    const [blockHeight, nowMs] = [directory.blockHeight(), clock.now()];
    const bare = partOf(final, nowMs, blockHeight);
    const invoice = invoiceFor(final, { find: (hash) => this.#find(hash), archived: store.archived }, nowMs);
    const part = invoice && withRecords(bare, payload, invoice);
    if (invoice === undefined || part === undefined)
      return upstream.fail(bare, sharedSecret, unknownDetails(bare, blockHeight));
    const isNew = !this.#live.has(invoice.key);
    if (isNew) this.#add(invoice);
    invoice.partSecrets.set(htlcKey(part), sharedSecret);
    const { amtToForwardMsat, outgoingCltvValue, paymentData } = payload;
    const { extraFeeMsat } = htlc;
    const allowed = (): Msat =>
      jit?.().allowedFeeMsat(invoice.actor.data.paymentHash, channelIndex, paymentData?.totalMsat ?? 0n) ?? 0n;
    this.#send(invoice, {
      type: 'partArrived',
      part,
      amtToForwardMsat,
      outgoingCltvValue,
      payment: paymentData,
      deduction: extraFeeMsat === undefined ? undefined : { extraFeeMsat, allowedMsat: allowed() },
      isLost: isLost(invoice, directory),
      isCrowded:
        part.amp !== undefined &&
        isCrowded(this.#live.values(), channelIndex, directory.acceptedSlots(channelIndex, part.amountMsat)),
      blockHeight,
      nowMs,
    });
    // A refused keysend or AMP payment leaves no trace: it is neither stored nor reported.
    if (isNew && invoice.actor.state === 'open') {
      this.#live.delete(invoice.key);
      this.#touched.delete(invoice);
    }
  }

  /** Handles an `htlcReceived` notice that is replayed after a restart. Returns false if the HTLC has no invoice. */
  received(htlc: HtlcLocation): boolean {
    return this.#tell({ type: 'htlcReceived', htlc });
  }

  ended(htlc: HtlcLocation, { kind }: HtlcRemoval): boolean {
    return this.#tell({ type: 'htlcEnded', htlc, isPaid: kind === 'fulfilled' });
  }

  blockHeight(blockHeight: number): void {
    for (const invoice of this.#live.values()) {
      const { state } = invoice.actor;
      if (state !== 'collecting' && state !== 'held') continue;
      this.#send(invoice, { type: 'blockHeight', blockHeight, isLost: isLost(invoice, this.#options.directory) });
    }
  }

  persist(): void {
    const { store } = this.#options;
    for (const invoice of this.#touched) {
      const { actor, key, savedParts } = invoice;
      if (actor.isChanged) {
        store.save(storedInvoice(invoice), savedParts);
        const change = invoiceChange(actor);
        if (change !== undefined) this.#options.onMoney?.(change);
        invoice.savedParts = actor.markSaved().data.parts;
      }
      if (this.#rewritten.delete(invoice)) store.saveText(actor.data, invoice.invoice);
      if (actor.state === 'open' || actor.isFinished) this.#live.delete(key);
      if (isFailedSet(invoice)) this.#remove(actor.data.paymentHash);
      else if (actor.state === 'open') this.#recent.set(key, invoice);
    }
    this.#touched.clear();
    for (const paymentHash of this.#outdated.splice(0)) store.delete(paymentHash);
  }

  reset(): void {
    this.stop();
    this.#live.clear();
    this.#recent.clear();
    this.#byPart.clear();
    this.#touched.clear();
    this.#rewritten.clear();
    this.#outdated.length = 0;
    this.#options.store.addIndexes.reset();
    this.#options.store.settleIndexes.reset();
    this.#load();
  }

  /** Stops all timers. */
  stop(): void {
    this.#timers.clear();
  }

  #load(): void {
    for (const row of this.#options.store.beingPaid()) {
      const invoice = this.#add(liveInvoice(row));
      const { deadlineMs } = invoice.actor.data;
      if (invoice.actor.state === 'collecting' && deadlineMs !== undefined) this.#awaitRest(invoice, deadlineMs);
    }
    this.#expiry.watch();
  }

  #find(paymentHash: Uint8Array): LiveInvoice | undefined {
    const key = hashKey(paymentHash);
    const live = this.#live.get(key);
    if (live !== undefined) return live;
    const invoice = this.#recent.get(key) ?? this.#read(paymentHash);
    this.#recent.delete(key);
    if (invoice !== undefined) this.#touch(this.#add(invoice));
    return invoice;
  }

  #read(paymentHash: Uint8Array): LiveInvoice | undefined {
    const row = this.#options.store.get(paymentHash);
    return row && liveInvoice(row);
  }

  /** Returns the invoice, or throws a `PaymentError` with the code `invoice_unknown`. */
  #known(paymentHash: Uint8Array): LiveInvoice {
    const invoice = this.#find(paymentHash);
    if (invoice !== undefined) return invoice;
    throw missing(this.#options.store.archived, ['invoice'], paymentHash);
  }

  #add(invoice: LiveInvoice): LiveInvoice {
    this.#live.set(invoice.key, invoice);
    this.#indexParts(invoice);
    return invoice;
  }

  #expire(paymentHash: Uint8Array): void {
    const invoice = this.#find(paymentHash);
    if (invoice !== undefined) this.#send(invoice, { type: 'expire' });
  }

  #remove(paymentHash: Uint8Array): void {
    this.#outdated.push(paymentHash);
    this.#options.onDeleted(paymentHash);
  }

  #tell(event: Extract<InvoiceEvent, { type: 'htlcReceived' | 'htlcEnded' }>): boolean {
    const invoice = this.#byPart.get(htlcKey(event.htlc));
    if (invoice === undefined) return false;
    this.#send(invoice, event);
    return true;
  }

  #send(invoice: LiveInvoice, event: InvoiceEvent): void {
    this.#touch(invoice);
    const { receivedMsat: beforeMsat = 0n, paymentHash } = invoice.actor.data;
    for (const effect of invoice.actor.send(event)) this.#perform(invoice, effect);
    assignIndexes(invoice, this.#options.store);
    this.#indexParts(invoice);
    this.#options.jit?.().invoiceChanged(invoice.key, invoice.actor.state, invoice.actor.data);
    const { receivedMsat = 0n } = invoice.actor.data;
    if (receivedMsat !== beforeMsat && isBolt12(invoice.invoice))
      this.#options.onReceived(paymentHash, beforeMsat, receivedMsat);
  }

  #touch(invoice: LiveInvoice): void {
    const { currentTurn, publish, onSettled } = this.#options;
    if (this.#touched.has(invoice)) return;
    this.#touched.add(invoice);
    const before = invoice.actor.isChanged ? undefined : invoice.actor.state;
    const { receivedMsat: beforeMsat = 0n, paymentHash } = invoice.actor.data;
    currentTurn.afterCommit(() => {
      const { isChanged: isRefused, state, data } = invoice.actor;
      const lostMsat = beforeMsat - (data.receivedMsat ?? 0n);
      if (lostMsat > 0n) publish(lossNotice(invoice, lostMsat));
      if (isFailedSet(invoice) || (data.amp !== undefined && state === 'collecting')) return;
      if (isRefused || (state === before && lostMsat <= 0n)) return;
      if (before === 'settling' && state !== before) onSettled(paymentHash);
      // We already reported the invoice as paid when it entered `settling`. Do not publish a second event, because a
      // shop might then deliver twice.
      if (before === 'settling' && state === 'paid' && lostMsat === 0n) return;
      publish({ type: 'invoice', invoice: invoiceRecord(storedInvoice(invoice)) });
      if (state === 'open') this.#expiry.opened(data.expiresAtMs);
      if (state === 'cancelled') this.#expiry.watch();
    });
  }

  #perform(invoice: LiveInvoice, effect: InvoiceEffect): void {
    const { upstream, onUnexpected } = this.#options;
    switch (effect.type) {
      case 'fulfillPart': {
        const sharedSecret = invoice.partSecrets.get(htlcKey(effect.part));
        const preimage = preimageOfPart(invoice, effect.part);
        if (preimage === undefined || sharedSecret === undefined)
          throw new Error(`the preimage of invoice ${invoice.key}, or the secret of its part, is not known`);
        upstream.fulfill(effect.part, sharedSecret, preimage);
        return;
      }
      case 'failPart': {
        const sharedSecret = invoice.partSecrets.get(htlcKey(effect.part));
        if (sharedSecret !== undefined) upstream.fail(effect.part, sharedSecret, effect.failure);
        return;
      }
      case 'setTimer':
        this.#awaitRest(invoice, effect.atMs);
        return;
      case 'clearTimer':
        this.#timers.cancel(invoice.key);
        return;
      case 'unexpected':
        onUnexpected({ actor: 'invoice', key: invoice.key, state: invoice.actor.state, event: effect.event });
    }
  }

  #awaitRest(invoice: LiveInvoice, atMs: number): void {
    this.#timers.at(invoice.key, atMs, () => {
      // Check the deadline again, since a new MPP set may have replaced the set that started this timer.
      const live = this.#live.get(invoice.key);
      const deadlineMs = live?.actor.data.deadlineMs;
      if (live === undefined || deadlineMs === undefined || deadlineMs > this.#options.clock.now()) return;
      this.#send(live, { type: 'mppTimeout' });
    });
  }

  /** Indexes the invoice by its current HTLCs, and drops the shared secrets of HTLCs that were removed. */
  #indexParts(invoice: LiveInvoice): void {
    const now = new Set(invoice.actor.data.parts.map(htlcKey));
    for (const key of invoice.partSecrets.keys()) {
      if (now.has(key)) continue;
      invoice.partSecrets.delete(key);
      this.#byPart.delete(key);
    }
    for (const key of now) this.#byPart.set(key, invoice);
  }
}
