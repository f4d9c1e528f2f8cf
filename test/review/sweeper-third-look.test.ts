/** Made by a model. Tries the feerates of UTXO splits, and the funds that a CPFP transaction must leave, around fee spikes. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { sumOf } from '../../protocols/units.ts';
import { enforcement } from '../../src/bitcoin/sweep/enforcement.ts';
import type { ChannelClaim } from '../../src/bitcoin/sweep/sweeper.ts';
import { selectTransactions } from '../../src/devnet/regtest/miner.ts';
import { bumpOf, htlcOf, htlcTransaction, SweepRig, type Closing } from '../harness/sweep/fixtures.ts';

/** 10 sat/vB. */
const CALM_PER_KW = 2_500;

/** The estimates for two and six blocks, and what the next block asks. All default to the calm feerate. */
interface Market {
  readonly next?: number;
  readonly six?: number;
  readonly asked?: number;
}

interface Channel {
  readonly htlcsSat: readonly bigint[];
  readonly numTiny?: number;
  readonly isConfirmed?: boolean;
  /** The block at which the sweeper learns of the force close. */
  readonly start?: number;
  /** The blocks until the first deadline. The claims of an unconfirmed commitment have nine more. */
  readonly blocks: number;
}

/** Force closes of anchor channels with 30 slots, and a wallet that keeps a fee reserve for them. */
class ForceCloses {
  readonly rig: SweepRig;
  readonly fees: string[] = [];
  readonly #channels: (Channel & { closing: Closing; deadline: number; claims: ChannelClaim[] })[] = [];

  constructor(utxosSat: readonly bigint[], channels: readonly Channel[]) {
    const rig = (this.rig = new SweepRig({
      utxosSat,
      enforcement: (heldSat) =>
        enforcement({
          htlcs: this.#channels.flatMap(({ closing, claims }) => {
            const outputs = this.#isOpen(closing) ? { outputs: { now: closing.built.htlcs.length, max: 30 } } : {};
            return claims.map(({ channelIndex, claim }) => ({
              amountMsat: claim.amountSat * 1_000n,
              channels: [{ channelIndex, format: 'anchors' as const, ...outputs }],
            }));
          }),
          utxos: this.rig.wallet.reserve.utxos(),
          feeratePerKw: this.rig.reserveFeeratePerKw,
          maxUnbackedMsat: 250_000_000n,
          heldSat,
        }),
    }));
    rig.feeratePerKw = rig.reserveFeeratePerKw = CALM_PER_KW;
    const closings = channels.map(({ htlcsSat, numTiny = 0, isConfirmed }, index) => {
      const amounts = [...htlcsSat, ...Array<bigint>(numTiny).fill(700n)];
      const htlcs = amounts.map((sat, id) => htlcOf(BigInt(id), 'received', sat, 5_000));
      const closing = rig.close({ owner: 'us', channelIndex: index + 1, toLocalSat: 100_000n, htlcs });
      if (isConfirmed) rig.confirm(closing);
      return closing;
    });
    for (const [index, channel] of channels.entries()) {
      const [closing, deadline] = [closings[index]!, rig.height + (channel.start ?? 0) + channel.blocks + 1];
      const terms = { deadline: channel.isConfirmed ? deadline : deadline + 9 };
      const claims = channel.htlcsSat.map((_, id) => htlcTransaction(closing, BigInt(id), terms));
      this.#channels.push({ ...channel, closing, deadline, claims });
    }
    rig.sync();
  }

  /** Broadcasts a withdrawal, whose change is then all that the wallet has. */
  withdraw(amountSat: bigint, feeratePerKw: number): void {
    const { wallet, chain } = this.rig;
    const sent = wallet.buildSend({ address: chain.miner.address, amountSat, feeratePerKw, reference: 'rent' });
    wallet.recordWithdrawal(sent, false);
    chain.send(sent.transaction);
  }

  /** Mines until every HTLC is claimed or past its deadline. Returns the amounts of the lost HTLCs. */
  async lost(marketAt: (block: number) => Market): Promise<bigint[]> {
    const { rig } = this;
    const lost: bigint[] = [];
    for (let block = 0; this.#channels.some(({ claims }) => claims.length > 0); block++) {
      const { six = CALM_PER_KW, next = six, asked = CALM_PER_KW } = marketAt(block);
      rig.estimates.set(2, next).set(6, six);
      rig.reserveFeeratePerKw = 2 * six;
      const active = this.#channels.filter(({ start = 0, claims }) => start <= block && claims.length > 0);
      const bumps = active.flatMap(({ closing, deadline, htlcsSat }) => {
        const stake = { valueAtStakeSat: sumOf(htlcsSat), largestAtStakeSat: htlcsSat[0]!, deadline };
        const terms = { ...stake, ownSat: 100_000n + sumOf(htlcsSat), numHtlcTransactions: htlcsSat.length };
        return this.#isOpen(closing) ? [bumpOf(closing, terms)] : [];
      });
      await rig.update(
        active.flatMap(({ closing, claims }) => (this.#isOpen(closing) ? [] : claims)),
        bumps,
      );
      this.fees.push(`[${rig.mempool().map((each) => rig.feeOf(each))}]`);
      const { transactions } = selectTransactions(rig.chain.chain.mempool, 4n * BigInt(Math.floor(0.98 * asked)));
      const txids = transactions.map(({ txid }) => txid);
      rig.chain.call('generateblock', rig.chain.miner.address, txids);
      for (const channel of active) {
        const left = channel.claims.filter(
          ({ claim }) =>
            this.#isOpen(channel.closing) || this.#isUnspent(claim.outpoint.txid, claim.outpoint.outputIndex),
        );
        const late = left.filter(({ claim }) => rig.height >= claim.deadline! - 1);
        lost.push(...late.map(({ claim }) => claim.amountSat));
        channel.claims = left.filter((each) => !late.includes(each));
      }
    }
    return lost;
  }

  get history(): string {
    return `fees by block: ${this.fees.join(' ')}`;
  }

  #isUnspent(txid: Uint8Array, index: number): boolean {
    return this.rig.chain.call('gettxout', displayTxid(txid), index, false) !== null;
  }

  #isOpen({ commitment }: Closing): boolean {
    return this.#isUnspent(commitment.ins[0]!.hash, 0);
  }
}

