// @module-tag long
/** Tries to cost the owner more than the figure that `runnel signer status` prints, and to save the limits up. */
import { readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import type { SweepRequest } from '../../src/bitcoin/sweep/sweeper.ts';
import { highestIndexAt } from '../../src/features/signer/opening.ts';
import { defaultSignerPolicy } from '../../src/features/signer/rules.ts';
import { Bench, THIEFS_ADDRESS, WALLET_SAT } from '../harness/signer/bench.ts';

const { maxHtlcs, dailyLimitSat } = defaultSignerPolicy;
const DAY_MS = 25 * 3_600_000;
const [TEN_SAT_PER_VB, CAP_PER_KW] = [2_500, 5_000];

/** A penalty then has time, as with the default policy. */
const TERMS = { local: { toSelfDelay: 60 }, fundingSatoshis: 5_000_000n };
const open = (bench: Bench, by: 'node' | 'peer', blocks = 3) =>
  bench.open(
    { ...TERMS, by, fundedBy: by === 'node' ? (output) => bench.walletPayment([output], 2_000n) : undefined },
    blocks,
  );

/** Keeps the signer's transactions out of five blocks, so that it bids all that it may. */
async function censor(bench: Bench): Promise<void> {
  bench.thief.marketPerKw = 2 ** 40;
  await bench.mine(5);
  bench.thief.marketPerKw = TEN_SAT_PER_VB;
}

describe('the figure of a first day', () => {
  it('is at most 5 % of ten channels of 5 million sat at 10 sat/vB, as the guide says', async () => {
    const bench = await Bench.start();
    await bench.setFeerate(TEN_SAT_PER_VB);
    for (let count = 0; count < 10; count++) {
      await open(bench, 'node', 1);
      bench.signer.clockSkewMs += DAY_MS;
    }
    const { totalSat, perChannelSat } = bench.report.maxLoss;
    expect(totalSat).toBeLessThanOrEqual(2_500_000n);
    const guide = readFileSync('docs/operating/signer.md', 'utf8');
    for (const amount of [totalSat, perChannelSat]) expect(guide).toContain(amount.toLocaleString('en'));
  });

  it.each([
    ['outputs that are not worth claiming', 1_400n],
    ['dust', 999n],
    ['large outputs', 150_000n],
  ])('holds for a breach at the highest feerate, full of %s', async (_, amountSat) => {
    const bench = await Bench.start({ dailyLimitSat: 10_000_000n });
    await bench.setFeerate(TEN_SAT_PER_VB);
    const [ours, theirs] = [await open(bench, 'node'), await open(bench, 'peer')];
    await bench.forward(theirs, ours, 2_400_000n);
    const hadSat = bench.ownerSat + 5_000_000n;
    expect(await bench.update(ours, 'node', { feeratePerKw: CAP_PER_KW + 1 })).toBe('commitment_feerate');
    expect(await bench.update(ours, 'node', { feeratePerKw: CAP_PER_KW })).toBe('done');
    for (const by of ['node', 'peer'] as const) {
      expect(
        await bench.offer(
          ours,
          by,
          Array.from({ length: maxHtlcs }, () => bench.htlc(amountSat, 8)),
        ),
      ).toBe('done');
      expect(await bench.offer(ours, by, [bench.htlc(amountSat)])).toBe('channel_state');
    }
    const breach = bench.dossier(ours).own.at(-1)!;
    const removals = Array.from({ length: maxHtlcs }, (_, id) => ({ id: BigInt(id), paymentPreimage: undefined }));
    for (const by of ['node', 'peer'] as const) await bench.update(ours, by, { removals });
    await bench.update(ours, 'node', { feeratePerKw: 253 });
    // The thief takes its whole balance back, and so has nothing to lose.
    await bench.forward(ours, theirs, 2_400_000n);
    const limit = vi.spyOn(bench.signer.signer.limiter, 'limit');
    // The thief leaves the HTLCs to the signer.
    bench.thief.loot.preimages.clear();
    bench.thief.loot.publish({ ...bench.dossier(ours), own: [breach] }, 'latest');
    await censor(bench);
    await bench.mine(8);

    const lostSat = hadSat - bench.ownerSat;
    expect(lostSat).toBeLessThanOrEqual(bench.report.maxLoss.perChannelSat);
    expect(lostSat).toBeGreaterThan(20_000n);
    // A thief who outbids these claims cannot raise their fees either.
    const claims = limit.mock.results.flatMap(({ value }) => (value as SweepRequest).claims);
    expect(claims.filter(({ maxFeeSat }) => maxFeeSat === undefined || maxFeeSat > 1_600n)).toEqual([]);
  });

  it('holds for a padded commitment with bait', async () => {
    const bench = await Bench.start();
    await bench.setFeerate(TEN_SAT_PER_VB);
    const channelIndex = await open(bench, 'peer');
    const bait = bench.htlc(4_000_000n, 1);
    await bench.offer(channelIndex, 'peer', [
      bait,
      ...Array.from({ length: maxHtlcs - 1 }, () => bench.htlc(400n, 500)),
    ]);
    const paymentPreimage = bench.preimageOf(bait);
    await bench.ask({ type: 'preimage', channelIndex, id: 0n, paymentPreimage }, { type: 'forceClose', channelIndex });
    await censor(bench);
    await bench.mine(10);

    expect(WALLET_SAT - bench.ownerSat).toBeLessThanOrEqual(bench.report.maxLoss.perChannelSat);
    expect(WALLET_SAT - bench.ownerSat).toBeGreaterThan(20_000n);
  });

  it('holds for a forward that is claimed at its deadline, which then uses up max_forwards_sat for the day', async () => {
    const bench = await Bench.start();
    await bench.setFeerate(TEN_SAT_PER_VB);
    const [ours, theirs] = [await open(bench, 'node'), await open(bench, 'peer')];
    const hadSat = bench.ownerSat + 5_000_000n;
    const { forwardsSat, perChannelSat } = bench.report.maxLoss;
    const { outgoing, incoming } = await bench.incoming(theirs, 1_000_000n);
    await bench.offer(ours, 'node', [outgoing], incoming);
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: bench.preimageOf(outgoing) }] });
    await bench.mine(25);
    for (let round = 0; round < 2; round++) {
      bench.thief.marketPerKw = 2 ** 40;
      await bench.mine(7);
      bench.thief.marketPerKw = TEN_SAT_PER_VB;
      await bench.mine(1);
    }
    await bench.closeAll(20);

    expect(hadSat - bench.ownerSat).toBeLessThanOrEqual(forwardsSat + 2n * perChannelSat);
    expect(hadSat - bench.ownerSat).toBeGreaterThan(perChannelSat);
    expect(bench.context.ledger.remainingCoverMsat).toBe(0n);
  });

  it('rises with the estimate, and keeps the feerate of a commitment that the peer has revoked', async () => {
    const { bench, theirs } = await Bench.withChannels();
    await bench.setFeerate(TEN_SAT_PER_VB);
    const usual = bench.report.maxLoss;
    await bench.setFeerate(25_000);
    await bench.setFeerate(TEN_SAT_PER_VB);
    await bench.restart();
    // The node may have accepted this before the estimate fell.
    expect(await bench.update(theirs, 'peer', { feeratePerKw: 50_000 })).toBe('done');
    await bench.update(theirs, 'peer', { feeratePerKw: 253 });
    for (let blocks = 0; blocks < 40; blocks++) await bench.ask().then(() => bench.mine(1));

    const later = bench.report.maxLoss;
    expect(later.perChannelSat).toBe(usual.perChannelSat);
    expect(later.channelsSat - usual.channelsSat).toBeGreaterThan(250_000n);
    expect(await bench.begin(bench.draft({ by: 'peer', feeratePerKw: 50_000 }))).toBe('commitment_feerate');
  });
});

