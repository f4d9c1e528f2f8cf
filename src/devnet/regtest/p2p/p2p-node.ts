/** Lets the embedded chain answer Bitcoin's P2P protocol, as Bitcoin Core answers a peer that has dialled it. */
import type { Transaction } from 'bitcoinjs-lib';
import { FrameReader } from '../../../../protocols/bitcoin/framing.ts';
import {
  INVENTORY,
  PROTOCOL_VERSION,
  SERVICES,
  type BitcoinMessage,
  type InventoryItem,
  type MessageOf,
} from '../../../../protocols/bitcoin/messages.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { BITCOIN_NETWORKS } from '../../../bitcoin/light/networks.ts';
import { decodeTransaction } from '../consensus/transaction.ts';
import type { EmbeddedChain } from '../embedded-chain.ts';
import { BlockService, Misbehaviour } from './blocks.ts';
import { trueFilters, type FilterIndex } from './filter-index.ts';
import { Rejects, Relay } from './relay.ts';

const USER_AGENT = new TextEncoder().encode('/Runnel embedded chain/');
const NOWHERE = { services: 0n, ip: new Uint8Array(16), port: 0 };

export interface P2pNodeOptions {
  /** The node serves these filters (default: the true ones). With `false` it serves none. */
  readonly filters?: FilterIndex | false;
  /**
   * The node waits this long before it requests an announced transaction, and twice as long for an orphan's parent.
   * Bitcoin Core waits 2,000 ms. The default is none, since test chains mine their blocks within moments.
   */
  readonly requestDelayMs?: number;
  /** The node ignores the transactions of peers for which this returns true. */
  readonly refuses?: ((transaction: Transaction) => boolean) | undefined;
}

/** The way to one peer. */
export interface PeerLink {
  send(message: BitcoinMessage): void;
  /** Called once at most, when the node ends the connection. */
  disconnect(reason: string): void;
}

/** One Bitcoin node. Several may share a chain, and then have the same mempool at every moment. */
export class P2pNode {
  readonly chain: EmbeddedChain;
  readonly filters: FilterIndex | undefined;
  readonly requestDelayMs: number;
  readonly refuses: P2pNodeOptions['refuses'];
  readonly rejects = new Rejects();

  constructor(chain: EmbeddedChain, { filters = trueFilters, requestDelayMs = 0, refuses }: P2pNodeOptions = {}) {
    this.chain = chain;
    this.filters = filters === false ? undefined : filters;
    this.requestDelayMs = requestDelayMs;
    this.refuses = refuses;
  }

  accept(link: PeerLink): P2pSession {
    return new P2pSession(this, link);
  }
}

/** One connection of a `P2pNode`. */
export class P2pSession {
  readonly #node: P2pNode;
  readonly #link: PeerLink;
  readonly #reader = new FrameReader(BITCOIN_NETWORKS.regtest.magic);
  readonly #blocks: BlockService;
  readonly #relay: Relay;
  #state: 'awaitingVersion' | 'awaitingVerack' | 'open' | 'ended' = 'awaitingVersion';
  /** BIP 37: a peer may ask for no transactions in its `version`. */
  #wantsTransactions = true;
  #isTellingDue = false;

