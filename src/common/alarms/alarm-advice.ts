/** Advice for the owner of the node about each alarm of the core, in one line. */
export const alarmAdvice = {
  /** The wallet has less than the fee reserve that it needs for force closes. */
  fee_reserve_low:
    'deposit funds to an address from `runnel newaddress`, preferably as several UTXOs, or unfreeze any frozen UTXOs',
  /** HTLCs were not claimed by their deadlines. The node now rejects every HTLC that its wallet could not enforce. */
  unbacked_stopped:
    'deposit funds to an address from `runnel newaddress`: any deposit lets the node accept the payments that it backs, and one as large as the loss ends this alarm; or run `runnel confirmloss` to risk channel.max_unbacked_sat again',
  /** The wallet has too few confirmed UTXOs to pay the fee of a sweep or a fee bump. */
  no_fee_coins:
    'deposit funds to an address from `runnel newaddress`: once they confirm, the node builds the transaction automatically; or unfreeze any frozen UTXOs, which the node uses from the next block on',
  /** Confirming a transaction before its deadline would cost more than the transaction is worth. */
  fee_budget_exceeded:
    'no action is needed: the node waits for lower feerates; `runnel pending` shows the amounts and the deadlines',
  /** The chain backend has rejected a transaction as invalid or for several blocks, or a light node's peers have not relayed it. */
  broadcast_rejected:
    'if the message names a UTXO, run `runnel doctor --data`; otherwise find the reason for the rejection in the log, and check the version and mempool settings of bitcoind against docs/operating/running-a-node.md; if they are correct, report a bug; on a light node, connect to more Bitcoin peers (chain.peers) or raise the fee with `runnel bumpfee <txid>`',
  /** A transaction has been unconfirmed for hours. */
  unconfirmed:
    'raise its fee with `runnel bumpfee <txid>`, or wait until feerates fall: the transaction is rebroadcast with each block',
  /** A peer rejects our update of a channel's commitment feerate. */
  feerate_refused:
    'you can wait: the node proposes the feerate again in a few hours; if the peer still rejects it, close the channel while feerates are low',
  /** A peer rejects the fee of a mutual close. */
  closing_fee_refused:
    'propose another feerate with `runnel close <channel> --feerate <feerate>`, or force close with `--force`',
  /** The peer has signed only closing transactions that cannot confirm. */
  close_stuck:
    'propose your own closing transaction with `runnel close <channel> --feerate <feerate>`, or force close with `--force`',
  /** A channel stays offline, because its peer causes an error on every connection. */
  channel_stalled:
    'ask the operator of the peer to fix the error, or force close the channel with `runnel close <channel> --force`; the node retries at least once an hour',
  /** A channel cannot carry payments, because its splice is still unsigned or was reorged out. */
  splice_stalled:
    'keep the node running, and ask the operator of the peer to reconnect: signing then resumes automatically; the UTXOs of a splice-in are released after 30 minutes, but the splice can complete only while they are unspent; after a reorg, wait for the splice to confirm again; if the channel stays unusable, force close it with `runnel close <channel> --force`',
  /** Our sweep of an output has missed its deadline, so the peer can now spend that output too. Or a commitment has missed its own, earlier deadline. */
  deadline_missed:
    'keep the node running and connected to its chain backend: the node keeps rebroadcasting; `runnel pending` shows whether the peer has spent the output',
  /** A peer has broadcast a revoked commitment. */
  peer_cheated:
    'keep the node running until `runnel pending` shows that all outputs are swept, and open no other channel with this peer',
  /** The node cannot reach its validating signer. */
  signer_unreachable:
    'start the signer with `runnel signer run` on its machine, and check signer.address; while the signer is down, nobody enforces the channels on chain',
  /** The validating signer has refused a request, or would refuse a payment. */
  signer_refused:
    "on the signer's machine, read `runnel signer log`; if you meant the node to do this, allow one payment or withdrawal with `runnel signer approve <invoice or address>`, or change the policy in signer.toml and restart the signer; otherwise the node may be compromised: `runnel signer lockout` locks it out, closes the channels, and moves all funds to your descriptor",
  /** The validating signer has raised an alarm of its own. */
  signer_alarm:
    "on the signer's machine, `runnel signer status` shows its alarms, and `runnel signer log` what it has signed and refused; keep the signer running, since only it enforces the channels on chain",
  /** PostgreSQL is unreachable or unsafe, or its log lacks records, so this daemon cannot run the node. */
  log_unusable:
    'fix the problem that the message names, or wait for PostgreSQL: the node then resumes automatically; on-chain deadlines keep running meanwhile; docs/operating/failover.md says what to do after each kind of failure',
  /** Data loss: this node lacks the latest state of a channel, so the peer must force close it. */
  state_lost:
    'keep the node running and connected to the peer, which must force close the channel; never start the node on an old copy of its data folder',
  /** A channel is unverified: its stored state may be stale, so the node does not force close it. */
  state_unconfirmed:
    'the alarm clears when the peer reconnects; if the peer stays offline, run `runnel confirmstate` before the HTLCs need a force close, but only if you are sure that the data was not restored from a backup or snapshot and that no database commit was lost',
  /** The record of a payment in flight cannot be read. */
  payment_damaged:
    'ask the payee whether the payment arrived before you pay another invoice for it, and then run `runnel doctor --accept-damage`; check the disk, and if it is faulty, stop the node and move its whole data folder to another disk',
  /** Stored rows are damaged. The node has skipped each of them, or has corrected it by its checksum. */
  rows_damaged:
    'run `runnel doctor --data`, which finds all damaged rows and says what to do about each; check the disk, and if it is faulty, stop the node and move its whole data folder to another disk',
  /** The peer has published a revoked commitment with an output that the node has no record of, and cannot claim. */
  penalty_incomplete:
    'keep the node running: the ledger counts this output as lost, but the node can still claim it if the peer spends it within 4,032 blocks; run `runnel doctor --data` and check the disk; cooperatively close any other channel whose past HTLCs are damaged',
  /** The disk of the data folder has less than 1 GB free, or less than twice the size of its largest database. The alarm is mild until less than 100 MB is free. */
  disk_low:
    'free some space on that disk, but delete no file of the data folder: a daemon that cannot write misses its on-chain deadlines',
  /** The background integrity check has found damage in a database. */
  storage_damaged:
    'check the disk; a restart repairs indexes, the journal table and the gossip tables; if any other table is damaged, the node will not start again, so close its channels first; with failover, see "Damaged tables" in docs/operating/failover.md',
  /** The database was damaged, and was repaired at startup. */
  storage_repaired:
    'check the disk, and if it is faulty, stop the node and move its whole data folder to another disk; you may delete runnel.db.damaged and runnel.db.damaged-wal if they exist, but never restore them',
  /** An unrecognised transaction has spent a funding output, or a funding transaction was reorged out. */
  funding_lost:
    'see `runnel channel` for the transaction that spent the funding output, and open no other channel with this peer',
  /** The funding transaction of a zero-conf channel is neither confirmed nor in the mempool. */
  funding_missing:
    'if the peer opened the channel, ask it to rebroadcast the funding transaction, and remove the peer from channel.zero_conf_peers if it does not; if you opened the channel, the node rebroadcasts the transaction with each block',
  /** The channel backup could not be written, and lacks the latest channels. */
  backup_outdated:
    "free some space on the data folder's disk and check its permissions: the node then writes the backup automatically",
  /** A peer storage backup lists channels that this node has lost, and restoring them failed. */
  restore_failed:
    'use a bitcoind that has all blocks since the channels opened, and restart the node: it has kept the peer storage backup, and retries the restore',
  /** Funds were lost or are at risk: a payment was paid twice, or a forward's incoming HTLC was not claimed. */
  money_lost:
    'an on-chain claim was too late: check in the log whether the wallet lacked UTXOs for the fee (no_fee_coins: deposit funds), the claim was uneconomical (fee_budget_exceeded), or the node was down; docs/reference/losses.md lists the known causes of loss; report any other cause as a bug',
  /** An incoming stream channel expires soon, and its closing transaction is unconfirmed. */
  stream_late:
    'keep the node running and connected to its chain backend: the node raises the fee automatically; `runnel streams` shows the channel, and `runnel bumpfee <txid>` raises it immediately',
  /** The payer of a stream channel has claimed a refund that includes this node's earnings. */
  stream_lost:
    'keep the node running, or start it at least once a day: it closes stream channels a day before they expire',
  /** One of this node's watchtowers has been unreachable for several minutes. */
  tower_away:
    'check that the tower is running and reachable, and keep this node online until `runnel towers` shows no problem',
  /** A watchtower is reachable, but has been missing channel states or blocks for several minutes. */
  tower_behind:
    "check the tower's chain backend and disk, and keep this node online until `runnel towers` shows no problem",
  /** A watchtower rejects this node as a client. */
  tower_refused:
    '`runnel towers` shows the reason; if somebody else runs the tower, ask them to renew your tower URI; if you run it, register again with `runnel tower remove` and `runnel tower add`',
  /** A watchtower has failed the check that it would punish a breach. */
  tower_check_failed:
    'keep this node online, fix the tower, and repeat `runnel tower check`; if you run the tower, `runnel tower remove` and `runnel tower add` upload all channel states again',
  /** This watchtower has detected a revoked commitment in a channel of one of its clients. */
  breach_found:
    'keep the tower running and connected to its chain backend, and start the node that was cheated, since only that node can sweep the remaining outputs; `runnel tower guests` shows the penalty',
  /** An internal error has frozen a channel until the next start. */
  channel_frozen:
    'restart the node, and report the error in the log as a bug; if the error recurs, keep the node running and close the channel with `runnel close <channel> --force`',
  /** Unresolved forwards from one peer have used up that peer's share of an outgoing channel. */
  channel_jammed:
    'you can wait: forwards from other peers still work, and the HTLCs resolve by their expiry; `runnel forwards --status inFlight` lists them; if they are legitimate, raise jamming.slots_percent or jamming.liquidity_percent',
  /** The chain backend delivers blocks, but cannot broadcast transactions. */
  cannot_broadcast:
    'check that bitcoind is connected (`bitcoin-cli getpeerinfo`), and that rpcwhitelist allows sendrawtransaction and submitpackage; on a light node, add a node that relays transactions to chain.peers, or remove that setting',
  /** The chain backend is unreachable, so the node cannot monitor its deadlines. */
  chain_away:
    'on a light node, check the network connection, and chain.peers if it is set; with bitcoind, check that it runs, and that chain.rpc_url and its login are right; on-chain deadlines keep running meanwhile',
  /** A required hook is not attached. */
  hook_missing: 'start the program that decides, or remove the setting hooks.required and restart the node',
  /** A hook has left a forward unanswered for ten minutes. */
  hook_silent:
    'unless the hook queues forwards on purpose, restart or stop its program; the node fails each forward before it could cause a force close',
  /** Sales in a currency are refused, since its exchange rate is missing or implausible. */
  rate_refused: 'retry with `runnel rate <currency>`, which says what to do; the alarm clears with the next valid rate',
  /** Tor is unreachable, has no circuit, or does not publish an onion service of this daemon. */
  tor_away:
    'check that Tor runs and reaches its network, and that tor.socks and tor.control are right: the node keeps trying, and never falls back to a direct connection',
  /** The chain backend responds, but lacks blocks that it knows of, or its latest block is implausibly old. */
  chain_old:
    "check that bitcoind is connected (`bitcoin-cli getpeerinfo`) and has free disk space, and that this machine's clock is right; on a light node, `runnel getinfo` shows the Bitcoin peers",
};

/** The advice if a validating signer answers, but is not in sync with the chain. */
export const SIGNER_CHAIN_ADVICE: string =
  "on the signer's machine, check the clock, and that bitcoind runs, is synced and has peers (`bitcoin-cli getpeerinfo`); until then, the signer may miss a breach or an HTLC deadline";

export const adviceOn = (alarm: { readonly code: string; readonly advice?: string | undefined }): string =>
  alarm.advice ?? (alarmAdvice as Readonly<Record<string, string>>)[alarm.code] ?? '';

export const LOCKED_OUT_ADVICE: string =
  'stop this node, and begin again with a new signer and a new node; keep the old signer running until `runnel signer status` says that it is done';
