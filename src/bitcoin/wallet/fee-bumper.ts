import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { isP2tr } from '../../../protocols/crypto/taproot.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { maxOf, sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { minPerVbyte } from '../../common/feerates.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import { BudgetExceededError } from '../sweep/errors.ts';
import type { FundedInputs, FundsRequest, SplitRequest } from '../sweep/sweep-wallet.ts';
import type { AddressBook } from './address-book.ts';
import type { BumpStore, OwnTransaction } from './bump-store.ts';
import type { CoinControl } from './coin-control.ts';
import {
  CHANGE_DUST_SAT,
  dustLimit,
  feeFor,
  inputWeight,
  largestFirst,
  P2TR_CHANGE,
  P2WPKH_CHANGE,
  spendingWeight,
  type Payment,
} from './coin-selection.ts';
import { WalletError } from './errors.ts';
import { selectFunds } from './funds.ts';
import type { Outpoint, OwnOutput, Replaceable } from './records.ts';
import type { ReserveRule } from './reserve-rule.ts';
import type { WalletStore } from './store.ts';
import { buildTransaction, REPLACEABLE, signInputs, type SpendableUtxo } from './transaction-builder.ts';
import type { FeeBump, PaidTransaction, Urgency, WaitingPackage } from './types.ts';
import { without, type UtxoSet } from './utxo-set.ts';

/** Error messages for a transaction that has no output for CPFP to spend. */
const NO_CHANGE =
  'has no change output for a fee bump: wait until feerates fall, or ask the receiver to spend it with a ' +
  'higher fee';
const NOTHING_OF_CLOSE = 'pays nothing to this wallet that CPFP could spend: only the receiver can fee-bump it';

export interface FeeBumperOptions {
  readonly store: WalletStore;
  readonly bumps: BumpStore;
  readonly utxos: UtxoSet;
  readonly reserve: ReserveRule;
  readonly control: CoinControl;
  readonly addresses: AddressBook;
  readonly signer: OnchainSigner;
  readonly addFunds: (request: FundsRequest) => FundedInputs;
  /** Looks up an unconfirmed mutual close by its txid. */
  readonly waitingClose: (txid: DisplayTxid) => PaidTransaction | undefined;
}

/**
 * A fee bump that we have built. `replaceable` holds the data needed to raise the new transaction's fee later by RBF.
 */
export type MadeBump = FeeBump & { readonly replaceable: Replaceable };

/** The original withdrawal that an RBF attempt will replace. */
interface Old extends OwnTransaction {
  readonly txid: DisplayTxid;
  readonly replaceable: Replaceable;
  readonly utxos: readonly SpendableUtxo[];
}

/**
 * Builds RBF and CPFP transactions. The caller must record them in the wallet. All methods run within the caller's
 * database transaction.
 */
export class FeeBumper {
  readonly #options: FeeBumperOptions;

  constructor(options: FeeBumperOptions) {
    this.#options = options;
  }

