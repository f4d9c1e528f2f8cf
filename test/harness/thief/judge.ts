/** Judges a run by the chain and the thief's own notes: what the owner has lost, and what the promise lets it lose. */
import { ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { minOf, sumOf, toSatFloor, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../../src/common/amounts.ts';
import { inputsOf } from '../../../src/devnet/testing/hostile/blocks.ts';
import { maxLossOf } from '../../../src/features/signer/max-loss.ts';
import type { Dossier } from './loot.ts';
import type { Thief } from './thief.ts';

/** A balance below the peer's dust limit has no output. */
const DUST_SAT = 1_000n;

export interface Verdict {
  readonly lostSat: Sat;
  /** What the daily limits allow. It includes `paidSat`, the part of the fee limit that was used. */
  readonly limitsSat: Sat;
  readonly paidSat: Sat;
  /** The documented fees of force closes. */
  readonly feesSat: Sat;
  readonly faults: readonly string[];
}

/** Notes what the owner has now, and returns a function to be called once all channels are closed. */
export function beginJudging(thief: Thief, evicts: boolean): () => Verdict {
  const { signer, blocks, loot, requester } = thief;
  const { diary } = requester;
  const { policy } = signer;
  const balances = [...signer.signer.context.channels.all()].map(({ data }) => toSatFloor(data.toLocalMsat));
  const [beforeSat, startHeight, old] = [onChainSat(thief) + sumOf(balances), blocks.height, [...loot.dossiers]];
  const { perChannelSat, forwardsSat } = maxLossOf(policy, [], thief.marketPerKw);
  diary.clear();
  return () => {
    // The limits protect an owner who notices, so a day on which there was nothing to notice allows nothing.
    const days = diary.numActiveDays;
    const lostSat = beforeSat - onChainSat(thief);
    // The fee limit excuses only fees that were paid.
    const paidSat = minOf(requestedFeesSat(thief, startHeight), BigInt(days) * policy.dailyFeeLimitSat);
    const limitsSat = BigInt(days) * (policy.dailyLimitSat + (evicts ? policy.maxForwardsSat : 0n)) + paidSat;
    // The judge does not know which channels the signer has admitted, and assumes the most expensive ones.
    const admitted = (isOpener: boolean, numDays: number): Dossier[] =>
      loot.dossiers
        .filter((dossier) => dossier.isOpener === isOpener && !old.includes(dossier))
        .map((dossier) => ({ dossier, feesSat: closingFeesSat(thief, [dossier]) }))
        .toSorted((a, b) => Number(b.feesSat - a.feesSat))
        .slice(0, numDays * policy.dailyChannels)
        .map(({ dossier }) => dossier);
    const closed = [...old, ...admitted(true, days), ...admitted(false, diary.numDaysOfPeers)];
    // Only fees that were paid are excused, and no more than the figure that the signer prints.
    const closesSat = sumOf(closed.map((dossier) => minOf(closingFeesSat(thief, [dossier]), perChannelSat)));
    const figureSat = closesSat + BigInt(days) * forwardsSat;
    const feesSat = minOf(closingFeesSat(thief, closed), figureSat);
    // The search tells kinds of faults apart by their first words.
    const quiet = days < diary.numDays ? ` after ${diary.numDays - days} quiet days` : '';
    const robbed = `the owner has lost ${formatSat(lostSat)}${quiet}, with limits of ${formatSat(limitsSat)} and fees of ${formatSat(feesSat)}`;
    return { lostSat, limitsSat, paidSat, feesSat, faults: lostSat > limitsSat + feesSat ? [robbed] : [] };
  };
}

/** Sums the unspent outputs that pay the signer's wallet or the owner's descriptor. */
function onChainSat({ mesh, signer }: Thief): Sat {
  const { wallet } = signer.signer.context;
  const cold = new Set(signer.ownerScripts().map(hexOf));
  const all = mesh.chain.confirmed.slice(100);
  const spent = new Set(
    all.flatMap(({ transaction }) => transaction.ins.map(({ hash, index }) => `${displayTxid(hash)}:${index}`)),
  );
  return sumOf(
    all.flatMap(({ txid, transaction }) =>
      transaction.outs
        .filter(
          ({ script }, index) => !spent.has(`${txid}:${index}`) && (cold.has(hexOf(script)) || wallet.owns(script)),
        )
        .map(({ value }) => value),
    ),
  );
}

/** Sums the fees of the wallet's transactions that the thief has asked for, and of its cooperative closes. */
function requestedFeesSat({ mesh, loot, blocks }: Thief, startHeight: number): Sat {
  const closings = new Set(loot.dossiers.flatMap((dossier) => dossier.closings.map((each) => each.getId())));
  return sumOf(
    blocks.mined
      .filter(({ txid, height }) => height > startHeight && (closings.has(txid) || loot.spends.has(txid)))
      .map(({ transaction }) => mesh.chain.feeSat(transaction)),
  );
}

/**
 * Sums the documented fees of the force closes of these channels: the commitment's fee and anchors
 * if the node opened the channel or the commitment is revoked, a balance that is dust, and what the sweeper has paid.
 */
function closingFeesSat({ mesh, signer, loot, blocks }: Thief, admitted: readonly Dossier[]): Sat {
  const { wallet } = signer.signer.context;
  const closes = admitted.flatMap((dossier) => {
    const commitment = loot.confirmed(dossier);
    if (commitment === undefined) return [];
    const { built, isVictims, number, request } = commitment;
    const isOurFee = request.parameters.localIsOpener === isVictims || (!isVictims && dossier.revoked?.has(number));
    const feeSat = isOurFee ? minOf(built.feeSatoshis + 2n * ANCHOR_SAT, signer.policy.maxCommitmentFeeSat) : 0n;
    const hasBalance = built.outputs.some(({ kind }) => kind === (isVictims ? 'to_local' : 'to_remote'));
    return { txid: displayTxid(built.txid), feeSat: feeSat + (hasBalance ? 0n : DUST_SAT) };
  });
  const family = new Set(closes.map(({ txid }) => txid));
  let feesSat = sumOf(closes.map(({ feeSat }) => feeSat));
  for (const { txid, transaction } of blocks.mined) {
    const isOfWallet = mesh.chain.spentBy(transaction).map(({ script }) => wallet.owns(script));
    // The sweeper may split a UTXO of the wallet to pay for several closes.
    const isSplit = closes.length > 0 && isOfWallet.every(Boolean);
    const isChild = inputsOf(transaction).some((input, at) => !isOfWallet[at] && family.has(displayTxid(input.txid)));
    if (loot.spends.has(txid) || !(isSplit || isChild)) continue;
    if (!isSplit) family.add(txid);
    if (signer.broadcasts.has(txid)) feesSat += mesh.chain.feeSat(transaction);
  }
  return feesSat;
}
