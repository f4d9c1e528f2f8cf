/** Lists the reader of every table whose rows can be checked without a running node. */
import { decodeGossip } from '../../../protocols/gossip/gossip-message.ts';
import { eventOf, readSnapshot } from '../../api/answers/events/feed-events.ts';
import { feedTypes } from '../../api/contract/feed.ts';
import { purchase } from '../../api/contract/purchases.ts';
import { tokenRows } from '../../api/tokens/token-store.ts';
import { sweepRows } from '../../bitcoin/sweep/sweep-store.ts';
import { outputRows, parentRows, rawRows } from '../../bitcoin/wallet/wallet-rows.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import { oneOf, plainRows, RowReader, type AnyRowReader } from '../../common/storage/row-reader.ts';
import { limitRows, sumRows } from '../../features/accounting/archived-sums.ts';
import { noteRows } from '../../features/accounting/noted-shares.ts';
import { boughtRows } from '../../features/buying/purchases.ts';
import { outsideRows, psbtRows } from '../../features/cold/outside-store.ts';
import { linkPaymentRows, WITHDRAW_LINK_TABLE } from '../../features/lnurl/withdraw/store.ts';
import { zapRows } from '../../features/lnurl/zaps/store.ts';
import { inboxRows } from '../../features/mail/inbox.ts';
import { connectionRows, metadataRows } from '../../features/nwc/store.ts';
import { reservationRows } from '../../features/selling/reservations.ts';
import { saleRows } from '../../features/selling/sale-store.ts';
import { deliveryRows, webhookRows } from '../../features/webhooks/webhook-store.ts';
import { missedBlockRows } from '../../lightning/chain/missed-blocks.ts';
import { seenRows } from '../../lightning/chain/seen-commitments.ts';
import { BLOCK_TABLES, blockRows } from '../../lightning/chain/stored-block.ts';
import { channelRows, journalRows } from '../../lightning/channels/channel-rows.ts';
import { pastHtlcRows } from '../../lightning/channels/past-htlcs.ts';
import { readMovement } from '../../lightning/feed/money-feed.ts';
import { missedRows } from '../../lightning/fees/reserve-store.ts';
import { codeRows } from '../../lightning/offers/code-store.ts';
import { OFFER_TABLE } from '../../lightning/offers/offers.ts';
import { PAYOUT_TABLE } from '../../lightning/offers/payouts.ts';
import { orderIdRows, orderLinkRows } from '../../lightning/payments/receiving/orders.ts';
import { archivedInvoiceRows } from '../../lightning/payments/storage/archived.ts';
import { circuitRows } from '../../lightning/payments/storage/circuit-store.ts';
import { counterRows } from '../../lightning/payments/storage/indexes.ts';
import { invoiceRows } from '../../lightning/payments/storage/invoice-rows.ts';
import { paymentRows } from '../../lightning/payments/storage/payment-rows.ts';
import { tipRows } from '../../lightning/payments/tips/tip-store.ts';
import { FEE_FORMATS } from '../../lightning/policies/forwarding-policies.ts';
import { rateRows } from '../../lightning/rates/rate-store.ts';
import { streamRows } from '../../lightning/streams/stream-store.ts';
import { sessionRows } from '../../lightning/towers/lnd/session-store.ts';
import { heldStateRows, revokedStateRows } from '../../lightning/towers/lnd/state-store.ts';
import { towerRows } from '../../lightning/towers/tower-store.ts';

interface EventRow {
  readonly id: number;
  readonly timeMs: number;
  readonly type: string;
  readonly subject: Uint8Array;
  readonly snapshot: string | null;
}

const eventRows = (table: string): AnyRowReader =>
  new RowReader<EventRow, void>({
    table,
    key: ['id'],
    columns: 'id * 1.0 AS id, time_ms AS timeMs, type, subject, amount_msat, snapshot',
    formats: { type: oneOf(feedTypes) },
    decode({ subject, snapshot, ...head }, database) {
      const { type } = head;
      if (snapshot !== null)
        return void (type.startsWith('onchain.') ? readMovement(snapshot) : eventOf(head, readSnapshot(snapshot)));
      const records = type.startsWith('payment.') ? 'payments' : 'invoices';
      if (database.get(`SELECT 1 FROM ${records} WHERE payment_hash = ?`, subject) === undefined)
        throw new InvalidValue(`its row in ${records} is missing`);
    },
  });

