/** Holds the coins of the victim's neighbours, and builds their transactions. The coins need no key, which saves time. */
import { opcodes, type Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { p2wsh } from '../../../../machines/commitment/scripts.ts';
import {
  claimSighash,
  claimTransaction,
  claimTransactionWeight,
  claimWitness,
  pairedOutputs,
} from '../../../../machines/onchain/claim-transaction.ts';
import { remainderSat, REPLACEABLE, type Claim, type Outpoint } from '../../../../machines/onchain/claim.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { feeOf } from '../../../bitcoin/sweep/fee-policy.ts';
import type { Blocks } from './blocks.ts';

export const PURSE_SCRIPT = Uint8Array.of(opcodes.OP_2);
export const PURSE_OUTPUT = p2wsh(PURSE_SCRIPT);
const COIN_WEIGHT = 172;
/** An output that only makes its transaction large has this amount. */
const BALLAST_SAT = 330n;
const LEAST_COIN_SAT = 10_000_000n;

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
  readonly feeratePerKw?: number;
  /** The fee is at least this. */
  readonly leastFeeSat?: Sat;
  /** The transaction gets so many outputs that only make it large. */
  readonly ballast?: number;
}

/** Returns a signed transaction. Its last output has what is left. */
export function spend({ claim, coin, feeratePerKw = 0, leastFeeSat = 0n, ballast = 0 }: Spending): Transaction {
  const claims = claim === undefined ? [] : [claim.claim];
  const outputs = [
    ...pairedOutputs(claims),
    ...Array.from({ length: ballast }, () => ({ script: PURSE_OUTPUT, amountSat: BALLAST_SAT })),
  ];
  const weight = claimTransactionWeight(claims, [...outputs.map(({ script }) => script), PURSE_OUTPUT]) + COIN_WEIGHT;
  const feeSat = feeOf(weight, feeratePerKw);
  const inSat = (claim === undefined ? 0n : remainderSat(claim.claim)) + (coin?.amountSat ?? 0n);
  const restSat = inSat - BigInt(ballast) * BALLAST_SAT - (feeSat > leastFeeSat ? feeSat : leastFeeSat);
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
  #coins: ShownCoin[] = [];

  constructor(blocks: Blocks) {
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
    return this.#coins.find((coin) => this.#blocks.waiting(coin) === undefined);
  }
}
