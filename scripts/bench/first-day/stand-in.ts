/** Puts together all that surrounds the laptop: the chain, the DNS seeds, the peers, and three real nodes in a line. */
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { address } from 'bitcoinjs-lib';
import type { NodeId } from '../../../protocols/units.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { PUBLIC_NETWORKS } from '../../../src/lightning/discovery/public-networks.ts';
import { BitcoinPeers } from './bitcoin-peers.ts';
import { BLOCK_SECONDS, MadeChain } from './chain.ts';
import { clockFileIn, Daemon } from './daemon.ts';
import { Resolver, type LightningAddress } from './dns.ts';
import { GossipPeer, LND_BYTES_PER_SECOND } from './gossip-peer.ts';
import { ServedGraph, type ServedChannel } from './graph.ts';
import { Internet } from './internet.ts';
import type { Setting } from './plan.ts';

const CHECKOUT = fileURLToPath(new URL('../../../../', import.meta.url));
/** The laptop takes Lightning's usual port on all addresses of the namespace. */
export const LIGHTNING_PORT = 9_911;
const COINS_SAT = 3_000_000n;

/** A real node, which forwards or is paid. */
interface Router {
  readonly daemon: Daemon;
  readonly host: string;
  port: number;
  nodeId: NodeId;
}

export class StandIn {
  readonly internet = new Internet();
  readonly chain: MadeChain;
  readonly graph: ServedGraph;
  readonly bitcoinPeers: BitcoinPeers;
  readonly gossipPeers: (LightningAddress & { readonly peer: GossipPeer })[] = [];
  readonly routers: readonly [hub: Router, middle: Router, shop: Router];
  readonly laptop: Daemon;
  gossipBytesPerSecond = LND_BYTES_PER_SECOND;
  readonly #setting: Setting;
  readonly #listener: GossipPeer;
  #chainPeers = '';
  #aheadSeconds = 0;

  constructor(setting: Setting) {
    const { folder, program, checkpointSeconds, numChannels, numHeaders, hasFullBlocks, baseline } = setting;
    this.#setting = setting;
    writeFileSync(clockFileIn(folder), '0');
    this.chain = new MadeChain(checkpointSeconds, hasFullBlocks);
    this.chain.mine(numHeaders, BLOCK_SECONDS);
    this.bitcoinPeers = new BitcoinPeers(this.chain);
    // An earlier version hangs up on a peer that passes on flaws, and would never have the graph.
    this.graph = new ServedGraph(numChannels, baseline === undefined);
    this.#listener = this.#gossipPeer('listener', 0);
    const patienceMs = 120_000 + 30 * numChannels;
    this.laptop = new Daemon('laptop', program, folder, patienceMs);
    const router = (name: string): Router => {
      return {
        daemon: new Daemon(name, CHECKOUT, folder, patienceMs),
        host: this.internet.newHost(),
        port: 0,
        nodeId: '',
      };
    };
    this.routers = [router('hub'), router('middle'), router('shop')];
  }

  /** Resolves when the seeds answer, and the channels from the hub to the shop are in the graph. */
  async start(): Promise<void> {
    const { internet, bitcoinPeers, routers, chain } = this;
    const resolver = new Resolver();
    await resolver.listen();
    await bitcoinPeers.publish(internet, resolver);
    await this.#publishGossipPeers(resolver);
    this.#chainPeers = `${await bitcoinPeers.startPrivate()},${await bitcoinPeers.startPrivate()}`;
    const ports = await freePorts(routers.length);
    for (const [index, router] of routers.entries()) {
      router.port = ports[index] ?? 0;
      await internet.publish(router.host, LIGHTNING_PORT, router.port);
    }
    await this.#startRouters();
    const daemons = routers.map(({ daemon }) => daemon);
    await this.fund(...daemons);
    const [hub, middle, shop] = routers;
    const open = async ({ daemon }: Router, { nodeId, host }: Router): Promise<void> => {
      await daemon.api.connect({ nodeId, address: `${host}:${LIGHTNING_PORT}` });
      await daemon.api.open({ nodeId, amountSat: 2_000_000n, pushMsat: 1_000_000_000n });
    };
    await Promise.all([open(hub, middle), open(middle, shop)]);
    await hub.daemon.until('has broadcast its funding', () => chain.mempool.length === 2);
    chain.mine(6, 1);
    await this.announced(0);
    await hub.daemon.until('is announced', () => routers.every(({ nodeId }) => this.graph.nodes.has(nodeId)));
  }

