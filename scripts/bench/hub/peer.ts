/** A peer of the hub: a whole node in this process, with real sockets and its database in memory. */
import { createHash } from 'node:crypto';
import { pino } from 'pino';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { loadScriptVerifier } from '../../../src/adapters/bitcore/load-verifier.ts';
import { LightningNetwork } from '../../../src/adapters/bolt8/lightning-network.ts';
import { createLibp2pNetwork } from '../../../src/adapters/libp2p/libp2p-network.ts';
import { pooledRandomBytes } from '../../../src/adapters/process/random.ts';
import { dialable } from '../../../src/adapters/tcp/dialable.ts';
import { Dialer } from '../../../src/adapters/tcp/dialer.ts';
import { TcpTowerTransport } from '../../../src/adapters/tcp/tower-transport.ts';
import { EventHub } from '../../../src/api/events.ts';
import { CHAIN_HASHES } from '../../../src/bitcoin/chain/chain-hashes.ts';
import type { ChainRpc } from '../../../src/bitcoin/chain/chain.ts';
import { RpcChain } from '../../../src/bitcoin/chain/rpc-chain.ts';
import { createSigner } from '../../../src/bitcoin/keys/signer.ts';
import { systemClock as clock } from '../../../src/common/runtime/clock.ts';
import { behaviourOf } from '../../../src/daemon/behaviour.ts';
import { loadConfig } from '../../../src/daemon/config/config.ts';
import { DatabaseLoans } from '../../../src/devnet/testing/simulated/databases.ts';
import { createNode, nodeApi, type Node } from '../../../src/features/all/node.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { rangeQuery } from '../../../src/lightning/gossip/sync-offer.ts';
import { inlineSignatures } from '../../../src/lightning/gossip/verify/signature-checker.ts';
import type { Network } from '../../../src/lightning/network/network.ts';
import { spreadRetries } from '../../../src/lightning/peers/retry-spread.ts';
import type { Output } from '../../../src/sdk/client/client.ts';

export interface PeerOptions {
  readonly name: string;
  readonly isMesh: boolean;
  /** One machine cannot verify and store the graph for every peer. The others receive all gossip and discard it. */
  readonly keepsGraph: boolean;
  readonly rpc: ChainRpc;
  /** The peer dials no other ports, so that the peers do not connect to each other. */
  readonly hubPorts: readonly number[];
}

const chainHash = bytesOf(CHAIN_HASHES.regtest);
const databases = new DatabaseLoans();
const randomBytes = pooledRandomBytes();
const logger = pino({ level: 'fatal' }, process.stderr);
const behaviour = behaviourOf(loadConfig({ dataDir: import.meta.dirname, flags: { network: 'regtest' } }).config);
const DAY_MS = 86_400_000;
const RETRY_MS = 5_000;

// The peers can reach only the hub, so their own DHT lookups would just waste time. kad-dht has no setting for this.
const { QueryManager } = await import(new URL('query/manager.js', import.meta.resolve('@libp2p/kad-dht')).href);
QueryManager.prototype.run = async function* () {};

export class Peer {
  readonly id: string;
  readonly options: PeerOptions;
  readonly database = Object.assign(databases.take(), { migrate() {} });
  /** Called for each message that a peer without a graph receives over BOLT 8 and discards. */
  onGossip: (message: Uint8Array) => void = () => {};
  /** Whether the hub has answered the `query_channel_range` of the current connection. */
  isAnswered = false;
  readonly #signer: ReturnType<typeof createSigner>;
  readonly #events = new EventHub(() => {});
  #node: Node | undefined;
  #api: ReturnType<typeof nodeApi> | undefined;
  #followsChain = false;