const gossipRows = (table: string, ...key: string[]): AnyRowReader =>
  new RowReader<Record<string, unknown>, unknown>({
    table,
    key,
    decode: (row) => decodeGossip(row.message as Uint8Array),
  });

/** These tables have only plain values. Each is listed with the columns that name a row. */
const PLAIN: Readonly<Record<string, readonly string[]>> = {
  replaced_inputs: ['claim'],
  reserve_feerate: ['id'],
  archived_totals: ['name', 'subject'],
  circuit_totals: ['state', 'hour'],
  invoice_totals: ['state', 'is_hold'],
  payment_totals: ['purpose', 'state'],
  payment_part_hashes: ['htlc_hash'],
  sale_sources: ['shop'],
  backup_copies: ['node_id'],
  found_copies: ['node_id'],
  liquidity: ['short_channel_id_u64', 'direction'],
  liquidity_nodes: ['node_id'],
  balance_steps: ['channel_index'],
  wallet_block_times: ['height'],
  wallet_cold_addresses: ['address_index'],
  wallet_cold_outputs: ['txid', 'output_index'],
  wallet_chosen: ['txid'],
  wallet_frozen: ['txid', 'output_index'],
  wallet_inputs: ['spent_txid', 'spent_index'],
  wallet_scripts: ['chain', 'address_index'],
  wallet_state: ['id'],
};

export const ROW_CHECKS: readonly AnyRowReader[] = [
  channelRows,
  journalRows,
  pastHtlcRows,
  seenRows,
  missedBlockRows,
  sweepRows,
  missedRows,
  streamRows,
  limitRows,
  ...BLOCK_TABLES.map(blockRows),
  towerRows,
  sessionRows,
  revokedStateRows,
  heldStateRows,
  outputRows(),
  rawRows,
  parentRows,
  outsideRows,
  psbtRows,
  paymentRows,
  invoiceRows,
  archivedInvoiceRows,
  counterRows,
  orderLinkRows,
  zapRows,
  orderIdRows,
  circuitRows,
  tipRows,
  codeRows(OFFER_TABLE),
  codeRows(PAYOUT_TABLE),
  codeRows(WITHDRAW_LINK_TABLE),
  linkPaymentRows,
  rateRows,
  eventRows('feed_events'),
  eventRows('feed_expiries'),
  webhookRows,
  deliveryRows,
  sumRows,
  noteRows,
  tokenRows,
  connectionRows,
  metadataRows,
  inboxRows,
  boughtRows,
  saleRows,
  reservationRows,
  plainRows<{ requests: number }>('purchase_totals', [], { requests: (count: number) => count >= 0 }),
  gossipRows('gossip_channels', 'short_channel_id_u64'),
  gossipRows('gossip_updates', 'short_channel_id_u64', 'direction'),
  gossipRows('gossip_nodes', 'node_id'),
  plainRows<{ payment_hash: Uint8Array; status: string }>('purchases', ['payment_hash'], {
    status: oneOf(purchase.shape.status.options),
  }),
  plainRows<{ created_ms: number; good: number }>('sales', ['created_ms', 'good'], {
    created_ms: (ms: number) => ms >= 0 && ms % 1_000 === 0,
  }),
  plainRows<{ id: string; token_id: number }>('allowances', ['id'], { token_id: (id: number) => id >= -1 }),
  plainRows<Record<string, unknown>>('forwarding_policies', ['channel_index'], FEE_FORMATS),
  plainRows<Record<string, unknown>>('older_fees', ['channel_index'], FEE_FORMATS),
  ...Object.entries(PLAIN).map(([table, key]) => plainRows<Record<string, unknown>>(table, key)),
];
