import { Transaction, networks } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { RunnelError } from '../../../../protocols/errors.ts';
import { displayHash } from '../../../../protocols/hex.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { segwitAddress } from '../../../bitcoin/wallet/address.ts';
import { faucetOutput, faucetScript } from '../../cluster/chain/faucet.ts';
import type { MempoolKind } from '../../cluster/choices.ts';
import { decodeTransaction, type ChainTransaction } from '../../regtest/consensus/transaction.ts';
import { EmbeddedChain, type ChainRecord } from '../../regtest/embedded-chain.ts';
import { embeddedRpc } from '../../regtest/in-process.ts';
import { selectTransactions } from '../../regtest/miner.ts';
import { VirtualClock } from '../virtual-clock.ts';

/** When simulations begin. */
export const START_MS = 1_700_000_000_000;
/** The blocks after which a coinbase may be spent. */
const MATURITY = 100;
const FAUCET_FEE_SAT = 1_000n;

/** Where the miner's subsidies go. */
const minerOutput = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(1));
export const minerAddress = segwitAddress(minerOutput, networks.regtest);

let history: readonly ChainRecord[] | undefined;

/** Blocks that every simulation begins with, the first of which pays the faucet. Made once. */
function sharedHistory(): readonly ChainRecord[] {
  if (history !== undefined) return history;
  const records: ChainRecord[] = [];
  const log = { append: (record: ChainRecord) => void records.push(record), sync: () => {} };
  const chain = new EmbeddedChain({ clock: new VirtualClock(START_MS - (MATURITY + 1) * 600_000), log });
  chain.generate(1, faucetOutput);
  chain.generate(MATURITY, minerOutput);
  return (history = records);
}

/** Holds all that a chain needs to come into being again. */
export interface ChainImage {
  readonly records: readonly ChainRecord[];
  readonly mempool: readonly Uint8Array[];
  readonly floorSatPerKvb: bigint;
  readonly estimateSatPerKvb?: bigint | undefined;
  readonly fundedHeight: number;
}

/** The embedded chain of a simulation, with a faucet and a miner. */
export class MeshChain {
  readonly rpc: ChainRpc;
  /** These are called when the chain has another tip. */
  readonly tipListeners = new Set<() => void>();
  /** These are called with what a light node broadcasts, which does not pass `rpc`. */
  readonly broadcastListeners = new Set<(transactions: readonly Transaction[]) => void>();
  /**
   * Answers `estimatesmartfee` for each target, in sat per 1,000 weight units. The chain then passes for a signet, since
   * on regtest a node makes up an estimate that is missing.
   */
  estimator: ((targetBlocks: number) => number | undefined) | undefined;
  readonly #chain: EmbeddedChain;
  readonly #records: ChainRecord[];
  /** Where the faucet paid. */
  #fundedHeight = 0;