describe('the daily limits', () => {
  it('count a payment for as long as it is held, and for a day after it is paid', async () => {
    const { bench, ours } = await Bench.withChannels();
    const htlc = bench.htlc(dailyLimitSat, 1_000);
    await bench.offer(ours, 'node', [htlc]);
    const payMore = () => bench.offer(ours, 'node', [bench.htlc(1n)]);
    bench.signer.clockSkewMs += 3 * DAY_MS;
    expect(await payMore()).toBe('spending_limit');
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: bench.preimageOf(htlc) }] });
    expect(await payMore()).toBe('spending_limit');
    bench.signer.clockSkewMs += DAY_MS;
    expect(await payMore()).toBe('done');
  });

  it('count a withdrawal for a day, if the clock was a year ahead at the time', async () => {
    const bench = await Bench.start();
    bench.signer.clockSkewMs = 365 * DAY_MS;
    await bench.spend(bench.walletPayment([{ script: THIEFS_ADDRESS, amountSat: dailyLimitSat }]));
    bench.signer.clockSkewMs = 0;
    expect(bench.report.remaining.paymentsSat).toBe(0n);
    bench.signer.clockSkewMs = DAY_MS;
    expect(bench.report.remaining.paymentsSat).toBe(dailyLimitSat);
  });

  it('count a push on the day of the funding transaction', async () => {
    const bench = await Bench.start();
    const draft = bench.draft({
      by: 'node',
      pushMsat: 60_000_000n,
      fundedBy: (output) => bench.walletPayment([output]),
    });
    await bench.begin(draft);
    bench.signer.clockSkewMs += DAY_MS;
    expect(await bench.spend(draft.funding)).toBe('done');
    expect(bench.context.ledger.remaining('payments')).toBe(40_000_000n);
  });

  it('count a close that was signed before the funding transaction, for as long as it is pending', async () => {
    const bench = await Bench.start();
    const draft = bench.draft({ by: 'node' });
    await bench.begin(draft);
    expect(await bench.close(draft.index, { feeSatoshis: 40_000n })).toBe('done');
    bench.signer.clockSkewMs += DAY_MS;
    expect(await bench.spend(draft.funding)).toBe('done');
    expect(bench.context.ledger.remaining('fees')).toBe(9_000_000n);
  });

  it('refuse the sixth channel of a batch before its peer signs', async () => {
    const bench = await Bench.start();
    const verdicts = [];
    for (let index = 0; index < 6; index++)
      verdicts.push(await bench.ask({ ...bench.draft({ by: 'node' }).request, signature: undefined }));
    expect(verdicts).toEqual(['done', 'done', 'done', 'done', 'done', 'channel_limit']);
  });

  it('count the fee for spending each UTXO that a withdrawal adds', async () => {
    const bench = await Bench.start();
    const crumbs = Array.from({ length: 300 }, () => ({ script: bench.ownerScript, amountSat: 294n }));
    expect(await bench.spend(bench.walletPayment(crumbs, 10_000n))).toBe('fee_limit');
    expect(await bench.spend(bench.walletPayment(crumbs.slice(0, 10), 10_000n))).toBe('done');
  });
});

