import { DELIVERY_BLOCKS } from '../../../machines/liquidity/purchase.machine.ts';
import { isPending } from '../../../machines/liquidity/purchase.ts';
import { maxOf, minOf, toMsat, toSatCeil } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { backoff } from '../../common/runtime/tasks.ts';
import { reasonOf } from './errors.ts';
import type { Orders } from './orders.ts';
import type { BuyerParts } from './parts.ts';
import type { Purchases } from './purchases.ts';
import { WAITING_BLOCKS, type Rooms } from './room.ts';

/** The rule waits so long after an order that brought no channel. If none could be placed, it waits a minute, and then twice as long each time up to this. */
const PAUSE_MS = 3_600_000;
const FIRST_PAUSE_MS = 60_000;
/** Providers sell nothing much smaller, and the fees on chain would make up most of the price. */
const LEAST_CHANNEL_SAT = 100_000n;

/** Orders a channel whenever the node can receive less than `keepInboundSat`. */
export class TopUp {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  readonly #rooms: Rooms;
  readonly #orders: Orders;
  #failures = 0;
  #nextMs = 0;

  constructor(parts: BuyerParts, purchases: Purchases, rooms: Rooms, orders: Orders) {
    this.#parts = parts;
    this.#purchases = purchases;
    this.#rooms = rooms;
    this.#orders = orders;
  }

  /** Must not be called again before it has resolved. */
  async check(): Promise<void> {
    const {
      settings: { keepInboundSat },
      alarms,
      clock,
      feed,
      channelPolicy,
    } = this.#parts;
    const keepMsat = toMsat(keepInboundSat);
    const { nowMsat, soonMsat } = this.#rooms.find(keepMsat);
    const lackMsat = keepMsat - soonMsat;
    const orders = this.#purchases.all().filter(({ kind }) => kind === 'order');
    // An order for another wallet costs nothing until that pays, so it must not hold the rule up.
    const awaited = orders.find(
      (order) => isPending(order) && order.state !== 'overdue' && (order.isAutomatic || order.state !== 'ordered'),
    );
    if (lackMsat <= 0n || (await this.#rooms.strangersMsat()) >= lackMsat) {
      this.#failures = 0;
      // The rule orders in time while payments use a channel up, but it cannot when one stops working.
      const isLate = awaited !== undefined && nowMsat < keepMsat && this.#rooms.hasDeadChannel();
      if (!isLate) return alarms.clear('inbound_low', 'rule');
      return alarms.raise('inbound_low', 'rule', {
        message:
          `the node can receive less than ${formatSat(keepInboundSat)} until the channel that it has ordered ` +
          'confirms, since an existing channel is unusable',
      });
    }
    if (clock.now() < this.#nextMs) return;
    const raise = (reason: string): void =>
      alarms.raise('inbound_low', 'rule', {
        message: `the node can receive less than ${formatSat(keepInboundSat)}, and could not buy a channel: ${reason}`,
      });
    if (awaited !== undefined) {
      const waitedBlocks = feed.height + DELIVERY_BLOCKS - (awaited.dueHeight ?? Infinity);
      if (waitedBlocks >= 2 * WAITING_BLOCKS)
        raise(`the channel that it ordered ${waitedBlocks} blocks ago is not ready`);
      return;
    }
    const last = orders.findLast(({ isAutomatic }) => isAutomatic);
    if ((last?.state === 'unpaid' || last?.state === 'refunded') && clock.now() < last.changedMs + PAUSE_MS)
      return raise(last.problem ?? 'the LSP refunded the payment');
    // The channel lifts the liquidity to about twice the level, or the next payment would cause the next order.
    const wantedSat = maxOf(
      keepInboundSat + toSatCeil(lackMsat),
      maxOf(LEAST_CHANNEL_SAT, channelPolicy.minFundingSatoshis),
    );
    const amountSat = minOf(wantedSat, channelPolicy.maxFundingSatoshis);
    const isNeeded = (): boolean => this.#rooms.find(keepMsat).soonMsat < keepMsat;
    try {
      await this.#orders.place({ amountSat, isAutomatic: true, isNeeded });
    } catch (error) {
      if (!isNeeded()) return;
      this.#nextMs = clock.now() + backoff(FIRST_PAUSE_MS, PAUSE_MS, this.#failures++);
      raise(reasonOf(error));
    }
  }
}
