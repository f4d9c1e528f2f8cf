import { htlcSums } from '../../../machines/channel/commitments/balances.ts';
import { formatOf, formatRulesOf, type ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { commitmentWeight, htlcTransactionWeight } from '../../../machines/commitment/fees.ts';
import type { StateSums } from '../../../machines/htlc/htlc-tally.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { totalSat } from '../../../machines/interactive/construction.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { maxOf, minOf, toMsat, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import { feeReserveSat, feeReserveWarning, RESERVE_PER_CHANNEL_SAT } from '../../bitcoin/wallet/fee-reserve.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { unconfirmedPart } from '../channels/opening/awaited-change.ts';

/** A node whose coins could not claim them still takes payments of this much in flight, unless its owner says otherwise. */
export const DEFAULT_MAX_UNBACKED_SAT: Sat = 250_000n;

/** The reserve is made for a multiple of the estimate for this many blocks, and for 10 sat per virtual byte at least. */
const TARGET_BLOCKS = 6;
const FEERATE_MULTIPLE = 2;
const LEAST_FEERATE_PER_KW = 2_500;

/** The weight of the child that spends our anchor, and of the coin and the change of an HTLC transaction. */
const CHILD_WEIGHT = 720;
const COIN_AND_CHANGE_WEIGHT = 396;

/** Returns the weight that the wallet pays for to enforce so many HTLCs of one channel. */
const forceCloseWeight = (format: ChannelFormat, numHtlcs: number): number =>
  commitmentWeight(format, numHtlcs) +
  CHILD_WEIGHT +
  COIN_AND_CHANGE_WEIGHT +
  numHtlcs * htlcTransactionWeight(format, 'received');

/** No commitment has a smaller output (BOLT 3, "Dust Limits"), so less needs no coins. */
const LEAST_OUTPUT_MSAT: Msat = 354_000n;

/** These are the weights for a channel that is not known yet. No format needs more. */
const CHANNEL_WEIGHT = forceCloseWeight('anchors', 0);
const RECEIVED_WEIGHT = receivedWeight('anchors');

/** A received HTLC counts twice, since it may be forwarded. The owner's own payments lose nothing by waiting. */
function receivedWeight(format: ChannelFormat): number {
  return 2 * (forceCloseWeight(format, 1) - forceCloseWeight(format, 0));
}

export interface FeeReserveOptions {
  readonly channels: Pick<ChannelManager, 'all'>;
  readonly wallet: () => Pick<Wallet, 'feeReserve' | 'availableForFeesSat'>;
  readonly chain: Pick<Chain, 'feeratePerKw'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly maxUnbackedSat: Sat;
}

/** The received HTLCs above dust, and the weight of all that it takes to enforce them and their forwards on chain. */
interface InFlight {
  readonly amountMsat: Msat;
  readonly weight: number;
}

const plus = (a: InFlight, b: InFlight): InFlight => ({
  amountMsat: a.amountMsat + b.amountMsat,
  weight: a.weight + b.weight,
});

/**
 * Knows how many coins the wallet must keep for channels that end on chain, and which HTLCs these coins could enforce.
 * With anchors a commitment pays little and an HTLC transaction nothing (BOLT 3, "HTLC-Timeout and HTLC-Success
 * Transactions"). A node without coins therefore loses each HTLC that its peer does not settle.
 */
export class FeeReserve {
  readonly #options: FeeReserveOptions;
  #feeratePerKw = LEAST_FEERATE_PER_KW;
  #wasShort = false;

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
    return maxOf(feeReserveSat(binding.length), this.htlcNeedSat());
  }

  /** Returns what the claims of the HTLCs in flight may cost, without those of one channel. */
  htlcNeedSat(exceptChannelIndex?: number): Sat {
    return this.#costSat(this.#inFlight(exceptChannelIndex));
  }

  /** Returns the amount of the received HTLCs that only a transaction could enforce. */
  inFlightSat(): Sat {
    return toSatFloor(this.#inFlight().amountMsat);
  }

  /** Returns the fees for a force close of this channel, and the HTLCs that depend on them. */
  forceClose(channel: LiveChannel): { readonly feeSat: Sat; readonly htlcs: readonly HtlcDetails[] } {
    const htlcs = [...channel.htlcs.rows()].map(({ details }) => details).filter((htlc) => hasOutput(channel, htlc));
    return { feeSat: feeOf(forceCloseWeight(formatOf(channel.data), htlcs.length), this.#feeratePerKw), htlcs };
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
    const weight = (others.length + 1) * forceCloseWeight('zero_fee', 0);
    const feeSat = feeOf(weight, Math.max(this.#feeratePerKw, estimatePerKw * FEERATE_MULTIPLE));
    return feeSat + this.htlcNeedSat() <= wallet().availableForFeesSat();
  }

  /** Returns the largest further payment up to `wantedMsat` that the coins could enforce, or the node takes without them. */
  receivableMsat(wantedMsat: Msat): Msat {
    const inFlight = this.#inFlight();
    const toleratedMsat = toMsat(this.maxUnbackedSat) - inFlight.amountMsat;
    if (wantedMsat <= toleratedMsat || wantedMsat < LEAST_OUTPUT_MSAT) return wantedMsat;
    const isCovered = this.#covers(
      plus(inFlight, { amountMsat: wantedMsat, weight: CHANNEL_WEIGHT + RECEIVED_WEIGHT }),
    );
    return isCovered ? wantedMsat : maxOf(toleratedMsat, 0n);
  }

  /** Tells whether the coins could not pay for the claims of all HTLCs in flight. */
  isShort(): boolean {
    return !this.#covers(this.#inFlight());
  }

  /**
   * Tells whether the coins could enforce a received HTLC, and if not, whether the node takes it without them. Dust is
   * never claimed on chain, and so needs no coins.
   */
  backing(channel: LiveChannel, htlc: HtlcDetails, isForward: boolean): 'backed' | 'unbacked' | 'refused' {
    if (!hasOutput(channel, htlc)) return 'backed';
    const all = plus(this.#inFlight(), { amountMsat: 0n, weight: isForward ? CHANNEL_WEIGHT : 0 });
    if (this.#covers(all)) return 'backed';
    const isTolerated = ({ amountMsat }: InFlight): boolean => !isForward && amountMsat <= toMsat(this.maxUnbackedSat);
    if (isTolerated(all)) return 'unbacked';
    // Of many HTLCs that come together, the first ones get the coins. Those that are being failed need none.
    const others = { amountMsat: 0n, weight: 0 };
    for (const { details, removal } of channel.htlcs.rows()) {
      const isFailed = removal !== undefined && removal.kind !== 'fulfilled';
      if (details.direction === 'offered' || !hasOutput(channel, details)) continue;
      if (!isFailed && (details.id <= htlc.id || removal !== undefined)) continue;
      others.amountMsat -= details.amountMsat;
      others.weight -= receivedWeight(formatOf(channel.data));
    }
    const first = plus(all, others);
    if (this.#covers(first)) return 'backed';
    return isTolerated(first) ? 'unbacked' : 'refused';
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
    const isShort = this.isShort();
    const isAtRisk = isShort && this.#wasShort;
    this.#wasShort = isShort;
    if (warning === undefined) return alarms.clear('fee_reserve_low', 'wallet');
    // Others expect a node with public channels to forward, which it cannot without coins.
    const isMild = !isAtRisk && ![...channels.all()].some(({ data }) => data.announce);
    const effect = isMild
      ? `the node takes at most ${this.maxUnbackedSat} sat at a time, and could lose a payment that stays in flight`
      : 'a channel that has to be closed may not get into a block in time, and the node refuses HTLCs that its coins could not claim';
    const hasZeroFee = [...channels.all()].some(({ data }) => !formatRulesOf(data).hasFeerate);
    const more = hasZeroFee ? '; without coins it cannot force close a channel with zero-fee commitments' : '';
    alarms.raise('fee_reserve_low', 'wallet', { message: `${warning}: ${effect}${more}`, isMild });
  }

  #covers(inFlight: InFlight): boolean {
    return this.#costSat(inFlight) <= this.#options.wallet().availableForFeesSat();
  }

  /** The budgets of the sweeper never pay more for HTLCs than they are worth. */
  #costSat({ amountMsat, weight }: InFlight): Sat {
    return minOf(feeOf(weight, this.#feeratePerKw), toSatFloor(amountMsat));
  }

  #inFlight(exceptChannelIndex?: number): InFlight {
    const all = { amountMsat: 0n, weight: 0 };
    for (const { index, data, htlcs } of this.#options.channels.all()) {
      if (htlcs.size === 0 || index === exceptChannelIndex) continue;
      // The rows of HTLCs stay as they were when a block took the commitment. From then on the outputs tell what is open.
      const sums = data.fundingSpend === undefined ? htlcSums(data, htlcs, 'local') : data.outputs.flatMap(sumsOf);
      const format = formatOf(data);
      let hasOutputs = false;
      for (const { direction, count, dustCount, amountMsat, dustMsat } of sums) {
        hasOutputs ||= count > dustCount;
        if (direction === 'offered') continue;
        all.amountMsat += amountMsat - dustMsat;
        all.weight += (count - dustCount) * receivedWeight(format);
      }
      if (hasOutputs) all.weight += forceCloseWeight(format, 0);
    }
    return all;
  }
}

/** Counts an HTLC on a confirmed commitment that this node may still have to claim. */
const sumsOf = ({ kind, state, htlc }: OutputRow): Omit<StateSums, 'state' | 'fulfilledMsat'>[] =>
  kind === 'htlc' && htlc !== undefined && (state === 'waiting' || state === 'claimable')
    ? [{ direction: htlc.direction, count: 1, amountMsat: htlc.amountMsat, dustCount: 0, dustMsat: 0n }]
    : [];

const bringsReserve = (data: LiveChannel['data']): boolean =>
  totalSat(unconfirmedPart(data)?.outputs ?? []) >= RESERVE_PER_CHANNEL_SAT;

const hasOutput = ({ data }: LiveChannel, { amountMsat }: HtlcDetails): boolean =>
  amountMsat >= toMsat(data.local.dustLimitSatoshis);
