import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import type { BlockRef, Chain } from '../../../bitcoin/chain/chain.ts';
import { ChainUnavailableError } from '../../../bitcoin/chain/errors.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { RateLimiter, type Rate } from '../../../common/runtime/rate-limiter.ts';

/** An export holds funding transactions and splices of this many bytes in all. */
export const MAX_FUNDING_BYTES = 120_000;
const MAX_CACHED = 256;
/** Any `read` token can export. After a burst, a light node downloads for it no more than it does to follow the chain. */
export const LIGHT_DOWNLOADS: Rate = { burst: 100, perSecond: 1 / 600 };

/** `bytes` is undefined if the transaction is too large for an export. */
export type Found = { readonly bytes: Uint8Array | undefined } | undefined;

/** Finds funding transactions in their blocks. A download that outlasts one export serves the next one. */
export class FundingCache {
  readonly #chain: Chain;
  readonly #downloads: RateLimiter;
  readonly #found = new BoundedMap<string, Promise<Found>>(MAX_CACHED);

  constructor(chain: Chain, clock: Clock) {
    this.#chain = chain;
    this.#downloads = new RateLimiter(clock, LIGHT_DOWNLOADS, 1);
  }

  /** Resolves with undefined if the block lacks the transaction. Rejects if the block cannot be had. */
  find(block: BlockRef, txid: DisplayTxid): Promise<Found> {
    const key = `${block.hash} ${txid}`;
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    const found = this.#download(block, txid);
    this.#found.set(key, found);
    found.catch(() => this.#found.delete(key));
    return found;
  }

  async #download(block: BlockRef, txid: DisplayTxid): Promise<Found> {
    if (this.#chain.light !== undefined && !this.#downloads.take('blocks'))
      throw new ChainUnavailableError('too many blocks were downloaded for exports');
    const { transactions } = await this.#chain.fetchBlock(block);
    const transaction = transactions.find((each) => each.getId() === txid);
    return transaction && { bytes: bytesIfSmall(transaction) };
  }
}

const bytesIfSmall = (transaction: Transaction): Uint8Array | undefined =>
  transaction.byteLength() <= MAX_FUNDING_BYTES ? transaction.toBuffer() : undefined;
