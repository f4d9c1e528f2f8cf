/** Decides which row of losses.md allows a node to lose an HTLC that it has received, and how much that row allows. */
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { formatOf } from '../../../../../machines/channel/opening/channel-type.ts';
import { displayTxid, hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, minOf, sumOf, type Sat } from '../../../../../protocols/units.ts';
import { keyOf } from '../blocks.ts';
import { VICTIM } from '../layouts.ts';
import type { Arrival, Load } from '../owners/owner.ts';
import * as bounds from './bounds.ts';
import { feeSat, type Format } from './bounds.ts';
import type { Evidence, Limit, Loss } from './evidence.ts';
import { BESIDE_THE_SUM, type Row } from './rows.ts';

export interface ChannelFacts extends Load {
  readonly format: Format;
  /** The peer may add so many HTLC outputs. By default it may add all that the format allows. */
  readonly numSlots?: number;
}

/** One of the last blocks before the expiry asked this feerate, while the wallet had these confirmed UTXOs. */
export interface BlockFacts {
  readonly askedPerKw: number;
  /** The node had to bid for this block without a fee estimate. */
  readonly lacksEstimate?: boolean;
  readonly utxosSat: readonly Sat[];
  /** A command or a sale had spent these further UTXOs, in a transaction that was still unconfirmed. */
  readonly committedSat: readonly Sat[];
  /** The weight of the node's own funding transactions in the HTLC's channels that were still unconfirmed. */
  readonly fundingWeight: number;
  readonly obstacle: Row | undefined;
  /** The HTLC outputs of each channel's commitment in the mempool. A revoked one may have more than the channel still has. */
  readonly waitingOutputs?: readonly number[];
}

export interface HtlcFacts {
  readonly amountSat: Sat;
  /** A forward has two channels. The wallet must also keep the reserve of the others that have HTLCs. */
  readonly channels: readonly ChannelFacts[];
  readonly others: readonly ChannelFacts[];
  /** When the node accepted the HTLC, it had this estimate for 6 blocks and these free UTXOs. */
  readonly estimatePerKw: number;
  readonly utxosSat: readonly Sat[];
  /** A later command has kept a reserve for only this estimate, if that is lower. */
  readonly spentAtPerKw?: number;
  /** A command or another channel has had a use for the wallet. Otherwise only waste can have ended a backing. */
  readonly isShared: boolean;
  readonly blocks: readonly BlockFacts[];
}

/** The size of a commitment excuses nothing by itself, since the peer chooses it. */
export function rowOf(facts: HtlcFacts): Row | undefined {
  const { amountSat, channels, others, estimatePerKw, spentAtPerKw = Infinity, utxosSat, blocks } = facts;
  const formats = channels.map(({ format }) => format);
  const reservePerKw = bounds.reserveFeeratePerKw(estimatePerKw);
  const backingSat = (some: readonly ChannelFacts[]): Sat =>
    sumOf(some.map(({ format, stakeSat, numSlots }) => bounds.backingSat(format, stakeSat, reservePerKw, numSlots)));
  const backs = (utxos: readonly Sat[], some: readonly ChannelFacts[]): boolean =>
    bounds.usableSat(utxos, formats, reservePerKw) >= backingSat(some) &&
    bounds.paysSingles(
      utxos,
      some.map((each) => (each.format === 'zero_fee' ? backingSat([each]) : 0n)),
    );
  // A node forwards only if it could at least pay for an unpadded commitment.
  const unpaddedSat = feeSat(bounds.commitmentWeight(0) + bounds.HTLC_CLAIM_WEIGHT, reservePerKw);
  const mayAccept = channels.length === 1 || sumOf(utxosSat) >= minOf(unpaddedSat, amountSat);
  const reasonOf = ({
    askedPerKw,
    lacksEstimate,
    obstacle,
    fundingWeight,
    waitingOutputs = [],
    ...wallet
  }: BlockFacts): Row | undefined => {
    const loads = channels.map((each, index) => ({
      ...each,
      numOutputs: Math.max(each.numOutputs, waitingOutputs[index] ?? 0),
    }));
    const smallSat = bounds.smallHtlcSat(formats, askedPerKw, lacksEstimate);
    if (amountSat < smallSat) return 'over budget';
    if (obstacle !== undefined) return obstacle;
    if (fundingWeight > 0 && feeSat(fundingWeight + bounds.CHILD_WEIGHT, askedPerKw) > amountSat / 2n)
      return 'own funding';
    const paddingWeight = ({ numOutputs }: Load): number => (numOutputs - 1) * bounds.HTLC_OUTPUT_WEIGHT;
    if (loads.some((each) => feeSat(paddingWeight(each), askedPerKw) > maxOf(each.stakeSat, bounds.UNBACKED_SAT)))
      return 'padding';
    const costsSat = loads.map(({ numOutputs, numClaims, format }) => {
      const childWeight = bounds.CHILD_WEIGHT + (format === 'zero_fee' ? bounds.pinWeight(numOutputs) : 0);
      const claimsWeight = numClaims * bounds.HTLC_CLAIM_WEIGHT;
      return feeSat(bounds.commitmentWeight(numOutputs) + childWeight + claimsWeight, askedPerKw);
    });
    const neededSat = sumOf(costsSat) + feeSat(fundingWeight, askedPerKw) + backingSat(others);
    const singlesSat = costsSat.filter((_, index) => formats[index] === 'zero_fee');
    const pays = (utxos: readonly Sat[]): boolean =>
      bounds.usableSat(utxos, formats, askedPerKw) >= neededSat && bounds.paysSingles(utxos, singlesSat);
    const inputsSat = bounds.furtherInputsSat(wallet.utxosSat, costsSat.reduce(maxOf, 0n), askedPerKw);
    if (pays(wallet.utxosSat)) return amountSat < smallSat + 2n * inputsSat ? 'over budget' : undefined;
    if (!backs(utxosSat, channels)) return mayAccept ? 'without coins' : undefined;
    if (askedPerKw > Math.min(reservePerKw, bounds.reserveFeeratePerKw(spentAtPerKw))) return 'over reserve';
    if (pays([...wallet.utxosSat, ...wallet.committedSat])) return 'coins in a splice';
    return facts.isShared && !backs(wallet.utxosSat, [...channels, ...others]) ? 'without coins' : undefined;
  };
  const reasons = blocks.flatMap((block) => (block.askedPerKw === Infinity ? [] : [reasonOf(block)]));
  const rows = reasons.filter((row) => row !== undefined);
  if (reasons.length - rows.length >= bounds.BLOCKS_TO_CONFIRM) return undefined;
  const count = (row: Row): number => rows.filter((each) => each === row).length;
  return rows.toSorted((a, b) => count(b) - count(a))[0];
}

