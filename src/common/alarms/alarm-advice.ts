/** Advice for the owner of the node about each alarm of the core, in one line. */
export const alarmAdvice = {
  /** The wallet has less than the fee reserve that it needs for force closes. */
  fee_reserve_low: 'send coins to an address of `runnel newaddress`, in several outputs if you can',
  /** The wallet has too few confirmed UTXOs to pay the fee of a sweep or a fee bump. */
  no_fee_coins:
    'send coins to an address of `runnel newaddress` and wait for a block: the node then makes the transaction by itself',
  /** Confirming a transaction before its deadline would cost more than the transaction is worth. */
  fee_budget_exceeded:
    'you need not do anything: the node waits for lower feerates; `runnel pending` shows the amounts and the deadlines',
  /** The chain backend has rejected a transaction for several blocks, or a light node's peers have not relayed it. */
  broadcast_rejected:
    'read in the log what bitcoind says, and check its version and mempool against docs/operating/running-a-node.md; report it if they match; on a light node, connect to more Bitcoin peers (chain.peers) or raise the fee with `runnel bumpfee <txid>`',
  /** A transaction has been unconfirmed for hours. */
  unconfirmed:
    'raise its fee with `runnel bumpfee <txid>`, or wait until feerates fall: it is offered to the chain with each block',
  /** A peer rejects our update of a channel's commitment feerate. */
  feerate_refused:
    'you can wait: the node proposes the feerate again in some hours; if the peer still refuses it, close the channel while feerates are low',
  /** A peer rejects the fee of a mutual close. */
  closing_fee_refused:
    'name another feerate with `runnel close <channel> --feerate <feerate>`, or close without the peer with `--force`',
  /** The peer has signed only closing transactions that cannot confirm. */
  close_stuck:
    'propose a close of your own with `runnel close <channel> --feerate <feerate>`, or close without the peer with `--force`',
  /** A channel stays offline, because its peer causes an error on every connection. */
  channel_stalled:
    'ask the operator of the peer to mend the fault, or end the channel with `runnel close <channel> --force`; the node tries again at least once an hour',
  /** A channel cannot carry payments, because its splice is still unsigned or was reorged out. */
  splice_stalled:
    'keep the node running, and ask the operator of the peer to connect: signing then goes on by itself; the coins of a splice in are freed after 30 minutes, but it needs them unspent; after a reorg, wait for the splice to confirm again; if the channel stays without payments, `runnel close <channel> --force` ends it',
  /** Our sweep of an output has missed its deadline, so the peer can now spend that output too. */
  deadline_missed:
    'keep the node running and connected to its chain backend: the node keeps trying; `runnel pending` shows whether the peer has taken the output',
  /** A peer has broadcast a revoked commitment. */
  peer_cheated:
    'keep the node running until `runnel pending` shows that we have taken everything, and open no other channel with this peer',
  /** PostgreSQL is unreachable or unsafe, or its log lacks records, so this daemon cannot run the node. */
  log_unusable:
    'act on the message, or wait for PostgreSQL: the node goes on by itself; deadlines on the chain do not wait, and docs/operating/failover.md says what to do after each kind of failure',
  /** Data loss: this node lacks the latest state of a channel, so the peer must force close it. */
  state_lost:
    'keep the node running and connected to the peer, which must close the channel; never start the node on an old copy of its data folder',
  /** A channel is unverified: its stored state may be stale, so the node does not force close it. */
  state_unconfirmed:
    'the alarm ends when the peer connects; if it stays offline, run `runnel confirmstate` before its HTLCs need a force close, but only if you know that no copy of the data was put back and that no commit was lost',
  /** The record of a payment in flight cannot be read. */
  payment_damaged:
    'ask the payee whether the payment arrived before you pay another invoice for it; check the disk, and move the whole data folder of the stopped node to a sound one',
  /** The background integrity check has found damage in a database. */
  storage_damaged:
    'check the disk; a restart repairs an index, the table journal and the tables of gossip; with damage in another table the node does not start again, so close its channels first; with failover, see "Damaged tables" in docs/operating/failover.md',
  /** The database was damaged, and was repaired at startup. */
  storage_repaired:
    'check the disk, and move the whole data folder of the stopped node to a sound one; a file runnel.db.damaged may be deleted, and must never be put back',
  /** An unrecognised transaction has spent a funding output, or a funding transaction was reorged out. */
  funding_lost:
    'see `runnel channel` for the transaction that spent the funding, and open no other channel with this peer',
  /** The funding transaction of a zero-conf channel is neither confirmed nor in the mempool. */
  funding_missing:
    'if the peer opened the channel, ask it to broadcast the funding again, and take it out of channel.zero_conf_peers if it does not; a funding of your own is offered to the chain with each block',
  /** The channel backup could not be written, and lacks the latest channels. */
  backup_outdated:
    "make room on the data folder's disk and check its permissions: the node then writes the backup by itself",
  /** A peer storage backup lists channels that this node has lost, and restoring them failed. */
  restore_failed:
    'use a bitcoind that has all blocks since the channels opened, and restart the node: it has kept the copy, and tries again',
  /** Funds were lost or are at risk: a payment was paid twice, or a forward's incoming HTLC was not claimed. */
  money_lost:
    'a claim came too late: see in the log whether it lacked coins (no_fee_coins: deposit some), cost more than it was worth (fee_budget_exceeded), or the node was down; docs/operating/security.md lists what can be lost, and any other cause should be reported',
  /** An incoming stream channel expires soon, and its closing transaction is unconfirmed. */
  stream_late:
    'keep the node running and connected to its chain backend: the node raises the fee; `runnel streams` shows the channel, and `runnel bumpfee <txid>` pays more at once',
  /** The payer of a stream channel has claimed a refund that includes this node's earnings. */
  stream_lost:
    'keep the node running, or start it at least once a day: it closes stream channels a day before they expire',
  /** One of this node's watchtowers has been unreachable for several minutes. */
  tower_away:
    'check that the tower runs and can be reached, and keep this node online until `runnel towers` shows no problem',
  /** A watchtower is reachable, but has been missing channel states or blocks for several minutes. */
  tower_behind:
    "check the tower's chain backend and disk, and keep this node online until `runnel towers` shows no problem",
  /** A watchtower rejects this node as a client. */
  tower_refused:
    "`runnel towers` shows the reason; a guest asks the tower's owner to renew the invitation, and with a tower of your own `runnel tower remove` and `runnel tower add` begin afresh",
  /** A watchtower has failed the check that it would punish a breach. */
  tower_check_failed:
    'keep this node online, fix the tower, and repeat `runnel tower check`; `runnel tower remove` and `runnel tower add` give a tower of your own everything afresh',
  /** This watchtower has detected a revoked commitment in a channel of one of its clients. */
  breach_found:
    'keep the tower running and connected to its chain backend, and start the cheated node: only it can take the rest; `runnel tower guests` shows the penalty',
  /** An internal error has frozen a channel until the next start. */
  channel_frozen:
    'restart the node, and report what the log says about the fault; if the fault returns, keep the node running and close the channel with `runnel close <channel> --force`',
  /** Unresolved forwards from one peer have used up that peer's share of an outgoing channel. */
  channel_jammed:
    'you can wait: other peers still get through, and the HTLCs end by their expiry; `runnel forwards --status inFlight` shows them, and if they are honest, raise jamming.slots_percent or jamming.liquidity_percent',
  /** The chain backend delivers blocks, but cannot broadcast transactions. */
  cannot_broadcast:
    'check that bitcoind is connected (`bitcoin-cli getpeerinfo`), and that rpcwhitelist allows sendrawtransaction and submitpackage; on a light node, add a node that relays transactions to chain.peers, or remove that setting',
  /** The chain backend is unreachable, so the node cannot monitor its deadlines. */
  chain_away:
    'on a light node, check the network connection, and chain.peers if it is set; with bitcoind, check that it runs, and that chain.rpc_url and its login are right; deadlines do not wait',
  /** Sales in a currency are refused, since its exchange rate is missing or implausible. */
  rate_refused:
    'ask again with `runnel rate <currency>`, which says what to do; the alarm ends with the next good rate',
  /** Tor is unreachable, has no circuit, or does not publish an onion service of this daemon. */
  tor_away:
    'check that Tor runs and reaches its network, and that tor.socks and tor.control are right: the node keeps trying, and never connects directly instead',
  /** The chain backend responds, but its latest block is implausibly old. */
  chain_old:
    "check that bitcoind is connected (`bitcoin-cli getpeerinfo`) and has room on its disk, and that this machine's clock is right; on a light node, `runnel getinfo` shows the Bitcoin peers",
};

export const adviceOn = (alarm: { readonly code: string; readonly advice?: string | undefined }): string =>
  alarm.advice ?? (alarmAdvice as Readonly<Record<string, string>>)[alarm.code] ?? '';
