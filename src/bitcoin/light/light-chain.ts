import type { Transaction } from 'bitcoinjs-lib';
import { createActor } from 'xstate';
import { lightChainMachine } from '../../../machines/light/light-chain.machine.ts';
import type { Header } from '../../../protocols/bitcoin/header.ts';
import { INVENTORY, type BitcoinMessage } from '../../../protocols/bitcoin/messages.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import { localTime } from '../../common/local-time.ts';
import type { Block, BlockRef, Chain, ChainEvent, LightBackend } from '../chain/chain.ts';
import {
  ChainRpcError,
  ChainUnavailableError,
  FeeEstimateUnavailableError,
  NeedsFullNodeError,
} from '../chain/errors.ts';
import { DEFAULT_MAX_FEERATE_PER_KW, REGTEST_FALLBACK_FEERATE_PER_KW } from '../chain/rpc-chain.ts';
import { OLDEST_TIP_APART_MS, OLDEST_TIP_MS } from '../chain/tip-age.ts';
import { BlockSource } from './blocks.ts';
import { estimateFeeratePerKw, NEEDED_BLOCKS, sampleOf } from './fee-estimator.ts';
import { HeaderStore } from './header-store.ts';
import { HeaderSync } from './header-sync.ts';
import { LightFollower } from './light-follower.ts';
import { OutputIndex } from './output-index.ts';
import { PeerPool, type PeerPoolOptions } from './peer-pool.ts';
import type { Peer } from './peer.ts';
import { Race } from './race.ts';
import { Relay } from './relay.ts';
import { lightChainMigrations } from './schema.ts';

const LOOK_INTERVAL_MS = 1_000;
/** Peers announce new blocks. They are also asked at this interval, in case an announcement was lost. */
const ASK_INTERVAL_MS = 60_000;
/** A peer that lacks more blocks than this, a minute after they were known, is replaced. */
const MAX_BLOCKS_BEHIND = 6;
/** While fewer peers than this take transactions, those that do not are replaced. */
const WANTED_TAKERS = 4;
/** Bitcoin Core gives a `feefilter` of about 0.1 BTC/kvB while it downloads the chain. That is no mempool's floor. */
const MAX_FLOOR_SAT_PER_KVB = 1_000_000n;
const SLOW_CLOCK_SECONDS = 600;
/** This is bitcoind's code for a height that it does not have. */
const INVALID_PARAMETER = -8;

export interface LightChainOptions extends PeerPoolOptions {
  /** True to read the whole chain for `outputAt`, which only regtest is small enough for. */
  readonly findsOutputs?: boolean;
}

/** Implements `Chain` over Bitcoin's P2P protocol. It trusts the miners' work, and no peer. */
export class LightChain implements Chain {
  readonly light: LightBackend;
  readonly #options: PeerPoolOptions;
  readonly #store: HeaderStore;
  readonly #pool: PeerPool;
  readonly #sync: HeaderSync;
  readonly #race: Race;
  readonly #blocks: BlockSource;
  readonly #relay: Relay;
  readonly #outputs: OutputIndex | undefined;
  readonly #followers = new Set<LightFollower>();
  readonly #actor = createActor(lightChainMachine).start();
  #change = Promise.withResolvers<void>();
  #askedAtMs = 0;
  /** The height of the tip when all peers were last asked for headers. */
  #askedAtHeight = 0;
  #cancelTimer: () => void = () => {};

  /** `wasDamaged` is true if the database's file had to be repaired or replaced. */
  constructor(options: LightChainOptions, wasDamaged = false) {
    const { database, network, clock } = (this.#options = options);
    database.migrate('light-chain', lightChainMigrations);
    const store = (this.#store = new HeaderStore(database, network));
    const peers = (): Peer[] => this.#pool.ready;
    this.light = {
      fateOf: (txid) => this.#relay.fateOf(txid),
      peers: () =>
        peers().map(({ name, hasFilters, clockOffsetSeconds }) => ({ address: name, hasFilters, clockOffsetSeconds })),
      hadDamagedHeaders: wasDamaged || store.wasDamaged,
      findsOutputs: options.findsOutputs === true,
      isCustomSignet: network.name === 'signet' && network.checkpoint.height === 0,
    };
    this.#sync = new HeaderSync({ network, store, clock, onChange: () => this.#wake() });
    this.#race = new Race(clock);
    this.#blocks = new BlockSource({ network, store, race: this.#race, peers });
    this.#relay = new Relay(clock, peers);
    if (options.findsOutputs === true) this.#outputs = new OutputIndex(store, (ref) => this.#blocks.fetch(ref));
    this.#pool = new PeerPool(options, {
      onReady: (peer) => {
        this.#relay.greet(peer);
        this.#sync.poke(peer);
      },
      onMessage: (peer, message) => this.#take(peer, message),
      onEnd: () => this.#wake(),
    });
  }

