import { randomSecretKey } from '../../../protocols/crypto/secret-key.ts';
import { keyOfSecret, type StaticKey } from '../../../protocols/noise/handshake.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { lastRowId, type Database, type Migration } from '../../common/storage/database.ts';
import { TowerError } from './errors.ts';

/** A handshake tries the key of one invitation after the other, so their number bounds what a stranger can cost. */
export const MAX_INVITATIONS = 256;

/**
 * An invitation is a key of the tower. BOLT 8 lets only those connect who know the public key, so an address with that
 * key is the ticket. Any number of nodes may share one.
 */
export interface Invitation extends StaticKey {
  readonly id: number;
  readonly name: string;
  /** The invitation is for nodes of the tower's owner, which speak Runnel's protocol. Guests speak lnd's. */
  readonly isOwn: boolean;
  readonly createdAtMs: number;
}

const migrations: readonly Migration[] = [
  {
    name: 'create tables',
    sql: `
      CREATE TABLE invitations (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        name TEXT NOT NULL UNIQUE,
        is_own INTEGER NOT NULL,
        secret_key BLOB NOT NULL,
        created_at_ms INTEGER NOT NULL
      ) STRICT;
    `,
  },
];

interface InvitationRow {
  id: number;
  name: string;
  is_own: number;
  secret_key: Uint8Array;
  created_at_ms: number;
}

export interface InvitationsOptions {
  readonly database: Database;
  readonly clock: Pick<Clock, 'now'>;
  readonly randomBytes: RandomBytes;
}

/** Keeps a tower's invitations. Rows of other tables that refer to one are deleted with it. */
export class Invitations {
  readonly #options: InvitationsOptions;
  /** The invitation that was dialled last comes first. */
  #byUse: readonly Invitation[];

  constructor(options: InvitationsOptions) {
    this.#options = options;
    options.database.migrate('invitations', migrations);
    this.#byUse = options.database.all<InvitationRow>('SELECT * FROM invitations').map(invitationOf);
  }

  get byUse(): readonly Invitation[] {
    return this.#byUse;
  }

  /** Returns all invitations, oldest first. */
  list(): Invitation[] {
    return this.#byUse.toSorted((a, b) => a.id - b.id);
  }

  /** Upper and lower case count as the same. */
  find(name: string): Invitation | undefined {
    return this.#byUse.find((invitation) => invitation.name.toLowerCase() === name.toLowerCase());
  }

  /** Notes that a client has dialled the invitation. Returns false if it was withdrawn meanwhile. */
  use(invitation: Invitation): boolean {
    if (!this.#byUse.includes(invitation)) return false;
    this.#byUse = [invitation, ...this.#byUse.filter((other) => other !== invitation)];
    return true;
  }

  /** Throws `TowerError` `invitation_exists` and `too_many_invitations`. */
  add(name: string, isOwn: boolean): Invitation {
    const { database, clock, randomBytes } = this.#options;
    if (this.find(name) !== undefined)
      throw new TowerError(
        'invitation_exists',
        `a tower URI called "${name}" already exists: choose another name, or see \`runnel tower renew\``,
      );
    if (this.#byUse.length >= MAX_INVITATIONS) {
      const message = `a tower has at most ${MAX_INVITATIONS} tower URIs: withdraw one, or let several nodes share one`;
      throw new TowerError('too_many_invitations', message, { limit: MAX_INVITATIONS });
    }
    const row = { name, is_own: Number(isOwn), secret_key: randomSecretKey(randomBytes), created_at_ms: clock.now() };
    database.run(
      'INSERT INTO invitations (name, is_own, secret_key, created_at_ms) VALUES (?, ?, ?, ?)',
      row.name,
      row.is_own,
      row.secret_key,
      row.created_at_ms,
    );
    const invitation = invitationOf({ ...row, id: lastRowId(database) });
    this.#byUse = [invitation, ...this.#byUse];
    return invitation;
  }

  remove(invitation: Invitation): void {
    this.#options.database.run('DELETE FROM invitations WHERE id = ?', invitation.id);
    this.#byUse = this.#byUse.filter((other) => other !== invitation);
  }
}

const invitationOf = (row: InvitationRow): Invitation => ({
  ...keyOfSecret(row.secret_key),
  id: row.id,
  name: row.name,
  isOwn: row.is_own === 1,
  createdAtMs: row.created_at_ms,
});