const during = (blocks: number, market: Market) => (block: number) => (block < blocks ? market : {});
const TEN_UTXOS = Array<bigint>(10).fill(100_000n);

describe('a CPFP transaction that costs more than half of the wallet', () => {
  const htlcsSat = [600_000n, ...Array<bigint>(5).fill(30_000n)];

  it('confirms after a spike, if the rest pays for all claims', async () => {
    const closes = new ForceCloses([10_000n, 10_000n, 10_000n], [{ htlcsSat, numTiny: 24, blocks: 18 }]);
    expect(await closes.lost(during(7, { six: 20_000 })), closes.history).toEqual([]);
  });

  it('confirms after a spike, if the rest pays for the largest claim', async () => {
    const closes = new ForceCloses([10_000n], [{ htlcsSat, blocks: 18 }]);
    expect(await closes.lost(during(7, { six: 20_000 })), closes.history).not.toContain(600_000n);
  });

  it('waits for lower fees while it is not urgent, if only one claim could follow', async () => {
    const closes = new ForceCloses([10_000n], [{ htlcsSat, blocks: 24 }]);
    expect(await closes.lost(() => ({})), closes.history).not.toContain(600_000n);
    expect(new Set(closes.fees.slice(0, 6)).size, closes.history).toBe(1);
  });

  it('is not replaced at the same feerate while it waits', async () => {
    const closes = new ForceCloses([10_000n], [{ htlcsSat, blocks: 18 }]);
    expect(await closes.lost(during(16, { asked: 25_000 })), closes.history).not.toContain(600_000n);
    expect(new Set(closes.fees.slice(0, 16)).size, closes.history).toBe(1);
  });

  it('confirms at the feerate for which the wallet backs the HTLCs', async () => {
    const closes = new ForceCloses([30_000n], [{ htlcsSat, numTiny: 24, blocks: 18 }]);
    expect(closes.rig.wallet.reserve.enforcement()?.unbackedMsat).toBe(0n);
    expect(await closes.lost(() => ({})), closes.history).toEqual([]);
  });
});

describe('a split of the change of a withdrawal that pays a higher feerate', () => {
  it.each([
    ['a stale next-block estimate', during(4, { next: 25_000 })],
    ['a spike of six blocks that the estimates miss', during(6, { asked: 25_000 })],
  ])("does not count the withdrawal's fee as funds, with %s", async (_name, marketAt) => {
    const closes = new ForceCloses(TEN_UTXOS, [{ htlcsSat: [600_000n], blocks: 14 }]);
    closes.withdraw(929_600n, 20_000);
    expect(await closes.lost(marketAt), closes.history).toEqual([]);
  });
});

describe('a split that cannot afford the next-block estimate', () => {
  it('leaves enough for the other waiting claims, in a spike of two blocks', async () => {
    const channel = { htlcsSat: [300_000n], isConfirmed: true, blocks: 16 };
    const closes = new ForceCloses(TEN_UTXOS, [channel, channel, channel]);
    closes.withdraw(972_450n, CALM_PER_KW);
    expect(await closes.lost(during(2, { next: 12_500, asked: 12_500 })), closes.history).toEqual([]);
  });
});

describe('a split with one output', () => {
  it.each([
    ['a stale next-block estimate', 50_000],
    ['calm estimates', CALM_PER_KW],
  ])('does not replace the same claim again and again, with %s', async (_name, next) => {
    const closes = new ForceCloses(
      [15_000n],
      [
        { htlcsSat: [600_000n], blocks: 40 },
        { htlcsSat: [100_000n], start: 1, blocks: 10 },
      ],
    );
    expect(await closes.lost(during(9, { next })), closes.history).toEqual([]);
  });
});
