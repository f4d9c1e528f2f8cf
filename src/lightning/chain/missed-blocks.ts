import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import type { Database } from '../../common/storage/database.ts';
import { plainRows } from '../../common/storage/row-reader.ts';

/** A frozen channel has dropped a chain event, and must see the blocks above `height` again. */
export interface Missed {
  readonly channelIndex: number;
  readonly height: number;
  /** True if the channel has also missed a reorg, and must first forget the blocks above `height`. */
  readonly hasMissedReorg: boolean;
}

const FROM_BLOCKS: ReadonlySet<ExternalChannelEvent['type']> = new Set([
  ...(['attemptConfirmed', 'fundingDepth', 'fundingFound', 'fundingSpent', 'outputRuledOut'] as const),
  ...(['spliceDepth', 'spliceFound', 'rivalDepth', 'blockDisconnected'] as const),
]);

/** Returns true if no later block can make up for this event. */
export const isNews = (event: ExternalChannelEvent): boolean =>
  event.type === 'blockConnected' ? event.transactions.length > 0 : FROM_BLOCKS.has(event.type);

export const isUndoing = (event: ExternalChannelEvent): boolean =>
  event.type === 'blockDisconnected' || ('depth' in event && event.depth === 0);

interface Row {
  readonly channel_index: number;
  readonly height: number;
  readonly has_missed_reorg: number;
}

export const missedBlockRows = plainRows<Row>('missed_blocks', ['channel_index']);

/** Remembers across a restart which channels need a rescan. */
export class MissedBlocks {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  all(): Missed[] {
    return missedBlockRows.all(this.#database, this.#database.all('SELECT * FROM missed_blocks')).map((row) => ({
      channelIndex: row.channel_index,
      height: row.height,
      hasMissedReorg: row.has_missed_reorg === 1,
    }));
  }

  add({ channelIndex, height, hasMissedReorg }: Missed): void {
    this.#database.run(
      `INSERT INTO missed_blocks VALUES (?, ?, ?) ON CONFLICT DO UPDATE
         SET height = min(height, excluded.height), has_missed_reorg = has_missed_reorg OR excluded.has_missed_reorg`,
      channelIndex,
      height,
      hasMissedReorg,
    );
  }

  /** After a reorg down to `height`, a channel that has missed a block also needs the blocks that replace it. */
  revertTo(height: number): void {
    this.#database.run('UPDATE missed_blocks SET height = ? WHERE height > ?', height, height);
  }

  /** The channel has now forgotten the blocks that a reorg has replaced. */
  undid(channelIndex: number): void {
    this.#database.run('UPDATE missed_blocks SET has_missed_reorg = 0 WHERE channel_index = ?', channelIndex);
  }

  remove(channelIndex: number): void {
    this.#database.run('DELETE FROM missed_blocks WHERE channel_index = ?', channelIndex);
  }
}
