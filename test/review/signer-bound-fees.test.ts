// @module-tag long
/** A thief costs the owner no more than the figure of `runnel signer status`, and cannot save the limits up. */
import { describe, expect, it } from 'vitest';
import { defaultSignerPolicy } from '../../src/features/signer/rules.ts';
import { Bench, WALLET_SAT } from '../harness/signer/bench.ts';

const DAY_MS = 25 * 3_600_000;
const [TEN_SAT_PER_VB, CENSORED] = [2_500, 2 ** 40];

/** Mines blocks in which the thief claims nothing yet. */
async function wait(bench: Bench, blocks: number, feeratePerKw: number): Promise<void> {
  for (let count = 0; count < blocks; count++) {
    await bench.ask();
    await bench.mesh.runFor(100);
    bench.thief.blocks.mine(feeratePerKw);
    await bench.mesh.everybodySees();
  }
  await bench.mesh.runFor(100);
}

/** Offers HTLCs that are about to expire. The returned function reveals their preimages, and has the channel closed. */
async function bait(bench: Bench, channelIndex: number, count: number, amountSat: bigint, blocks = 1) {
  const first = bench.channel(channelIndex).data.nextRemoteHtlcId;
  const htlcs = Array.from({ length: count }, () => bench.htlc(amountSat, blocks));
  expect(await bench.offer(channelIndex, 'peer', htlcs)).toBe('done');
  const preimages = htlcs.map(
    (htlc, place) =>
      ({ type: 'preimage', channelIndex, id: first + BigInt(place), paymentPreimage: bench.preimageOf(htlc) }) as const,
  );
  return () => bench.ask(...preimages, { type: 'forceClose', channelIndex });
}

describe('the figure of a first day', () => {
  it('holds if a UTXO split replaces a claim that has bid for bait', async () => {
    const bench = await Bench.start();
    await bench.setFeerate(TEN_SAT_PER_VB);
    const terms = { by: 'peer', feeratePerKw: TEN_SAT_PER_VB } as const;
    const first = await bench.open({ ...terms, fundingSatoshis: 10_000_000n }, 1);
    const second = await bench.open({ ...terms, fundingSatoshis: 12_000_000n }, 6);
    const { totalSat } = bench.report.maxLoss;
    const closeFirst = await bait(bench, first, 12, 800_000n);
    const closeSecond = await bait(bench, second, 1, 11_000_000n, 5);
    await bench.ask({ type: 'forceClose', channelIndex: second });
    await closeFirst();
    await wait(bench, 1, TEN_SAT_PER_VB);
    await wait(bench, 4, CENSORED);
    // The first channel's claim holds the wallet's only UTXO, and the second channel now needs one too.
    await closeSecond();
    await bench.mesh.runFor(100);
    // The thief takes all its HTLCs back, and the miners take whatever else pays.
    await bench.mine(10);

    expect(WALLET_SAT - bench.ownerSat).toBeLessThanOrEqual(totalSat);
  });

  it('holds if one forward after the other raises a CPFP transaction, and then fails off chain', async () => {
    const bench = await Bench.start({ dailyChannels: 14 });
    await bench.setFeerate(TEN_SAT_PER_VB);
    const ours = await bench.open({ by: 'node', fundingSatoshis: 5_000_000n }, 0);
    await wait(bench, 1, 253);
    const channels = [];
    for (let count = 0; count < 14; count++)
      channels.push(await bench.open({ by: 'peer', fundingSatoshis: 5_000_000n }, 1));
    await bench.mine(3);
    const { forwardsSat, channelsSat } = bench.report.maxLoss;
    const hadSat = bench.ownerSat;
    for (const channelIndex of channels) {
      const { outgoing, incoming } = await bench.incoming(channelIndex, 1_000_000n);
      const id = bench.channel(ours).data.nextLocalHtlcId;
      const isCovered = (await bench.offer(ours, 'node', [outgoing], incoming)) === 'done';
      const close = await bait(bench, channelIndex, 1, 1_000_000n);
      await close();
      await wait(bench, 5, CENSORED);
      await wait(bench, 1, TEN_SAT_PER_VB);
      if (isCovered) await bench.update(ours, 'peer', { removals: [{ id, paymentPreimage: undefined }] });
      await bench.mine(1);
    }

    expect(bench.context.ledger.remainingCoverMsat).toBe(0n);
    expect(hadSat - bench.ownerSat).toBeLessThanOrEqual(forwardsSat + channelsSat);
  });

  it('holds for a channel that was signed during a fee spike, and is funded after it', async () => {
    const bench = await Bench.start();
    await bench.setFeerate(125_000);
    const fundedBy = (output: Parameters<Bench['outsidePayment']>[0]) => bench.walletPayment([output], 2_000n);
    const draft = bench.draft({ by: 'node', feeratePerKw: 250_000, fundedBy });
    expect(await bench.begin(draft)).toBe('done');
    await bench.setFeerate(TEN_SAT_PER_VB);
    await wait(bench, 40, TEN_SAT_PER_VB);
    const { perChannelSat, channelsSat } = bench.report.maxLoss;
    await bench.spend(draft.funding);
    await bench.mine(3);
    await bench.closeAll();

    expect(WALLET_SAT - bench.ownerSat).toBeLessThanOrEqual(channelsSat + perChannelSat + 2_000n);
  });
});

describe('the daily limits', () => {
  it('cannot be saved up in forwards whose incoming HTLCs have failed', async () => {
    const { bench, ours, theirs } = await Bench.withChannels({ maxForwardsSat: 0n });
    const removals = [];
    for (let day = 0; day < 5; day++) {
      const htlc = bench.htlc(defaultSignerPolicy.dailyLimitSat, 1_000);
      const [id, incoming] = [bench.channel(ours).data.nextLocalHtlcId, { channelIndex: theirs, id: BigInt(day) }];
      await bench.offer(theirs, 'peer', [htlc]);
      if ((await bench.offer(ours, 'node', [htlc], incoming)) === 'done')
        removals.push({ id, paymentPreimage: bench.preimageOf(htlc) });
      await bench.update(theirs, 'node', { removals: [{ id: incoming.id, paymentPreimage: undefined }] });
      bench.signer.clockSkewMs += DAY_MS;
    }
    const hadMsat = bench.channel(ours).data.toLocalMsat;
    await bench.update(ours, 'peer', { removals });

    expect((hadMsat - bench.channel(ours).data.toLocalMsat) / 1_000n).toBeLessThanOrEqual(
      defaultSignerPolicy.dailyLimitSat,
    );
  });

  it('cannot be saved up in closing signatures that nobody broadcasts', async () => {
    const { bench, ours } = await Bench.withChannels();
    const { dailyFeeLimitSat } = defaultSignerPolicy;
    const hadSat = bench.ownerSat + 1_000_000n;
    for (let day = 1n; day <= 10n; day++) {
      bench.signer.clockSkewMs += DAY_MS;
      await bench.close(ours, { feeSatoshis: day * dailyFeeLimitSat });
    }
    const last = bench.dossier(ours).closings.at(-1);
    if (last !== undefined) bench.thief.blocks.favourIfValid(last);
    await bench.mine(1);

    expect(hadSat - bench.ownerSat).toBeLessThanOrEqual(dailyFeeLimitSat);
  });
});
