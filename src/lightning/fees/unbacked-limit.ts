/**
 * Makes `channel.max_unbacked_sat` a limit on all losses together: after a loss, it is 0 until the owner acts.
 *
 * An HTLC counts as lost from its deadline on, whether or not the peer has taken it. Otherwise a peer could let several
 * HTLCs expire one after another, and take them all at the end.
 */
import { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import { maxOf, toSatCeil, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { formatSat } from '../../common/amounts.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { PeerStake } from './htlcs-at-stake.ts';
import type { ReserveStore } from './reserve-store.ts';

/**
 * Smaller losses are only deducted from the limit. Any force close can lose an HTLC that is not worth the fee of its
 * claim, and that should not stop a shop.
 */
const TOLERATED_SAT: Sat = 10_000n;

export interface UnbackedLimitOptions {
  readonly maxUnbackedSat: Sat;
  readonly store: ReserveStore;
  readonly channels: Pick<ChannelManager, 'where'>;
  readonly wallet: () => Pick<Wallet, 'reports'>;
  readonly atStake: () => readonly PeerStake[];
  readonly height: () => number;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
}

const isSpent = ({ data }: LiveChannel): boolean => data.fundingSpend !== undefined;

/** Lists the confirmed transactions that may return a closed channel's funds to the wallet. */
const closingTxids = ({ data: { fundingSpend, outputs } }: LiveChannel): DisplayTxid[] => [
  ...(fundingSpend ? [Transaction.fromBuffer(fundingSpend.transaction).getId()] : []),
  ...outputs.flatMap(({ spend }) => (spend ? displayTxid(spend.txid) : [])),
];

/** Takes part in every turn, after the chain feed. */
export class UnbackedLimit {
  readonly #options: UnbackedLimitOptions;
  #missedSat: Sat;
  #checkedHeight: number | undefined;

  constructor(options: UnbackedLimitOptions) {
    this.#options = options;
    this.#missedSat = options.store.missedSat();
  }

  get sat(): Sat {
    return this.#missedSat >= TOLERATED_SAT ? 0n : maxOf(this.#options.maxUnbackedSat - this.#missedSat, 0n);
  }

  /** Restores the whole limit, and returns the losses that had lowered it. */
  confirm(): Sat {
    const missedSat = this.#missedSat;
    this.#options.store.confirmMissed();
    this.reset();
    this.committed();
    return missedSat;
  }

  persist(): void {
    const { store, atStake } = this.#options;
    const height = this.#options.height();
    if (height === this.#checkedHeight) return;
    if (this.#missedSat > 0n && this.#hasDeposit(height)) store.confirmMissed(height);
    for (const { key, amountMsat, deadline = Infinity } of atStake())
      if (key !== undefined && height >= deadline) store.addMissed(key, toSatCeil(amountMsat), height);
    [this.#missedSat, this.#checkedHeight] = [store.missedSat(), height];
  }

  committed(): void {
    const { alarms, maxUnbackedSat } = this.#options;
    if (this.#missedSat < TOLERATED_SAT || maxUnbackedSat === 0n) return alarms.clear('unbacked_stopped', 'wallet');
    const lost = formatSat(this.#missedSat);
    const message =
      `HTLCs of ${lost} were not claimed by their deadlines, so the node accepts only HTLCs that its wallet can ` +
      `enforce, until you deposit ${lost} or run \`runnel confirmloss\``;
    alarms.raise('unbacked_stopped', 'wallet', { message });
  }

  reset(): void {
    [this.#missedSat, this.#checkedHeight] = [this.#options.store.missedSat(), undefined];
  }

  /** Anybody can send funds to the wallet, so a deposit counts only if it makes up for the loss. */
  #hasDeposit(height: number): boolean {
    const { channels, wallet } = this.#options;
    const isClose = (txid: DisplayTxid): boolean => channels.where(isSpent).flatMap(closingTxids).includes(txid);
    return wallet()
      .reports.movementsAt(height)
      .some(({ txid, receivedSat, spentSat }) => receivedSat - spentSat >= this.#missedSat && !isClose(txid));
  }
}
