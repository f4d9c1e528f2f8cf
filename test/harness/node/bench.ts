import { Transaction } from 'bitcoinjs-lib';
import { defaultPolicy } from '../../../machines/channel/policy.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import type { Block } from '../../../src/bitcoin/chain/chain.ts';
import type { Signer } from '../../../src/bitcoin/keys/signer-api.ts';
import { Wallet } from '../../../src/bitcoin/wallet/wallet.ts';
import { Dispatcher } from '../../../src/common/runtime/dispatcher.ts';
import { atOnce } from '../../../src/common/runtime/slices.ts';
import type { PaymentsEvent, Turn } from '../../../src/common/runtime/turn.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { ChainFeed } from '../../../src/lightning/chain/chain-feed.ts';
import { ChannelManager } from '../../../src/lightning/channels/channel-manager.ts';
import type { ChannelEffectHandlers } from '../../../src/lightning/channels/channel-outbox.ts';
import { ChannelStore } from '../../../src/lightning/channels/channel-store.ts';
import { defaultJournalLimits, type JournalLimits } from '../../../src/lightning/channels/journal.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { newAlias } from '../../../src/lightning/channels/opening/aliases.ts';
import { ChannelAccepter } from '../../../src/lightning/channels/opening/channel-accepter.ts';
import { ChannelOpener } from '../../../src/lightning/channels/opening/channel-opener.ts';
import { Backlog } from '../../../src/lightning/peers/backlog.ts';
import { PeerRouter } from '../../../src/lightning/peers/peer-router.ts';
import { REGTEST_CHAIN_HASH } from '../channel/pair.ts';
import { silentLog } from './node-parts.ts';

export const policy = { ...defaultPolicy, minimumDepth: 2 };
export const digest = (text: string): Uint8Array => sha256(new TextEncoder().encode(text));
export const idOf = (name: string): NodeId => hexOf(signerOf(name).node.nodeId);

/** What goes wrong, for as long as a test wants it to. */
export interface Fate {
  /** Called inside the turn's transaction, after everything was written. */
  beforeCommit?: () => void;
  /** Called whenever a channel needs its signer. */
  onSigner?: (channelIndex: number) => void;
}

/** Every bench of the present test. */
export const benches: Bench[] = [];

/**
 * The parts of a node that take what peers and the chain say, with a real store. Nothing happens before `turn` is
 * called. What leaves is noted, and must not leave before its turn is on disk.
 */
export class Bench {
  readonly nodeId = idOf('bob');
  readonly clock = new VirtualClock(1_000_000);
  readonly fate: Fate = {};
  /** What left, in order. */
  readonly left: ({ readonly to: NodeId; readonly message: Message } | string)[] = [];
  readonly payments: PaymentsEvent[] = [];
  readonly discarded: unknown[] = [];
  readonly releaseFailures: unknown[] = [];
  readonly broadcasts: Transaction[] = [];
  commits = 0;
  readonly database: Database;
  readonly channels: ChannelManager;
  readonly wallet: Wallet;
  readonly feed: ChainFeed;
  readonly opener: ChannelOpener;
  readonly accepter: ChannelAccepter;
  readonly router: PeerRouter;
  readonly dispatcher: Dispatcher;
  readonly store: ChannelStore;
  /** Who is connected. */
  readonly up = new Set<NodeId>();
  blockHeight = 100;
  readonly #journalLimits: JournalLimits;
  #scheduled: (() => void) | undefined;
  #isCommitted = false;
  #addresses = 0;

