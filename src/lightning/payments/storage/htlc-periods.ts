/** Finds when, and in which channels, HTLCs with a given payment hash were in flight. */
import { MAX_WAIT_MS } from '../../../../machines/forwarding/peer-share.ts';
import type { Database } from '../../../common/storage/database.ts';
import { RECENT_FORWARDS } from './hash-search.ts';
import { paidOver } from './invoice-store.ts';

/**
 * A time range in which a channel handled the HTLCs of one payment, invoice or forward. At some point in this range,
 * the HTLCs were either added to the channel or pending in it.
 */
export interface HtlcPeriod {
  readonly channelIndex: number;
  readonly sinceMs: number;
  readonly untilMs: number;
}

interface PeriodRow {
  readonly channel_index: number;
  readonly since_ms: number;
  readonly until_ms: number;
}

/**
 * Returns when HTLCs with this payment hash passed through our channels, as one time period per channel.
 * `channelIndexes` must list all of our channels, since the `invoice_channels` table can only be searched by channel.
 */
export function htlcPeriods(
  database: Database,
  paymentHash: Uint8Array,
  channelIndexes: readonly number[],
): HtlcPeriod[] {
  const ofPayment = database.all<PeriodRow>(
    `SELECT DISTINCT channel_index, created_ms AS since_ms, MIN(deadline_ms, IFNULL(finished_ms, deadline_ms)) AS until_ms
       FROM payments CROSS JOIN payment_parts USING (created_ms, payment_hash)
       WHERE payment_hash = ? AND htlc_u64 IS NOT NULL`,
    paymentHash,
  );
  const ofInvoice = database.all<PeriodRow>(
    `SELECT known.value AS channel_index, paid_ms AS since_ms, paid_ms AS until_ms
       FROM invoices CROSS JOIN json_each(?) AS known
       WHERE payment_hash = ? AND paid_ms IS NOT NULL AND ${paidOver('known.value')}`,
    JSON.stringify(channelIndexes),
    paymentHash,
  );
  const ofForwards = database
    .all<PeriodRow & { readonly outgoing_channel: number | null }>(
      `SELECT incoming_channel AS channel_index, IIF(outgoing_htlc_u64 IS NULL, NULL, outgoing_channel) AS outgoing_channel,
           created_ms AS since_ms, MIN(created_ms + ${MAX_WAIT_MS}, IFNULL(finished_ms, created_ms + ${MAX_WAIT_MS})) AS until_ms
         FROM ${RECENT_FORWARDS} AND payment_hash = ?`,
      paymentHash,
    )
    .flatMap((row) => (row.outgoing_channel === null ? [row] : [row, { ...row, channel_index: row.outgoing_channel }]));
  // For each channel, merge the time periods of all matching HTLCs into a single period. Otherwise the result could
  // grow without bound, since a peer can send us any number of forwards with the same hash.
  const periods = new Map<number, HtlcPeriod>();
  for (const { channel_index: channelIndex, since_ms, until_ms } of [...ofPayment, ...ofInvoice, ...ofForwards]) {
    const { sinceMs = since_ms, untilMs = until_ms } = periods.get(channelIndex) ?? {};
    periods.set(channelIndex, {
      channelIndex,
      sinceMs: Math.min(sinceMs, since_ms),
      untilMs: Math.max(untilMs, until_ms),
    });
  }
  return [...periods.values()];
}
