import { hasViableSplice } from '../../../machines/channel/splice/double-spends.ts';
import type { CircuitData, OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { once } from '../../../protocols/once.ts';
import {
  MAX_MSAT,
  maxOf,
  minOf,
  sumOf,
  toMsat,
  toSatCeil,
  type Msat,
  type NodeId,
  type Sat,
} from '../../../protocols/units.ts';
import type { Enforcement } from '../../bitcoin/sweep/enforcement.ts';
import { formatSat } from '../../common/amounts.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import {
  awaitsSplice,
  exceedsSpliceExposure,
  exposedMsat,
  exposureFault,
  exposureMsat,
} from '../channels/splicing/splice-exposure.ts';
import type { FeeReserve, HtlcRequest } from '../fees/fee-reserve.ts';
import type { LightningOptions } from '../options.ts';
import type { AcceptedHtlc, HtlcUse } from '../payments/switch/accepted-htlcs.ts';
import type { Slots } from '../slots.ts';
import { dustByChannel, dustLimitMsat, laterDustMsat } from './dust.ts';
import {
  countedMsat,
  nodeCeilingMsat,
  riskLimits,
  type LimitOptions,
  type RiskLimit,
  type RiskLimits,
} from './limits.ts';
import { channelStakes, type Channels, type Stake, type Threat } from './stakes.ts';
import { riskSum, stakesByPeer, type RiskSum } from './sums.ts';
import { isChosenFunding, limitedBoundMsat, mayBeAtRisk, partOfHtlc, type Conditions } from './threats.ts';

const OVER_BUDGET = 'provider.unpaid_budget_sat has no room for more dust in a sold channel';
const UNRELAYABLE = 'the chain backend cannot relay the zero-fee commitment of the channel';

/**
 * Lists the outgoing HTLCs that we are about to offer for other forwards. These HTLCs were requested in the current
 * turn, but the outgoing channels have not added them yet.
 */
type Asked = () => readonly OutgoingHtlc[];

export interface RiskParts {
  readonly channels: Channels;
  readonly reserve: Pick<FeeReserve, 'admit' | 'backsAll' | 'enforcement' | 'hasHtlcOutputs' | 'maxUnbackedSat'>;
  readonly canRelay?: Conditions['canRelay'];
  readonly isUnverified?: Conditions['isUnverified'];
  readonly blockHeight: () => number;
  readonly accepted: () => AcceptedHtlc[];
  readonly purchases: Slots['purchases']['stakes'];
  /**
   * Returns whether the value of a channel's dust HTLCs fits within `provider.unpaid_budget_sat`. This budget applies
   * only to channels that we sold as an LSP.
   */
  readonly mayCarryDust: Slots['soldChannels']['mayCarryDust'];
}

export interface LimitedSum extends RiskSum {
  /** The portion of the total exposure that counts towards `limitSat`. */
  readonly countedSat: Sat;
  readonly limitSat: Sat;
}

export interface RiskReport extends LimitedSum {
  /**
   * The worst-case on-chain fees for enforcing all HTLCs. We assume that every peer bloats its channel's commitment
   * with tiny HTLCs, and we use the feerate that our fee reserve plans for.
   */
  readonly worstFeesSat: Sat;
  /**
   * Our exposure to each peer. A forwarded HTLC is listed under both the incoming and the outgoing peer, since either
   * peer could steal its value. The node-wide total includes that HTLC only once.
   */
  readonly peers: ReadonlyMap<NodeId, LimitedSum>;
}

/** The parts of an MPP set are at stake only once the set is complete, so we then ask about all of them together. */
function requestFor(
  { index }: LiveChannel,
  { id, amountMsat }: HtlcDetails,
  use: HtlcUse,
  asked: Asked,
  mayWait: boolean,
): HtlcRequest {
  const parts = use.isUndecided === true ? [] : [...(use.earlierParts ?? []), { channelIndex: index, id, amountMsat }];
  const htlcs = parts.map((incoming) => ({ incoming, valueMsat: incoming.amountMsat }));
  return { htlcs, purpose: use.purpose, asked, mayWait };
}

/**
 * Computes our exposure, meaning how much we could lose if our peers cheated now, and enforces the limits on that
 * exposure. All code must check with this class before taking on more risk.
 *
 * The exposure is not stored. We derive it from the current channels, forwards, invoices and channel purchases. An
 * amount therefore remains part of the exposure until the money is either safe or lost.
 */
export class RiskAccount {
  readonly #options: Pick<LightningOptions, 'channelPolicy' | 'logger'>;
  readonly #parts: RiskParts;
  readonly #limits: RiskLimits;
  /**
   * The block height of the last refusal. We log only one refusal per block, because a peer can trigger refusals at
   * will and could flood the log.
   */
  #refusedAtHeight: number | undefined;

