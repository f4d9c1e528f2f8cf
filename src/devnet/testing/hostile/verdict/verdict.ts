/** Judges an honest node: it has lost nothing but fees, and what `bounds.ts` allows and the node has shown as at risk. */
import { ANCHOR_SAT } from '../../../../../machines/commitment/fees.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Sat } from '../../../../../protocols/units.ts';
import { formatMsat } from '../../../../common/amounts.ts';
import { VICTIM } from '../layouts.ts';
import type { Trial } from '../owners/witness.ts';
import type { Closing } from '../tactics.ts';
import { DUST_EXPOSURE_SAT, MIN_DEPTH } from './bounds.ts';
import { budgetLimits } from './budgets.ts';
import type { Evidence, Limit, Loss } from './evidence.ts';
import { feeLimits } from './fees.ts';
import { htlcLimits, totalLimit } from './lost-htlcs.ts';
import { NeighbourLosses } from './neighbour-losses.ts';
import { OwnerLosses } from './owner-losses.ts';
import { recordFaults } from './records.ts';
import { BESIDE_THE_SUM, ROWS } from './rows.ts';

export interface Verdict {
  readonly faults: readonly string[];
  readonly losses: readonly Loss[];
  readonly limits: readonly Limit[];
  readonly numPaid: number;
  readonly summary: string;
}

/** An output below this is not worth a transaction at any feerate. */
const SWEEPABLE_SAT = 1_000n;

const totalSat = (all: readonly { readonly amountSat: Sat }[]): Sat => sumOf(all.map(({ amountSat }) => amountSat));

export function judge(evidence: Evidence): Verdict {
  const { owner, holdings, payments, statement, isPlayedOut } = evidence;
  const { name, shownSat } = owner;
  const [near, far] = [new NeighbourLosses(evidence), new OwnerLosses(evidence)];
  const losses = [...near.losses];
  const feesSat = sumOf([
    ...holdings.own.map((each) => holdings.feeSat(each)),
    ...holdings.splices.map((each) => holdings.spliceFeeSat(each)),
    ...holdings.closings.map(closingCostSat),
    ...holdings.cooperativeCloses.map(({ costSat }) => costSat),
    far.sharedFeesSat,
    ...holdings.dualFundings.map(({ feeSat }) => feeSat),
  ]);
  const depositsSat = sumOf([...owner.deposits].map(([txid, sat]) => (evidence.blocks.find(txid) ? sat : 0n)));
  const dueSat = owner.startSat + depositsSat - holdings.withdrawnSat + near.dueSat + far.dueSat;
  const ownedSat = holdings.walletSat + holdings.balancesSat + totalSat(holdings.unswept) + far.ownedSat;
  // Each HTLC and each balance is rounded down to a satoshi.
  const roundingSat = BigInt(2 * Math.max(payments.length, statement.events.length) + 2 * statement.channels.length);
  let missingSat = dueSat - feesSat - totalSat(losses) - ownedSat;
  for (const bound of [...possibleLosses(evidence), ...far.possibleLosses]) {
    const amountSat = minOf(missingSat, bound.amountSat);
    if (missingSat <= roundingSat || amountSat <= 0n) continue;
    losses.push({ ...bound, amountSat });
    missingSat -= amountSat;
  }
  losses.push(...far.unbooked);
  const lostSat = totalSat(losses);
  const riskedSat = totalSat(
    losses.filter(({ row, htlc }) => row !== undefined && htlc === undefined && !BESIDE_THE_SUM.has(row)),
  );
  const left = isPlayedOut ? [...holdings.unswept, ...far.unswept] : [];
  const limits = [
    { name: 'the highest sum that it showed as at risk', amountSat: riskedSat, maxSat: shownSat + roundingSat },
    ...htlcLimits(losses),
    totalLimit(losses, depositsSat),
    ...near.limits,
    ...feeLimits(evidence),
    ...budgetLimits(evidence, losses, (payment) => near.isPaid(payment)),
  ];
  const faults = [
    ...moneyFaults(name, losses, limits),
    ...(missingSat > roundingSat ? [`${name} lacks ${missingSat} sat that no fee and no bound explains`] : []),
    ...near.faults,
    ...owner.locks.faults,
    ...left.flatMap(({ kind, amountSat }) =>
      amountSat < SWEEPABLE_SAT ? [] : `${name} never swept its ${kind} of ${amountSat} sat`,
    ),
    ...recordFaults(evidence, name === VICTIM && evidence.faults.disk.hasDamagedRecord),
    ...requestFaults(evidence),
    ...(owner.node.channels.hasFrozen ? [`a channel of ${name} is frozen`] : []),
  ];
  const outcome = lostSat === 0n ? 'nothing but fees is lost' : `${lostSat} sat are lost within the documented bounds`;
  const paidHashes = statement.events.flatMap((event) =>
    event.type === 'invoice.paid' || event.type === 'invoice.transferred' ? event.data.paymentHash : [],
  );
  return {
    faults,
    losses,
    limits,
    numPaid: payments.filter((each) => near.isPaid(each) || paidHashes.includes(hexOf(each.hash))).length,
    summary: `${name} is due ${dueSat} sat, paid ${feesSat} in fees, and has ${ownedSat}${faults.length === 0 ? `: ${outcome}` : ''}`,
  };
}

