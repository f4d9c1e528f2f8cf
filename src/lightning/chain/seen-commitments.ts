import { Transaction } from 'bitcoinjs-lib';
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { splicesOf } from '../../../machines/channel/splice/funding-views.ts';
import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { balanceIn } from '../../../machines/onchain/claims.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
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

/** Returns the outputs that a zero-fee commitment of the channel can spend: its funding output and those of splices. */
export function zeroFeeFundingOutputs({ data }: LiveChannel): Outpoint[] {
  if (data.funding === undefined || formatRulesOf(data).hasFeerate) return [];
  return [data.funding, ...splicesOf(data).map(({ funding }) => funding)];
}

/**
 * Stores the peers' zero-fee commitments seen in the mempool, if we can fee-bump them from our balance output. For a
 * node without UTXOs, this is the only way to force close. We cannot recreate such a commitment after its eviction,
 * since it needs the peer's signature.
 */
export class SeenCommitments {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('seen commitments', seenCommitmentMigrations);
    this.#database = database;
  }

  /** Stores these channels' commitments that are in the mempool, and deletes the commitments of all other channels. */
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

  /** Returns the last commitment that was seen on the channel's present funding output. */
  of(channel: LiveChannel): Transaction | undefined {
    const [funding] = zeroFeeFundingOutputs(channel);
    const sql = 'SELECT raw FROM seen_commitments WHERE funding = ?';
    const row = funding && this.#database.get<{ raw: Uint8Array }>(sql, outpointKey(funding));
    return row && Transaction.fromBuffer(row.raw);
  }
}
