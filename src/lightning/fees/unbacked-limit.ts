/**
 * Makes `channel.max_unbacked_sat` a limit on all losses together: after a loss, it is 0 until the owner acts.
 *
 * An HTLC counts as lost from its deadline on, whether or not the peer has taken it. Otherwise a peer could let several
 * HTLCs expire one after another, and take them all at the end.
 */
import { Transaction } from 'bitcoinjs-lib';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { maxOf, toSatCeil, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { formatSat } from '../../common/amounts.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { htlcKey } from '../payments/switch/htlc-key.ts';
import type { Stream } from '../streams/stream.ts';
import type { PeerStake } from './htlcs-at-stake.ts';
import type { ReserveStore } from './reserve-store.ts';

/**
 * Smaller losses are only deducted from the limit. Any force close can lose an HTLC that is not worth the fee of its
 * claim, and that should not stop a shop.
 */
const TOLERATED_SAT: Sat = 10_000n;

/** A deeper reorg stops the node. */
const MAX_REORG_BLOCKS = 144;

export interface UnbackedLimitOptions {
  readonly maxUnbackedSat: Sat;
  readonly store: ReserveStore;
  readonly channels: Pick<ChannelManager, 'where'>;
  readonly streams: { all(): readonly Stream[] };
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

const streamTxids = (stream: Stream): DisplayTxid[] =>
  [stream.spend?.txid, stream.role === 'payer' ? stream.sweepTxid : undefined].flatMap((txid) =>
    txid ? displayTxid(txid) : [],
  );

/** Takes part in every turn, after the chain feed. */
export class UnbackedLimit {
  readonly #options: UnbackedLimitOptions;
  /** Undefined while a damaged row hides the amount. */
  #missedSat: Sat | undefined;
  #checkedHeight: number | undefined;
  #averted: string[] = [];

  constructor(options: UnbackedLimitOptions) {
    this.#options = options;
    this.#missedSat = options.store.missedSat();
  }

  get sat(): Sat {
    const missedSat = this.#missedSat ?? TOLERATED_SAT;
    return missedSat >= TOLERATED_SAT ? 0n : maxOf(this.#options.maxUnbackedSat - missedSat, 0n);
  }

  get hasAny(): boolean {
    return this.#missedSat !== 0n;
  }

  /** Restores the whole limit, and returns the losses that had lowered it. */
  confirm(): Sat {
    const missedSat = this.#missedSat ?? 0n;
    this.#options.store.confirmMissed();
    this.reset();
    this.committed();
    return missedSat;
  }

  /** Must be called within a turn when an accepted HTLC can no longer be lost, even if its deadline has passed. */
  averted(incoming: HtlcLocation): void {
    if (this.hasAny) this.#averted.push(htlcKey(incoming));
  }

  persist(): void {
    const { store, atStake } = this.#options;
    const height = this.#options.height();
    if (height === this.#checkedHeight && this.#averted.length === 0) return;
    if (height !== this.#checkedHeight) {
      this.#followDeposits(height);
      for (const { key, amountMsat, deadline = Infinity } of atStake())
        if (key !== undefined && height >= deadline) store.addMissed(key, toSatCeil(amountMsat), height);
    }
    for (const key of this.#averted.splice(0)) store.confirmMissed(key);
    [this.#missedSat, this.#checkedHeight] = [store.missedSat(), height];
  }

  committed(): void {
    const { alarms, maxUnbackedSat } = this.#options;
    if ((this.#missedSat ?? TOLERATED_SAT) < TOLERATED_SAT || maxUnbackedSat === 0n)
      return alarms.clear('unbacked_stopped', 'wallet');
    const lost = this.#missedSat === undefined ? undefined : formatSat(this.#missedSat);
    const [cause, deposit] =
      lost === undefined
        ? ['the record of an HTLC that was not claimed by its deadline is damaged', '']
        : [`HTLCs of ${lost} were not claimed by their deadlines`, `deposit ${lost} or `];
    const message = `${cause}, so the node accepts only HTLCs that its wallet can enforce, until you ${deposit}run \`runnel confirmloss\``;
    alarms.raise('unbacked_stopped', 'wallet', { message });
  }

  reset(): void {
    [this.#missedSat, this.#checkedHeight, this.#averted] = [this.#options.store.missedSat(), undefined, []];
  }

  /** Anybody can send funds to the wallet, so a deposit counts only if it makes up for the loss. */
  #followDeposits(height: number): void {
    const { store, channels, streams, wallet } = this.#options;
    const { reports } = wallet();
    for (const deposit of store.depositsSince(height - MAX_REORG_BLOCKS))
      if (!reports.movementsAt(deposit.height).some(({ txid }) => txid === deposit.txid))
        store.removeDeposit(deposit.txid);
    const missedSat = store.missedSat();
    if (missedSat === 0n || missedSat === undefined) return;
    const ownTxids = (): DisplayTxid[] => [
      ...channels.where(isSpent).flatMap(closingTxids),
      ...streams.all().flatMap(streamTxids),
    ];
    for (const { txid, receivedSat, spentSat } of reports.movementsAt(height))
      if (receivedSat - spentSat >= missedSat && !ownTxids().includes(txid)) store.addDeposit({ txid, height });
  }
}
