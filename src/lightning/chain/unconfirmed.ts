import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { SHARED_ANCHOR_SCRIPT } from '../../../machines/commitment/scripts.ts';
import { firstOf } from '../../bitcoin/chain/packages.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';

/**
 * We raise an alarm once a transaction has been unconfirmed for this many blocks, about six hours. A transaction that
 * pays the estimated feerate confirms much sooner.
 */
export const PATIENCE_BLOCKS = 36;

/**
 * The advice that we give the operator about an unconfirmed zero-fee commitment. The advice does not suggest waiting
 * for lower feerates, because no node ever relays such a commitment without a CPFP transaction.
 */
const ZERO_FEE_ADVICE =
  'this commitment pays no fee, so it needs a CPFP transaction: if the wallet has no confirmed funds, send some to an address from `runnel newaddress`, and the node builds the CPFP transaction automatically; otherwise raise its fee with `runnel bumpfee <txid>`';

const isZeroFee = ({ outs }: Transaction): boolean => outs.some(({ script }) => equals(script, SHARED_ANCHOR_SCRIPT));

/**
 * Raises an alarm for each transaction that stays unconfirmed, so that the operator can fee-bump it in time. A
 * transaction's waiting time starts with the first `update` call that lists the transaction.
 */
export class UnconfirmedWatch {
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  #since = new Map<string, number>();
  #closingSince = new Map<number, number>();

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>) {
    this.#alarms = alarms;
  }

  /**
   * Updates the alarms. `waiting` lists all transactions that are unconfirmed at `height`. If several of them form a
   * chain of spends, only the first transaction in that chain gets an alarm.
   *
   * `commitments` maps the index of each force-closing channel to its commitment's txid. We track a commitment's
   * waiting time by channel rather than by txid. The commitment's txid changes when a splice confirms, and that change
   * must not reset the waiting time.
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
        message: `transaction ${txid} has been unconfirmed for ${height - since} blocks`,
        ...(zeroFee.has(txid) && { advice: ZERO_FEE_ADVICE }),
      });
    }
  }
}