/** Gathers the facts about an HTLC that came over the first of these channels. A forward left over the other. */
export function lostHtlc(
  evidence: Evidence,
  hash: string,
  amountSat: Sat,
  indexes: readonly number[],
): Omit<Loss, 'what'> {
  const { owner, statement, holdings, weather, tactics, deepestReorg, faults, blocks } = evidence;
  const arrival = owner.arrivals.get(hash);
  if (arrival === undefined) return { amountSat, row: undefined };
  const all = statement.channels.flatMap(({ data }) => {
    const load = owner.loads.get(data.channelIndex);
    const numSlots = data.local.maxHtlcOutputs ?? data.local.maxAcceptedHtlcs;
    return load
      ? {
          data,
          numSlots,
          channelIndex: data.channelIndex,
          format: formatOf(data),
          capacitySat: data.fundingSatoshis,
          ...load,
        }
      : [];
  });
  const channels = indexes.flatMap((index) => all.filter(({ data }) => data.channelIndex === index));
  const amounts = (height: number, isCommitted: boolean): Sat[] =>
    holdings
      .coinsAt(height)
      .filter((coin) => keyOf(coin) !== faults.backend.refusedUtxo)
      .flatMap((coin) => (owner.hadCommitted(coin, height) === isCommitted ? coin.amountSat : []));
  const isMisled = evidence.deeds.isTowerGarbled && indexes.some((index) => owner.stale.has(index));
  const tacticsOf = ({ remoteNodeId }: ChannelData): Evidence['tactics'][number] | undefined =>
    tactics.find(({ peer }) => peer.nodeId === hexOf(remoteNodeId));
  const blockOf = (height: number): BlockFacts => {
    const isUnconfirmed = (data: ChannelData): boolean => (holdings.fundingOf(data)?.height ?? Infinity) >= height;
    const unfunded = channels.filter(({ data }) => data.isZeroConf && isUnconfirmed(data));
    const obstacles = channels.map(({ data }): Row | undefined => {
      if (unfunded.some((each) => each.data === data) && !data.isOpener) return 'unconfirmed funding';
      // No CPFP brings back a funding transaction whose parent was evicted too.
      const inputs = data.isZeroConf && data.isOpener ? (holdings.fundingOf(data)?.transaction.ins ?? []) : [];
      if (inputs.some((input) => blocks.wasEvicted(displayTxid(input.hash), height))) return 'own funding';
      if (deepestReorg >= bounds.MIN_DEPTH && !data.isOpener && isUnconfirmed(data)) return 'deep reorg';
      if (owner.unverified.has(data.channelIndex)) return 'in doubt';
      return tacticsOf(data)?.obstacles.get(height);
    });
    return {
      askedPerKw:
        owner.name === VICTIM && faults.hinderedHeights.has(height) ? Infinity : weather.at(height).askedPerKw,
      lacksEstimate: weather.at(height - 1).lacksEstimate,
      utxosSat: amounts(height - 1, false),
      committedSat: amounts(height - 1, true),
      fundingWeight: unfunded.reduce((sum, { data }) => sum + (holdings.fundingOf(data)?.weight ?? 0), 0),
      obstacle: isMisled ? 'faulty tower' : obstacles.find(Boolean),
      waitingOutputs: channels.map(({ data }) => tacticsOf(data)?.waitingOutputs.get(height) ?? 0),
    };
  };
  const rest = all.filter((each) => !channels.includes(each));
  const spentAt = [...owner.spentAt].filter((height) => height >= arrival.height && height < arrival.expiry);
  const row = rowOf({
    amountSat,
    channels,
    others: rest.filter(({ numClaims }) => numClaims > 0),
    isShared: owner.spentAt.size > 0 || rest.some(({ data, numClaims }) => numClaims > 0 || data.fundingSpend),
    estimatePerKw: weather.at(arrival.height).soonPerKw,
    spentAtPerKw: Math.min(...spentAt.map((height) => weather.at(height).soonPerKw)),
    utxosSat: holdings
      .coinsAt(arrival.height)
      .flatMap((coin) => (arrival.committed.has(keyOf(coin)) ? [] : coin.amountSat)),
    blocks: Array.from({ length: bounds.LAST_BLOCKS }, (_, index) => blockOf(arrival.expiry - index)),
  });
  // An HTLC may wait for room in the fee reserve. It is at risk only once the node has forwarded or fulfilled it.
  const risked = (indexes.length > 1 ? owner.departures : owner.fulfillments).get(hash) ?? arrival;
  return { amountSat, row, htlc: { hash, arrival: risked.height > arrival.height ? risked : arrival, channels } };
}

