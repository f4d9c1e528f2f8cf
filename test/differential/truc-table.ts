/** Gives the cases of `truc.test.ts` short words for making transactions, and for showing them to both chains. */
import { type Transaction, address, networks, opcodes } from 'bitcoinjs-lib';
import { expect } from 'vitest';
import { p2wsh } from '../../machines/commitment/scripts.ts';
import { PAY_TO_ANCHOR } from '../harness/chain/feeless.ts';
import { ChainPair } from './pair.ts';
import { type Coin, type Output, amountIn, amountOut, coinOf, signed } from './plan.ts';

/** Coins need no signature, so that the size of each transaction is exact. */
const TRUE = Uint8Array.of(opcodes.OP_TRUE);
export const ANYBODY = p2wsh(TRUE);
const ADDRESS = address.fromOutputScript(ANYBODY, networks.regtest);
const COINS = 200;
/** The serialized sizes of an output to `ANYBODY`, and of one with data apart from that data. */
const [OUTPUT_SIZE, DATA_OUTPUT_SIZE] = [43, 11];

export interface Shape {
  readonly version?: number;
  readonly feeSat?: bigint;
  /** These follow the two ordinary outputs, so the first has index 2. */
  readonly outputs?: readonly Output[];
  readonly vsize?: number;
}

export const anchor = (value: bigint): Output => ({ script: PAY_TO_ANCHOR, value });

/** Returns a transaction of version 3 that pays 1,000 sat, unless `shape` says otherwise. */
export function tx(coins: readonly Coin[], shape: Shape = {}): Transaction {
  const { version = 3, feeSat = 1_000n, outputs = [], vsize } = shape;
  const inputs = coins.map((coin) => ({
    coin,
    sequence: 0xffffffff,
    scriptCode: TRUE,
    witness: () => (coin.script.length === PAY_TO_ANCHOR.length ? [] : [TRUE]),
  }));
  const restSat = amountIn(inputs) - amountOut(outputs) - feeSat;
  const halves = [restSat / 2n, restSat - restSat / 2n].map((value) => ({ script: ANYBODY, value }));
  const made = signed({ label: '', version, lockTime: 0, inputs, outputs: [...halves, ...outputs] });
  if (vsize === undefined) return made;
  const room = vsize - made.virtualSize() - DATA_OUTPUT_SIZE - 2;
  const length = 2 + (room % OUTPUT_SIZE);
  const data = { script: Uint8Array.of(opcodes.OP_RETURN, length, ...new Uint8Array(length)), value: 0n };
  const padding = Array.from({ length: Math.floor(room / OUTPUT_SIZE) }, () => ({ script: ANYBODY, value: 330n }));
  const padded = tx(coins, { version, feeSat, outputs: [...outputs, ...padding, data] });
  expect(padded.virtualSize()).toBe(vsize);
  return padded;
}

/** Returns a transaction that spends these outputs of a parent. */
export function childOf(parent: Transaction, indexes: readonly number[], shape?: Shape): Transaction {
  const coins = indexes.map((index) => coinOf(parent, index));
  return tx(coins, shape);
}

/** Each method compares the answers of both chains, and checks that they are what the case expects. */
export class Table {
  readonly pair: ChainPair;
  readonly #coins: Coin[] = [];

  private constructor(pair: ChainPair) {
    this.pair = pair;
  }

  static async start(): Promise<Table> {
    const table = new Table(await ChainPair.start());
    await table.pair.mine('embedded', ADDRESS, 101);
    const coinbase = table.pair.chain.state.at(1)!.block.transactions[0]!.transaction;
    const outputs = Array.from({ length: COINS }, () => ({ script: ANYBODY, value: 10_000_000n }));
    const split = childOf(coinbase, [0], { outputs });
    await table.confirm(split);
    table.#coins.push(...outputs.map((_, index) => coinOf(split, 2 + index)));
    return table;
  }

  /** Returns a confirmed coin that no case has had. */
  coin(): Coin {
    return this.#coins.pop()!;
  }

  async takes(...transactions: Transaction[]): Promise<void> {
    for (const each of transactions) expect(await this.#send(each)).toEqual({ result: each.getId() });
  }

  async refuses(transaction: Transaction, reason: RegExp): Promise<void> {
    expect(await this.#send(transaction)).toMatchObject({ error: { message: expect.stringMatching(reason) } });
  }

  /** Submits a package. `answer` must match its message, followed by the errors of its members. */
  async submits(transactions: readonly Transaction[], answer = /^success$/): Promise<void> {
    await this.tests(transactions, /./);
    const { result } = (await this.#ask('submitpackage', transactions)) as {
      result: { package_msg: string; 'tx-results': Record<string, { error?: string }> };
    };
    const errors = Object.values(result['tx-results']).flatMap(({ error }) => error ?? []);
    expect([result.package_msg, ...errors].join('; ')).toMatch(answer);
  }

  async tests(transactions: readonly Transaction[], answer: RegExp): Promise<void> {
    expect(JSON.stringify(await this.#ask('testmempoolaccept', transactions))).toMatch(answer);
  }

  /** Checks that the mempools have exactly these transactions. */
  async holds(...transactions: Transaction[]): Promise<void> {
    const txids = transactions.map((each) => each.getId()).sort();
    expect(await this.pair.same('holds', 'getrawmempool')).toEqual({ result: txids });
    await this.pair.compareState('holds');
  }

  /** Checks that each chain's own miner leaves exactly these transactions in the mempool. */
  async minersLeave(...transactions: Transaction[]): Promise<void> {
    for (const maker of ['embedded', 'bitcoind'] as const) {
      const [hash] = await this.pair.mine(maker, ADDRESS);
      await this.holds(...transactions);
      await this.pair.same('undo', 'invalidateblock', hash);
    }
  }

  /** Mines a block of exactly these transactions, and returns its hash. */
  async confirm(...transactions: Transaction[]): Promise<string> {
    const { embedded, bitcoind } = this.pair;
    await this.pair.advance(600);
    const hexes = transactions.map((each) => each.toHex());
    const { hash } = (await embedded.call('generateblock', [ADDRESS, hexes])) as { hash: string };
    expect(await bitcoind.call('submitblock', [await embedded.call('getblock', [hash, 0])])).toBeNull();
    return hash;
  }

  /** Mines a block of these transactions, and disconnects it. */
  async reorgs(...transactions: Transaction[]): Promise<void> {
    await this.pair.same('reorg', 'invalidateblock', await this.confirm(...transactions));
  }

  /** Empties the mempools for the next case. */
  async clear(): Promise<void> {
    const { mempool } = this.pair.chain;
    const entries = [...mempool.entries()].map(({ transaction }) => transaction);
    entries.sort((a, b) => mempool.ancestors(a).size - mempool.ancestors(b).size);
    await this.confirm(...entries.map(({ transaction }) => transaction));
    this.pair.differences.length = 0;
  }

  async #send(transaction: Transaction): Promise<unknown> {
    await this.#ask('testmempoolaccept', [transaction]);
    return this.pair.same('send', 'sendrawtransaction', transaction.toHex(), 0);
  }

  #ask(method: string, transactions: readonly Transaction[]): Promise<unknown> {
    const hexes = transactions.map((each) => each.toHex());
    return this.pair.same(method, method, hexes, 0);
  }
}
