/** Raises the fee of an unconfirmed deposit. */
import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import { BroadcastRejectedError } from '../../../bitcoin/chain/errors.ts';
import { largestFirst } from '../../../bitcoin/wallet/coin-selection.ts';
import type { DepositOutput } from '../../../bitcoin/wallet/deposits.ts';
import { WalletError } from '../../../bitcoin/wallet/errors.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';

export interface DepositBump {
  readonly output: DepositOutput;
  readonly transaction: Transaction;
  readonly feeSat: Sat;
  readonly replacedTxid: DisplayTxid | undefined;
}

/** Returns undefined unless `txid` is an unconfirmed deposit, or our CPFP transaction for one. Throws `WalletError`. */
export async function planDepositBump(
  { wallet: { deposits, depositBumps }, options }: ApiNode,
  txid: DisplayTxid,
  feeratePerKw: number,
): Promise<DepositBump | undefined> {
  const named = deposits.get(txid);
  const deposit = named && (deposits.get(deposits.bumpedBy(named)?.txid ?? txid) ?? named);
  const [output] = largestFirst(deposit?.outputs ?? []);
  if (deposit === undefined || output === undefined) return undefined;
  const entry = await options.chain.mempool?.entry(deposit.txid);
  if (entry === undefined) {
    const message = `the deposit ${deposit.txid} has just confirmed or left the mempool: see \`runnel transactions\``;
    throw new WalletError('not_bumpable', message, { txid });
  }
  const replaced = deposits.cpfpOf(output);
  const replacedFeeSat = replaced && output.amountSat - replaced.amountSat;
  const bump = depositBumps.build({ output, deposit: deposit.transaction, entry, feeratePerKw, replacedFeeSat });
  return { output, replacedTxid: replaced?.txid, ...bump };
}

/** If the backend does not answer, it may have taken the transaction, so the transaction stays stored. */
export async function bumpDeposit(
  { wallet, options }: ApiNode,
  { output, transaction, feeSat, replacedTxid }: DepositBump,
): Promise<Output<'bumpfee'>> {
  const { deposits, depositBumps } = wallet;
  if (deposits.get(output.txid) === undefined)
    throw new WalletError('not_bumpable', `the deposit ${output.txid} has just confirmed or left the mempool`);
  const earlier = depositBumps.get(output);
  depositBumps.set(output, transaction);
  try {
    await options.chain.broadcast(transaction);
  } catch (error) {
    if (error instanceof BroadcastRejectedError && depositBumps.get(output)?.getId() === transaction.getId())
      depositBumps.set(output, earlier);
    throw error;
  }
  if (deposits.get(output.txid) !== undefined) deposits.add([transaction]);
  return {
    txid: transaction.getId(),
    kind: replacedTxid === undefined ? 'child' : 'replacement',
    bumpedTxid: replacedTxid ?? output.txid,
    feeSat,
    rawTransaction: transaction.toHex(),
  };
}
