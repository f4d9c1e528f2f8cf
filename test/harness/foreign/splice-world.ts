/** Runnel has one announced channel with a node of another implementation, and counts what its balance must be. */
import { expect } from 'vitest';
import { z } from 'zod';
import { Traffic, type Payer } from '../../../scripts/bench/splice/traffic.ts';
import { FIRST_USABLE_HEIGHT } from '../../../src/devnet/cluster/foreign/shared-chain.ts';
import { giveCoins } from '../../../src/devnet/cluster/funding.ts';
import { eventually } from './eventually.ts';
import type { Side } from './foreign-world.ts';
import { PairWorld } from './pair-world.ts';
import { Site } from './site.ts';
import type { SplicingPeer, SplicingProgram } from './splicing-peers.ts';

const CAPACITY_SAT = 2_000_000n;
/** The first amount is dust, and the second needs a signature on each funding. Both have fractions of a satoshi. */
const AMOUNTS_MSAT = [5_001n, 2_000_123n];

/** A splice waits in the mempool. */
export interface Broadcast {
  readonly txid: string;
  readonly feeSat: bigint;
}

export class SpliceWorld extends PairWorld<SplicingPeer> {
  #program!: SplicingProgram;
  #capacitySat = CAPACITY_SAT;
  #localMsat = (CAPACITY_SAT * 1_000n) / 2n;

  async start(program: SplicingProgram, opener: Side): Promise<void> {
    this.#program = program;
    this.site = await Site.start('splice');
    await this.chain.mine(FIRST_USABLE_HEIGHT);
    const peer = (this.peer = await program.start(this.site));
    const { client, id } = (this.runnel = await this.site.startRunnel('runnel'));
    const addresses: string[] = [];
    for (let coin = 0; coin < 3; coin++) addresses.push((await client.newaddress()).address, await peer.newAddress());
    await giveCoins(this.chain, addresses, true);
    await this.mine(1);
    await client.connect(peer.contact);
    const [amountSat, pushMsat] = [CAPACITY_SAT, this.#localMsat];
    if (opener === 'runnel') await client.open({ nodeId: peer.contact.nodeId, amountSat, pushMsat });
    else
      await peer.open({ nodeId: id, address: `127.0.0.1:${this.runnel.options.lightningPort}` }, amountSat, pushMsat);
    const { txid } = await this.broadcast();
    await this.mine(program.depth);
    this.channelId = (await client.channels()).channels[0]!.channelId;
    await this.#expectFunding(txid);
  }

  /** Mines blocks that leave the mempool as it is. */
  async mineEmpty(blocks: number): Promise<void> {
    for (let block = 0; block < blocks; block++) await this.chain.rpc.call('generateblock', ['raw(51)', []]);
    await this.synced();
  }

  /** Resolves with the only transaction in the mempool, once that is not the one which it replaces. */
  broadcast(replaced?: Broadcast): Promise<Broadcast> {
    return eventually(async () => {
      const txids = (await this.chain.mempool()).filter((txid) => txid !== replaced?.txid);
      expect(txids).toHaveLength(1);
      const entry = await this.chain.rpc.call('getmempoolentry', txids);
      const { fees } = z.object({ fees: z.object({ base: z.number() }) }).parse(entry);
      return { txid: txids[0]!, feeSat: BigInt(Math.round(fees.base * 1e8)) };
    });
  }

  /** Resolves when both can use the channel. Runnel dials at once, instead of after its growing wait. */
  linked(): Promise<void> {
    return eventually(async () => {
      await this.runnel.client.connect(this.peer.contact);
      expect(await this.channel()).toMatchObject({ state: 'normal', connection: 'online' });
      expect(await this.peer.channel()).toMatchObject({ isUsable: true });
    });
  }

  /** Both sides pay each other while `act` runs, and before and after it. No payment may fail, except by `refusal`. */
  async underTraffic<T>(act: () => Promise<T>, refusal?: RegExp): Promise<T> {
    const traffic = new Traffic(this.payers());
    let result: T;
    try {
      await traffic.pass(4);
      result = await act();
      await traffic.pass(8);
    } finally {
      await traffic.stop();
    }
    expect(traffic.failures.filter((failure) => refusal?.test(failure) !== true)).toEqual([]);
    return result;
  }

  /** Begins a splice or a replacement, under traffic if the peer bears that. */
  async negotiate(begin: () => Promise<unknown>, replaced?: Broadcast): Promise<Broadcast> {
    const act = (): Promise<Broadcast> => begin().then(() => this.broadcast(replaced));
    const { pausesUnderTraffic, refusalInPause } = this.#program;
    if (pausesUnderTraffic) return this.underTraffic(act, refusalInPause);
    await this.payBothWays();
    const splice = await act();
    await this.linked();
    return splice;
  }

  async payBothWays(): Promise<void> {
    expect((await Promise.all(this.payers().map((pay) => pay()))).filter(Boolean)).toEqual([]);
    await eventually(async () => expect(await this.channel()).toMatchObject({ numHtlcs: 0 }));
  }

  /** Confirms a splice under traffic. Both sides must lock and announce it, and `side` must have the whole change. */
  async lock({ txid }: Broadcast, side: Side, changeSat: bigint): Promise<void> {
    this.#capacitySat += changeSat;
    if (side === 'runnel') this.#localMsat += changeSat * 1_000n;
    await this.underTraffic(async () => {
      for (let block = 0; block < this.#program.depth; block++) await this.mine(1);
      await this.#expectFunding(txid);
    });
    await eventually(async () =>
      expect(await this.channel()).toMatchObject({ numHtlcs: 0, localMsat: this.#localMsat }),
    );
  }

  #expectFunding(txid: string): Promise<void> {
    const funding = { fundingOutpoint: expect.stringContaining(txid), capacitySat: this.#capacitySat };
    return eventually(async () => {
      const { shortChannelId, ...ours } = await this.channel();
      expect(ours).toMatchObject({ ...funding, state: 'normal', connection: 'online' });
      expect(await this.peer.channel()).toMatchObject({ ...funding, isUsable: true });
      const edge = (await this.runnel.client.graph()).channels.find((each) => each.shortChannelId === shortChannelId);
      const enabled = { disabled: false };
      expect(edge).toMatchObject({ capacitySat: this.#capacitySat, policy1: enabled, policy2: enabled });
      expect(await this.peer.knowsPolicy(shortChannelId!)).toBe(true);
    });
  }

  /** Returns payers for these sides, whose payments count in the balance that Runnel must have. */
  payers(sides: readonly Side[] = ['runnel', 'foreign']): Payer[] {
    return AMOUNTS_MSAT.flatMap((amountMsat) =>
      sides.map((side) => () => (side === 'runnel' ? this.#pay(amountMsat) : this.#receive(amountMsat))),
    );
  }

  async #pay(amountMsat: bigint): Promise<string | undefined> {
    const { status, failure } = await this.runnel.client.pay({ invoice: await this.peer.invoice(amountMsat) });
    if (status !== 'succeeded') return `Runnel's payment: ${failure?.message ?? status}`;
    this.#localMsat -= amountMsat;
    return undefined;
  }

  async #receive(amountMsat: bigint): Promise<string | undefined> {
    const failure = await this.peer.pay((await this.runnel.client.invoice({ amountMsat })).invoice);
    if (failure === undefined) this.#localMsat += amountMsat;
    return failure;
  }
}
