import { timingSafeEqual } from 'node:crypto';
import { spendableMsat, type StreamTerms, type Voucher } from '../../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { keyProofHash } from '../../../../protocols/http402/stream-method.ts';
import { minOf, toSatCeil, type DisplayTxid, type Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { VoucherChecker } from '../streams/voucher-checker.ts';
import { Account } from './account.ts';

/**
 * The paywall tells these states of a stream channel apart:
 *
 * - `open`: it pays
 * - `unconfirmed`: a reorg has removed its funding
 * - `asked`: the payer wants to close it, and the node has not said yet that it does
 * - `closing`: the node takes its money, or the payer has
 */
export type StreamState = 'open' | 'unconfirmed' | 'asked' | 'closing';

/** A stream channel as it is on disk. */
export interface StreamRecord {
  /** The output that holds the money, as credentials name it: `<txid>:<output index>`. */
  readonly channel: string;
  readonly state: StreamState;
  readonly terms: StreamTerms;
  /** From this the payee derives its key. */
  readonly payeeSalt: Uint8Array;
  readonly voucher: Voucher;
  readonly spentMsat: Msat;
  /** True once the payer has sent a key proof. Payers of the first release send none. */
  readonly needsKeyProof: boolean;
}

/** A payer may sign so many totals ahead of what it spends before some of them are forgotten. */
const MAX_SIGNED = 1_000;

/** A stream channel that pays this shop: each payment is a signature of the payer over a growing total. */
export class StreamAccount extends Account {
  readonly channel: string;
  readonly terms: StreamTerms;
  readonly payeeSalt: Uint8Array;
  state: StreamState;
  needsKeyProof: boolean;
  /** True once a closing came with a signature over nothing, which no proof of a channel has. */
  hasSignedNothing = false;
  /** When the node was last asked how the channel is, and answered, in milliseconds. 0 at the start. */
  heardMs = 0;
  /** The transaction by which the node takes its money, if the node has said so. */
  closingTxid: DisplayTxid | undefined;
  readonly #hashes: VoucherHashes;
  /** The lowest total that covers what is spent, and the higher ones. */
  #signed: Voucher[];
  /** The last key proof that was right. A payer sends the same one with each request. */
  #keyProof: Buffer | undefined;

  constructor({ channel, state, terms, payeeSalt, voucher, spentMsat, needsKeyProof }: StreamRecord) {
    const [txid = '', outputIndex] = channel.split(':');
    super(txid + Number(outputIndex).toString(16).padStart(4, '0'), {
      authorizedMsat: voucher.totalMsat,
      spentMsat,
      reservedMsat: 0n,
    });
    this.channel = channel;
    this.state = state;
    this.needsKeyProof = needsKeyProof;
    this.terms = terms;
    this.payeeSalt = payeeSalt;
    this.#hashes = new VoucherHashes(terms);
    this.#signed = [voucher];
  }

  /** The highest total that the payer has signed, as far as this process knows. */
  get latest(): Voucher {
    return this.#signed.at(-1) as Voucher;
  }

  /** The payee may take this: the lowest signed total that covers what is spent. */
  get due(): Voucher {
    return this.#coverOf(this.spentMsat);
  }

  /** Tells whether the channel's payer has signed this total, and the channel has as much. */
  isSigned(voucher: Voucher, checker: Pick<VoucherChecker, 'isValid'>): boolean | Promise<boolean> {
    if (voucher.totalMsat > spendableMsat(this.terms)) return false;
    const { latest } = this;
    // Payments of less than a satoshi share signatures.
    const isKnown =
      toSatCeil(voucher.totalMsat) === toSatCeil(latest.totalMsat) &&
      Buffer.compare(voucher.signature, latest.signature) === 0;
    if (isKnown) return true;
    const hash = this.#hashes.of(voucher.totalMsat);
    return checker.isValid({ field: 'signature', signature: voucher.signature, hash, key: this.terms.payerKey });
  }

  /** Tells whether the channel's payer has made this key proof, which has 64 bytes. */
  isKeyProof(proof: Buffer): boolean {
    if (this.#keyProof !== undefined && timingSafeEqual(proof, this.#keyProof)) return true;
    if (!secp256k1.verify(proof, keyProofHash(this.channel), this.terms.payerKey)) return false;
    this.#keyProof = proof;
    return true;
  }

  /** Lets the payer spend what it has signed for. Totals may come late and out of order. */
  accept(voucher: Voucher): void {
    if (voucher.totalMsat <= this.latest.totalMsat) return;
    if (this.#signed.length >= MAX_SIGNED) this.#signed.pop();
    this.#signed.push(voucher);
    this.authorize(voucher.totalMsat);
  }

  /** Nothing more can be spent while the channel does not pay, whatever its payer has signed ahead. */
  override get freeMsat(): Msat {
    return this.state === 'open' ? super.freeMsat : 0n;
  }

  override reserve(amountMsat: Msat): boolean {
    return amountMsat <= this.freeMsat && super.reserve(amountMsat);
  }

  /** Counts this much as spent in all, as far as it is signed. Nothing may be reserved. */
  recall(spentMsat: Msat): void {
    const forgottenMsat = minOf(spentMsat, this.authorizedMsat) - this.spentMsat;
    if (super.reserve(forgottenMsat)) this.settle(forgottenMsat, forgottenMsat);
  }

  /** Ends the channel with a total that covers what was spent. All higher ones are forgotten. */
  close(voucher: Voucher): void {
    this.state = 'asked';
    this.#signed = [voucher];
  }

  /** Takes the totals from a store that other instances change too. */
  observeSigned(due: Voucher, latest: Voucher): void {
    this.#signed = [due, latest];
  }

  override write(database: Pick<Database, 'run'>, spentMsat: Msat): void {
    const allMsat = this.spentMsat + spentMsat;
    const { totalMsat, signature } = this.#coverOf(allMsat);
    database.run(
      'UPDATE streams SET total_msat = ?, signature = ?, spent_msat = ? WHERE channel = ?',
      totalMsat,
      signature,
      allMsat,
      this.channel,
    );
  }

  #coverOf(spentMsat: Msat): Voucher {
    let [lowest] = this.#signed as [Voucher];
    while (lowest.totalMsat < spentMsat && this.#signed.length > 1) {
      this.#signed.shift();
      [lowest] = this.#signed as [Voucher];
    }
    return lowest;
  }
}
