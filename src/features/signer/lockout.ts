/** Returns all funds to the owner, once the owner has locked the node out (`machines/signer/custody.machine.ts`). */
import type { Transaction } from 'bitcoinjs-lib';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { nextCustody } from '../../../machines/signer/custody.machine.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { maxOf, sumOf, toMsat, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { BroadcastRejectedError } from '../../bitcoin/chain/errors.ts';
import { feeOf, feerateOf, isWorthReplacing } from '../../bitcoin/sweep/fee-policy.ts';
import { dustLimit, INPUT_WEIGHT, inputWeight } from '../../bitcoin/wallet/coin-selection.ts';
import { REPLACEABLE, unsignedTransaction } from '../../bitcoin/wallet/transaction-builder.ts';
import { formatSat } from '../../common/amounts.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { NOTHING, type SignerContext } from './context.ts';
import { closeCostSat } from './max-loss.ts';

/** Keeps a transaction within the standard weight. The next block moves the rest. */
const MAX_INPUTS = 1_000;
/** To outbid descendants that the wallet does not know, a replacement doubles its fee, up to this part of its amount. */
const MAX_FEE_SHARE = 50n;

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

/** Returns false for a channel whose funding output does not exist, and that the wallet is not about to fund. */
export const mayHoldFunds = ({ wallet }: SignerContext, { data, isConfirmed }: LiveChannel): boolean =>
  isConfirmed || data.isRecovered || (data.funding !== undefined && wallet.expects(displayTxid(data.funding.txid)));

/** Moves the wallet to the owner's descriptor, apart from what the closes may still need for their fees. */
export class WalletMover {
  readonly #context: () => SignerContext;
  /** The wallet's transactions that the mempool has rejected since the last step. */
  readonly #rejected = new Set<DisplayTxid>();

  constructor(context: () => SignerContext) {
    this.#context = context;
  }

  /** Call this in a turn after each block, and `broadcast` after that turn. */
  step(): void {
    const context = this.#context();
    const { store, wallet, feerates } = context;
    const keptSat = feeReserveSat(context);
    store.setCustody(nextCustody(store.custody, { type: keptSat > 0n ? 'feesNeeded' : 'noFeesNeeded' }));
    if (store.custody === 'serving') return;
    this.#replaceStuck(keptSat > 0n ? wallet.payoutScript() : undefined);
    const free = wallet
      .listUnspent('available')
      .filter(
        ({ confirmations, amountSat }) => confirmations > 0 && amountSat > feeOf(INPUT_WEIGHT, feerates.estimatePerKw),
      )
      .sort((a, b) => Number(a.amountSat - b.amountSat));
    // The reserve stays confirmed if a UTXO of about its size exists. Otherwise it comes back as change.
    const kept =
      keptSat > 0n ? free.find(({ amountSat }) => amountSat >= keptSat && amountSat <= 4n * keptSat) : undefined;
    const moved = free.filter((utxo) => utxo !== kept).slice(-MAX_INPUTS);
    const changeSat = kept === undefined ? 2n * keptSat : 0n;
    if (sumOf(moved.map(({ amountSat }) => amountSat)) > 2n * changeSat)
      this.#sign(moved, undefined, changeSat, () => 0n);
  }

  async broadcast(send: (transaction: Transaction) => Promise<void>): Promise<void> {
    for (const transaction of this.#pending())
      await send(transaction).catch((error: unknown) => {
        if (error instanceof BroadcastRejectedError) this.#rejected.add(transaction.getId());
      });
  }

  #pending(): Transaction[] {
    const { wallet, store } = this.#context();
    return wallet.unconfirmedTransactions().filter((transaction) => store.hasSpend(transaction.getId()));
  }

