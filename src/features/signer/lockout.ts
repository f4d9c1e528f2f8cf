/** Returns all funds to the owner, once the owner has locked the node out (`machines/signer/custody.machine.ts`). */
import type { Transaction } from 'bitcoinjs-lib';
import { nextCustody } from '../../../machines/signer/custody.machine.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { maxOf, sumOf, toMsat, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { feeOf, feerateOf, isWorthReplacing } from '../../bitcoin/sweep/fee-policy.ts';
import { dustLimit, INPUT_WEIGHT } from '../../bitcoin/wallet/coin-selection.ts';
import { REPLACEABLE, unsignedTransaction } from '../../bitcoin/wallet/transaction-builder.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { NOTHING, type SignerContext } from './context.ts';

/** Keeps a transaction within the standard weight. The next block moves the rest. */
const MAX_INPUTS = 1_000;

interface Input {
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
}

/** Call this in a turn. It may be repeated. */
export function lockOut({ store, channels, driver }: SignerContext): void {
  if (store.custody !== 'serving') return;
  store.setCustody(nextCustody(store.custody, { type: 'lockOut' }));
  store.log.add('owner', 'locked the node out');
  for (const approval of store.approvals.list()) store.approvals.delete(approval);
  for (const channel of channels.all()) driver.order(channel, { type: 'forceClose' });
}

/** Takes the next step of a lockout, in a turn after each block. Returns a transaction to broadcast, if there is one. */
export function moveWallet(context: SignerContext): Transaction | undefined {
  const { store, channels, wallet, feerates } = context;
  const needsFees = [...channels.all()].some((channel) => mayNeedFees(context, channel));
  store.setCustody(nextCustody(store.custody, { type: needsFees ? 'feesNeeded' : 'noFeesNeeded' }));
  if (store.custody === 'serving') return undefined;
  const isLeaving = store.custody === 'sweeping';
  const isWorthSpending = ({ amountSat }: { readonly amountSat: Sat }): boolean =>
    amountSat > feeOf(INPUT_WEIGHT, feerates.estimatePerKw);
  const free = wallet.listUnspent('available').filter((utxo) => utxo.confirmations > 0 && isWorthSpending(utxo));
  const stuck = stuckOf(context);
  const inputs = [...stuck.inputs, ...(isLeaving ? free : []).slice(0, Math.max(MAX_INPUTS - stuck.inputs.length, 0))];
  if (inputs.length === 0) return undefined;
  const script = (isLeaving ? wallet.cold.scriptFor('lockout') : wallet.payoutScript()) ?? NOTHING;
  const sequenced = inputs.map(({ txid, outputIndex }) => ({ txid, outputIndex, sequence: REPLACEABLE }));
  const paying = (amountSat: Sat): Transaction => unsignedTransaction(sequenced, [{ script, amountSat }], 0);
  const weight = unsignedTransaction([], [{ script, amountSat: 0n }], 0).weight() + 10 + inputs.length * INPUT_WEIGHT;
  // BIP 125, rules 3 and 4.
  const feeSat = maxOf(feeOf(weight, feerates.estimatePerKw), stuck.feeSat + feeOf(weight, INCREMENTAL_FEERATE_PER_KW));
  const amountSat = sumOf(inputs.map((input) => wallet.utxoSat(input))) - feeSat;
  if (amountSat < dustLimit(script)) return undefined;
  const transaction = paying(amountSat);
  wallet.signInputs(transaction);
  store.putSpend(transaction.getId(), () => wallet.recordTransaction(transaction));
  const text = `signed ${transaction.getId()} to ${isLeaving ? "the owner's descriptor" : 'the wallet'}, for the lockout`;
  store.log.add('withdrawal', text, { amountMsat: toMsat(amountSat) });
  return transaction;
}

/** The wallet pays for the CPFP of a commitment, and for the HTLC transactions that follow ours. */
function mayNeedFees({ store, policy, height }: SignerContext, { index, data, isConfirmed }: LiveChannel): boolean {
  if (!isConfirmed || store.channel(index)?.isAdmitted !== true) return false;
  const isDeep = ({ blockHeight = Infinity } = {}): boolean => height() - blockHeight + 1 >= policy.minDepth;
  const isOpen = ({ kind, spend, state }: (typeof data.outputs)[number]): boolean =>
    kind === 'htlc' && (spend === undefined ? state === 'waiting' || state === 'claimable' : !isDeep(spend));
  return !isDeep(data.fundingSpend) || data.outputs.some(isOpen);
}

/**
 * Returns the inputs of the wallet's transactions that pay too little to confirm, with the fees that a replacement has
 * to outbid. A thief can tie up the whole wallet in such a transaction.
 */
function stuckOf({ wallet, store, feerates }: SignerContext): { readonly inputs: Input[]; readonly feeSat: Sat } {
  const pending = wallet.unconfirmedTransactions();
  const pendingTxids = new Set(pending.map((transaction) => transaction.getId()));
  const [inputs, replaced] = [[] as Input[], new Set<DisplayTxid>()];
  let feeSat = 0n;
  for (const transaction of pending.filter((each) => store.hasSpend(each.getId()))) {
    const spent = transaction.ins.map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));
    const paidSat =
      sumOf(spent.map((input) => wallet.utxoSat(input))) - sumOf(transaction.outs.map(({ value }) => value));
    const isSlow = isWorthReplacing(feerateOf(paidSat, transaction.weight()), feerates.estimatePerKw, undefined);
    if (isSlow && inputs.length < MAX_INPUTS && !spent.some(({ txid }) => pendingTxids.has(txid)))
      inputs.push(...spent);
    else if (!spent.some(({ txid }) => replaced.has(txid))) continue;
    replaced.add(transaction.getId());
    feeSat += paidSat;
  }
  return { inputs, feeSat };
}
