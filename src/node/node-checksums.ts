/**
 * Lists the rows of the core that `ChecksummedDatabase` covers. `test/unit/node/table-list.test.ts` says what protects
 * each of the other tables.
 */
import { RECOMPUTE_SPENT } from '../bitcoin/wallet/schema.ts';
import { joined } from '../common/joined.ts';
import { allRows, type ChecksumRules } from '../common/storage/row-checksums/covered-table.ts';
import type { AnyFeature } from './feature.ts';

/** A validating signer has these tables too. */
export const CHANNEL_AND_WALLET_CHECKSUMS: ChecksumRules = {
  // The column `row` has its own checksum, and changes with every payment.
  channels: { columns: ['channel_index', 'peer', 'ended'] },
  // An HTLC's other columns have their own checksum, or must name a state. The removal may have its only preimage.
  htlcs: { where: '$.removal NOT NULL', columns: ['channel_index', 'direction', 'id_u64', 'removal'] },
  ...allRows('migrations', 'channel_indexes', 'journal_checkpoints', 'htlc_onions', 'htlc_attributions'),
  ...allRows('chain_tip', 'partial_block', 'missed_blocks', 'seen_commitments', 'missed_htlcs', 'reserve_feerate'),
  ...allRows('sweeps', 'sweep_inputs', 'replaced_inputs', 'subsidies'),
  ...allRows('wallet_state', 'wallet_scripts'),
  wallet_transactions: { afterCorrection: RECOMPUTE_SPENT },
  wallet_inputs: { afterCorrection: RECOMPUTE_SPENT },
  wallet_outputs: { afterCorrection: RECOMPUTE_SPENT },
  ...allRows('wallet_parents', 'wallet_recorded', 'wallet_replaceable', 'wallet_reservations'),
  ...allRows('wallet_chosen', 'wallet_frozen', 'wallet_spending_keys', 'wallet_deposit_bumps'),
  ...allRows('wallet_cold_addresses', 'wallet_cold_outputs', 'wallet_cold_purposes'),
};

const CORE_CHECKSUMS: ChecksumRules = {
  ...CHANNEL_AND_WALLET_CHECKSUMS,
  // A finished payment still counts against its token's budget.
  payments: { where: '$.finished_ms IS NULL OR $.token_id NOT NULL', lazy: '$.finished_ms NOT NULL' },
  payment_parts: { where: '$.outcome IS NULL' },
  payment_searches: { columns: ['created_ms', 'payment_hash'] },
  circuits: { where: '$.finished_ms IS NULL' },
  // Anybody can create open invoices, so each is checked when it is read.
  invoices: { where: "$.state IN ('open', 'collecting', 'held', 'settling')", lazy: "$.state = 'open'" },
  payment_keys: { lazy: '1' },
  // These columns count against the budgets for paid HTTP. The others change with each request that uses up credit.
  purchases: {
    lazy: '$.finished_ms NOT NULL',
    columns: ['payment_hash', 'token_id', 'host', 'status', 'amount_msat', 'charged_msat', 'created_ms', 'finished_ms'],
  },
  ...allRows('invoice_parts', 'payment_alternatives', 'offers', 'payouts', 'tips', 'tokens', 'allowances'),
  ...allRows('doubted_channels', 'contributions', 'forwarding_policies', 'older_fees', 'balance_steps'),
  ...allRows('peers', 'peers_named', 'found_copies', 'goods'),
  ...allRows('towers', 'tower_sessions', 'tower_session_channels', 'tower_cursors', 'tower_gaps'),
  ...allRows('signer_requests', 'signer_points', 'signer_taproot'),
  streams: { columns: ['channel_index', 'role', 'channel', 'ended', 'token'] },
};

export const checksumsOf = (features: Readonly<Record<string, AnyFeature>>): ChecksumRules =>
  joined('table', [CORE_CHECKSUMS, ...Object.values(features).map(({ checksums = {} }) => checksums)]);
