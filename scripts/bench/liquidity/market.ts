/** Runs a payer, providers and shops on one bitcoind, for the benchmark and for the tests with other implementations. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { FIRST_USABLE_HEIGHT } from '../../../src/devnet/cluster/foreign/shared-chain.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { startNodeIn } from '../shared/start-node.ts';
import { LDK_TERMS, startLdkNode, type Contact, type LdkNodeProcess, type LdkRole } from './ldk-node.ts';

export const PATIENCE_MS = 90_000;
/** This is the default of `runneld`. The nodes of a cluster ask more often. */
const CHAIN_POLL_MS = 1_000;
const COINBASE_MATURITY = 100;

export interface RunnelNode {
  readonly contact: Contact;
  readonly client: Client;
}

/** Runnel's nodes have their default settings, apart from a provider's capital and a shop's price limit. */
export class Market {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'runnel-market-'));
  readonly group: ProcessGroup = new ProcessGroup(() => {});
  chain!: ChainProcess;
  /** This Runnel node has a channel to each provider. */
  payer!: Client;
  /** Each function resolves once its node has read the block at this height. */
  readonly #followers: ((height: number) => Promise<unknown>)[] = [];
  #numNodes = 0;

  async start(): Promise<void> {
    const folder = join(this.folder, 'chain');
    const logPath = `${folder}.log`;
    this.chain = await ChainProcess.start(this.group, { kind: 'bitcoind', isShared: true, folder, logPath });
    await this.chain.mine(FIRST_USABLE_HEIGHT);
    this.payer = (await this.#startRunnel('payer', [])).client;
    await this.chain.mine(1, (await this.payer.newaddress()).address);
  }

  async stop(): Promise<void> {
    await this.group.stop();
    if (process.env.RUNNEL_KEEP_LOGS) process.stderr.write(`logs are in ${this.folder}\n`);
    else rmSync(this.folder, { recursive: true, force: true });
  }

  async runnelProvider(): Promise<RunnelNode> {
    const node = await this.#startRunnel('provider', ['--provider-capital-sat', '100000000']);
    await this.fund((await node.client.newaddress()).address);
    await this.openTo(node.contact);
    return node;
  }

  async ldkProvider(terms: Partial<typeof LDK_TERMS> = {}): Promise<LdkNodeProcess> {
    const node = await this.ldkNode({ sells: { ...LDK_TERMS, ...terms } });
    await this.fund(await node.call('newAddress'));
    await this.openTo(node.contact);
    return node;
  }

  /** Starts a node without coins or channels, whose only peer is this provider. */
  async runnelShop(provider: Contact, flags: readonly string[] = []): Promise<RunnelNode> {
    const node = await this.#startRunnel('shop', ['--liquidity-max-price-sat', '20000', ...flags]);
    await node.client.connect(provider);
    return node;
  }

  async ldkNode(role: LdkRole): Promise<LdkNodeProcess> {
    const node = await startLdkNode(this.group, this.chain, { ...this.#place('ldk'), ...role });
    this.#followers.push(() => node.call('sync'));
    return node;
  }

  /** Makes `mine` wait for a node. */
  follow(name: string, heightOf: () => Promise<number>): void {
    this.#followers.push((height) =>
      waitUntil(`${name} has read block ${height}`, PATIENCE_MS, async () =>
        (await heightOf()) >= height ? undefined : 'it is behind',
      ),
    );
  }

  /** Resolves once all nodes have read the new blocks. */
  async mine(blocks: number): Promise<void> {
    await this.chain.mine(blocks);
    const height = await this.chain.height();
    await Promise.all(this.#followers.map((reach) => reach(height)));
  }

  /** Gives the address one coin that can be spent. */
  async fund(address: string): Promise<void> {
    await this.chain.mine(1, address);
    await this.mine(COINBASE_MATURITY);
  }

  /** Waits until the mempool has a transaction, and confirms all that it has then. Returns their txids. */
  async confirm(): Promise<readonly string[]> {
    let txids: readonly string[] = [];
    await waitUntil('a funding transaction is broadcast', PATIENCE_MS, async () => {
      txids = await this.chain.mempool();
      return txids.length > 0 ? undefined : 'the mempool is empty';
    });
    await this.mine(6);
    return txids;
  }

  /** Opens a channel from the payer, and resolves once it is usable. */
  async openTo(provider: Contact): Promise<void> {
    const { nodeId } = provider;
    await this.payer.connect(provider);
    await this.payer.open({ nodeId, amountSat: 16_000_000n });
    await this.confirm();
    await waitUntil("the payer's channel is usable", PATIENCE_MS, async () => {
      const [channel] = (await this.payer.channels({ nodeId })).channels;
      return channel?.state === 'normal' ? undefined : `it is ${channel?.state}`;
    });
  }

  async #startRunnel(role: string, flags: readonly string[]): Promise<RunnelNode> {
    const { name } = this.#place(role);
    const own = { name, chain: this.chain, chainPollMs: CHAIN_POLL_MS, flags };
    const { id, client, options } = await startNodeIn(this.group, this.folder, own);
    this.follow(name, async () => (await client.getinfo()).blockHeight);
    return { contact: { nodeId: id, address: `127.0.0.1:${options.lightningPort}` }, client };
  }

  #place(role: string): { name: string; dataDir: string } {
    const name = `${role}-${++this.#numNodes}`;
    return { name, dataDir: join(this.folder, name) };
  }
}
