/** Whole nodes in one process, on real libp2p over 127.0.0.1, with one embedded chain and databases in memory. */
import { createHash } from 'node:crypto';
import type { Socket } from 'node:net';
import { pino } from 'pino';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { loadScriptVerifier } from '../../../src/adapters/bitcore/load-verifier.ts';
import { createLibp2pNetwork } from '../../../src/adapters/libp2p/libp2p-network.ts';
import type { KnownPeer } from '../../../src/adapters/libp2p/relay/relays.ts';
import { pooledRandomBytes } from '../../../src/adapters/process/random.ts';
import { openRewindable } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { dialable } from '../../../src/adapters/tcp/dialable.ts';
import { Dialer, type DialOptions, type Target } from '../../../src/adapters/tcp/dialer.ts';
import { TcpTowerTransport } from '../../../src/adapters/tcp/tower-transport.ts';
import { EventHub } from '../../../src/api/events.ts';
import { CHAIN_HASHES } from '../../../src/bitcoin/chain/chain-hashes.ts';
import { RpcChain } from '../../../src/bitcoin/chain/rpc-chain.ts';
import { createSigner } from '../../../src/bitcoin/keys/signer.ts';
import { systemClock as clock } from '../../../src/common/runtime/clock.ts';
import { EmbeddedChain } from '../../../src/devnet/regtest/embedded-chain.ts';
import { embeddedRpc } from '../../../src/devnet/regtest/in-process.ts';
import { optionsOf } from '../../../src/devnet/testing/in-process/node-options.ts';
import { createNode, nodeApi, type Node, type NodeOptions } from '../../../src/features/all/node.ts';
import { inlineSignatures } from '../../../src/lightning/gossip/verify/signature-checker.ts';
import type { NetworkLimits } from '../../../src/lightning/network/limits.ts';
import type { Time } from './time.ts';

const NOBODY = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const chainHash = bytesOf(CHAIN_HASHES.regtest);

/** Counts the connections of all nodes, and their bytes in both directions. */
class CountingDialer extends Dialer {
  readonly sockets = new Set<Socket>();
  /** The ports of the running nodes. A port that a node has left may belong to another program by now. */
  readonly ports = new Set<number>();
  numDials = 0;
  #bytesOfClosed = 0;

  get bytes(): number {
    return [...this.sockets].reduce((sum, each) => sum + each.bytesRead + each.bytesWritten, this.#bytesOfClosed);
  }

  override async dial(target: Target, options: DialOptions): Promise<Socket> {
    if (target.host !== '127.0.0.1' || !this.ports.has(target.port)) throw new Error('no node listens there');
    const socket = await super.dial(target, options);
    this.numDials += 1;
    this.sockets.add(socket);
    return socket.once('close', () => {
      this.sockets.delete(socket);
      this.#bytesOfClosed += socket.bytesRead + socket.bytesWritten;
    });
  }
}

export class World {
  readonly rpc = embeddedRpc(new EmbeddedChain({ clock }));
  readonly dialer = new CountingDialer();
  readonly running = new Set<Member>();
  readonly stopped: { readonly name: string; readonly part: WeakRef<object> }[] = [];
  readonly time: Time;
  readonly limits: Partial<NetworkLimits>;

  constructor(time: Time, limits: Partial<NetworkLimits>) {
    this.time = time;
    this.limits = limits;
  }

  async mine(count: number, to: string = NOBODY): Promise<void> {
    await this.rpc.call('generatetoaddress', [count, to]);
    for (const { node } of this.running) node.options.chain.refresh?.();
  }

  /** Lets time pass until a condition holds, for ten minutes at most. */
  async until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    const endMs = Date.now() + 600_000;
    for (let stepMs = 0; !(await isSo()); stepMs = Math.min(2 * stepMs + 50, 5_000)) {
      if (Date.now() > endMs) throw new Error(`not within ten minutes: ${what}`);
      await this.time.pass(stepMs);
    }
  }

  /** Lets time pass until a promise has settled. */
  async finish<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until('a call returns', () => isSettled);
    return work;
  }
}

export class Member {
  readonly name: string;
  readonly nodeId: string;
  readonly database = openRewindable();
  bootstrap: readonly KnownPeer[] = [];
  /** With 0, the next start takes a new port. */
  port = 0;
  readonly #world: World;
  readonly #signer: ReturnType<typeof createSigner>;
  #life: { readonly node: Node; readonly api: ReturnType<typeof nodeApi> } | undefined;

  constructor(world: World, name: string) {
    this.#world = world;
    this.name = name;
    this.#signer = createSigner(createHash('sha512').update(`weeks ${name}`).digest(), 'regtest');
    this.nodeId = hexOf(this.#signer.node.nodeId);
  }

  get node(): Node {
    return this.#life!.node;
  }

  get api(): ReturnType<typeof nodeApi> {
    return this.#life!.api;
  }

  get known(): KnownPeer {
    return { nodeId: this.nodeId, address: `/ip4/127.0.0.1/tcp/${this.port}` };
  }

  async start(): Promise<void> {
    const { dialer, rpc, limits, running } = this.#world;
    const { name, database, bootstrap } = this;
    const network = createLibp2pNetwork({
      privateKey: this.#signer.node.libp2pPrivateKey(),
      listen: [this.known.address],
      onListening: (address) => dialer.ports.add((this.port = Number(address.split('/')[4]))),
      dialer,
      bootstrap,
      chainHash,
      limits,
    });
    const node = createNode({
      ...(optionsOf({ name }) as NodeOptions),
      version: '0.0.0',
      loadScriptVerifier,
      dialable,
      database,
      signer: this.#signer,
      chain: new RpcChain({ rpc, clock, pollIntervalMs: 600_000 }),
      chainName: 'regtest',
      chainHash,
      network,
      clock,
      towerTransport: new TcpTowerTransport(clock, dialer),
      signatures: inlineSignatures,
      randomBytes: pooledRandomBytes(),
      logger: pino({ name, level: 'error' }, process.stderr),
      events: new EventHub(() => {}),
      addressGap: 4,
      schedule: (run) => void setImmediate(run),
      onFatal(error) {
        throw error;
      },
    });
    await this.#world.finish(node.start());
    this.#life = { node, api: nodeApi(node) };
    running.add(this);
  }

  async stop(): Promise<void> {
    this.#world.running.delete(this);
    this.#world.dialer.ports.delete(this.port);
    await this.#world.finish(this.node.stop());
    this.#world.stopped.push({ name: this.name, part: new WeakRef(this.node.channels) });
    this.#life = undefined;
  }
}
