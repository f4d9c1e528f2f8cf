/** Plays a laptop's first day on the stand-in for mainnet, its first night, and its return after two weeks. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { sum } from '../shared/figures.ts';
import { meter } from '../shared/usage.ts';
import type { Daemon } from './daemon.ts';
import { LND_BYTES_PER_SECOND } from './gossip-peer.ts';
import type { Served, ServedChannel } from './graph.ts';
import { BACK_AFTER_TWO_WEEKS, type FirstSync, type Paid, type Report, type Setting } from './plan.ts';
import { LIGHTNING_PORT, type StandIn } from './stand-in.ts';

const PROGRESS_MS = 30_000;
const RETRY_MS = 2_000;
const JUDGING_MS = 30_000;

const isSound = (message: Served | undefined): boolean => message !== undefined && message.isFlawed !== true;

export class Story {
  readonly #world: StandIn;
  readonly #setting: Setting;
  readonly #say: (step: string) => void;
  readonly #report: Report = { payments: {} };

  constructor(world: StandIn, setting: Setting, say: (step: string) => void) {
    this.#world = world;
    this.#setting = setting;
    this.#say = say;
  }

  async play(): Promise<Report> {
    const { baseline } = this.#setting;
    const world = this.#world;
    if (this.#setting.onlyJoins === true) return { ...this.#report, joined: await this.#join() };
    setInterval(
      () => this.#say(`the peers have sent ${(this.#gossipBytes() / 1e6).toFixed(1)} MB of gossip`),
      PROGRESS_MS,
    );
    if (baseline === 'twoWeeks') world.gossipBytesPerSecond = 20 * LND_BYTES_PER_SECOND;
    await this.#firstStart();
    world.gossipBytesPerSecond = LND_BYTES_PER_SECOND;
    if (baseline === 'firstSync') return this.#report;
    await this.#firstPayments();
    if (baseline === undefined) await this.#night();
    await this.#twoWeeks();
    return this.#report;
  }

  async #join(): Promise<Report['joined']> {
    const { laptop, chain, internet, routers } = this.#world;
    const [{ daemon: hub, nodeId }] = routers;
    await hub.stop();
    const listen = ['--listen', `/ip4/${internet.newHost()}/tcp/19736`, '--lightning-listen', '127.0.0.1:0'];
    await hub.start(chain.tip.height, '--network', 'main', '--api-port', '0', ...listen);
    const [words, passphrase] = [join(this.#setting.folder, 'words'), join(this.#setting.folder, 'passphrase')];
    writeFileSync(passphrase, 'correct horse\n');
    try {
      const link = await hub.runnel('invite');
      const output = await laptop.runnel('join', link, '--passphrase-file', passphrase, '--words-out', words);
      const { peers } = await laptop.api.peers();
      return { output, isConnected: peers.some((peer) => peer.nodeId === nodeId && peer.connected) };
    } finally {
      // `join` has started the daemon, so it does not end with this process.
      await laptop.runnel('stop').catch(() => {});
    }
  }

  async #firstStart(): Promise<void> {
    const { laptop, chain, bitcoinPeers, gossipPeers } = this.#world;
    const words = join(this.#setting.folder, 'words');
    await laptop.runnel('init', '--network', 'main', '--no-passphrase', '--words-out', words);
    this.#say('the laptop starts for the first time');
    const startMs = performance.now();
    await laptop.start(chain.tip.height);
    const chainMs = performance.now() - startMs;
    this.#say('it has the chain');
    this.#report.firstSync = { chainMs, ...(await this.#loadGraph()) };
    this.#report.bitcoinPeers = [...bitcoinPeers.dialled].sort();
    this.#report.gossipPeers = gossipPeers.flatMap(({ peer }) => (peer.sentChannels.size > 0 ? [peer.kind] : []));
  }

  async #loadGraph(): Promise<Omit<FirstSync, 'chainMs'>> {
    const { laptop, bitcoinPeers } = this.#world;
    const [startMs, used] = [performance.now(), meter(laptop.pid)];
    await this.#nameGossipPeer();
    const sound = this.#soundChannels();
    await this.#sent(sound);
    await laptop.until('has every channel', async () => (await laptop.numGraphChannels()) === sound.length);
    const figures = {
      graphMs: performance.now() - startMs,
      graphCpuMs: used().cpuMs,
      headerBytes: bitcoinPeers.headerBytes,
      gossipBytes: this.#gossipBytes(),
      numChannels: sound.length,
    };
    this.#say(`it has all ${sound.length} channels, for ${figures.graphCpuMs / 1_000} s of CPU time`);
    return { ...figures, numOutdated: await this.#countOutdated() };
  }

  async #firstPayments(): Promise<void> {
    const { laptop, chain, routers } = this.#world;
    const [hub, , shop] = routers;
    await this.#world.fund(laptop);
    if (this.#setting.baseline === undefined) {
      await laptop.until("has the hub's address from the graph", async () => {
        const { nodes } = await laptop.api.graph({ nodeId: hub.nodeId });
        return nodes.some(({ nodeId, addresses }) => nodeId === hub.nodeId && addresses.length > 0);
      });
    } else await laptop.api.connect({ nodeId: hub.nodeId, address: `${hub.host}:${LIGHTNING_PORT}` });
    await laptop.runnel('open', hub.nodeId, '1000000', ...(this.#setting.baseline === undefined ? [] : ['--private']));
    await laptop.until('has broadcast its funding', () => chain.mempool.length === 1);
    chain.mine(6, 1);
    await laptop.shows('can use its channel', (info) => info.numActiveChannels === 1);
    await Promise.all([laptop, ...routers.map(({ daemon }) => daemon)].map((each) => each.reaches(chain.tip.height)));
    this.#say('it has a channel');
    this.#report.payments.first = await this.#pay(laptop, shop.daemon, 200_000_000n);
    this.#report.payments.incoming = await this.#pay(shop.daemon, laptop, 50_000_000n);
  }

  /** The owner pays as soon as the lid is open, while all connections of the evening are dead without a sign. */
  async #night(): Promise<void> {
    const { laptop, internet, routers } = this.#world;
    laptop.signal('SIGSTOP');
    internet.cutSilently();
    await this.#world.pass(8);
    laptop.signal('SIGUSR2');
    laptop.signal('SIGCONT');
    this.#say('the laptop wakes after a night');
    this.#report.payments.afterNight = await this.#pay(laptop, routers[2].daemon, 10_000_000n);
  }

  /** Half a day before the laptop is back, the line's nodes have refreshed their updates, and one has raised its fee. */
  async #twoWeeks(): Promise<void> {
    const world = this.#world;
    const { laptop, chain, graph, routers } = world;
    await laptop.stop();
    await world.pass(14 * 24 - 12);
    await routers[1].daemon.api.setpolicy({ feeProportionalMillionths: 500 });
    await world.announced(graph.nowSeconds);
    await world.pass(12);
    for (const { peer } of world.gossipPeers) peer.sentChannels.clear();
    this.#say(BACK_AFTER_TWO_WEEKS);
    const startMs = performance.now();
    await laptop.start(chain.tip.height);
    const chainMs = performance.now() - startMs;
    this.#say('it has the chain');
    await this.#nameGossipPeer();
    this.#report.payments.afterTwoWeeks = await this.#pay(laptop, routers[2].daemon, 10_000_000n);
    this.#report.twoWeeks = { paidMs: performance.now() - startMs, chainMs };
    if (this.#setting.baseline !== undefined) return;
    // The updates of the real channels may come from the hub, and then no gossip peer is asked for them.
    const isMadeUp = ({ ends }: ServedChannel): boolean => !routers.some(({ nodeId }) => ends.includes(nodeId));
    await this.#sent(this.#soundChannels().filter((channel) => isMadeUp(channel) && channel.updates.some(isSound)));
    const numOutdated = await this.#countOutdated();
    this.#say('it was sent the updates of the two weeks');
    const channels = (await laptop.api.channels()).channels.map(({ state }) => state);
    const { checks } = await laptop.api.doctor();
    this.#report.end = { channels, checks, numOutdated, numGraphChannels: await laptop.numGraphChannels() };
  }

  #soundChannels(): ServedChannel[] {
    return [...this.#world.graph.channels.values()].filter(({ announcement }) => isSound(announcement));
  }

  /** The node is not asked before the peers have sent these channels, since each question costs it CPU time. */
  #sent(channels: readonly ServedChannel[]): Promise<void> {
    const { laptop, gossipPeers } = this.#world;
    const unsent = channels.map(({ shortChannelId }) => shortChannelId);
    return laptop.until('was sent every channel', () => {
      while (gossipPeers.some(({ peer }) => peer.sentChannels.has(unsent.at(-1) ?? -1n))) unsent.pop();
      return unsent.length === 0;
    });
  }

  /** Counts the channels whose updates at the node are not the newest sound ones, once it has had time to judge them. */
  async #countOutdated(): Promise<number> {
    const deadlineMs = performance.now() + JUDGING_MS;
    for (; ; await sleep(1_000)) {
      const { channels } = await this.#world.laptop.api.graph();
      const known = new Map(channels.map((each) => [each.shortChannelId, each]));
      const { length } = this.#soundChannels().filter(({ shortChannelId, updates }) => {
        const { policy1, policy2 } = known.get(formatScid(shortChannelId)) ?? {};
        const times = updates.map((update) => (isSound(update) ? update?.time() : undefined));
        return times[0] !== policy1?.updatedAt || times[1] !== policy2?.updatedAt;
      });
      if (length === 0 || performance.now() > deadlineMs) return length;
    }
  }

  async #nameGossipPeer(): Promise<void> {
    const { laptop, gossipPeers } = this.#world;
    if (this.#setting.baseline === undefined) return;
    for (const { nodeId, host, port } of gossipPeers.slice(0, 1))
      await laptop.until('is connected', () =>
        laptop.api.connect({ nodeId, address: `${host}:${port}` }).then(Boolean),
      );
  }

  /** Pays an invoice, and tries again until that succeeds. */
  async #pay(payer: Daemon, payee: Daemon, amountMsat: bigint): Promise<Paid> {
    const { invoice = '', paymentHash } = await payee.api.invoice({ amountMsat });
    const failures: string[] = [];
    await payer.until(`has paid ${payee.name}`, async () => {
      const failure = await payer.api
        .pay({ invoice })
        .then(
          (payment) => (payment.status === 'succeeded' ? undefined : (payment.failure?.message ?? payment.status)),
          String,
        );
      if (failure === undefined) return true;
      failures.push(failure);
      await sleep(RETRY_MS);
      throw new Error(failure);
    });
    const { attempts, feeMsat } = await payer.api.payment({ paymentHash });
    const hops = attempts.find(({ status }) => status === 'succeeded')?.route.hops ?? [];
    const nameOf = (id: string): string =>
      this.#world.routers.find(({ nodeId }) => nodeId === id)?.daemon.name ?? 'laptop';
    this.#say(`${payer.name} has paid ${payee.name}`);
    return { route: hops.map(({ nodeId }) => nameOf(nodeId)), feeMsat: Number(feeMsat), failures };
  }

  #gossipBytes(): number {
    return sum(this.#world.gossipPeers.map(({ peer }) => peer.sentBytes));
  }
}
