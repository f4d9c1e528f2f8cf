import { inputSighashes } from '../../../../machines/onchain/input-sighashes.ts';
import { verifyScript } from '../../../adapters/bitcore/verify.ts';
import { scriptErrorMessage } from '../../../bitcoin/script/errors.ts';
import { CONSENSUS_FLAGS, STANDARD_FLAGS } from '../../../bitcoin/script/flags.ts';
import { type KeyPathSighashes, keyPathSighashes } from '../../../bitcoin/script/taproot.ts';
import { RejectedError } from '../rejection.ts';
import type { Coin } from './coins.ts';
import type { ChainTransaction } from './transaction.ts';

const MAX_REMEMBERED = 50_000;

/**
 * Runs the scripts of transactions, and remembers by wtxid which ones passed. So a block need not run the scripts of
 * the mempool's transactions again, and neither need a broadcast after a test. This is safe since a wtxid commits to
 * the scripts, to the witnesses and, through the spent txids, to the amounts and scripts of all the coins, which
 * Taproot signatures cover.
 */
export class ScriptChecker {
  readonly #consensus = new RecentIds();
  readonly #standard = new RecentIds();

  /** Checks that every input of `transaction` may spend its coin in a block. Throws `RejectedError` otherwise. */
  checkConsensus(transaction: ChainTransaction, coins: readonly Coin[]): void {
    if (this.#consensus.has(transaction.wtxid)) return;
    const failure = firstFailure(transaction, coins, CONSENSUS_FLAGS);
    if (failure !== undefined) {
      throw new RejectedError('consensus', `mandatory-script-verify-flag-failed (${failure.message})`, failure.debug);
    }
    this.#consensus.add(transaction.wtxid);
  }

  /** Checks the same under the stricter rules of the mempool. */
  checkStandard(transaction: ChainTransaction, coins: readonly Coin[]): void {
    if (this.#standard.has(transaction.wtxid)) return;
    const failure = firstFailure(transaction, coins, STANDARD_FLAGS);
    if (failure !== undefined) {
      throw new RejectedError('policy', `mempool-script-verify-flag-failed (${failure.message})`, failure.debug);
    }
    // The consensus rules are checked even after a success. STRICTENC turns a malformed key into a wrong signature,
    // which a script may ask for, but consensus does not have that rule.
    this.checkConsensus(transaction, coins);
    this.#standard.add(transaction.wtxid);
  }
}

/** Holds a limited number of ids, and forgets the oldest. */
class RecentIds {
  readonly #ids = new Set<string>();

  has(id: string): boolean {
    return this.#ids.has(id);
  }

  add(id: string): void {
    const [oldest] = this.#ids;
    if (oldest !== undefined && this.#ids.size >= MAX_REMEMBERED) this.#ids.delete(oldest);
    this.#ids.add(id);
  }
}

function firstFailure(
  { transaction, txid, wtxid, spends }: ChainTransaction,
  coins: readonly Coin[],
  flags: number,
): { message: string; debug: string } | undefined {
  const sighashes = inputSighashes(transaction);
  // Most transactions have no Taproot input, and need not be hashed a second time.
  let taproot: KeyPathSighashes | undefined;
  const onDemand: KeyPathSighashes = (...input) => (taproot ??= keyPathSighashes(transaction, coins))(...input);
  for (const [index, { script, amountSat }] of coins.entries()) {
    const debug = `input ${index} of ${txid} (wtxid ${wtxid}), spending ${spends[index]}`;
    const error = verifyScript(script, flags, { transaction, index, amountSat, sighashes, keyPathSighashes: onDemand });
    if (error !== undefined) return { message: scriptErrorMessage(error), debug };
  }
  return undefined;
}
