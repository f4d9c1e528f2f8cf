/** Fills a bitcoind's mempool with payments of mainnet's typical size. Anybody can spend their inputs. */
import { randomBytes } from 'node:crypto';
import { opcodes, Transaction } from 'bitcoinjs-lib';
import { p2wsh } from '../../../machines/commitment/scripts.ts';
import type { Sat } from '../../../protocols/units.ts';
import { segwitAddress, bitcoinNetwork } from '../../../src/bitcoin/wallet/address.ts';
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';

const WITNESS_SCRIPT = Uint8Array.of(opcodes.OP_2DROP, opcodes.OP_DROP, opcodes.OP_TRUE);
const WITNESS = [new Uint8Array(72).fill(1), new Uint8Array(72).fill(2), new Uint8Array(72).fill(3), WITNESS_SCRIPT];
const ANYBODY = p2wsh(WITNESS_SCRIPT);
const COINS_PER_BLOCK = 2_000;
const COIN_SAT: Sat = 200_000n;

interface Coin {
  readonly hash: Uint8Array;
  readonly index: number;
}

function spending({ hash, index }: Coin): Transaction {
  const transaction = new Transaction();
  transaction.version = 2;
  transaction.setWitness(transaction.addInput(hash, index), WITNESS);
  return transaction;
}

export class Traffic {
  readonly #chain: ChainProcess;
  readonly #coins: Coin[] = [];

  constructor(chain: ChainProcess) {
    this.#chain = chain;
  }

  /** Confirms a UTXO for each of `count` later payments. */
  async prepare(count: number): Promise<void> {
    const { rpc } = this.#chain;
    const numRewards = Math.ceil(count / COINS_PER_BLOCK);
    const address = segwitAddress(ANYBODY, bitcoinNetwork('regtest'));
    const hashes = (await rpc.call('generatetoaddress', [numRewards + 100, address])) as string[];
    for (const blockHash of hashes.slice(0, numRewards)) {
      const {
        tx: [txid = ''],
      } = (await rpc.call('getblock', [blockHash])) as { tx: string[] };
      const split = spending({ hash: Buffer.from(txid, 'hex').reverse(), index: 0 });
      for (let index = 0; index < COINS_PER_BLOCK; index++) split.addOutput(ANYBODY, COIN_SAT);
      await rpc.call('generateblock', [address, [split.toHex()]]);
      const hash = split.getHash();
      for (const index of split.outs.keys()) this.#coins.push({ hash, index });
    }
  }

  /** Sends a transaction of 377 bytes, with a P2WPKH and a Taproot output, and returns its txid. */
  async pay(script: Uint8Array = Uint8Array.of(0, 20, ...randomBytes(20))): Promise<string> {
    const coin = this.#coins.pop();
    if (coin === undefined) throw new Error('all UTXOs are spent');
    const transaction = spending(coin);
    transaction.addOutput(script, COIN_SAT / 2n);
    transaction.addOutput(
      Uint8Array.of(0x51, 32, ...randomBytes(32)),
      COIN_SAT / 2n - BigInt(300 + (coin.index % 997)),
    );
    await this.#chain.rpc.call('sendrawtransaction', [transaction.toHex()]);
    return transaction.getId();
  }
}
