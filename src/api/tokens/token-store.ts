import { sha256 } from '../../../protocols/crypto/hash.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { oneOf, RowReader } from '../../common/storage/row-reader.ts';
import { periodsMs, type Period } from '../../lightning/payments/budgets/budget.ts';
import { macaroonRights, rights, type Right } from '../rights.ts';
import type { Token, TokenLimits } from './token.ts';

/**
 * A token is refused for one of these reasons.
 *
 * - `token_expired`, `token_revoked`: the token was right once
 * - `token_unknown`: no token has this name or number
 * - `token_name_taken`: a token that is in use has the name
 */
export type TokenErrorCode = 'token_expired' | 'token_revoked' | 'token_unknown' | 'token_name_taken';

export class TokenError extends RunnelError {
  declare readonly code: TokenErrorCode;

  constructor(code: TokenErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}

interface TokenRow {
  readonly id: number;
  readonly name: string;
  readonly secret_hash: Uint8Array;
  /** The rights, with commas between them, or `all`. */
  readonly can: string;
  readonly budget_msat: Msat | null;
  readonly budget_per: Period | null;
  /** The topics, with commas between them. */
  readonly topics: string | null;
  readonly created_ms: number;
  readonly expires_ms: number | null;
  readonly revoked_ms: number | null;
}

const FULL_ACCESS = 'all';

export const tokenMigrations: readonly Migration[] = [
  {
    name: 'tokens',
    sql: `
      CREATE TABLE tokens (
        id INTEGER PRIMARY KEY,
        name TEXT NOT NULL,
        secret_hash BLOB NOT NULL UNIQUE,
        can TEXT NOT NULL,
        budget_msat INTEGER,
        budget_per TEXT,
        created_ms INTEGER NOT NULL,
        expires_ms INTEGER,
        revoked_ms INTEGER
      ) STRICT;
    `,
  },
  { name: 'topics of mail', sql: 'ALTER TABLE tokens ADD COLUMN topics TEXT' },
];

export interface TokenStoreOptions {
  readonly database: Database;
  readonly clock: Pick<Clock, 'now'>;
  readonly randomBytes: RandomBytes;
}

/** A token without a name is called by a stem, which is its rights by default, and its number. */
export interface NewToken extends Omit<TokenLimits, 'name'> {
  readonly name: string | undefined;
}

/**
 * Keeps the restricted tokens. Rows stay after a token is revoked, since payments refer to them. Only the hash of a
 * secret is stored: 32 random bytes need no salt and no slow hash.
 */
export class TokenStore {
  readonly #options: TokenStoreOptions;
  readonly #byId = new Map<number, Token>();
  readonly #bySecret = new Map<string, Token>();
  readonly #secretHashes = new Map<number, Uint8Array>();
  #damaged: TokenRow[] = [];
  #lastId = 0;

  constructor(options: TokenStoreOptions) {
    this.#options = options;
    options.database.migrate('tokens', tokenMigrations);
    this.#load();
  }

