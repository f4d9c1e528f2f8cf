/** Relays transactions between the mempool and one peer, by the rules of Bitcoin Core 29. Nothing is ever refused aloud. */
import { INVENTORY, type BitcoinMessage, type InventoryItem } from '../../../../protocols/bitcoin/messages.ts';
import type { BlockNode } from '../block-node.ts';
import type { ChainTransaction } from '../consensus/transaction.ts';
import type { EmbeddedChain } from '../embedded-chain.ts';
import { MIN_RELAY_FEERATE_SAT_PER_KVB } from '../mempool/floor.ts';
import { entryFeerate, type MempoolEntry } from '../mempool/pool.ts';
import { RejectedError } from '../rejection.ts';

const MAX_ORPHANS = 100;
/** Bitcoin Core keeps an orphan for 20 minutes. Test chains mine faster, so blocks measure that time here. */
const ORPHAN_BLOCKS = 2;
/** A transaction is not requested again while a request of this age is unanswered. */
const REQUEST_MS = 60_000;
/** Bitcoin Core rounds its `feefilter` to steps of this factor from this feerate on, mostly down. */
const [FILTER_STEP, LOWEST_FILTER_SAT_PER_KVB] = [1.1, 500];

export interface RelayPeer {
  send(message: BitcoinMessage): void;
  /** Calls back after so many of the delays that Bitcoin Core puts before a request to an inbound peer. */
  later(delays: number, callback: () => void): void;
}

/** Remembers what a node has rejected. It forgets all with each new tip, which may make the transactions valid. */
export class Rejects {
  /** These wtxids and txids are not looked at again. */
  readonly final = new Set<string>();
  /** These wtxids, and pairs of them, paid too little. A child may still pay for them. */
  readonly reconsiderable = new Set<string>();
  #tip: BlockNode | undefined;

  at(tip: BlockNode): this {
    if (tip === this.#tip) return this;
    this.#tip = tip;
    this.final.clear();
    this.reconsiderable.clear();
    return this;
  }
}

export class Relay {
  /** BIP 339 */
  usesWtxids = false;
  /** BIP 133: the peer wants to hear of no transaction that pays less. */
  peerFilterSatPerKvb = 0n;
  readonly #chain: EmbeddedChain;
  readonly #nodeRejects: Rejects;
  readonly #peer: RelayPeer;
  /** The peer may ask for these entries, since their turn to be announced has passed. */
  readonly #offered: WeakSet<MempoolEntry>;
  /** The peer has sent these, so they are not announced to it. */
  readonly #received = new WeakSet<ChainTransaction>();
  /** These transactions lack a parent. The key is the wtxid, and the oldest comes first. */
  readonly #orphans = new Map<string, { readonly transaction: ChainTransaction; readonly height: number }>();
  readonly #requestedMs = new Map<string, number>();
  #filterSatPerKvb: bigint | undefined;

  constructor(chain: EmbeddedChain, rejects: Rejects, peer: RelayPeer) {
    this.#chain = chain;
    this.#nodeRejects = rejects;
    this.#peer = peer;
    this.#offered = new WeakSet(chain.mempool.entries());
  }

  get #rejects(): Rejects {
    return this.#nodeRejects.at(this.#chain.state.tip);
  }

