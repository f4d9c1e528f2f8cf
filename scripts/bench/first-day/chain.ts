/**
 * Makes up a chain that continues at the height of mainnet's checkpoint, with mainnet's rules of difficulty but an easy
 * target. The embedded chain cannot do that, since it begins with regtest's first block.
 */
import { EventEmitter } from 'node:events';
import { Transaction } from 'bitcoinjs-lib';
import { buildFilter } from '../../../protocols/bitcoin/block-filter.ts';
import { readHeader, targetOf, type Header } from '../../../protocols/bitcoin/header.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { Sat } from '../../../protocols/units.ts';
import { WITNESS_COMMITMENT_PREFIX } from '../../../src/bitcoin/chain/witness-commitment.ts';
import { requiredBits } from '../../../src/bitcoin/light/header-rules.ts';
import { BITCOIN_NETWORKS } from '../../../src/bitcoin/light/networks.ts';
import { encodeCoinbaseHeight } from '../../../src/devnet/regtest/consensus/block.ts';
import { checkSpend, coinsOf, spentCoins, type Coin } from '../../../src/devnet/regtest/consensus/coins.ts';
import { ScriptChecker } from '../../../src/devnet/regtest/consensus/script-checker.ts';
import { describeTransaction, type ChainTransaction } from '../../../src/devnet/regtest/consensus/transaction.ts';

export const BLOCK_SECONDS = 600;
/** Every second hash meets this target. */
export const EASIEST_BITS = 0x207f_ffff;
export const MAINNET = { ...BITCOIN_NETWORKS.main, easiestBits: EASIEST_BITS };
const FIRST_HEIGHT = MAINNET.checkpoint.height;
const SUBSIDY_SAT = 312_500_000n;
/** A full block pays some 2 sat/vB. */
const FEES_SAT = 2_000_000n;
const NOTHING = new Uint8Array(32);

export interface MadeBlock extends Header {
  readonly height: number;
  /** The transactions after the coinbase. */
  readonly transactions: readonly ChainTransaction[];
  readonly filter: Uint8Array;
}

function headerOf(previousHash: string, root: Uint8Array, time: number, bits: number): Header {
  const bytes = Buffer.alloc(80);
  bytes.writeUInt32LE(0x2000_0000, 0);
  bytes.set(bytesOf(previousHash).reverse(), 4);
  bytes.set(root, 36);
  bytes.writeUInt32LE(time, 68);
  bytes.writeUInt32LE(bits, 72);
  for (let nonce = 1; ; bytes.writeUInt32LE(nonce++, 76)) {
    const header = readHeader(bytes);
    if (BigInt(`0x${header.hash}`) <= targetOf(bits)) return header;
  }
}

export const checkpointAt = (time: number): Uint8Array => headerOf('00'.repeat(32), NOTHING, time, EASIEST_BITS).bytes;

function merkleRoot(first: Uint8Array, others: readonly string[]): Uint8Array {
  let level = [first, ...others.map((id) => bytesOf(id).reverse())];
  while (level.length > 1) {
    level = level.flatMap((left, i, all) => (i % 2 === 0 ? [hash256(Buffer.concat([left, all[i + 1] ?? left]))] : []));
  }
  return level[0] ?? first;
}

function coinbaseOf(height: number, transactions: readonly ChainTransaction[]): Transaction {
  const wtxids = transactions.map(({ wtxid }) => wtxid);
  const commitment = hash256(Buffer.concat([merkleRoot(NOTHING, wtxids), NOTHING]));
  const coinbase = new Transaction();
  coinbase.addInput(NOTHING, 0xffff_ffff, undefined, encodeCoinbaseHeight(height));
  coinbase.addOutput(Buffer.concat([WITNESS_COMMITMENT_PREFIX, commitment]), SUBSIDY_SAT + FEES_SAT);
  coinbase.setWitness(0, [NOTHING]);
  return coinbase;
}

/** Returns a transaction that spends a made-up output. A light node cannot tell. */
function fromNowhere(serial: number, script: Uint8Array, amountSat: Sat): ChainTransaction {
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(1), serial);
  transaction.addOutput(script, amountSat);
  return describeTransaction(transaction);
}

