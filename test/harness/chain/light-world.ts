/** A `LightChain` on virtual time, among Bitcoin peers that a test makes dishonest. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Transaction } from 'bitcoinjs-lib';
import { pino } from 'pino';
import { equals } from 'uint8arrays';
import { expect, onTestFinished } from 'vitest';
import { encodeFrame, FrameReader } from '../../../protocols/bitcoin/framing.ts';
import type { BitcoinMessage } from '../../../protocols/bitcoin/messages.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import type { Block, BlockRef } from '../../../src/bitcoin/chain/chain.ts';
import { LightChain, type LightChainOptions } from '../../../src/bitcoin/light/light-chain.ts';
import { BITCOIN_NETWORKS } from '../../../src/bitcoin/light/networks.ts';
import type { Clock } from '../../../src/common/runtime/clock.ts';
import { EmbeddedChain, type ChainRecord } from '../../../src/devnet/regtest/embedded-chain.ts';
import { paidScripts, spentScripts } from '../../../src/devnet/regtest/p2p/filter-index.ts';
import { P2pNode, type P2pNodeOptions } from '../../../src/devnet/regtest/p2p/p2p-node.ts';
import {
  BitcoinPeers,
  type BitcoinListener,
  type MemoryLink,
} from '../../../src/devnet/testing/network/bitcoin-peers.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { Key, output, spend, TestChain, type Spendable } from './fixtures.ts';
import { messagesIn } from './p2p-messages.ts';

/** Whatever takes longer than this on the virtual clock counts as hanging. */
const PATIENCE_MS = 30 * 60_000;
const MAX_TIMERS = 200_000;
/** The light chain watches this key's script. */
export const WATCHED = new Key(9);
/** The block of this height pays to the watched script, and the one `SPENT_HEIGHT` spends from it. */
export const [PAID_HEIGHT, SPENT_HEIGHT, TIP_HEIGHT] = [104, 110, 125];

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

let shared: { readonly records: readonly ChainRecord[]; readonly coin: Spendable } | undefined;

function history(): NonNullable<typeof shared> {
  if (shared !== undefined) return shared;
  const records: ChainRecord[] = [];
  const chain = TestChain.funded(3, { log: { append: (record) => void records.push(record), sync: () => {} } });
  const payment = spend([chain.fund()], { outputs: [{ script: WATCHED.script, value: 100_000n }] });
  chain.send(payment);
  chain.mine(SPENT_HEIGHT - PAID_HEIGHT);
  // With the coinbase this block has three transactions, so its Merkle tree repeats the last one.
  const outputs = [{ script: new Key(8).script, value: 99_000n }];
  chain.send(spend([output(payment, 0, WATCHED)], { outputs, change: false }));
  chain.send(spend([chain.fund()]));
  chain.mine(TIP_HEIGHT - SPENT_HEIGHT + 1);
  return (shared = { records, coin: chain.fund() });
}

/** Decides what becomes of a message that an honest node would send. Returns false to send it unchanged. */
export type Tampering = (message: BitcoinMessage, link: MemoryLink) => boolean;

/** A Bitcoin node whose conversations a test watches, and may change. */
export class TestPeer implements BitcoinListener {
  /** What the light chain has sent, on all connections. */
  readonly heard: BitcoinMessage[] = [];
  /** The node has ended connections for these reasons. */
  readonly complaints: string[] = [];
  numDials = 0;
  numLies = 0;
  /** The present connection. */
  link: MemoryLink | undefined;
  tampering: Tampering = () => false;
  /** The node does not hear the messages for which this is true. */
  ignores: (message: BitcoinMessage) => boolean = () => false;
  /** While this is true, the node refuses connections. */
  isDown: () => boolean = () => false;
  readonly #node: P2pNode;

  constructor(node: P2pNode) {
    this.#node = node;
  }

  accept(link: MemoryLink): ReturnType<BitcoinListener['accept']> {
    this.numDials += 1;
    if (this.isDown()) {
      link.disconnect('the connection was refused');
      return { receive: () => {}, end: () => {} };
    }
    this.link = link;
    const reader = new FrameReader(BITCOIN_NETWORKS.regtest.magic);
    const session = this.#node.accept({
      send: (message) => (this.tampering(message, link) ? void (this.numLies += 1) : link.send(message)),
      disconnect: (reason) => {
        this.complaints.push(reason);
        link.disconnect(reason);
      },
    });
    return {
      receive: (chunk) => {
        for (const message of messagesIn(reader, chunk)) {
          this.heard.push(message);
          if (!this.ignores(message)) session.receive(frameOf(message));
        }
      },
      end: () => {
        session.end();
        if (this.link === link) this.link = undefined;
      },
    };
  }
}