  async fund(...daemons: readonly Daemon[]): Promise<void> {
    for (const { api } of daemons) this.chain.pay(address.toOutputScript((await api.newaddress()).address), COINS_SAT);
    this.chain.mine(1, 1);
    await Promise.all(daemons.map((daemon) => daemon.reaches(this.chain.tip.height)));
  }

  /** Lets time pass, with its blocks and the refreshes of gossip. The real nodes of the line restart at its end. */
  async pass(hours: number): Promise<void> {
    await Promise.all(this.routers.map(({ daemon }) => daemon.stop()));
    this.#aheadSeconds += 3_600 * hours;
    writeFileSync(clockFileIn(this.#setting.folder), String(this.#aheadSeconds));
    this.graph.nowSeconds = Math.floor(Date.now() / 1_000) + this.#aheadSeconds;
    this.chain.mine(Math.floor((this.graph.nowSeconds - this.chain.tip.time) / BLOCK_SECONDS), BLOCK_SECONDS);
    await this.#startRouters();
    await this.routers[1].daemon.shows('has both channels again', (info) => info.numActiveChannels === 2);
  }

  /** Resolves when the graph has both channels of the line, with updates from this time on. */
  announced(sinceSeconds: number): Promise<void> {
    const { daemon, nodeId } = this.routers[1];
    const isFresh = ({ ends, updates }: ServedChannel): boolean =>
      ends.includes(nodeId) && updates.every((update) => update !== undefined && update.time() >= sinceSeconds);
    return daemon.until(
      'has announced its channels',
      () => [...this.graph.channels.values()].filter(isFresh).length === 2,
    );
  }

  /** Each of the first three seeds names a peer. The second answers only under lnd's alias, and the fourth not at all. */
  async #publishGossipPeers(resolver: Resolver): Promise<void> {
    for (const [index, seed] of (PUBLIC_NETWORKS['main']?.seeds ?? []).slice(0, 3).entries()) {
      const peer = this.#gossipPeer(this.#setting.hasLdk && index === 2 ? 'ldk' : 'lnd', index + 1);
      const named = { nodeId: peer.nodeId, host: this.internet.newHost(), port: LIGHTNING_PORT };
      await this.internet.publish(named.host, named.port, await peer.listen());
      resolver.addNode(index === 1 ? `_nodes._tcp.${seed}` : seed, seed, named);
      this.gossipPeers.push({ peer, ...named });
    }
  }

  #gossipPeer(kind: GossipPeer['kind'], serial: number): GossipPeer {
    const { graph } = this;
    const madeUp = [...graph.channels.values()];
    const unknown = new Set(this.#setting.hasLdk && kind === 'lnd' ? madeUp.filter((_, i) => i % 10 === 9) : []);
    const knows = (channel: ServedChannel): boolean => !unknown.has(channel);
    return new GossipPeer({ kind, serial, graph, knows, bytesPerSecond: () => this.gossipBytesPerSecond });
  }

  async #startRouters(): Promise<void> {
    const start = async (router: Router): Promise<void> => {
      const { daemon, host, port } = router;
      const settings = {
        network: 'main',
        alias: daemon.name,
        'api-port': '0',
        listen: '/ip4/127.0.0.1/tcp/0',
        'chain-peers': this.#chainPeers,
        'lightning-listen': `127.0.0.1:${port}`,
        'lightning-announce': `${host}:${LIGHTNING_PORT}`,
        'lightning-gossip-flush-ms': '100',
      };
      const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
      await daemon.start(this.chain.tip.height, '--lightning-no-discovery', ...flags);
      router.nodeId = (await daemon.api.getinfo()).nodeId;
      await daemon.until('takes connections', () =>
        this.#listener.links.connect(router.nodeId, `127.0.0.1:${port}`).then(() => true),
      );
    };
    await Promise.all(this.routers.map(start));
  }
}
