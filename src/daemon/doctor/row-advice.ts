/** Says what the owner should do about a damaged row, by the row's table. */

const RECORD = 'nothing needs doing: lists and totals leave the row out, and say so';
const CACHE = 'nothing needs doing: the node works without the row';
const WALLET =
  'compare `runnel utxos` with a block explorer, and freeze a wrong UTXO with `runnel freezeutxo <txid>:<index>` before you withdraw; "Damaged rows" in docs/operating/backup.md says how to correct its amount; if funds are still missing, a restore from the seed finds them, but closes all channels; with a validating signer, never give the node the seed: `runnel signer status` shows the true balance';

const ADVICE: readonly (readonly [tables: RegExp, advice: string])[] = [
  [
    /^channels$/,
    'restart the node, which rebuilds an open channel from its journal; if that journal is listed here too, close the channels first, since the node may not start again; the node reads a closed channel from its journal too, or else leaves it out of lists and the ledger',
  ],
  [
    /^journal$/,
    'the channel works, but its audit file cannot be exported until the journal is pruned past this row; if the channel is open, consider closing it, since the node needs the journal to repair further damage to the channel',
  ],
  [
    /^past_htlcs$/,
    'close the channel cooperatively, since a penalty could not claim this HTLC; the first number in the name is the index of the channel',
  ],
  [
    /^payments$/,
    'lists and totals leave the payment out; if the node raises payment_damaged, ask the payee whether it arrived',
  ],
  [/^invoices$/, 'the node refuses payments to this invoice; if it was open, send the payer a new one'],
  [/^circuits$/, 'nothing needs doing: the node finishes the forward if it is in flight, and lists leave it out'],
  [
    /^(feed_|webhook_deliveries)/,
    'this event is not delivered: compare the records of your app with `runnel invoices` and `runnel payments`',
  ],
  [
    /^webhooks$/,
    'this webhook gets no events: create it again with the same URL, give the receiver the new secret, and replay the missed events',
  ],
  [
    /^(tokens|nwc_connections)$/,
    'this token or wallet app is refused: run `runnel token revoke` with its number, and create a new one',
  ],
  [/^(offers|payouts|withdraw_links|tips)$/, 'the node ignores it: create a new one if you still need it'],
  [
    /^(forwarding_policies|balance_steps)$/,
    'the channel has the default fees and limits, and forwards: set its policy again with `runnel setpolicy`',
  ],
  [
    /^(tower|revoked_states|held_states)/,
    'a watchtower may lack states: remove and add the tower again, and keep the node online meanwhile',
  ],
  [
    /^streams$/,
    'the node ignores this stream channel; if it is open, keep a copy of `channel.backup`, from which a restore refunds a payer; if a token with a budget opened it, replace that token',
  ],
  [
    /^liquidity_purchases$/,
    'the channel works, but the node no longer enforces its lease or its price: settle these with the peer; for 30 days after an automatic purchase, only `runnel liquidity buy` buys channels',
  ],
  [
    /^liquidity_sales$/,
    'the channel works, but the node no longer enforces its lease or its price: settle these with the peer; the node sells no channels until this one is closed',
  ],
  [/^(purchases|allowances)$/, "if its amount is damaged, the payer's daily limits refuse everything for up to a day"],
  [/^missed_htlcs$/, 'if the node raises unbacked_stopped, run `runnel confirmloss`'],
  [
    /^outside_fundings$/,
    'do not sign or broadcast its PSBT unless `runnel channels` shows that its channels are awaiting the funding transaction',
  ],
  [/^(chain_tip|partial_block)$/, 'the node will not start again: close its channels before you stop it'],
  [/^wallet_frozen$/, 'the UTXO may be spent: check `runnel utxos`, and freeze it again'],
  [/^wallet_chosen$/, 'a fee bump of the transaction may add other UTXOs'],
  [/^wallet_/, WALLET],
  [
    /^(gossip_\w+|backup_copies|found_copies|liquidity|liquidity_nodes|sweeps|seen_commitments|rates|noted_shares|older_fees|jit_reservations)$/,
    CACHE,
  ],
];

export const adviceFor = (table: string): string => ADVICE.find(([tables]) => tables.test(table))?.[1] ?? RECORD;
