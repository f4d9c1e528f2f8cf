import { toSatFloor, type Sat } from '../../../protocols/units.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { RoundAlarms } from '../../common/alarms/round-alarms.ts';
import { formatSat } from '../../common/amounts.ts';
import { paidMsat } from './money.ts';
import type { Streams } from './streams.ts';

/**
 * We raise an alarm for a stream channel only if we have earned at least this amount in it. Smaller earnings are hardly
 * worth the on-chain fee.
 */
const MIN_ALARM_SAT: Sat = 1_000n;

/** Raises alarms when earnings in stream channels are at risk or lost. */
export class StreamAlarms {
  readonly #alarms: RoundAlarms;
  readonly #streams: Pick<Streams, 'all' | 'steps'>;

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>, streams: Pick<Streams, 'all' | 'steps'>) {
    this.#alarms = new RoundAlarms(alarms);
    this.#streams = streams;
  }

  /** Must be called when all blocks up to `height` are processed. */
  update(height: number): void {
    // We start closing no later than `closingBlocks` blocks before the expiry. Raise the alarm if the close is still
    // unconfirmed when only a quarter of those blocks remain.
    const lateBlocks = this.#streams.steps.margins.closingBlocks / 4;
    for (const stream of this.#streams.all()) {
      if (stream.role !== 'payee' || paidMsat(stream) < MIN_ALARM_SAT * 1_000n) continue;
      const { channelIndex, state, data, terms, shop } = stream;
      const what = `${formatSat(toSatFloor(paidMsat(stream)))} of ${shop} in stream channel ${outpointKey(terms.outpoint)}`;
      const leftBlocks = terms.expiryHeight - height;
      if (state === 'lost')
        this.#alarms.raise(
          'stream_lost',
          channelIndex,
          `lost ${what}: the payer reclaimed the whole channel after the expiry`,
        );
      else if (data.spentHeight === undefined && leftBlocks <= lateBlocks)
        this.#alarms.raise(
          'stream_late',
          channelIndex,
          leftBlocks > 0
            ? `the closing transaction for ${what} is unconfirmed: in ${leftBlocks} blocks the payer can reclaim the whole channel`
            : `the closing transaction for ${what} is unconfirmed: the payer can now reclaim the whole channel`,
        );
    }
    this.#alarms.settle();
  }
}
