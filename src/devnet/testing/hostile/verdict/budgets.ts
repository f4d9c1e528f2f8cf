/** Checks that the budgets which an owner has set have held: for a wallet app and its withdraw links, for buying, for selling and for cold storage. */
import { displayTxid, hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, sumOf, toSatFloor, type Sat } from '../../../../../protocols/units.ts';
import { isOfFunding } from '../../simulated/conduct.ts';
import type { Mined } from '../blocks.ts';
import type { Payment } from '../payments.ts';
import * as bounds from './bounds.ts';
import { accountOf, netMsat, type Evidence, type Limit, type Loss } from './evidence.ts';
import type { Row } from './rows.ts';

/** The budget of a provider may count a sale at this share of what it has cost, since it does not know each fee exactly. */
const COUNTED_PERCENT = 90n;
const CHANGE_WEIGHT = 124;

type Bound = [name: string, amountSat: Sat, maxSat: Sat, row?: Row];

export function budgetLimits(
  evidence: Evidence,
  losses: readonly Loss[],
  isPaid: (payment: Payment) => boolean,
): Limit[] {
  const { owner, deeds, statement } = evidence;
  const { appBudgetSat, buying } = owner.member;
  const paidSat = (payments: Iterable<Payment>): Sat =>
    toSatFloor(sumOf([...payments].map((each) => (isPaid(each) && each.outgoing?.amountMsat) || 0n)));
  const links = appBudgetSat === undefined ? [] : deeds.holder.links;
  const linkLimits = links.map(({ invoices, uses, amountSat }): Bound => [
    'the uses of a withdraw link',
    paidSat(invoices.keys()),
    BigInt(uses) * amountSat,
  ]);
  const appSat =
    appBudgetSat === undefined ? 0n : paidSat(deeds.app.payments) + sumOf(linkLimits.map(([, sat]) => sat));
  const automatic = statement.entries.filter(
    ({ kind, reference }) => kind === 'liquidityFee' && !owner.orderedHashes.has(reference),
  );
  const pricesSat = automatic.map(({ amountMsat }) => toSatFloor(-amountMsat));
  const highestSat = pricesSat.reduce(maxOf, 0n);
  const trustedSat = owner.member.takesZeroConf
    ? 0n
    : sumOf(losses.flatMap(({ row, amountSat }) => (row === 'unconfirmed funding' ? amountSat : [])));
  const limits: Bound[] = [
    ['the budget of its wallet app', appSat, BigInt(appBudgetSat ?? 0)],
    ['its monthly budget for channels', sumOf(pricesSat), BigInt(buying?.monthlyBudgetSat ?? 0), 'lease'],
    ['its highest price for a channel', highestSat, BigInt(buying?.maxPriceSat ?? 0), 'purchase on trust'],
    ['its limit of trust in providers', trustedSat, bounds.TRUSTED_SAT, 'unconfirmed funding'],
    ...linkLimits,
    ...saleLimits(evidence),
    ...coldLimits(evidence),
  ];
  return limits.map(([name, amountSat, maxSat, row]) => ({ name, amountSat, maxSat, row }));
}

/** A provider's budget counts what its sold channels have cost beyond their prices, and bounds what buyers can burn in them. */
function saleLimits({ owner, statement }: Evidence): Bound[] {
  const { selling } = owner.member;
  if (selling === undefined) return [];
  const { sales } = owner.node.features.selling.provider;
  const sold = sales.store.list().flatMap(({ channelIndex, paidAtMs, feeMsat }) => {
    const data = statement.channels.find((each) => each.data.channelIndex === channelIndex)?.data;
    if (data?.funding === undefined) return [];
    const entries = statement.entries.filter(({ account }) => account === accountOf(data));
    const priceMsat = paidAtMs === undefined ? 0n : feeMsat;
    // The budget refuses the dust of forwards, and no payment that the owner makes.
    const dust = data.outputs.filter(
      ({ kind, htlc }) =>
        kind === 'no_output' && htlc?.direction === 'offered' && owner.arrivals.has(hexOf(htlc.paymentHash)),
    );
    const dustSat = sumOf(dust.map(({ amountSat }) => amountSat));
    // The provider has opened the channel, so the fee of its close includes the dust.
    const feesSat = toSatFloor(-netMsat(entries, 'openFee', 'closeFee', 'sweepFee'));
    // What the provider's own owner has done with a channel is not the buyer's doing.
    const isOwners = owner.touchedPeers.has(hexOf(data.remoteNodeId));
    const beyondPrice = (costSat: Sat): Sat => maxOf(costSat - toSatFloor(priceMsat), 0n);
    return {
      costSat: isOwners ? 0n : beyondPrice((feesSat * COUNTED_PERCENT) / 100n),
      burntSat: beyondPrice(dustSat),
    };
  });
  const totalSat = (key: 'costSat' | 'burntSat'): Sat => sumOf(sold.map((each) => each[key]));
  return [
    ['what its budget for sales has counted', totalSat('costSat'), statement.budgetUsedSat, 'sold channels'],
    ['its budget for sales by dust', totalSat('burntSat'), BigInt(selling.unpaidBudgetSat), 'dust'],
  ];
}

/** The rule's withdrawals and splices keep to its feerate. A close that pays to cold storage is not the rule's. */
function coldLimits({ owner, blocks, holdings, chain, statement }: Evidence): Bound[] {
  const { cold } = owner.member;
  if (cold === undefined) return [];
  const closes = new Set(statement.channels.map(({ data }) => holdings.closingOf(data)));
  const moves = blocks.mined.filter((mined) => {
    const { ins, outs } = mined.transaction;
    const isSplice = ins.some(({ witness }) => isOfFunding(witness)) && !closes.has(mined);
    const isWithdrawal = chain.spentBy(mined.transaction).every(({ script }) => owner.node.wallet.owns(script));
    return outs.some(({ script }) => owner.isCold(script)) && (isSplice || isWithdrawal) && !owner.hasOrdered(mined);
  });
  // Signatures may be shorter than was reckoned, and change that would be dust goes to the fee with its output's cost.
  const mostSat = (weight: number): Sat =>
    bounds.feeSat(Math.ceil(1.02 * weight) + CHANGE_WEIGHT, cold.maxFeeratePerKw) + bounds.LEAST_OUTPUT_SAT;
  // A move that spends unconfirmed change pays for the transactions that made it.
  const packageWeight = ({ transaction, height, weight }: Mined): number =>
    [...new Set(transaction.ins.map(({ hash }) => blocks.find(displayTxid(hash))))].reduce(
      (total, parent) => total + (parent?.height === height ? packageWeight(parent) : 0),
      weight,
    );
  return moves.map((mined) => [
    'the fee of a move to cold storage',
    holdings.feeSat(mined),
    mostSat(packageWeight(mined)),
  ]);
}
