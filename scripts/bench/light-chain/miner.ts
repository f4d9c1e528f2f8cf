/** Runs a bitcoind that serves light nodes, and gives it blocks that cost a light node what those of mainnet do. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Block, opcodes, script, Transaction } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays';
import { z } from 'zod';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { WITNESS_COMMITMENT_PREFIX } from '../../../src/bitcoin/chain/witness-commitment.ts';
import { findBitcoind, NoBitcoindError } from '../../../src/devnet/cluster/bitcoind.ts';
import { regtestArguments, regtestCookieFile } from '../../../src/devnet/cluster/bitcoind.ts';
import { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import type { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';

/** A filter of so many scripts takes 19 kB, which was mainnet's mean from 2017 to 2020. */
const FILTER_ELEMENTS = 7_200;
/** So many transactions with three inputs and three outputs fill a block, which then takes 2 MB. */
const FULL_BLOCK_TRANSACTIONS = 2_500;
const WITNESS_SCRIPT = Uint8Array.of(opcodes.OP_2DROP, opcodes.OP_DROP, opcodes.OP_TRUE);
const WITNESS = [new Uint8Array(72).fill(1), new Uint8Array(72).fill(2), new Uint8Array(28).fill(3), WITNESS_SCRIPT];
const ANYBODY = concat([Uint8Array.of(0, 32), sha256(WITNESS_SCRIPT)]);
const THREE = [0, 1, 2];

const template = z.object({ height: z.number(), previousblockhash: z.string(), curtime: z.number(), bits: z.string() });
type Output = Transaction['outs'][number];

export class Miner {
  readonly chain: ChainProcess;
  /** The bitcoind listens at two addresses, since Runnel skips no block on the word of one peer. */
  readonly peers: readonly string[];
  /** Anybody can spend the first three outputs of this transaction. */
  #coins: Transaction | undefined;

  private constructor(chain: ChainProcess, peers: readonly string[]) {
    this.chain = chain;
    this.peers = peers;
  }

  static async start(group: ProcessGroup, folder: string): Promise<Miner> {
    const bitcoind = findBitcoind();
    if (bitcoind === undefined) throw new NoBitcoindError();
    mkdirSync(folder);
    const [rpcPort = 0, zmqPort, ...ports] = await freePorts(4);
    const peers = ports.map((port) => `127.0.0.1:${port}`);
    const serving = ['-listen=1', '-listenonion=0', '-blockfilterindex', '-peerblockfilters', '-dbcache=2000'];
    const args = [bitcoind, ...regtestArguments({ folder, rpcPort, zmqPort }), ...serving];
    args.push(...peers.map((peer) => `-bind=${peer}`));
    const process = group.start({ name: 'bitcoind', program: 'guard', args, logPath: join(folder, 'log') });
    const chain = new ChainProcess('bitcoind', process, { port: rpcPort, cookieFile: regtestCookieFile(folder) });
    await waitUntil('bitcoind answers', 30_000, () => chain.height().then(() => undefined, String));
    const miner = new Miner(chain, peers);
    await chain.mine(1);
    miner.#coins = await miner.#mine(THREE.map(() => ({ script: ANYBODY, value: 1_000_000_000n })));
    await chain.mine(100);
    return miner;
  }

  /** Mines a block whose filter has the size of mainnet's. Its coinbase pays 1,000 sat to each of `payees`. */
  async mineWithLargeFilter(payees: readonly Uint8Array[]): Promise<void> {
    const others = Array.from({ length: FILTER_ELEMENTS }, (_, index) => Uint8Array.of(2, index >> 8, index));
    const paid = payees.map((each) => ({ script: each, value: 1_000n }));
    await this.#mine([...paid, ...others.map((each) => ({ script: each, value: 0n }))]);
  }

  /** Mines a block that is full of transactions. */
  async mineFull(): Promise<void> {
    const transactions = Array.from({ length: FULL_BLOCK_TRANSACTIONS }, () => {
      const [transaction, hash] = [new Transaction(), this.#coins?.getHash() ?? new Uint8Array()];
      for (const index of THREE) {
        transaction.setWitness(transaction.addInput(hash, index), WITNESS);
        transaction.addOutput(ANYBODY, 1_000_000_000n);
      }
      return (this.#coins = transaction);
    });
    await this.#mine([], transactions);
  }

  /** Returns the block's coinbase. */
  async #mine(outputs: Output[], transactions: readonly Transaction[] = []): Promise<Transaction> {
    const { rpc } = this.chain;
    const next = template.parse(await rpc.call('getblocktemplate', [{ rules: ['segwit'] }]));
    const coinbase = new Transaction();
    coinbase.addInput(new Uint8Array(32), 0xffff_ffff, 0, script.compile([script.number.encode(next.height), 0]));
    coinbase.setWitness(0, [new Uint8Array(32)]);
    coinbase.outs = outputs;
    const block = new Block();
    block.transactions = [coinbase, ...transactions];
    coinbase.addOutput(concat([WITNESS_COMMITMENT_PREFIX, Block.calculateMerkleRoot(block.transactions, true)]), 0n);
    block.version = 0x2000_0000;
    block.prevHash = bytesOf(next.previousblockhash).reverse();
    block.merkleRoot = Block.calculateMerkleRoot(block.transactions);
    block.timestamp = next.curtime;
    block.bits = Number.parseInt(next.bits, 16);
    while (!block.checkProofOfWork()) block.nonce++;
    const refusal = await rpc.call('submitblock', [block.toHex()]);
    if (refusal !== null) throw new Error(`bitcoind has refused block ${next.height}: ${JSON.stringify(refusal)}`);
    return coinbase;
  }
}
