import { cbc } from '@noble/ciphers/aes.js';
import { base64 } from '@scure/base';
import { z } from 'zod';
import type { Database } from '../../../common/storage/database.ts';

/** A message that an LNURL server wants the payer to see after the payment. All fields are untrusted. */
export interface SuccessAction {
  readonly message: string;
  readonly url?: string;
  /** The plaintext of an LNURL success action of type `aes`, decrypted with the payment preimage. */
  readonly secret?: string;
}

/**
 * Limits how long we keep the LNURL success action of an invoice that we never tried to pay. We delete such an action
 * once this many newer actions have been stored.
 */
export const UNPAID_KEPT = 1_000;

/** LUD-09 defines the tags `message` and `url`. LUD-10 defines the tag `aes`. */
const knownAction = z.discriminatedUnion('tag', [
  z.object({ tag: z.literal('message'), message: z.string() }),
  z.object({ tag: z.literal('url'), description: z.string().catch(''), url: z.string().regex(/^https?:\/\//i) }),
  z.object({ tag: z.literal('aes'), description: z.string().catch(''), ciphertext: z.string(), iv: z.string() }),
]);

/**
 * Parses a success action. If parsing fails, returns the raw JSON as the message, so that the payer still gets the
 * content that they paid for.
 */
function readAction(json: string, preimage: Uint8Array): SuccessAction {
  const bytesOf = (text: string): Uint8Array => base64.decode(text.replace(/\s/g, ''));
  try {
    const action = knownAction.parse(JSON.parse(json));
    if (action.tag === 'message') return { message: action.message };
    if (action.tag === 'url') return { message: action.description, url: action.url };
    const plaintext = cbc(preimage, bytesOf(action.iv)).decrypt(bytesOf(action.ciphertext));
    return { message: action.description, secret: new TextDecoder('utf-8', { fatal: true }).decode(plaintext) };
  } catch {
    return { message: json };
  }
}

/**
 * Stores the `successAction` of each invoice fetched from an LNURL server. The action is stored as soon as the invoice
 * arrives, because the invoice may be paid in a separate, later request. For example, the user may first ask for a fee
 * estimate, or may retry a failed payment.
 */
export class SuccessActions {
  readonly #database: Database;
  /**
   * Whether any success action is stored. Most nodes have none, and this flag saves them several queries per payment.
   */
  #hasAny: boolean;

  constructor(database: Database) {
    this.#database = database;
    this.#hasAny = database.get('SELECT number FROM success_actions LIMIT 1') !== undefined;
  }

  /**
   * Stores a success action. Does nothing if the payment hash already has an action, or if a payment with this hash is
   * pending or has succeeded. Without these checks, a malicious LNURL server could attach its own text to somebody
   * else's invoice.
   */
  add(paymentHash: Uint8Array, json: string): void {
    this.#hasAny = true;
    this.#database.run(
      `DELETE FROM success_actions WHERE number = (SELECT MAX(number) + 1 - ${UNPAID_KEPT} FROM success_actions)
         AND NOT EXISTS (SELECT 1 FROM payments p WHERE p.payment_hash = success_actions.payment_hash)`,
    );
    this.#database.run(
      `INSERT OR IGNORE INTO success_actions (payment_hash, action) SELECT ?, ?
         WHERE NOT EXISTS (SELECT 1 FROM payments WHERE payment_hash = ? AND state != 'failed')`,
      paymentHash,
      json,
      paymentHash,
    );
  }

  get(paymentHash: Uint8Array, preimage: Uint8Array): SuccessAction | undefined {
    if (!this.#hasAny) return undefined;
    const sql = 'SELECT action FROM success_actions WHERE payment_hash = ?';
    const row = this.#database.get<{ action: string }>(sql, paymentHash);
    return row && readAction(row.action, preimage);
  }
}
