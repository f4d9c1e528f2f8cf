import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { bytesOf, displayTxid } from '../../../../protocols/hex.ts';
import type { ShownChannel } from '../../../api/answers/channels/shown-channel.ts';
import type { BlockRef, Chain } from '../../../bitcoin/chain/chain.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import type { OnChainRecord } from '../header.ts';
import { preimagesNotGiven } from '../withheld.ts';
import { FundingCache, MAX_FUNDING_BYTES } from './funding-cache.ts';
import { fundingPlaces, funds, trackedHeights, type FundingPlace } from './places.ts';

/** An export waits this long for the chain backend, and then holds what has arrived. */
export const EXPORT_WAIT_MS = 5_000;
/** With `MAX_FUNDING_BYTES`, these two keep the record below 350,000 of the header's 1,000,000 characters. */
export const MAX_FUNDING_TRANSACTIONS = 50;
export const MAX_TRACKED_BLOCKS = 1_000;

export interface RecorderParts {
  readonly options: { readonly chain: Chain; readonly clock: Clock };
  readonly feed: { readonly tip: BlockRef | undefined };
}

interface Findings {
  readonly hashes: Map<number, string>;
  readonly transactions: Map<FundingPlace, Uint8Array | undefined>;
  isOver: boolean;
}

/** Collects the `onChain` field of an export, as far as the chain backend allows. */
export class OnChainRecorder {
  readonly #parts: RecorderParts;
  readonly #cache: FundingCache;

  constructor(parts: RecorderParts) {
    this.#parts = parts;
    this.#cache = new FundingCache(parts.options.chain, parts.options.clock);
  }

  async recordOf({ snapshot, htlcs }: Pick<ShownChannel, 'snapshot' | 'htlcs'>): Promise<OnChainRecord | undefined> {
    const { data } = snapshot;
    // A file that ends before a preimage may also end before the entries of a splice.
    const mayEndEarly = preimagesNotGiven({ ...snapshot, htlcs: [...htlcs.rows()] }).size > 0;
    const opening = (data.formerFundings?.[0] ?? data).funding;
    const places = fundingPlaces(data)
      .filter(({ funding }) => !mayEndEarly || funding === opening)
      .slice(-MAX_FUNDING_TRANSACTIONS)
      .toReversed();
    const findings: Findings = { hashes: new Map(), transactions: new Map(), isOver: false };
    const searches = [this.#findHashes(data, findings), this.#findTransactions(places, findings)];
    await answerWithin(this.#parts.options.clock, EXPORT_WAIT_MS, Promise.allSettled(searches));
    findings.isOver = true;
    const fundingTransactions = fittingTransactions(data, places, findings);
    const blocks = [...findings.hashes]
      .map(([height, hash]) => ({ height, hash: bytesOf(hash) }))
      .toSorted((a, b) => a.height - b.height);
    return fundingTransactions.length + blocks.length === 0 ? undefined : { fundingTransactions, blocks };
  }

  /**
   * The channel's heights refer to the chain that ends in the node's last block. If the backend's best chain has that
   * block, its hashes are the right ones, and no block needs to be downloaded.
   */
  async #findHashes(data: ChannelData, { hashes }: Findings): Promise<void> {
    const { chain } = this.#parts.options;
    const { tip } = this.#parts.feed;
    if (tip === undefined) return;
    const heights = trackedHeights(data).slice(0, MAX_TRACKED_BLOCKS);
    const answers = await Promise.allSettled(heights.map((height) => chain.blockAt(height)));
    if (heights.length === 0 || (await chain.blockAt(tip.height)).hash !== tip.hash) return;
    for (const answer of answers) if (answer.status === 'fulfilled') hashes.set(answer.value.height, answer.value.hash);
  }

  /** Stops at the first block that cannot be had, since older blocks are even less likely to be there. */
  async #findTransactions(places: readonly FundingPlace[], findings: Findings): Promise<void> {
    for (const place of places) {
      const block = await this.#parts.options.chain.blockAt(place.height);
      if (findings.isOver) return;
      const found = await this.#cache.find(block, displayTxid(place.funding.txid));
      if (found === undefined) continue;
      findings.hashes.set(block.height, block.hash);
      findings.transactions.set(place, found.bytes);
    }
  }
}

/** Takes `places` newest first, and returns their transactions oldest first. */
function fittingTransactions(data: ChannelData, places: readonly FundingPlace[], findings: Findings): Uint8Array[] {
  const fitting: Uint8Array[] = [];
  let bytesLeft = MAX_FUNDING_BYTES;
  for (const place of places) {
    // The opener's own copy stands in for a block that the backend lacks.
    const bytes = findings.transactions.has(place) ? findings.transactions.get(place) : data.fundingTransaction;
    if (bytes === undefined || bytes.length > bytesLeft) continue;
    if (!funds(Transaction.fromBuffer(bytes), place, data)) continue;
    bytesLeft -= bytes.length;
    fitting.unshift(bytes);
  }
  return fitting;
}
