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
  /** The peer's commitment on the locked funding output, as last seen in the mempool. */
  readonly evicted: Transaction | undefined;
  /**
   * Returns true if the wallet cannot fee-bump our own commitment. We then use the peer's commitment to replace a
   * splice.
   */
  readonly needsBalance: (bump: CommitmentBump) => boolean;
}

/**
 * Returns the options for confirming a commitment, between which the sweeper chooses:
 * - `bump` follows the mempool. It is the peer's commitment, or a commitment on top of a splice in the mempool. If the
 *   mempool has neither, `bump` is the peer's evicted commitment. If we have not stored one, `bump` is our own
 *   commitment.
 * - `replacement` is our commitment on the locked funding output. It would replace the transactions in the mempool.
 *
 * A light node passes its block height as `turn`.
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
  // A light node cannot know which commitment miners have, or whether our CPFP transaction was accepted. So it
  // alternates between the peer's commitments and ours with each block, and broadcasts each as a package.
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
 * Leaves out the commitments that the node withholds. The sweeper would otherwise give a UTXO to a CPFP transaction
 * that no mempool sees, and raise its fee block by block.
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