  constructor(options: PeerOptions) {
    this.options = options;
    this.#signer = createSigner(createHash('sha512').update(options.name).digest(), 'regtest');
    this.id = hexOf(this.#signer.node.nodeId);
  }

  get node(): Node {
    if (this.#node === undefined) throw new Error(`${this.options.name} is not running`);
    return this.#node;
  }

  get api(): ReturnType<typeof nodeApi> {
    return (this.#api ??= nodeApi(this.node));
  }

  get channel(): LiveChannel | undefined {
    return this.node.channels.all().next().value;
  }

  get address(): string {
    return this.node.options.network.listenAddresses()[0] ?? '';
  }

  async start(isMesh = this.options.isMesh): Promise<void> {
    const { name, rpc, hubPorts, keepsGraph } = this.options;
    const dialer = new Dialer();
    const dial = dialer.dial.bind(dialer);
    dialer.dial = (to, how) => (hubPorts.includes(to.port) ? dial(to, how) : Promise.reject(new Error('no route')));
    const call: ChainRpc['call'] = async (method, params) =>
      method === 'getbestblockhash' && !this.#followsChain && node.feed.tip
        ? node.feed.tip.hash
        : rpc.call(method, params);
    // Without polling, a peer would never read the chain after a failed call.
    const onAvailability = (problem: Error | undefined): void => {
      if (problem !== undefined) setTimeout(() => chain.refresh(), RETRY_MS);
    };
    const chain: RpcChain = new RpcChain({ rpc: { call }, clock, pollIntervalMs: DAY_MS, onAvailability });
    const node: Node = createNode({
      ...behaviour,
      version: '0.0.0',
      loadScriptVerifier,
      dialable,
      database: this.database,
      signer: this.#signer,
      chain,
      chainName: 'regtest',
      chainHash,
      network: this.#network(dialer, isMesh),
      towerTransport: new TcpTowerTransport(clock, dialer),
      clock,
      signatures: inlineSignatures,
      randomBytes,
      logger,
      events: this.#events,
      peerTiming: spreadRetries(this.id),
      addressGap: 2,
      profile: { alias: name, rgbColor: new Uint8Array(3), announce: [], isUnlisted: true },
      schedule: (run) => void setImmediate(run),
      onFatal: (error) => logger.fatal({ err: error }, name),
    });
    this.#node = node;
    if (!keepsGraph) this.#discardGossip(node);
    await node.start();
  }

  async stop(): Promise<void> {
    const node = this.#node;
    [this.#node, this.#api, this.#followsChain] = [undefined, undefined, false];
    await node?.stop();
  }

  /** Resolves when the payment has succeeded or failed. */
  async pay(invoice: string): Promise<Output<'payment'>> {
    let payment = await this.api.pay({ invoice });
    while (payment.status === 'inFlight') {
      const { promise, resolve } = Promise.withResolvers<void>();
      const unsubscribe = this.#events.subscribe((event) => {
        if (event.type === 'payment' && event.paymentHash === payment.paymentHash) resolve();
      });
      await promise.finally(unsubscribe);
      payment = await this.api.payment({ paymentHash: payment.paymentHash });
    }
    return payment;
  }

  /** A peer reads new blocks only when it is told to. */
  readBlocks(): void {
    this.#followsChain = true;
    this.node.options.chain.refresh?.();
  }

  #network(dialer: Dialer, isMesh: boolean): Network {
    const { node } = this.#signer;
    const shared = { dialer, chainHash };
    if (isMesh)
      return createLibp2pNetwork({ ...shared, privateKey: node.libp2pPrivateKey(), listen: ['/ip4/127.0.0.1/tcp/0'] });
    const key = { publicKey: node.nodeId, ecdh: (publicKey: Uint8Array) => node.ecdh(publicKey) };
    return new LightningNetwork({ ...shared, nodeId: this.id, key, listen: ['127.0.0.1:0'], findAddresses: () => [] });
  }

  /** On each connection, the peer subscribes to gossip and asks for the list of channels, as a synced node does. */
  #discardGossip({ gossip, options: { network } }: Node): void {
    gossip.onGossip = async () => 'ignore';
    gossip.onDirectGossip = (message) => {
      this.onGossip(message);
      return false;
    };
    let retry: NodeJS.Timeout | undefined;
    const ask = async (hub: string): Promise<void> => {
      try {
        for await (const _ of network.requestSync(hub, rangeQuery(chainHash))) this.isAnswered = true;
      } catch {
        // A busy hub refuses the query.
      }
      if (!this.isAnswered && this.#node?.peers.isUp(hub)) retry = setTimeout(() => void ask(hub), RETRY_MS);
    };
    gossip.peerDisconnected = () => {
      clearTimeout(retry);
      this.isAnswered = false;
    };
    gossip.peerConnected = (hub) => {
      network.startGossip(hub, Math.floor(clock.now() / 1_000));
      void ask(hub);
    };
  }
}
