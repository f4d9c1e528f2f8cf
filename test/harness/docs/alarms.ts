/** Writes docs/reference/alarms.md. The advice is the node's own, so the page says what `runnel overview` says. */
import type { AlarmCode as CoreCode } from '../../../src/common/alarms/alarms.ts';
import { alarmAdvice, type AlarmCode } from '../../../src/features/all/contract.ts';

const topics = [
  'Fees and transactions',
  'Channels',
  'Backups',
  'Stream channels',
  'Watchtowers',
  'The validating signer',
  'The chain backend',
  'Tor',
  'Exchange rates',
  'Apps',
] as const;

interface Entry {
  readonly topic: (typeof topics)[number];
  /** Says in whole sentences what has happened. */
  readonly meaning: string;
  /** A Markdown link to the page that has the background. */
  readonly see?: string;
}

const feeReserve = '[the fee reserve](../operating/security.md#the-fee-reserve)';
const budgets = '[deadlines and budgets](losses.md#deadlines-and-budgets)';
const closingFees = '[the fees of a close](../operating/closing.md#fees)';
const streams = '[stream channels](../building/streams.md)';
const towers = '[watchtowers](../operating/towers.md#alarms)';
const hooks = '[hooks](../building/hooks.md#if-the-program-fails)';
const bitcoind = '[bitcoind](../operating/running-a-node.md#bitcoind)';

