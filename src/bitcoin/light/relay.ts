import { Transaction } from 'bitcoinjs-lib';
import { INVENTORY, type BitcoinMessage, type InventoryItem } from '../../../protocols/bitcoin/messages.ts';
import { TransactionScanner } from '../../../protocols/bitcoin/transaction-layout.ts';
import { displayHash } from '../../../protocols/hex.ts';
import { MAX_SATOSHIS, type DisplayTxid } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Block } from '../chain/chain.ts';
import { ChainUnavailableError } from '../chain/errors.ts';
import type { Peer } from './peer.ts';

const CHECK_INTERVAL_MS = 3_000;
/** After so many checks a transaction goes to all peers but one, and after twice as many its fate is unknown. */
const CHECKS_PER_ROUND = 8;
/** A peer that takes transactions asks for a new one within this time. Bitcoin Core waits two seconds or four. */
const REQUEST_MS = 10_000;
/** A transaction is served, and an output is watched, for this long after the node last spoke of it. */
const KEEP_MS = 3_600_000;
/** `mempoolSpends` waits at most this long for the transactions that it asks for. */
const LIKELY_MS = 1_000;
/** Following a peer's mempool costs hundreds of megabytes a day, so only so many are followed. */
const FOLLOWED_PEERS = 2;
/** Parsing a witness item costs as much as receiving so many bytes, although it may take only one. */
const PARSED_ITEM_BYTES = 100;

interface Outgoing {
  readonly transaction: Transaction;
  readonly wtxid: string;
  readonly sentAtMs: number;
  /** The peers that were told of it. */
  readonly told: Set<Peer>;
  /** The peers that were told in the attempt before. Their request may still come. */
  readonly toldBefore: ReadonlySet<Peer> | undefined;
  readonly fate: PromiseWithResolvers<'relayed' | 'unknown'>;
  /** A peer has shown the transaction, or a block has it. */
  isKnown: boolean;
}

interface Watched {
  askedAtMs: number;
  /**
   * The last spend from each peer, by peer name, so that a misbehaving peer cannot evict another's spend. Spends are
   * kept as bytes, since a parsed transaction can take a hundred times as much memory.
   */
  readonly spends: Map<string, Uint8Array>;
}

const outpointsOf = ({ ins }: Transaction): string[] => ins.map(({ hash, index }) => `${displayHash(hash)}:${index}`);
const wtxidOf = (transaction: Transaction): string => displayHash(transaction.getHash(true));

/** Names a transaction as the peer knows it (BIP 339). `txidType` is the type for a peer that knows only txids. */
const itemFor = (peer: Peer, { transaction, wtxid }: Outgoing, txidType: number): InventoryItem =>
  peer.usesWtxids ? { type: INVENTORY.wtx, hash: wtxid } : { type: txidType, hash: transaction.getId() };

/** Sends the node's transactions to its peers, and looks into their mempools. */
export class Relay {
  readonly #clock: Clock;
  readonly #peers: () => readonly Peer[];
  readonly #outgoing = new Map<DisplayTxid, Outgoing>();
  readonly #watched = new Map<string, Watched>();
  readonly #followed = new Set<Peer>();
  /** The peers that have asked for a transaction of ours. */
  readonly #takers = new WeakSet<Peer>();
  /** The last transaction that each peer was told of, and that nobody turned out to have. */
  readonly #unseen = new WeakMap<Peer, DisplayTxid>();
  #turn = 0;

  constructor(clock: Clock, peers: () => readonly Peer[]) {
    this.#clock = clock;
    this.#peers = () => peers().filter((peer) => peer.takesTransactions);
  }

  /** Tells a new peer to announce no transactions (BIP 133), unless its mempool is needed. */
  greet(peer: Peer): void {
    peer.send({ command: 'feefilter', satPerKvb: MAX_SATOSHIS });
    this.#chooseFollowed();
  }

