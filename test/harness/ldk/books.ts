/** The books of a channel between Runnel and another node that has ended, kept by BOLT 3 and by what blocks hold. */
import type { Transaction } from 'bitcoinjs-lib';
import { toString } from 'uint8arrays';
import { answers, ask, fetchBlock } from '../../../src/bitcoin/chain/answers.ts';
import type { ChainRpc } from '../../../src/bitcoin/chain/chain.ts';

export const ANCHOR_SAT = 330n;

export type Side = 'runnel' | 'ldk';

export const otherSide = (side: Side): Side => (side === 'runnel' ? 'ldk' : 'runnel');

/** An output of the transaction that ends a channel, and who is to have it. */
export interface Due<Owner extends string = Side> {
  readonly what: string;
  readonly amountSat: bigint;
  readonly by: Owner;
  /** The owner's wallet has this output itself. */
  readonly isCoin?: boolean;
}

/** What each wallet is to have more at the end. */
export type Gains<Owner extends string = Side> = Readonly<Record<Owner, bigint>>;

/** Tells whether a node's own wallet has a script. */
type IsHome = (script: Uint8Array) => boolean;

/** All transactions in blocks, and who spends what. */
export class Books<Owner extends string = Side> {
  readonly #rpc: ChainRpc;
  readonly #isHome: Readonly<Record<Owner, IsHome>>;
  readonly #byTxid = new Map<string, Transaction>();
  readonly #spenders = new Map<string, Transaction>();
  #height = 0;

  constructor(rpc: ChainRpc, isHome: Readonly<Record<Owner, IsHome>>) {
    this.#rpc = rpc;
    this.#isHome = isHome;
  }

  /** Reads what has been mined since the last time. */
  async read(): Promise<void> {
    const { blocks } = await ask(this.#rpc, answers.blockchainInfo, 'getblockchaininfo');
    while (this.#height < blocks) {
      const height = ++this.#height;
      const { transactions } = await fetchBlock(
        this.#rpc,
        await ask(this.#rpc, answers.hash, 'getblockhash', [height]),
        height,
      );
      for (const transaction of transactions) this.#enter(transaction);
    }
  }

  /** The transaction in a block that spends it. */
  spenderOf(txid: string, index: number): Transaction | undefined {
    return this.#spenders.get(`${txid}:${index}`);
  }

  feeSat(transaction: Transaction): bigint {
    const inSat = transaction.ins.reduce(
      (total, { hash, index }) => total + this.#byTxid.get(txidOf(hash))!.outs[index]!.value,
      0n,
    );
    return inSat - transaction.outs.reduce((total, { value }) => total + value, 0n);
  }

  /**
   * What both are to have of the transaction that ended a channel, less the fees of those that took it, which are in
   * blocks. `takerOf` tells whose an anchor is that a transaction spends. Throws where an output is not one that is
   * due, or is still there.
   */
  gains(closing: Transaction, dues: readonly Due<Owner>[], takerOf: (spender: Transaction) => Owner): Gains<Owner> {
    const gains = Object.fromEntries(Object.keys(this.#isHome).map((owner) => [owner, 0n])) as Record<Owner, bigint>;
    const paid = new Set<string>();
    const open = [...dues];
    for (const [index, { value, script }] of closing.outs.entries()) {
      const at = open.findIndex(({ amountSat }) => amountSat === value);
      const [due] = at < 0 ? [] : open.splice(at, 1);
      if (due === undefined && value !== ANCHOR_SAT) throw new Error(`nobody is to have ${value} sat`);
      const spender = this.spenderOf(closing.getId(), index);
      const by = due?.by ?? (spender && takerOf(spender));
      if (by === undefined) continue;
      if (due?.isCoin === true || this.#isHome[by](script)) gains[by] += value;
      else if (spender !== undefined) gains[by] += value - this.#feesFrom(spender, by, paid);
      else if (due !== undefined) throw new Error(`nobody took ${due.what}, ${value} sat`);
    }
    if (open.length > 0)
      throw new Error(`there is no ${open.map(({ what, amountSat }) => `${what} (${amountSat} sat)`).join(', ')}`);
    return gains;
  }

  /** The fees of a transaction and of those upon its outputs that are not the wallet's yet, each paid once. */
  #feesFrom(transaction: Transaction, by: Owner, paid: Set<string>): bigint {
    const txid = transaction.getId();
    if (paid.has(txid)) return 0n;
    paid.add(txid);
    const upon = transaction.outs.map(({ script, value }, index) => {
      if (this.#isHome[by](script)) return 0n;
      const spender = this.spenderOf(txid, index);
      if (spender === undefined) throw new Error(`nobody took ${value} sat of ${txid}`);
      return this.#feesFrom(spender, by, paid);
    });
    return upon.reduce((total, feeSat) => total + feeSat, this.feeSat(transaction));
  }

  #enter(transaction: Transaction): void {
    this.#byTxid.set(transaction.getId(), transaction);
    for (const { hash, index } of transaction.ins) this.#spenders.set(`${txidOf(hash)}:${index}`, transaction);
  }
}

/** P2WPKH, as all is that is in Runnel's wallet, and nothing on the way there. */
export const isKeyHash = (script: Uint8Array): boolean => script.length === 22 && script[0] === 0;

const txidOf = (hash: Uint8Array): string => toString(hash.slice().reverse(), 'hex');