  constructor(clock: VirtualClock, image?: ChainImage, mempool?: MempoolKind) {
    this.#records = [...(image?.records ?? sharedHistory())];
    const log = {
      append: (record: ChainRecord) => void this.#records.push(record),
      sync: () => this.tipListeners.forEach((listener) => listener()),
    };
    this.#chain = new EmbeddedChain({ clock, log, mempool }, this.#records);
    const rpc = embeddedRpc(this.#chain);
    this.rpc = { call: (method, params) => this.#estimating(rpc, method, params) };
    if (image === undefined) return;
    this.#fundedHeight = image.fundedHeight;
    this.#chain.restoreMempool(image.mempool);
    this.#chain.setFloor(image.floorSatPerKvb);
    this.#chain.feeEstimateSatPerKvb = image.estimateSatPerKvb;
  }

  image(): ChainImage {
    const chain = this.#chain;
    return {
      records: [...this.#records],
      mempool: chain.dumpMempool(),
      floorSatPerKvb: chain.floor.feerate(chain.nowS),
      estimateSatPerKvb: chain.feeEstimateSatPerKvb,
      fundedHeight: this.#fundedHeight,
    };
  }

  get embedded(): EmbeddedChain {
    return this.#chain;
  }

  get height(): number {
    return this.#chain.state.tip.height;
  }

  get tipHash(): string {
    return this.#chain.state.tip.hash;
  }

  /** What all transactions since the faucet paid were ready to pay to miners, be it that `mineOnly` left it. */
  get feesSat(): bigint {
    return this.transactions.reduce((total, { transaction }) => total + this.feeSat(transaction), 0n);
  }

  get hasUnconfirmed(): boolean {
    return this.#chain.mempool.size > 0;
  }

  /** Returns the ids of the transactions in the mempool that spend an output which this one spends too. */
  rivalsOf(transaction: Transaction): string[] {
    const { spends } = decodeTransaction(transaction.toBuffer());
    const waiting = [...this.#chain.mempool.entries()].map((entry) => entry.transaction);
    return waiting.filter((each) => each.spends.some((key) => spends.includes(key))).map(({ txid }) => txid);
  }

  /** Whether a transaction (its id as on the wire) is in a block. */
  has(txid: Uint8Array): boolean {
    return this.#chain.state.locate(displayHash(txid)) !== undefined;
  }

  /** The transactions of the blocks since the faucet paid, without coinbases. */
  get transactions(): { readonly transaction: Transaction; readonly height: number }[] {
    const heights = Array.from(
      { length: this.height - this.#fundedHeight },
      (_, index) => this.#fundedHeight + 1 + index,
    );
    return heights.flatMap((height) =>
      (this.#chain.state.at(height)?.block.transactions ?? [])
        .slice(1)
        .map(({ transaction }) => ({ transaction, height })),
    );
  }

  /** The transactions of all blocks, with coinbases. */
  get confirmed(): readonly { readonly txid: string; readonly transaction: Transaction }[] {
    const heights = Array.from({ length: this.height }, (_, index) => index + 1);
    return heights.flatMap((height) => this.#chain.state.at(height)?.block.transactions ?? []);
  }

  /** What a confirmed transaction paid to the miner. */
  feeSat(transaction: Transaction): bigint {
    const totalSat = (outputs: Transaction['outs']): bigint => outputs.reduce((total, { value }) => total + value, 0n);
    return totalSat(this.spentBy(transaction)) - totalSat(transaction.outs);
  }

  /** Returns the outputs that a confirmed transaction spends. */
  spentBy({ ins }: Transaction): Transaction['outs'] {
    return ins.map(({ hash, index }) => this.#output(displayHash(hash), index));
  }

  /** Pays these outputs from the faucet, whose coin is the first coinbase, and mines a block. */
  fund(outputs: readonly { readonly script: Uint8Array; readonly amountSat: bigint }[]): void {
    const coin = this.#faucetCoin();
    const transaction = new Transaction();
    transaction.version = 2;
    transaction.addInput(coin.hash, coin.index);
    transaction.setWitness(0, [faucetScript]);
    for (const { script, amountSat } of outputs) transaction.addOutput(script, amountSat);
    const change = transaction.outs[transaction.addOutput(faucetOutput, 0n)] as { value: bigint };
    const satPerKvb = this.#chain.floor.feerate(this.#chain.nowS) + 1_000n;
    const feeSat = (BigInt(transaction.virtualSize()) * satPerKvb) / 1_000n;
    const paidSat = outputs.reduce((total, { amountSat }) => total + amountSat, 0n);
    change.value = coin.valueSat - paidSat - (feeSat > FAUCET_FEE_SAT ? feeSat : FAUCET_FEE_SAT);
    if (change.value < FAUCET_FEE_SAT) {
      const message = `the wallets need ${paidSat} sat, and the faucet has ${coin.valueSat}: choose smaller channels`;
      throw new RunnelError('faucet_empty', message);
    }
    this.#chain.accept(decodeTransaction(transaction.toBuffer()));
    this.#chain.generate(1, minerOutput);
    this.#fundedHeight ||= this.height;
  }

  mine(count: number): void {
    this.#chain.generate(count, minerOutput);
  }

  /**
   * A block by a miner who takes only what pays this much by weight, alone or with what it builds on. The `favoured`
   * transactions get in whatever they pay, and in place of their rivals.
   */
  mineAbove(feeratePerKw: number, favoured: readonly ChainTransaction[] = []): void {
    const { mempool } = this.#chain;
    const rivals = favoured.flatMap(({ txid, spends }) =>
      spends.flatMap((key) => mempool.spender(key) ?? []).filter(({ transaction }) => transaction.txid !== txid),
    );
    mempool.removeWithDescendants(rivals);
    const { transactions } = selectTransactions(mempool, 4n * BigInt(feeratePerKw));
    const others = transactions.filter(({ txid }) => favoured.every((each) => each.txid !== txid));
    this.#chain.generateBlock([...favoured, ...others], minerOutput, true);
  }

  /** What a newcomer to the mempool has to pay by weight, and what the chain says that a block takes; 0 for none. */
  async setFees(fees: { readonly mempoolMinimum?: number; readonly estimate?: number }): Promise<void> {
    const btcPerKvb = (feeratePerKw: number | undefined) =>
      feeratePerKw === undefined ? null : (feeratePerKw * 4) / 1e8;
    await this.rpc.call('setmockfees', [btcPerKvb(fees.mempoolMinimum), btcPerKvb(fees.estimate)]);
  }

  /** A block of exactly these transactions, whatever they pay. */
  mineOnly(transactions: readonly Transaction[]): void {
    this.#chain.generateBlock(
      transactions.map((each) => decodeTransaction(each.toBuffer())),
      minerOutput,
      true,
    );
  }

  /**
   * The last `depth` blocks give way to as many and one more, which hold nothing but `transactions` in the first; what
   * the others held waits for a block again, unless it conflicts with these.
   */
  reorg(depth: number, transactions: readonly Transaction[] = []): void {
    const fork = this.#chain.state.at(this.height - depth + 1);
    if (fork === undefined || depth < 1) throw new RangeError(`a reorg of ${depth} blocks at height ${this.height}`);
    this.#chain.invalidate(fork);
    for (let left = depth + 1; left > 0; left--) {
      this.mineOnly(left > depth ? transactions : []);
    }
  }

  #estimating(rpc: ChainRpc, method: string, params: readonly unknown[] | undefined): Promise<unknown> {
    if (this.estimator !== undefined && method === 'estimatesmartfee') {
      const feeratePerKw = this.estimator(Number(params?.[0]));
      this.#chain.feeEstimateSatPerKvb = feeratePerKw === undefined ? undefined : 4n * BigInt(feeratePerKw);
    }
    const answer = rpc.call(method, params);
    if (this.estimator === undefined || method !== 'getblockchaininfo') return answer;
    return answer.then((info) => ({ ...(info as object), chain: 'signet' }));
  }

  /** Follows the faucet's coin from the first coinbase through each payment's change. */
  #faucetCoin() {
    const blocks = Array.from({ length: this.height }, (_, index) => this.#chain.state.at(index + 1)?.block);
    // A chain from a cluster has also young coinbases that pay the faucet.
    const spendable = blocks.flatMap(
      (block, index) => block?.transactions.slice(this.height - index < MATURITY ? 1 : 0) ?? [],
    );
    const waiting = this.#chain.dumpMempool().map((raw) => decodeTransaction(raw));
    const isChange = ({ script }: { script: Uint8Array }): boolean => equals(script, faucetOutput);
    const last = [...spendable, ...waiting].findLast(({ transaction }) => transaction.outs.some(isChange));
    if (last === undefined) throw new RunnelError('faucet_empty', 'this chain has no UTXO of the faucet');
    const { transaction } = last;
    const index = transaction.outs.findIndex(isChange);
    return { hash: transaction.getHash(), index, valueSat: transaction.outs[index]?.value ?? 0n };
  }

  #output(txid: string, index: number) {
    const place = this.#chain.state.locate(txid);
    const output = place?.node.block.transactions[place.index]?.transaction.outs[index];
    if (output === undefined) throw new Error(`the output ${txid}:${index} is not confirmed`);
    return output;
  }
}
