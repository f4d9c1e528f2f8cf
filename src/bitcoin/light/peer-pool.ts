import type { BitcoinMessage } from '../../../protocols/bitcoin/messages.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { backoff, Tasks } from '../../common/runtime/tasks.ts';
import type { Database } from '../../common/storage/database.ts';
import { AddressBook, addressesIn, addressText, groupOf } from './address-book.ts';
import type { AddressDemands, NamedAddress } from './address-book.ts';
import type { BitcoinNetwork } from './networks.ts';
import { Peer } from './peer.ts';
import type { BitcoinAddress, BitcoinTransport } from './transport.ts';

const WANTED_PEERS = 8;
/** So many of them should serve filters. Few nodes do, and without two of them each old block is fetched whole. */
const WANTED_WITH_FILTERS = 4;
/** With fewer peers, the DNS seeds are asked. */
const FEW_PEERS = 3;
/** Most addresses are dead, so more are dialled than are needed. */
const SPARE_DIALS = 4;
const UPKEEP_MS = 1_000;
const [FIRST_RETRY_MS, LAST_RETRY_MS] = [1_000, 60_000];
/** A peer that has lied, or was replaced, is not dialled again for this long. */
const BAN_MS = 3_600_000;
/** The stored addresses get this long before the DNS seeds are asked, and the seeds are asked no more often. */
const SEED_INTERVAL_MS = 30_000;
/** Under this subdomain, most seeds name only nodes with the service bits 0x49: all blocks, witnesses and filters. */
const WITH_FILTERS = 'x49';

export interface PeerPoolOptions {
  readonly network: BitcoinNetwork;
  readonly transport: BitcoinTransport;
  readonly database: Database;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  readonly logger: Logger;
  /** If any are named, only these are dialled. */
  readonly peers: readonly BitcoinAddress[];
  /** Tells whether a host that a peer or a DNS seed names may be dialled. By default every host may. */
  readonly mayDial?: (host: string) => boolean;
}

export interface PeerEvents {
  onReady(peer: Peer): void;
  onMessage(peer: Peer, message: BitcoinMessage): void;
  onEnd(peer: Peer): void;
}

/** Keeps connections to the named Bitcoin nodes, or else to eight in different networks. */
export class PeerPool {
  /** Says why the last connection ended. */
  lastProblem: string | undefined;
  readonly #options: PeerPoolOptions;
  readonly #events: PeerEvents;
  readonly #book: AddressBook;
  readonly #peers = new Map<string, Peer>();
  readonly #retries = new Map<string, { readonly atMs: number; readonly delayMs: number; readonly isBan: boolean }>();
  #seedsDueMs = 0;
  readonly #tasks: Tasks;

