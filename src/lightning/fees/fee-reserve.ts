import { formatOf, type ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { FORMATS } from '../../../machines/commitment/formats.ts';
import type { HtlcLocation, OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import { DEFAULT_PEER_SHARES, type PeerShares } from '../../../machines/forwarding/peer-share.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { maxOf, minOf, sumOf, toMsat, toSatFloor, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import {
  enforcement,
  FEERATE_MULTIPLE,
  forceCloseWeight,
  MIN_FEERATE_PER_KW,
  worstCloseSat,
  type Enforcement,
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
import type { Clock } from '../../common/runtime/clock.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { ChannelRanking } from '../channels/channel-ranking.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { AcceptedHtlc } from '../payments/switch/accepted-htlcs.ts';
import { htlcKey } from '../payments/switch/htlc-key.ts';
import { fitsAnyShare, shortage, type BackingTerms, type Candidate } from './backing.ts';
import { htlcSlotsFor, type HtlcSlots } from './htlc-slots.ts';
import {
  allHtlcs,
  countOutputs,
  hasHtlcs,
  hasOutput,
  htlcsAtStake,
  stakeIn,
  withOneMoreOutput,
  type PeerStake,
} from './htlcs-at-stake.ts';
import { reserveRankOf, type ReserveGroup } from './reserve-groups.ts';
import type { ReserveStore } from './reserve-store.ts';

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

/** The wallet's fee reserve assumes `FEERATE_MULTIPLE` times the estimate for this confirmation target. */
const TARGET_BLOCKS = 6;

/**
 * If we reject an HTLC because the wallet's fee reserve is too low, the alarm stays raised for this many blocks (about
 * a day). A deposit can clear the alarm sooner.
 */
const REFUSAL_BLOCKS = 144;

/** An HTLC below this amount is always trimmed (BOLT 3, "Dust Limits"), so the wallet needs no fee reserve for it. */
const MIN_OUTPUT_MSAT: Msat = 354_000n;

/**
 * The maximum number of channels that `refusesAny` checks one by one for an invoice. Each check is expensive, because
 * it recomputes the wallet's fee reserve across all channels.
 */
const MAX_TRIED_CHANNELS = 16;

type Need = Pick<Enforcement, 'neededSat' | 'singlesSat'>;

/** Asks to take on one forward, or all parts of one payment to us. */
export interface HtlcRequest extends Pick<Candidate, 'purpose'> {
  readonly htlcs: readonly AcceptedHtlc[];
  /** Lists the outgoing HTLCs that other forwards have requested in this turn, which their channels still lack. */
  readonly asked: () => readonly OutgoingHtlc[];
  readonly mayWait: boolean;
}

export interface FeeReserveOptions {
  readonly channels: Pick<ChannelManager, 'get' | 'where' | 'watch' | 'ofPeer'>;
  readonly accepted: () => readonly AcceptedHtlc[];
  readonly wallet: () => Pick<Wallet, 'feeReserve' | 'availableForFeesSat' | 'reserve' | 'ownChange'>;
  readonly chain: Pick<Chain, 'feeratePerKw'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly store?: Pick<ReserveStore, 'feeratePerKw' | 'setFeerate'>;
  readonly maxUnbackedSat: () => Sat;
  /** Without this, a peer's force close would leave the wallet short until our CPFP transaction confirms. */
  readonly heldSat?: () => HeldSat;
  /** The reserve while no HTLC is in flight. By default, it depends on the number of channels. */
  readonly minReserveSat?: Sat | undefined;
  readonly peerShares?: PeerShares | undefined;
  /** The `max_accepted_htlcs` of new channels. By default, it depends on the wallet. */
  readonly maxAcceptedHtlcs?: number | undefined;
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
  #feeratePerKw: number;
  #floorPerKw = MIN_FEERATE_PER_KW;
  #wasShort = false;
  /** Non-zero only during `withNewChannels`. */
  #newChannels = 0;
  /** The fee reserve that the wallet would have needed to accept the most recently rejected HTLC. */
  #refusal: (Need & { blocksLeft: number }) | undefined;

  constructor(options: FeeReserveOptions) {
    this.#options = options;
    this.#groups = new ChannelRanking(options.channels, reserveRankOf);
    this.#feeratePerKw = Math.max(options.store?.feeratePerKw() ?? 0, MIN_FEERATE_PER_KW);
  }

  get feeratePerKw(): number {
    return this.#feeratePerKw;
  }

  /** Makes the reserve at least as large as a validating signer's, whose chain backend may estimate higher fees. */
  assumeAtLeast(feeratePerKw: number): void {
    this.#floorPerKw = Math.max(MIN_FEERATE_PER_KW, feeratePerKw);
    this.#feeratePerKw = Math.max(this.#feeratePerKw, feeratePerKw);
  }

  /** The limit on unbacked HTLCs. It is 0 after a loss: see `UnbackedLimit`. */
  get maxUnbackedSat(): Sat {
    return this.#options.maxUnbackedSat();
  }

  /** Returns the fee reserve: a minimum for idle channels, or the cost of enforcing the HTLCs in flight if higher. */
  neededSat(): Sat {
    return maxOf(this.#minimumSat(this.#groups.count('needsReserve')), this.enforcement().neededSat);
  }

  /** Splits the fee reserve by what holds it: channels that are open, channels that are closed on chain, and HTLCs. */
  parts(): { readonly openSat: Sat; readonly closedSat: Sat; readonly htlcsSat: Sat } {
    const count = this.#groups.count('needsReserve');
    const [minimumSat, openSat] = [this.#minimumSat(count), this.#minimumSat(count - this.#groups.count('closed'))];
    return { openSat, closedSat: minimumSat - openSat, htlcsSat: this.neededSat() - minimumSat };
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

  /** Lists the HTLCs that the wallet may have to enforce. The default for `accepted` is all HTLCs in flight. */
  atStake(accepted?: readonly AcceptedHtlc[]): PeerStake[] {
    const { channels, accepted: inFlight } = this.#options;
    return accepted === undefined && !this.hasHtlcOutputs ? [] : htlcsAtStake(channels, accepted ?? inFlight());
  }

  /** Computes the funds needed to enforce the HTLCs in `accepted`. The default is all HTLCs in flight. */
  enforcement(accepted?: readonly AcceptedHtlc[], heldSat?: HeldSat): Enforcement {
    return this.#enforcement(this.atStake(accepted), heldSat);
  }

  /**
   * Returns true if the wallet could afford to enforce all HTLCs on chain, including the outgoing HTLCs in `unoffered`.
   * The check is faster and more conservative than `enforcement`, because it uses per-channel totals.
   */
  backsAll(unoffered: readonly OutgoingHtlc[]): boolean {
    return this.#enforcement(allHtlcs(this.#options.channels, unoffered)).unbackedMsat === 0n;
  }

  /**
   * Decides whether the wallet allows us to take on these HTLCs: see `shortage`. They may wait if they would fit beside
   * the held HTLCs alone, since the others are likely to resolve soon. A refusal raises an alarm at the next block.
   */
  admit({ htlcs, purpose, asked, mayWait }: HtlcRequest): 'pass' | 'wait' | { readonly refusal: string } {
    const { channels, accepted, clock, peerShares = DEFAULT_PEER_SHARES } = this.#options;
    const candidate = { purpose, htlcs: htlcsAtStake(channels, htlcs) };
    if (candidate.htlcs.length === 0) return 'pass';
    const outgoing = htlcs.flatMap((each) => each.outgoing ?? []);
    // No commitment can confirm before our funding transaction does, so that transaction's change comes in time.
    const { data, isConfirmed } = channels.get(outgoing[0]?.channelIndex ?? -1) ?? {};
    const terms = this.#terms(data?.isOpener === true && !isConfirmed);
    if (fitsAnyShare(terms, allHtlcs(channels, [...asked(), ...outgoing]), purpose === 'forward')) return 'pass';
    const keys = new Set(htlcs.map(({ incoming }) => htlcKey(incoming)));
    // Listing all HTLCs together makes each channel's entry count the outputs that we are about to add.
    const all = this.atStake([...accepted().filter(({ incoming }) => !keys.has(htlcKey(incoming))), ...htlcs]);
    const inFlight = all.slice(0, -candidate.htlcs.length);
    const fault = shortage(terms, inFlight, { purpose, htlcs: all.slice(inFlight.length) });
    if (fault === undefined) return 'pass';
    const { needed } = fault;
    const heldByMs = clock.now() - 1_000 * peerShares.heldSeconds;
    const held = inFlight.filter(({ acceptedAtMs = 0 }) => acceptedAtMs <= heldByMs);
    if (mayWait && shortage(terms, held, candidate) === undefined) return 'wait';
    if (needed === undefined)
      return { refusal: 'the peer has used up its share of the fee reserve (jamming.liquidity_percent)' };
    this.#refusal = { ...needed, blocksLeft: REFUSAL_BLOCKS };
    const more = purpose === 'forward' ? ' (a forward needs a reserve in both its channels)' : '';
    const mayRaise = needed.unbackedSat !== undefined && this.maxUnbackedSat > 0n;
    return {
      refusal: `${this.#shortage(needed)}${more}${mayRaise ? `, or raise channel.max_unbacked_sat to ${needed.unbackedSat}` : ''}`,
    };
  }

  /**
   * Lists the channels in which our own payments must wait. Each output that we offer makes a force close more
   * expensive, and the peer can hold it, so it must not take the backing from accepted HTLCs.
   */
  channelsWithoutRoom(): number[] {
    const terms = this.#terms();
    if (fitsAnyShare(terms, allHtlcs(this.#options.channels, []).map(withOneMoreOutput), false)) return [];
    const { isCovered, shares } = enforcement({ ...terms, htlcs: this.atStake().map(withOneMoreOutput) });
    return isCovered ? [] : [...shares].flatMap(([index, { isRequired }]) => (isRequired ? index : []));
  }

  /** Returns the limits on the HTLCs of a new channel's peer, or undefined if the owner has set them. */
  newSlots(format: ChannelFormat, knowsOutputLimit: boolean, spentSat: Sat = 0n): HtlcSlots | undefined {
    if (this.#options.maxAcceptedHtlcs !== undefined) return undefined;
    const walletSat = worthForFees(this.#terms(true).utxos, MIN_FEERATE_PER_KW, maxFeeInputs([format]));
    return htlcSlotsFor(walletSat - spentSat, format, knowsOutputLimit);
  }

  /** Returns how many wallet inputs a CPFP transaction may have, using the strictest limit among our channels. */
  maxFeeInputs(): number {
    return maxFeeInputs(this.#groups.count('zeroFee') > 0 ? ['zero_fee'] : []);
  }

  /** Returns the total of the accepted HTLCs that we may have to enforce on chain. */
  inFlightSat(): Sat {
    return toSatFloor(sumOf(this.atStake().map(({ amountMsat }) => amountMsat)));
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
    const [terms, htlcs] = [this.#terms(), this.atStake()];
    const totalMsat = sumOf(htlcs.map(({ amountMsat }) => amountMsat));
    const { maxPeerMsat: shareMsat = 0n } = terms;
    if (wantedMsat + totalMsat <= shareMsat) return wantedMsat;
    const isTaken = (amountMsat: Msat): boolean =>
      this.#payments(amountMsat, htlcs).some((each) => !shortage(terms, htlcs, { htlcs: [each], purpose: 'invoice' }));
    const lefts = [terms.maxUnbackedMsat, shareMsat].flatMap((limitMsat) =>
      [this.#enforcement(htlcs).unbackedMsat, totalMsat].map((usedMsat) => limitMsat - usedMsat),
    );
    const tried = [wantedMsat, ...lefts.filter((msat) => msat > 0n && msat < wantedMsat)];
    return tried.toSorted((a, b) => Number(b - a)).find(isTaken) ?? 0n;
  }

  /**
   * Returns true if we might reject an incoming payment because the wallet's fee reserve is too low. Each entry of
   * `parts` is the amount that could arrive over one channel. We check each part on its own. If the payment needs
   * several parts (MPP), we also check the largest parts together.
   */
  refusesAny(parts: readonly { readonly channel: LiveChannel; readonly amountMsat: Msat }[], totalMsat: Msat): boolean {
    const outputs = parts.filter(({ channel, amountMsat }) => hasOutput(channel, amountMsat));
    if (outputs.length === 0) return false;
    const [terms, stakes] = [this.#terms(), outputs.map(({ channel, amountMsat }) => stakeIn(channel, amountMsat))];
    if (fitsAnyShare(terms, [...allHtlcs(this.#options.channels, []), ...stakes], false)) return false;
    const htlcs = this.atStake();
    const sorted = stakes.sort((a, b) => Number(b.amountMsat - a.amountMsat));
    let leftMsat = totalMsat;
    const together = sorted.flatMap((stake) => {
      const amountMsat = minOf(stake.amountMsat, leftMsat);
      leftMsat -= amountMsat;
      return amountMsat > 0n ? { ...stake, amountMsat } : [];
    });
    // A channel's first HTLC adds the most to the fee reserve, so we try the channels without HTLCs first. Among those
    // that cost the same, we try only the one that could receive the most.
    const busy = new Set(htlcs.flatMap(({ channels }) => channels.map(({ channelIndex }) => channelIndex)));
    const isBusy = ({ channels }: PeerStake): boolean => channels.some(({ channelIndex }) => busy.has(channelIndex));
    const idle = new Map(
      sorted.toReversed().flatMap((each) => (isBusy(each) ? [] : [[each.costFactor, each] as const])),
    );
    const alone = [...idle.values(), ...sorted.filter(isBusy)].slice(0, MAX_TRIED_CHANNELS);
    const refuses = (...added: PeerStake[]): boolean => !!shortage(terms, htlcs, { htlcs: added, purpose: 'invoice' });
    if (together.length > 1 && refuses(...together)) return true;
    return !fitsAnyShare(terms, [...htlcs, ...alone], false) && alone.some((each) => refuses(each));
  }

  /** Describes the funds that the wallet needs in order to accept an additional payment of this amount. */
  neededFor(amountMsat: Msat): string {
    const htlcs = this.atStake();
    const { neededSat, singlesSat } = this.#payments(amountMsat, htlcs)
      .map((each) => this.#enforcement([...htlcs, each]))
      .reduce((a, b) => (b.neededSat < a.neededSat ? b : a));
    return `${formatSat(neededSat)} in confirmed UTXOs${singlesSat.length > 0 ? ` (${formatSat(sumOf(singlesSat))} in a single UTXO)` : ''}`;
  }

  /** Returns how much the wallet's fee reserve must grow if we forward the `incoming` HTLCs over a new channel. */
  newChannelSat(incoming: readonly HtlcLocation[]): Sat {
    const keys = new Set(incoming.map(htlcKey));
    const own = this.#options.accepted().filter((htlc) => keys.has(htlcKey(htlc.incoming)));
    const forwards = this.atStake(own.map((htlc) => ({ ...htlc, isUndecided: false }))).map((htlc) => ({
      ...htlc,
      channels: [...htlc.channels, ...this.#newChannelStake(0n).channels],
    }));
    const { neededSat } = this.#enforcement([...this.atStake(), ...forwards]);
    return maxOf(neededSat - this.neededSat(), 0n);
  }

  /** Refreshes the fee estimate, and raises or clears the alarm `fee_reserve_low`. */
  async update(): Promise<void> {
    const { chain, alarms, wallet } = this.#options;
    if (this.#groups.count('needsReserve') > 0 || this.neededSat() > 0n) {
      const lastPerKw = (): number => Math.ceil(this.#feeratePerKw / FEERATE_MULTIPLE);
      const estimate = await chain.feeratePerKw(TARGET_BLOCKS, lastPerKw).catch(lastPerKw);
      const beforePerKw = this.#feeratePerKw;
      this.#feeratePerKw = Math.max(this.#floorPerKw, estimate * FEERATE_MULTIPLE);
      if (this.#feeratePerKw !== beforePerKw) this.#options.store?.setFeerate(this.#feeratePerKw);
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
    const rejected = this.#refusal ? `; an HTLC that it has rejected needed ${formatSat(this.#refusal.neededSat)}` : '';
    alarms.raise('fee_reserve_low', 'wallet', { message: `${warning}: ${effect}${more}${rejected}`, isMild });
  }

  #minimumSat(numChannels: number): Sat {
    const count = numChannels + this.#newChannels;
    const hubSat = HUB_RESERVE_PER_CHANNEL_SAT * BigInt(this.#groups.count('funded') + this.#newChannels);
    const { minReserveSat = maxOf(feeReserveSat(count), hubSat) } = this.#options;
    return count === 0 ? 0n : minReserveSat;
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

  #terms(countsChange: boolean = false): BackingTerms {
    const { wallet, channels, peerShares = DEFAULT_PEER_SHARES } = this.#options;
    const isOnlyPeer = (peer: NodeId): boolean =>
      channels.ofPeer(peer).filter(({ lifecycle }) => lifecycle === 'normal').length >= this.#groups.count('normal');
    return {
      utxos: countsChange ? [...wallet().reserve.utxos(), ...wallet().ownChange()] : wallet().reserve.utxos(),
      heldSat: this.#options.heldSat?.(),
      feeratePerKw: this.#feeratePerKw,
      maxUnbackedMsat: toMsat(this.maxUnbackedSat),
      maxPeerMsat: (toMsat(this.maxUnbackedSat) * BigInt(peerShares.liquidityPercent)) / 100n,
      sharePercent: (peer) => (peer !== undefined && isOnlyPeer(peer) ? 100 : peerShares.liquidityPercent),
    };
  }

  #enforcement(htlcs: readonly HtlcAtStake[], heldSat?: HeldSat): Enforcement {
    const terms = htlcs.length > 0 ? this.#terms() : { utxos: [], feeratePerKw: 0, maxUnbackedMsat: 0n };
    return enforcement({ ...terms, htlcs, ...(heldSat && { heldSat }) });
  }

  /** Describes a payment in the two channels that afford it most easily: the cheapest, and the one with most at stake. */
  #payments(amountMsat: Msat, htlcs: readonly HtlcAtStake[]): PeerStake[] {
    const [busiest = -1] = this.#enforcement(htlcs).shares.keys();
    const [[cheapest], busy] = [this.#groups.of('normal'), this.#options.channels.get(busiest)];
    const first = cheapest === undefined ? this.#newChannelStake(amountMsat) : stakeIn(cheapest, amountMsat);
    return busy?.lifecycle === 'normal' ? [first, stakeIn(busy, amountMsat)] : [first];
  }

  /** Describes a payment over a channel that does not exist yet. Its peer may lack `option_htlc_output_limit`. */
  #newChannelStake(amountMsat: Msat): PeerStake {
    const { maxAcceptedHtlcs: max = FORMATS.anchors.maxAcceptedHtlcs } =
      this.newSlots('anchors', false) ?? this.#options;
    const channels = [{ channelIndex: -1, format: 'anchors', outputs: { now: 1, max } } as const];
    return { amountMsat, channels, costFactor: worstCloseSat('anchors', max, MIN_FEERATE_PER_KW), peer: undefined };
  }
}
