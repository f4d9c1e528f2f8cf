import { formatOf, formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { FORMATS } from '../../../machines/commitment/formats.ts';
import type { HtlcLocation, OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { totalSat } from '../../../machines/interactive/construction.ts';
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
import {
  feeReserveSat,
  feeReserveWarning,
  maxFeeInputs,
  RESERVE_PER_CHANNEL_SAT,
  worthForFees,
} from '../../bitcoin/wallet/fee-reserve.ts';
import { paysSingles } from '../../bitcoin/wallet/singles.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { unconfirmedPart } from '../channels/opening/awaited-change.ts';
import type { AcceptedHtlc } from '../payments/accepted-htlcs.ts';
import { htlcKey } from '../payments/htlc-key.ts';
import { allHtlcs, channelOutputs, countOutputs, hasOutput, htlcsAtStake } from './htlcs-at-stake.ts';

/** By default a node accepts HTLCs of this sum that its wallet could not enforce against a dishonest peer. */
export const DEFAULT_MAX_UNBACKED_SAT: Sat = 250_000n;

/** The reserve is made for a multiple of the estimate for this many blocks, and for 10 sat per virtual byte at least. */
const TARGET_BLOCKS = 6;
const LEAST_FEERATE_PER_KW = 2_500;

/** The alarm about a refused HTLC stays for a day, unless a deposit ends it. */
const REFUSAL_BLOCKS = 144;

/** No commitment has a smaller output (BOLT 3, "Dust Limits"), so less needs no UTXO. */
const LEAST_OUTPUT_MSAT: Msat = 354_000n;

/** A channel that does not exist yet may be as expensive as this one. */
const UNKNOWN_CHANNEL: ChannelOutputs = {
  channelIndex: -1,
  format: 'anchors',
  outputs: { now: 1, max: FORMATS.anchors.maxAcceptedHtlcs },
};

/** An invoice is tried alone in so many channels, since each try divides the wallet among all of them. */
const MAX_TRIED_CHANNELS = 16;

type Need = Pick<Enforcement, 'neededSat' | 'singlesSat'>;

export interface FeeReserveOptions {
  readonly channels: Pick<ChannelManager, 'all' | 'get'>;
  readonly accepted: () => readonly AcceptedHtlc[];
  readonly wallet: () => Pick<Wallet, 'feeReserve' | 'availableForFeesSat' | 'reserve' | 'ownChange'>;
  readonly chain: Pick<Chain, 'feeratePerKw'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly maxUnbackedSat: Sat;
}

/**
 * Knows what the wallet must keep for force closes, and which HTLCs it could enforce: see `enforcement`. With anchors a
 * commitment pays little and an HTLC transaction nothing (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions"). A node
 * without UTXOs therefore loses each HTLC that its peer does not settle.
 */
export class FeeReserve {
  readonly #options: FeeReserveOptions;
  #feeratePerKw = LEAST_FEERATE_PER_KW;
  #wasShort = false;
  /** These channels were not backed when the node accepted its latest HTLC. A restart orders all channels anew. */
  #unbacked: ReadonlySet<number> | undefined;
  /** The latest refused HTLC needed this much. */
  #refusal: (Need & { blocksLeft: number }) | undefined;

  constructor(options: FeeReserveOptions) {
    this.#options = options;
  }

  get feeratePerKw(): number {
    return this.#feeratePerKw;
  }

  get maxUnbackedSat(): Sat {
    return this.#options.maxUnbackedSat;
  }

  /**
   * Returns what the wallet keeps back: a fixed amount for each channel, or what the HTLCs in flight need if that is more.
   * Two kinds of channels need nothing: a stranger's attempt to open one, which binds nobody yet, and one that was restored
   * from a backup, since we have no commitment of it whose fee we could raise. Nor does a dual funding
   * without a block, if its own change is enough: that confirms together with the channel.
   */
  neededSat(): Sat {
    const binding = [...this.#options.channels.all()].filter(
      ({ lifecycle, data }) => !data.isRecovered && (lifecycle !== 'opening' || data.isOpener) && !bringsReserve(data),
    );
    return maxOf(feeReserveSat(binding.length), this.enforcement().neededSat);
  }

  /** Tells whether any channel has an HTLC above the dust limit. This is much faster than `enforcement`. */
  get hasHtlcOutputs(): boolean {
    for (const channel of this.#options.channels.all()) {
      const { offered, received } = countOutputs(channel);
      if (offered + received > 0) return true;
    }
    return false;
  }

  /** Says what these HTLCs need of the wallet; by default those in flight. */
  enforcement(accepted?: readonly AcceptedHtlc[], heldSat?: HeldSat): Enforcement {
    return this.#enforcement(this.#atStake(accepted), { last: this.#unbacked, heldSat });
  }

  /**
   * Divides the wallet anew among these HTLCs, which include one that the node is about to accept. With `countsChange`,
   * the wallet's unconfirmed change counts too. That is right for a channel on our own unconfirmed funding transaction,
   * whose change confirms before any commitment can.
   */
  proposal(accepted: readonly AcceptedHtlc[], countsChange: boolean): Enforcement {
    return this.#enforcement(this.#atStake(accepted), { countsChange });
  }

  /** Must be called when the node accepts an HTLC above the dust limit, with its proposal unless the wallet `backsAll`. */
  adopt(proposal: Enforcement | undefined): void {
    this.#unbacked =
      proposal && new Set([...proposal.shares].flatMap(([index, { isBacked }]) => (isBacked ? [] : index)));
  }

  /**
   * Tells whether the wallet backs all HTLCs in the channels, and these forwards that are about to be offered. That is an
   * upper bound of what `enforcement` counts, and needs no look at single HTLCs.
   */
  backsAll(unoffered: readonly OutgoingHtlc[]): boolean {
    return this.#enforcement(allHtlcs(this.#options.channels, unoffered)).unbackedMsat === 0n;
  }

  /**
   * Returns why the node must not take an HTLC that leads from `before` to `after`. It pays for a forward before it is
   * paid, so it forwards only if the wallet could at least pay for the closes of honest peers.
   */
  fault(before: () => Enforcement, after: Enforcement, isForward: boolean): string | undefined {
    const isOverLimit = after.unbackedMsat > toMsat(this.maxUnbackedSat) && after.unbackedMsat > before().unbackedMsat;
    if (!isOverLimit && (after.coversUnpadded || !isForward)) return undefined;
    const remedy = isOverLimit ? `, or raise channel.max_unbacked_sat to ${toSatCeil(after.unbackedMsat)}` : '';
    const more = isForward ? ' (a forward needs a reserve in both its channels)' : '';
    return `${this.#shortage(after)}${more}${remedy}`;
  }

  /** Must be called when the node refuses an HTLC for a `fault`. The next block raises an alarm. */
  refused({ neededSat, singlesSat }: Enforcement): void {
    this.#refusal = { neededSat, singlesSat, blocksLeft: REFUSAL_BLOCKS };
  }

  /** Returns how many UTXOs can pay for a commitment of any of the node's channels. */
  maxFeeInputs(): number {
    return maxFeeInputs(Array.from(this.#options.channels.all(), ({ data }) => formatOf(data)));
  }

  /** Returns the amount of the accepted HTLCs that only a transaction could enforce. */
  inFlightSat(): Sat {
    return toSatFloor(sumOf(this.#atStake().map(({ amountMsat }) => amountMsat)));
  }

  /** Returns the fees for a force close of this channel, and the HTLCs that depend on them. */
  forceClose(channel: LiveChannel): { readonly feeSat: Sat; readonly htlcs: readonly HtlcDetails[] } {
    const all = Array.from(channel.htlcs.rows(), ({ details }) => details);
    const htlcs = all.filter(({ amountMsat }) => hasOutput(channel, amountMsat));
    const weight = forceCloseWeight(formatOf(channel.data), htlcs.length, htlcs.length);
    return { feeSat: feeOf(weight, this.#feeratePerKw), htlcs };
  }

  /**
   * Tells whether the wallet could pay for the force close of one more zero-fee channel, beside the HTLCs in flight and
   * the zero-fee channels that the node has or is accepting. A node without channels has not asked for the reserve's
   * estimate, so the caller passes one that it knows.
   */
  couldCloseAnotherZeroFee(estimatePerKw: number): boolean {
    const { channels, wallet } = this.#options;
    const others = [...channels.all()].filter(
      ({ data }) => formatOf(data) === 'zero_fee' && data.fundingSpend === undefined,
    );
    const feeratePerKw = Math.max(this.#feeratePerKw, estimatePerKw * FEERATE_MULTIPLE);
    const feeSat = feeOf((others.length + 1) * forceCloseWeight('zero_fee', 0, 0), feeratePerKw);
    const availableSat = worthForFees(wallet().reserve.utxos(), feeratePerKw, maxFeeInputs(['zero_fee']));
    return feeSat + this.enforcement().neededSat <= availableSat;
  }

  /** Returns the largest further payment up to `wantedMsat` that the wallet could enforce, or the node takes unbacked. */
  receivableMsat(wantedMsat: Msat): Msat {
    if (wantedMsat < LEAST_OUTPUT_MSAT) return wantedMsat;
    const [htlcs, allowedMsat] = [this.#atStake(), toMsat(this.maxUnbackedSat)];
    // The fee for one more claim can cost all other HTLCs their backing, so only this much is certain to be taken.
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
   * Tells whether the node would refuse a payment of which each channel can carry this part. Each part is tried alone, and
   * the largest ones together if the payment needs several (MPP).
   */
  refusesAny(parts: readonly { readonly channel: LiveChannel; readonly amountMsat: Msat }[], totalMsat: Msat): boolean {
    const outputs = parts.filter(({ channel, amountMsat }) => hasOutput(channel, amountMsat));
    if (outputs.length === 0) return false;
    const htlcs = this.#atStake();
    const before = this.#enforcement(htlcs, { last: this.#unbacked });
    // Among channels of one kind that have nothing at stake, the largest part stands for all.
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
    // The first HTLC of a channel needs far more of the reserve than a further one.
    const alone = [...idle.values(), ...busy].slice(0, MAX_TRIED_CHANNELS);
    return (together.length > 1 && refuses(...together)) || (refuses(...alone) && alone.some((htlc) => refuses(htlc)));
  }

  /** Says what the wallet must have, so that the node takes a further payment of this amount. */
  neededFor(amountMsat: Msat): string {
    const { neededSat, singlesSat } = this.#withPayment(amountMsat).reduce((a, b) =>
      b.neededSat < a.neededSat ? b : a,
    );
    return `${neededSat} sat in confirmed UTXOs${singlesSat.length > 0 ? ` (${sumOf(singlesSat)} sat in a single one)` : ''}`;
  }

  /** Returns how much more the wallet must keep, so that the node forwards these accepted HTLCs over a new channel. */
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

  /** Takes the chain's present estimate, and raises or clears the alarm about a short reserve. */
  async update(): Promise<void> {
    const { chain, channels, alarms, wallet } = this.#options;
    if (this.neededSat() > 0n) {
      // While the chain has no estimate, the last one counts.
      const estimate = await chain.feeratePerKw(TARGET_BLOCKS).catch(() => this.#feeratePerKw / FEERATE_MULTIPLE);
      this.#feeratePerKw = Math.max(LEAST_FEERATE_PER_KW, estimate * FEERATE_MULTIPLE);
    }
    const warning = feeReserveWarning(wallet().feeReserve());
    // An ordinary payment is in flight for a moment only. One that is seen at two blocks in a row may need a claim.
    const isShort = !this.#isMet(this.enforcement());
    const isAtRisk = isShort && this.#wasShort;
    this.#wasShort = isShort;
    const refusal = this.#refusal;
    if (refusal !== undefined && (refusal.blocksLeft-- === 0 || this.#isMet(refusal))) this.#refusal = undefined;
    if (warning === undefined) {
      if (this.#refusal === undefined) return alarms.clear('fee_reserve_low', 'wallet');
      const message = `the node has refused an HTLC beyond channel.max_unbacked_sat, since ${this.#shortage(this.#refusal)}`;
      return alarms.raise('fee_reserve_low', 'wallet', { message, isMild: true });
    }
    // Others expect a node with public channels to forward, which it cannot without coins.
    const isMild = !isAtRisk && ![...channels.all()].some(({ data }) => data.announce);
    const effect = isMild
      ? `the node takes at most ${this.maxUnbackedSat} sat at a time, and could lose a payment that stays in flight`
      : 'a channel that has to be closed may not get into a block in time, and the node refuses HTLCs beyond channel.max_unbacked_sat';
    const hasZeroFee = [...channels.all()].some(({ data }) => !formatRulesOf(data).hasFeerate);
    const more = hasZeroFee ? '; without coins it cannot force close a channel with zero-fee commitments' : '';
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
    const has = `the wallet has ${availableSat} of the ${neededSat} sat that it may need to enforce it`;
    if (paysSingles(wallet.reserve.utxos(), singlesSat)) return `${has}: deposit at least ${depositSat} sat`;
    const advice = `deposit at least ${maxOf(depositSat, sumOf(singlesSat))} sat in one payment`;
    return availableSat < neededSat
      ? `${has}: ${advice}`
      : `the wallet's UTXOs are too small to enforce it in a zero-fee channel: run \`runnel consolidate\`, or ${advice}`;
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

  /** Tries a further payment in the channels that suit it best: the one with the most at stake, and the cheapest. */
  #withPayment(amountMsat: Msat, htlcs: readonly HtlcAtStake[] = this.#atStake()): Enforcement[] {
    const [busiest] = this.#enforcement(htlcs).shares.keys();
    const open = [...this.#options.channels.all()]
      .filter(({ lifecycle }) => lifecycle === 'normal')
      .map((each) => channelOutputs(each));
    const [cheapest = UNKNOWN_CHANNEL] = open.toSorted((a, b) => (a.outputs?.max ?? 0) - (b.outputs?.max ?? 0));
    return [cheapest, ...open.filter(({ channelIndex }) => channelIndex === busiest)].map((channel) =>
      this.#enforcement([...htlcs, { amountMsat, channels: [channel] }]),
    );
  }
}

const bringsReserve = (data: LiveChannel['data']): boolean =>
  totalSat(unconfirmedPart(data)?.outputs ?? []) >= RESERVE_PER_CHANNEL_SAT;
