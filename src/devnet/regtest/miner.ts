import { Block, Transaction } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays';
import { bytesOf } from '../../../protocols/hex.ts';
import type { Sat } from '../../../protocols/units.ts';
import { WITNESS_COMMITMENT_PREFIX } from '../../bitcoin/chain/witness-commitment.ts';
import type { ChainState } from './chain-state.ts';
import { type ChainBlock, describeBlock, encodeCoinbaseHeight } from './consensus/block.ts';
import {
  MAX_BLOCK_SIGOPS_COST,
  MAX_BLOCK_WEIGHT,
  REGTEST_BITS,
  WITNESS_SCALE_FACTOR,
  blockSubsidySat,
} from './consensus/params.ts';
import type { ChainTransaction } from './consensus/transaction.ts';
import { chunksOf } from './mempool/chunks.ts';
import { feeAtRateSat } from './mempool/feerate.ts';
import { MIN_RELAY_FEERATE_SAT_PER_KVB } from './mempool/floor.ts';
import { type Mempool, type MempoolEntry, totals } from './mempool/pool.ts';

/** This weight is kept free for the header and the coinbase. */
const RESERVED_WEIGHT = 8_000;
const RESERVED_SIGOPS_COST = 400;
const BLOCK_VERSION = 0x20000000;
const RESERVED_WITNESS_VALUE = new Uint8Array(32);

/** Holds the transactions of a block without the coinbase, and their fees. */
export interface BlockContent {
  readonly transactions: readonly ChainTransaction[];
  readonly feesSat: Sat;
}

/**
 * Chooses the mempool's transactions that pay a miner most. Each step takes the best chunk of a cluster mempool, or else
 * the best transaction with its ancestors. It ends when their feerate is below `leastFeerate` (sat per 1,000 vbytes) or
 * the relay fee. So a parent without a fee waits until a child pays for it.
 */
export function selectTransactions(pool: Mempool, leastFeerate = 0n): BlockContent {
  const asked = leastFeerate > MIN_RELAY_FEERATE_SAT_PER_KVB ? leastFeerate : MIN_RELAY_FEERATE_SAT_PER_KVB;
  const chosen = new Set<MempoolEntry>();
  let weight = RESERVED_WEIGHT;
  let sigops = RESERVED_SIGOPS_COST;
  let feesSat = 0n;
  for (const { missing, feeSat, vsize } of (pool.kind === 'cluster' ? byChunks : byAncestors)(pool, chosen)) {
    if (feeSat < feeAtRateSat(asked, vsize)) break;
    const newWeight = weight + missing.reduce((sum, { transaction }) => sum + transaction.weight, 0);
    const newSigops = sigops + missing.reduce((sum, { sigopsCost }) => sum + sigopsCost, 0);
    if (newWeight > MAX_BLOCK_WEIGHT || newSigops > MAX_BLOCK_SIGOPS_COST) continue;
    weight = newWeight;
    sigops = newSigops;
    feesSat += feeSat;
    for (const each of missing) chosen.add(each);
  }
  return { transactions: [...chosen].map(({ transaction }) => transaction), feesSat };
}

/** Yields the chunks, the best first. Once the caller has not chosen a chunk, the rest of that cluster is skipped. */
function* byChunks(pool: Mempool, chosen: ReadonlySet<MempoolEntry>): Generator<Omit<Package, 'entry'>> {
  const skipped = new Set<MempoolEntry>();
  for (const { entries, feeSat, weight } of chunksOf(pool.entries())) {
    if (entries.some((each) => skipped.has(each))) continue;
    yield { missing: entries, feeSat, vsize: Math.ceil(weight / WITNESS_SCALE_FACTOR) };
    if (!entries.some((each) => chosen.has(each))) for (const each of pool.connected(entries)) skipped.add(each);
  }
}

