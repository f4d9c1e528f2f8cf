import type { AlarmCode } from './alarms.ts';

/** Advice for the owner of the node about each alarm, in one line. */
export const alarmAdvice: Readonly<Record<AlarmCode, string>> = {
  fee_reserve_low: 'send coins to an address of `runnel newaddress`, in several outputs if you can',
  no_fee_coins:
    'send coins to an address of `runnel newaddress` and wait for a block: the node then makes the transaction by itself',
  fee_budget_exceeded:
    'you need not do anything: the node waits for lower feerates; `runnel pending` shows the amounts and the deadlines',
  broadcast_rejected:
    'read in the log what bitcoind says, and check its version and mempool against docs/operating/running-a-node.md; report it if they match; on a light node, connect to more Bitcoin peers (chain.peers) or raise the fee with `runnel bumpfee <txid>`',
  unconfirmed:
    'raise its fee with `runnel bumpfee <txid>`, or wait until feerates fall: it is offered to the chain with each block',
  feerate_refused:
    'you can wait: the node proposes the feerate again in some hours; if the peer still refuses it, close the channel while feerates are low',
  closing_fee_refused:
    'name another feerate with `runnel close <channel> --feerate <feerate>`, or close without the peer with `--force`',
  close_stuck:
    'propose a close of your own with `runnel close <channel> --feerate <feerate>`, or close without the peer with `--force`',
  channel_stalled:
    'ask the operator of the peer to mend the fault, or end the channel with `runnel close <channel> --force`; the node tries again at least once an hour',
  splice_stalled:
    'keep the node running, and ask the operator of the peer to connect: signing then goes on by itself; the coins of a splice in are freed after 30 minutes, but it needs them unspent; after a reorg, wait for the splice to confirm again; if the channel stays without payments, `runnel close <channel> --force` ends it',
  deadline_missed:
    'keep the node running and connected to its chain backend: the node keeps trying; `runnel pending` shows whether the peer has taken the output',
  peer_cheated:
    'keep the node running until `runnel pending` shows that we have taken everything, and open no other channel with this peer',
  log_unusable:
    'act on the message, or wait for PostgreSQL: the node goes on by itself; deadlines on the chain do not wait, and docs/operating/failover.md says what to do after each kind of failure',
  state_lost:
    'keep the node running and connected to the peer, which must close the channel; never start the node on an old copy of its data folder',
  state_unconfirmed:
    'the alarm ends when the peer connects; if it stays away, run `runnel confirmstate`, but only if you know that no copy of the data was put back and that no commit was lost',
  payment_damaged:
    'ask the payee whether the payment arrived before you pay another invoice for it; check the disk, and move the whole data folder of the stopped node to a sound one',
  storage_repaired:
    'check the disk, and move the whole data folder of the stopped node to a sound one; a file runnel.db.damaged may be deleted, and must never be put back',
  funding_lost:
    'see `runnel channel` for the transaction that spent the funding, and open no other channel with this peer',
  funding_missing:
    'if the peer opened the channel, ask it to broadcast the funding again, and take it out of channel.zero_conf_peers if it does not; a funding of your own is offered to the chain with each block',
  backup_outdated:
    "make room on the data folder's disk and check its permissions: the node then writes the backup by itself",
  restore_failed:
    'use a bitcoind that has all blocks since the channels opened, and restart the node: it has kept the copy, and tries again',
  money_lost:
    'a claim came too late: see in the log whether it lacked coins (no_fee_coins: deposit some), cost more than it was worth (fee_budget_exceeded), or the node was down; docs/operating/security.md lists what can be lost, and any other cause should be reported',
  stream_late:
    'keep the node running and connected to its chain backend: the node raises the fee; `runnel streams` shows the channel, and `runnel bumpfee <txid>` pays more at once',
  stream_lost:
    'keep the node running, or start it at least once a day: it closes stream channels a day before they expire',
  tower_away:
    'check that the tower runs and can be reached, and keep this node online until `runnel towers` shows no problem',
  tower_behind:
    "check the tower's chain backend and disk, and keep this node online until `runnel towers` shows no problem",
  tower_refused:
    "`runnel towers` shows the reason; a guest asks the tower's owner to renew the invitation, and with a tower of your own `runnel tower remove` and `runnel tower add` begin afresh",
  tower_check_failed:
    'keep this node online, fix the tower, and repeat `runnel tower check`; `runnel tower remove` and `runnel tower add` give a tower of your own everything afresh',
  breach_found:
    'keep the tower running and connected to its chain backend, and start the cheated node: only it can take the rest; `runnel tower guests` shows the penalty',
  channel_frozen: 'restart the node, and report what the log says about the fault',
  sale_refused:
    '`runnel liquidity sales` shows what is in use: send coins to the wallet, raise provider.unpaid_budget_sat, or wait until the unpaid channels are closed',
  channel_jammed:
    'you can wait: other peers still get through, and the HTLCs end by their expiry; `runnel forwards --status inFlight` shows them, and if they are honest, raise jamming.slots_percent or jamming.liquidity_percent',
  webhook_failing:
    'no event is lost: `runnel webhook list` shows the error, and once the receiver works, `runnel webhook replay` posts what waits at once; `runnel webhook delete` ends the attempts',
  cannot_broadcast:
    'check that bitcoind is connected (`bitcoin-cli getpeerinfo`), and that rpcwhitelist allows sendrawtransaction and submitpackage; on a light node, add a node that relays transactions to chain.peers, or remove that setting',
  chain_away:
    'on a light node, check the network connection, and chain.peers if it is set; with bitcoind, check that it runs, and that chain.rpc_url and its login are right; deadlines do not wait',
  provider_cheated:
    '`runnel liquidity list` shows the purchase; ask the provider for the channel or a refund, and buy from another one meanwhile: the node avoids this one by itself',
  inbound_low:
    'order a channel with `runnel liquidity buy <sat>`, which another wallet can pay; `runnel liquidity quotes <sat>` shows the prices, and for the node to buy by itself, liquidity.max_price_sat and liquidity.monthly_budget_sat must cover them',
  cold_waiting:
    'see in `runnel cold` what the rule waits for; raise cold.max_feerate or cold.keep_hot_sat, or close a channel that cannot be spliced',
  rate_refused:
    'ask again with `runnel rate <currency>`, which says what to do; the alarm ends with the next good rate',
  tor_away:
    'check that Tor runs and reaches its network, and that tor.socks and tor.control are right: the node keeps trying, and never connects directly instead',
  chain_old:
    "check that bitcoind is connected (`bitcoin-cli getpeerinfo`) and has room on its disk, and that this machine's clock is right; on a light node, `runnel getinfo` shows the Bitcoin peers",
};
