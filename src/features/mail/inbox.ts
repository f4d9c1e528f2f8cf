import { blindedPath, type BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { decode, encode } from '../../../protocols/wire/codec.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { isNodeId, oneOf, RowReader } from '../../common/storage/row-reader.ts';

/** A letter that has arrived. */
export interface Arrived {
  /** A second letter with this key is a repetition. */
  readonly key: Uint8Array;
  readonly receivedMs: number;
  readonly topic: string;
  readonly body: Uint8Array;
  /** The letter came to the node's id, to one of its addresses, or over the reply path of one of its own letters. */
  readonly via: 'node' | 'address' | 'reply';
  /** The id of that own letter. */
  readonly inReplyTo: Uint8Array | undefined;
  readonly replyPath: BlindedPath | undefined;
  /** See `Received.hiddenBehind`. */
  readonly hiddenBehind: NodeId | undefined;
}

export interface InboxEntry extends Arrived {
  /** Numbers grow, and none is used twice. */
  readonly number: number;
}

/** Chooses entries. Without `topics`, all topics count. */
export interface Choice {
  readonly topics: readonly string[] | undefined;
  readonly after?: number | undefined;
  readonly upTo?: number | undefined;
}

/**
 * A shelf holds so much, and then drops its oldest letters. Each topic that is in use has a shelf, and all others share
 * one. So strangers can neither fill the disk, nor push out the mail of one app by writing to another.
 */
export const SHELF = { letters: 1_000, bytes: 4 * 1_024 * 1_024 } as const;

interface Row {
  readonly number: number;
  readonly key: Uint8Array;
  readonly received_ms: number;
  readonly topic: string;
  readonly via: Arrived['via'];
  readonly in_reply_to: Uint8Array | null;
  readonly hidden_behind: NodeId | null;
  readonly reply_path: Uint8Array | null;
  readonly body: Uint8Array;
}

export const mailMigrations: readonly Migration[] = [
  {
    name: 'inbox',
    sql: `
      CREATE TABLE inbox (
        number INTEGER PRIMARY KEY AUTOINCREMENT,
        key BLOB NOT NULL UNIQUE,
        shelf TEXT NOT NULL,
        size INTEGER NOT NULL,
        received_ms INTEGER NOT NULL,
        topic TEXT NOT NULL,
        via TEXT NOT NULL,
        in_reply_to BLOB,
        hidden_behind TEXT,
        reply_path BLOB,
        body BLOB NOT NULL
      ) STRICT;
      CREATE INDEX inbox_shelves ON inbox (shelf, number, size);
    `,
  },
];

const CHOSEN = '(? OR topic IN (SELECT value FROM json_each(?))) AND number > ? AND number <= ?';

const parametersOf = ({ topics, after = 0, upTo = Number.MAX_SAFE_INTEGER }: Choice) =>
  [Number(topics === undefined), JSON.stringify(topics ?? []), after, upTo] as const;

/** Keeps the letters that have arrived, within bounds. */
export class Inbox {
  readonly #database: Database;
  readonly #isInUse: (topic: string) => boolean;

  constructor(database: Database, isInUse: (topic: string) => boolean) {
    this.#database = database;
    this.#isInUse = isInUse;
  }

  /** Stores letters in one transaction. Returns the entries of those that are no repetitions. */
  add(letters: readonly Arrived[]): InboxEntry[] {
    return this.#database.transaction(() => {
      const added = letters.flatMap((letter) => this.#insert(letter) ?? []);
      for (const shelf of new Set(added.map(({ topic }) => this.#shelfOf(topic)))) this.#trim(shelf);
      return added;
    });
  }

  get(number: number): InboxEntry | undefined {
    const row = this.#database.get<Row>('SELECT * FROM inbox WHERE number = ?', number);
    return row && inboxRows.one(this.#database, row);
  }

  /** Returns entries oldest first: the first ones `after` a number, or else the newest. */
  list(choice: Choice, limit: number): InboxEntry[] {
    const order = choice.after === undefined ? 'DESC' : 'ASC';
    const sql = `SELECT * FROM inbox WHERE ${CHOSEN} ORDER BY number ${order} LIMIT ?`;
    const entries = inboxRows.all(this.#database, this.#database.all(sql, ...parametersOf(choice), limit));
    return entries.sort((a, b) => a.number - b.number);
  }

  /** Returns the number of entries that were deleted. */
  delete(choice: Choice): number {
    return this.#database.run(`DELETE FROM inbox WHERE ${CHOSEN}`, ...parametersOf(choice)).changes;
  }

  #insert(letter: Arrived): InboxEntry | undefined {
    const { key, receivedMs, topic, body, via, inReplyTo, hiddenBehind } = letter;
    const numberOfKey = (): number | undefined =>
      this.#database.get<Pick<Row, 'number'>>('SELECT number FROM inbox WHERE key = ?', key)?.number;
    if (numberOfKey() !== undefined) return undefined;
    const replyPath = letter.replyPath && encode(blindedPath, letter.replyPath);
    this.#database.run(
      `INSERT INTO inbox (key, shelf, size, received_ms, topic, via, in_reply_to, hidden_behind, reply_path, body)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      key,
      this.#shelfOf(topic),
      body.length + (replyPath?.length ?? 0),
      receivedMs,
      topic,
      via,
      inReplyTo,
      hiddenBehind,
      replyPath,
      body,
    );
    return { number: numberOfKey() ?? 0, ...letter };
  }

  #shelfOf(topic: string): string {
    return this.#isInUse(topic) ? topic : '';
  }

  #trim(shelf: string): void {
    this.#database.run(
      `DELETE FROM inbox WHERE number IN (
         SELECT number FROM (
           SELECT number, ROW_NUMBER() OVER newer AS letters, SUM(size) OVER newer AS bytes
           FROM inbox WHERE shelf = ? WINDOW newer AS (ORDER BY number DESC)
         ) WHERE letters > ? OR bytes > ?)`,
      shelf,
      SHELF.letters,
      SHELF.bytes,
    );
  }
}

const fromRow = (row: Row): InboxEntry => ({
  number: row.number,
  key: row.key,
  receivedMs: row.received_ms,
  topic: row.topic,
  body: row.body,
  via: row.via,
  inReplyTo: row.in_reply_to ?? undefined,
  replyPath: row.reply_path === null ? undefined : decode(blindedPath, row.reply_path),
  hiddenBehind: row.hidden_behind ?? undefined,
});

export const inboxRows = new RowReader<Row, InboxEntry>({
  table: 'inbox',
  key: ['number'],
  formats: { hidden_behind: isNodeId, via: oneOf(['node', 'address', 'reply']) },
  decode: fromRow,
});
