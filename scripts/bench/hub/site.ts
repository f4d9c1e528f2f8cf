/** A node of either implementation with its own chain and its peers. */
import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { toMsat } from '../../../protocols/units.ts';
import { MAX_CHANNELS_AT_ONCE } from '../../../src/api/contract/openings.ts';
import { findBitcoind } from '../../../src/devnet/cluster/bitcoind.ts';
import { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { FIRST_USABLE_HEIGHT } from '../../../src/devnet/cluster/foreign/shared-chain.ts';
import { giveCoins } from '../../../src/devnet/cluster/funding.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import type { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import type { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import { forEachLimited, waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { Member, Seat } from '../payments/nodes/member.ts';
import { Peer } from './peer.ts';

export const CHANNEL_SAT = 10_000_000n;
export const PUSH_MSAT = toMsat(CHANNEL_SAT) / 2n;
/** BOLT 7 announces a channel at this depth. */
export const DEPTH = 6;
const NUM_PAYERS = 10;
const AT_ONCE = 24;
const PATIENCE_MS = 600_000;

export const say = (text: string): void => void process.stderr.write(`${process.uptime().toFixed(0)} s  ${text}\n`);

export const until = (what: string, isSo: () => boolean | Promise<boolean>): Promise<void> =>
  waitUntil(what, PATIENCE_MS, async () => ((await isSo()) ? undefined : 'not yet'));

export const untilAll = (peers: readonly Peer[], what: string, isSo: (peer: Peer) => boolean): Promise<void> =>
  waitUntil(`every peer ${what}`, PATIENCE_MS, () => peers.find((peer) => !isSo(peer))?.options.name);

export const forEachPeer = (peers: readonly Peer[], task: (peer: Peer) => Promise<void>): Promise<void> =>
  forEachLimited(peers, AT_ONCE, task);

/** Starts a chain, and returns the place for a node on it. */
export async function seatFor(name: string, group: ProcessGroup, state: StateFolder): Promise<Seat> {
  const kind = findBitcoind() === undefined ? 'embedded' : 'bitcoind';
  const [folder, logPath] = [state.dataDir(`${name}-chain`), state.logPath(`${name}-chain`)];
  const chain = await ChainProcess.start(group, { kind, isShared: true, folder, logPath });
  await chain.mine(FIRST_USABLE_HEIGHT);
  const dataDir = state.dataDir(name);
  mkdirSync(dataDir, { mode: 0o700 });
  const [port = 0] = await freePorts(1);
  return { name, dataDir, logPath: state.logPath(name), group, chain, port, maxHtlcs: 483, environment: {} };
}

export class Site {
  readonly chain: ChainProcess;
  readonly peers: Peer[] = [];
  member: Member;

  constructor(chain: ChainProcess, member: Member) {
    this.chain = chain;
    this.member = member;
  }

  /** These peers keep the graph, so they can pay through the hub. */
  get payers(): Peer[] {
    return this.peers.slice(0, NUM_PAYERS);
  }

  get others(): Peer[] {
    return this.peers.slice(NUM_PAYERS);
  }

  async fund(numUtxos: number): Promise<void> {
    const addresses: string[] = [];
    for (const _ of range(0, numUtxos)) addresses.push(await this.member.newAddress());
    await giveCoins(this.chain, addresses, true);
    await until('the wallet is funded', async () => (await this.member.onchain()).confirmedSat > 0n);
  }

  /** Every second peer uses libp2p, if the node has it. */
  addPeer(): Peer {
    const { name, port, meshAddress } = this.member;
    const index = this.peers.length;
    const peer = new Peer({
      name: `${name} peer ${index}`,
      isMesh: meshAddress !== undefined && index % 2 === 1,
      keepsGraph: index < NUM_PAYERS,
      rpc: this.chain.rpc,
      hubPorts: [port, Number(meshAddress?.split('/').at(-1))],
    });
    this.peers.push(peer);
    return peer;
  }

  /** On each transport, half of the peers dial, and the node dials the others. */
  async connect(peer: Peer): Promise<void> {
    const { id, port, meshAddress } = this.member;
    const address = (peer.address.startsWith('/') && meshAddress) || `127.0.0.1:${port}`;
    const dials = this.peers.indexOf(peer) % 4 < 2;
    await waitUntil(`${peer.options.name} is connected`, PATIENCE_MS, () =>
      (dials ? peer.api.connect({ nodeId: id, address }) : this.member.connect(peer.id, peer.address)).then(
        () => undefined,
        (error: unknown) => (peer.node.peers.isUp(id) ? undefined : sleep(500, String(error))),
      ),
    );
  }

  /** The newest peers come first, before the hub has disabled their channels and must tell everyone twice. */
  bringOnline(): Promise<void> {
    return forEachPeer(this.peers.toReversed(), async (peer) => {
      await peer.start();
      await this.connect(peer);
    });
  }

  /** Confirms the new channels of these peers, and resolves when the peers have announced them. */
  async confirm(peers: readonly Peer[]): Promise<void> {
    await until('the funding transaction is broadcast', async () => (await this.chain.mempool()).length > 0);
    await this.chain.mine(DEPTH);
    await forEachPeer(peers, async (peer) => {
      peer.readBlocks();
      await untilAll([peer], 'has announced its channel', ({ channel }) => channel?.value.announcement === 'announced');
    });
  }

  /**
   * Opens public channels in batches, over the cheaper transport. The peers of earlier batches stay offline, because
   * sending every announcement to every peer would take most of the benchmark's time.
   */
  async grow(count: number, open: (peers: readonly Peer[]) => Promise<void>): Promise<void> {
    while (this.peers.length < count) {
      const batch = range(0, Math.min(MAX_CHANNELS_AT_ONCE, count - this.peers.length)).map(() => this.addPeer());
      await forEachPeer(batch, async (peer) => {
        await peer.start(false);
        await this.connect(peer);
      });
      await open(batch);
      await this.confirm(batch);
      await forEachPeer(batch, async (peer) => {
        await peer.node.gossip.published();
        await peer.stop();
      });
      say(`${this.member.name} has ${this.peers.length} channels`);
    }
  }

  untilReconnected(): Promise<void> {
    return untilAll(this.peers, 'can use its channel', ({ channel }) => channel?.isUsable === true);
  }

  stopPeers(): Promise<void> {
    return forEachPeer(this.peers, (peer) => peer.stop());
  }
}
