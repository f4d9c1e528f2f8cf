import type { Transaction } from 'bitcoinjs-lib';
import type { ChannelPolicy } from '../../../../machines/channel/policy.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import { formatMsat, formatSat } from '../../../common/amounts.ts';
import type { AlarmCode } from '../../../features/all/contract.ts';
import type { HoldTerms } from '../../../lightning/payments/receiving/invoice-maker.ts';
import type { StreamMargins } from '../../../lightning/streams/margins.ts';
import type { ChainBackend, MempoolKind } from '../../cluster/choices.ts';
import { createMemoryHub, type MemoryHub } from '../network/memory-network.ts';
import { Seeded } from '../seeded.ts';
import { MeshChain, START_MS, type ChainImage } from './chain.ts';
import { MeshClock } from './clock.ts';
import { DatabaseLoans } from './databases.ts';
import { bitcoinPeersOf, RELAY_MS } from './light-backend.ts';
import { MeshLinks } from './links.ts';
import { MeshNode, type MeshWorld } from './node.ts';
import type { MeshProgram } from './program.ts';
import { blocksToSkip, isAtRest, waitsForBlocks, waitsForLowFees } from './rest.ts';
import { sharedSignatures } from './signatures.ts';
import { Story } from './story.ts';
import { TowerHub } from './tower-hub.ts';

export interface MeshOptions {
  /** The same seed and the same calls give the same journals. */
  readonly seed: string;
  readonly nodes: readonly string[];
  /** Each message takes a time between these two, drawn anew. */
  readonly minDelayMs?: number;
  readonly maxDelayMs?: number;
  /** Returns where a node's terms for channels differ from `MESH_POLICY`. */
  readonly policyOf?: (name: string) => Partial<ChannelPolicy>;
  /** No node offers option_simple_close. */
  readonly legacyClose?: boolean;
  /** All nodes open channels with zero-fee commitments. The default of `chainBackend` is then `bitcoind`. */
  readonly zeroFee?: boolean;
  /** All nodes have these rules for stream channels in place of regtest's. */
  readonly streamMargins?: Partial<StreamMargins>;
  /** Each node takes zero-conf channels from the nodes that are named for it. */
  readonly trusts?: Readonly<Record<string, readonly string[]>>;
  /** Each coin of the wallets has this amount (default `COIN_SAT`). */
  readonly coinSat?: bigint;
  /** The clock begins at this time (default `START_MS`). */
  readonly startMs?: number;
  /** The chain begins in this state. */
  readonly chain?: ChainImage | undefined;
  readonly mempool?: MempoolKind | undefined;
  /** With `p2p`, all programs are light nodes (default `Mesh.usualChainBackend`). */
  readonly chainBackend?: ChainBackend | undefined;
  /** `create` keeps these nodes on bitcoind's RPC, whatever `chainBackend` is. */
  readonly fullNodes?: readonly string[];
  /** See `ProgramWorld.isStrict` (default true). */
  readonly isStrict?: boolean;
  /** See `ProgramWorld.hasBlockNotices` (default false). */
  readonly hasBlockNotices?: boolean;
  /** See `MeshWorld.watchesConduct` (default false). */
  readonly watchesConduct?: boolean;
}

export interface OpenOptions {
  readonly pushMsat?: bigint;
  readonly announce?: boolean;
  readonly isZeroConf?: boolean;
}

/** Each wallet begins with several coins, so that an opening need not wait for the change of another. */
export const COINS_PER_NODE = 4;
export const COIN_SAT = 3_000_000n;
const FEERATE_PER_KW = 1_000;
/** Whatever takes longer than this on the virtual clock counts as hanging. */
const PATIENCE_MS = 30 * 60_000;
/** `settle` gives up after this many rounds, each with at most one block. */
const MAX_ROUNDS = 60;
/** The HTLCs of a force close can expire over 2,016 blocks, and each then waits for the channel's delay. */
const MAX_ROUNDS_OF_CLOSES = 2_500;
/** A mesh that needs more timers than this within `PATIENCE_MS` goes in circles. An idle light node needs 5 a second. */
const MAX_TIMERS = 100_000;