  start(): void {
    this.#pool.start();
    this.#look();
  }

  stop(): void {
    this.#actor.send({ type: 'stop' });
    this.#cancelTimer();
    for (const follower of this.#followers) follower.stop();
    this.#pool.stop();
    this.#wake();
  }

  /** Resolves when `lack` is undefined. Rejects with the signal's reason. */
  async ready(signal?: AbortSignal): Promise<void> {
    for (; this.lack !== undefined; await this.#change.promise) {
      signal?.throwIfAborted();
      if (this.#isStopped) throw new ChainUnavailableError('the light chain was stopped');
    }
  }

  /** The height of the best header. */
  get height(): number {
    return this.#store.tip.height;
  }

  /** Says why the tip cannot be trusted yet, such as `header 2000 of 90000`. */
  get lack(): string | undefined {
    if (this.#pool.ready.length === 0) return this.absence;
    const claimed = median(this.#pool.ready.map(({ claimedHeight }) => claimedHeight)) ?? 0;
    if (this.#isKnown && (claimed <= this.height || this.staleness === undefined)) return this.staleness;
    return `header ${this.height} of ${Math.max(this.height, claimed)}`;
  }

  /** Says why no blocks can come now. */
  get absence(): string | undefined {
    if (this.#pool.ready.length > 0) return [...this.#followers].find(({ problem }) => problem !== undefined)?.problem;
    const { lastProblem } = this.#pool;
    return `no Bitcoin peer is connected${lastProblem === undefined ? ' yet' : ` (${lastProblem})`}`;
  }

  /** Says why there must be later blocks than the tip. On regtest blocks come only when somebody wants one. */
  get staleness(): string | undefined {
    const { clock, network } = this.#options;
    if (network.name === 'regtest') return undefined;
    const timeMs = this.#headerAt(this.height).time * 1_000;
    const isAlone = this.#pool.ready.length === 0;
    if (clock.now() - timeMs <= (isAlone ? OLDEST_TIP_APART_MS : OLDEST_TIP_MS)) return undefined;
    const why = isAlone ? 'no Bitcoin peer is connected' : 'no Bitcoin peer has announced a newer block';
    return `the last block is from ${localTime(timeMs)}, and ${why}`;
  }

  /** Says why the tip may not be the best one, although it looks new. */
  get doubt(): string | undefined {
    const { earlyHeader } = this.#sync;
    // Where work is cheap, one peer can make an early header. Most peers' clocks then agree with ours.
    const behindSeconds = median(this.#pool.ready.map(({ clockOffsetSeconds }) => clockOffsetSeconds)) ?? 0;
    if (earlyHeader === undefined || behindSeconds < SLOW_CLOCK_SECONDS) return undefined;
    return `a block was rejected, so check this machine's clock: ${earlyHeader}`;
  }

  /** Says why no transaction can get out, although peers are connected. */
  get broadcastProblem(): string | undefined {
    const { ready } = this.#pool;
    if (ready.length === 0 || !ready.every((peer) => this.#relay.isDeaf(peer))) return undefined;
    return ready.some(({ takesTransactions }) => takesTransactions)
      ? 'no Bitcoin peer has requested the transaction that we announced'
      : 'no Bitcoin peer accepts transactions (a bitcoind with blocksonly does not)';
  }

  async network(): Promise<string> {
    return this.#options.network.name;
  }

  async tip(): Promise<BlockRef> {
    if (!this.#isKnown) throw new ChainUnavailableError(`the chain is not known yet: ${this.lack}`);
    return this.#store.tip;
  }

  async blockAt(height: number): Promise<BlockRef> {
    return { height, hash: this.#headerAt(height).hash };
  }

  async blockTime(height: number): Promise<number> {
    return this.#headerAt(height).time;
  }

  fetchBlock(ref: BlockRef): Promise<Block> {
    return this.#blocks.fetch(ref);
  }

  follow(
    from: BlockRef | undefined,
    onEvent: (event: ChainEvent) => Promise<void>,
    onError: (error: Error) => void,
    onCaughtUp: () => void = () => {},
    watchedScripts: () => readonly Uint8Array[] | undefined = () => undefined,
  ): () => void {
    const follower = new LightFollower(
      {
        store: this.#store,
        race: this.#race,
        peers: () => this.#pool.ready,
        fetch: (ref) => this.#fetch(ref),
        isKnown: () => this.#isKnown,
        changed: () => this.#change.promise,
        onEvent,
        onCaughtUp,
        watchedScripts,
      },
      from,
    );
    const end = (): void => {
      follower.stop();
      this.#followers.delete(follower);
    };
    this.#followers.add(follower);
    Promise.resolve()
      .then(() => (from !== undefined && from.height < this.#store.firstHeight ? this.blockAt(from.height) : undefined))
      .then(() => follower.run())
      .catch((error: unknown) => {
        if (this.#followers.has(follower)) onError(error instanceof Error ? error : new Error(String(error)));
        end();
      });
    return end;
  }

  /** Without a peer the tip is not known, so no follower is caught up before new peers have told their headers. */
  refresh(): void {
    this.#askedAtMs = 0;
    this.#pool.renew();
  }

  async broadcast(transaction: Transaction): Promise<void> {
    this.#relay.send([transaction]);
  }

  async submitPackage(transactions: readonly Transaction[]): Promise<void> {
    if (transactions.length > 0) this.#relay.send(transactions);
  }

  async outputAt(blockHeight: number, transactionIndex: number, outputIndex: number): ReturnType<Chain['outputAt']> {
    if (this.#outputs === undefined) throw new NeedsFullNodeError('look up an output by its position in a block');
    return this.#outputs.outputAt(blockHeight, transactionIndex, outputIndex);
  }

  async unspentOutput(): Promise<never> {
    throw new NeedsFullNodeError('tell whether an output is unspent');
  }

  async mempoolSpends(
    outputs: readonly { readonly txid: DisplayTxid; readonly outputIndex: number }[],
    likely: readonly DisplayTxid[] = [],
  ): Promise<Transaction[]> {
    const outpoints = outputs.map(({ txid, outputIndex }) => `${txid}:${outputIndex}`);
    return outpoints.length === 0 ? [] : this.#relay.spendsOf(outpoints, likely);
  }

  async feeratePerKw(targetBlocks: number, whenMissing?: () => number | undefined): Promise<number> {
    const floor = await this.floorFeeratePerKw();
    const { name } = this.#options.network;
    // Nobody competes for the blocks of regtest.
    const least = name === 'regtest' ? Math.max(floor, REGTEST_FALLBACK_FEERATE_PER_KW) : floor;
    await this.#sampleNewest();
    const estimate =
      estimateFeeratePerKw(this.#store.samples(), targetBlocks, floor) ??
      (name === 'regtest' ? undefined : whenMissing?.());
    if (estimate === undefined && name === 'main') throw new FeeEstimateUnavailableError(targetBlocks);
    return Math.min(Math.max(estimate ?? least, least), DEFAULT_MAX_FEERATE_PER_KW);
  }

  /** Returns the median of the peers' floors, and of two the lower, so that no single peer can raise it. */
  async floorFeeratePerKw(): Promise<number> {
    const floors = this.#pool.ready.flatMap(({ floorSatPerKvb: floor }) =>
      floor === undefined || floor > MAX_FLOOR_SAT_PER_KVB ? [] : [surelyRelayedPerKw(floor)],
    );
    const isTrusted = floors.length >= Math.min(2, this.#pool.wanted);
    return Math.max(FLOOR_FEERATE_PER_KW, (isTrusted ? median(floors) : undefined) ?? 0);
  }

  get #isKnown(): boolean {
    return this.#actor.getSnapshot().matches('following');
  }

  get #isStopped(): boolean {
    return this.#actor.getSnapshot().matches('stopped');
  }

  /** Fetches those of the newest blocks that no follower has read, as after a first start. */
  async #sampleNewest(): Promise<void> {
    const store = this.#store;
    const sampled = new Set(store.samples().map(({ height }) => height));
    const from = Math.max(store.firstHeight + 1, this.height - NEEDED_BLOCKS + 1);
    for (const [i, hash] of store.hashes(from, this.height).entries()) {
      if (!sampled.has(from + i)) await this.#fetch({ height: from + i, hash });
    }
  }

  async #fetch(ref: BlockRef): Promise<Block> {
    const block = await this.#blocks.fetch(ref);
    if (this.#isStopped) throw new ChainUnavailableError('the light chain was stopped');
    if (ref.height > this.height - NEEDED_BLOCKS && this.#store.heightOf(ref.hash) !== undefined) {
      this.#store.addSample(sampleOf(this.#options.network, block));
      this.#relay.confirm(block);
    }
    return block;
  }

  #headerAt(height: number): Header {
    const { firstHeight } = this.#store;
    if (height < firstHeight) throw new NeedsFullNodeError(`read blocks below its checkpoint, which is ${firstHeight}`);
    const header = this.#store.at(height);
    if (header === undefined) throw new ChainRpcError(INVALID_PARAMETER, 'Block height out of range');
    return header;
  }

  #take(peer: Peer, message: BitcoinMessage): void {
    // Peers are not asked to announce by headers (BIP 130), so that every message `headers` answers a question.
    const isNews = message.command === 'inv' && message.items.some(({ type }) => type === INVENTORY.block);
    if (isNews) this.#sync.poke(peer);
    this.#relay.take(peer, message);
  }

  #look(): void {
    const { clock } = this.#options;
    this.#cancelTimer = clock.setTimer(LOOK_INTERVAL_MS, () => this.#look());
    if (clock.now() - this.#askedAtMs >= ASK_INTERVAL_MS) {
      this.#replaceWorstPeer();
      [this.#askedAtMs, this.#askedAtHeight] = [clock.now(), this.height];
      for (const peer of this.#pool.ready) this.#sync.poke(peer);
    }
    this.#wake();
  }

  /** Only one peer goes each minute, so that whoever has made a few headers cannot drive out all others at once. */
  #replaceWorstPeer(): void {
    const { ready } = this.#pool;
    const least = Math.min(this.#askedAtHeight, this.height) - MAX_BLOCKS_BEHIND;
    const behind = ready.find(
      (peer) => this.#sync.hasHeard(peer) && (peer.best?.height ?? this.#store.firstHeight) < least,
    );
    if (behind !== undefined) return this.#pool.replace(behind, 'it stays behind the chain');
    const deaf = ready.filter((peer) => this.#relay.isDeaf(peer));
    // A peer that takes no transactions still gives blocks, so it goes only when its place is needed.
    const isNeeded = ready.length >= this.#pool.wanted && ready.length - deaf.length < WANTED_TAKERS;
    if (isNeeded && deaf[0] !== undefined) this.#pool.replace(deaf[0], 'it does not accept transactions');
  }

  #wake(): void {
    const { ready, wanted: numWanted } = this.#pool;
    const numHeard = ready.filter((peer) => this.#sync.hasHeard(peer)).length;
    const nowMs = this.#options.clock.now();
    this.#actor.send({ type: 'counted', nowMs, numWanted, numReady: ready.length, numHeard });
    this.#change.resolve();
    this.#change = Promise.withResolvers<void>();
  }
}

/**
 * Returns a feerate that a peer with this `feefilter` relays. To hide its mempool, Bitcoin Core rounds its floor to
 * steps of a tenth, and mostly down (`FeeFilterRounder`). The usual minimum of 1 sat/vB is no such step, and is exact.
 */
const surelyRelayedPerKw = (filterSatPerKvb: bigint): number =>
  Math.ceil((filterSatPerKvb === 1_000n ? 1_000 : (Number(filterSatPerKvb) + 1) * 1.1) / 4);

const median = (values: readonly number[]): number | undefined =>
  values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)];
