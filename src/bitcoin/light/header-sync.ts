import { HEADER_BYTES, readHeader, workOf, type Header } from '../../../protocols/bitcoin/header.ts';
import { MAX_HEADERS, NO_HASH, PROTOCOL_VERSION, type BitcoinMessage } from '../../../protocols/bitcoin/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { ChainUnavailableError } from '../chain/errors.ts';
import { askForBlock } from './blocks.ts';
import { faultOfHeader } from './header-rules.ts';
import type { HeaderStore } from './header-store.ts';
import type { BitcoinNetwork } from './networks.ts';
import { PeerLie, type Peer } from './peer.ts';
import { PATIENCE_MS, whenStalling } from './stalling.ts';

/** A branch that is longer than our chain by this much, and still has less work, is not followed any further. */
const MAX_WEAK_LEAD = 4_032;
/** Peers that claim so many blocks more than we have take turns, so that each header comes only once. */
const FAR_AHEAD = 200;

export interface HeaderSyncOptions {
  readonly network: BitcoinNetwork;
  readonly store: HeaderStore;
  readonly clock: Clock;
  /** Called when the tip has changed, or a peer has told all that it has. */
  readonly onChange: () => void;
}

/** Headers of a peer that leave our chain above the block `base`. */
interface Branch {
  readonly baseHeight: number;
  readonly baseHash: string;
  readonly headers: Header[];
}

/** How far a peer's headers have been read. */
interface Reading {
  readonly branch: Branch | undefined;
  readonly height: number;
}

/** Asks each peer for its headers, checks them, and keeps the chain with the most work. */
export class HeaderSync {
  /** Says why a header was refused that may be right, if our clock is wrong. */
  earlyHeader: string | undefined;
  readonly #options: HeaderSyncOptions;
  /** The peers that are being asked, each with whether it must be asked once more after that. */
  readonly #asking = new Map<Peer, boolean>();
  readonly #heard = new WeakSet<Peer>();
  /** The first request to each peer, until it is answered or repeated. */
  readonly #unanswered = new WeakMap<Peer, BitcoinMessage>();
  /** Resolves when the last peer in line has had its turn. */
  #lastTurn: Promise<void> = Promise.resolve();

  constructor(options: HeaderSyncOptions) {
    this.#options = options;
  }

  /** Tells whether the peer has once told all its headers. */
  hasHeard(peer: Peer): boolean {
    return this.#heard.has(peer);
  }