/** Runs whole nodes in one process on virtual time, over links in memory and one embedded chain. */
export class Mesh {
  /** A run of the tests may change this for all its meshes. */
  static usualChainBackend: ChainBackend = 'bitcoind';
  readonly clock: MeshClock;
  readonly random: Seeded;
  readonly hub: MemoryHub;
  readonly links: MeshLinks = new MeshLinks(this);
  readonly chain: MeshChain;
  /** These towers run beside the nodes. */
  readonly watchers: MeshProgram<unknown>[] = [];
  readonly world: MeshWorld;
  /** Each line tells of something that must not happen, and did. */
  readonly problems: string[] = [];
  readonly #story: Story;
  #nodes: readonly MeshNode[];
  /** Owners may close by force, and the world may be hard enough for a deadline or an alarm: see `isHardship`. */
  allowsHardship = false;
  /** These would be problems without `allowsHardship`. */
  readonly hardships: string[] = [];

  constructor({
    seed,
    nodes,
    minDelayMs = 1,
    maxDelayMs = 20,
    policyOf = () => ({}),
    streamMargins = {},
    startMs = START_MS,
    chain,
    mempool,
    zeroFee = false,
    chainBackend = zeroFee ? 'bitcoind' : Mesh.usualChainBackend,
    isStrict = true,
    hasBlockNotices = false,
    watchesConduct = false,
  }: MeshOptions) {
    this.clock = new MeshClock(startMs);
    this.#story = new Story(this.clock);
    this.random = new Seeded(seed);
    const links = this.random.fork('links');
    const shapes = this.random.fork('shapes of links');
    this.hub = createMemoryHub({
      clock: this.clock.forWork,
      random: () => links.next(),
      minDelayMs,
      maxDelayMs,
      shaping: { lane: (from, to) => this.links.lane(from, to), random: () => shapes.next() },
    });
    this.chain = new MeshChain(this.clock, chain, mempool);
    this.world = {
      clock: this.clock,
      hub: this.hub,
      chain: this.chain,
      bitcoinPeers: chainBackend === 'p2p' ? bitcoinPeersOf(this.chain, this.clock.forWork) : undefined,
      towers: new TowerHub(this.clock),
      databases: new DatabaseLoans(),
      signatures: sharedSignatures(),
      isStrict,
      hasBlockNotices,
      watchesConduct,
      nameOf: (nodeId) => this.nodes.find((node) => node.nodeId === nodeId)?.name ?? nodeId.slice(0, 6),
      policyOf,
      streamMargins,
      trace: (line) => this.trace(line),
      problem: (what) => {
        const list = this.allowsHardship && isHardship(what) ? this.hardships : this.problems;
        list.push(`${this.#story.moment()} ${what}`);
      },
    };
    this.#nodes = nodes.map((name) => new MeshNode(name, this.world, this.random.fork(name)));
  }

  /** Returns a mesh whose nodes run and have coins. `prepare` is called before they start. */
  static async create(options: MeshOptions, prepare?: (mesh: Mesh) => void): Promise<Mesh> {
    const mesh = new Mesh(options);
    prepare?.(mesh);
    for (const [name, trusted] of Object.entries(options.trusts ?? {}))
      mesh.named(name).zeroConfPeers = trusted.map((peer) => mesh.named(peer).nodeId);
    for (const node of mesh.nodes) {
      node.legacyClose = options.legacyClose === true;
      node.opensZeroFee = options.zeroFee === true;
      node.isFullNode = options.fullNodes?.includes(node.name) === true;
      node.start();
    }
    await mesh.runFor(100);
    if (prepare !== undefined) await mesh.until('all have started', () => mesh.nodes.every(({ isReady }) => isReady));
    const scripts = mesh.nodes.flatMap(({ node }) =>
      Array.from({ length: COINS_PER_NODE }, () => node.wallet.newAddress().script),
    );
    mesh.chain.fund(scripts.map((script) => ({ script, amountSat: options.coinSat ?? COIN_SAT })));
    await mesh.everybodySees();
    return mesh;
  }

  get nodes(): readonly MeshNode[] {
    return this.#nodes;
  }

  /** Adds a node, which is down and has no coins. */
  add(name: string, signer?: Signer): MeshNode {
    const node = new MeshNode(name, this.world, this.random.fork(name), signer);
    this.#nodes = [...this.#nodes, node];
    return node;
  }

  /** Kills all programs and passes their databases on to later meshes. Only the story can be read afterwards. */
  end(): void {
    for (const program of [...this.nodes, ...this.watchers]) program.crash();
    this.clock.stop();
    this.world.databases.giveBack();
  }

  trace(line: () => string): void {
    this.#story.add(line);
  }

  /** Returns what has happened, one line for each thing. */
  story(): string {
    return this.#story.text();
  }

