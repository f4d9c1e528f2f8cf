import type { DisplayTxid } from '../../../protocols/units.ts';
import type { LightBackend } from '../../bitcoin/chain/chain.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';

interface UnrelayedWatchOptions {
  readonly light: LightBackend;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly logger: Logger;
}

const ADVICE =
  'raise its fee with `runnel bumpfee <txid>`, or wait: it is rebroadcast with each block; do not pay a second time, since it may still confirm';

/**
 * In light mode, warns the operator about transactions that do not seem to propagate. We never abandon such a
 * transaction, since a Bitcoin peer could withhold it now and send it to a miner later.
 */
export class UnrelayedWatch {
  readonly #options: UnrelayedWatchOptions;
  /** The number of consecutive failed propagation checks for each unconfirmed transaction. */
  readonly #misses = new Map<DisplayTxid, number>();
  readonly #asked = new Set<DisplayTxid>();

  constructor(options: UnrelayedWatchOptions) {
    this.#options = options;
  }

  /**
   * Checks whether a transaction has propagated, and resolves with true if so. Call this after announcing the
   * transaction to our Bitcoin peers. The first failed check is only logged. Further failed checks raise an alarm if
   * `isAlarming` is set.
   */
  async check(txid: DisplayTxid, isAlarming: boolean): Promise<boolean> {
    const { light, alarms, logger } = this.#options;
    // The check needs at least two Bitcoin peers. One peer received the transaction directly from us, so only a
    // different peer can show that it has propagated.
    if (this.#asked.has(txid) || light.peers().length < 2) return false;
    this.#asked.add(txid);
    this.#misses.set(txid, this.#misses.get(txid) ?? 0);
    const isRelayed = (await light.fateOf(txid)) === 'relayed';
    this.#asked.delete(txid);
    const misses = this.#misses.get(txid);
    if (misses === undefined) return isRelayed;
    this.#misses.set(txid, isRelayed ? 0 : misses + 1);
    const message = `no other Bitcoin peer has transaction ${txid}: it may pay too little, or conflict with another one`;
    if (isRelayed) alarms.clear('broadcast_rejected', txid);
    else if (misses === 0) logger.warn({ txid }, message);
    else if (isAlarming) alarms.raise('broadcast_rejected', txid, { message, advice: ADVICE });
    return isRelayed;
  }

  /** Forgets every transaction that is not in `waiting`, the set of transactions that are still pending. */
  keepOnly(waiting: ReadonlySet<DisplayTxid>): void {
    for (const txid of this.#misses.keys()) {
      if (waiting.has(txid)) continue;
      this.#misses.delete(txid);
      this.#options.alarms.clear('broadcast_rejected', txid);
    }
  }
}
