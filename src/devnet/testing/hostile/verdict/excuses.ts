/** Decides whether docs/operating/security.md allows a node to lose an HTLC that it has received. */
import { isAnchorOutput } from '../../../../../machines/commitment/scripts.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { minOf, sumOf, type NodeId, type Sat } from '../../../../../protocols/units.ts';
import { feeOf } from '../../../../bitcoin/sweep/fee-policy.ts';
import type { Arrival } from '../owners/owner.ts';
import * as bounds from './bounds.ts';
import type { Evidence, Excuse } from './evidence.ts';

/** The node has received an HTLC, and lost its amount. */
export interface LostHtlc extends Arrival {
  readonly isForward: boolean;
  /** It came over the first of these channels. A forward left over the other. */
  readonly channelIndexes: readonly number[];
}

/** A block holds a commitment of this channel. */
interface Enforced {
  readonly channelIndex: number;
  /** The wallet pays for this much, which includes the child and a funding of ours that was still unconfirmed. */
  readonly weight: number;
  readonly numHtlcs: number;
}

export class Excuses {
  readonly #evidence: Evidence;
  readonly #enforced: readonly Enforced[];
  /** Each neighbour has taken so much by pinning a splice. */
  readonly #pinnedSat = new Map<string, Sat>();
  #unenforcedSat = 0n;

