/** Handles payments from the signer's wallet: funding transactions, withdrawals and their CPFP transactions. */
import { networks, type Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { negotiated } from '../../../machines/channel/context.ts';
import { fundingScriptOf } from '../../../machines/channel/dual-funding/funding-views.ts';
import { isP2wsh } from '../../../machines/commitment/scripts.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { RequestOf } from '../../../protocols/signer/messages.ts';
import { sumOf, toMsat } from '../../../protocols/units.ts';
import { addressOfScript } from '../../bitcoin/wallet/address.ts';
import { dustLimit } from '../../bitcoin/wallet/coin-selection.ts';
import { REPLACEABLE, unsignedTransaction } from '../../bitcoin/wallet/transaction-builder.ts';
import type { SignerContext } from './context.ts';
import { Refusal } from './rules.ts';

/** These are Bitcoin Core's limits for a standard transaction, and for a chain of unconfirmed ones. */
const [MAX_WEIGHT, MAX_CHAIN] = [400_000, 24];

const isStandard = (script: Uint8Array): boolean => addressOfScript(script, networks.bitcoin) !== undefined;

/**
 * Builds and signs the transaction, and returns it for the signer's own broadcast. Outputs are free if they pay the
 * wallet, the owner's descriptor, or a channel for which the signer holds the peer's first signature. Any other output
 * is charged to the spending limit, unless it looks like a funding output and is therefore refused.
 */
export function spend(context: SignerContext, request: RequestOf<'spend'>): Transaction | undefined {
  const { wallet, store, rules, ledger, height } = context;
  const inputs = request.inputs.map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }));
  const sequenced = inputs.map((input) => ({ ...input, sequence: REPLACEABLE }));
  const transaction = unsignedTransaction(sequenced, request.outputs, request.lockTime);
  const txid = transaction.getId();
  const isRepeated = store.hasSpend(txid);
  if (isRepeated && wallet.knows(txid)) return undefined;
  const keyOf = (utxo: (typeof inputs)[number]): string => `${utxo.txid}:${utxo.outputIndex}`;
  const free = new Map(wallet.listUnspent('available').map((utxo) => [keyOf(utxo), utxo]));
  const utxos = inputs.flatMap((input) => free.get(keyOf(input)) ?? []);
  // A transaction must neither replace nor pin one of the sweeper's transactions.
  rules.check(
    'wallet_inputs',
    utxos.length === inputs.length && utxos.every((utxo) => utxo.confirmations > 0 || store.hasSpend(utxo.txid)),
    () => 'an input is not a free UTXO of the wallet: the signer does not replace transactions by RBF',
  );
  const feeSat =
    sumOf(inputs.map((input) => wallet.utxoSat(input))) - sumOf(request.outputs.map(({ amountSat }) => amountSat));
  wallet.signInputs(transaction);
  // A transaction that no mempool accepts would lock its inputs, and move the wallet's gap limit for nothing.
  const isRelayable =
    new Set(inputs.map(keyOf)).size === inputs.length &&
    feeSat >= BigInt(transaction.virtualSize()) &&
    transaction.weight() <= MAX_WEIGHT &&
    request.outputs.length > 0 &&
    request.outputs.every(({ script, amountSat }) => isStandard(script) && amountSat >= dustLimit(script)) &&
    (utxos.every(({ confirmations }) => confirmations > 0) || wallet.unconfirmedTransactions().length < MAX_CHAIN) &&
    // The signer's chain backend may lag by a block or two, and then rebroadcasts the transaction when it has caught up.
    request.lockTime <= height() + 2;
  if (!isRelayable) throw new Refusal('malformed', 'the transaction could not be relayed');
  const lostSat = sumOf(
    request.outputs.filter((_, index) => !isOurs(context, transaction, index)).map(({ amountSat }) => amountSat),
  );
  const confirmedSat = sumOf(utxos.filter(({ confirmations }) => confirmations > 0).map(({ amountSat }) => amountSat));
  rules.check(
    'fee_funds',
    wallet.availableForFeesSat() - confirmedSat >= context.reserve.enforcement().neededSat ||
      ledger.accepted().length === 0,
    () => "the signer's wallet needs these UTXOs to enforce the forwards in flight",
  );
  if (!isRepeated) {
    ledger.expectRoom('payments', toMsat(lostSat), 'a payment on chain');
    ledger.expectRoom('fees', toMsat(feeSat), 'the fee of the transaction');
    store.charge('payments', toMsat(lostSat));
    store.charge('fees', toMsat(feeSat));
  }
  store.putSpend(txid, () => wallet.recordTransaction(transaction));
  return transaction;
}

function isOurs({ wallet, channels, rules }: SignerContext, transaction: Transaction, outputIndex: number): boolean {
  const { script = new Uint8Array(), value } = transaction.outs[outputIndex] ?? {};
  if (wallet.owns(script) || wallet.cold.owns(script)) return true;
  if (!isP2wsh(script)) return false;
  // Without a commitment that spends exactly this output, the peer could hold the funds for ransom.
  const txid = transaction.getHash();
  const isSigned = [...channels.all()].some(
    ({ data }) =>
      data.isOpener &&
      data.localSignatures !== undefined &&
      data.funding?.outputIndex === outputIndex &&
      equals(data.funding.txid, txid) &&
      data.fundingSatoshis === value &&
      equals(script, fundingScriptOf(negotiated(data))),
  );
  rules.check('funding_signed', isSigned, () => 'a P2WSH output is no channel for which the signer has a commitment');
  return true;
}
