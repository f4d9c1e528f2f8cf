/** Plays Bitcoin nodes of mainnet, honest ones and those that a light node must get along with. */
import { createServer, type Socket } from 'node:net';
import { encodeFrame, FrameReader } from '../../../protocols/bitcoin/framing.ts';
import {
  ADDRESS_NETWORKS,
  BASIC_FILTER,
  INVENTORY,
  MAX_HEADERS,
  NO_HASH,
  SERVICES,
  type BitcoinMessage,
  type InventoryItem,
  type MessageOf,
} from '../../../protocols/bitcoin/messages.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { displayHash } from '../../../protocols/hex.ts';
import { decodeTransaction } from '../../../src/devnet/regtest/consensus/transaction.ts';
import { RejectedError } from '../../../src/devnet/regtest/rejection.ts';
import { bytesOfBlock, MAINNET, type MadeBlock, type MadeChain } from './chain.ts';
import type { Resolver } from './dns.ts';
import { listen, type Internet } from './internet.ts';

const FULL = SERVICES.network | SERVICES.networkLimited | SERVICES.witness;
const WITH_FILTERS = FULL | SERVICES.compactFilters;

/** The services that each kind of peer offers. */
const KINDS = {
  honest: WITH_FILTERS,
  /** It sends 1 Mbit/s. */
  slow: WITH_FILTERS,
  /** It completes the handshake, and then answers nothing. */
  silent: FULL,
  /** It has stopped a quarter of the chain ago. */
  stalled: WITH_FILTERS,
  /** It has only the newest 288 blocks. */
  pruned: SERVICES.networkLimited | SERVICES.witness,
  /** It has stopped on a branch that left the chain 20 blocks before the first day. */
  fork: FULL,
  /** It is on that branch too, and sets the service bit of Bitcoin Knots. */
  knots: FULL | SERVICES.blake2b,
  /** It says that it takes transactions, and never asks for one. */
  deaf: FULL,
} as const;
type Kind = keyof typeof KINDS;

const SEEDED: readonly Kind[] = ['honest', 'honest', ...(Object.keys(KINDS) as Kind[])];
/** Only the answers to `getaddr` name these further honest peers. */
const UNSEEDED = 12;
const SLOW_BYTES_PER_SECOND = 125_000;
const KEPT_BY_PRUNED = 288;

export class BitcoinPeers {
  /** The kinds that were dialled at a public address, and the bytes of all headers that they have sent. */
  readonly dialled = new Set<Kind>();
  headerBytes = 0;
  readonly #chain: MadeChain;
  readonly #stalledAt: MadeBlock;
  readonly #branch: MadeBlock[] = [];
  readonly #unseeded: string[] = [];

