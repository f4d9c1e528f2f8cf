/**
 * Runnel stands between an LDK node and a node of another implementation, which has an LDK node of its own beyond it,
 * all on one bitcoind.
 */
import { copyFileSync, cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { parseScid } from '../../../protocols/gossip/short-channel-id.ts';
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { FIRST_USABLE_HEIGHT } from '../../../src/devnet/cluster/foreign/shared-chain.ts';
import { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { Output } from '../../../src/sdk/client/client.ts';
import { TestSigner } from '../cluster/signer.ts';
import { fundLdk } from '../ldk/funding.ts';
import { LdkNode } from '../ldk/node.ts';
import type { SharedBitcoind } from './foreign-bitcoind.ts';
import type { ForeignChannel, ForeignNode } from './foreign-node.ts';
import type { ForeignProgram } from './programs.ts';
import { Site } from './site.ts';

const WAIT_MS = 150_000;
const COINS = 8;
/**
 * Channels are announced from six confirmations on (BOLT 7, "The announcement_signatures Message"), and eclair uses
 * none before eight.
 */
const CONFIRMATIONS = 8;
const WIDE_POLICY = { daily_limit_sat: 100_000_000, daily_fee_limit_sat: 1_000_000, daily_channels: 100 };

export type Side = 'runnel' | 'foreign';

export const otherSide = (side: Side): Side => (side === 'runnel' ? 'foreign' : 'runnel');

export interface OpenSettings {
  readonly fundingSat?: bigint;
  readonly pushMsat?: bigint;
}

export type RunnelChannel = Output<'channel'>;

export class ForeignWorld {
  #runnel: NodeProcess;
  readonly foreign: ForeignNode;
  readonly site: Site;
  /** `near` has channels with Runnel, `far` with the foreign node. */
  readonly ldks: { readonly near: LdkNode; readonly far: LdkNode };
  /** Holds Runnel's keys, if the world was started with `hasSigner`. */
  readonly signer: TestSigner | undefined;
  #numRestores = 0;

  private constructor(parts: Pick<ForeignWorld, 'runnel' | 'foreign' | 'site' | 'ldks' | 'signer'>) {
    ({ runnel: this.#runnel, foreign: this.foreign, site: this.site, ldks: this.ldks, signer: this.signer } = parts);
  }

  /** All have coins; nobody is connected. */
  static async start(
    program: ForeignProgram,
    extraArgs: readonly string[] = [],
    runnelFlags: readonly string[] = [],
    { isLight = false, hasSigner = false } = {},
  ): Promise<ForeignWorld> {
    const site = await Site.start(program.name, [], { servesLightNodes: isLight });
    const { group, folder, bitcoind } = site;
    try {
      await bitcoind.chain.mine(FIRST_USABLE_HEIGHT);
      const foreign = await program.start(site.placeFor(program, extraArgs));
      const chain = isLight ? bitcoind.ofLightNode : bitcoind.ofRunnel.chain;
      const signer = hasSigner
        ? await TestSigner.init(group, bitcoind.ofRunnel.chain, join(folder, 'signer'), 'wpkh')
        : undefined;
      signer?.setPolicy(WIDE_POLICY);
      signer?.pair(join(folder, 'runnel'));
      await signer?.restart();
      const runnel = await site.startRunnel('runnel', runnelFlags, chain);
      const ldk = (name: string, seed: number): Promise<LdkNode> =>
        LdkNode.start({ name, chain: bitcoind.chain.rpc, seed });
      const ldks = { near: await ldk('near', 1), far: await ldk('far', 2) };
      const world = new ForeignWorld({ runnel, foreign, site, ldks, signer });
      await world.#fund();
      return world;
    } catch (error) {
      await group.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    for (const node of Object.values(this.ldks)) await node.stop();
    await this.site.stop();
  }

  /** Starts a further node of another implementation on the same chain, without coins. It ends with the world. */
  startForeign(program: ForeignProgram): Promise<ForeignNode> {
    return program.start(this.site.placeFor(program));
  }

  /** Starts a further Runnel node in the same way. */
  startRunnel(name: string, chain?: ChainProcess): Promise<NodeProcess> {
    return this.site.startRunnel(name, [], chain);
  }

  get runnel(): NodeProcess {
    return this.#runnel;
  }

  get bitcoind(): SharedBitcoind {
    return this.site.bitcoind;
  }

  get chain(): ChainProcess {
    return this.bitcoind.chain;
  }

  /** Mines blocks, and resolves when all that are up have worked through them. */
  async mine(blocks: number): Promise<void> {
    await this.chain.mine(blocks);
    await this.synced();
  }

  /** Resolves when all that are up have worked through the chain's tip. */
  async synced(): Promise<void> {
    const height = await this.chain.height();
    await waitUntil(`all have seen block ${height}`, WAIT_MS, async () => {
      const ours = this.runnel.state === 'up' ? (await this.runnel.client.getinfo()).blockHeight : height;
      const theirs = this.foreign.process.isRunning ? await this.foreign.height() : height;
      const signers = this.signer?.isRunning === true ? (await this.signer.report()).height : height;
      if (signers < height) return `the signer is at ${signers}`;
      return ours >= height && theirs >= height
        ? undefined
        : `Runnel is at ${ours}, ${this.foreign.process.name} at ${theirs}`;
    });
    for (const node of Object.values(this.ldks)) if (!node.isStopped) await node.synced();
  }

  async connect(): Promise<void> {
    await this.runnel.client.connect({ nodeId: this.foreign.nodeId, address: this.foreign.address });
  }

  /** Opens a channel between Runnel and the foreign node, and resolves when both can use it and tell others of it. */
  async open(
    opener: Side,
    { fundingSat = 1_000_000n, pushMsat = 400_000_000n }: OpenSettings = {},
  ): Promise<RunnelChannel> {
    const { runnel, foreign } = this;
    await this.connect();
    const txid =
      opener === 'runnel'
        ? (await runnel.client.open({ nodeId: foreign.nodeId, amountSat: fundingSat, pushMsat })).fundingTxid
        : await foreign.open({ nodeId: runnel.id, fundingSat, pushMsat });
    await this.#confirm(txid);
    return this.usable(txid);
  }

  /** Resolves with the channel that this transaction funds, when both can use it. */
  async usable(txid: string): Promise<RunnelChannel> {
    let channelId = '';
    await waitUntil('both can use the channel', WAIT_MS, async () => {
      const ours = (await this.runnel.client.channels()).channels.find((channel) =>
        channel.fundingOutpoint?.startsWith(txid),
      );
      const theirs = (await this.foreign.channels()).find((channel) => channel.fundingOutpoint.startsWith(txid));
      channelId = ours?.channelId ?? '';
      const isUsable = ours?.state === 'normal' && ours.connection === 'online' && theirs?.isUsable === true;
      return isUsable
        ? undefined
        : `Runnel has ${ours?.state}, ${ours?.connection}; ${this.foreign.process.name} can use it: ${theirs?.isUsable}`;
    });
    return this.runnel.client.channel({ channel: channelId });
  }

  /** Opens a channel from Runnel to the LDK node near it, from the foreign node to the one beyond it, or both. */
  async openBeyond(...sides: readonly Side[]): Promise<void> {
    const { runnel, foreign } = this;
    const [fundingSat, pushMsat] = [2_000_000n, 1_000_000_000n];
    const txids: string[] = [];
    // lnd asks its first peer alone for channels that are older than its connections, others an hour later
    // (`discovery/sync_manager.go`).
    await this.connect();
    for (const side of sides) {
      const { nodeId, address } = this.beyond(side);
      if (side === 'runnel') {
        await runnel.client.connect({ nodeId, address });
        txids.push((await runnel.client.open({ nodeId, amountSat: fundingSat, pushMsat })).fundingTxid);
      } else {
        await foreign.connect(nodeId, address);
        txids.push(await foreign.open({ nodeId, fundingSat, pushMsat }));
      }
    }
    await this.#confirm(...txids);
    const nodes = sides.map((side) => this.beyond(side));
    await Promise.all(
      nodes.map((node) =>
        node.until(`the channel of ${node.name} is usable`, () => node.channels().some(({ isUsable }) => isUsable)),
      ),
    );
  }

  /** The LDK node that only this side has channels with. */
  beyond(side: Side): LdkNode {
    return side === 'runnel' ? this.ldks.near : this.ldks.far;
  }

  /** Each side sees these feerates from now on, in sat per 1,000 weight. */
  async setFeerates({ runnel, foreign }: Readonly<Record<Side, number>>): Promise<void> {
    this.bitcoind.ofRunnel.fees.satPerKw = runnel;
    this.bitcoind.ofForeign.fees.satPerKw = foreign;
    await this.foreign.takeFeerate?.(foreign);
    await this.mine(1);
    await this.linked();
  }

  stopNode(side: Side): Promise<void> {
    return side === 'runnel' ? this.runnel.stop() : this.foreign.process.stop();
  }

  startNode(side: Side): Promise<void> {
    return side === 'runnel' ? this.runnel.restart() : this.foreign.start();
  }

  /** Keeps a copy of the data folder of a side that is stopped. */
  keepData(side: Side): void {
    if (side === 'foreign') this.foreign.process.keepData();
    else replaceFolder(this.runnel.options.dataDir, this.#keptRunnelData);
  }

  /** Puts the copy in the place of the data folder of a side that is stopped. */
  goBackToKeptData(side: Side): void {
    if (side === 'foreign') this.foreign.process.goBackToKeptData();
    else replaceFolder(this.#keptRunnelData, this.runnel.options.dataDir);
  }

  /** Brings a side that is stopped back with nothing but its seed and its backup. Runnel can do without the latter. */
  async restore(side: Side, { hasBackup = true } = {}): Promise<void> {
    if (side === 'foreign') return this.foreign.restore();
    const { dataDir, flags = [], ...options } = this.runnel.options;
    const restoredDir = `${dataDir}-restored-${++this.#numRestores}`;
    const [words, backup] = [`${restoredDir}.words`, `${restoredDir}.backup`];
    if (this.signer === undefined) writeFileSync(words, mnemonicIn(dataDir));
    else this.signer.pair(restoredDir);
    const seed = this.signer === undefined ? ['--restore-seed', words] : [];
    copyFileSync(join(dataDir, 'channel.backup'), backup);
    rmSync(dataDir, { recursive: true });
    this.#runnel = await NodeProcess.start(this.site.group, {
      ...options,
      dataDir: restoredDir,
      flags: [...flags, ...seed, ...(hasBackup ? ['--restore-backup', backup] : [])],
    });
  }

  /** Both sides have the same balances of the channel, to the satoshi, and no HTLC pends. */
  async balancesAgree({ channelId }: Pick<RunnelChannel, 'channelId'>): Promise<void> {
    await waitUntil('both sides have the same balances', WAIT_MS, async () => {
      const ours = await this.runnel.client.channel({ channel: channelId });
      const theirs = await this.foreignChannel(ours);
      if (ours.numHtlcs > 0 || theirs.htlcs.length > 0) return `${ours.numHtlcs} and ${theirs.htlcs.length} HTLCs pend`;
      const accepterSat = (ours.opener === 'local' ? ours.remoteMsat : ours.localMsat) / 1_000n;
      const theirSat = (theirs.isOpener ? theirs.remoteMsat : theirs.localMsat) / 1_000n;
      return theirSat === accepterSat
        ? undefined
        : `the accepter has ${accepterSat} sat, says Runnel, and ${theirSat}, says the other`;
    });
  }

  /**
   * Resolves when Runnel and the foreign node know each other's name, and all nodes that have channels know all
   * channels. Runnel needs both policies of its channels with the foreign node. Of an LDK node's channel the policy
   * towards that node is enough: LDK sends its own policy once, and a node that drops it hears no more of it.
   */
  async gossipArrives(): Promise<void> {
    const { runnel, foreign, ldks } = this;
    await waitUntil('gossip has reached all', WAIT_MS, async () => {
      const { channels } = await runnel.client.graph();
      const own =
        (await runnel.client.channels()).channels.length +
        (await foreign.channels()).filter(({ nodeId }) => nodeId !== runnel.id).length;
      let known = 0;
      for (const { shortChannelId, node1, node2, policy1, policy2 } of channels) {
        const policies = [policy1, policy2].filter((policy) => policy?.disabled === false).length;
        const isBetween = [node1, node2].every((node) => node === runnel.id || node === foreign.nodeId);
        if (policies < (isBetween ? 2 : 1)) continue;
        known += 1;
        for (const [name, ldk] of Object.entries(ldks)) {
          if (ldk.channels().length === 0 || node1 === ldk.nodeId || node2 === ldk.nodeId) continue;
          const heard = ldk.policiesOf(parseScid(shortChannelId));
          if (heard < policies) return `the ${name} LDK node knows ${heard} policies of ${shortChannelId}`;
        }
        // Of its own channels a node knows without gossip.
        if (isBetween) continue;
        const theirs = await foreign.policiesOf(shortChannelId);
        if (theirs < policies) return `${foreign.process.name} knows ${theirs} policies of ${shortChannelId}`;
      }
      if (known < own) return `Runnel knows ${known} of ${own} channels`;
      const { peers } = await runnel.client.peers();
      const names = [peers.find(({ nodeId }) => nodeId === foreign.nodeId)?.alias, await foreign.aliasOf(runnel.id)];
      return names.join() === `${foreign.process.name},${runnel.name}`
        ? undefined
        : `they know each other as ${names.join()}`;
    });
  }

  /** Resolves when every channel is usable at both ends, as after a lost link. */
  async linked(): Promise<void> {
    const { runnel, foreign, ldks } = this;
    await waitUntil('all channels are usable', WAIT_MS, async () => {
      const ours = (await runnel.client.channels()).channels.filter(({ connection }) => connection !== 'online');
      const theirs = (await foreign.channels()).filter(({ isUsable }) => !isUsable);
      const beyond = Object.values(ldks).filter((node) => !node.channels().every(({ isUsable }) => isUsable));
      return ours.length + theirs.length + beyond.length === 0
        ? undefined
        : `${ours.length} of Runnel's are not, ${theirs.length} of the other's, ${beyond.length} of LDK's`;
    });
  }

  async foreignChannel({ fundingOutpoint }: Pick<RunnelChannel, 'fundingOutpoint'>): Promise<ForeignChannel> {
    const found = (await this.foreign.channels()).find((channel) => channel.fundingOutpoint === fundingOutpoint);
    if (found === undefined) throw new Error(`${this.foreign.process.name} has no channel ${fundingOutpoint}`);
    return found;
  }

  /**
   * Mines once bitcoind has these fundings: a node may name one before bitcoind hears of it, and blocks mined by then
   * lack it.
   */
  async #confirm(...txids: readonly string[]): Promise<void> {
    await waitUntil('bitcoind has the funding', WAIT_MS, async () => {
      const waiting = await this.chain.mempool();
      return txids.every((txid) => waiting.includes(txid)) ? undefined : `it has ${waiting.join(', ') || 'nothing'}`;
    });
    await this.mine(CONFIRMATIONS);
  }

  get #keptRunnelData(): string {
    return `${this.runnel.options.dataDir}-kept`;
  }

  async #fund(): Promise<void> {
    for (let i = 0; i < COINS; i++) {
      await this.chain.mine(1, (await this.runnel.client.newaddress()).address);
      await this.chain.mine(1, await this.foreign.newAddress());
    }
    // Which mines until all that was mined before can be spent.
    await fundLdk(this.chain, Object.values(this.ldks));
    await this.synced();
  }
}

const mnemonicIn = (dataDir: string): string =>
  z.object({ mnemonic: z.string() }).parse(JSON.parse(readFileSync(join(dataDir, 'seed'), 'utf8'))).mnemonic;

export function replaceFolder(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
}
