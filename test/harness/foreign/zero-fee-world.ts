/** Runnel has one channel with zero-fee commitments after the other with a foreign node, and the mempool is full. */
import type { Transaction } from 'bitcoinjs-lib';
import { expect } from 'vitest';
import { z } from 'zod';
import { isP2wsh, SHARED_ANCHOR_SCRIPT } from '../../../machines/commitment/scripts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { sumOf } from '../../../protocols/units.ts';
import { waitingTransaction } from '../../../src/devnet/cluster/chain/blocks.ts';
import { payFromFaucet } from '../../../src/devnet/cluster/chain/faucet.ts';
import { FIRST_USABLE_HEIGHT } from '../../../src/devnet/cluster/foreign/shared-chain.ts';
import { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { Books } from '../ldk/books.ts';
import { eventually } from './eventually.ts';
import type { RunnelChannel, Side } from './foreign-world.ts';
import { fillMempool, FULL_MEMPOOL_ARGS, isFull } from './full-mempool.ts';
import { hashOf } from './invoice-hash.ts';
import { balancedBooks } from './liquidity.ts';
import { PairWorld } from './pair-world.ts';
import { Site } from './site.ts';
import {
  DEPTH,
  FEERATE_PER_KW,
  holdAt,
  TO_SELF_DELAY,
  type Hold,
  type ZeroFeePeer,
  type ZeroFeeProgram,
} from './zero-fee-peers.ts';

const RUNNEL_FLAGS = ['--channel-zero-fee', '--channel-to-self-delay', `${TO_SELF_DELAY}`];
const CAPACITY_SAT = 4_000_000n;
const COINS = 8;
const COIN_SAT = 10_000_000n;
/** No deadline is left when blocks come in such steps. */
const BLOCKS_AT_ONCE = 20;
const MAX_STEPS = 20;
/** An HTLC has one of these states when both commitments hold it. */
const AT_REST = /^(SENT|RCVD)_ADD_ACK_REVOCATION$/;

const spends = z.array(z.object({ spendingtxid: z.string().optional() }));

/** Describes Runnel's wallet at one moment. */
export interface Wallet {
  readonly totalSat: bigint;
  readonly txids: readonly string[];
}

export const anchorOf = ({ outs }: Transaction): number =>
  outs.findIndex(({ script }) => hexOf(script) === hexOf(SHARED_ANCHOR_SCRIPT));

export class ZeroFeeWorld extends PairWorld<ZeroFeePeer> {
  #flags: readonly string[] = [];
  #blocks!: Books<never>;

  /** Only the peer has coins. */
  async start(program: ZeroFeeProgram): Promise<void> {
    const { bitcoind } = (this.site = await Site.start('zero-fee', FULL_MEMPOOL_ARGS));
    bitcoind.ofRunnel.fees.satPerKw = bitcoind.ofForeign.fees.satPerKw = FEERATE_PER_KW;
    this.#blocks = new Books(this.chain.rpc, {});
    await this.chain.mine(FIRST_USABLE_HEIGHT);
    await fillMempool(this.chain.rpc);
    this.peer = await program.start(this.site);
    // Without UTXOs, Runnel accepts a zero-fee channel only from a peer that a setting names.
    const flags = [...RUNNEL_FLAGS, '--channel-splice-peers', this.peer.contact.nodeId];
    this.runnel = await this.site.startRunnel('runnel', flags);
    this.#flags = this.runnel.options.flags ?? [];
    await this.giveCoins('foreign');
  }

  async giveCoins(side: Side): Promise<void> {
    const payments = [];
    for (let coin = 0; coin < COINS; coin++) {
      const address =
        side === 'runnel' ? (await this.runnel.client.newaddress()).address : await this.peer.newAddress();
      payments.push({ address, amountSat: COIN_SAT });
    }
    await payFromFaucet(this.chain.rpc, payments, FEERATE_PER_KW);
    await this.mine(1);
  }

  /** Starts Runnel again, with these flags besides those of its first start. */
  async restartRunnel(flags: readonly string[] = []): Promise<void> {
    await this.runnel.stop();
    this.runnel = await NodeProcess.start(this.site.group, {
      ...this.runnel.options,
      flags: [...this.#flags, ...flags],
    });
  }

  /** The peer does nothing while `act` runs. That is much faster than to start it again. */
  async whilePeerSleeps<T>(act: () => Promise<T>): Promise<T> {
    const group = -this.peer.pid()!;
    process.kill(group, 'SIGSTOP');
    this.isPeerPaused = true;
    try {
      return await act();
    } finally {
      this.isPeerPaused = false;
      process.kill(group, 'SIGCONT');
    }
  }

  /** bitcoind has an index, so it also finds those in blocks. */
  transaction(txid: string): Promise<Transaction> {
    return waitingTransaction(this.chain.rpc, txid);
  }

  /** Resolves with the transaction in the mempool that spends this output. */
  spender(outpoint: string): Promise<Transaction> {
    const [txid, vout] = outpoint.split(':');
    return eventually(async () => {
      const answer = await this.chain.rpc.call('gettxspendingprevout', [[{ txid, vout: Number(vout) }]]);
      const { spendingtxid } = spends.parse(answer)[0]!;
      if (spendingtxid === undefined) throw new Error(`nothing in the mempool spends ${outpoint}`);
      return this.transaction(spendingtxid);
    });
  }

  /** Opens a channel, in which the opener then pays the other side. */
  async open(opener: Side): Promise<void> {
    const { client, id: nodeId, options } = this.runnel;
    await this.#connect();
    if (opener === 'runnel') await client.open({ nodeId: this.peer.contact.nodeId, amountSat: CAPACITY_SAT });
    else await this.peer.open({ nodeId, address: `127.0.0.1:${options.lightningPort}` }, CAPACITY_SAT, 0n);
    const txid = await eventually(async () => {
      const channel = (await client.channels()).channels.find(({ state }) => state === 'confirming');
      const [txid] = channel?.fundingOutpoint?.split(':') ?? [];
      expect(await this.chain.mempool()).toContain(txid);
      this.channelId = channel!.channelId;
      return txid!;
    });
    await this.lock(txid);
    expect(await this.channel()).toMatchObject({ channelType: ['zero_fee_commitments'], feeratePerKw: 0 });
    await this.pay(opener, 200_000_000n);
  }

  /** Confirms a funding or a splice, and resolves when both sides use it. */
  async lock(txid: string): Promise<void> {
    await this.mine(DEPTH);
    await eventually(async () => {
      const { fundingOutpoint, capacitySat } = await this.channel();
      expect(fundingOutpoint).toContain(txid);
      expect(await this.peer.channel()).toMatchObject({ fundingOutpoint, capacitySat });
    });
    await this.linked();
  }

  async linked(): Promise<void> {
    await this.#connect();
    await eventually(async () => {
      expect(await this.channel()).toMatchObject({ state: 'normal', connection: 'online' });
      expect(await this.peer.channel()).toMatchObject({ isUsable: true });
    });
  }

  /** Resolves with the channel when nothing but so many HTLCs is under way in it. */
  atRest(numHtlcs = 0): Promise<RunnelChannel> {
    return eventually(async () => {
      const channel = await this.channel();
      expect(channel.htlcs.map(({ state }) => state)).toEqual(Array(numHtlcs).fill(expect.stringMatching(AT_REST)));
      return channel;
    });
  }

  async pay(payer: Side, amountMsat: bigint): Promise<void> {
    const { localMsat } = await this.channel();
    const { client } = this.runnel;
    if (payer === 'runnel') {
      const { status, failure } = await client.pay({ invoice: await this.peer.invoice(amountMsat) });
      expect({ status, failure }).toEqual({ status: 'succeeded' });
    } else {
      const { invoice } = await client.invoice({ amountMsat });
      await this.peer.pay(invoice);
      expect(await this.peer.outcome(invoice)).toBe('succeeded');
    }
    expect((await this.atRest()).localMsat).toBe(localMsat + (payer === 'runnel' ? -amountMsat : amountMsat));
  }

  /** Resolves when a payment of this side waits at its payee. */
  async hold(payer: Side, amountMsat: bigint): Promise<Hold> {
    const { client } = this.runnel;
    const held = await (payer === 'runnel' ? this.peer.hold(amountMsat) : holdAt(client, amountMsat));
    await (payer === 'runnel' ? client.pay({ invoice: held.invoice, timeoutSeconds: 1 }) : this.peer.pay(held.invoice));
    await eventually(async () => expect(await held.isHeld()).toBe(true));
    return held;
  }

  async outcome(payer: Side, { invoice }: Hold): Promise<string> {
    if (payer === 'foreign') return this.peer.outcome(invoice);
    return (await this.runnel.client.payment({ paymentHash: hashOf(invoice) })).status;
  }

  /** Resolves with the side's commitment, once the full mempool has taken it together with a child. */
  async forceClose(closer: Side, { fundingOutpoint }: RunnelChannel): Promise<Transaction> {
    await (closer === 'runnel' ? this.runnel.client.close({ ...this.ref, force: true }) : this.peer.forceClose());
    const commitment = await this.spender(fundingOutpoint!);
    const child = await this.spender(`${commitment.getId()}:${anchorOf(commitment)}`);
    expect([commitment.version, child.version, await isFull(this.chain.rpc)]).toEqual([3, 3, true]);
    return commitment;
  }

  async wallet(): Promise<Wallet> {
    const { client } = this.runnel;
    const { confirmedSat, unconfirmedSat, reservedSat } = (await client.balance()).onchain;
    const { transactions } = await client.transactions({ limit: 1_000 });
    return { totalSat: confirmedSat + unconfirmedSat + reservedSat, txids: transactions.map(({ txid }) => txid) };
  }

  /**
   * Mines until all outputs of a commitment and of its HTLC transactions are spent. Resolves with the amounts of those in
   * the commitment that Runnel took, without the anchor. Its wallet must have gained what it took, less its own fees.
   */
  async finish(commitment: Transaction, before: Wallet): Promise<bigint[]> {
    const spenderOf = (source: Transaction, index: number) => this.#blocks.spenderOf(source.getId(), index);
    const unspentIn = (source: Transaction): bigint[] =>
      source.outs.flatMap(({ script, value }, index) => {
        if (source !== commitment && !isP2wsh(script)) return [];
        const spender = spenderOf(source, index);
        return spender === undefined ? value : unspentIn(spender);
      });
    await this.#blocks.read();
    for (let step = 0; step < MAX_STEPS && unspentIn(commitment).length > 0; step++) {
      await this.mine(BLOCKS_AT_ONCE);
      await this.#blocks.read();
    }
    expect(unspentIn(commitment)).toEqual([]);

    const after = await this.wallet();
    const txids = after.txids.filter((txid) => !before.txids.includes(txid));
    const own = await Promise.all(txids.map((txid) => this.transaction(txid)));
    const taken = [...commitment.outs.entries()].filter(([index]) =>
      txids.includes(spenderOf(commitment, index)!.getId()),
    );
    const feesSat = sumOf(own.map((transaction) => this.#blocks.feeSat(transaction)));
    expect(after.totalSat - before.totalSat).toBe(sumOf(taken.map(([, { value }]) => value)) - feesSat);
    await balancedBooks(this.runnel.client);
    return taken.filter(([index]) => index !== anchorOf(commitment)).map(([, { value }]) => value);
  }

  /** Runnel dials at once, instead of after its growing wait. */
  #connect(): Promise<unknown> {
    return eventually(() => this.runnel.client.connect(this.peer.contact));
  }
}