  constructor(node: P2pNode, link: PeerLink) {
    this.#node = node;
    this.#link = link;
    this.#blocks = new BlockService(node.chain.state, node.filters);
    this.#relay = new Relay(node.chain, node.rejects, {
      send: (message) => {
        const isUnwanted = !this.#wantsTransactions && message.command === 'inv';
        if (!isUnwanted) this.#send([message]);
      },
      later: (delays, callback) => this.#later(delays * node.requestDelayMs, callback),
    });
  }

  /** Takes bytes from the peer. */
  receive(chunk: Uint8Array): void {
    try {
      for (const { message } of this.#reader.push(chunk)) if (message !== undefined) this.#handle(message);
    } catch (error) {
      if (!(error instanceof Misbehaviour || error instanceof RunnelError)) throw error;
      if (this.#state !== 'ended') this.#link.disconnect(error.message);
      this.end();
    }
  }

  /** Call this when the connection has ended. */
  end(): void {
    this.#state = 'ended';
    this.#node.chain.changeListeners.delete(this.#changed);
  }

  /** The chain calls this in the midst of its work, so the peer is told afterwards. */
  readonly #changed = (): void => {
    if (this.#isTellingDue) return;
    this.#isTellingDue = true;
    this.#later(0, () => {
      this.#isTellingDue = false;
      this.#send(this.#blocks.news());
      this.#relay.tell();
    });
  };

  #handle(message: BitcoinMessage): void {
    if (this.#state === 'awaitingVersion' && message.command === 'version') this.#greet(message);
    else if (this.#state === 'awaitingVerack') this.#negotiate(message);
    else if (this.#state === 'open') this.#answer(message);
  }

  #greet({ version, relay, nonce }: MessageOf<'version'>): void {
    const { chain, filters } = this.#node;
    const services =
      SERVICES.network | SERVICES.networkLimited | SERVICES.witness | (filters ? SERVICES.compactFilters : 0n);
    this.#state = 'awaitingVerack';
    this.#wantsTransactions = relay;
    const features: BitcoinMessage[] = [{ command: 'wtxidrelay' }, { command: 'sendaddrv2' }];
    this.#send([
      {
        command: 'version',
        version: PROTOCOL_VERSION,
        services,
        time: BigInt(chain.nowS),
        receiver: NOWHERE,
        sender: { ...NOWHERE, services },
        // The nonce only tells a node that it has not dialled itself.
        nonce: nonce ^ 1n,
        userAgent: USER_AGENT,
        height: chain.state.tip.height,
        relay: true,
      },
      ...(version >= PROTOCOL_VERSION ? features : []),
      { command: 'verack' },
    ]);
  }

  /** Other messages are ignored until the handshake is over. */
  #negotiate({ command }: BitcoinMessage): void {
    if (command === 'wtxidrelay') this.#relay.usesWtxids = true;
    if (command === 'sendheaders') this.#blocks.prefersHeaders = true;
    if (command !== 'verack') return;
    this.#state = 'open';
    this.#node.chain.changeListeners.add(this.#changed);
    this.#send([{ command: 'ping', nonce: 1n }, ...this.#blocks.news()]);
    this.#relay.tell();
  }

  #answer(message: BitcoinMessage): void {
    switch (message.command) {
      // BIP 339 and BIP 155 allow these only before `verack`.
      case 'wtxidrelay':
      case 'sendaddrv2':
        throw new Misbehaviour(`it sent ${message.command} after verack`);
      case 'sendheaders':
        return void (this.#blocks.prefersHeaders = true);
      case 'feefilter':
        return void (this.#relay.peerFilterSatPerKvb = message.satPerKvb);
      case 'ping':
        return this.#send([{ command: 'pong', nonce: message.nonce }]);
      case 'getheaders':
        return this.#send(this.#blocks.headers(message));
      case 'getcfheaders':
        return this.#send(this.#blocks.filterHeaders(message));
      case 'getcfilters':
        return this.#send(this.#blocks.filters(message));
      case 'getdata':
        return this.#serve(message.items);
      case 'inv':
        return this.#relay.announced(message.items);
      case 'notfound':
        return this.#relay.notFound(message.items);
      case 'tx': {
        const decoded = decodeTransaction(message.bytes);
        return this.#node.refuses?.(decoded.transaction) === true ? undefined : this.#relay.receive(decoded);
      }
      default:
    }
  }

  #serve(items: readonly InventoryItem[]): void {
    const missing: InventoryItem[] = [];
    for (const item of items) {
      if (this.#state === 'ended') return;
      if (item.type === INVENTORY.block || item.type === INVENTORY.witnessBlock) this.#send(this.#blocks.block(item));
      else if (this.#wantsTransactions) {
        const bytes = this.#relay.find(item);
        if (bytes === undefined) missing.push(item);
        else this.#send([{ command: 'tx', bytes }]);
      }
    }
    if (missing.length > 0) this.#send([{ command: 'notfound', items: missing }]);
  }

  #send(messages: readonly BitcoinMessage[]): void {
    for (const message of messages) if (this.#state !== 'ended') this.#link.send(message);
  }

  #later(delayMs: number, callback: () => void): void {
    this.#node.chain.clock.setTimer(delayMs, () => {
      if (this.#state !== 'ended') callback();
    });
  }
}