  constructor(options: PeerPoolOptions, events: PeerEvents) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#events = events;
    this.#book = new AddressBook(options.database);
  }

  get ready(): Peer[] {
    return [...this.#peers.values()].filter((peer) => peer.isReady);
  }

  /** The number of peers that the pool tries to have. */
  get wanted(): number {
    return this.#options.peers.length === 0 ? WANTED_PEERS : this.#options.peers.length;
  }

  start(): void {
    this.#seedsDueMs = this.#book.all().length === 0 ? 0 : this.#options.clock.now() + SEED_INTERVAL_MS;
    this.#upkeep();
  }

  stop(): void {
    this.#tasks.stop();
    for (const peer of this.#peers.values()) peer.end('this node is stopping');
  }

  /** Ends all connections, which may be dead. The next upkeep dials without regard to earlier failures. */
  renew(): void {
    for (const peer of this.#peers.values()) peer.end('this machine has slept, or its network has changed');
    for (const [name, { isBan }] of this.#retries) if (!isBan) this.#retries.delete(name);
    this.#seedsDueMs = this.#options.clock.now() + SEED_INTERVAL_MS;
  }

  /** Makes room for another peer. One that the owner has named stays, since nobody could take its place. */
  replace(peer: Peer, reason: string): void {
    if (this.#options.peers.length > 0) return;
    peer.end(reason);
    this.#book.forget(peer.address);
    this.#retries.set(peer.name, { delayMs: 0, isBan: false, atMs: this.#options.clock.now() + BAN_MS });
  }

  #upkeep(): void {
    const { clock, peers } = this.#options;
    this.#tasks.after(UPKEEP_MS, () => this.#upkeep());
    for (const address of peers) if (this.#isDue(address)) this.#dial(address);
    if (peers.length > 0) return;
    if (this.ready.length < FEW_PEERS && clock.now() >= this.#seedsDueMs) this.#askSeeds();
    const lacksFilters = this.#numWithFilters < WANTED_WITH_FILTERS;
    const isFull = this.ready.length >= WANTED_PEERS;
    if (isFull && !lacksFilters) return;
    while (this.#peers.size < WANTED_PEERS + SPARE_DIALS) {
      // Some dials ask for neither quality, since a stranger can claim both for its own addresses.
      const turn = this.#peers.size % 3;
      const address = isFull
        ? this.#pick({ hasFilters: true })
        : (this.#pick({ hasAnswered: turn === 0, hasFilters: turn !== 2 && lacksFilters }) ?? this.#pick({}));
      if (address === undefined) return;
      this.#dial(address);
    }
  }

  get #numWithFilters(): number {
    return this.ready.filter(({ hasFilters }) => hasFilters).length;
  }

  #isDue(address: BitcoinAddress): boolean {
    const name = addressText(address);
    return !this.#peers.has(name) && (this.#retries.get(name)?.atMs ?? 0) <= this.#options.clock.now();
  }

  #pick(demands: AddressDemands): BitcoinAddress | undefined {
    const taken = new Set([...this.#peers.values()].map(({ address }) => groupOf(address.host)));
    const free = this.#book.all(demands).filter((each) => this.#isDue(each) && !taken.has(groupOf(each.host)));
    return free[Number.parseInt(hexOf(this.#options.randomBytes(4)), 16) % free.length];
  }

  #askSeeds(): void {
    const { network, transport, clock } = this.#options;
    this.#seedsDueMs = clock.now() + SEED_INTERVAL_MS;
    for (const seed of network.seeds.flatMap((name) => [`${WITH_FILTERS}.${name}`, name])) {
      transport
        .askSeed(seed)
        .then((hosts) => {
          const hasFilters = seed.startsWith(`${WITH_FILTERS}.`);
          const addresses = hosts.map((host) => ({ host, port: network.port, hasFilters }));
          this.#learn(addresses, seed);
        })
        .catch((error: unknown) => {
          this.lastProblem = `the DNS seed ${seed} did not answer (${error instanceof Error ? error.message : 'no reason'})`;
        });
    }
  }

  #learn(addresses: readonly NamedAddress[], source: string): void {
    const { mayDial = () => true, network } = this.#options;
    // Another port could be that of any service, to which a peer wants us to send bytes.
    const usable = addresses.filter(({ host, port }) => port === network.port && mayDial(host));
    if (!this.#tasks.isStopped) this.#book.add(usable, source);
  }

  #dial(address: BitcoinAddress): void {
    const { network, transport, clock, randomBytes, peers, logger } = this.#options;
    const isNamed = peers.length > 0;
    let readyAtMs: number | undefined;
    let wantsAddresses = !isNamed;
    const peer = new Peer({
      address,
      transport,
      clock,
      network,
      nonce: BigInt(`0x${hexOf(randomBytes(8))}`),
      onReady: () => {
        readyAtMs = clock.now();
        if (!isNamed) {
          this.#book.answered(address, peer.hasFilters);
          const isNeeded = peer.hasFilters && this.#numWithFilters <= WANTED_WITH_FILTERS;
          const surplus = isNeeded ? this.ready.findLast(({ hasFilters }) => !hasFilters) : peer;
          if (this.ready.length > WANTED_PEERS) surplus?.end('there are enough peers');
          if (!peer.isReady) return;
          peer.send({ command: 'getaddr' });
        }
        logger.debug({ peer: peer.name }, 'connected to a Bitcoin peer');
        this.#events.onReady(peer);
      },
      onMessage: (_, message) => {
        if (message.command !== 'addrv2') return this.#events.onMessage(peer, message);
        // Only the answer to `getaddr` is read. Single addresses are relayed all the time.
        if (!wantsAddresses || message.addresses.length <= 10) return;
        wantsAddresses = false;
        this.#learn(addressesIn(message, network.forkServices), groupOf(address.host));
      },
      onEnd: (_, reason, hasMisbehaved) => {
        this.#peers.delete(peer.name);
        if (this.#tasks.isStopped) return;
        this.lastProblem = `${peer.name}: ${reason}`;
        logger[hasMisbehaved ? 'warn' : 'debug']({ peer: peer.name, reason }, 'a Bitcoin peer has disconnected');
        const hasLasted = readyAtMs !== undefined && clock.now() - readyAtMs > LAST_RETRY_MS;
        const beforeMs = hasLasted ? 0 : (this.#retries.get(peer.name)?.delayMs ?? 0);
        const delayMs = Math.max(backoff(beforeMs, LAST_RETRY_MS), FIRST_RETRY_MS);
        this.#retries.set(peer.name, {
          delayMs,
          isBan: hasMisbehaved,
          atMs: clock.now() + (hasMisbehaved ? BAN_MS : delayMs),
        });
        // While no peer answers, the fault may be this machine's, and the addresses are kept.
        if (!isNamed && hasMisbehaved) this.#book.forget(address);
        else if (!isNamed && readyAtMs === undefined && this.ready.length > 0 && !this.#book.failed(address))
          this.#retries.delete(peer.name);
        this.#events.onEnd(peer);
      },
    });
    this.#peers.set(peer.name, peer);
  }
}
