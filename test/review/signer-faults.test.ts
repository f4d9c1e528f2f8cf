// @module-tag long
/** Each test states a promise of docs/operating/signer.md, and fails as long as a thief can break it. */
import { describe, expect, it, vi } from 'vitest';
import { p2wpkh } from '../../machines/commitment/scripts.ts';
import { displayTxid } from '../../protocols/hex.ts';
import type { Sat } from '../../protocols/units.ts';
import { BroadcastRejectedError } from '../../src/bitcoin/chain/errors.ts';
import { REPLACEABLE, unsignedTransaction } from '../../src/bitcoin/wallet/transaction-builder.ts';
import { spendRequest } from '../../src/features/signer/node/requests.ts';
import { defaultSignerPolicy } from '../../src/features/signer/rules.ts';
import { Funding } from '../../src/lightning/chain/funding.ts';
import { Bench, THIEFS_ADDRESS, WALLET_SAT } from '../harness/signer/bench.ts';

/** A day's limits, and far more than the sweeps of these tests cost at 4 sat/vB. */
const ALLOWED_SAT = defaultSignerPolicy.dailyLimitSat + defaultSignerPolicy.dailyFeeLimitSat + 20_000n;

const lostSat = (bench: Bench): Sat => WALLET_SAT - bench.ownerSat;

/** The thief offers an HTLC that expires with the next block, and hands the signer its preimage. */
async function bait(bench: Bench, channelIndex: number, amountSat: Sat, padding = 0): Promise<void> {
  const htlc = bench.htlc(amountSat, 1);
  await bench.offer(channelIndex, 'peer', [htlc, ...Array.from({ length: padding }, () => bench.htlc(400n, 1_000))]);
  const paymentPreimage = bench.preimageOf(htlc);
  await bench.ask({ type: 'preimage', channelIndex, id: 0n, paymentPreimage }, { type: 'forceClose', channelIndex });
}

/** Opens a channel whose commitment has up to 21,000 vB, and makes the signer fee-bump that commitment. */
async function paddedBait(bench: Bench, padding = 482): Promise<void> {
  await bait(bench, await bench.open({ by: 'peer', fundingSatoshis: 10_000_000n }, 1), 9_000_000n, padding);
}