  named(name: string): MeshNode {
    const found = this.nodes.find((node) => node.name === name);
    if (found === undefined) throw new Error(`there is no ${name}`);
    return found;
  }

  // Time.

  async runFor(durationMs: number): Promise<void> {
    const endMs = this.clock.now() + durationMs;
    do await this.clock.run({ untilMs: Math.min(endMs, this.clock.now() + PATIENCE_MS), maxTimers: MAX_TIMERS });
    while (this.clock.now() < endMs);
  }

  /** Lets time pass until something holds. */
  async until(what: string, holds: () => boolean): Promise<void> {
    const deadlineMs = this.clock.now() + PATIENCE_MS;
    await this.clock.run({ untilMs: deadlineMs, until: holds, maxTimers: MAX_TIMERS });
    if (!holds()) throw new Error(`it did not happen within ${PATIENCE_MS / 60_000} minutes that ${what}`);
  }

  /** Lets time pass until the promise is settled. */
  async outcome<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const end = (): void => void (settled = true);
    promise.then(end, end);
    await this.until('the promise is settled', () => settled);
    return promise;
  }

  /** Resolves when every node and tower that runs has worked through the chain. */
  async everybodySees(): Promise<void> {
    await this.until('all see the tip', () =>
      [...this.nodes, ...this.watchers].every(
        (each) => !each.isUp || each.isChainAway || each.isChainBehind || each.tipHash === this.chain.tipHash,
      ),
    );
  }

  // The world.

  async mine(count: number): Promise<void> {
    // A light node's broadcast resolves before its peers have fetched the transaction.
    if (this.world.bitcoinPeers !== undefined) await this.runFor(RELAY_MS);
    this.trace(() => `${count} blocks are mined`);
    this.chain.mine(count);
    await this.everybodySees();
  }

  /** See `MeshChain.reorg`. */
  async reorg(depth: number, transactions: readonly Transaction[] = []): Promise<void> {
    this.trace(() => `${depth} blocks are reorganised`);
    this.chain.reorg(depth, transactions);
    await this.everybodySees();
  }

  cut(a: MeshNode, b: MeshNode): void {
    this.links.cut(a.name, b.name);
  }

  heal(a: MeshNode, b: MeshNode): void {
    this.links.mend(a.name, b.name);
  }

  /** Heals every link and starts every node that is down. */
  mend(): void {
    this.links.heal();
    for (const node of [...this.nodes, ...this.nodes.flatMap(({ validatingSigner }) => validatingSigner ?? [])]) {
      node.spare();
      node.start();
    }
  }

  // What people do.

  async connect(a: MeshNode, b: MeshNode): Promise<void> {
    await a.node.peers.connect(b.nodeId);
  }

  /** Resolves once the funding is broadcast. */
  async openChannel(
    a: MeshNode,
    b: MeshNode,
    amountSat: bigint,
    { pushMsat = 0n, announce = true, isZeroConf = false }: OpenOptions = {},
  ): Promise<void> {
    this.trace(() => `${a.name} opens a channel of ${formatSat(amountSat)} with ${b.name}`);
    await this.connect(a, b);
    const feerates = { fundingFeeratePerKw: FEERATE_PER_KW, feeratePerKw: FEERATE_PER_KW };
    await a.node.opener.open([{ nodeId: b.nodeId, amountSat, pushMsat, announce, isZeroConf, ...feerates }]);
  }

  /** Resolves with the payment hash once the payer begins. With `hold`, the payee's owner decides about the payment. */
  async pay(payer: MeshNode, payee: MeshNode, amountMsat: bigint, hold?: HoldTerms): Promise<Uint8Array> {
    this.trace(
      () => `${payer.name} is to pay ${formatMsat(amountMsat)} to ${payee.name}${hold ? ', who holds it' : ''}`,
    );
    const terms = { amountMsat, description: 'a payment', ...(hold && { hold }) };
    const { invoice } = await payee.node.payments.createInvoice(terms);
    const { paymentHash } = await payer.node.payments.pay({ invoice: invoice ?? '' });
    return paymentHash;
  }

  async keysend(payer: MeshNode, payee: MeshNode, amountMsat: bigint): Promise<Uint8Array> {
    this.trace(() => `${payer.name} sends ${formatMsat(amountMsat)} to ${payee.name} by keysend`);
    const { paymentHash } = await payer.node.payments.keysend({ nodeId: payee.nodeId, amountMsat });
    return paymentHash;
  }

  /** Resolves with the random payment hash once the probe begins: of an invoice, which nobody pays, or to a node. */
  async probe(prober: MeshNode, payee: MeshNode, amountMsat: bigint, isOfInvoice: boolean): Promise<Uint8Array> {
    this.trace(() => `${prober.name} probes whether ${formatMsat(amountMsat)} would reach ${payee.name}`);
    const made = isOfInvoice
      ? await payee.node.payments.createInvoice({ amountMsat, description: 'never paid' })
      : undefined;
    const { paymentHash } = await prober.node.payments.probe({ target: made?.invoice ?? payee.nodeId, amountMsat });
    return paymentHash;
  }

  /** Asks for a mutual close of a channel by the node's own number of it. */
  async close(node: MeshNode, channelIndex: number): Promise<void> {
    this.trace(() => `${node.name} closes its channel ${channelIndex}`);
    await node.node.dispatcher.inTurn((turn) => {
      const event = { type: 'close', scriptpubkey: undefined, feeratePerKw: FEERATE_PER_KW } as const;
      turn.dispatch({ to: 'channel', channelIndex, event });
    });
  }

  // How it comes to rest.

  /** Tells whether nothing is under way any more: all is connected, confirmed and settled. */
  get isAtRest(): boolean {
    return !this.chain.hasUnconfirmed && this.nodes.every((node) => node.isUp && isAtRest(node));
  }

  /**
   * Removes all faults and lets pending work finish, mining blocks where they are needed. `lowerFees` is
   * called where blocks alone would not help.
   */
  async settle(lowerFees?: () => Promise<void>): Promise<void> {
    this.mend();
    let maxRounds = MAX_ROUNDS;
    for (let round = 0; round < maxRounds && !this.isAtRest && this.problems.length === 0; round++) {
      await this.runFor(5_000);
      const channels = this.nodes.flatMap((node) => (node.isUp ? [...node.node.channels.all()] : []));
      const isLong = this.allowsHardship && channels.some(({ lifecycle }) => lifecycle === 'closing');
      if (isLong) maxRounds = MAX_ROUNDS_OF_CLOSES;
      if (lowerFees && this.nodes.some((node) => node.isUp && waitsForLowFees(node))) await lowerFees();
      // Only what waits for blocks gets them: HTLCs that are out must not expire.
      if (this.chain.hasUnconfirmed) await this.mine(1);
      else if (channels.some(waitsForBlocks)) await this.mine(isLong ? blocksToSkip(channels, this.chain.height) : 1);
    }
  }
}