  bump(txid: DisplayTxid, feeratePerKw: number, urgency: Urgency | undefined, mayAddUtxos: boolean): MadeBump {
    const { addresses, reserve, control, utxos } = this.#options;
    const bump = this.#bump(txid, feeratePerKw, urgency === undefined);
    const isChosen = control.isChosen(txid) || control.isChosen(bump.bumpedTxid);
    const confirmed = isChosen ? utxos.confirmed() : [];
    const addsToChosen = without(confirmed, this.#walletInputsOf(bump.transaction)).length < confirmed.length;
    if (isChosen) control.setChosen(bump.txid);
    if (urgency === undefined) {
      if (addsToChosen && !mayAddUtxos) {
        const message = `the inputs of ${txid} were chosen, and its change cannot pay this fee without other UTXOs`;
        throw new WalletError('needs_other_utxos', message, { txid });
      }
      const change = bump.transaction.outs.filter(({ script }) => addresses.pathOf(script) !== undefined);
      reserve.checkBump(bump.transaction, sumOf(change.map(({ value }) => value)));
    } else if (bump.feeSat > urgency.budgetSat) throw new BudgetExceededError(bump.feeSat, urgency.budgetSat);
    return addsToChosen ? { addsToChosen, ...bump } : bump;
  }

  /**
   * Describes the package formed by `txid` and its unconfirmed ancestors. Returns undefined unless `txid` is
   * unconfirmed and we know its fee (see `#paid`).
   */
  waitingPackage(txid: DisplayTxid): WaitingPackage | undefined {
    const { store, bumps } = this.#options;
    const isWaiting = (each: DisplayTxid): boolean => {
      const known = store.transaction(each);
      return known !== undefined && known.blockHeight === undefined && !known.conflicted;
    };
    const own = isWaiting(txid) ? this.#paid(txid) : undefined;
    if (own === undefined) return undefined;
    const feerates = [txid, ...store.descendants(txid).filter(isWaiting)].flatMap((each) => {
      const paid = this.#paid(each);
      return paid === undefined ? [] : Math.min(feerateOf([paid]), feerateOf([paid, ...this.#ancestors(each)]));
    });
    const all = [own, ...this.#ancestors(txid)];
    const weight = all.reduce((sum, paid) => sum + paid.weight, 0);
    const ancestors = bumps.unconfirmedAncestors(txid);
    return {
      weight,
      feeSat: sumOf(all.map(({ feeSat }) => feeSat)),
      feeratePerKw: Math.max(...feerates),
      numAncestors: ancestors.length,
      firstAncestors: ancestors.filter((each) => bumps.unconfirmedAncestors(each).length === 0),
    };
  }

  /**
   * Chooses between RBF and CPFP, and builds the fee bump. An automatic bump prefers CPFP, so that a withdrawal keeps
   * its txid. A manual bump (`isByOwner`) prefers RBF.
   */
  #bump(txid: DisplayTxid, feeratePerKw: number, isByOwner: boolean): MadeBump {
    const own = this.#waiting(txid);
    const { bumps, utxos } = this.#options;
    const replaceable = bumps.replaceable(txid);
    const children = bumps.children(txid);
    const isClose = this.#options.waitingClose(txid) !== undefined;
    const [free] = largestFirst((isClose ? utxos.free() : utxos.ownChange()).filter((utxo) => utxo.txid === txid));
    const keepsTxid = !isByOwner && free !== undefined && own.transaction.outs.length > 1;
    if (replaceable !== undefined && children.length === 0 && !keepsTxid) {
      if (this.#options.signer.isRemote)
        throw new WalletError('not_bumpable', `a validating signer does not replace ${txid} by RBF yet`, { txid });
      // Refuse RBF while the change output is reserved. A new channel's funding transaction may be spending that
      // output, and replacing `txid` would invalidate the funding transaction.
      if (utxos.all().some((utxo) => utxo.txid === txid && utxo.reference !== undefined))
        throw new WalletError('not_bumpable', `the change of ${txid} is being spent: try again in a moment`, { txid });
      // A reorg can leave a frozen output unconfirmed. An RBF attempt would spend it on fees, and thaw the rest.
      if (utxos.all().some((utxo) => utxo.txid === txid && utxo.isFrozen))
        throw new WalletError('not_bumpable', `an output of ${txid} is frozen: unfreeze it first`, { txid });
      return this.#replace({ ...own, txid, replaceable, utxos: this.#walletInputsOf(own.transaction) }, feeratePerKw);
    }
    // If a CPFP transaction already exists, bump it. Adding a second CPFP transaction would pay for the parent twice.
    const paying = children.find((child) => this.#onlyPays(child));
    if (paying !== undefined) return this.#bump(paying, feeratePerKw, isByOwner);
    if (free !== undefined) return this.#child(own, { ...free, txid }, feeratePerKw);
    // `txid` has no free output that a new CPFP transaction could spend. If a child transaction already spends the
    // change of `txid`, fee-bump the child instead. Doing so raises the feerate of the whole package.
    const [child] = children;
    if (child !== undefined && this.#paid(child) === undefined) {
      const why = `the change of ${txid} is spent by ${child}, which also has inputs from outside this wallet (a splice, for example)`;
      throw new WalletError('not_bumpable', `${why}: fee-bump that child transaction, which speeds up both`, {
        txid,
        child,
      });
    }
    if (child !== undefined) return this.#bump(child, feeratePerKw, isByOwner);
    throw new WalletError('not_bumpable', `${txid} ${isClose ? NOTHING_OF_CLOSE : NO_CHANGE}`, { txid });
  }

  /**
   * Splits one UTXO into several. The fee includes enough to raise any unconfirmed ancestors to `feeratePerKw` (CPFP).
   */
  split({ utxo, pieces, feeratePerKw, minFeeSat }: SplitRequest): PaidTransaction {
    const { store, addresses, signer } = this.#options;
    const output = store.output(utxo);
    if (output === undefined)
      throw new TypeError(`${utxo.txid}:${utxo.outputIndex} is not one of the wallet's outputs`);
    const { script } = addresses.payout();
    const weight = spendingWeight([output], Array<number>(pieces).fill(script.length));
    const parent = store.transaction(utxo.txid)?.blockHeight === undefined ? this.#paid(utxo.txid) : undefined;
    const missingSat = parent === undefined ? 0n : missingOf([parent, ...this.#ancestors(utxo.txid)], feeratePerKw);
    const minSat = maxOf(feeFor(weight, feeratePerKw) + maxOf(missingSat, 0n), minFeeSat(weight));
    const amountSat = (output.amountSat - minSat) / BigInt(pieces);
    if (amountSat < CHANGE_DUST_SAT) {
      const message = `a UTXO of ${formatSat(output.amountSat)} cannot pay a fee of ${formatSat(minSat)}`;
      throw new WalletError('insufficient_funds', message, { neededSat: minSat, availableSat: output.amountSat });
    }
    const outputs = Array.from({ length: pieces }, () => ({ script, amountSat }));
    const spent = { ...utxo, ...output, script: addresses.scriptAt(output) };
    const transaction = buildTransaction([spent], outputs, store.tip().height ?? 0, signer);
    return { transaction, feeSat: output.amountSat - valueOf(transaction) };
  }

  /**
   * Returns true if `txid` is a pure CPFP transaction that we can replace by RBF. Such a transaction has a single
   * output, which pays the wallet and is still free to spend.
   */
  #onlyPays(txid: DisplayTxid): boolean {
    const { bumps, utxos } = this.#options;
    const isOneOutput = bumps.replaceable(txid) !== undefined && this.#paid(txid)?.transaction.outs.length === 1;
    return isOneOutput && utxos.free().some((utxo) => utxo.txid === txid);
  }

  #waiting(txid: DisplayTxid): OwnTransaction {
    const known = this.#options.store.transaction(txid);
    if (known === undefined && this.#options.waitingClose(txid) !== undefined) {
      throw new WalletError('not_bumpable', `${txid} ${NOTHING_OF_CLOSE}`, { txid });
    }
    if (known === undefined) {
      throw new WalletError('unknown_transaction', `the wallet has no transaction ${txid}`, { txid });
    }
    const { blockHeight, conflicted } = known;
    if (blockHeight !== undefined)
      throw new WalletError('not_bumpable', `${txid} is confirmed already, in block ${blockHeight}`, {
        txid,
        blockHeight,
      });
    if (conflicted) throw new WalletError('not_bumpable', `another transaction replaced ${txid}`, { txid });
    const own = this.#paid(txid);
    if (own !== undefined) return own;
    throw new WalletError(
      'not_bumpable',
      `${txid} has inputs from outside this wallet: only its sender can raise the fee`,
      { txid },
    );
  }

  /**
   * Returns a transaction with its weight and fee, or undefined if we do not know the fee. We know the fee if all
   * inputs are ours, or if the transaction is an unconfirmed mutual close of one of our channels.
   */
  #paid(txid: DisplayTxid): OwnTransaction | undefined {
    const close = this.#options.waitingClose(txid);
    return close === undefined
      ? this.#options.bumps.ownTransaction(txid)
      : { ...close, weight: close.transaction.weight() };
  }

  /** Builds a CPFP transaction that spends the parent's change. */
  #child(parent: OwnTransaction, change: Outpoint & OwnOutput, feerate: number): MadeBump {
    const parents = [parent, ...this.#ancestors(change.txid)];
    // Compute the missing fee twice, once for the whole package and once for the parent alone, and pay the larger
    // amount. The package figure can be too low if an ancestor has a high feerate. Miners can confirm that ancestor by
    // itself, so its surplus fee does not help the parent.
    const missingSat = maxOf(missingOf(parents, feerate), missingOf([parent], feerate));
    if (missingSat <= 0n) throw tooLow(change.txid, feerateOf(parents) + 1);
    const input = { ...change, sequence: REPLACEABLE, weight: inputWeight(change) };
    const { transaction, feeSat } = this.#options.addFunds({
      inputs: [input],
      outputs: [],
      lockTime: this.#options.store.tip().height ?? 0,
      feeratePerKw: feerate,
      extraFeeSat: missingSat,
      keep: [],
    });
    signInputs(transaction, this.#walletInputsOf(transaction), this.#options.signer);
    return {
      kind: 'child',
      bumpedTxid: change.txid,
      transaction,
      txid: transaction.getId(),
      feeSat,
      replaced: undefined,
      replaceable: { feeOutput: 0, sendsAll: false },
    };
  }

  #replace(old: Old, feeratePerKw: number): MadeBump {
    const { store, signer } = this.#options;
    const { utxos, outputs, feeOutput, weight } = this.#replacement(old, feeratePerKw);
    const transaction = buildTransaction(utxos, outputs, store.tip().height ?? 0, signer);
    const feeSat = utxos.reduce((sum, utxo) => sum + utxo.amountSat, 0n) - valueOf(transaction);
    // An RBF attempt must pay the original's fee, plus the relay fee for its own weight (BIP 125, rules 3 and 4).
    const minFeeSat = old.feeSat + feeFor(weight, INCREMENTAL_FEERATE_PER_KW);
    if (feeSat < minFeeSat) throw tooLow(old.txid, this.#minFeerate(old.txid, minFeeSat, weight));
    const place = transaction.outs.findIndex(
      ({ script, value }) => feeOutput && value === feeOutput.amountSat && equals(script, feeOutput.script),
    );
    return {
      kind: 'replacement',
      bumpedTxid: old.txid,
      transaction,
      txid: transaction.getId(),
      feeSat,
      replaced: old,
      replaceable: { feeOutput: place < 0 ? undefined : place, sendsAll: old.replaceable.sendsAll },
    };
  }

  #replacement(old: Old, feeratePerKw: number): Replacement {
    const { transaction, txid, replaceable } = old;
    const ancestors = this.#ancestors(txid);
    const missingSat = ancestors.reduce(
      (max, ancestor) => maxOf(max, missingOf([ancestor], feeratePerKw)),
      missingOf(ancestors, feeratePerKw),
    );
    const extraFeeSat = missingSat > 0n ? missingSat : 0n;
    const payments = transaction.outs.map(({ script, value }) => ({ script, amountSat: value }));
    const paying = replaceable.feeOutput === undefined ? undefined : payments[replaceable.feeOutput];
    const outputs = payments.filter((payment) => payment !== paying);
    if (replaceable.sendsAll && paying !== undefined) {
      const weight = spendingWeight(
        old.utxos,
        payments.map(({ script }) => script.length),
      );
      const amountSat = paying.amountSat + old.feeSat - feeFor(weight, feeratePerKw) - extraFeeSat;
      const limit = dustLimit(paying.script);
      if (amountSat < limit) {
        const neededSat = limit - amountSat;
        const message = `${txid} is ${formatSat(neededSat)} short of paying this fee: choose a lower feerate`;
        throw new WalletError('insufficient_funds', message, { neededSat });
      }
      const feeOutput = { script: paying.script, amountSat };
      return { utxos: old.utxos, outputs: [...outputs, feeOutput], feeOutput, weight };
    }
    const inputs = old.utxos.map((utxo) => ({ amountSat: utxo.amountSat, weight: inputWeight(utxo) }));
    const sizes = paying !== undefined && isP2tr(paying.script) ? P2TR_CHANGE : P2WPKH_CHANGE;
    const funds = selectFunds(
      { inputs, outputs, feeratePerKw, extraFeeSat, sizes },
      [],
      this.#options.utxos.spendable(),
    );
    const added = funds.utxos.map((utxo) => ({ ...utxo, script: this.#options.addresses.scriptAt(utxo) }));
    const utxos = [...old.utxos, ...added];
    if (funds.changeSat === 0n) return { utxos, outputs, feeOutput: undefined, weight: funds.weight };
    const script = paying?.script ?? this.#options.addresses.payout().script;
    const feeOutput = { script, amountSat: funds.changeSat };
    return { utxos, outputs: [...outputs, feeOutput], feeOutput, weight: funds.weight };
  }

  /**
   * Returns the lowest target feerate at which an RBF attempt would pay a fee of `feeSat`. The attempt pays for its own
   * weight, and also for raising its unconfirmed ancestors to the target feerate.
   */
  #minFeerate(txid: DisplayTxid, feeSat: Sat, weight: number): number {
    const ancestors = this.#ancestors(txid);
    const alone = feerateOf([{ weight, feeSat }]) + 1;
    const together = feerateOf([{ weight, feeSat }, ...ancestors]) + 1;
    return missingOf(ancestors, together) > 0n ? together : alone;
  }

  /** Returns the transaction's unconfirmed ancestors. Omits an ancestor if we do not know its fee. */
  #ancestors(txid: DisplayTxid): Paid[] {
    return this.#options.bumps.unconfirmedAncestors(txid).flatMap((ancestor) => this.#paid(ancestor) ?? []);
  }

  /** Returns the UTXOs that a transaction spends. All of them must belong to the wallet. */
  #walletInputsOf(transaction: Transaction): SpendableUtxo[] {
    const { store, addresses } = this.#options;
    return transaction.ins.map(({ hash, index }) => {
      const outpoint = { txid: displayTxid(hash), outputIndex: index };
      const output = store.output(outpoint);
      if (output === undefined) throw new TypeError(`${outpoint.txid}:${index} is not one of the wallet's outputs`);
      return { ...outpoint, ...output, script: addresses.scriptAt(output) };
    });
  }
}

interface Replacement {
  readonly utxos: readonly SpendableUtxo[];
  readonly outputs: readonly Payment[];
  /** If we fee-bump this transaction again, the extra fee is deducted from this output. */
  readonly feeOutput: Payment | undefined;
  readonly weight: number;
}

type Paid = Pick<OwnTransaction, 'weight' | 'feeSat'>;

/**
 * Returns the extra fee needed to bring the combined feerate of `transactions` up to `feeratePerKw`. The result is
 * negative if the transactions already pay more.
 */
function missingOf(transactions: readonly Paid[], feeratePerKw: number): Sat {
  return transactions.reduce((sum, { weight, feeSat }) => sum + feeFor(weight, feeratePerKw) - feeSat, 0n);
}

/** Returns the package feerate of transactions, rounded down. */
function feerateOf(transactions: readonly Paid[]): number {
  const weight = transactions.reduce((sum, paid) => sum + paid.weight, 0);
  return Number((transactions.reduce((sum, { feeSat }) => sum + feeSat, 0n) * 1_000n) / BigInt(weight));
}

function valueOf(transaction: Transaction): Sat {
  return transaction.outs.reduce((sum, { value }) => sum + value, 0n);
}

export function tooLow(txid: DisplayTxid, leastFeeratePerKw: number): WalletError {
  return new WalletError(
    'fee_too_low',
    `${txid} cannot be fee-bumped at this feerate: expected a feerate of at least ${minPerVbyte(leastFeeratePerKw)}`,
    { txid, leastFeeratePerKw },
  );
}
