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
  'raise its fee with `runnel bumpfee <txid>`, or wait: it is offered again with each block; do not pay a second time, since it may still confirm';

/**
 * Tells the owner of a light node about transactions that the Bitcoin network seems not to take. Nothing is given up
 * for that: a peer may hide a transaction, and send it to a miner later.
 */
export class UnrelayedWatch {
  readonly #options: UnrelayedWatchOptions;
  /** How often in a row no other peer had each waiting transaction. */
  readonly #misses = new Map<DisplayTxid, number>();
  readonly #asked = new Set<DisplayTxid>();

  constructor(options: UnrelayedWatchOptions) {
    this.#options = options;
  }

  /**
   * Asks for the fate of a transaction that was just announced, and resolves with whether it is known to be relayed. A
   * first miss is logged, and one after the next offer raises an alarm if `isAlarming`.
   */
  async check(txid: DisplayTxid, isAlarming: boolean): Promise<boolean> {
    const { light, alarms, logger } = this.#options;
    // A single peer has got the transaction from this node, so nobody is left to ask.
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

  /** Forgets the transactions that wait no longer. */
  keepOnly(waiting: ReadonlySet<DisplayTxid>): void {
    for (const txid of this.#misses.keys()) {
      if (waiting.has(txid)) continue;
      this.#misses.delete(txid);
      this.#options.alarms.clear('broadcast_rejected', txid);
    }
  }
}