  /** Makes a token. Its secret is not shown again. Throws `TokenError` `token_name_taken`. */
  create(limits: NewToken, stem: string = limits.can.join('-')): { readonly token: Token; readonly secret: string } {
    const { database, clock, randomBytes } = this.#options;
    const { can, budget, topics, expiresAtMs } = limits;
    // Rows are never deleted.
    const id = this.#lastId + 1;
    const name = limits.name ?? `${stem}-${id}`;
    if (this.list().some((token) => token.name === name)) {
      throw new TokenError('token_name_taken', `a token with the name ${name} is in use`, { name });
    }
    const secret = hexOf(randomBytes(32));
    database.run(
      `INSERT INTO tokens (id, name, secret_hash, can, budget_msat, budget_per, topics, created_ms, expires_ms)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      id,
      name,
      hashOf(secret),
      limits.hasFullAccess === true ? FULL_ACCESS : can.join(','),
      budget?.amountMsat,
      budget?.per,
      topics?.join(','),
      clock.now(),
      expiresAtMs,
    );
    this.#load();
    return { token: this.valid(id), secret };
  }

  /** Returns the tokens that are not revoked, oldest first. Those that have expired are among them. */
  list(): readonly Token[] {
    // Reading the damaged rows again makes the caller's response name them.
    tokenRows.all(this.#options.database, this.#damaged);
    return [...this.#byId.values()].filter(({ revokedAtMs }) => revokedAtMs === undefined);
  }

  /** Revokes the token with this name or number. Throws `TokenError` `token_unknown`. */
  revoke(nameOrId: string): Token {
    const isMeant = ({ id, name }: Pick<Token, 'id' | 'name'>): boolean => name === nameOrId || String(id) === nameOrId;
    // A working token comes first, because it may have taken the name of a damaged one.
    const token = this.list().find(isMeant);
    if (token === undefined) {
      const damaged = this.#damaged.find(isMeant);
      if (damaged === undefined) throw unknown(nameOrId);
      return this.#revokeDamaged(damaged.id);
    }
    this.#options.database.run('UPDATE tokens SET revoked_ms = ? WHERE id = ?', this.#options.clock.now(), token.id);
    this.#load();
    return token;
  }

  /** Finds the token of a secret. Throws `TokenError` if it is no longer valid. */
  find(secret: string): Token | undefined {
    const hash = hexOf(hashOf(secret));
    const damaged = this.#damaged.find((row) => hexOf(row.secret_hash) === hash);
    if (damaged !== undefined) {
      const message = `the stored row of the token ${damaged.id} is damaged: revoke that token, and create a new one`;
      throw new TokenError('token_revoked', message);
    }
    const token = this.#bySecret.get(hash);
    return token && this.valid(token.id);
  }

  /** Returns the token with this number, also if it has expired or was revoked. */
  get(id: number): Token {
    const token = this.#byId.get(id);
    if (token === undefined) throw unknown(id);
    return token;
  }

  /** The hash is random, and so tells this token from any that had its number in another database. */
  secretHashOf(id: number): Uint8Array | undefined {
    return this.#secretHashes.get(id);
  }

  isValid({ id }: Pick<Token, 'id'>): boolean {
    return this.#refusal(id) === undefined;
  }

  /** Returns the token with this number. Throws `TokenError` if it is no longer valid. */
  valid(id: number): Token {
    const token = this.#byId.get(id);
    const refusal = this.#refusal(id);
    if (token === undefined || refusal !== undefined) throw refusal ?? unknown(id);
    return token;
  }

  #refusal(id: number): TokenError | undefined {
    const token = this.#byId.get(id);
    if (token === undefined) return unknown(id);
    const { name, revokedAtMs, expiresAtMs } = token;
    if (revokedAtMs !== undefined) return new TokenError('token_revoked', `the token ${name} was revoked`, { name });
    if (expiresAtMs === undefined || this.#options.clock.now() < expiresAtMs) return undefined;
    return new TokenError('token_expired', `the token ${name} has expired`, { name, expiresAtMs });
  }

  /** Overwrites the row, so that it raises no further alarm. */
  #revokeDamaged(id: number): Token {
    const { database, clock } = this.#options;
    const sql = `UPDATE tokens SET can = 'read', budget_msat = NULL, budget_per = NULL, topics = NULL, expires_ms = NULL,
      created_ms = ?, revoked_ms = ? WHERE id = ?`;
    database.run(sql, clock.now(), clock.now(), id);
    this.#load();
    return this.get(id);
  }

  #load(): void {
    this.#byId.clear();
    this.#bySecret.clear();
    this.#secretHashes.clear();
    this.#damaged = [];
    for (const row of this.#options.database.all<TokenRow>('SELECT * FROM tokens ORDER BY id')) {
      this.#lastId = row.id;
      const token = tokenRows.ifSound(this.#options.database, row);
      if (token === undefined) {
        this.#damaged.push(row);
        continue;
      }
      this.#byId.set(token.id, token);
      this.#secretHashes.set(token.id, row.secret_hash);
      this.#bySecret.set(hexOf(row.secret_hash), token);
    }
  }
}

const unknown = (nameOrId: string | number): TokenError =>
  new TokenError('token_unknown', `no token has the name or number ${nameOrId}`, { token: nameOrId });

const hashOf = (secret: string): Uint8Array => sha256(new TextEncoder().encode(secret));

/** A damaged token is refused, since its rights and its budget are unknown. */
export const tokenRows = new RowReader<TokenRow, Token>({
  table: 'tokens',
  key: ['id'],
  formats: {
    can: (list: string) => list === FULL_ACCESS || list.split(',').every((right) => rights.includes(right as Right)),
    budget_per: oneOf(Object.keys(periodsMs)),
  },
  decode: fromRow,
});

function fromRow(row: TokenRow): Token {
  const { budget_msat: amountMsat, budget_per: per } = row;
  return {
    id: row.id,
    name: row.name,
    ...(row.can === FULL_ACCESS
      ? { can: macaroonRights, hasFullAccess: true }
      : { can: row.can.split(',') as Right[] }),
    budget: amountMsat === null || per === null ? undefined : { amountMsat, per },
    ...(row.topics !== null && { topics: row.topics.split(',') }),
    createdAtMs: row.created_ms,
    expiresAtMs: row.expires_ms ?? undefined,
    revokedAtMs: row.revoked_ms ?? undefined,
  };
}