  /** Asks a peer for new headers. Calls that come while it is being asked make one more round. */
  poke(peer: Peer): void {
    const isBusy = this.#asking.has(peer);
    if (this.#asking.get(peer) === false) void this.#repeatIfIgnored(peer);
    this.#asking.set(peer, isBusy);
    if (isBusy) return;
    void this.#readAll(peer)
      .then(() => this.#heard.add(peer))
      .catch((error: unknown) => {
        if (!(error instanceof ChainUnavailableError))
          peer.end(error instanceof Error ? error.message : String(error), error instanceof PeerLie);
      })
      .then(() => {
        const isDue = this.#asking.get(peer) === true;
        this.#asking.delete(peer);
        if (isDue && peer.isReady) this.poke(peer);
        this.#options.onChange();
      });
  }

  /** btcd ignores the request until it has caught up. A node answers in order, so a pong without headers shows that. */
  async #repeatIfIgnored(peer: Peer): Promise<void> {
    const request = this.#unanswered.get(peer);
    if (request === undefined) return;
    await peer.ping();
    if (this.#unanswered.delete(peer)) peer.send(request);
  }

  async #readAll(peer: Peer): Promise<void> {
    const { store } = this.#options;
    for (let reading: Reading | undefined = { branch: undefined, height: -1 }; reading !== undefined;) {
      const isFarAhead = peer.claimedHeight > store.tip.height + FAR_AHEAD;
      reading = await (isFarAhead ? this.#readInTurn(peer, reading) : this.#read(peer, reading));
    }
    peer.isInLine = false;
  }

  /** A peer keeps its turn while it quickly gives new headers. The turn of one that stalls ends without its answer. */
  async #readInTurn(peer: Peer, reading: Reading): Promise<Reading | undefined> {
    const { store, clock } = this.#options;
    const [before, turn] = [this.#lastTurn, Promise.withResolvers<void>()];
    this.#lastTurn = turn.promise;
    peer.isInLine = true;
    await before;
    try {
      for (;;) {
        const [askedAtMs, { height }] = [clock.now(), store.tip];
        const cancel = whenStalling(clock, [peer], () => {
          peer.isInLine = false;
          turn.resolve();
        });
        const next = await this.#read(peer, reading).finally(cancel);
        if (next === undefined || store.tip.height <= height || clock.now() - askedAtMs >= PATIENCE_MS) return next;
        reading = next;
      }
    } finally {
      turn.resolve();
    }
  }

  /** Asks for one message of headers. Returns undefined if the peer has no more. */
  async #read(peer: Peer, { branch, height: reachedHeight }: Reading): Promise<Reading | undefined> {
    const { store, network, onChange } = this.#options;
    if (!peer.isReady) return undefined;
    const own = store.locator(peer.best?.height ?? peer.claimedHeight);
    const last = branch?.headers.at(-1);
    const locator = last === undefined ? own : [last.hash, ...own];
    const request = { command: 'getheaders', version: PROTOCOL_VERSION, locator, stopHash: NO_HASH } as const;
    if (peer.best === undefined && !this.hasHeard(peer)) this.#unanswered.set(peer, request);
    const raw = await peer.ask(request, (each) => (each.command === 'headers' ? { value: each.headers } : undefined));
    this.#unanswered.delete(peer);
    const headers = raw.map(readHeader);
    const [first] = headers;
    if (first === undefined || !peer.isReady) return undefined;
    if (first.previousHash !== last?.hash) branch = undefined;
    branch = this.#onOurChain(branch ?? this.#branchAt(first));
    const count = this.#extend(branch, headers);
    const height = branch.baseHeight + branch.headers.length;
    const tip = branch.headers.at(-1);
    const hash = tip?.hash ?? branch.baseHash;
    if (this.#isBetter(branch)) {
      // Work is cheap on a signet. A block's signature covers its parent's hash, and so vouches for all before it.
      if (network.signetChallenge !== undefined) await askForBlock(peer, network, { height, hash });
      if (this.#isBetter((branch = this.#onOurChain(branch)))) store.replaceAbove(branch.baseHeight, branch.headers);
      branch = undefined;
    } else if (tip === undefined) branch = undefined;
    // By announcing blocks, a peer can have the same headers read again and again.
    if (height <= (peer.best?.height ?? -1)) peer.charge(raw.length * HEADER_BYTES);
    peer.best = { height, hash };
    onChange();
    if (count < MAX_HEADERS || height <= reachedHeight) return undefined;
    if (height <= store.tip.height + MAX_WEAK_LEAD) return { branch, height };
    peer.end('its chain has less work than ours');
    return undefined;
  }

  #branchAt({ previousHash }: Header): Branch {
    const baseHeight = this.#options.store.heightOf(previousHash);
    // This is no lie: the peer may be below our checkpoint, or our chain may have changed since the question.
    if (baseHeight === undefined) throw new Error('its headers do not continue a block of our chain');
    return { baseHeight, baseHash: previousHash, headers: [] };
  }

  /** Returns the branch without the headers that our chain has gained meanwhile. */
  #onOurChain(branch: Branch): Branch {
    const { store } = this.#options;
    if (store.heightOf(branch.baseHash) === undefined)
      throw new Error('our chain changed while it was sending headers');
    const found = branch.headers.findIndex(({ hash }) => store.heightOf(hash) === undefined);
    const known = found === -1 ? branch.headers.length : found;
    const baseHash = branch.headers[known - 1]?.hash ?? branch.baseHash;
    return { baseHeight: branch.baseHeight + known, baseHash, headers: branch.headers.slice(known) };
  }

  /** Checks headers and appends them, up to the first that is too early. Returns how many it took. */
  #extend(branch: Branch, headers: readonly Header[]): number {
    const { store, network, clock } = this.#options;
    const stored = new Map<number, Header | undefined>();
    const ancestorAt = (height: number): Header | undefined => {
      if (height > branch.baseHeight) return branch.headers[height - branch.baseHeight - 1];
      if (!stored.has(height)) stored.set(height, store.at(height));
      return stored.get(height);
    };
    const startHeight = branch.baseHeight + branch.headers.length + 1;
    const ours = branch.headers.length === 0 ? store.hashes(startHeight, startHeight + headers.length - 1) : [];
    for (const [i, header] of headers.entries()) {
      // What our chain has was checked before.
      if (branch.headers.length === 0 && header.hash === ours[i]) {
        Object.assign(branch, { baseHeight: startHeight + i, baseHash: header.hash });
        continue;
      }
      const fault = faultOfHeader(network, header, startHeight + i, ancestorAt, clock.now());
      this.earlyHeader = fault?.isEarly === true ? fault.reason : undefined;
      if (fault?.isEarly === true) return i;
      if (fault !== undefined) throw new PeerLie(`it sent an invalid header: ${fault.reason}`);
      branch.headers.push(header);
    }
    return headers.length;
  }

  #isBetter({ baseHeight, headers }: Branch): boolean {
    const work = headers.reduce((sum, { bits }) => sum + workOf(bits), 0n);
    return !this.#options.store.hasWorkAbove(baseHeight, work);
  }
}