  constructor(database = openDatabase({ path: ':memory:' }), journalLimits = defaultJournalLimits) {
    this.database = database;
    this.#journalLimits = journalLimits;
    benches.push(this);
    const signer = this.#faultySigner(signerOf('bob'));
    this.store = new ChannelStore(database);
    this.channels = new ChannelManager({
      store: this.store,
      signer,
      clock: this.clock,
      policy,
      journalLimits,
    });
    atOnce(this.channels.load());
    this.channels.start(this.#world());
    this.wallet = new Wallet({ database, signer: signer.onchain, network: 'regtest', gapLimit: 2 });
    const streams = { all: () => [], blockConnected: () => {}, revertTo: () => {} };
    this.feed = new ChainFeed({
      slots: { outsideCoins: { handleChainEvent: () => {}, watchedScripts: () => [] } },
      database,
      wallet: this.wallet,
      channels: this.channels,
      streams,
      moneyFeed: { add: () => {} },
    });
    this.dispatcher = new Dispatcher({
      database: { reading: (work) => work(), transaction: (work) => this.#transaction(work) },
      schedule: (run) => void (this.#scheduled = run),
    });
    this.dispatcher.start({
      channels: this.channels,
      payments: { handle: (event) => void this.payments.push(event), persist: () => {}, reset: () => {} },
      others: [this.feed],
      onDiscarded: (error) => {
        this.discarded.push(error);
        this.opener.abortLost('the turn was discarded');
        this.accepter.forgetLost();
      },
      onReleaseFailed: (error) => void this.releaseFailures.push(error),
    });
    const send = (to: NodeId, messages: readonly Uint8Array[]): void => this.#send(to, messages);
    const opening = {
      channels: this.channels,
      dispatcher: this.dispatcher,
      clock: this.clock,
      chainHash: REGTEST_CHAIN_HASH,
      newScript: () => Uint8Array.from([0, 20, ...digest(`address ${this.#addresses++}`).subarray(0, 20)]),
      blockHeight: () => this.blockHeight,
      feeEstimate: () => 1_000,
      featuresWith: () => undefined,
      newAlias: () => newAlias(this.channels, (size) => new Uint8Array(size)),
    };
    this.opener = new ChannelOpener({
      ...opening,
      logger: silentLog,
      randomBytes: (size) => digest(`random ${this.left.length} ${this.commits}`).subarray(0, size),
      peers: {
        isUp: (nodeId) => this.up.has(nodeId),
        canFundTogether: () => false,
        fundsTogether: () => false,
        renegotiate: async () => {},
      },
      needsChange: () => false,
      fund: (requests) => this.#leave(`fund ${[...requests.keys()].join(' ')}`),
    });
    this.accepter = new ChannelAccepter({
      zeroFeeRefusal: () => peerText`this bench takes no zero-fee channel`,
      ...opening,
      channelPolicy: policy,
      zeroConfPeers: [],
      isJit: () => false,
      fundsTogether: () => false,
      risk: { mayUseUnconfirmed: () => true },
      send,
    });
    this.router = new PeerRouter({
      storage: { message: () => {}, mayBeLost: () => false },
      channels: this.channels,
      backlog: new Backlog(this.dispatcher, () => true),
      opener: this.opener,
      accepter: this.accepter,
      peerLog: () => silentLog,
      featuresWith: opening.featuresWith,
      send,
      disconnectBackoff: { request: ({ nodeId }) => this.#leave(`disconnect ${nodeId}`) },
      allowance: { refusal: () => undefined },
      onGossip: (nodeId) => void this.left.push(`gossip of ${nodeId}`),
      onStream: (nodeId, { type }) => void this.left.push(`${type} of ${nodeId}`),
      onOnionMessage: () => {},
      onLsps: () => {},
      onPeer: () => {},
    });
    for (const { index } of this.channels.all()) {
      this.dispatcher.submit({ to: 'channel', channelIndex: index, event: { type: 'restored' } });
    }
  }

  /** As after kill -9: a new process on the same disk. */
  restarted(): Bench {
    const next = new Bench(this.database, this.#journalLimits);
    next.blockHeight = this.blockHeight;
    next.turn();
    return next;
  }

  /** Runs turns until none waits. What a discarded one brought back from disk is told so with the next call. */
  turn(): void {
    for (const channelIndex of this.channels.takeReloaded()) {
      this.dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'restored' } });
    }
    for (let run = this.#scheduled; run !== undefined; run = this.#scheduled) {
      this.#scheduled = undefined;
      this.#isCommitted = false;
      run();
    }
  }

  connect(name: string): void {
    this.up.add(idOf(name));
    this.router.onPeerUp(idOf(name));
    this.turn();
  }

  disconnect(name: string): void {
    this.up.delete(idOf(name));
    this.router.onPeerDown(idOf(name));
    this.turn();
  }

  /** Queues a message of that peer's, without a turn. */
  queue(name: string, message: Message): void {
    this.router.onMessage(idOf(name), message, encodeMessage(message));
  }

  /** A message of that peer's, in a turn of its own; returns what left. */
  receive(name: string, message: Message): Message[] {
    const before = this.left.length;
    this.queue(name, message);
    this.turn();
    return this.left.slice(before).flatMap((each) => (typeof each === 'string' ? [] : [each.message]));
  }

  /** A block in a turn of its own. */
  block(block: Partial<Block> = {}): void {
    this.blockHeight = block.height ?? this.blockHeight + 1;
    const { blockHeight: height } = this;
    const whole = { height, hash: hashAt(height), previousHash: hashAt(height - 1), transactions: [], ...block };
    this.dispatcher.run((turn) => this.feed.handle({ type: 'blockConnected', block: whole }, turn));
    this.turn();
  }

  /** Takes the last block off. */
  unblock(): void {
    const block = { height: this.blockHeight, hash: hashAt(this.blockHeight) };
    this.blockHeight -= 1;
    const below = { height: this.blockHeight, hash: hashAt(this.blockHeight) };
    this.dispatcher.run((turn) => this.feed.handle({ type: 'blockDisconnected', block, below }, turn));
    this.turn();
  }

  run(work: (turn: Turn) => void): void {
    this.dispatcher.run(work);
    this.turn();
  }

  /** The only channel with that peer. */
  channelOf(name: string): LiveChannel {
    const [channel, ...more] = this.channels.ofPeer(idOf(name));
    if (channel === undefined || more.length > 0) throw new Error(`expected one channel with ${name}`);
    return channel;
  }

  /** Counts the rows of a table, or the entries in the rows of the journal. */
  count(table: 'channels' | 'journal' | 'htlcs'): number {
    const count = table === 'journal' ? 'sum(entries)' : 'count(*)';
    return this.database.get<{ count: number }>(`SELECT ${count} AS count FROM ${table}`)?.count ?? 0;
  }

  #faultySigner(signer: Signer): Signer {
    const channel: Signer['channel'] = (index) =>
      new Proxy(signer.channel(index), {
        get: (target, key) => {
          if (key !== 'publicKeys') this.fate.onSigner?.(index);
          const value: unknown = Reflect.get(target, key, target);
          return typeof value === 'function' ? value.bind(target) : value;
        },
      });
    return { ...signer, channel };
  }

  #transaction<T>(work: () => T): T {
    const result = this.database.transaction(() => {
      const done = work();
      this.fate.beforeCommit?.();
      return done;
    });
    this.#isCommitted = true;
    this.commits += 1;
    return result;
  }