// Tells the problems that a hard world causes for sound nodes from those that show a fault in a node.

/** These alarms report the world, not the node: its chain, its miners, its wallet's funds. */
const ALARMS = [
  'chain_away',
  'chain_old',
  'fee_reserve_low',
  'no_fee_coins',
  'fee_budget_exceeded',
  'unconfirmed',
  'feerate_refused',
  'closing_fee_refused',
  'splice_stalled',
  'state_unconfirmed',
] satisfies AlarmCode[];

/** A node says this to its peer when its owner or an HTLC's deadline closes by force, or a block shows such a close. */
const FORCED_CLOSE =
  /sends error to \S+: (this node was told to close|the peer still holds HTLC|the peer has not removed HTLC|the funding output was spent without)/;
/** A node repeats or echoes an `error`, whose first text was judged when it was sent. */
const REPEATED = /sends error to \S+: the channel has failed earlier/;
const ALARM = new RegExp(`"alarm":"(${ALARMS.join('|')})"`);
/** The mempool is full, or holds the peer's rival transaction, which pays more. */
const OUTBID = /(<= old feerate|less fees than conflicting|mempool min fee not met).*"alarm":"broadcast_rejected"/;
/** The miners got an HTLC that was too small for an output. */
const DUST = /lost: [0-9]{1,3}((\.[0-9]+)? sat|\u202f[0-9]{3} msat) .*"alarm":"money_lost"/;
/** An opening ends, since a reorg or other openings have taken the wallet's coins. */
const NO_COINS = /sends error to \S+: this node cannot go on with the opening/;
const NO_SIGNER = /sends error to \S+: the node's signer is unreachable/;

const isHardship = (problem: string): boolean =>
  [FORCED_CLOSE, REPEATED, ALARM, OUTBID, DUST, NO_COINS, NO_SIGNER].some((pattern) => pattern.test(problem));
