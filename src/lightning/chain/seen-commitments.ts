import type { Transaction } from 'bitcoinjs-lib';
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { splicesOf } from '../../../machines/channel/splice/funding-views.ts';
import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { balanceIn } from '../../../machines/onchain/claims.ts';
import { storedTransaction, type RawTransaction } from '../../bitcoin/chain/stored-transaction.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { RowReader } from '../../common/storage/row-reader.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { MempoolView } from './mempool-view.ts';

export const seenCommitmentMigrations: readonly Migration[] = [
  {
    name: 'commitments seen in the mempool',
    sql: `
      CREATE TABLE seen_commitments (
        -- The funding output that the commitment spends, as "txid:index".
        funding TEXT PRIMARY KEY,
        txid TEXT NOT NULL,
        raw BLOB NOT NULL
      ) STRICT;
    `,
  },
];

/**
 * Returns the funding outputs of a zero-fee channel: the current one, followed by those of pending splices. Returns an
 * empty list for other channel types.
 */
export function zeroFeeFundingOutputs({ data }: LiveChannel): Outpoint[] {
  if (data.funding === undefined || formatRulesOf(data).hasFeerate) return [];
  return [data.funding, ...splicesOf(data).map(({ funding }) => funding)];
}

/**
 * Stores a peer's zero-fee commitment when we see it in the mempool. We store it only if it has an output with our
 * balance, since we can spend that output to pay for a fee bump. If our wallet has no UTXOs, fee-bumping the peer's
 * commitment is our only way to complete a force close.
 *
 * We keep a copy in case the commitment is evicted from the mempool. We could not rebuild the transaction ourselves,
 * since we cannot produce the peer's signature.
 */
export class SeenCommitments {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('seen commitments', seenCommitmentMigrations);
    this.#database = database;
  }

  /**
   * Stores any peer commitment that is in the mempool and belongs to a zero-fee channel in `channels`. Deletes the
   * stored commitments of channels that are not in `channels`.
   */
  update(channels: readonly LiveChannel[], mempool: MempoolView): void {
    const rows = this.#database.all<{ funding: string; txid: string }>(
      'SELECT funding, txid FROM seen_commitments ORDER BY funding',
    );
    const stale = new Map(rows.map(({ funding, txid }) => [funding, txid]));
    for (const channel of channels) {
      for (const funding of zeroFeeFundingOutputs(channel)) {
        const key = outpointKey(funding);
        const shown = mempool.spendsOf(funding).find((each) => balanceIn(each, channel.data) !== undefined);
        if (shown !== undefined && shown.getId() !== stale.get(key))
          this.#database.run(
            'INSERT OR REPLACE INTO seen_commitments VALUES (?, ?, ?)',
            key,
            shown.getId(),
            shown.toBuffer(),
          );
        stale.delete(key);
      }
    }
    for (const key of stale.keys()) this.#database.run('DELETE FROM seen_commitments WHERE funding = ?', key);
  }

  /**
   * Returns our stored copy of the peer's commitment for the channel's current funding output. If we saw several such
   * commitments in the mempool, this is the most recent.
   */
  of(channel: LiveChannel): Transaction | undefined {
    const [funding] = zeroFeeFundingOutputs(channel);
    const sql = 'SELECT * FROM seen_commitments WHERE funding = ?';
    return funding && seenRows.ifSound(this.#database, this.#database.get(sql, outpointKey(funding)));
  }
}

export const seenRows = new RowReader<RawTransaction, Transaction>({
  table: 'seen_commitments',
  key: ['txid'],
  decode: storedTransaction,
});
