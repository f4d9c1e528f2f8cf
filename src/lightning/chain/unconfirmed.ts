import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { SHARED_ANCHOR_SCRIPT } from '../../../machines/commitment/scripts.ts';
import { firstOf } from '../../bitcoin/chain/packages.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';

/** Six hours. A transaction with an estimated feerate is in a block long before that. */
export const PATIENCE_BLOCKS = 36;

/** Waiting cannot help a zero-fee commitment, which no node relays by itself at any feerate. */
const ZERO_FEE_ADVICE =
  'this commitment pays no fee, so it needs a CPFP transaction: if the wallet has no confirmed funds, send some to an address of `runnel newaddress`, and the node makes that transaction by itself; otherwise raise its fee with `runnel bumpfee <txid>`';

const isZeroFee = ({ outs }: Transaction): boolean => outs.some(({ script }) => equals(script, SHARED_ANCHOR_SCRIPT));

/**
 * Raises an alarm for each transaction that no block takes, so that its owner learns of it while there is time to pay
 * more. The wait is counted from the first update that lists the transaction.
 */
export class UnconfirmedWatch {
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  #since = new Map<string, number>();
  #closingSince = new Map<number, number>();

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>) {
    this.#alarms = alarms;
  }

  /**
   * `waiting` are all transactions that no block up to `height` holds. Where some spend others, only the first one gets
   * an alarm. `commitments` has the txid for which each force close waits, by channel. A splice that confirms changes
   * that txid, but the wait goes on.
   */
  update(waiting: readonly Transaction[], height: number, commitments: ReadonlyMap<number, string> = new Map()): void {
    this.#closingSince = new Map(
      [...commitments.keys()].map((index) => [index, this.#closingSince.get(index) ?? height]),
    );
    const closing = new Map([...commitments].map(([index, txid]) => [txid, this.#closingSince.get(index)]));
    const first = firstOf(waiting).map((transaction) => transaction.getId());
    const zeroFee = new Set(waiting.filter(isZeroFee).map((transaction) => transaction.getId()));
    const before = this.#since;
    this.#since = new Map(first.map((txid) => [txid, before.get(txid) ?? closing.get(txid) ?? height]));
    for (const txid of before.keys()) if (!this.#since.has(txid)) this.#alarms.clear('unconfirmed', txid);
    for (const [txid, since] of this.#since) {
      if (height - since < PATIENCE_BLOCKS) continue;
      this.#alarms.raise('unconfirmed', txid, {
        message: `no block has taken transaction ${txid} for ${height - since} blocks`,
        ...(zeroFee.has(txid) && { advice: ZERO_FEE_ADVICE }),
      });
    }
  }
}
