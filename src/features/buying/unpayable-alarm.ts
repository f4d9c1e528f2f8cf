import type { Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { Obstacle } from '../../lightning/slots.ts';
import type { BuyerParts } from './parts.ts';

const CHECK_MS = 5_000;
/** A cause that should end by itself gets so long. */
const PATIENCE_MS = 60_000;
/** The alarm ends this long after the last request that could not be paid. */
const MEMORY_MS = 3_600_000;

interface Missed {
  readonly amountMsat: Msat | undefined;
  readonly obstacle: Obstacle;
  /** Tells whether a new request of this kind could be paid now. */
  readonly isCured: () => Promise<boolean>;
}

/** Tells the owner that payers were asked for money which the node could not receive. */
export class UnpayableAlarm {
  readonly #parts: Pick<BuyerParts, 'alarms' | 'clock' | 'logger' | 'tasks' | 'remoteSigner'>;
  /** The smallest such request is kept, so that a visitor's huge one does not hide what ordinary buyers meet. */
  #missed: (Missed & { readonly firstMs: number; readonly lastMs: number }) | undefined;
  #isChecking = false;

  constructor(parts: BuyerParts) {
    this.#parts = parts;
  }

  note(missed: Missed): void {
    const nowMs = this.#parts.clock.now();
    const known = this.#missed;
    if (known !== undefined && (known.amountMsat ?? 0n) < (missed.amountMsat ?? 0n)) return;
    this.#missed = { ...missed, firstMs: known?.firstMs ?? nowMs, lastMs: nowMs };
    if (missed.obstacle.kind === 'lasting') this.#raise(missed);
    this.#checkLater();
  }

  #checkLater(): void {
    const { tasks, logger } = this.#parts;
    if (this.#isChecking) return;
    this.#isChecking = true;
    tasks.after(CHECK_MS, async () => {
      await this.#check().catch((error: unknown) => {
        if (!tasks.isStopped) logger.warn({ err: error }, 'could not check the inbound liquidity');
      });
      this.#isChecking = false;
      if (this.#missed !== undefined) this.#checkLater();
    });
  }

  async #check(): Promise<void> {
    const { alarms, clock } = this.#parts;
    const missed = this.#missed;
    if (missed === undefined) return;
    if (clock.now() >= missed.lastMs + MEMORY_MS || (await missed.isCured())) {
      if (this.#missed !== missed) return;
      this.#missed = undefined;
      alarms.clear('inbound_low', 'payers');
    } else if (clock.now() >= missed.firstMs + PATIENCE_MS) this.#raise(missed);
  }

  #raise({ amountMsat, obstacle }: Missed): void {
    const request = amountMsat === undefined ? 'a request' : `a request for ${formatMsat(amountMsat)}`;
    this.#parts.alarms.raise('inbound_low', 'payers', {
      message: `a payer was turned away: ${request} cannot be paid ${obstacle.reason}`,
      // The default advice is to buy a channel, which a node with a validating signer cannot do.
      advice:
        obstacle.advice ?? (this.#parts.remoteSigner && "spend from a channel, or ask a node's operator for a channel"),
      isMild: true,
    });
  }
}
