/** Determines which unconfirmed transactions of a channel the sweeper may fee-bump. */
import type { Transaction } from 'bitcoinjs-lib';
import type { UpstreamExpiryOf } from '../../../machines/onchain/claim-deadlines.ts';
import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import { fundingStake } from '../../../machines/onchain/claims.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { ChannelBump, FundingBump } from '../../bitcoin/sweep/sweep.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { weightOf } from '../channels/splicing/splice-plans.ts';
import type { MempoolView, WaitingSplice } from './mempool-view.ts';

/**
 * Returns a fee bump request if HTLCs depend on our unconfirmed funding transaction. We never bump a peer's funding
 * transaction.
 */
export function fundingBump(channel: LiveChannel, expiryOf: UpstreamExpiryOf): FundingBump | undefined {
  const { isOpener, funding, formerFundings } = channel.data;
  if (!isOpener || funding === undefined || channel.isConfirmed || formerFundings !== undefined) return undefined;
  const stake = fundingStake(channel, expiryOf);
  return stake && { channelIndex: channel.index, txid: displayTxid(funding.txid), ...stake };
}

interface Evicted {
  /**
   * Our stored copy of the peer's commitment, from when we last saw it in the mempool. This commitment spends the
   * channel's current funding output, not the output of a pending splice.
   */
  readonly evicted: Transaction | undefined;
  /**
   * Returns true if the wallet cannot pay the CPFP fee, so that the fee must come from our channel balance.
   *
   * This matters when we broadcast a commitment to evict a splice from the mempool. If the result is true, we broadcast
   * the peer's commitment instead of ours, because our output in the peer's commitment can pay the CPFP fee.
   */
  readonly needsBalance: (bump: CommitmentBump) => boolean;
}

/**
 * Returns the ways to get a commitment confirmed. The sweeper chooses between them.
 *
 * The result's `bump` field avoids conflicts with the mempool where possible. It fee-bumps the first available
 * commitment from this list:
 * 1. a commitment that spends the output of a splice, if that splice is in the mempool
 * 2. the peer's commitment, if it is in the mempool
 * 3. our stored copy of the peer's commitment, if that commitment was evicted from the mempool
 * 4. our own commitment
 *
 * The result's `replacement` field is a commitment that spends the current funding output, and would replace the
 * transactions in the mempool. This is normally our own commitment (see `needsBalance` for the exception).
 *
 * Only a light node passes `turn`, which is the current block height. The height selects which commitment to try in
 * this block.
 */
export function commitmentBump(
  channel: LiveChannel,
  mempool: MempoolView,
  { evicted, needsBalance }: Evicted,
  expiryOf: UpstreamExpiryOf,
  turn: number | undefined,
): ChannelBump | undefined {
  const own = channel.bumpBeside(undefined, expiryOf);
  if (own === undefined) return undefined;
  const bumpOn = (on: WaitingSplice | undefined, inMempool: Transaction | undefined): CommitmentBump => {
    const bump = (on ?? inMempool) === undefined ? own : (channel.bumpBeside(inMempool, expiryOf, on?.splice) ?? own);
    if (on === undefined) return bump;
    const { isInitiator, contribution, feeSat } = on.splice;
    const hasPeerPart = !isInitiator || on.weight > weightOf(contribution);
    return { ...bump, ownTxid: own.ownTxid, splice: { weight: on.weight, feeSat, hasPeerPart } };
  };
  const withReplacement = (bump: CommitmentBump, isShown: boolean): ChannelBump => {
    if (bump.commitment.getId() === own.ownTxid) return { channelIndex: channel.index, bump };
    const displacedSat = (bump.splice?.feeSat ?? 0n) + (isShown ? bump.feeSat : 0n);
    const isInMempool = isShown && turn === undefined;
    const peers = bump.splice && evicted && bumpOn(undefined, evicted);
    const replacement = { ...(peers && needsBalance(peers) ? peers : own), isInMempool: false, displacedSat };
    return { channelIndex: channel.index, bump: { ...bump, isInMempool }, replacement };
  };
  const splice = mempool.waitingSplice(channel);
  if (turn === undefined) {
    const [shown] = mempool.closingSpends(channel, splice?.splice);
    if ((splice ?? shown) === undefined) return withReplacement(bumpOn(undefined, evicted), false);
    const bump = bumpOn(splice, shown);
    return withReplacement(bump, bump.isInMempool);
  }
  // A light node cannot know which commitment is in the miners' mempools, or whether the miners accepted our CPFP
  // transaction. We therefore try a different commitment in each block, rotating through the peer's commitments and our
  // own. We broadcast each commitment in a package with its CPFP transaction.
  const turns = (splice === undefined ? [undefined] : [splice, undefined]).flatMap((on) => {
    const spends = mempool.closingSpends(channel, on?.splice);
    const rivals = spends.length > 0 ? channel.rivalTxids : [];
    const shown = spends.find((spend) => rivals.includes(spend.getId()));
    return [...(shown === undefined ? [] : [bumpOn(on, shown)]), bumpOn(on, undefined)];
  });
  const [due = own, other] = [...turns.slice(turn % turns.length), ...turns.slice(0, turn % turns.length)];
  return { ...withReplacement(due, due.isInMempool), ...(other && { other: { ...other, isInMempool: false } }) };
}

/**
 * Filters a channel's fee bump options, removing any commitment that our node refuses to broadcast. A CPFP transaction
 * for such a commitment would never reach a mempool. Without this filter, the sweeper would tie up a UTXO in that CPFP
 * transaction, and raise the fee with every block.
 */
export function withoutWithheld(
  { channelIndex, bump, other, replacement }: ChannelBump,
  isWithheld: (commitment: Transaction) => boolean,
): ChannelBump | undefined {
  const mayUse = (each: CommitmentBump | undefined): each is CommitmentBump =>
    each !== undefined && (each.isInMempool || !isWithheld(each.commitment));
  const [due, next] = [bump, other].filter(mayUse);
  return due && { channelIndex, bump: due, ...(next && { other: next }), ...(mayUse(replacement) && { replacement }) };
}
