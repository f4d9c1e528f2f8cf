/** These steps open and use dual-funded channels between Runnel and a foreign node. */
import { expect, vi } from 'vitest';
import { matchesState } from 'xstate';
import { z } from 'zod';
import type { DualProgram } from './dual-peers.ts';
import { eventually } from './eventually.ts';
import { runnelPays } from './foreign-payments.ts';
import { ForeignWorld, type RunnelChannel, type Side } from './foreign-world.ts';
import { LossyLink } from './lossy-link.ts';

export const OPENER_SAT = 1_000_000n;
/** With this rule Runnel adds as much as the opener brings, in all channels of a test. */
export const CONTRIBUTING = ['--channel-contribute', 'any=100000000'];
/** eclair uses no channel before so many confirmations. */
export const DEPTH = 8;
const PAYMENT_MS = 5_000;

const mempoolSchema = z.record(
  z.string(),
  z.object({
    ancestorsize: z.int(),
    depends: z.array(z.string()),
    fees: z.object({ ancestor: z.number() }),
  }),
);

export class DualWorld {
  world!: ForeignWorld;
  link!: LossyLink;
  readonly #program: DualProgram;

  constructor(program: DualProgram) {
    this.#program = program;
  }

  async start({ isLight = false, flags = [] as readonly string[] } = {}): Promise<void> {
    this.world = await ForeignWorld.start(this.#program, this.#program.args, [...CONTRIBUTING, ...flags], { isLight });
    this.link = await LossyLink.start(this.world.foreign.address);
  }

  async stop(): Promise<void> {
    this.link?.stop();
    await this.world?.stop();
  }

  /** Runnel dials at once, instead of after its growing wait. */
  connect(): Promise<void> {
    const { runnel, foreign } = this.world;
    return eventually(async () => {
      await runnel.client.connect({ nodeId: foreign.nodeId, address: this.link.address });
      expect(await foreign.isConnected(runnel.id)).toBe(true);
    });
  }

  /**
   * Begins an attempt, and loses the messages of one side once the region `funding` is in one of these states. Resolves
   * when the connection has ended. The call that began the attempt may wait for the next connection.
   */
  async cutOff(from: Side, states: readonly string[], begin: () => Promise<unknown>): Promise<RunnelChannel> {
    const ended = this.link.lose(from, async () => {
      const channel = await this.unconfirmed();
      return channel !== undefined && states.some((state) => matchesState(`funding.${state}`, channel.stateValue));
    });
    await Promise.race([ended, begin().then(() => ended)]);
    return (await this.unconfirmed())!;
  }

  async reconnect(): Promise<void> {
    this.link.repair();
    await this.connect();
  }

  /** Resolves with the funding's txid. */
  async ask(opener: Side, pushMsat = 0n): Promise<string> {
    const { runnel, foreign } = this.world;
    if (opener === 'foreign') return foreign.open({ nodeId: runnel.id, fundingSat: OPENER_SAT, pushMsat });
    return (await runnel.client.open({ nodeId: foreign.nodeId, amountSat: OPENER_SAT, pushMsat })).fundingTxid;
  }

  /** Resolves with a new channel whose funding is in the mempool. */
  async begin(opener: Side): Promise<RunnelChannel> {
    await this.connect();
    return this.broadcast(await this.ask(opener));
  }

  /** Resolves with the channel once both sides have signed this funding, and the mempool has it. */
  broadcast(txid: string): Promise<RunnelChannel> {
    return eventually(async () => {
      expect(await this.world.chain.mempool()).toContain(txid);
      const channel = await this.unconfirmed();
      expect(channel).toMatchObject({
        fundingOutpoint: expect.stringContaining(txid),
        stateValue: { funding: 'pending' },
      });
      return channel!;
    });
  }

  /** Returns Runnel's channel that waits for its funding, if it has one. */
  async unconfirmed(): Promise<RunnelChannel | undefined> {
    const { client } = this.world.runnel;
    const found = (await client.channels()).channels.findLast(({ state }) => state === 'confirming');
    return found && client.channel({ channel: found.channelId });
  }

  /** Resolves with the channel once the mempool has another funding for it. */
  async replaced({ fundingOutpoint: before }: RunnelChannel): Promise<RunnelChannel> {
    const txid = await eventually(async () => {
      const { fundingOutpoint } = (await this.unconfirmed())!;
      expect(fundingOutpoint).not.toBe(before);
      return txidOf({ fundingOutpoint });
    });
    return this.broadcast(txid);
  }

  /** Confirms the funding, and checks what each side has brought. */
  async confirm(channel: RunnelChannel): Promise<RunnelChannel> {
    await this.world.mine(DEPTH);
    return this.ready(channel);
  }

  async ready(channel: RunnelChannel): Promise<RunnelChannel> {
    const usable = await this.world.usable(txidOf(channel));
    const remoteSat = usable.opener === 'local' ? (OPENER_SAT * this.#program.matchedPercent) / 100n : OPENER_SAT;
    const capacitySat = OPENER_SAT + remoteSat;
    expect(usable).toMatchObject({ capacitySat, localMsat: OPENER_SAT * 1_000n, remoteMsat: remoteSat * 1_000n });
    expect(await this.world.foreignChannel(usable)).toMatchObject({ capacitySat });
    return usable;
  }

  /** Each side has money in the channel afterwards, also if the foreign node has brought none. */
  async payBothWays(channel: RunnelChannel): Promise<void> {
    await runnelPays(this.world, 300_000_000n);
    await this.world.balancesAgree(channel);
    // If the peer's channel_announcement overtakes its own, eclair routes by its first balance until it reconnects.
    if (channel.remoteMsat === 0n) {
      await this.world.runnel.client.disconnect({ nodeId: this.world.foreign.nodeId, force: true });
      await this.connect();
      await this.world.usable(txidOf(channel));
    }
    // eclair may route over a channel that has closed within the last minute. Such a payment never ends.
    const { runnel, foreign } = this.world;
    await eventually(async () => {
      const { invoice = '', paymentHash } = await runnel.client.invoice({ amountMsat: 50_000_123n });
      await foreign.pay(invoice);
      await vi.waitFor(async () => expect((await foreign.payment(paymentHash)).status).toBe('succeeded'), PAYMENT_MS);
    });
    await this.world.balancesAgree(channel);
  }

  /** Resolves when a block holds the cooperative close. */
  async close(closer: Side, { channelId }: RunnelChannel): Promise<void> {
    const { runnel, foreign, chain } = this.world;
    const ref = { channel: channelId };
    if (closer === 'runnel') await runnel.client.close(ref);
    else await foreign.close((await runnel.client.channel(ref)).fundingOutpoint!);
    await eventually(async () => expect(await chain.mempool()).toHaveLength(1));
    await this.world.mine(1);
    expect(await runnel.client.channel(ref)).toMatchObject({ closing: { kind: 'mutual', confirmations: 1 } });
  }

  /** Mines as if the mempool were full of transactions at this feerate: a block takes only packages that pay more. */
  async mineAbove(feeratePerKw: number, blocks = 1): Promise<void> {
    const { rpc } = this.world.chain;
    for (let block = 0; block < blocks; block++) {
      const mempool = mempoolSchema.parse(await rpc.call('getrawmempool', [true]));
      const withAncestors = (txid: string): string[] => [...mempool[txid]!.depends.flatMap(withAncestors), txid];
      const taken = Object.entries(mempool)
        .filter(([, { fees, ancestorsize }]) => (fees.ancestor * 1e8 * 250) / ancestorsize > feeratePerKw)
        .flatMap(([txid]) => withAncestors(txid));
      await rpc.call('generateblock', ['raw(51)', [...new Set(taken)]]);
    }
    await this.world.synced();
  }
}

export const txidOf = ({ fundingOutpoint }: Pick<RunnelChannel, 'fundingOutpoint'>): string =>
  fundingOutpoint!.split(':')[0]!;
