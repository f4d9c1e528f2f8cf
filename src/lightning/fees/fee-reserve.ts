import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import { FORMATS } from '../../../machines/commitment/formats.ts';
import type { HtlcLocation, OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { maxOf, minOf, sumOf, toMsat, toSatCeil, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import {
  enforcement,
  FEERATE_MULTIPLE,
  forceCloseWeight,
  type ChannelOutputs,
  type Enforcement,
  type EnforcementTerms,
  type HeldSat,
  type HtlcAtStake,
} from '../../bitcoin/sweep/enforcement.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import { INPUT_WEIGHT } from '../../bitcoin/wallet/coin-selection.ts';
import { feeReserveSat, feeReserveWarning, maxFeeInputs, worthForFees } from '../../bitcoin/wallet/fee-reserve.ts';
import { paysSingles } from '../../bitcoin/wallet/singles.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { formatSat } from '../../common/amounts.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { ChannelRanking } from '../channels/channel-ranking.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { AcceptedHtlc } from '../payments/switch/accepted-htlcs.ts';
import { htlcKey } from '../payments/switch/htlc-key.ts';
import { allHtlcs, channelOutputs, countOutputs, hasHtlcs, hasOutput, htlcsAtStake } from './htlcs-at-stake.ts';
import { reserveRankOf, type ReserveGroup } from './reserve-groups.ts';

/**
 * The default limit on the total amount of unbacked HTLCs. An HTLC is unbacked if the wallet could not afford to
 * enforce it on chain against a dishonest peer.
 */
export const DEFAULT_MAX_UNBACKED_SAT: Sat = 250_000n;

/**
 * `feeReserveSat` stops growing at ten channels, which leaves a hub too little to close channels or back forwards. This
 * amount pays for force closing about a quarter of the channels at 10 sat/vB, each with one HTLC and no padding.
 */
const HUB_RESERVE_PER_CHANNEL_SAT: Sat = 2_500n;

/**
 * The wallet's fee reserve assumes a feerate of `FEERATE_MULTIPLE` times the estimate for this confirmation target, and
 * at least 10 sat/vB.
 */
const TARGET_BLOCKS = 6;
const MIN_FEERATE_PER_KW = 2_500;

/**
 * If we reject an HTLC because the wallet's fee reserve is too low, the alarm stays raised for this many blocks (about
 * a day). A deposit can clear the alarm sooner.
 */
const REFUSAL_BLOCKS = 144;

/** An HTLC below this amount is always trimmed (BOLT 3, "Dust Limits"), so the wallet needs no fee reserve for it. */
const MIN_OUTPUT_MSAT: Msat = 354_000n;

/** A stand-in for a channel that does not exist yet. It assumes the worst case: the maximum number of HTLCs. */
const UNKNOWN_CHANNEL: ChannelOutputs = {
  channelIndex: -1,
  format: 'anchors',
  outputs: { now: 1, max: FORMATS.anchors.maxAcceptedHtlcs },
};

/**
 * The maximum number of channels that `refusesAny` checks one by one for an invoice. Each check is expensive, because
 * it recomputes the wallet's fee reserve across all channels.
 */
const MAX_TRIED_CHANNELS = 16;

type Need = Pick<Enforcement, 'neededSat' | 'singlesSat'>;

export interface FeeReserveOptions {
  readonly channels: Pick<ChannelManager, 'get' | 'where' | 'watch'>;
  readonly accepted: () => readonly AcceptedHtlc[];
  readonly wallet: () => Pick<Wallet, 'feeReserve' | 'availableForFeesSat' | 'reserve' | 'ownChange'>;
  readonly chain: Pick<Chain, 'feeratePerKw'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly maxUnbackedSat: Sat;
  /** The reserve while no HTLC is in flight. By default, it depends on the number of channels. */
  readonly minReserveSat?: Sat | undefined;
}

/**
 * Computes the wallet's reserve for force closes, and determines which HTLCs the wallet could enforce on chain: see
 * `enforcement`. With anchors, a commitment pays a low fee and an HTLC transaction pays no fee
 * (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions"). Both rely on wallet UTXOs to confirm. Without UTXOs, we would
 * lose every HTLC that the peer does not settle off chain.
 */
export class FeeReserve {
  readonly #options: FeeReserveOptions;
  readonly #groups: ChannelRanking<ReserveGroup>;
  #feeratePerKw = MIN_FEERATE_PER_KW;
  #floorPerKw = MIN_FEERATE_PER_KW;
  #wasShort = false;
  /** Non-zero only during `withNewChannels`. */
  #newChannels = 0;
  /**
   * The channels that were unbacked when we last accepted an HTLC. A channel is unbacked if the wallet cannot afford
   * its worst-case force close. These channels come last when `enforcement` allocates the wallet's funds. The set is
   * kept only in memory, so a restart clears it.
   */
  #unbacked: ReadonlySet<number> | undefined;
  /** The fee reserve that the wallet would have needed to accept the most recently rejected HTLC. */
  #refusal: (Need & { blocksLeft: number }) | undefined;

  constructor(options: FeeReserveOptions) {
    this.#options = options;
    this.#groups = new ChannelRanking(options.channels, reserveRankOf);
  }

  get feeratePerKw(): number {
    return this.#feeratePerKw;
  }

  /** Makes the reserve at least as large as a validating signer's, whose chain backend may estimate higher fees. */
  assumeAtLeast(feeratePerKw: number): void {
    this.#floorPerKw = Math.max(MIN_FEERATE_PER_KW, feeratePerKw);
    this.#feeratePerKw = Math.max(this.#feeratePerKw, feeratePerKw);
  }

  get maxUnbackedSat(): Sat {
    return this.#options.maxUnbackedSat;
  }

  /** Returns the fee reserve: a minimum for idle channels, or the cost of enforcing the HTLCs in flight if higher. */
  neededSat(): Sat {
    const count = this.#groups.count('needsReserve') + this.#newChannels;
    const hubSat = HUB_RESERVE_PER_CHANNEL_SAT * BigInt(this.#groups.count('funded') + this.#newChannels);
    const { minReserveSat = maxOf(feeReserveSat(count), hubSat) } = this.#options;
    return maxOf(count === 0 ? 0n : minReserveSat, this.enforcement().neededSat);
  }

  /** Runs a dry run of the wallet with the reserve that it would need if we were opening `count` more channels. */
  withNewChannels<T>(count: number, dryRun: () => T): T {
    this.#newChannels = count;
    try {
      return dryRun();
    } finally {
      this.#newChannels = 0;
    }
  }

  /**
   * Returns true if the wallet can be trusted to pay for a force close. A low `minReserveSat` lets the owner spend more,
   * but does not make a force close cheaper, so the wallet must also hold `feeReserveSat`.
   */
  isFunded(): boolean {
    const usualSat = feeReserveSat(this.#groups.count('needsReserve'));
    return this.#options.wallet().availableForFeesSat() >= maxOf(this.neededSat(), usualSat);
  }

  /** Tells whether any channel has an HTLC above the dust limit. This is much faster than `enforcement`. */
  get hasHtlcOutputs(): boolean {
    for (const channel of this.#options.channels.where(hasHtlcs)) {
      const { offered, received } = countOutputs(channel);
      if (offered + received > 0) return true;
    }
    return false;
  }

  /** Computes the funds needed to enforce the HTLCs in `accepted`. The default is all HTLCs in flight. */
  enforcement(accepted?: readonly AcceptedHtlc[], heldSat?: HeldSat): Enforcement {
    return this.#enforcement(this.#atStake(accepted), { last: this.#unbacked, heldSat });
  }

  /**
   * Computes how the wallet's funds would be allocated if the node accepted a new HTLC. `accepted` must include the new
   * HTLC.
   *
   * If `countsChange` is true, the wallet's unconfirmed change counts as available. Pass true if we funded the channel
   * and the funding transaction is still unconfirmed. That transaction's change will be available in time, because no
   * commitment can confirm before the funding transaction.
   */
  proposal(accepted: readonly AcceptedHtlc[], countsChange: boolean): Enforcement {
    return this.#enforcement(this.#atStake(accepted), { countsChange });
  }

  /**
   * Remembers which channels are unbacked, meaning that the wallet cannot afford their worst-case force close. These
   * channels come last when we allocate the wallet's funds.
   *
   * Must be called when the node accepts a non-dust HTLC. Pass the result of `proposal()`, or undefined if `backsAll()`
   * returned true.
   */
  adopt(proposal: Enforcement | undefined): void {
    this.#unbacked =
      proposal && new Set([...proposal.shares].flatMap(([index, { isBacked }]) => (isBacked ? [] : index)));
  }

  /**
   * Returns true if the wallet could afford to enforce all HTLCs on chain. This includes `unoffered`, the outgoing
   * HTLCs of forwards that we are about to offer. The check is faster and more conservative than `enforcement`, because
   * it uses per-channel totals instead of individual HTLCs.
   */
  backsAll(unoffered: readonly OutgoingHtlc[]): boolean {
    return this.#enforcement(allHtlcs(this.#options.channels, unoffered)).unbackedMsat === 0n;
  }

  /**
   * Returns an error message if the wallet's fee reserve is too low to accept an HTLC. `before` is the allocation of
   * the wallet's funds without the HTLC, and `after` is the allocation with the HTLC.
   *
   * No HTLC may raise the total of unbacked HTLCs above `maxUnbackedSat`. A forward must meet a second condition,
   * because it puts our own funds at risk: the wallet must be able to pay for the force closes, assuming that no peer
   * pads our commitments with tiny HTLCs.
   */
  fault(before: () => Enforcement, after: Enforcement, isForward: boolean): string | undefined {
    const isOverLimit = after.unbackedMsat > toMsat(this.maxUnbackedSat) && after.unbackedMsat > before().unbackedMsat;
    if (!isOverLimit && (after.coversUnpadded || !isForward)) return undefined;
    const remedy = isOverLimit ? `, or raise channel.max_unbacked_sat to ${toSatCeil(after.unbackedMsat)}` : '';
    const more = isForward ? ' (a forward needs a reserve in both its channels)' : '';
    return `${this.#shortage(after)}${more}${remedy}`;
  }

  /**
   * Records that the node rejected an HTLC because the fee reserve was too low, so that an alarm is raised at the next
   * block. Must be called for each rejection based on `fault()`.
   */
  refused({ neededSat, singlesSat }: Enforcement): void {
    this.#refusal = { neededSat, singlesSat, blocksLeft: REFUSAL_BLOCKS };
  }

  /** Returns how many wallet inputs a CPFP transaction may have, using the strictest limit among our channels. */
  maxFeeInputs(): number {
    return maxFeeInputs(this.#groups.count('zeroFee') > 0 ? ['zero_fee'] : []);
  }

  /** Returns the total of the accepted HTLCs that we may have to enforce on chain. */
  inFlightSat(): Sat {
    return toSatFloor(sumOf(this.#atStake().map(({ amountMsat }) => amountMsat)));
  }

  /** Returns the fees for a force close of this channel, and the HTLCs that would have to be resolved on chain. */
  forceClose(channel: LiveChannel): { readonly feeSat: Sat; readonly htlcs: readonly HtlcDetails[] } {
    const all = Array.from(channel.htlcs.rows(), ({ details }) => details);
    const htlcs = all.filter(({ amountMsat }) => hasOutput(channel, amountMsat));
    const weight = forceCloseWeight(formatOf(channel.data), htlcs.length, htlcs.length);
    return { feeSat: feeOf(weight, this.#feeratePerKw), htlcs };
  }

  /**
   * Returns true if the wallet could pay for the force close of one more zero-fee channel. The wallet must also still
   * cover the HTLCs in flight and all existing or pending zero-fee channels. The caller supplies `estimatePerKw`,
   * because this class does not fetch fee estimates while the node has no channels.
   */
  couldCloseAnotherZeroFee(estimatePerKw: number): boolean {
    const { wallet } = this.#options;
    const feeratePerKw = Math.max(this.#feeratePerKw, estimatePerKw * FEERATE_MULTIPLE);
    const feeSat = feeOf((this.#groups.count('unspentZeroFee') + 1) * forceCloseWeight('zero_fee', 0, 0), feeratePerKw);
    const availableSat = worthForFees(wallet().reserve.utxos(), feeratePerKw, maxFeeInputs(['zero_fee']));
    return feeSat + this.enforcement().neededSat <= availableSat;
  }

  /**
   * Returns the largest additional payment that the wallet's fee reserve allows us to receive, up to `wantedMsat`.
   * Either the wallet must be able to enforce the payment on chain, or the payment must fit within the limit for
   * unbacked HTLCs.
   */
  receivableMsat(wantedMsat: Msat): Msat {
    if (wantedMsat < MIN_OUTPUT_MSAT) return wantedMsat;
    const [htlcs, allowedMsat] = [this.#atStake(), toMsat(this.maxUnbackedSat)];
    // In the worst case, reserving fees for the new HTLC leaves the wallet unable to enforce any existing HTLC. All
    // HTLCs would then count towards `maxUnbackedSat`. `certainMsat` is the amount that we can receive even in that
    // case.
    const certainMsat = maxOf(allowedMsat - sumOf(htlcs.map(({ amountMsat }) => amountMsat)), 0n);
    if (wantedMsat <= certainMsat) return wantedMsat;
    const before = this.#enforcement(htlcs, { last: this.#unbacked });
    const isTaken = (amountMsat: Msat): boolean =>
      this.#withPayment(amountMsat, htlcs).some((after) => this.fault(() => before, after, false) === undefined);
    if (isTaken(wantedMsat)) return wantedMsat;
    const leftMsat = allowedMsat - before.unbackedMsat;
    return certainMsat < leftMsat && leftMsat < wantedMsat && isTaken(leftMsat) ? leftMsat : certainMsat;
  }

  /**
   * Returns true if we might reject an incoming payment because the wallet's fee reserve is too low. Each entry of
   * `parts` is the amount that could arrive over one channel. We check each part on its own. If the payment needs
   * several parts (MPP), we also check the largest parts together.
   */
  refusesAny(parts: readonly { readonly channel: LiveChannel; readonly amountMsat: Msat }[], totalMsat: Msat): boolean {
    const outputs = parts.filter(({ channel, amountMsat }) => hasOutput(channel, amountMsat));
    if (outputs.length === 0) return false;
    const htlcs = this.#atStake();
    const before = this.#enforcement(htlcs, { last: this.#unbacked });
    // A channel is idle if it has no HTLCs at stake. Idle channels need the same fee reserve if they have the same
    // commitment format and HTLC limit. Among such channels, we check only the channel that could receive the most.
    const [idle, busy, together] = [new Map<string, HtlcAtStake>(), [] as HtlcAtStake[], [] as HtlcAtStake[]];
    let leftMsat = totalMsat;
    for (const { channel, amountMsat } of outputs.sort((a, b) => Number(b.amountMsat - a.amountMsat))) {
      const side = channelOutputs(channel);
      const [kind, channels] = [`${side.format} ${side.outputs?.max}`, [side]];
      if (before.shares.has(channel.index)) busy.push({ amountMsat, channels });
      else if (!idle.has(kind)) idle.set(kind, { amountMsat, channels });
      if (leftMsat > 0n) together.push({ amountMsat: minOf(amountMsat, leftMsat), channels });
      leftMsat -= amountMsat;
    }
    const refuses = (...more: HtlcAtStake[]): boolean =>
      this.fault(() => before, this.#enforcement([...htlcs, ...more]), false) !== undefined;
    // We check at most `MAX_TRIED_CHANNELS` channels, starting with the idle channels, which have no HTLCs at stake. A
    // channel's first HTLC is the most likely to be rejected, because it adds much more to the wallet's fee reserve
    // than later HTLCs do.
    const alone = [...idle.values(), ...busy].slice(0, MAX_TRIED_CHANNELS);
    return (together.length > 1 && refuses(...together)) || (refuses(...alone) && alone.some((htlc) => refuses(htlc)));
  }

  /** Describes the funds that the wallet needs in order to accept an additional payment of this amount. */
  neededFor(amountMsat: Msat): string {
    const { neededSat, singlesSat } = this.#withPayment(amountMsat).reduce((a, b) =>
      b.neededSat < a.neededSat ? b : a,
    );
    return `${formatSat(neededSat)} in confirmed UTXOs${singlesSat.length > 0 ? ` (${formatSat(sumOf(singlesSat))} in a single UTXO)` : ''}`;
  }

  /** Returns how much the wallet's fee reserve must grow if we forward the `incoming` HTLCs over a new channel. */
  newChannelSat(incoming: readonly HtlcLocation[]): Sat {
    const keys = new Set(incoming.map(htlcKey));
    const accepted = this.#options.accepted();
    const isOwn = (htlc: AcceptedHtlc): boolean => keys.has(htlcKey(htlc.incoming));
    const own = this.#atStake(accepted.filter(isOwn)).map((htlc) => ({
      ...htlc,
      channels: [...htlc.channels, UNKNOWN_CHANNEL],
    }));
    const { neededSat } = this.#enforcement([...this.#atStake(accepted.filter((htlc) => !isOwn(htlc))), ...own]);
    return maxOf(neededSat - this.neededSat(), 0n);
  }

  /** Refreshes the fee estimate, and raises or clears the alarm `fee_reserve_low`. */
  async update(): Promise<void> {
    const { chain, alarms, wallet } = this.#options;
    if (this.#groups.count('needsReserve') > 0 || this.neededSat() > 0n) {
      // If the backend has no estimate, keep the previous value.
      const estimate = await chain.feeratePerKw(TARGET_BLOCKS).catch(() => this.#feeratePerKw / FEERATE_MULTIPLE);
      this.#feeratePerKw = Math.max(this.#floorPerKw, estimate * FEERATE_MULTIPLE);
    }
    const warning = feeReserveWarning(wallet().feeReserve());
    // Treat a shortfall in the fee reserve as a risk only if we see it at two consecutive blocks. An ordinary payment
    // resolves quickly, so a lasting shortfall suggests a stuck HTLC that may go on chain.
    const isShort = !this.#isMet(this.enforcement());
    const isAtRisk = isShort && this.#wasShort;
    this.#wasShort = isShort;
    const refusal = this.#refusal;
    if (refusal !== undefined && (refusal.blocksLeft-- === 0 || this.#isMet(refusal))) this.#refusal = undefined;
    if (warning === undefined) {
      if (this.#refusal === undefined) return alarms.clear('fee_reserve_low', 'wallet');
      const message = `the node has rejected an HTLC beyond channel.max_unbacked_sat, since ${this.#shortage(this.#refusal)}`;
      return alarms.raise('fee_reserve_low', 'wallet', { message, isMild: true });
    }
    // The alarm is always serious if the node has public channels. Such a node is expected to forward payments, and
    // cannot do so without a fee reserve.
    const isMild = !isAtRisk && this.#groups.count('public') === 0;
    const effect = isMild
      ? `the node accepts at most ${formatSat(this.maxUnbackedSat)} at a time, and could lose a payment that stays in flight`
      : 'a force close may not confirm in time, and the node rejects HTLCs beyond channel.max_unbacked_sat';
    const hasZeroFee = this.#groups.count('zeroFee') > 0;
    const more = hasZeroFee ? '; without UTXOs it cannot force close a channel with zero-fee commitments' : '';
    alarms.raise('fee_reserve_low', 'wallet', { message: `${warning}: ${effect}${more}`, isMild });
  }

  #isMet({ neededSat, singlesSat }: Need): boolean {
    const wallet = this.#options.wallet();
    return neededSat <= wallet.availableForFeesSat() && paysSingles(wallet.reserve.utxos(), singlesSat);
  }

  #shortage({ neededSat, singlesSat }: Need): string {
    const wallet = this.#options.wallet();
    const availableSat = wallet.availableForFeesSat();
    const depositSat = neededSat - availableSat + feeOf(INPUT_WEIGHT, this.#feeratePerKw);
    const has = `the wallet has ${formatSat(availableSat)} of the ${formatSat(neededSat)} that it may need to enforce the HTLC`;
    if (paysSingles(wallet.reserve.utxos(), singlesSat)) return `${has}: deposit at least ${formatSat(depositSat)}`;
    const advice = `deposit at least ${formatSat(maxOf(depositSat, sumOf(singlesSat)))} in one payment`;
    return availableSat < neededSat
      ? `${has}: ${advice}`
      : `the wallet's UTXOs are too small to enforce the HTLC in a zero-fee channel: run \`runnel consolidate\`, or ${advice}`;
  }

  #atStake(accepted?: readonly AcceptedHtlc[]): HtlcAtStake[] {
    const { channels, accepted: inFlight } = this.#options;
    return accepted === undefined && !this.hasHtlcOutputs ? [] : htlcsAtStake(channels, accepted ?? inFlight());
  }

  #enforcement(
    htlcs: readonly HtlcAtStake[],
    { countsChange, last, heldSat }: Pick<EnforcementTerms, 'last' | 'heldSat'> & { countsChange?: boolean } = {},
  ): Enforcement {
    const wallet = this.#options.wallet();
    const utxos = htlcs.length === 0 ? [] : [...wallet.reserve.utxos(), ...(countsChange ? wallet.ownChange() : [])];
    return enforcement({
      htlcs,
      utxos,
      last,
      heldSat,
      feeratePerKw: this.#feeratePerKw,
      maxUnbackedMsat: toMsat(this.maxUnbackedSat),
    });
  }

  /**
   * Simulates receiving an additional payment, and returns one result for each channel tried. We try the two channels
   * in which the payment is easiest to afford:
   * - The channel that is cheapest to force close.
   * - The channel that already has the most at stake.
   */
  #withPayment(amountMsat: Msat, htlcs: readonly HtlcAtStake[] = this.#atStake()): Enforcement[] {
    const [busiest] = this.#enforcement(htlcs).shares.keys();
    const [cheapest] = this.#groups.of('normal');
    const tried = [cheapest === undefined ? UNKNOWN_CHANNEL : channelOutputs(cheapest)];
    const busy = this.#options.channels.get(busiest ?? -1);
    if (busy?.lifecycle === 'normal') tried.push(channelOutputs(busy));
    return tried.map((channel) => this.#enforcement([...htlcs, { amountMsat, channels: [channel] }]));
  }
}
