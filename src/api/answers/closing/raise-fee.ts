import { Transaction } from 'bitcoinjs-lib';
import { hasOwnFunds } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { RAISE_FEE_ADVICE } from '../../../bitcoin/cold/funding-psbt.ts';
import { checkRelayed } from '../../../bitcoin/wallet/relayed-feerate.ts';
import { checkFeerate } from '../../../bitcoin/wallet/spender.ts';
import { type FeeBump, WalletError } from '../../../bitcoin/wallet/wallet.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError, kindOf } from '../../errors.ts';
import { shownLive } from '../channels/shown-channel.ts';
import { depositMark } from '../deposit-notes.ts';
import { broadcastBooked } from './broadcast-booked.ts';
import { bumpDeposit, planDepositBump } from './bump-deposit.ts';
import { canReplaceClose } from './can-replace-close.ts';
import { hereOf, pendingOf } from './pending-api.ts';
import { replaceClose } from './replace-close.ts';

/** The number of blocks within which a raised fee should have its transaction confirmed if the user names no feerate. */
export const BUMP_TARGET_BLOCKS = 2;

/**
 * Raises the fee of a transaction that waits for a block. The sweeper does it for its own transactions and for
 * commitments, and goes on raising it. A simple close is replaced together with the peer. The wallet does it for its
 * own transactions, and for a mutual close that cannot be replaced. Throws the reason if the fee cannot be raised, with
 * what helps.
 */
export async function raiseFee(
  node: ApiNode,
  txid: DisplayTxid,
  feeratePerKw?: number,
  mayAddUtxos = false,
): Promise<Output<'bumpfee'>> {
  const feerate = feeratePerKw ?? (await node.options.chain.feeratePerKw(BUMP_TARGET_BLOCKS));
  checkFeerate(feerate);
  await checkRelayed(node.options.chain, feeratePerKw);
  const ofDeposit = await planDepositBump(node, txid, feerate);
  if (ofDeposit !== undefined) return bumpDeposit(node, ofDeposit);
  const raised = await node.sweeper.raiseFee(txid, feerate);
  if (raised !== undefined) {
    const {
      sweep: { txid: paying, feeSat, transaction },
      replaced,
      refusal,
    } = raised;
    const warning =
      refusal && `the chain backend rejected ${paying}; the node rebroadcasts it with each block: ${refusal}`;
    const kind = replaced === undefined ? 'child' : 'replacement';
    return {
      txid: paying,
      kind,
      bumpedTxid: replaced?.txid ?? txid,
      feeSat,
      rawTransaction: transaction.toHex(),
      ...(warning && { warning }),
    };
  }
  const replacement = await replaceClose(node, txid, feerate);
  if (replacement !== undefined) return replacement;
  checkBumpable(node, txid);
  const bump = bumpedByWallet(node, txid, feerate, mayAddUtxos);
  const { kind, bumpedTxid, feeSat, transaction } = bump;
  const more = await broadcastBooked(node, transaction, () => node.wallet.undoBump(bump));
  return { txid: bump.txid, kind, bumpedTxid, feeSat, rawTransaction: transaction.toHex(), ...more };
}

function bumpedByWallet(node: ApiNode, txid: DisplayTxid, feeratePerKw: number, mayAddUtxos: boolean): FeeBump {
  const { wallet, channels } = node;
  try {
    return wallet.bumpTransaction(txid, feeratePerKw, undefined, mayAddUtxos);
  } catch (error) {
    const { depositNote: hint } = depositMark(node);
    if (hint !== undefined && error instanceof WalletError && error.code === 'unknown_transaction')
      throw new ApiError(kindOf(error), error.code, error.message, { details: error.details, hint });
    const funded = [...channels.all()].find(
      ({ data: { funding } }) => funding !== undefined && displayTxid(funding.txid) === txid,
    );
    if (!funded || !wallet.expects(txid) || !(error instanceof WalletError) || error.code !== 'not_bumpable')
      throw error;
    // A reorg has removed such a dual funding. Before the channel is open, `replaceSplice` takes it.
    const why = funded.data.dualFunding
      ? 'funds a channel that is open already, so it can no longer be replaced'
      : 'funds a channel, so it cannot be replaced, and it has no unspent change output for CPFP';
    throw notBumpable(txid, why, 'wait until feerates fall: the node rebroadcasts the transaction with each block');
  }
}

/**
 * Throws the reason if the transaction is one that a channel waits for but that neither the sweeper nor the wallet can
 * pay for.
 */
function checkBumpable(node: ApiNode, txid: DisplayTxid): void {
  const here = hereOf(node);
  for (const channel of node.channels.all()) {
    const { isConfirmed, data } = channel;
    const { funding, fundingTransaction } = data;
    if (funding === undefined) continue;
    const fundingTxid = displayTxid(funding.txid);
    if (fundingTxid === txid && !hasOwnFunds(data) && !isConfirmed) {
      throw notBumpable(
        txid,
        'is the funding transaction of a channel that only the peer funded',
        'wait, or ask the peer to raise its fee',
      );
    }
    if (
      fundingTxid === txid &&
      !isConfirmed &&
      fundingTransaction &&
      !Transaction.fromBuffer(fundingTransaction).hasWitnesses()
    )
      throw notBumpable(
        txid,
        'is the funding transaction of a channel that an external wallet funded',
        RAISE_FEE_ADVICE,
      );
    if (channel.lifecycle === 'normal' || data.fundingSpend !== undefined) continue;
    const { closing } = pendingOf(node, shownLive(node, channel), here).view;
    if (closing?.txid !== txid || closing.confirmations > 0) continue;
    if (!isConfirmed) {
      throw notBumpable(
        txid,
        `spends the funding transaction ${fundingTxid}, which is itself unconfirmed`,
        isDualFundingPending(data)
          ? 'that funding transaction was abandoned: `runnel pending` lists the transaction that reclaims our inputs'
          : `raise its fee first: \`runnel bumpfee ${fundingTxid}\``,
      );
    }
    if (
      closing.kind === 'mutual' &&
      channel.waitingClose !== undefined &&
      node.wallet.isPaidBy(channel.waitingClose.transaction)
    )
      continue;
    if (channel.bump?.anchor !== undefined) {
      throw new ApiError('unavailable', 'not_ready', `the node has no feerate estimate for ${txid} yet`, {
        hint: 'try again in a moment',
      });
    }
    const help = canReplaceClose(node, channel)
      ? 'fee-bump it by CPFP from the wallet that it pays, or force close, since our commitment can be fee-bumped: ' +
        '`runnel close <channel> --force`'
      : 'wait: only the peer can raise its fee, since all of its outputs belong to the peer';
    throw notBumpable(txid, 'has no output that this wallet could spend for CPFP', help);
  }
}

const notBumpable = (txid: DisplayTxid, why: string, hint: string): ApiError =>
  new ApiError('refused', 'not_bumpable', `${txid} ${why}`, { details: { txid }, hint });