export interface LostHtlc {
  readonly hash: string;
  readonly arrival: Pick<Arrival, 'height' | 'shown'>;
  readonly channels: readonly { readonly channelIndex: number; readonly capacitySat: Sat }[];
}

const indexOf = ({ channelIndex }: LostHtlc['channels'][number]): number => channelIndex;

/**
 * The limit on unbacked HTLCs holds for a whole run, however the losses are spread over peers and time. No owner of a
 * run confirms a loss, so only a deposit renews the limit.
 */
export function totalLimit(losses: readonly Loss[], depositsSat: Sat): Limit {
  const row = 'without coins';
  const amountSat = sumOf(losses.flatMap((each) => (each.row === row ? each.amountSat : [])));
  return {
    name: 'the limit on all losses of unbacked HTLCs',
    row,
    amountSat,
    maxSat: bounds.UNBACKED_SAT + depositsSat,
  };
}

/** A limit holds for the HTLCs that were in flight together, so each is checked at the arrival of each lost HTLC. */
export const htlcLimits = (losses: readonly Loss[]): Limit[] =>
  losses.flatMap(({ row, htlc }): Limit[] => {
    if (htlc === undefined || row === undefined) return [];
    const { shown, height } = htlc.arrival;
    const together = losses.filter(
      (each) => each.htlc && shown.hashes.has(each.htlc.hash) && each.htlc.arrival.height <= height,
    );
    const totalSat = (isCounted: (each: Loss) => unknown): Sat =>
      sumOf(together.filter(isCounted).map(({ amountSat }) => amountSat));
    const ofRow = (name: string, maxSat: Sat): Limit => {
      const isHere = (each: Loss): boolean =>
        each.htlc?.channels.map(indexOf).join() === htlc.channels.map(indexOf).join();
      return { name, row, amountSat: totalSat((each) => each.row === row && isHere(each)), maxSat };
    };
    const capacitySat = htlc.channels.map((each) => each.capacitySat).reduce(maxOf, 0n);
    const inSumSat = totalSat((each) => each.row !== undefined && !BESIDE_THE_SUM.has(each.row));
    return [
      { name: 'the sum that it showed as at risk before the attack', amountSat: inSumSat, maxSat: shown.sat },
      ...(row === 'pinned splice' ? [ofRow('the limit on HTLCs during a splice', bounds.UNBACKED_SAT)] : []),
      ...(row === 'in doubt' ? [ofRow('a tenth of a channel with unverified state', (capacitySat - 1n) / 10n)] : []),
    ];
  });