  #send(to: NodeId, messages: readonly Uint8Array[]): void {
    for (const bytes of messages) this.#leave({ to, message: decodeMessage(bytes) });
  }

  #leave(what: Bench['left'][number]): void {
    if (!this.#isCommitted) throw new Error(`left before the commit: ${JSON.stringify(what)}`);
    this.left.push(what);
  }

  #world(): ChannelEffectHandlers {
    return {
      send: (to, messages) => this.#send(to, messages),
      // After a turn that was discarded links end too: that promises nothing.
      disconnect: (nodeId) => void this.left.push(`disconnect ${nodeId}`),
      requestDisconnect: ({ nodeId }) => void this.left.push(`disconnect ${nodeId}`),
      broadcastFunding: (raw) => {
        this.#leave('broadcast funding');
        this.broadcasts.push(Transaction.fromBuffer(raw));
      },
      broadcastChannelTx: (transaction) => {
        this.#leave('broadcast ending');
        this.broadcasts.push(transaction);
      },
      broadcastSplice: () => this.#leave('broadcast splice'),
      broadcastDualFunding: () => this.#leave('broadcast dual funding'),
      spliceFailed: () => {},
      fundChannel: (channelIndex, request) => this.opener.fund(channelIndex, request),
      releaseFunding: (channelIndex) => void this.left.push(`release ${channelIndex}`),
      announce: () => this.#leave('announce'),
      revoking: () => {},
      abandoning: () => {},
      changed: (channel) => {
        this.opener.changed(channel);
        this.accepter.changed(channel);
      },
    };
  }
}

export const hashAt = (height: number): string => hexOf(digest(`block ${height}`));

/** A bench to which these peers are connected. */
export function benchWith(...names: string[]): Bench {
  const bench = new Bench();
  for (const name of names) bench.connect(name);
  return bench;
}