  constructor(chain: MadeChain) {
    this.#chain = chain;
    this.#stalledAt = chain.blocks[Math.floor(0.75 * chain.blocks.length)] as MadeBlock;
    for (let at = chain.blocks.at(-20) as MadeBlock; this.#branch.length < 5; this.#branch.push(at))
      at = chain.rivalAfter(at);
  }

  /** Starts the peers, and enters them in the seeds. The last seed does not exist, and the first names a dead address. */
  async publish(internet: Internet, resolver: Resolver): Promise<void> {
    const start = async (kind: Kind): Promise<string> => {
      const host = internet.newHost();
      const port = await listen(createServer((socket) => this.#serve(socket, kind, true)));
      await internet.publish(host, MAINNET.port, port, kind === 'slow' ? SLOW_BYTES_PER_SECOND : Infinity);
      return host;
    };
    const seeds = MAINNET.seeds.slice(0, -1);
    resolver.addHost(seeds[0] ?? '', internet.newHost());
    for (const [index, kind] of SEEDED.entries()) {
      const [seed = '', host] = [seeds[index % seeds.length], await start(kind)];
      resolver.addHost(seed, host);
      if (KINDS[kind] === WITH_FILTERS) resolver.addHost(`x49.${seed}`, host);
    }
    while (this.#unseeded.length < UNSEEDED) this.#unseeded.push(await start('honest'));
  }

  /** Starts an honest peer on loopback, whose bytes are not counted, and returns its address. */
  async startPrivate(): Promise<string> {
    return `127.0.0.1:${await listen(createServer((socket) => this.#serve(socket, 'honest', false)))}`;
  }

  #serve(socket: Socket, kind: Kind, isCounted: boolean): void {
    if (isCounted) this.dialled.add(kind);
    const frames = new FrameReader(MAINNET.magic);
    const send = (message: BitcoinMessage): void => {
      const frame = encodeFrame(MAINNET.magic, message);
      if (isCounted && message.command === 'headers') this.headerBytes += frame.length;
      socket.write(frame);
    };
    const announce = (): void => {
      const { tip } = this.#chain;
      if (kind !== 'silent' && this.#tipOf(kind) === tip)
        send({ command: 'inv', items: [{ type: INVENTORY.block, hash: tip.hash }] });
    };
    this.#chain.on('block', announce);
    socket.setNoDelay().on('error', () => {});
    socket.on('close', () => this.#chain.off('block', announce));
    socket.on('data', (chunk: Buffer) => {
      for (const { message } of frames.push(chunk)) {
        if (message?.command === 'version') this.#greet(kind, message).forEach(send);
        else if (message !== undefined && kind !== 'silent') this.#answer(kind, message).forEach(send);
      }
    });
  }

  #tipOf(kind: Kind): MadeBlock {
    if (kind === 'stalled') return this.#stalledAt;
    return kind === 'fork' || kind === 'knots' ? (this.#branch.at(-1) as MadeBlock) : this.#chain.tip;
  }

  /** Returns the blocks of a peer's own chain between two heights, both included. */
  #blocksOf(kind: Kind, from: number, to: number): MadeBlock[] {
    const tip = this.#tipOf(kind);
    const own = this.#branch.includes(tip) ? this.#branch : [];
    return Array.from({ length: Math.max(0, Math.min(to, tip.height) - from + 1) }, (_, i) => from + i).flatMap(
      (height) => own.find((block) => block.height === height) ?? this.#chain.at(height) ?? [],
    );
  }

  #find(kind: Kind, hash: string): MadeBlock | undefined {
    const block = this.#chain.find(hash) ?? this.#branch.find((each) => each.hash === hash);
    return block && this.#blocksOf(kind, block.height, block.height)[0] === block ? block : undefined;
  }

  #greet(kind: Kind, version: MessageOf<'version'>): BitcoinMessage[] {
    const userAgent = new TextEncoder().encode(`/${kind}/`);
    return [
      { ...version, services: KINDS[kind], nonce: version.nonce ^ 1n, userAgent, height: this.#tipOf(kind).height },
      { command: 'wtxidrelay' },
      { command: 'verack' },
      { command: 'feefilter', satPerKvb: 100n },
    ];
  }

  #answer(kind: Kind, message: BitcoinMessage): BitcoinMessage[] {
    const filtered = ({ startHeight, stopHash }: MessageOf<'getcfilters' | 'getcfheaders'>): MadeBlock[] =>
      this.#blocksOf(kind, startHeight, this.#find(kind, stopHash)?.height ?? 0);
    const filterType = BASIC_FILTER;
    switch (message.command) {
      case 'ping':
        return [{ command: 'pong', nonce: message.nonce }];
      case 'getaddr':
        return [{ command: 'addrv2', addresses: this.#unseeded.map((host) => this.#addressOf(host)) }];
      case 'getheaders': {
        const known = message.locator.map((hash) => this.#find(kind, hash)).find((block) => block !== undefined);
        const height = known?.height ?? MAINNET.checkpoint.height;
        const blocks = this.#blocksOf(kind, height + 1, height + MAX_HEADERS);
        return [{ command: 'headers', headers: blocks.map(({ bytes }) => bytes) }];
      }
      case 'getcfheaders': {
        const filterHashes = filtered(message).map(({ filter }) => displayHash(hash256(filter)));
        return [
          { command: 'cfheaders', filterType, stopHash: message.stopHash, previousHeader: NO_HASH, filterHashes },
        ];
      }
      case 'getcfilters':
        return filtered(message).map(({ hash, filter }) => ({
          command: 'cfilter',
          filterType,
          blockHash: hash,
          filter,
        }));
      case 'getdata':
        return message.items.flatMap((item) => this.#give(kind, item));
      case 'inv':
        return this.#relays(kind) ? [{ command: 'getdata', items: message.items }] : [];
      case 'tx':
        try {
          this.#chain.accept(decodeTransaction(message.bytes));
        } catch (error) {
          // Bitcoin Core refuses in silence, and each transaction comes through several peers.
          if (!(error instanceof RejectedError)) throw error;
        }
        return [];
      default:
        return [];
    }
  }

  #relays(kind: Kind): boolean {
    return kind !== 'deaf' && this.#tipOf(kind) === this.#chain.tip;
  }

  #give(kind: Kind, item: InventoryItem): BitcoinMessage[] {
    const { tip, mempool } = this.#chain;
    if (item.type === INVENTORY.witnessBlock) {
      const block = this.#find(kind, item.hash);
      if (block === undefined || (kind === 'pruned' && block.height <= tip.height - KEPT_BY_PRUNED)) return [];
      return [{ command: 'block', bytes: bytesOfBlock(block) }];
    }
    const found = mempool.find(({ txid, wtxid }) => item.hash === txid || item.hash === wtxid);
    return [found && this.#relays(kind) ? { command: 'tx', bytes: found.raw } : { command: 'notfound', items: [item] }];
  }

  #addressOf(host: string): MessageOf<'addrv2'>['addresses'][number] {
    const address = Uint8Array.from(host.split('.'), Number);
    const { time } = this.#chain.tip;
    return { time, services: WITH_FILTERS, network: ADDRESS_NETWORKS.ipv4, address, port: MAINNET.port };
  }
}
