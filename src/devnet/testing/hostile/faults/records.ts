/**
 * Lists the stored values on which no funds depend, and in which a flipped bit may therefore go unnoticed. A flip in any
 * other value must raise an alarm. This list is written apart from the node's own, so that each checks the other.
 */
export interface Records {
  /** An SQL condition for the rows that are only records (default: all). */
  readonly where?: string;
  /** Only these columns are records (default: all). */
  readonly columns?: readonly string[];
}

const whole = (tables: string): Record<string, Records> =>
  Object.fromEntries(
    tables
      .trim()
      .split(/\s+/)
      .map((table) => [table, {}]),
  );

/** The node can learn or compute these again. */
const CACHES = whole(`
  gossip_channels gossip_nodes gossip_updates gossip_image peer_channel_updates peers_said gossip_changed_channels
  gossip_changed_nodes liquidity liquidity_nodes rates wallet_block_times backup_copies sent_backups peer_blobs
  compaction stale_headers fee_samples bitcoin_addresses
`);

/** These tell what has happened. docs/operating/backup.md names the limits that still read some of them. */
const HISTORY = whole(`
  archive_outbox archived_gaps archived_invoices archived_orders archived_payments archived_sums archived_totals
  feed_archived feed_events feed_expiries webhook_deliveries webhooks inbox circuit_totals invoice_totals
  payment_totals purchase_totals index_counters sqlite_sequence sales sale_sources
  purchase_challenges orders requested_invoices invoice_channels labels wallet_labels noted_shares nwc_transactions
  success_actions payment_part_hashes onions_seen attestations peer_aliases zaps
`);

export const RECORDS: Readonly<Record<string, Records>> = {
  ...CACHES,
  ...HISTORY,
  payments: { where: 'finished_ms NOT NULL AND token_id IS NULL' },
  payment_parts: { where: 'outcome NOT NULL' },
  withdraw_payments: { where: "status != 'inFlight'" },
  circuits: { where: 'finished_ms NOT NULL' },
  invoices: { where: "state IN ('paid', 'expired', 'cancelled', 'lost')" },
  purchases: { columns: ['url', 'requests', 'spent_msat', 'left_msat', 'is_closed'] },
  liquidity_sales: { where: 'ended_ms NOT NULL' },
  // A row that has moved leaves a gap, like a pruned one. The hashes of the entries cover the other columns.
  journal: { columns: ['channel_index', 'sequence', 'entries'] },
  channels: { columns: ['first_local_msat', 'sent_msat', 'received_msat'] },
  // The daemon compares these with the file `last-commit` and with its seed, before it builds the node.
  last_commit: { columns: ['database_id', 'node_id', 'number', 'is_running'] },
};
