/** Handles payments from the signer's wallet: funding transactions, withdrawals and their CPFP transactions. */
import { networks, type Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { negotiated } from '../../../machines/channel/context.ts';
import { fundingScriptOf } from '../../../machines/channel/dual-funding/funding-views.ts';
import { isP2wsh } from '../../../machines/commitment/scripts.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { Approval, RequestOf } from '../../../protocols/signer/messages.ts';
import { sumOf, toMsat, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import { addressOfScript, bitcoinNetwork } from '../../bitcoin/wallet/address.ts';
import { dustLimit, INPUT_WEIGHT } from '../../bitcoin/wallet/coin-selection.ts';
import { REPLACEABLE, unsignedTransaction } from '../../bitcoin/wallet/transaction-builder.ts';
import { formatSat } from '../../common/amounts.ts';
import type { KeysOf } from '../../lightning/channels/channel-table.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { SignerContext } from './context.ts';
import { Refusal } from './rules.ts';

/** These are Bitcoin Core's limits for a standard transaction, and for a chain of unconfirmed ones. */
const [MAX_WEIGHT, MAX_CHAIN] = [400_000, 24];

type Output = Transaction['outs'][number];

export const fundingTxidOf: KeysOf<DisplayTxid> = ({ data: { funding } }) =>
  funding ? [displayTxid(funding.txid)] : [];

const isStandard = (script: Uint8Array): boolean => addressOfScript(script, networks.bitcoin) !== undefined;

export interface Spend {
  readonly transaction: Transaction;
  /** Takes the charges back, if no mempool will ever accept the transaction. Call it in a turn. */
  readonly refund: () => void;
}

const inputsOf = ({ inputs }: RequestOf<'spend'>): { readonly txid: DisplayTxid; readonly outputIndex: number }[] =>
  inputs.map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }));

export function transactionOf(request: RequestOf<'spend'>): Transaction {
  const sequenced = inputsOf(request).map((input) => ({ ...input, sequence: REPLACEABLE }));
  return unsignedTransaction(sequenced, request.outputs, request.lockTime);
}