  constructor(options: LimitOptions & Pick<LightningOptions, 'logger'>, parts: RiskParts) {
    this.#options = options;
    this.#parts = parts;
    this.#limits = riskLimits(options);
  }

  /** Returns the most that we could lose if all our peers cheated now. On-chain fees are not included. */
  totalSat(): Sat {
    return riskSum(this.#stakes(this.#conditions())).totalSat;
  }

  report(): RiskReport {
    const sum = (stakes: readonly Stake[], peer?: NodeId): LimitedSum => {
      const limit = peer === undefined ? this.#limits.node : this.#limits.peer;
      const countedSat = toSatCeil(countedMsat(stakes, limit, peer));
      return { ...riskSum(stakes, peer), countedSat, limitSat: limit.maxSat };
    };
    const enforcement = this.#parts.reserve.enforcement();
    const all = this.#stakes(this.#conditions(() => enforcement));
    const peers = new Map(Array.from(stakesByPeer(all), ([peer, own]) => [peer, sum(own, peer)]));
    return { ...sum(all), worstFeesSat: enforcement.worstSat, peers };
  }

  /** Returns whether a received HTLC may be accepted for an invoice or a forward. */
  mayAccept(channel: LiveChannel, htlc: HtlcDetails, use: HtlcUse, asked: Asked = () => []): boolean {
    const { reserve } = this.#parts;
    const { id, amountMsat } = htlc;
    if (this.#parts.canRelay?.(channel.data) === false) return this.#refuse(amountMsat, UNRELAYABLE);
    if (exceedsSpliceExposure(channel, htlc, reserve.maxUnbackedSat))
      return this.#refuse(amountMsat, 'a channel carries at most channel.max_unbacked_sat during a splice');
    if (amountMsat < dustLimitMsat(channel.data)) {
      const { mayCarryDust } = this.#parts;
      // HTLCs can arrive in a batch. If the whole batch exceeds our budget for dust HTLCs, repeat the check while
      // ignoring the HTLCs that came after this one. That way, we still accept the first HTLCs of the batch, up to the
      // budget.
      const fits =
        mayCarryDust(channel, () => 0n) ||
        mayCarryDust(channel, (each) => (each === channel ? -laterDustMsat(channel, id) : 0n));
      if (!fits) return this.#refuse(amountMsat, OVER_BUDGET);
    }
    // A forward that has to wait does so once its outgoing channel is known.
    const answer = reserve.admit(requestFor(channel, htlc, use, asked, use.purpose === 'forward'));
    if (typeof answer === 'object') return this.#refuse(amountMsat, answer.refusal);
    const incoming = { channelIndex: channel.index, id, amountMsat };
    const isUndecided = use.isUndecided === true || answer === 'wait';
    return this.#isWithinLimits(channel, { incoming, valueMsat: amountMsat, isUndecided }, 0n);
  }

  /** Returns true if our on-chain fee reserve has no room for this HTLC now, but is likely to have room soon. */
  isCrowdedOut(channel: LiveChannel, htlc: HtlcDetails, use: HtlcUse, asked: Asked = () => []): boolean {
    return this.#parts.reserve.admit(requestFor(channel, htlc, use, asked, true)) === 'wait';
  }

  /** Returns the largest non-dust HTLC that the risk limits currently allow us to accept over a channel. */
  receivableMsat({ data, nodeId: peer }: LiveChannel): Msat {
    if (this.#parts.canRelay?.(data) === false) return 0n;
    // Any amount is allowed if the HTLC would fall into the ordinary risk category, `htlcs`, which is exempt from the
    // risk limits.
    //
    // This check assumes that our wallet can afford to enforce the HTLC on chain. HTLCs that we cannot afford to
    // enforce are subject to a separate limit, `maxUnbackedSat`. By default, `maxUnbackedSat` is stricter than the risk
    // limits.
    if (partOfHtlc(data, MAX_MSAT, this.#conditionsIfBacked()) === 'htlcs') return MAX_MSAT;
    const conditions = this.#conditions();
    const stakes = once(() => this.#stakes(conditions));
    const leftOf = (limit: RiskLimit, of?: NodeId): Msat =>
      limit.isDefault && isChosenFunding(data, conditions)
        ? MAX_MSAT
        : toMsat(limit.maxSat) - countedMsat(stakes(), limit, of);
    return minOf(leftOf(this.#limits.peer, peer), leftOf(this.#limits.node));
  }

  /**
   * Returns whether the risk limits allow us to forward an HTLC over this outgoing channel. With `mayWait`, the answer
   * is `wait` if only the fee reserve lacks room, and is likely to have room soon.
   */
  mayForward(
    channel: LiveChannel,
    { incoming, outgoing }: CircuitData,
    asked: Asked,
    mayWait = false,
  ): boolean | 'wait' {
    const { amountMsat } = outgoing;
    if (this.#parts.canRelay?.(channel.data) === false) return this.#refuse(amountMsat, UNRELAYABLE);
    const leaving = { ...outgoing, channelIndex: channel.index };
    const htlc = { incoming, valueMsat: amountMsat, outgoing: leaving };
    const answer = this.#parts.reserve.admit({ htlcs: [htlc], purpose: 'forward', asked, mayWait });
    if (answer !== 'pass') return answer === 'wait' ? answer : this.#refuse(amountMsat, answer.refusal);
    if (this.#isOrdinary(channel, amountMsat)) return this.#isWithinLimits(channel, htlc, 0n);
    const added = [leaving, ...asked()].filter((each) => {
      const other = this.#parts.channels.get(each.channelIndex ?? -1);
      return other === undefined || !this.#isOrdinary(other, each.amountMsat);
    });
    if (awaitsSplice(channel.data) && exposedMsat(channel, amountMsat) > 0n) {
      const own = added.filter(({ channelIndex }) => channelIndex === channel.index);
      const thenMsat = exposureMsat(channel) + sumOf(own.map((each) => exposedMsat(channel, each.amountMsat)));
      if (thenMsat > toMsat(this.#parts.reserve.maxUnbackedSat)) return false;
    }
    if (amountMsat < dustLimitMsat(channel.data)) {
      const addedDust = dustByChannel(this.#parts.channels, added);
      if (!this.#parts.mayCarryDust(channel, ({ index }) => addedDust.get(index) ?? 0n, addedDust.keys()))
        return this.#refuse(amountMsat, OVER_BUDGET);
    }
    return this.#isWithinLimits(channel, htlc, sumOf(added.map((each) => each.amountMsat)));
  }

  /**
   * Checks a new splice against the risk limits. Returns the reason for refusing the splice, or undefined if it is
   * allowed. An RBF attempt for a pending splice is always allowed, since it adds no risk.
   */
  spliceFault(channel: LiveChannel): string | undefined {
    if (hasViableSplice(channel.data)) return undefined;
    const fault = exposureFault(channel, this.#parts.reserve.maxUnbackedSat);
    if (fault !== undefined) return `${fault}, or raise channel.max_unbacked_sat`;
    const conditions = this.#conditions();
    // Compare our exposure with and without the splice. We override `isSplicing` in both calculations. The unmodified
    // channel data would be the wrong baseline, because a splice proposed by the peer is already recorded in that data.
    const stakesIf = (isSplicing: boolean): Stake[] =>
      this.#stakes({ ...conditions, assumed: { channelIndex: channel.index, isSplicing } });
    return this.#excess(channel.nodeId, stakesIf(false), stakesIf(true));
  }

  /**
   * Returns whether a new channel may be used before it confirms. `amountMsat` is the amount that would be at risk as
   * soon as the channel opens.
   */
  mayUseUnconfirmed(peer: NodeId, amountMsat: Msat, isJit: boolean): boolean {
    // Check the limits with 1 msat extra, to ensure that there is room for at least a minimal payment. A zero-conf
    // channel is useless if we cannot receive over it.
    const threat = { peer, part: 'fundings', chosenIndex: isJit ? undefined : Infinity } as const;
    const fault = this.#addedFault(amountMsat + 1n, threat);
    return fault === undefined || this.#refuse(amountMsat, fault, 'a zero-conf channel');
  }

  /**
   * Checks whether the risk limits allow us to prepay this amount to an LSP for a channel. Returns the reason for
   * refusing, or undefined if the purchase is allowed.
   */
  purchaseFault(provider: NodeId, amountMsat: Msat): string | undefined {
    return this.#addedFault(amountMsat, { peer: provider, part: 'purchases' });
  }

  #addedFault(amountMsat: Msat, threat: Threat): string | undefined {
    const before = this.#stakes(this.#conditions());
    return this.#excess(threat.peer, before, [...before, { amountMsat, threats: [threat] }]);
  }

  /**
   * Returns whether an HTLC of this amount would be exempt from the risk limits. Assumes that our fee reserve is enough
   * to enforce the HTLC on chain.
   */
  #isOrdinary({ data }: LiveChannel, amountMsat: Msat): boolean {
    return partOfHtlc(data, amountMsat, this.#conditionsIfBacked()) === 'htlcs';
  }

  /**
   * Checks an HTLC against the per-peer and node-wide risk limits. We examine individual HTLCs only if an upper bound
   * from the channels' totals exceeds a limit. `unlistedMsat` is what those totals lack: the outgoing HTLCs that we are
   * about to offer, except for ordinary ones.
   */
  #isWithinLimits(channel: LiveChannel, htlc: AcceptedHtlc, unlistedMsat: Msat): boolean {
    const { accepted, reserve } = this.#parts;
    const { incoming, outgoing } = htlc;
    const { amountMsat } = outgoing ?? incoming;
    if (this.#isOrdinary(channel, amountMsat) && reserve.backsAll(outgoing ? [outgoing] : [])) return true;
    if (this.#isFarFromLimits(channel.nodeId, unlistedMsat)) return true;
    const others = accepted().filter(
      (each) => each.incoming.id !== incoming.id || each.incoming.channelIndex !== incoming.channelIndex,
    );
    const stakesOf = (all: AcceptedHtlc[]): Stake[] =>
      this.#stakes(this.#conditions(once(() => reserve.enforcement(all))), all);
    const fault = this.#excess(channel.nodeId, stakesOf(others), stakesOf([...others, htlc]));
    return fault === undefined || this.#refuse(amountMsat, fault);
  }

  #isFarFromLimits(peer: NodeId, unlistedMsat: Msat): boolean {
    const { channels, purchases, reserve } = this.#parts;
    const limits = this.#limits;
    const conditions = this.#conditionsIfBacked();
    let peerMsat = unlistedMsat + sumOf(purchases().map(({ amountMsat }) => amountMsat));
    if (reserve.hasHtlcOutputs) peerMsat += toMsat(limits.peer.maxUnbackedSat);
    let nodeMsat = peerMsat;
    const exempt = new Map<NodeId, Msat>();
    for (const channel of channels.where(mayBeAtRisk)) {
      const { nodeId, data } = channel;
      const boundMsat = limitedBoundMsat(channel, conditions);
      if (boundMsat === 0n) continue;
      nodeMsat += boundMsat;
      if (nodeId === peer) peerMsat += boundMsat;
      if (isChosenFunding(data, conditions)) exempt.set(nodeId, maxOf(exempt.get(nodeId) ?? 0n, boundMsat));
    }
    if (limits.peer.isDefault) peerMsat -= exempt.get(peer) ?? 0n;
    if (limits.node.isDefault) nodeMsat -= sumOf([...exempt.values()]);
    return peerMsat <= toMsat(limits.peer.maxSat) && nodeMsat <= nodeCeilingMsat(limits.node, peerMsat);
  }

  /**
   * Checks a change in exposure from `before` to `after`. Returns a message if the change breaks a limit. A change that
   * adds no exposure is always allowed, even if we are already above a limit.
   */
  #excess(peer: NodeId, before: readonly Stake[], after: readonly Stake[]): string | undefined {
    const { peer: own, node } = this.#limits;
    const peerMsat = countedMsat(after, own, peer);
    if (peerMsat > toMsat(own.maxSat) && peerMsat > countedMsat(before, own, peer))
      return `${formatSat(toSatCeil(peerMsat))} would be at risk with this peer, and ${own.setting} is ${formatSat(own.maxSat)}`;
    const nodeMsat = countedMsat(after, node);
    if (nodeMsat <= nodeCeilingMsat(node, peerMsat) || nodeMsat <= countedMsat(before, node)) return undefined;
    // A token that may not read gets this message if a purchase is refused, so it names no amount.
    return `the money at risk with all peers would exceed ${node.setting}`;
  }

  #stakes(conditions: Conditions, accepted: readonly AcceptedHtlc[] = this.#parts.accepted()): Stake[] {
    return [...channelStakes(this.#parts.channels, accepted, conditions), ...this.#parts.purchases()];
  }

  #conditions(enforcement: () => Enforcement = once(() => this.#parts.reserve.enforcement())): Conditions {
    return {
      ...this.#conditionsIfBacked(),
      isUnbacked: (index) => enforcement().shares.get(index)?.isBacked === false,
    };
  }

  #conditionsIfBacked(): Conditions {
    const { blockHeight, canRelay, isUnverified } = this.#parts;
    return {
      height: blockHeight(),
      policy: this.#options.channelPolicy,
      isUnbacked: () => false,
      canRelay,
      isUnverified,
    };
  }

  #refuse(amountMsat: Msat, reason: string, what: string = 'an HTLC'): false {
    const height = this.#parts.blockHeight();
    if (this.#refusedAtHeight !== height) this.#options.logger.info({ amountMsat }, `refused ${what}, since ${reason}`);
    this.#refusedAtHeight = height;
    return false;
  }
}