  /** Announces transactions, parents first, to half of the peers. The others show whether they were relayed. */
  send(transactions: readonly Transaction[]): void {
    const peers = this.#peers();
    if (peers.length === 0) throw new ChainUnavailableError('no connected Bitcoin peer accepts transactions');
    const at = this.#turn++ % peers.length;
    const order = [...peers.slice(at), ...peers.slice(0, at)];
    const told = new Set<Peer>();
    const entries = transactions.map((transaction): Outgoing => {
      const fate = Promise.withResolvers<'relayed' | 'unknown'>();
      const before = this.#outgoing.get(transaction.getId());
      const entry = {
        transaction,
        wtxid: wtxidOf(transaction),
        sentAtMs: this.#clock.now(),
        told,
        toldBefore: before?.told,
        fate,
        isKnown: false,
      };
      // Whoever waits for the fate of an earlier attempt gets that of this one.
      before?.fate.resolve(fate.promise);
      this.#outgoing.set(transaction.getId(), entry);
      return entry;
    });
    const announce = (targets: readonly Peer[]): void => {
      for (const peer of targets.filter((each) => !told.has(each))) {
        told.add(peer);
        // A parent below the peer's floor is refused at first. The peer asks for it again when it has the child, and
        // then judges the two together.
        peer.send({ command: 'inv', items: entries.map((entry) => itemFor(peer, entry, INVENTORY.tx)) });
      }
    };
    announce(order.slice(0, Math.ceil(order.length / 2)));
    const open = new Set(entries);
    for (const entry of entries) void entry.fate.promise.then(() => open.delete(entry));
    const isCurrent = (entry: Outgoing): boolean => this.#outgoing.get(entry.transaction.getId()) === entry;
    const check = (count: number): void => {
      for (const entry of open) if (!isCurrent(entry)) open.delete(entry);
      if (open.size === 0) {
        // The peers that were told may have passed it only to a witness of their own, so the others are told too.
        if (entries.some(isCurrent)) announce(this.#peers());
        return;
      }
      if (count > 2 * CHECKS_PER_ROUND) {
        // The only honest peer may be the one that was kept as a witness, or one that has come since.
        announce(this.#peers());
        const txids = [...open].map(({ transaction }) => transaction.getId());
        this.#clock.setTimer(REQUEST_MS, () => {
          for (const txid of txids) for (const peer of told) this.#unseen.set(peer, txid);
        });
        return open.forEach(({ fate }) => fate.resolve('unknown'));
      }
      if (count === CHECKS_PER_ROUND) announce(order.slice(0, -1));
      for (const peer of this.#witnesses(told))
        peer.send({ command: 'getdata', items: [...open].map((entry) => itemFor(peer, entry, INVENTORY.witnessTx)) });
      this.#clock.setTimer(CHECK_INTERVAL_MS, () => check(count + 1));
    };
    this.#clock.setTimer(CHECK_INTERVAL_MS, () => check(1));
  }

  /** Tells whether a peer says that it takes no transactions, or has never asked for one although one is waiting. */
  isDeaf(peer: Peer): boolean {
    if (!peer.takesTransactions) return true;
    return !this.#takers.has(peer) && this.#outgoing.get(this.#unseen.get(peer) ?? '')?.isKnown === false;
  }

  fateOf(txid: DisplayTxid): Promise<'relayed' | 'unknown'> {
    return this.#outgoing.get(txid)?.fate.promise ?? Promise.resolve('unknown');
  }

  /** Returns the spends of these outputs (`txid:index`) that peers have shown, and watches for more. */
  async spendsOf(outpoints: readonly string[], likely: readonly DisplayTxid[]): Promise<Transaction[]> {
    const watched = outpoints.map((outpoint) => {
      const entry = this.#watched.get(outpoint) ?? { askedAtMs: 0, spends: new Map() };
      entry.askedAtMs = this.#clock.now();
      this.#watched.set(outpoint, entry);
      return entry;
    });
    this.#chooseFollowed();
    if (likely.length > 0) {
      const items = likely.map((hash) => ({ type: INVENTORY.witnessTx, hash }));
      const answers = [...this.#followed].map((peer) => {
        peer.send({ command: 'getdata', items });
        // A node answers in order, so its pong comes after the transactions.
        return peer.ping();
      });
      const late = sleep(this.#clock, LIKELY_MS);
      await Promise.race([Promise.all(answers), late]);
    }
    const shown = new Set(watched.flatMap(({ spends }) => [...spends.values()]));
    const transactions = [...shown].map((bytes) => Transaction.fromBuffer(bytes));
    return [...new Map(transactions.map((each) => [wtxidOf(each), each])).values()];
  }

  take(peer: Peer, message: BitcoinMessage): void {
    if (message.command === 'getdata') this.#serve(peer, message.items);
    else if (message.command === 'tx') this.#see(peer, message.bytes);
    else if (message.command === 'inv' && this.#followed.has(peer)) {
      const [announced, type] = peer.usesWtxids ? [INVENTORY.wtx, INVENTORY.wtx] : [INVENTORY.tx, INVENTORY.witnessTx];
      const items = message.items.filter((item) => item.type === announced).map(({ hash }) => ({ type, hash }));
      if (items.length > 0) peer.send({ command: 'getdata', items });
    }
  }

  /** Notes what a new block has confirmed, and forgets what is old. */
  confirm({ transactions }: Block): void {
    const oldMs = this.#clock.now() - KEEP_MS;
    for (const [txid, { sentAtMs }] of this.#outgoing) if (sentAtMs < oldMs) this.#outgoing.delete(txid);
    for (const [outpoint, { askedAtMs }] of this.#watched) if (askedAtMs < oldMs) this.#watched.delete(outpoint);
    if (this.#outgoing.size + this.#watched.size > 0) {
      for (const transaction of transactions) {
        const own = this.#outgoing.get(transaction.getId());
        if (own !== undefined) own.isKnown = true;
        own?.fate.resolve('relayed');
        for (const outpoint of outpointsOf(transaction)) this.#watched.delete(outpoint);
      }
    }
    this.#chooseFollowed();
  }

  /** Returns the peers whose word shows that a transaction was relayed. If there is no other, those that were told do. */
  #witnesses(told: ReadonlySet<Peer>): readonly Peer[] {
    const others = this.#peers().filter((peer) => !told.has(peer));
    return others.length > 0 ? others : this.#peers();
  }

  #serve(peer: Peer, items: readonly InventoryItem[]): void {
    const asked = new Set(items.map(({ hash }) => hash));
    for (const [txid, { transaction, wtxid, told, toldBefore }] of this.#outgoing) {
      if ((told.has(peer) || toldBefore?.has(peer) === true) && (asked.has(txid) || asked.has(wtxid))) {
        this.#takers.add(peer);
        peer.send({ command: 'tx', bytes: transaction.toBuffer() });
      }
    }
  }

  #see(peer: Peer, bytes: Uint8Array): void {
    peer.charge(new TransactionScanner(bytes).transaction().numWitnessItems * PARSED_ITEM_BYTES);
    if (!peer.isReady) return;
    const transaction = Transaction.fromBuffer(bytes);
    const own = this.#outgoing.get(transaction.getId());
    if (own !== undefined) own.isKnown = true;
    if (own !== undefined && this.#witnesses(own.told).includes(peer)) own.fate.resolve('relayed');
    for (const outpoint of outpointsOf(transaction)) this.#watched.get(outpoint)?.spends.set(peer.name, bytes);
  }

  #chooseFollowed(): void {
    const wanted = this.#watched.size === 0 ? [] : this.#peers().slice(0, FOLLOWED_PEERS);
    for (const peer of this.#followed) {
      if (wanted.includes(peer)) continue;
      this.#followed.delete(peer);
      peer.send({ command: 'feefilter', satPerKvb: MAX_SATOSHIS });
    }
    for (const peer of wanted.filter((each) => !this.#followed.has(each))) {
      this.#followed.add(peer);
      peer.send({ command: 'feefilter', satPerKvb: 0n });
    }
  }
}