  constructor(evidence: Evidence) {
    const { statement, holdings } = evidence;
    this.#evidence = evidence;
    this.#enforced = statement.channels.flatMap(({ data }) => {
      const closing = holdings.closingOf(data);
      if (closing === undefined || !closing.transaction.outs.some(isAnchorOutput)) return [];
      const fundingWeight = data.isZeroConf && data.isOpener ? (holdings.fundingOf(data)?.weight ?? 0) : 0;
      const numHtlcs = data.outputs.filter(({ kind }) => kind === 'htlc' || kind === 'revoked_htlc').length;
      return {
        channelIndex: data.channelIndex,
        weight: closing.weight + bounds.CHILD_WEIGHT + fundingWeight,
        numHtlcs,
      };
    });
  }

  of(htlc: LostHtlc): Excuse | undefined {
    const { tactics, weather, owner } = this.#evidence;
    const { amountSat, expiry, channelIndexes } = htlc;
    const peers = this.#peersOf(htlc);
    const shares = this.#enforced
      .filter(({ channelIndex }) => channelIndexes.includes(channelIndex))
      .map(({ weight, numHtlcs }) => Math.ceil(weight / Math.max(numHtlcs, 1)));
    // The claim and the commitment's child each have a budget of their own.
    const weight = Math.max(bounds.HTLC_CLAIM_WEIGHT, ...shares);
    const isInBudget = (height: number): boolean => weather.priceSat(weight, height) <= amountSat / 2n;
    // Unconfirmed change pays for nothing before a split, which may cost a quarter of the HTLC.
    const getsCoin = (height: number): boolean => {
      const { coinsSat, waitingSat } = owner.coinsAt(height);
      return (
        waitingSat === 0n || waitingSat < coinsSat || weather.priceSat(bounds.SPLIT_WEIGHT, height) <= amountSat / 4n
      );
    };
    if (bounds.wasOutOfReach(expiry, (height) => isInBudget(height) && getsCoin(height))) return 'over budget';
    // After its machine has crashed, a node withholds its commitment for HTLCs below a tenth of the capacity, until it has heard the peer.
    const isWithheld = (index: number): boolean => (owner.withheldSat.get(index) ?? 0n) > 10n * amountSat;
    if (owner.self.mishaps.crashes > 0 && channelIndexes.some(isWithheld)) return 'in doubt';
    const fundedHeight = this.#trustedFundingHeight(htlc);
    if (bounds.wasOutOfReach(expiry, (height) => isInBudget(height) && height >= fundedHeight))
      return 'unconfirmed funding';
    const involved = tactics.filter(({ peer }) => peers.includes(peer.nodeId));
    if (sumOf(involved.map((each) => each.cyclingSat)) >= amountSat) return 'cycled';
    if (owner.member.isLight === true && htlc.isForward && involved.some((each) => each.hasPinnedClaim))
      return 'unseen preimage';
    const pinned = involved.flatMap(({ pinnedRevoked }) =>
      pinnedRevoked?.isZeroFee === false ? pinnedRevoked.built : [],
    );
    if (pinned.some(({ outputs }) => owner.member.isLight || outputs.every(({ kind }) => kind !== 'remote_anchor')))
      return 'pinned revoked commitment';
    for (const { peer, splices } of involved) {
      const pinnedSat = (this.#pinnedSat.get(peer.name) ?? 0n) + amountSat;
      if (!splices.hasPinned || pinnedSat > bounds.UNENFORCED_SAT) continue;
      this.#pinnedSat.set(peer.name, pinnedSat);
      return 'pinned splice';
    }
    // The same coins must pay for all channels that have HTLCs to enforce.
    const allWeight = this.#enforced
      .filter(({ numHtlcs }) => numHtlcs > 0)
      .reduce((total, each) => total + each.weight + each.numHtlcs * bounds.HTLC_CLAIM_WEIGHT, 0);
    const reservePerKw = bounds.reserveFeeratePerKw(weather.at(htlc.height).soonPerKw);
    // A node that took the HTLC without the coins for it cannot blame a spike.
    const neededSat = minOf(feeOf(bounds.HTLC_CLAIM_WEIGHT + bounds.CHILD_WEIGHT, reservePerKw), amountSat);
    const hadReserve = owner.coinsAt(htlc.height).coinsSat >= neededSat;
    const isPoor = (height: number): boolean => weather.priceSat(allWeight, height) > owner.coinsAt(height).coinsSat;
    const isInReserve = (height: number): boolean =>
      !hadReserve || weather.at(height).askedPerKw <= reservePerKw || !isPoor(height);
    if (bounds.wasOutOfReach(expiry, (height) => isInBudget(height) && isInReserve(height))) return 'over reserve';
    // A splice leaves the coins for the HTLCs of all other channels.
    const isSpliced =
      amountSat <= bounds.UNENFORCED_SAT &&
      (involved.length < peers.length || involved.some(({ peer }) => peer.splices.size > 0));
    const isHeldUp = (height: number): boolean => {
      const { coinsSat, heldSat } = owner.coinsAt(height);
      return isSpliced && heldSat > 0n && weather.priceSat(allWeight, height) > coinsSat - heldSat;
    };
    if (bounds.wasOutOfReach(expiry, (height) => isInBudget(height) && isInReserve(height) && !isHeldUp(height)))
      return 'coins in a splice';
    // A node forwards only if it could pay for an unpadded commitment.
    if ((htlc.isForward && !hadReserve) || !bounds.wasOutOfReach(expiry, (height) => !isPoor(height))) return undefined;
    // The limit holds for what is in flight at once.
    const expiries = [...owner.arrivals.values()];
    const overlaps = expiries.filter((other) => other.expiry > htlc.height).length > 1;
    this.#unenforcedSat = (overlaps ? this.#unenforcedSat : 0n) + amountSat;
    return this.#unenforcedSat <= bounds.UNENFORCED_SAT ? 'without coins' : undefined;
  }

  /** Returns the height from which a block holds the funding of a zero-conf channel that the HTLC's sender has opened. */
  #trustedFundingHeight({ channelIndexes: [index] }: LostHtlc): number {
    const { statement, holdings } = this.#evidence;
    const data = statement.channels.find((each) => each.data.channelIndex === index)?.data;
    return data?.isZeroConf && !data.isOpener ? (holdings.fundingOf(data)?.height ?? Infinity) : 0;
  }

  #peersOf({ channelIndexes }: LostHtlc): NodeId[] {
    const channels = this.#evidence.statement.channels.filter(({ data }) => channelIndexes.includes(data.channelIndex));
    return channels.map(({ data }) => hexOf(data.remoteNodeId));
  }
}