/** The type makes the compiler ask for an entry for each new code of the core. A feature's alarm without one is listed with its advice. */
const entries: Readonly<Record<CoreCode, Entry> & Partial<Record<AlarmCode, Entry>>> = {
  fee_reserve_low: {
    topic: 'Fees and transactions',
    meaning:
      'The wallet has less in confirmed UTXOs than it needs for the fees of force closes, or the node has rejected an HTLC for that reason in the last 24 hours. The node accepts at most `channel.max_unbacked_sat` in HTLCs that it could not enforce.',
    see: feeReserve,
  },
  unbacked_stopped: {
    topic: 'Fees and transactions',
    meaning:
      'HTLCs of 10,000 sat or more in total were not claimed by their deadlines, so a peer can take them or has done so. The node now accepts only HTLCs that its wallet can enforce, also after a restart.',
    see: feeReserve,
  },
  signer_unreachable: {
    topic: 'The validating signer',
    meaning:
      'The node has not reached its signer for 10 seconds. It holds the messages that need a signature, and fails new payments.',
    see: '[when the signer is unreachable](../operating/signer.md#when-one-side-is-down)',
  },
  signer_refused: {
    topic: 'The validating signer',
    meaning: 'A rule of the signer has stopped a payment or a step of a channel. The message names the rule.',
    see: '[the rules](../operating/signer.md#the-rules)',
  },
  signer_alarm: {
    topic: 'The validating signer',
    meaning: 'The signer has raised an alarm on its own machine, and the node repeats it.',
    see: '[the validating signer](../operating/signer.md)',
  },
  hook_missing: {
    topic: 'Apps',
    meaning:
      'The node has refused a forward or a channel, since `hooks.required` asks for a hook and none is attached.',
    see: hooks,
  },
  hook_silent: { topic: 'Apps', meaning: 'A hook has left a forward unanswered for ten minutes.', see: hooks },
  cold_waiting: {
    topic: 'Fees and transactions',
    meaning: 'The node has held more than `cold.keep_hot_sat` for three days.',
    see: '[the rule for cold storage](../operating/cold-funds.md#move-earnings-by-a-rule)',
  },
  no_fee_coins: {
    topic: 'Fees and transactions',
    meaning:
      "The wallet's UTXOs cannot pay the fee of a transaction that a closed channel needs, such as the CPFP transaction of a commitment or the claim of an HTLC. Money may be lost if a deadline passes meanwhile.",
    see: feeReserve,
  },
  fee_budget_exceeded: {
    topic: 'Fees and transactions',
    meaning: 'Confirming a transaction before its deadline would cost more than the transaction is worth.',
    see: budgets,
  },
  broadcast_rejected: {
    topic: 'Fees and transactions',
    meaning:
      'The chain backend has rejected a transaction of this node for several blocks, or as invalid. The node tries to pay the fee from other UTXOs.',
    see: bitcoind,
  },
  unconfirmed: {
    topic: 'Fees and transactions',
    meaning: 'A transaction has waited 36 blocks for its first confirmation.',
    see: `${closingFees} and [a stuck splice](../operating/splicing.md#if-a-splice-is-stuck)`,
  },
  deadline_missed: {
    topic: 'Fees and transactions',
    meaning:
      'This node has not yet claimed an output of a closed channel, and the peer can now spend it too. Or a commitment is still unconfirmed at its own, earlier deadline.',
    see: budgets,
  },
  money_lost: {
    topic: 'Fees and transactions',
    meaning:
      'Funds were lost or are at risk: a payment was paid twice, or the incoming HTLC of a settled forward was not claimed.',
    see: '[fees and the mempool](losses.md#fees-and-the-mempool)',
  },
  feerate_refused: {
    topic: 'Channels',
    meaning: 'A peer rejects our update of the commitment feerate.',
    see: '[the feerates that other nodes accept](compatibility.md#fees-of-commitments)',
  },
  closing_fee_refused: {
    topic: 'Channels',
    meaning: 'A peer rejects the fee of a cooperative close.',
    see: closingFees,
  },
  close_stuck: {
    topic: 'Channels',
    meaning:
      'A peer has signed only closing transactions that cannot confirm, because they are time-locked or pay too little to be relayed.',
    see: '[who pays for a close](channel-endings.md#who-pays-for-it)',
  },
  channel_stalled: {
    topic: 'Channels',
    meaning:
      "On three connections in a row, the peer has violated the protocol or failed to respond in one channel. That channel stays offline, and the peer's other channels keep working. The node still force closes the channel if an HTLC reaches its deadline. The alarm ends when the channel has worked for five minutes.",
    see: '[when a peer breaks a rule](../internals/inside-a-node.md#when-a-peer-breaks-a-rule)',
  },
  splice_stalled: {
    topic: 'Channels',
    meaning:
      'A peer has not finished signing a splice for 5 minutes, or has locked a splice that a reorg has removed. The channel carries no payments meanwhile.',
    see: '[a stuck splice](../operating/splicing.md#if-a-splice-is-stuck)',
  },
  peer_cheated: {
    topic: 'Channels',
    meaning: 'A peer has broadcast a commitment that it had revoked. The node claims its outputs as the penalty.',
    see: '[a revoked commitment](../operating/closing.md#a-revoked-commitment)',
  },
  funding_missing: {
    topic: 'Channels',
    meaning:
      'The funding transaction of a zero-conf channel is neither confirmed nor in the mempool. The channel accepts no new HTLCs.',
    see: '[zero-conf channels](../operating/channels.md#zero-conf-channels)',
  },
  funding_lost: {
    topic: 'Channels',
    meaning:
      "A channel's funding output was spent by an unrecognised transaction, or by one of our own revoked commitments. The alarm is also raised if the funding transaction can no longer confirm.",
    see: '[a funding transaction that never confirms](../operating/channels.md#if-the-funding-transaction-never-confirms)',
  },
  channel_frozen: {
    topic: 'Channels',
    meaning:
      'An internal error has stopped a channel until the next start. The channel carries no payments, but still claims its HTLCs on chain and punishes a breach.',
  },
  sale_refused: {
    topic: 'Channels',
    meaning:
      'This LSP is rejecting buyers, because its wallet lacks funds or too many of the channels that it sold are unpaid.',
    see: '[selling liquidity](../operating/selling-liquidity.md)',
  },
  provider_cheated: {
    topic: 'Channels',
    meaning: 'An LSP has not delivered a channel that this node bought, or has closed it within the lease.',
    see: '[dishonest LSPs](../operating/buying-liquidity.md#what-a-dishonest-lsp-can-cost)',
  },
  inbound_low: {
    topic: 'Channels',
    meaning:
      'The node has issued a payment request that exceeds its inbound liquidity. The alarm is also raised if inbound liquidity is below `liquidity.keep_inbound_sat` and the node could not buy a channel.',
    see: '[whether a request can be paid](../payments/invoices.md#can-it-be-paid) and [keeping inbound liquidity](../operating/buying-liquidity.md#keep-inbound-liquidity-above-a-level)',
  },
  channel_jammed: {
    topic: 'Channels',
    meaning: "Unresolved forwards from one peer have used up that peer's share of an outgoing channel.",
    see: '[held HTLCs and jamming](../operating/jamming.md)',
  },
  log_unusable: {
    topic: 'Backups',
    meaning:
      'PostgreSQL is unreachable or configured unsafely, or the replication log is incomplete, damaged or from a newer version. Unless this daemon is still the leader, it does not run the node, so on-chain deadlines can be missed.',
    see: '[after a failure](../operating/failover.md#after-a-failure)',
  },
  state_unconfirmed: {
    topic: 'Backups',
    meaning:
      'The database, or the log in PostgreSQL, may lack the latest state of a channel. So the node does not force close it.',
    see: '[unverified state](../operating/backup.md#channels-with-unverified-state)',
  },
  payment_damaged: {
    topic: 'Backups',
    meaning:
      'The record of a payment in flight cannot be read. Its channel still resolves the HTLC, but the payment is missing from lists and from the ledger.',
    see: '[after an accident](../operating/backup.md#after-an-accident)',
  },
  storage_damaged: {
    topic: 'Backups',
    meaning: 'The background integrity check has found damage in a database. The next start checks the whole file.',
    see: '[after an accident](../operating/backup.md#after-an-accident)',
  },
  rows_damaged: {
    topic: 'Backups',
    meaning:
      'Stored rows are damaged. The alarm says of each whether the node has corrected it by its checksum, has skipped it, or has only found the damage and uses the row as it is. The alarm is mild if only records or caches were skipped.',
    see: '[damaged rows](../operating/backup.md#damaged-rows)',
  },
  penalty_incomplete: {
    topic: 'Backups',
    meaning:
      'The peer has published a revoked commitment with an output that the node has no record of, and cannot claim.',
    see: '[damaged rows](../operating/backup.md#damaged-rows)',
  },
  storage_repaired: {
    topic: 'Backups',
    meaning:
      "An index, a cache, a journal or a channel's row was damaged, and the node repaired it at startup. With failover, the daemon restored its tables from the replication log. No channel was lost, but the disk may be failing.",
    see: '[after an accident](../operating/backup.md#after-an-accident)',
  },
  state_lost: {
    topic: 'Backups',
    meaning:
      'This node has lost the latest state of a channel, so only the peer can close it safely. The alarm is expected after a restore from a static channel backup. At any other time, a peer or your own watchtower has shown that the database is stale.',
    see: '[an old database](../operating/backup.md#an-old-database)',
  },
  disk_low: {
    topic: 'Backups',
    meaning:
      'The disk of the data folder has less than 1 GB free, or less than twice the size of its largest database. The alarm is mild until less than 100 MB is free.',
    see: '[disk space](../operating/monitoring.md#disk-space)',
  },
  backup_outdated: {
    topic: 'Backups',
    meaning: 'The node could not write the static channel backup, so the file lacks the latest changes of channels.',
    see: '[backups](../operating/backup.md#before-a-loss)',
  },
  restore_failed: {
    topic: 'Backups',
    meaning: 'A peer has returned a backup with channels that this node has lost, and the node could not restore them.',
    see: '[a restore with the seed alone](../operating/backup.md#with-the-seed-alone)',
  },
  stream_late: {
    topic: 'Stream channels',
    meaning: 'A stream channel that pays this node expires soon, and its closing transaction is still unconfirmed.',
    see: streams,
  },
  stream_lost: {
    topic: 'Stream channels',
    meaning:
      'A stream channel has expired, and its payer has claimed a refund that includes the earnings of this node.',
    see: streams,
  },
  tower_away: {
    topic: 'Watchtowers',
    meaning: 'The node has not reached one of its watchtowers for 5 minutes.',
    see: towers,
  },
  rate_refused: {
    topic: 'Exchange rates',
    meaning: 'Sales in a currency are refused, because its exchange rate is missing, too old or implausible.',
    see: '[prices in other currencies](../payments/currencies.md#when-a-sale-is-refused)',
  },
  tor_away: {
    topic: 'Tor',
    meaning:
      'Tor is unreachable, rejects the login or an onion service, or has had no circuit for 2 minutes. Connections through Tor fail. In strict mode, that means all connections.',
    see: '[Tor](../operating/tor.md#when-tor-is-down)',
  },
  tower_behind: {
    topic: 'Watchtowers',
    meaning: 'A watchtower is reachable, but has been missing channel states or more than two blocks for 5 minutes.',
    see: towers,
  },
  tower_refused: { topic: 'Watchtowers', meaning: 'A watchtower rejects this node as a client.', see: towers },
  tower_check_failed: {
    topic: 'Watchtowers',
    meaning: 'A watchtower has failed to show that it would punish a cheater.',
    see: towers,
  },
  breach_found: {
    topic: 'Watchtowers',
    meaning: 'This watchtower has seen a revoked commitment in a channel of one of its clients.',
    see: '[when a peer cheats](../operating/towers.md#when-a-peer-cheats)',
  },
  webhook_failing: {
    topic: 'Apps',
    meaning: 'The receiver of a webhook has not acknowledged an event for ten minutes.',
    see: '[webhooks](../building/webhooks.md#retries-and-limits)',
  },
  chain_away: {
    topic: 'The chain backend',
    meaning:
      'The chain backend is unreachable, or cannot be used yet. The node sees neither new blocks nor the deadlines of HTLCs.',
    see: bitcoind,
  },
  cannot_broadcast: {
    topic: 'The chain backend',
    meaning:
      'No transaction can reach the miners, so the node could neither punish a cheater nor claim an HTLC in time. Either bitcoind has no connection or forbids the calls that broadcast, or no Bitcoin peer of a light node relays transactions.',
    see: bitcoind,
  },
  chain_old: {
    topic: 'The chain backend',
    meaning:
      'The chain backend responds, but its latest block is over two hours old (one hour if the backend has no peers), or it lacks three blocks whose headers it has. The node accepts and forwards no HTLCs.',
    see: bitcoind,
  },
};