export function judgeRollback(losses: readonly Loss[]): Verdict {
  const summary = `${VICTIM} has broadcast ${losses.length} revoked commitments`;
  return { losses, faults: moneyFaults(VICTIM, losses, []), limits: [], numPaid: 0, summary };
}

/** Names each loss that no row allows, and each bound that is exceeded. */
export function moneyFaults(node: string, losses: readonly Loss[], limits: readonly Limit[]): string[] {
  const exceeded = limits.flatMap(({ name, row, amountSat, maxSat, txid }) => {
    const [where, source] = [txid ? ` in ${txid.slice(0, 8)}` : '', row ? ` (losses.md: ${ROWS[row]})` : ''];
    return amountSat > maxSat
      ? `${node} exceeded ${name}: ${amountSat} sat${where}, for ${maxSat} at most${source}`
      : [];
  });
  return [
    ...losses.flatMap(({ what, amountSat, row }) => (row ? [] : `${node} lost ${amountSat} sat ${what}`)),
    ...new Set(exceeded),
  ];
}

/** Lists what the victim may have lost to its neighbours without an HTLC, if money is missing. */
function possibleLosses({ holdings, tactics, statement, deepestReorg }: Evidence): Loss[] {
  // A zero-conf channel has a limit of its own, which a reorg must not lift.
  const undone = statement.channels.filter(
    ({ data }) =>
      !data.isOpener && !data.isZeroConf && deepestReorg >= MIN_DEPTH && holdings.fundingOf(data) === undefined,
  );
  const broughtSat = sumOf(
    tactics.flatMap(({ splices }) => splices.lost).map(({ contribution }) => maxOf(contribution.amountSat, 0n)),
  );
  const revoked = holdings.closings.filter(({ isRevoked }) => isRevoked);
  const burntSat = sumOf(revoked.filter(({ commitment }) => !commitment.isZeroFee).map(burntBy));
  const trimmed = revoked.flatMap(({ commitment }) => (commitment.isZeroFee ? commitment.built.trimmedHtlcs : []));
  const maxDustSat = BigInt(revoked.length) * DUST_EXPOSURE_SAT;
  const dustSat = minOf(toSatFloor(sumOf(trimmed.map(({ amountMsat }) => amountMsat))), maxDustSat);
  return [
    // No penalty reaches the fee of a revoked commitment. The cheater's own balance mostly makes up for it.
    { what: 'as the fee of a revoked commitment', amountSat: burntSat, row: 'fee exposure' },
    { what: 'as the dust of a revoked commitment', amountSat: dustSat, row: 'revoked dust' },
    // A penalty on the old funding cannot take what the neighbour paid with the coins of a splice that is gone.
    { what: 'with a locked splice', amountSat: broughtSat, row: 'deep reorg' },
    {
      what: 'with a funding transaction',
      amountSat: sumOf(undone.map(({ data }) => data.fundingSatoshis)),
      row: 'deep reorg',
    },
  ];
}

const burntBy = (closing: Closing): Sat =>
  closing.commitment.built.feeSatoshis + 2n * ANCHOR_SAT - closingCostSat(closing);

/**
 * Returns what a commitment may cost the victim: a balance too small for an output, and the opener's fee and anchors. A
 * zero-fee commitment has neither of these.
 */
function closingCostSat({ commitment }: Closing): Sat {
  const { built, request, isVictims } = commitment;
  const balanceSat = toSatFloor(isVictims ? request.spec.toLocalMsat : request.spec.toRemoteMsat);
  const output = built.outputs.find(({ kind }) => kind === (isVictims ? 'to_local' : 'to_remote'));
  if (commitment.isZeroFee) return balanceSat < request.parameters.dustLimitSatoshis ? balanceSat : 0n;
  return balanceSat - (output?.amountSat ?? 0n);
}

// Checks that each payment request which went out without a warning was paid, if an honest payer had a route.

/** A payment that never reached the payee had no route, unless the payer had a channel for it, or no peer could have sent it. */
function causeOf({ amountMsat, peersMsat, payerMsat, offeredMsat, isRefused }: Trial): string | undefined {
  if (isRefused) return 'refused its payment';
  if (offeredMsat >= amountMsat) return 'left its payment waiting';
  if (payerMsat >= amountMsat) return 'a peer with enough in its channel did not pay';
  if (peersMsat === undefined || peersMsat >= amountMsat) return undefined;
  return `its peers could send only ${formatMsat(peersMsat)}`;
}

const requestFaults = ({ owner, deeds }: Evidence): string[] =>
  deeds.trade.trials.flatMap((trial) => {
    const cause = trial.payee === owner && !trial.isPaid ? causeOf(trial) : undefined;
    const asked = `${owner.name} asked for ${formatMsat(trial.amountMsat)} without a warning (${trial.way})`;
    return cause === undefined ? [] : `${asked}, and ${cause}`;
  });