export const frameOf = (message: BitcoinMessage): Uint8Array => encodeFrame(BITCOIN_NETWORKS.regtest.magic, message);

export class LightWorld {
  /** The true chain. */
  readonly truth = new TestChain({}, history().records);
  readonly clock = this.truth.clock;
  readonly database = openDatabase({ path: ':memory:' });
  /** The follower's chain, after all disconnections. */
  readonly blocks: Block[] = [];
  /** Every block that the follower was ever given. */
  readonly connected: Block[] = [];
  readonly errors: Error[] = [];
  readonly network = new BitcoinPeers(this.clock);
  #light: LightChain | undefined;

  get light(): LightChain {
    if (this.#light === undefined) throw new Error('the light chain has not been started');
    return this.#light;
  }

  /** Adds a peer with the delays of Bitcoin Core. */
  peer(options: P2pNodeOptions = {}, chain = this.truth.chain): TestPeer {
    const peer = new TestPeer(new P2pNode(chain, { requestDelayMs: 2_000, ...options }));
    this.network.add(peer);
    return peer;
  }

  /** Returns another chain, which has the true blocks up to a height. */
  chainUpTo(height: number, clock: Clock = this.clock): EmbeddedChain {
    return new EmbeddedChain({ clock }, history().records.slice(0, height));
  }

  /** Returns a transaction that spends a coin of the true chain. */
  payment(feeSat = 1_000n): Transaction {
    return spend([history().coin], { feeSat });
  }

  /** Starts the light chain, and follows it from below the watched script's first block once it is ready. */
  start(options: Partial<LightChainOptions> = {}): void {
    const random = new Seeded('light');
    const light = (this.#light = new LightChain({
      network: BITCOIN_NETWORKS.regtest,
      transport: this.network,
      database: this.database,
      clock: this.clock,
      randomBytes: (size) => random.bytes(size),
      logger: pino({ level: 'silent' }),
      peers: this.network.addresses,
      ...options,
    }));
    onTestFinished(() => {
      light.stop();
      this.database.close();
    });
    light.start();
    light.ready(new AbortController().signal).then(
      () => this.#follow(light, this.truth.chain.state.at(PAID_HEIGHT - 3)!),
      (error: Error) => this.errors.push(error),
    );
  }

  /** Returns the bytes that the database and the whole process hold after a garbage collection. */
  heldBytes(): number {
    for (let round = 0; round < 2; round++) collectGarbage();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    const sql = 'SELECT page_count * page_size AS bytes FROM pragma_page_count, pragma_page_size';
    return heapUsed + arrayBuffers + this.database.get<{ bytes: number }>(sql)!.bytes;
  }

  async runFor(durationMs: number): Promise<void> {
    await this.clock.run({ untilMs: this.clock.now() + durationMs, maxTimers: MAX_TIMERS });
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    await this.clock.run({ untilMs: this.clock.now() + PATIENCE_MS, until: holds, maxTimers: MAX_TIMERS });
    if (!holds()) throw new Error(`it did not happen within ${PATIENCE_MS / 60_000} minutes that ${what}`);
  }

  async outcome<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const end = (): void => void (isSettled = true);
    promise.then(end, end);
    await this.until('the promise is settled', () => isSettled);
    return promise;
  }

  /**
   * Waits until the follower is at the true tip. It must then have each true block once and in order, whole if that
   * concerns the watched script, and otherwise whole or without any transaction.
   */
  async expectTruth(): Promise<void> {
    const { state } = this.truth.chain;
    await this.until(
      'the follower is at the tip',
      () => this.errors.length > 0 || this.blocks.at(-1)?.hash === state.tip.hash,
    );
    expect(this.errors).toEqual([]);
    expect(this.blocks).toHaveLength(state.tip.height - PAID_HEIGHT + 3);
    for (const [index, { hash, height, transactions }] of this.blocks.entries()) {
      const node = state.at(PAID_HEIGHT - 2 + index)!;
      expect({ hash, height }).toEqual({ hash: node.hash, height: node.height });
      const matters = [...paidScripts(node), ...spentScripts(node)].some((script) => equals(script, WATCHED.script));
      if (!matters && transactions.length === 0) continue;
      const whole = node.block.transactions.map(({ transaction }) => transaction.toHex());
      expect(
        transactions.map((each) => each.toHex()),
        `block ${height}`,
      ).toEqual(whole);
    }
  }

  #follow(light: LightChain, { height, hash }: BlockRef): void {
    light.follow(
      { height, hash },
      async (event) => {
        if (event.type === 'blockDisconnected') this.blocks.pop();
        else for (const list of [this.blocks, this.connected]) list.push(event.block);
      },
      (error) => void this.errors.push(error),
      () => {},
      () => [WATCHED.script],
    );
  }
}
