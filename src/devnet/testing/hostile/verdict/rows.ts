/** Names the rows of the table "What can be lost" in docs/reference/losses.md, each by how its first cell begins. */
export const ROWS = {
  'unconfirmed funding': "our balance and the HTLCs in a peer's zero-conf channel",
  'own funding': 'HTLCs over our own unconfirmed funding transaction',
  dust: 'HTLCs too small for an output',
  'pinned splice': 'HTLCs in a channel with a pending splice',
  'without coins': 'payments and forwards that the wallet does not back',
  'coins in a splice': 'HTLCs in any channel, after a command or the sale of a channel has spent the fee reserve',
  'purchase on trust': 'the price of a channel that has not confirmed',
  'over reserve': 'HTLCs in a fee spike',
  'over budget': 'small HTLCs',
  'padding fee': 'fees for a padded commitment',
  padding: 'HTLCs behind a padded commitment, at high feerates',
  cycled: 'HTLCs behind a pin or replacement cycling',
  'unseen preimage': 'HTLCs behind a pin or replacement cycling',
  'pinned revoked commitment': 'HTLCs behind a pin or replacement cycling',
  'full cluster': 'HTLCs behind a pin or replacement cycling',
  'force close': 'fees of a force close',
  'cooperative close': 'the fee of a cooperative close',
  'empty channels': 'fees for empty zero-fee channels',
  'fee exposure': 'the fee and the dust of a revoked commitment',
  'revoked dust': 'the fee and the dust of a revoked commitment',
  'taking back': 'the fee for taking our UTXOs back from a dual funding',
  'sold channels': 'fees of channels that the node sells',
  lease: "the rest of a bought channel's lease",
  'deep reorg': 'funds received over a confirmed funding transaction or splice',
  'old database': 'a channel, after a start from an earlier copy of the whole folder',
  'in doubt': 'HTLCs in a channel with unverified state',
  'faulty tower': 'HTLCs in a channel with unverified state',
  stream: 'payments and earnings in a stream channel',
} as const;
export type Row = keyof typeof ROWS;

/** The last column of these rows says that the sum at risk leaves them out. */
export const BESIDE_THE_SUM: ReadonlySet<Row> = new Set([
  'fee exposure',
  'revoked dust',
  'deep reorg',
  'old database',
  'stream',
]);
