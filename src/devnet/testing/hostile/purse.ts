/** Holds the coins of the victim's neighbours, and builds their transactions. The coins need no key, which saves time. */
import { opcodes, type Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { p2wsh } from '../../../../machines/commitment/scripts.ts';
import { totalSat, type Output } from '../../../../machines/interactive/construction.ts';
import {
  claimSighash,
  claimTransaction,
  claimTransactionWeight,
  claimWitness,
  pairedOutputs,
} from '../../../../machines/onchain/claim-transaction.ts';
import { remainderSat, REPLACEABLE, type Claim, type Outpoint } from '../../../../machines/onchain/claim.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import { feeOf } from '../../../bitcoin/sweep/fee-policy.ts';
import type { Blocks, Waiting } from './blocks.ts';
import type { FeeMarket } from './market.ts';
import type { Weight } from './moves.ts';

export const PURSE_SCRIPT = Uint8Array.of(opcodes.OP_2);
export const PURSE_OUTPUT = p2wsh(PURSE_SCRIPT);
const COIN_WEIGHT = 172;
/** The weight of a descendant without its ballast. The ballast is cut so that it just fills the cluster. */
const LINK_WEIGHT = 389;
/** An output that only makes its transaction large has this amount. */
const BALLAST_SAT = 330n;
const LEAST_COIN_SAT = 10_000_000n;
/** A transaction weighs less than this without its ballast, and each output of that adds so much. */
const [BASE_WEIGHT, BALLAST_WEIGHT] = [900, 172];
/** With so many extra outputs, a child of version 3 just keeps to BIP 431, rule 5. */
const MAX_TRUC_BALLAST = 19;
/** Large transactions take long to play, so the attacker's later ones are small. */
const BALLAST_PER_RUN = 6_000;

export interface Coin extends Outpoint {
  readonly amountSat: Sat;
}

/** A coin comes with the transaction that made it, since `tx_add_input` shows that. */
export interface ShownCoin extends Coin {
  readonly madeBy: Transaction;
}

export interface Spending {
  readonly claim?: { readonly claim: Claim; sign(sighash: Uint8Array): Uint8Array };
  readonly coin?: Coin | undefined;
  readonly payments?: readonly Output[];
  readonly feeratePerKw?: number;
  /** The fee is at least this. */
  readonly leastFeeSat?: Sat;
  /** The transaction gets so many outputs that only make it large. */
  readonly ballast?: number;
}

/** Returns a signed transaction. Its last output has what is left. */
export function spend(spending: Spending): Transaction {
  const { claim, coin, payments = [], feeratePerKw = 0, leastFeeSat = 0n, ballast = 0 } = spending;
  const claims = claim === undefined ? [] : [claim.claim];
  const outputs = [
    ...pairedOutputs(claims),
    ...payments,
    ...Array.from({ length: ballast }, () => ({ script: PURSE_OUTPUT, amountSat: BALLAST_SAT })),
  ];
  const weight = claimTransactionWeight(claims, [...outputs.map(({ script }) => script), PURSE_OUTPUT]) + COIN_WEIGHT;
  const feeSat = feeOf(weight, feeratePerKw);
  const inSat = (claim === undefined ? 0n : remainderSat(claim.claim)) + (coin?.amountSat ?? 0n);
  const restSat = inSat - totalSat(payments) - BigInt(ballast) * BALLAST_SAT - maxOf(feeSat, leastFeeSat);
  const rest = restSat > 0n ? [{ script: PURSE_OUTPUT, amountSat: restSat }] : [];
  const transaction = claimTransaction(claims, [...outputs, ...rest]);
  if (coin !== undefined)
    transaction.setWitness(transaction.addInput(coin.txid, coin.outputIndex, REPLACEABLE), [PURSE_SCRIPT]);
  if (claim !== undefined)
    transaction.setWitness(0, claimWitness(claim.claim, claim.sign(claimSighash(transaction, 0, claim.claim))));
  return transaction;
}

/** Returns the last output of a transaction that `spend` made. */
export const restOf = (transaction: Transaction): Coin => ({
  txid: transaction.getHash(),
  outputIndex: transaction.outs.length - 1,
  amountSat: transaction.outs.at(-1)?.value ?? 0n,
});

export class Purse {
  readonly #blocks: Blocks;
  readonly #market: FeeMarket;
  #coins: ShownCoin[] = [];
  #replaceable: Coin | undefined;
  #ballastLeft = BALLAST_PER_RUN;

  constructor(blocks: Blocks, market: FeeMarket) {
    this.#market = market;
    this.#blocks = blocks;
  }

  /** Forgets all coins, and takes those of these transactions. */
  refill(confirmed: readonly { readonly transaction: Transaction }[]): void {
    this.#coins = [];
    for (const { transaction } of confirmed) this.collect(transaction);
  }

  /** Takes the coins that a transaction in a block pays to the purse. */
  collect(transaction: Transaction): void {
    for (const [outputIndex, { script, value }] of transaction.outs.entries()) {
      if (value >= LEAST_COIN_SAT && equals(script, PURSE_OUTPUT))
        this.#coins.push({ txid: transaction.getHash(), outputIndex, amountSat: value, madeBy: transaction });
    }
  }

  /** Returns a confirmed coin that nothing spends. */
  coin(): ShownCoin | undefined {
    this.#coins = this.#coins.filter((coin) => this.#blocks.spender(coin) === undefined);
    return this.#coins.find((coin) => (this.#blocks.waiting(coin) ?? this.#blocks.favouredSpender(coin)) === undefined);
  }

  /** Returns a transaction that pays these outputs first. Its UTXO is not used again. */
  payment(payments: readonly Output[]): Transaction | undefined {
    const coin = this.coin();
    this.#coins = this.#coins.filter((each) => each !== coin);
    return coin && spend({ coin, payments, feeratePerKw: this.#market.lowestPerKw });
  }

  /** Like `payment`, but replaces the last payment of this kind while that is in the mempool. */
  replacingPayment(payments: readonly Output[]): Transaction | undefined {
    const rival = this.#replaceable && this.#blocks.waiting(this.#replaceable);
    const coin = (this.#replaceable = rival === undefined ? this.coin() : this.#replaceable);
    const { feeratePerKw } = this.termsOf({}, undefined, undefined, rival);
    const leastFeeSat = rival
      ? rival.feeSat + feeOf(BASE_WEIGHT + payments.length * BALLAST_WEIGHT, INCREMENTAL_FEERATE_PER_KW)
      : 0n;
    return coin && spend({ coin, payments, feeratePerKw: feeratePerKw ?? 0, leastFeeSat });
  }

  /** Returns the largest output of a transaction that pays to the purse. */
  outputOf(transaction: Transaction): Coin | undefined {
    const own = transaction.outs.flatMap(({ script, value: amountSat }, outputIndex) =>
      equals(script, PURSE_OUTPUT) ? { txid: transaction.getHash(), outputIndex, amountSat } : [],
    );
    return own.toSorted((a, b) => Number(b.amountSat - a.amountSat))[0];
  }

  /** Returns the size and the fee of a transaction that the mempool takes, together with a parent and in place of a rival. */
  termsOf(size: Weight, version?: number, parent?: Transaction, rival?: Waiting): Spending {
    const { ballast: wanted = 0, percent = 0 } = size;
    const ballast = Math.min(wanted, version === 3 ? MAX_TRUC_BALLAST : Math.max(this.#ballastLeft, MAX_TRUC_BALLAST));
    this.#ballastLeft -= ballast;
    const weight = BASE_WEIGHT + ballast * BALLAST_WEIGHT + (parent?.weight() ?? 0);
    const wantedPerKw = Math.max(this.#market.lowestPerKw, this.#market.percentPerKw(percent));
    const feeratePerKw = Math.max(wantedPerKw, rival ? rival.feeratePerKw + INCREMENTAL_FEERATE_PER_KW : 0);
    const replacingSat = rival ? rival.feeSat + feeOf(weight, INCREMENTAL_FEERATE_PER_KW) : 0n;
    return { ballast, feeratePerKw, leastFeeSat: maxOf(parent ? feeOf(weight, wantedPerKw) : 0n, replacingSat) };
  }

  /** Extends the line of descendants of an unconfirmed output to this length. The last one is large. Returns how many are new. */
  descend(coin: Coin, length: number, weight: Weight): number {
    if (length <= 0) return 0;
    const old = this.#blocks.waiting(coin)?.transaction.transaction;
    const fitting = Math.max(0, Math.floor((this.#blocks.roomBelow(coin) - LINK_WEIGHT) / BALLAST_WEIGHT));
    const ballast = length === 1 ? Math.min(weight.ballast ?? 0, fitting) : 0;
    const child = old ?? spend({ coin, ...this.termsOf({ ballast, percent: weight.percent }) });
    if (old === undefined && (child.outs.length === 0 || !this.#blocks.offer(child))) return 0;
    return Number(old === undefined) + this.descend(restOf(child), length - 1, weight);
  }
}
