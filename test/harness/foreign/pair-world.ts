import { expect } from 'vitest';
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { eventually } from './eventually.ts';
import type { RunnelChannel } from './foreign-world.ts';
import type { Site } from './site.ts';
import type { SplicingPeer } from './splicing-peers.ts';

/** Runnel has one channel at a time with a node of another implementation. */
export abstract class PairWorld<P extends Pick<SplicingPeer, 'reach'>> {
  site!: Site;
  runnel!: NodeProcess;
  peer!: P;
  protected channelId = '';
  protected isPeerPaused = false;

  async stop(): Promise<void> {
    await this.site?.stop();
  }

  get chain(): ChainProcess {
    return this.site.bitcoind.chain;
  }

  /** Names the newest channel in a call of Runnel's API. */
  get ref(): { channel: string } {
    return { channel: this.channelId };
  }

  channel(): Promise<RunnelChannel> {
    return this.runnel.client.channel(this.ref);
  }

  async mine(blocks: number): Promise<void> {
    await this.chain.mine(blocks);
    await this.synced();
  }

  /** Resolves when all that run have read the chain. */
  async synced(): Promise<void> {
    const blockHeight = await this.chain.height();
    if (!this.isPeerPaused) await this.peer.reach(blockHeight);
    if (this.runnel.state !== 'up') return;
    await eventually(async () => expect(await this.runnel.client.getinfo()).toMatchObject({ blockHeight }));
  }
}