/** Yields each transaction with those of its ancestors that the caller has not chosen, the highest feerate first. */
function* byAncestors(pool: Mempool, chosen: ReadonlySet<MempoolEntry>): Generator<Package> {
  const queue = new FeerateQueue([...pool.entries()].map((entry) => withAncestors(pool, entry, chosen)));
  for (let next = queue.take(); next !== undefined; next = queue.take()) {
    // An entry is added to the queue again each time that one of its ancestors was chosen. Older places in the queue
    // are skipped.
    if (next.missing.some((each) => chosen.has(each))) continue;
    yield next;
    if (!chosen.has(next.entry)) continue;
    const affected = new Set(next.missing.flatMap((each) => [...pool.descendants(each)]));
    for (const each of affected) if (!chosen.has(each)) queue.add(withAncestors(pool, each, chosen));
  }
}

/** Makes a block on top of the active chain, with its proof of work. Subsidy and fees are paid to `script`. */
export function mineBlock(chain: ChainState, content: BlockContent, script: Uint8Array, nowS: number): ChainBlock {
  const { height, previousMedianTimeS } = chain.nextBlock;
  const coinbase = new Transaction();
  coinbase.version = 2;
  // Two blocks with the same content on the same parent must differ. Otherwise a block mined after `invalidateblock`
  // could be the invalid one again.
  const extraNonce = new Uint8Array(5);
  extraNonce[0] = 4;
  new DataView(extraNonce.buffer).setUint32(1, chain.size, true);
  const coinbaseScript = concat([encodeCoinbaseHeight(height), extraNonce]);
  coinbase.addInput(new Uint8Array(32), 0xffffffff, 0xffffffff, coinbaseScript);
  coinbase.setWitness(0, [RESERVED_WITNESS_VALUE]);
  coinbase.addOutput(script, blockSubsidySat(height) + content.feesSat);

  const header = new Block();
  header.transactions = [coinbase, ...content.transactions.map(({ transaction }) => transaction)];
  const commitment = Block.calculateMerkleRoot(header.transactions, true);
  coinbase.addOutput(concat([WITNESS_COMMITMENT_PREFIX, commitment]), 0n);
  header.version = BLOCK_VERSION;
  header.prevHash = bytesOf(chain.tip.hash).reverse();
  header.merkleRoot = Block.calculateMerkleRoot(header.transactions);
  header.timestamp = Math.max(previousMedianTimeS + 1, nowS);
  header.bits = REGTEST_BITS;
  while (!header.checkProofOfWork()) header.nonce++;
  return describeBlock(header);
}

/** Holds an entry and those of its ancestors that are not chosen yet, in the order parents first, entry last. */
interface Package {
  readonly entry: MempoolEntry;
  readonly missing: readonly MempoolEntry[];
  readonly feeSat: Sat;
  readonly vsize: number;
}

function withAncestors(pool: Mempool, entry: MempoolEntry, chosen: ReadonlySet<MempoolEntry>): Package {
  const missing = [...pool.ancestors(entry.transaction)].filter((ancestor) => !chosen.has(ancestor));
  const depths = new Map(missing.map((ancestor) => [ancestor, pool.ancestors(ancestor.transaction).size]));
  // An entry with fewer ancestors cannot depend on one with more.
  missing.sort((a, b) => (depths.get(a) ?? 0) - (depths.get(b) ?? 0));
  missing.push(entry);
  const { feeSat, vsize } = totals(missing);
  return { entry, missing, feeSat, vsize };
}

/** Orders packages by feerate, the highest first. Of equal ones, the first that was added comes first. */
class FeerateQueue {
  /** The lowest feerate is at the start, so that the best package can be taken off the end. */
  readonly #packages: Package[];

  constructor(packages: Package[]) {
    this.#packages = packages.reverse().sort(compareFeerates);
  }

  take(): Package | undefined {
    return this.#packages.pop();
  }

  add(added: Package): void {
    let low = 0;
    let high = this.#packages.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = this.#packages[middle];
      if (other !== undefined && compareFeerates(other, added) < 0) low = middle + 1;
      else high = middle;
    }
    this.#packages.splice(low, 0, added);
  }
}

function compareFeerates(a: Package, b: Package): number {
  const difference = a.feeSat * BigInt(b.vsize) - b.feeSat * BigInt(a.vsize);
  return difference < 0n ? -1 : difference > 0n ? 1 : 0;
}