export const bytesOfBlock = ({ bytes, height, transactions }: MadeBlock): Uint8Array =>
  Buffer.concat([
    bytes,
    Uint8Array.of(transactions.length + 1),
    coinbaseOf(height, transactions).toBuffer(),
    ...transactions.map(({ raw }) => raw),
  ]);

/** Emits `block` when it has grown. */
export class MadeChain extends EventEmitter {
  /** The blocks from the checkpoint on. */
  readonly blocks: MadeBlock[];
  readonly mempool: ChainTransaction[] = [];
  readonly #heights = new Map<string, number>();
  readonly #coins = new Map<string, Coin>();
  readonly #scripts = new ScriptChecker();
  /** One transaction fills each block, and one filter serves all blocks that have no other. */
  readonly #filling: ChainTransaction;
  readonly #filter: Uint8Array;
  /** The scripts that the mempool's transactions pay to or spend from. */
  #touched: Uint8Array[] = [];

  constructor(checkpointSeconds: number, hasFullBlocks: boolean) {
    super();
    this.setMaxListeners(0);
    const share = hasFullBlocks ? 1 : 1 / 50;
    const checkpoint = readHeader(checkpointAt(checkpointSeconds));
    const scripts = Array.from({ length: 8_000 * share }, (_, i) => Uint8Array.of(0, i >> 8, i));
    this.#filter = buildFilter(checkpoint.hash, scripts);
    this.#filling = fromNowhere(0, new Uint8Array(950_000 * share).fill(0x6a), 0n);
    this.blocks = [{ height: FIRST_HEIGHT, transactions: [], filter: this.#filter, ...checkpoint }];
    this.#heights.set(checkpoint.hash, FIRST_HEIGHT);
  }

  get tip(): MadeBlock {
    return this.blocks.at(-1) as MadeBlock;
  }

  at(height: number): MadeBlock | undefined {
    return this.blocks[height - FIRST_HEIGHT];
  }

  find(hash: string): MadeBlock | undefined {
    return this.at(this.#heights.get(hash) ?? -1);
  }

  /** Takes a transaction into the mempool. Throws `RejectedError` unless its amounts and scripts may spend its coins. */
  accept(transaction: ChainTransaction): void {
    const coins = spentCoins(transaction, this.#coins);
    checkSpend(transaction, coins, this.tip.height + 1);
    this.#scripts.checkStandard(transaction, coins);
    for (const key of transaction.spends) this.#coins.delete(key);
    this.#touched.push(...coins.map(({ script }) => script));
    this.#add(transaction);
  }

  pay(script: Uint8Array, amountSat: Sat): void {
    this.#add(fromNowhere(this.blocks.length * 100 + this.mempool.length, script, amountSat));
  }

  /** Mines blocks that follow each other after so many seconds. */
  mine(count: number, seconds: number): void {
    for (let left = count; left > 0; left--) {
      const transactions = [this.#filling, ...this.mempool.splice(0)];
      const block = this.#next(this.tip, transactions, this.tip.time + seconds);
      const touched = this.#touched.splice(0);
      this.blocks.push(touched.length === 0 ? block : { ...block, filter: buildFilter(block.hash, touched) });
      this.#heights.set(block.hash, block.height);
    }
    this.emit('block');
  }

  /** Returns a block that competes with the child of `parent`, and is not on the chain. */
  rivalAfter(parent: MadeBlock): MadeBlock {
    return this.#next(parent, [], parent.time + BLOCK_SECONDS + 1);
  }

  #add(transaction: ChainTransaction): void {
    for (const [key, coin] of coinsOf(transaction, this.tip.height + 1)) this.#coins.set(key, coin);
    this.#touched.push(...transaction.transaction.outs.map(({ script }) => script));
    this.mempool.push(transaction);
  }

  #next(parent: MadeBlock, transactions: readonly ChainTransaction[], time: number): MadeBlock {
    const height = parent.height + 1;
    const bits = requiredBits(MAINNET, time, height, (at) => (at === parent.height ? parent : this.at(at)));
    const txids = transactions.map(({ txid }) => txid);
    const root = merkleRoot(coinbaseOf(height, transactions).getHash(), txids);
    return { height, transactions, filter: this.#filter, ...headerOf(parent.hash, root, time, bits) };
  }
}