/** Returns the whole page. */
export function alarmsDocument(): string {
  const codes = Object.keys({ ...entries, ...alarmAdvice }) as AlarmCode[];
  const groups = [...topics, 'Others']
    .map((topic) => [topic, codes.filter((code) => (entries[code]?.topic ?? 'Others') === topic)] as const)
    .filter(([, own]) => own.length > 0);
  return [
    '# Alarms',
    '',
    'An alarm is a problem that the node cannot solve by itself. `runnel overview` lists the active alarms. Each has a message',
    'that names the channel or transaction, and advice. Where that advice differs from this page, follow it, since it is specific to the cause.',
    '[Monitoring](../operating/monitoring.md) says how to be notified of alarms.',
    '',
    'This page is generated by `test/harness/docs/alarms.ts`. Do not edit it: `RUNNEL_WRITE_DOCS=1 npx vitest run test/docs`',
    'writes it again.',
    '',
    '| topic | alarms |',
    '|---|---|',
    ...groups.map(([topic, own]) => `| ${topic} | ${own.map((code) => `[\`${code}\`](#${code})`).join(', ')} |`),
    '',
    ...groups.flatMap(([topic, own]) => [`## ${topic}`, '', ...own.flatMap(section)]),
  ].join('\n');
}

function section(code: AlarmCode): string[] {
  const { meaning, see } = entries[code] ?? {};
  const advice = alarmAdvice[code];
  return [
    `### \`${code}\``,
    '',
    ...(meaning === undefined ? [] : [see === undefined ? meaning : `${meaning} See ${see}.`, '']),
    `**What to do:** ${advice.charAt(0).toUpperCase()}${advice.slice(1)}.`,
    '',
  ];
}
