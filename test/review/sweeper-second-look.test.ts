/** Made by a model. Compares the sweeper's splits and waits with those of earlier commits, and tests their guards. */
// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { enforcement } from '../../src/bitcoin/sweep/enforcement.ts';
import { feeOf } from '../../src/bitcoin/sweep/fee-policy.ts';
import { anchorJob, claimJob, costSat, followingSat, type Job } from '../../src/bitcoin/sweep/job.ts';
import { checkKeptFunds } from '../../src/bitcoin/sweep/spending-rules.ts';
import type { ChannelClaim } from '../../src/bitcoin/sweep/sweeper.ts';
import { UtxoSupply } from '../../src/bitcoin/sweep/utxo-supply.ts';
import { selectTransactions } from '../../src/devnet/regtest/miner.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { fake } from '../harness/chain/fakes.ts';
import { openBetween, quiet } from '../harness/endings/endings.ts';
import { meshOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { contributingPair, mineEmpty } from '../harness/losses/dual-funding.ts';
import { mineAbove, mineOnly } from '../harness/mesh/adversity.ts';
import { silentLog } from '../harness/node/node-parts.ts';
import { attemptsAt, openDual, reservedAt } from '../harness/opening/dual.ts';
import { commitmentOf, htlcClaimOf, leaving, roundWith, sweepOf } from '../harness/sweep/fakes.ts';
import { bumpOf, htlcOf, htlcTransaction, SweepRig } from '../harness/sweep/fixtures.ts';

/** The estimate is 10 sat/vB, and a usual block takes what pays 98 % of it. */
const [ESTIMATE_PER_KW, USUAL_PER_KW] = [2_500, 2_450];

/** A wallet that keeps a fee reserve for the unconfirmed claims in `claims`, as that of a node does. */
class PoorWallet {
  claims: ChannelClaim[] = [];
  readonly rig: SweepRig;

  constructor(utxosSat: readonly bigint[]) {
    this.rig = new SweepRig({
      utxosSat,
      enforcement: (heldSat) =>
        enforcement({
          htlcs: this.claims.map(({ channelIndex, claim }) => ({
            amountMsat: claim.amountSat * 1_000n,
            channels: [{ channelIndex, format: 'anchors' }],
          })),
          utxos: this.rig.wallet.reserve.utxos(),
          feeratePerKw: 2 * ESTIMATE_PER_KW,
          maxUnbackedMsat: 250_000_000n,
          heldSat,
        }),
    });
    this.rig.feeratePerKw = ESTIMATE_PER_KW;
  }

  /** Confirms a commitment with these fulfilled HTLCs. Returns a function that makes their claims. */
  received(channelIndex: number, ...amountsSat: bigint[]): (deadline: number) => ChannelClaim[] {
    const htlcs = amountsSat.map((sat, id) => htlcOf(BigInt(id), 'received', sat, 5_000));
    const closing = this.rig.close({ owner: 'us', channelIndex, toLocalSat: 100_000n, htlcs });
    this.rig.confirm(closing);
    return (deadline) => htlcs.map(({ id }) => htlcTransaction(closing, id, { deadline }));
  }

  /** Mines a block of the packages that pay this feerate. */
  mine(feeratePerKw: number): void {
    const { chain } = this.rig;
    const { transactions } = selectTransactions(chain.chain.mempool, 4n * BigInt(feeratePerKw));
    const txids = transactions.map(({ txid }) => txid);
    chain.call('generateblock', chain.miner.address, txids);
    this.claims = this.claims.filter(
      ({ claim: { outpoint } }) =>
        chain.call('gettxout', displayTxid(outpoint.txid), outpoint.outputIndex, false) !== null,
    );
  }
}

describe('a force close with 28 tiny HTLCs and one of 300,000 sat, 30 blocks before its deadline', () => {
  it.each([
    { walletSat: 150_000n, count: 3, times: 3 },
    { walletSat: 1_000_000n, count: 1, times: 10 },
  ])(
    'uses eight calm blocks before blocks ask $times times the estimate ($count channels, $walletSat sat)',
    async ({ walletSat, count, times }) => {
      const poor = new PoorWallet([walletSat]);
      const { rig } = poor;
      // This HTLC stays in flight, and is not on chain.
      const held = poor.received(9, 5_000n)(9_999);
      const htlcs = Array.from({ length: 29 }, (_, id) => htlcOf(BigInt(id), 'received', id ? 700n : 300_000n, 5_000));
      const closings = Array.from({ length: count }, (_, index) =>
        rig.close({ owner: 'us', channelIndex: index + 1, toLocalSat: 100_000n, htlcs }),
      );
      const deadline = rig.height + 30;
      const stake = { ownSat: 400_000n, valueAtStakeSat: 300_000n, largestAtStakeSat: 300_000n };
      let unclaimed = closings.map((closing) => ({
        bump: bumpOf(closing, { ...stake, deadline, numHtlcTransactions: 1 }),
        claim: htlcTransaction(closing, 0n, { deadline: deadline + 9 }),
        isOpen: () => rig.chain.call('gettxout', displayTxid(closing.commitment.ins[0]!.hash), 0, false) !== null,
      }));
      for (let block = 0; rig.height < deadline + 8 && unclaimed.length > 0; block++) {
        poor.claims = [...held, ...unclaimed.map(({ claim }) => claim)];
        await rig.update(
          unclaimed.flatMap(({ claim, isOpen }) => (isOpen() ? [] : claim)),
          unclaimed.flatMap(({ bump, isOpen }) => (isOpen() ? bump : [])),
        );
        poor.mine((block < 8 ? 1 : times) * USUAL_PER_KW);
        unclaimed = unclaimed.filter(({ claim, isOpen }) => isOpen() || poor.claims.includes(claim));
      }
      expect(unclaimed).toHaveLength(0);
    },
  );
});

describe('the outputs of a split', () => {
  const afterEmptyBlocks = (block: number) => (block < 4 ? 1_000_000 : USUAL_PER_KW);
  it.each([
    ['four empty blocks', 40_000n, 3, 6, ESTIMATE_PER_KW, afterEmptyBlocks],
    ['blocks that ask three times the estimate', 100_000n, 4, 6, ESTIMATE_PER_KW, () => 3 * USUAL_PER_KW],
    ['a calm market, estimated at 1 sat/vB', 30_000n, 5, 10, 253, () => USUAL_PER_KW],
  ])('are not used up by the first claim, in %s', async (_name, walletSat, count, left, estimate, askedPerKw) => {
    const poor = new PoorWallet([walletSat]);
    const { rig } = poor;
    rig.feeratePerKw = estimate;
    const channels = Array.from({ length: count }, (_, index) => poor.received(index + 1, 600_000n));
    const deadline = rig.height + left + 1;
    poor.claims = channels.flatMap((claimsBy) => claimsBy(deadline));
    rig.sync();
    expect(rig.wallet.reserve.enforcement()?.unbackedMsat).toBe(0n);
    const fees: string[] = [];
    for (let block = 0; block < left && poor.claims.length > 0; block++) {
      await rig.update(poor.claims);
      fees.push(`[${rig.mempool().map((each) => rig.feeOf(each))}]`);
      poor.mine(askedPerKw(block));
    }
    expect(poor.claims.length, `fees by block: ${fees.join(' ')}`).toBe(0);
  });
});

describe('the fee bump of a split', () => {
  const split = sweepOf([], [11], { feeratePerKw: 2_000 });
  const claim = htlcClaimOf(1, 100_000n, leaving(10), 1);
  const neededAt = (feeratePerKw: number, job: Job): bigint =>
    feeOf(440, feeratePerKw) + costSat(job, feeratePerKw) + followingSat(job, feeratePerKw);

  const make = vi.fn((_details: object, _replaced: unknown, build: () => object) => build());

  /** Returns the feerates that are tried six blocks after the split was made. */
  function tried(
    job: Job,
    utxoSat: bigint,
    { freeSat = 0n, estimate = 1_000, maxPerKw = Infinity, kind = '' } = {},
  ): number[] {
    const buildSplit = vi.fn(({ feeratePerKw }: { feeratePerKw: number }) => ({
      feeSat: feeratePerKw > maxPerKw ? 10_000_000n : 440n,
    }));
    const reserve = { availableSat: () => freeSat, enforcement: () => undefined };
    const wallet = {
      utxoSat: () => utxoSat,
      isBuiltOn: () => false,
      buildSplit,
      reserve,
      ownChange: () => [],
      waitingPackage: () => undefined,
    };
    const book = { split, make };
    const supply = new UtxoSupply(
      fake({ book, wallet, logger: silentLog, rejectionOf: () => (kind ? { kind } : undefined) }),
    );
    const round = roundWith(job.claims.slice(), [], 106);
    const estimates = { ...round.estimates, 2: estimate };
    supply.provide([{ job, feeratePerKw: 1_000 }], { ...round, estimates }, () => false);
    return buildSplit.mock.calls.map(([{ feeratePerKw }]) => feeratePerKw);
  }
  const about = (feeratePerKw: number) => [expect.closeTo(feeratePerKw, -1)];

  it("counts the wallet's other UTXOs", () => {
    const job = claimJob([claim]);
    expect(tried(job, neededAt(5_000, job) - 3_000n, { freeSat: 3_000n })).toEqual(about(5_000));
  });

  it('follows the estimate, even if too little is then left for the claim', () => {
    const job = claimJob([claim]);
    expect(tried(job, neededAt(2_500, job), { estimate: 4_000 })).toEqual([4_000]);
  });

  it('keeps its ramp after a rejection for its fee, and starts it anew after any other', () => {
    const job = claimJob([claim]);
    expect(tried(job, 1_000_000n, { kind: 'fee' })).toEqual(tried(job, 1_000_000n));
    expect(make.mock.lastCall?.[0]).toMatchObject({ firstHeight: split.firstHeight });
    expect(tried(job, 1_000_000n, { kind: 'other' })).toEqual([2_500]);
    expect(make.mock.lastCall?.[0]).toMatchObject({ firstHeight: 106 });
  });

  it('rises by a quarter if its ramp cannot be built', () => {
    expect(tried(claimJob([claim]), 1_000_000n, { maxPerKw: 3_000 }).slice(1)).toEqual([2_500]);
  });

  it.each([
    ['early in its ramp', 18],
    ['late in its ramp', 7],
  ])('leaves enough for the HTLC transactions that follow a waiting commitment, %s', (_name, blocks) => {
    const members = { deadline: leaving(blocks), valueAtStakeSat: 500_000n, numHtlcTransactions: 5 };
    const bump = commitmentOf(1, members);
    const job = anchorJob({ channelIndex: 1, claim: bump.anchor! }, bump, roundWith([]));
    const [feeratePerKw = 0] = tried(job, neededAt(5_000, job));
    expect(feeratePerKw).toBeGreaterThan(4_500);
    expect(feeratePerKw).toBeLessThan(5_500);
  });
});

it('small UTXOs do not stand for the single UTXO that another channel needs', () => {
  const members = { deadline: leaving(9), valueAtStakeSat: 500_000n, numHtlcTransactions: 1 };
  const bump = commitmentOf(1, members);
  const job = anchorJob({ channelIndex: 1, claim: bump.anchor! }, bump, roundWith([]));
  const kept = { share: undefined, backedSat: 1_000n, largerSat: 0n, allSat: 1_000n, singlesSat: [700n] };
  const afterSweepSat = vi.fn((_spending: unknown, _singles: unknown, perKw?: number) => (perKw ? 2_104n : 1_000n));
  const reserve = { afterSweepSat, utxos: () => [], worthSat: () => 100_000n };
  checkKeptFunds(fake({ reserve }), job, fake({ feeratePerKw: 1_000 }), 1_000n, kept);
  expect(afterSweepSat).toHaveBeenLastCalledWith(expect.anything(), [700n], 1_000, undefined);
});

it('small UTXOs count for more after a sweep with a lower feerate', () => {
  const { reserve } = new SweepRig({ utxosSat: Array.from({ length: 10 }, () => 1_119n) }).wallet;
  const leftAt = (feeratePerKw: number) =>
    reserve.afterSweepSat({ utxos: [], changeSat: 0n, feeratePerKw }, [], feeratePerKw);
  expect(leftAt(1_000)).toBeGreaterThan(leftAt(3_000));
});

describe('the alarm for withheld signatures', { timeout: 600_000 }, () => {
  async function withheld() {
    const pair = await contributingPair('withheld', 400_000n);
    const { opener, accepter } = pair;
    opener.loses = (type) => type === 'tx_signatures';
    await openDual(pair, 4_000_000n, { feeratePerKw: 253 });
    const [funding] = attemptsAt(opener, accepter);
    const raised = () => accepter.node.alarms.list().filter(({ message }) => message.includes('its signatures'));
    await mineEmpty(pair, 36);
    expect(raised()).toHaveLength(1);
    return { ...pair, pair, funding: funding!, raised };
  }

  it('ends when the funding transaction confirms, also after a restart', async () => {
    const { mesh, pair, opener, accepter, funding, raised } = await withheld();
    opener.crash();
    await restart(mesh, accepter, true);
    await mineEmpty(pair, 1);
    expect(raised()).toHaveLength(1);
    await mineOnly(mesh, [funding]);
    expect(raised()).toEqual([]);
    await mineEmpty(pair, 1);
    expect(raised()).toEqual([]);
  });

  it('ends when the signatures arrive', async () => {
    const { mesh, opener, accepter, raised } = await withheld();
    opener.loses = () => false;
    await restart(mesh, opener, true);
    await mesh.outcome(mesh.connect(opener, accepter));
    await quiet(mesh);
    expect([attemptsAt(accepter, opener).length, raised()]).toEqual([1, []]);
  });

  it('ends when the operator follows its advice', async () => {
    const { mesh, opener, accepter, raised } = await withheld();
    opener.crash();
    const [, channel] = /runnel close (\w+) --force/.exec(raised()[0]!.advice!)!;
    await mesh.outcome(apiOfNode(accepter.node).close({ channel, force: true } as never));
    await quiet(mesh);
    await mineAbove(mesh);
    expect(raised()).toEqual([]);
    for (let block = 0; block < 10; block++) await mineAbove(mesh);
    expect([raised(), reservedAt(accepter)]).toEqual([[], 0]);
  });

  it('ends when the node takes its UTXOs back after 144 blocks', async () => {
    const { mesh, pair, opener, raised } = await withheld();
    opener.crash();
    await mineEmpty(pair, 108);
    await mineAbove(mesh);
    expect(raised()).toEqual([]);
  });

  it('does not advise a force close once the double spend is in the mempool', async () => {
    const { mesh, pair, opener, accepter, raised } = await withheld();
    opener.crash();
    await mesh.outcome(apiOfNode(accepter.node).close({ channel: opener.nodeId, force: true } as never));
    await mineEmpty(pair, 2);
    expect(accepter.node.wallet.unconfirmedTransactions()).toHaveLength(1);
    expect(raised().map(({ advice }) => advice)).not.toContainEqual(expect.stringContaining('--force'));
  });
});

describe('a new invoice', { timeout: 600_000 }, () => {
  it('gets a warning about HTLC slots only if every channel that could carry it lacks one', async () => {
    const mesh = await meshOf('slots', ['node', 'payer', 'other'], { coinSat: 9_000_000n });
    const [node, payer, other] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
    const warning = async () =>
      (await mesh.outcome(apiOfNode(node.node).invoice({ amountMsat: 1_000_000n }))).inboundWarning;
    await withCoins(mesh, node, [3_000_000n]);
    expect(await warning()).not.toContain('slots');
    await openBetween(mesh, payer, node, 8_000_000n, 4_000_000_000n);
    await mesh.outcome(Promise.all(Array.from({ length: 30 }, () => mesh.pay(payer, node, 1_000_000n, {}))));
    await mesh.runFor(2_000);
    expect(await warning()).toContain('all HTLC slots are in use');
    await openBetween(mesh, other, node, 4_000_000n, 0n);
    expect(await warning()).toBeUndefined();
  });
});
