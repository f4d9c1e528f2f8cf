/** Checks each transaction that a node has made by itself: it keeps to its budget, and pays for nothing of a peer's. */
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { FORCED } from '../../../../../machines/channel/failures.ts';
import { ANCHOR_SAT } from '../../../../../machines/commitment/fees.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../../protocols/feerate.ts';
import { displayTxid, hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, sumOf, toSatFloor, type Sat } from '../../../../../protocols/units.ts';
import { firstInputOf, keyOf, type Mined } from '../blocks.ts';
import { isJunk } from '../payments.ts';
import { DAILY_SUBSIDY, feeSat as feeOf, LEAST_CHILD_BUDGET_SAT, outbiddingSat, paddingSat } from './bounds.ts';
import type { Evidence, Limit } from './evidence.ts';
import type { Stake } from './holdings.ts';

/** Without a deadline a node pays an estimate. A replacement of its own transaction may cost so many times that. */
const REPLACEMENT_FACTOR = 2;
/** A commitment with one HTLC output and its CPFP transaction weigh at least this. */
const MIN_CLOSE_WEIGHT = 2_000;
/** No node of a life has a higher dust limit. */
const DUST_CHANGE_SAT = 1_000n;

export function feeLimits(evidence: Evidence): Limit[] {
  const { holdings, owner, chain } = evidence;
  const budgets = claimBudgets(evidence);
  const made = holdings.own.filter((mined) => !owner.hasOrdered(mined));
  const ofOwn = made.flatMap((mined): Limit[] => {
    const { transaction, txid, weight, spends } = mined;
    const claims = spends.flatMap((key) => budgets.get(key) ?? []);
    const paysOthers =
      chain.spentBy(transaction).every(({ script }) => owner.node.wallet.owns(script)) &&
      transaction.outs.some(({ script }) => !owner.node.wallet.owns(script));
    const feeSat = holdings.feeSat(mined);
    // At the lowest feerate a node takes even the smallest output, so that its channel can end.
    if (paysOthers || feeSat <= feeOf(weight + 40, 2 * FLOOR_FEERATE_PER_KW)) return [];
    const reclaimingSat = reclaimingBudgetSat(evidence, mined);
    const maxSat = claims.length > 0 ? sumOf(claims) : reclaimingSat || unclaimingBudgetSat(evidence, mined);
    const isPadded = (holdings.stakes.get(spends[0] ?? '')?.closing.commitment.built.htlcs.length ?? 0) > 1;
    const row = reclaimingSat > 0n ? 'taking back' : isPadded ? 'padding fee' : 'force close';
    const paid = { amountSat: feeSat, txid };
    return [
      { name: `the budget of a transaction (${row})`, row, maxSat, ...paid },
      {
        name: "the fee for its own transactions, by paying for its peer's",
        row: 'force close',
        maxSat: ownPartSat(evidence, mined),
        ...paid,
      },
    ];
  });
  // Change that would be dust goes to the fee.
  const ofFundings = holdings.dualFundings.map(({ mined, feeSat: amountSat, weight }): Limit => {
    const maxSat = (holdings.feeSat(mined) * BigInt(weight)) / BigInt(mined.weight) + DUST_CHANGE_SAT;
    return { name: 'the fee for its own part of a dual funding', amountSat, maxSat, txid: mined.txid };
  });
  return [...ofOwn, ...subsidyLimits(evidence, made), ...ofFundings];
}

/** A transaction that takes a coin back from a dual funding pays an estimate, or outbids the funding within a limit. */
function reclaimingBudgetSat({ owner, weather, holdings }: Evidence, mined: Mined): Sat {
  const { spends, weight, height, transaction } = mined;
  const contributed = spends.length === 1 ? owner.locks.contributed.get(spends[0] ?? '') : undefined;
  if (contributed === undefined) return 0n;
  // The 6-block estimate looks further back, so it can exceed that for the next block.
  const perKw = Math.max(weather.highestPerKw('nextPerKw', height), weather.highestPerKw('soonPerKw', height));
  // After a reorg, the node's own transaction that made the UTXO may have to confirm along with it.
  const parent = holdings.own.find(({ txid }) => txid === displayTxid(firstInputOf(transaction).txid));
  const parentWeight = parent?.height === height ? parent.weight : 0;
  return maxOf(feeOf(weight + parentWeight + 40, perKw), outbiddingSat(contributed, height));
}

/** Returns the budget of each output that the node may claim, by its key. */
function claimBudgets({ holdings, statement, weather, chain }: Evidence): Map<string, Sat> {
  const budgets = new Map<string, Sat>();
  for (const { data } of statement.channels) {
    for (const { kind, outpoint, amountSat } of data.outputs) {
      const whole = kind === 'anchor' ? 2n * ANCHOR_SAT + data.fundingSatoshis : amountSat;
      if (outpoint !== undefined) budgets.set(keyOf(outpoint), kind.startsWith('revoked') ? whole : whole / 2n);
    }
  }
  for (const { terms, role, spend } of statement.streams) {
    const earnedSat = terms.capacitySat - (spend?.returnedSat ?? 0n);
    budgets.set(keyOf(terms.outpoint), role === 'payee' ? earnedSat : terms.capacitySat / 2n);
    // BIP 69 does not order the outputs of a close, so what it pays back may be either of them.
    for (const outputIndex of spend === undefined || role === 'payee' ? [] : [0, 1])
      budgets.set(keyOf({ txid: spend?.txid ?? terms.outpoint.txid, outputIndex }), (spend?.returnedSat ?? 0n) / 2n);
  }
  const estimatePerKw = weather.highestPerKw('nextPerKw', chain.height);
  for (const [key, stake] of holdings.stakes)
    budgets.set(
      key,
      maxOf(budgetOf(stake, estimatePerKw, weather.wasBlind), isSubsidised(stake) ? LEAST_CHILD_BUDGET_SAT : 0n),
    );
  return budgets;
}