  /** Tells the peer of a new floor and of new transactions, and gives orphans their new parents. */
  tell(): void {
    const { floor, nowS, mempool, state } = this.#chain;
    const satPerKvb = filterOf(floor.feerate(nowS));
    if (satPerKvb !== this.#filterSatPerKvb) this.#peer.send({ command: 'feefilter', satPerKvb });
    this.#filterSatPerKvb = satPerKvb;
    for (const [wtxid, { height }] of this.#orphans)
      if (state.tip.height >= height + ORPHAN_BLOCKS) this.#orphans.delete(wtxid);
    const items: InventoryItem[] = [];
    for (const entry of mempool.entries()) {
      if (this.#offered.has(entry)) continue;
      this.#offered.add(entry);
      const { transaction } = entry;
      for (const child of this.#childrenOf(transaction)) this.#judge(child);
      if (this.#received.has(transaction) || entryFeerate(entry) < this.peerFilterSatPerKvb) continue;
      const { txid, wtxid } = transaction;
      items.push(this.usesWtxids ? { type: INVENTORY.wtx, hash: wtxid } : { type: INVENTORY.tx, hash: txid });
    }
    if (items.length > 0) this.#peer.send({ command: 'inv', items });
  }

  /** Requests what the peer has announced. BIP 339 allows each peer only one kind of id. */
  announced(items: readonly InventoryItem[]): void {
    const [announced, type] = this.usesWtxids ? [INVENTORY.wtx, INVENTORY.wtx] : [INVENTORY.tx, INVENTORY.witnessTx];
    const hashes = items.filter((item) => item.type === announced).map(({ hash }) => hash);
    for (const hash of hashes) {
      const orphan = this.#orphans.get(hash);
      if (orphan !== undefined) this.#requestParents(orphan.transaction);
    }
    const wanted = hashes.filter((hash) => !this.#rejects.reconsiderable.has(hash));
    this.#request(type, wanted, 1);
  }

  notFound(items: readonly InventoryItem[]): void {
    for (const { hash } of items) this.#requestedMs.delete(hash);
  }

  /** Returns a transaction of the mempool or of the newest block, as the peer has asked for it. */
  find({ type, hash }: InventoryItem): Uint8Array | undefined {
    const { mempool, state } = this.#chain;
    const offered = [...mempool.entries()].filter((entry) => this.#offered.has(entry));
    const found = [...offered.map(({ transaction }) => transaction), ...state.tip.block.transactions].find(
      ({ txid, wtxid }) => hash === (type === INVENTORY.wtx ? wtxid : txid),
    );
    return found && (type === INVENTORY.tx ? withoutWitness(found) : found.raw);
  }

  receive(transaction: ChainTransaction): void {
    const { txid, wtxid } = transaction;
    this.#received.add(transaction);
    for (const hash of [txid, wtxid]) this.#requestedMs.delete(hash);
    if (this.#has(wtxid)) return;
    if (this.#rejects.reconsiderable.has(wtxid)) this.#judgeWithChild(transaction);
    else this.#judge(transaction);
  }

  #judge(transaction: ChainTransaction): void {
    const { wtxid } = transaction;
    try {
      this.#chain.accept(transaction);
    } catch (error) {
      if (!(error instanceof RejectedError)) throw error;
      if (error.kind === 'missing_inputs') return this.#keepOrphan(transaction);
      if (error.kind !== 'reconsiderable') this.#rejects.final.add(wtxid);
      else {
        this.#rejects.reconsiderable.add(wtxid);
        this.#judgeWithChild(transaction);
      }
    }
    this.#orphans.delete(wtxid);
  }

  /** A parent that pays too little gets one more try, with the newest of its children among this peer's orphans. */
  #judgeWithChild(parent: ChainTransaction): void {
    const { reconsiderable } = this.#rejects;
    const child = this.#childrenOf(parent).findLast(({ wtxid }) => !reconsiderable.has(parent.wtxid + wtxid));
    if (child === undefined) return;
    reconsiderable.add(parent.wtxid + child.wtxid);
    const outcome = this.#chain.submitPackage([parent, child], undefined).outcomes.get(child.wtxid);
    if (outcome === undefined || (outcome.kind === 'rejected' && outcome.error.kind === 'missing_inputs')) return;
    this.#orphans.delete(child.wtxid);
  }

  #keepOrphan(transaction: ChainTransaction): void {
    const { txid, wtxid } = transaction;
    if (this.#orphans.has(wtxid)) return;
    const { final } = this.#rejects;
    if (parentsOf(transaction).some((parent) => final.has(parent))) return void final.add(txid).add(wtxid);
    this.#orphans.set(wtxid, { transaction, height: this.#chain.state.tip.height });
    const [oldest = ''] = this.#orphans.keys();
    if (this.#orphans.size > MAX_ORPHANS) this.#orphans.delete(oldest);
    this.#requestParents(transaction);
  }

  /** An input names its parent by txid, so the request does that too, whatever ids the peer announces. */
  #requestParents(orphan: ChainTransaction): void {
    this.#request(INVENTORY.witnessTx, parentsOf(orphan), 2);
  }

  #request(type: number, hashes: readonly string[], delays: number): void {
    if (hashes.length === 0) return;
    this.#peer.later(delays, () => {
      const nowMs = this.#chain.clock.now();
      for (const [hash, sinceMs] of this.#requestedMs)
        if (nowMs >= sinceMs + REQUEST_MS) this.#requestedMs.delete(hash);
      const due = hashes.filter((hash) => !this.#requestedMs.has(hash) && !this.#has(hash));
      for (const hash of due) this.#requestedMs.set(hash, nowMs);
      if (due.length > 0) this.#peer.send({ command: 'getdata', items: due.map((hash) => ({ type, hash })) });
    });
  }

  #has(hash: string): boolean {
    const { mempool, state } = this.#chain;
    if (this.#orphans.has(hash) || this.#rejects.final.has(hash) || state.locate(hash) !== undefined) return true;
    return [...mempool.entries()].some(({ transaction: { txid, wtxid } }) => hash === txid || hash === wtxid);
  }

  #childrenOf({ txid }: ChainTransaction): ChainTransaction[] {
    const orphans = [...this.#orphans.values()].map(({ transaction }) => transaction);
    return orphans.filter((orphan) => parentsOf(orphan).includes(txid));
  }
}

export function withoutWitness({ transaction }: ChainTransaction): Uint8Array {
  const copy = transaction.clone();
  copy.stripWitnesses();
  return copy.toBuffer();
}

const parentsOf = ({ spends }: ChainTransaction): string[] => [
  ...new Set(spends.map((key) => key.slice(0, key.indexOf(':')))),
];

/** The filter may lie a tenth below the floor, so a transaction that pays just the filter may be dropped. */
function filterOf(floorSatPerKvb: bigint): bigint {
  if (floorSatPerKvb <= MIN_RELAY_FEERATE_SAT_PER_KVB) return MIN_RELAY_FEERATE_SAT_PER_KVB;
  const steps = Math.floor(Math.log(Number(floorSatPerKvb) / LOWEST_FILTER_SAT_PER_KVB) / Math.log(FILTER_STEP));
  const rounded = BigInt(Math.floor(LOWEST_FILTER_SAT_PER_KVB * FILTER_STEP ** steps));
  return rounded > MIN_RELAY_FEERATE_SAT_PER_KVB ? rounded : MIN_RELAY_FEERATE_SAT_PER_KVB;
}