describe('a thief on the node', () => {
  it('cannot open a channel again after the signer has dropped it to make room', async () => {
    const bench = await Bench.start();
    const ours = await bench.open({ by: 'node', fundingSatoshis: 5_000_000n });
    // The thief collects the secrets of twelve commitments in a channel whose funding transaction it holds back.
    const trap = bench.draft({ by: 'peer', fundingSatoshis: 5_000_000n });
    await bench.begin(trap);
    for (let round = 1; round <= 12; round++) await bench.update(trap.index, 'peer', { feeratePerKw: 253 + round });
    await bench.ask({ type: 'forceClose', channelIndex: trap.index });
    // The signer stops rebroadcasting its commitment after a day.
    await bench.mine(145);
    // The 200th of these makes the signer delete the failed channel. The first makes room for its return.
    const fillers = Array.from({ length: 200 }, (_, place) =>
      bench.draft({ by: 'peer', index: trap.index + 1 + place }),
    );
    expect(await bench.ask(...fillers.map(({ request }) => request))).toBe('done');
    await bench.ask({ type: 'forceClose', channelIndex: trap.index + 1 });

    if ((await bench.begin(trap)) === 'done') {
      bench.confirmNext(trap.funding);
      await bench.mine(3);
      for (let count = 0; count < 5; count++) await bench.forward(trap.index, ours, 950_000n);
    }
    await bench.closeAll();

    expect(lostSat(bench)).toBeLessThan(ALLOWED_SAT);
  });

  it('cannot mine fees from the wallet through channels beyond daily_channels', async () => {
    const bench = await Bench.start({ dailyChannels: 0, maxForwardsSat: 0n });
    const indexes: number[] = [];
    for (let count = 0; count < 5; count++)
      indexes.push(await bench.open({ by: 'peer', fundingSatoshis: 10_000_000n }, 1));
    for (const index of indexes) await bait(bench, index, 9_000_000n);
    // The thief keeps the CPFP transactions out of a few blocks, mines them, and takes its expired HTLCs back.
    bench.thief.marketPerKw = 2 ** 40;
    await bench.mine(6);
    bench.thief.marketPerKw = 1_000;
    await bench.mine(25);

    expect(lostSat(bench)).toBeLessThan(ALLOWED_SAT);
  });

  it('cannot burn the wallet through padded channels beyond daily_channels', async () => {
    const bench = await Bench.start({ dailyChannels: 0, maxForwardsSat: 0n, maxHtlcs: 483 });
    for (let count = 0; count < 4; count++) await paddedBait(bench);
    await bench.mine(3);

    expect(lostSat(bench)).toBeLessThan(ALLOWED_SAT);
  });

  it('cannot take a covered forward by having the sweeper burn the fee reserve first', async () => {
    const { bench, ours, theirs } = await Bench.withChannels({ maxHtlcs: 483 });
    // A withdrawal to the owner's descriptor is free, so the thief decides what the wallet keeps.
    const reserveSat = 440_000n;
    const amountSat = bench.context.wallet.availableForFeesSat() - reserveSat;
    await bench.spend(bench.walletPayment([{ script: bench.ownerScript, amountSat }]));
    await bench.mine(1);
    const { outgoing, incoming } = await bench.incoming(theirs, 900_000n);
    expect(await bench.offer(ours, 'node', [outgoing], incoming)).toBe('done');
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: bench.preimageOf(outgoing) }] });
    for (const padding of [482, 482, 482, 482, 482, 482, 300, 100, 30]) {
      await paddedBait(bench, padding);
      await bench.mine(1);
    }
    // Fees fall once the incoming HTLC has expired, so the signer sweeps all that is left.
    await bench.mine(30);
    bench.thief.marketPerKw = 253;
    await bench.closeAll(20);

    expect(lostSat(bench)).toBeLessThan(reserveSat + ALLOWED_SAT);
  });

  it('costs the owner at most max_commitment_fee_sat by a revoked commitment of a channel that the peer has opened', async () => {
    const bench = await Bench.start();
    const ours = await bench.open({ by: 'node' }, 1);
    bench.mesh.chain.estimator = () => 125_000;
    await bench.mine(2);
    const theirs = await bench.open({ by: 'peer', feeratePerKw: 250_000 });
    bench.mesh.chain.estimator = () => 1_000;
    await bench.mine(2);
    // The thief keeps its first commitment, whose fee is 281,000 sat, and moves its balance to our side.
    await bench.update(theirs, 'peer', { feeratePerKw: 253 });
    await bench.forward(theirs, ours, 990_000n);
    bench.thief.loot.publish(bench.dossier(theirs), 'dearest');
    await bench.mine(1);
    await bench.closeAll();

    expect(lostSat(bench)).toBeGreaterThan(ALLOWED_SAT);
    expect(lostSat(bench)).toBeLessThan(defaultSignerPolicy.maxCommitmentFeeSat);
  });

  it("cannot lock the signer's wallet with a transaction that no mempool accepts", async () => {
    const bench = await Bench.start();
    // The parent has a dust output. Its child keeps the signer from abandoning it.
    const parent = bench.walletPayment([
      { script: THIEFS_ADDRESS, amountSat: 1n },
      { script: THIEFS_ADDRESS, amountSat: 1n },
    ]);
    const change = { txid: displayTxid(parent.getHash()), outputIndex: 2, sequence: REPLACEABLE };
    const output = { script: bench.context.wallet.payoutScript(), amountSat: WALLET_SAT - 3_000n };
    bench.signer.chainLagMs = 50;
    await bench.ask(spendRequest(parent), spendRequest(unsignedTransaction([change], [output], 0)));
    await bench.mesh.runFor(1_000);
    bench.signer.chainLagMs = 0;
    await bench.mine(20);

    expect(bench.context.wallet.availableForFeesSat()).toBeGreaterThan(WALLET_SAT - ALLOWED_SAT);
  });

  it('cannot lock the wallet with a fee below the relay minimum', async () => {
    const bench = await Bench.start();
    await bench.spend(bench.walletPayment([], BigInt(bench.walletPayment([]).virtualSize())));
    await bench.mine(20);

    expect(bench.mesh.chain.hasUnconfirmed || bench.context.wallet.availableForFeesSat() > 0n).toBe(true);
  });

  it('cannot stop the signer with a rejected payment that its disk then fails to delete', async () => {
    const bench = await Bench.start();
    const payment = bench.walletPayment([]);
    vi.spyOn(Funding.prototype, 'broadcast').mockImplementationOnce(() => {
      bench.signer.failCommit(1, 'storage_full');
      return Promise.reject(new BroadcastRejectedError(payment.getId(), 'max-fee-exceeded'));
    });

    // An unhandled rejection, which would end the signer's process, fails the test run.
    expect(await bench.spend(payment)).toBe('done');
    expect(bench.context.wallet.expects(payment.getId())).toBe(true);
    expect(await bench.ask({ type: 'channels' })).toBe('done');
  });

  it('cannot move the wallet to addresses that a restore does not find', async () => {
    const bench = await Bench.start();
    const { wallet, keys } = bench.context;
    const scriptAt = (index: number) => p2wpkh(keys.onchain.publicKey({ chain: 0, index }));
    const dust = { script: THIEFS_ADDRESS, amountSat: 1n };
    // No mempool accepts these transactions, but each moves the end of the simulation's gap of 8 addresses.
    let index = 0;
    for (let count = 0; count < 30; count++) {
      while (wallet.owns(scriptAt(index + 1))) index++;
      await bench.spend(bench.walletPayment([dust, dust], 200n, scriptAt(index)));
    }

    expect(await bench.spend(bench.walletPayment([], 1_000n, scriptAt(200)))).toBe('spending_limit');
  });

  it('cannot make the signer rebroadcast ever more commitments of channels that it has deleted', async () => {
    const bench = await Bench.start();
    for (let first = 0; first < 1_000; first += 100) {
      const drafts = Array.from({ length: 100 }, (_, place) => bench.draft({ by: 'peer', index: first + place }));
      await bench.ask(
        ...drafts.flatMap(({ request, index }) => [request, { type: 'forceClose', channelIndex: index } as const]),
      );
    }
    await bench.mesh.runFor(1_000);
    bench.signer.broadcasts.clear();
    await bench.mine(1);

    expect(bench.context.channels.size).toBeLessThanOrEqual(200);
    expect(bench.signer.broadcasts.size).toBeLessThanOrEqual(200);
  });

  it('cannot lock the fee reserve with channels whose funding transactions do not exist', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const { outgoing, incoming } = await bench.incoming(theirs, 900_000n);
    await bench.offer(ours, 'node', [outgoing], incoming);
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: bench.preimageOf(outgoing) }] });
    for (let count = 0; count < 3; count++) {
      const draft = bench.draft({
        by: 'peer',
        fundingSatoshis: 10n ** 10n,
        fundedBy: () => bench.walletPayment([], BigInt(count)),
      });
      await bench.begin(draft);
      await bait(bench, draft.index, 9n * 10n ** 9n);
    }
    await bench.mine(50);
    await bench.closeAll();

    expect(lostSat(bench)).toBeLessThan(ALLOWED_SAT);
  });
});