/** A claim may pay half of its value, a penalty all, and a commitment's child half of the victim's money in that. */
function budgetOf(
  { kind, amountSat, closing: { commitment, isRevoked } }: Stake,
  estimatePerKw: number,
  wasBlind: boolean,
): Sat {
  if (!kind.endsWith('anchor')) return isRevoked && kind !== 'to_remote' ? amountSat : amountSat / 2n;
  const peers = isRevoked ? undefined : commitment.isVictims ? 'to_remote' : 'to_local';
  const ownSat = sumOf(commitment.built.outputs.map((each) => (each.kind === peers ? 0n : each.amountSat)));
  const htlcs = commitment.built.htlcs.map(({ htlc }) => htlc);
  const totalSat = (some: typeof htlcs): Sat => sumOf(some.map(({ amountMsat }) => toSatFloor(amountMsat)));
  const junkSat = isRevoked ? 0n : totalSat(htlcs.filter(isJunk));
  const stakeSat = totalSat(htlcs) - junkSat;
  const unpaddedPerKw = wasBlind ? Number((500n * stakeSat) / BigInt(MIN_CLOSE_WEIGHT)) : 0;
  const moreSat = paddingSat(htlcs.length, commitment.isZeroFee, stakeSat, Math.max(estimatePerKw, unpaddedPerKw));
  return ANCHOR_SAT + (ownSat - junkSat) / 2n + moreSat;
}

const isSubsidised = ({ kind, closing: { commitment } }: Stake): boolean =>
  kind.endsWith('anchor') && commitment.isZeroFee && commitment.isVictims;

/** Adds up, for each day, what the node has paid for its zero-fee commitments beyond half of its money in them. */
function subsidyLimits({ holdings, statement, weather }: Evidence, made: readonly Mined[]): Limit[] {
  const ordered = statement.channels.flatMap(({ data }) =>
    data.failure?.code === FORCED ? (holdings.closingOf(data)?.txid ?? []) : [],
  );
  const subsidies = made.flatMap((mined) => {
    const stake = holdings.stakes.get(mined.spends[0] ?? '');
    if (stake === undefined || !isSubsidised(stake) || ordered.includes(stake.closing.mined.txid)) return [];
    const budgetSat = budgetOf(stake, weather.highestPerKw('nextPerKw', mined.height), weather.wasBlind);
    return { height: mined.height, amountSat: maxOf(holdings.feeSat(mined) - budgetSat, 0n) };
  });
  return subsidies.map(({ height: last }) => {
    const ofDay = subsidies.filter(({ height }) => height <= last && height > last - DAILY_SUBSIDY.blocks);
    const amountSat = sumOf(ofDay.map((each) => each.amountSat));
    return { name: 'its daily limit for empty channels', row: 'empty channels', amountSat, maxSat: DAILY_SUBSIDY.sat };
  });
}

/**
 * A transaction without a claim frees a coin for one, and may pay a quarter of what is at stake. The child of a funding
 * or of a cooperative close may pay half of what the channel holds.
 */
function unclaimingBudgetSat({ owner, payments, statement, holdings }: Evidence, { transaction }: Mined): Sat {
  const parents = transaction.ins.map(({ hash }) => displayTxid(hash));
  const served = statement.channels.filter(({ data }) =>
    [holdings.fundingOf(data), holdings.closingOf(data)].some((each) => each && parents.includes(each.txid)),
  );
  const sentMsat = sumOf(payments.map(({ incoming, outgoing }) => (incoming ? 0n : (outgoing?.amountMsat ?? 0n))));
  const inFlightSat = toSatFloor(sentMsat) + sumOf([...owner.arrivals.values()].map(({ amountSat }) => amountSat));
  return inFlightSat / 4n + sumOf(served.map(({ data }) => data.fundingSatoshis / 2n));
}

/**
 * Returns the most that the child of a commitment without HTLCs may pay: an estimate for itself, the commitment and the
 * node's own funding or splice, and what it costs to replace a rival.
 */
function ownPartSat(evidence: Evidence, child: Mined): Sat {
  const { owner, statement, holdings, weather, tactics, blocks } = evidence;
  const isAnchor = (data: ChannelData): boolean =>
    data.outputs.some(({ kind, outpoint }) => kind === 'anchor' && outpoint && child.spends.includes(keyOf(outpoint)));
  const data = statement.channels.find((each) => isAnchor(each.data))?.data;
  const commitment = data && holdings.closingOf(data);
  if (data === undefined || commitment === undefined || data.outputs.some(({ htlc }) => htlc !== undefined))
    return 2n ** 62n;
  const neighbour = tactics.find(({ peer }) => peer.nodeId === hexOf(data.remoteNodeId));
  const parent = blocks.find(displayTxid(firstInputOf(commitment.transaction).txid));
  const isPeers = parent === undefined || neighbour?.peer.splices.get(parent.txid)?.isInitiator === true;
  const weight = child.weight + commitment.weight + (isPeers ? 0 : parent.weight);
  const feeratePerKw =
    REPLACEMENT_FACTOR * weather.highestPerKw('nextPerKw', owner.offeredAt.get(child.txid) ?? child.height);
  // A confirmed splice has not been replaced.
  const replacedSat = (neighbour?.rivalsFeeSat ?? 0n) - (isPeers && parent ? holdings.feeSat(parent) : 0n);
  return feeOf(weight, feeratePerKw) + maxOf(replacedSat, 0n);
}