describe('the channel indexes', () => {
  it('stay low while the clock is ahead', async () => {
    const bench = await Bench.start();
    bench.signer.clockSkewMs = 365 * DAY_MS;
    const index = highestIndexAt(bench.mesh.clock.now()) + 1_000;
    expect(await bench.begin(bench.draft({ by: 'peer', index }))).toBe('new_keys');
  });

  it('begin after the latest block, if a signer is restored with a clock that is behind', async () => {
    const bench = await Bench.start();
    const { mesh, signer } = bench;
    const usedIndex = highestIndexAt(mesh.clock.now());
    signer.crash();
    signer.restore({ backup: undefined, scanFromHeight: 0 }, usedIndex - 86_400);
    await bench.restart();
    expect(await bench.begin(bench.draft({ by: 'peer', index: usedIndex }))).toBe('new_keys');
    signer.clockSkewMs += DAY_MS;
    expect(await bench.begin(bench.draft({ by: 'peer' }))).toBe('done');
  });
});

describe('a false channel on a real outpoint', () => {
  it('neither displaces the real one, nor counts as funds', async () => {
    const bench = await Bench.start();
    const real = bench.draft({ by: 'node', index: 1 });
    const ghost = bench.draft({ by: 'peer', index: 0, funding: real.terms.funding, pushMsat: 900_000_000n });
    expect([await bench.begin(ghost), await bench.begin(real), await bench.spend(real.funding)]).toEqual([
      'done',
      'done',
      'done',
    ]);
    await bench.mine(3);
    expect(await bench.offer(real.index, 'node', [bench.htlc(1_000n)])).toBe('done');
    expect(await bench.spend(bench.walletPayment([{ script: THIEFS_ADDRESS, amountSat: 1_000n }]))).toBe('done');
  });
});