/** Builds and signs the transaction, and returns it for the signer's own broadcast unless the wallet has it already. */
export function spend(context: SignerContext, request: RequestOf<'spend'>): Spend | undefined {
  const { wallet, store, rules, ledger, height } = context;
  const [inputs, transaction] = [inputsOf(request), transactionOf(request)];
  const txid = transaction.getId();
  if (store.hasSpend(txid) && wallet.knows(txid)) return undefined;
  // The signer's chain backend may lag by a block or two, and then rebroadcasts the transaction when it has caught up.
  if (request.lockTime > height() + 2)
    throw new Refusal(
      'signer_behind',
      `the transaction is for block ${request.lockTime}, and the signer is at ${height()}`,
    );
  const keyOf = (utxo: (typeof inputs)[number]): string => `${utxo.txid}:${utxo.outputIndex}`;
  const free = new Map(wallet.listUnspent('available').map((utxo) => [keyOf(utxo), utxo]));
  const utxos = inputs.flatMap((input) => free.get(keyOf(input)) ?? []);
  // A transaction must neither pin nor replace one of the sweeper's transactions. After a reorg, an honest node can
  // meet the first of these two refusals.
  const isUnconfirmed = ({ txid: parent }: (typeof inputs)[number]): boolean =>
    wallet.confirmationHeight(parent) === undefined && !store.hasSpend(parent);
  if (inputs.some(isUnconfirmed))
    throw new Refusal('signer_behind', "an input is no confirmed UTXO of the wallet on the signer's chain");
  rules.check(
    'wallet_inputs',
    utxos.length === inputs.length,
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
    (utxos.every(({ confirmations }) => confirmations > 0) || wallet.unconfirmedTransactions().length < MAX_CHAIN);
  if (!isRelayable) throw new Refusal('malformed', 'the transaction could not be relayed');
  const confirmedSat = sumOf(utxos.filter(({ confirmations }) => confirmations > 0).map(({ amountSat }) => amountSat));
  rules.check(
    'fee_funds',
    wallet.availableForFeesSat() - confirmedSat >= context.reserve.enforcement().neededSat ||
      ledger.accepted().length === 0,
    () => "the signer's wallet needs these UTXOs to enforce the forwards in flight",
  );
  const refund = charge(context, transaction, feeSat);
  store.putSpend(txid, () => wallet.recordTransaction(transaction));
  return { transaction, refund };
}

/**
 * Outputs are free if they pay the wallet or the owner's descriptor. A funding output counts as a new channel, and its
 * push as a payment. Any other output needs an approval, or is charged to the spending limit.
 */
function charge(context: SignerContext, transaction: Transaction, feeSat: Sat): () => void {
  const { wallet, store, ledger, openings, feerates } = context;
  const isOwn = ({ script }: Output): boolean => wallet.owns(script) || wallet.cold.owns(script);
  const approved = new Map<string, Approval>();
  const funded: LiveChannel[] = [];
  let paidMsat = 0n;
  for (const [outputIndex, output] of transaction.outs.entries()) {
    if (isOwn(output)) continue;
    const { script: subject, value } = output;
    const approval = { kind: 'withdrawal', subject, amountMsat: toMsat(value) } as const;
    const isApproved = !approved.has(hexOf(subject)) && approval.amountMsat <= store.approvals.amountMsat(approval);
    if (isApproved) approved.set(hexOf(subject), approval);
    else if (isP2wsh(subject)) funded.push(...channelsOf(context, transaction, outputIndex));
    else paidMsat += toMsat(value);
  }
  // What a channel has given away before its funding leaves the wallet only now, and so is charged now.
  for (const channel of funded) paidMsat += toMsat(channel.data.fundingSatoshis) - channel.data.toLocalMsat;
  // A thief could split the wallet into UTXOs that are not worth spending, so each further UTXO costs its fee now.
  const numAdded = Math.max(transaction.outs.filter(isOwn).length - transaction.ins.length, 0);
  const feeMsat = toMsat(feeSat + feeOf(numAdded * INPUT_WEIGHT, feerates.estimatePerKw));
  ledger.expectRoom('channels', BigInt(funded.length), 'the funding transaction cannot be signed');
  ledger.expectRoom('payments', paidMsat, 'a payment on chain');
  ledger.expectRoom('fees', feeMsat, 'the fee of the transaction');
  for (const approval of approved.values()) ledger.chargeApproval(approval);
  for (const channel of funded) {
    store.updateChannel(channel.index, { isAdmitted: true });
    ledger.chargeClose(ledger.closeFeeMsat(channel));
    openings.funded(channel.index);
  }
  logSpend(context, transaction, feeSat, funded.length > 0 ? 'open' : 'withdrawal');
  store.usage.charge('channels', BigInt(funded.length));
  const refunds = [ledger.charge('payments', paidMsat), ledger.charge('fees', feeMsat)];
  return () => refunds.forEach((refund) => refund());
}

/** Each payee has an entry of its own, so that none can hide in a long list. */
function logSpend(context: SignerContext, transaction: Transaction, feeSat: Sat, kind: 'open' | 'withdrawal'): void {
  const { wallet, store, chainName } = context;
  const signed = `signed ${transaction.getId()}, with a fee of ${formatSat(feeSat)}`;
  const foreign = transaction.outs.filter(({ script }) => !wallet.owns(script) && !wallet.cold.owns(script));
  if (foreign.length === 0) store.log.add(kind, `${signed}: it pays only the wallet or the owner's descriptor`);
  for (const { script, value } of foreign) {
    const address = addressOfScript(script, bitcoinNetwork(chainName));
    store.log.add(kind, `${signed}: it pays ${address}`, { amountMsat: toMsat(value) });
  }
}

/** Without a commitment that spends exactly this output, the peer could hold the funds for ransom. */
function channelsOf({ channels, rules }: SignerContext, transaction: Transaction, outputIndex: number): LiveChannel[] {
  const { script, value } = transaction.outs[outputIndex] as Output;
  const signed = channels
    .withKey(fundingTxidOf, transaction.getId())
    .filter(
      ({ data, isEnded }) =>
        !isEnded &&
        data.isOpener &&
        data.localSignatures !== undefined &&
        data.funding?.outputIndex === outputIndex &&
        data.fundingSatoshis === value &&
        equals(script, fundingScriptOf(negotiated(data))),
    );
  rules.check(
    'funding_signed',
    signed.length > 0,
    () => 'a P2WSH output is no channel for which the signer has a commitment',
  );
  return signed;
}