  /**
   * Replaces the transactions that will not confirm, since a thief can tie up the whole wallet in them. Each gets its own
   * replacement, so that one which cannot be replaced holds up nothing else.
   */
  #replaceStuck(script: Uint8Array | undefined): void {
    const { wallet, feerates } = this.#context();
    const feeSatOf = (transaction: Transaction): Sat =>
      sumOf(inputsOf(transaction).map((input) => wallet.utxoSat(input))) -
      sumOf(transaction.outs.map(({ value }) => value));
    // Maps each transaction to the family of its oldest unconfirmed ancestor. Parents come first.
    const families = new Map<DisplayTxid, Transaction[]>();
    for (const transaction of this.#pending()) {
      const family =
        inputsOf(transaction).flatMap(({ txid }) => (families.has(txid) ? [families.get(txid)] : []))[0] ?? [];
      family.push(transaction);
      families.set(transaction.getId(), family);
    }
    for (const family of new Set(families.values())) {
      const [first] = family as [Transaction];
      const [paidSat, isRejected] = [sumOf(family.map(feeSatOf)), this.#rejected.has(first.getId())];
      const isSlow = isWorthReplacing(feerateOf(feeSatOf(first), first.weight()), feerates.estimatePerKw, undefined);
      const bidSat = isRejected ? 2n * paidSat : paidSat;
      const isAffordable = bidSat * MAX_FEE_SHARE <= sumOf(first.outs.map(({ value }) => value));
      // BIP 125, rules 3 and 4.
      if (isSlow || (isRejected && isAffordable))
        this.#sign(
          inputsOf(first),
          script,
          0n,
          (weight) => (isAffordable ? bidSat : paidSat) + feeOf(weight, INCREMENTAL_FEERATE_PER_KW),
        );
    }
    this.#rejected.clear();
  }

  /** Pays the inputs to `script`, which is by default the owner's. Does nothing if the fee would take all. */
  #sign(
    inputs: readonly Input[],
    script: Uint8Array | undefined,
    changeSat: Sat,
    minFeeSat: (weight: number) => Sat,
  ): void {
    const { wallet, store, feerates } = this.#context();
    const payout = { script: script ?? wallet.cold.scriptFor('lockout') ?? NOTHING, amountSat: 0n };
    const change = changeSat > 0n ? [{ script: wallet.payoutScript(), amountSat: changeSat }] : [];
    const sequenced = inputs.map(({ txid, outputIndex }) => ({ txid, outputIndex, sequence: REPLACEABLE }));
    const inputsWeight = wallet
      .utxosSpentBy(unsignedTransaction(sequenced, [], 0))
      .reduce((sum, utxo) => sum + inputWeight(utxo ?? {}), 0);
    const weight = unsignedTransaction([], [payout, ...change], 0).weight() + 10 + inputsWeight;
    const feeSat = maxOf(feeOf(weight, feerates.estimatePerKw), minFeeSat(weight));
    const amountSat = sumOf(inputs.map((input) => wallet.utxoSat(input))) - changeSat - feeSat;
    if (amountSat < dustLimit(payout.script)) return;
    const transaction = unsignedTransaction(sequenced, [{ ...payout, amountSat }, ...change], 0);
    wallet.signInputs(transaction);
    store.putSpend(transaction.getId(), () => wallet.recordTransaction(transaction));
    const payee = script === undefined ? "the owner's descriptor" : 'the wallet';
    const text = `signed ${transaction.getId()} for the lockout, with a fee of ${formatSat(feeSat)}: it pays ${payee}`;
    store.log.add('withdrawal', text, { amountMsat: toMsat(amountSat) });
  }
}

const inputsOf = ({ ins }: Transaction): Input[] =>
  ins.map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));

/** Returns what the wallet may yet pay for the CPFP of commitments, and for the HTLC transactions that follow ours. */
function feeReserveSat(context: SignerContext): Sat {
  const { store, channels, feerates, policy, reserve, height } = context;
  const { shares, neededSat } = reserve.enforcement();
  const isDeep = ({ blockHeight = Infinity } = {}): boolean => height() - blockHeight + 1 >= policy.minDepth;
  const isOpen = ({ kind, htlc, paymentPreimage, spend, state }: OutputRow): boolean =>
    kind === 'htlc' &&
    (htlc?.direction === 'offered' || paymentPreimage !== undefined) &&
    (spend === undefined ? state === 'waiting' || state === 'claimable' : !isDeep(spend));
  const needsFees = (channel: LiveChannel): boolean => {
    const { data, htlcs, index } = channel;
    if (store.channel(index)?.isAdmitted !== true || !mayHoldFunds(context, channel)) return false;
    if (isDeep(data.fundingSpend)) return data.outputs.some(isOpen);
    const isEarned = [...htlcs.rows()].some(({ removal }) => removal?.kind === 'fulfilled');
    return isEarned || shares.has(index) || data.toLocalMsat >= toMsat(data.local.dustLimitSatoshis);
  };
  const closing = [...channels.all()].filter(needsFees);
  if (closing.length === 0) return 0n;
  const costs = closing.map((channel) => closeCostSat(feerates.sizeOf(channel), reserve.feeratePerKw));
  return sumOf(costs) + neededSat;
}
