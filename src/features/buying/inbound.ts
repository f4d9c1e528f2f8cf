import { hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { MAX_MSAT, minOf, type Msat } from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { depositAddress } from '../../common/deposit-address.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import type { InvoiceRequest } from '../../lightning/payments/receiving/invoice-maker.ts';
import type { InvoiceRecord } from '../../lightning/payments/records.ts';
import type { Obstacle, Receivable } from '../../lightning/slots.ts';
import { NOT_NEEDED, reasonOf, unavailable } from './errors.ts';
import type { JitInvoices, Reserved } from './jit-invoices.ts';
import type { Menus } from './menus.ts';
import type { BuyerParts } from './parts.ts';
import type { Hindrance, Refusal, Room, Rooms } from './room.ts';
import type { Trust } from './trust.ts';
import { UnpayableAlarm } from './unpayable-alarm.ts';

/** An open page asks once a second, and must not cause a question to the providers as often. */
const RETRY_MS = 10_000;
/** A request that the channels can serve waits only so long for the providers. */
const PATIENCE_MS = 3_000;
const NO_ANSWER = 'the LSPs have not answered yet';
const REMEMBERED_INVOICES = 4_096;

/** Knows what the node can receive now, and what a purchase would add. Every way to ask for money goes by this class. */
export class Inbound {
  readonly #parts: BuyerParts;
  readonly #rooms: Rooms;
  readonly #menus: Menus;
  readonly #jit: JitInvoices;
  readonly #trust: Trust;
  readonly #alarm: UnpayableAlarm;
  /** These invoices need a channel and could buy none, by their payment hashes. */
  readonly #refusals = new BoundedMap<string, { readonly reason: string; readonly atMs: number }>(REMEMBERED_INVOICES);
  /** The ids in the route hints of invoices, by their texts. */
  readonly #hints = new BoundedMap<string, ReadonlySet<bigint>>(REMEMBERED_INVOICES);

  constructor(parts: BuyerParts, rooms: Rooms, menus: Menus, jit: JitInvoices, trust: Trust) {
    this.#parts = parts;
    this.#rooms = rooms;
    this.#menus = menus;
    this.#jit = jit;
    this.#trust = trust;
    this.#alarm = new UnpayableAlarm(parts);
  }

  async receivable(): Promise<Receivable> {
    const { nowMsat, soonMsat, leastMsat } = this.#rooms.find();
    const maxMsat = minOf(nowMsat, this.#parts.reserve.receivableMsat(nowMsat));
    const channels = maxMsat < leastMsat ? undefined : { minMsat: leastMsat, maxMsat };
    if (!this.#mayBuy) return { channels, purchase: 'liquidity.max_price_sat is not set' };
    const aboveMsat = soonMsat + (await this.#rooms.strangersMsat());
    return { channels, purchase: await this.#answer(this.#menus.range(aboveMsat), channels !== undefined) };
  }

  /** Makes an invoice. Its payment buys a channel if the node needs one for it, and may buy one. */
  createInvoice(
    request: InvoiceRequest & { readonly label?: string },
    onMade?: (made: InvoiceRecord) => void,
  ): Promise<InvoiceRecord> {
    const lackMsat = (): Msat => this.#rooms.overbookedMsat(request.amountMsat ?? 1n);
    return !this.#mayBuy || lackMsat() === 0n
      ? this.#parts.payments.createInvoice(request, onMade)
      : this.#createBuying(request, lackMsat, onMade);
  }

  /**
   * Writes an open invoice anew if it cannot be paid as it is, but could be with other route hints. Its payment hash stays,
   * so it is paid once at most, by either text.
   */
  async renew(invoice: InvoiceRecord): Promise<InvoiceRecord> {
    if (this.obstacleOf(invoice) === undefined) return invoice;
    const renewed =
      invoice.isHidden === undefined && invoice.hasOwnHints !== true ? await this.#rewrite(invoice) : invoice;
    this.#report(this.obstacleOf(renewed), renewed.amountMsat, canBuy(renewed));
    return renewed;
  }

  /** Raises the alarm if a new invoice cannot be paid, whose warning the owner does not see. */
  handedOut(invoice: InvoiceRecord): void {
    const { paymentHash, amountMsat } = invoice;
    if (this.#jit.buys(paymentHash)) return;
    this.#report(this.obstacleTo(amountMsat, this.#remedyFor(paymentHash)), amountMsat, canBuy(invoice));
  }

  /** Says why an invoice that was made earlier cannot be paid now. */
  obstacleOf(invoice: InvoiceRecord): Obstacle | undefined {
    if (invoice.status !== 'open') return undefined;
    const obstacle = this.#obstacleByHints(invoice);
    // Its own payment takes room before the invoice hears of it, and would fail if the invoice lost its purchase now.
    return obstacle !== undefined && this.#rooms.isArriving(invoice.paymentHash) ? undefined : obstacle;
  }

  /** Says why an invoice that was just made cannot be paid, or may not be. */
  obstacleOfNew(paymentHash: Uint8Array, askedMsat: Msat | undefined): Obstacle | undefined {
    if (this.#jit.buys(paymentHash)) return undefined;
    const remedy = this.#remedyFor(paymentHash);
    const obstacle = this.obstacleTo(askedMsat, remedy);
    if (obstacle !== undefined || askedMsat === undefined) return obstacle;
    const refusal = this.#rooms.refusalOf(askedMsat);
    if (refusal !== undefined) return refusedByOne(this.#parts, refusal, this.#trust.leftMsat());
    const lackMsat = this.#rooms.overbookedMsat(askedMsat, paymentHash);
    return lackMsat === 0n ? undefined : overbooked(lackMsat, remedy);
  }

  /** Says why the channels take no payment of this amount now. Without an amount, the payer chooses it. */
  obstacleTo(
    amountMsat: Msat | undefined,
    remedy: string = remedyOf(this.#parts),
    hinted?: ReadonlySet<bigint>,
  ): Obstacle | undefined {
    const wantedMsat = amountMsat ?? 1n;
    const isEnough = ({ nowMsat, leastMsat }: Room): boolean =>
      nowMsat >= wantedMsat && leastMsat <= (amountMsat ?? MAX_MSAT);
    const room = this.#rooms.find(wantedMsat, hinted, isEnough);
    if (room.soonMsat < wantedMsat) return lacking(room, remedy);
    if (room.nowMsat < wantedMsat) return hindered(this.#parts, room, this.#trust.leftMsat());
    if ((amountMsat ?? MAX_MSAT) < room.leastMsat) return tooSmall(room);
    return this.#parts.reserve.receivableMsat(wantedMsat) < wantedMsat ? unbacked(this.#parts, wantedMsat) : undefined;
  }

  get #mayBuy(): boolean {
    return this.#parts.settings.maxPriceSat > 0n;
  }

  #obstacleByHints(invoice: InvoiceRecord): Obstacle | undefined {
    const { paymentHash, amountMsat } = invoice;
    if (!this.#jit.buys(paymentHash))
      return this.obstacleTo(amountMsat, this.#remedyFor(paymentHash), this.#hintsOf(invoice));
    const problem = this.#jit.problemOf(paymentHash, amountMsat);
    return problem === undefined
      ? undefined
      : { kind: 'passing', reason: `now, since it needs a channel and ${problem}` };
  }

  async #rewrite(invoice: InvoiceRecord): Promise<InvoiceRecord> {
    const { payments, clock } = this.#parts;
    const { paymentHash, amountMsat, expiresAtMs = 0 } = invoice;
    if (this.obstacleTo(amountMsat) === undefined)
      return payments.rewriteInvoice(paymentHash, undefined, () => this.#jit.forget(paymentHash));
    const lackMsat = (): Msat => (amountMsat ?? 1n) - this.#rooms.find().soonMsat;
    const last = this.#refusals.get(hexOf(paymentHash));
    const isTooEarly = last !== undefined && clock.now() < last.atMs + RETRY_MS;
    if (!canBuy(invoice) || !this.#mayBuy || isTooEarly || lackMsat() <= 0n) return invoice;
    this.#refuse(paymentHash, last?.reason ?? NO_ANSWER);
    const request = { ...(amountMsat && { amountMsat }), expirySeconds: (expiresAtMs - clock.now()) / 1_000 };
    const reserved = await this.#reserve(request, lackMsat).catch(reasonOf);
    if (typeof reserved !== 'string') return payments.rewriteInvoice(paymentHash, reserved.hint, reserved.add);
    this.#refuse(paymentHash, reserved);
    return payments.getInvoice(paymentHash);
  }

  #report(obstacle: Obstacle | undefined, amountMsat: Msat | undefined, canBuyOne: boolean): void {
    if (obstacle === undefined) return;
    const isCured = async (): Promise<boolean> => {
      if (this.obstacleTo(amountMsat) === undefined) return true;
      if (!canBuyOne) return false;
      const { purchase } = await this.receivable();
      if (typeof purchase === 'string') return false;
      return amountMsat === undefined || (purchase.minMsat <= amountMsat && amountMsat <= purchase.maxMsat);
    };
    this.#alarm.note({ amountMsat, obstacle, isCured });
  }

  async #createBuying(
    request: InvoiceRequest & { readonly label?: string },
    lackMsat: () => Msat,
    onMade: ((made: InvoiceRecord) => void) | undefined,
  ): Promise<InvoiceRecord> {
    const { payments } = this.#parts;
    const isPayable = this.obstacleTo(request.amountMsat) === undefined;
    const reserved = await this.#answer(this.#reserve(request, lackMsat), isPayable);
    return payments.createInvoice(
      typeof reserved === 'string' ? request : { ...request, jit: reserved.hint },
      (made) => {
        if (typeof reserved === 'string') this.#refuse(made.paymentHash, reserved);
        else reserved.add(made);
        onMade?.(made);
      },
    );
  }

  async #reserve(request: InvoiceRequest, lackMsat: () => Msat): Promise<Reserved> {
    const strangersMsat = await this.#rooms.strangersMsat();
    if (strangersMsat > 0n && strangersMsat >= lackMsat())
      throw unavailable('a channel with enough inbound liquidity is about to confirm');
    const reserved = await this.#jit.reserve(request);
    // Querying a disconnected LSP reconnects to it, which makes its channel usable again.
    if (lackMsat() <= 0n) throw unavailable(NOT_NEEDED);
    return reserved;
  }

  /** Returns what the providers have answered, or why there is no answer. */
  async #answer<T>(asked: Promise<T>, isDispensable: boolean): Promise<T | string> {
    const answer = asked.catch(reasonOf);
    return isDispensable ? ((await answerWithin(this.#parts.clock, PATIENCE_MS, answer)) ?? NO_ANSWER) : answer;
  }

  #refuse(paymentHash: Uint8Array, reason: string): void {
    this.#refusals.set(hexOf(paymentHash), { reason, atMs: this.#parts.clock.now() });
  }

  #remedyFor(paymentHash: Uint8Array): string {
    if (this.#parts.remoteSigner !== undefined) return ASK_A_PEER;
    if (!this.#mayBuy) return `${BUY}, or set liquidity.max_price_sat to buy channels just in time`;
    const refusal = this.#refusals.get(hexOf(paymentHash));
    return refusal === undefined ? BUY : `It cannot buy a channel: ${refusal.reason}`;
  }

  /** Returns undefined for an invoice with blinded paths, which do not show their channels. */
  #hintsOf({ invoice, isHidden }: InvoiceRecord): ReadonlySet<bigint> | undefined {
    if (invoice === undefined || isHidden !== undefined) return undefined;
    const ids =
      this.#hints.get(invoice) ??
      new Set(decodeInvoice(invoice).routeHints.flatMap((hops) => hops.map(({ shortChannelId }) => shortChannelId)));
    this.#hints.set(invoice, ids);
    return ids;
  }
}

/** A hold invoice would keep the provider's payment waiting. `JitInvoices.reserve` gives the other reasons. */
const canBuy = ({ isHold, isHidden, hasOwnHints, amp }: InvoiceRecord): boolean =>
  !isHold && (isHidden ?? hasOwnHints ?? amp) === undefined;

/** Puts into words why a payment would not arrive, and what the owner can do about it. */

const BUY = 'It needs inbound liquidity: buy a channel with `runnel liquidity buy <sat>`';
const ASK_A_PEER = "It needs inbound liquidity: spend from a channel, or ask a node's operator for a channel";
/** A node with a validating signer cannot buy channels. */
const remedyOf = ({ remoteSigner }: BuyerParts): string => (remoteSigner === undefined ? BUY : ASK_A_PEER);
const OFFLINE = 'Some of its channels are offline: see `runnel channels`';

const ADVICE: Readonly<Record<Hindrance, string>> = {
  chain: 'run `runnel doctor` to see why the node receives no blocks',
  offline: 'find the offline peer in `runnel channels` and `runnel connect` to it, or get a channel with another peer',
  new: 'wait until the new channel confirms: see `runnel channels`',
  busy: 'look for stuck HTLCs in `runnel channels`, or get another channel',
  splice: 'wait for the confirmations of the splice, or raise channel.max_unbacked_sat',
  trust: 'wait for the confirmations of the new channel, or raise liquidity.max_trusted_sat',
  risk: 'run `runnel balance --risk` to see which limit is reached, then raise that limit or wait',
};

const untilSplice = ({ reserve }: BuyerParts): string =>
  `until a splice has enough confirmations, since channel.max_unbacked_sat allows only ${formatSat(reserve.maxUnbackedSat)} ` +
  'in that channel';

const untilConfirmed = (trustLeftMsat: Msat): string =>
  `until the new channel confirms, since liquidity.max_trusted_sat allows only ${formatMsat(trustLeftMsat)} more`;

/** The channels have the room, but the payment may come over one that refuses it. */
function refusedByOne(parts: BuyerParts, refusal: Refusal, trustLeftMsat: Msat): Obstacle {
  const reasons: Readonly<Record<Refusal, string>> = {
    unbought: 'if it arrives over an unpaid just-in-time channel, which accepts only the payment that buys the channel',
    funding: 'if it arrives over a new channel whose funding transaction is neither confirmed nor in the mempool',
    splice: untilSplice(parts),
    trust: untilConfirmed(trustLeftMsat),
    reserve: 'if it arrives over a channel for which the fee reserve is too small to claim the HTLC on chain',
    risk: 'if it arrives over a channel in which it would exceed the limits on money at risk',
    slots: 'unless a payment in flight ends first, since all HTLC slots are in use: see `runnel channels`',
  };
  return { kind: 'possible', reason: reasons[refusal] };
}

const unbacked = ({ reserve, remoteSigner }: BuyerParts, amountMsat: Msat): Obstacle => ({
  kind: 'lasting',
  reason:
    `yet, since the node accepts at most ${formatSat(reserve.maxUnbackedSat)} at a time until the wallet has ` +
    `${reserve.neededFor(amountMsat)} to claim the HTLC on chain`,
  advice: `send funds to ${depositAddress(remoteSigner !== undefined)}, or raise channel.max_unbacked_sat`,
});

const tooSmall = ({ leastMsat }: Room): Obstacle => ({
  kind: 'lasting',
  reason: `as it is, since the node's peers forward no HTLC below ${formatMsat(leastMsat)}`,
  advice: `ask for ${formatMsat(leastMsat)} or more, or get a channel with a peer that has a lower HTLC minimum`,
});

const overbooked = (lackMsat: Msat, remedy: string): Obstacle => ({
  kind: 'possible',
  reason:
    `if other open invoices are paid first, since the node then lacks ${formatMsat(lackMsat)} of inbound ` +
    `liquidity. ${remedy}`,
});

function shortOf({ nowMsat }: Room, ...remarks: readonly string[]): string {
  const amount = nowMsat === 0n ? 'nothing' : `only ${formatMsat(nowMsat)}`;
  return `yet, since the node can receive ${amount}. ${remarks.join('. ')}`;
}

/** The channels lack the room for good. */
const lacking = (room: Room, remedy: string): Obstacle => ({
  kind: 'lasting',
  reason: room.hindrances.includes('offline') ? shortOf(room, OFFLINE, remedy) : shortOf(room, remedy),
});

/** The channels have the room, but not now. */
function hindered(parts: BuyerParts, room: Room, trustLeftMsat: Msat): Obstacle {
  const [hindrance] = room.hindrances;
  if (hindrance === undefined)
    return {
      kind: 'lasting',
      reason: shortOf(
        room,
        'The remaining inbound liquidity is in unannounced channels for which the invoice has no route hint',
      ),
    };
  const reasons: Readonly<Record<Hindrance, string>> = {
    chain: 'until the node has synced to the chain tip',
    offline: shortOf(room, OFFLINE),
    new: shortOf(room, 'A new channel with enough inbound liquidity is about to confirm'),
    busy: shortOf(room, 'Payments in flight use the remaining inbound liquidity'),
    splice: untilSplice(parts),
    trust: untilConfirmed(trustLeftMsat),
    risk: shortOf(room, 'The limits on money at risk allow no more'),
  };
  return { kind: 'passing', reason: reasons[hindrance], advice: ADVICE[hindrance] };
}
