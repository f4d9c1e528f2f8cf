/** A hub force closes several channels with HTLCs, on a cluster mempool, and has few UTXOs. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { RpcChain } from '../../src/bitcoin/chain/rpc-chain.ts';
import { createSigner } from '../../src/bitcoin/keys/signer.ts';
import { claimSignerOf } from '../../src/bitcoin/sweep/claim-signer.ts';
import { enforcement, type Enforcement, type HeldSat } from '../../src/bitcoin/sweep/enforcement.ts';
import { Sweeper, type ChannelBump } from '../../src/bitcoin/sweep/sweeper.ts';
import { EmbeddedChain } from '../../src/devnet/regtest/embedded-chain.ts';
import { embeddedRpc } from '../../src/devnet/regtest/in-process.ts';
import { TestChain } from '../harness/chain/fixtures.ts';
import { fake } from '../harness/fakes.ts';
import { silentLog } from '../harness/node/node-parts.ts';
import { bumpOf, htlcOf, htlcTransaction, SweepRig, type Closing, type RigOptions } from '../harness/sweep/fixtures.ts';

function hub(utxosSat: bigint[], count: number, lacksCarveOut = true, more: RigOptions = {}) {
  const { usualMempool } = EmbeddedChain;
  onTestFinished(() => void (EmbeddedChain.usualMempool = usualMempool));
  EmbeddedChain.usualMempool = 'cluster';
  const rig = new SweepRig({ utxosSat, chain: TestChain.funded(count + 2), ...more });
  const rpc = new RpcChain({ rpc: embeddedRpc(rig.chain.chain), clock: rig.chain.clock });
  rpc.feeratePerKw = async () => rig.feeratePerKw;
  const sign = claimSignerOf(createSigner(new Uint8Array(64).fill(1), 'regtest'));
  const { database, wallet, alarms } = rig;
  rig.sweeper = new Sweeper(
    fake({ database, wallet, alarms, chain: rpc, sign, logger: silentLog, lacksCarveOut: () => lacksCarveOut }),
  );
  const htlcs = [htlcOf(0n, 'received', 400_000n, 5_000)];
  const closings = Array.from({ length: count }, (_, channelIndex) =>
    rig.close({ owner: 'us', channelIndex, htlcs, feeratePerKw: 1_200 }),
  );
  const start = rig.height;
  const bump = (closing: Closing, blocks = 30): ChannelBump =>
    bumpOf(closing, {
      valueAtStakeSat: 400_000n,
      numHtlcTransactions: 1,
      deadline: start + blocks,
      isInMempool: rig.chain.mempool.includes(closing.commitment.getId()),
    });
  const hasChild = ({ commitment }: Closing): boolean =>
    rig.mempool().some(({ ins }) => ins.some(({ hash }) => Buffer.from(hash).equals(commitment.getHash())));
  return { rig, closings, bump, hasChild };
}

describe('the early CPFP transaction', () => {
  it.each([false, true])('does not hold up an HTLC claim (early CPFP: %s)', async (isEarly) => {
    const { rig, closings, bump, hasChild } = hub([5_000_000n], 2, isEarly);
    const [waiting, confirmed] = closings as [Closing, Closing];
    await rig.update([], [bump(waiting, 500)]);
    rig.confirm(confirmed);
    const claim = htlcTransaction(confirmed, 0n, { deadline: rig.height + 30 });
    let blocks = 0;
    for (; blocks < 30; blocks++) {
      await rig.update([claim], [bump(waiting, 500)]);
      if (hasChild(confirmed)) break;
      // The waiting commitment pays only for a distant deadline. A split confirms at once.
      const splits = rig
        .mempool()
        .filter((each) => each.ins.length === 1 && each.getId() !== waiting.commitment.getId());
      rig.chain.call(
        'generateblock',
        rig.chain.miner.address,
        splits.map((each) => each.getId()),
      );
    }
    expect({ blocks, alarms: [...new Set(rig.told.map(([, { code }]) => code))] }).toEqual({ blocks: 0, alarms: [] });
  });

  it.each([false, true])('does not make a claim miss its last block (early CPFP: %s)', async (isEarly) => {
    const { rig, closings, bump, hasChild } = hub([5_000_000n], 2, isEarly);
    const [waiting, confirmed] = closings as [Closing, Closing];
    await rig.update([], [bump(waiting, 500)]);
    rig.confirm(confirmed);
    const claim = htlcTransaction(confirmed, 0n, { deadline: rig.height + 1 });
    for (let polls = 0; polls < 3; polls++) await rig.update([claim], [bump(waiting, 500)]);
    expect(hasChild(confirmed)).toBe(true);
  });

  it('protects one commitment for each free UTXO but the last', async () => {
    const { rig, closings, bump, hasChild } = hub([5_000_000n, 5_000_000n, 5_000_000n], 8);
    await rig.update(
      [],
      closings.map((each) => bump(each)),
    );
    expect(closings.filter(hasChild)).toHaveLength(2);
  });
});

/** The deadlines are those of a fulfilled HTLC whose peer is gone. Blocks take all but commitments without a child. */
it.each([
  [60, 500_000, 4, 1],
  [60, 1_250_000, 1, 30],
  [200, 5_000_000, 1, 30],
])(
  'claims the HTLCs of %i force closes at 10 sat/vB with %i sat in %i UTXOs',
  async (count, totalSat, numUtxos, max) => {
    const shares = (heldSat?: HeldSat, maxOutputs = 1, feeratePerKw = 5_000): Enforcement =>
      enforcement({
        htlcs: [...waiting, ...claiming].map((each) => ({
          amountMsat: 400_000_000n,
          channels: [
            {
              channelIndex: each.channelIndex,
              format: 'anchors',
              ...(waiting.has(each) && { outputs: { now: 1, max: maxOutputs } }),
            },
          ],
        })),
        utxos: rig.wallet.reserve.utxos(),
        feeratePerKw,
        maxUnbackedMsat: 250_000_000n,
        heldSat,
      });
    const utxosSat = Array<bigint>(numUtxos).fill(BigInt(totalSat / numUtxos));
    const { rig, closings, bump } = hub(utxosSat, count, true, { enforcement: (heldSat) => shares(heldSat) });
    rig.feeratePerKw = 2_500;
    const deadline = rig.height + 18;
    const [waiting, claiming] = [new Set(closings), new Set<Closing>()];
    // Before feerates doubled, the node counted every HTLC as backed.
    expect(shares(undefined, max, 2_500).unbackedMsat).toBe(0n);
    const story: string[] = [];
    while (rig.height < deadline && waiting.size + claiming.size > 0) {
      const claims = [...claiming].map((each) => htlcTransaction(each, 0n, { deadline }));
      await rig.update(
        claims,
        [...waiting].map((each) => bump(each, 9)),
      );
      const pool = rig.mempool();
      const spent = new Set(pool.flatMap(({ ins }) => ins.map(({ hash }) => displayTxid(hash))));
      const isSpent = ({ commitment }: Closing): boolean => spent.has(commitment.getId());
      for (const each of claiming) if (isSpent(each)) claiming.delete(each);
      for (const each of waiting) if (isSpent(each) && waiting.delete(each)) claiming.add(each);
      const unpaid = new Set([...waiting].map(({ commitment }) => commitment.getId()));
      const mined = pool.toSorted((a, b) => a.ins.length - b.ins.length).map((each) => each.getId());
      rig.chain.call(
        'generateblock',
        rig.chain.miner.address,
        mined.filter((txid) => !unpaid.has(txid)),
      );
      rig.sync();
      const utxos = rig.utxosSat();
      story.push(`${waiting.size}+${claiming.size} left, ${utxos.reduce((a, b) => a + b, 0n)} sat in ${utxos.length}`);
    }
    expect(waiting.size + claiming.size, story.join('; ')).toBe(0);
  },
);
