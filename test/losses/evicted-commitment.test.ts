/** A node without UTXOs needs the peer's zero-fee commitment, so it remembers one that a full mempool evicts. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { expiryOf, hold, Holder } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, quiet, usable } from '../harness/endings/endings.ts';
import { commitmentsOn, splice, spliceOutTo } from '../harness/endings/splices.ts';
import { copyOf, lifecycleOf, pinOwnCommitment } from '../harness/endings/zero-fee.ts';
import { ELSEWHERE, largeChild, meshOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { finish, isInTime, withPayment } from '../harness/losses/deadlines.ts';
import { mineOnly, mineUntil, trialOf, type Trial } from '../harness/mesh/adversity.ts';

async function evictAll({ mesh }: Trial): Promise<void> {
  await mesh.chain.setFees({ estimate: 12_000, mempoolMinimum: 10_000 });
  expect(await mesh.chain.rpc.call('getrawmempool', [])).toEqual([]);
}

describe('a node without UTXOs keeps a payment of 250,000 sat after the eviction of a pinned commitment', () => {
  it.each([
    ['that it saw after the channel had failed', true, false],
    ['that it saw after the channel had failed, and a restart', true, true],
    ['that it saw while the channel was open, and a restart', false, true],
  ])('%s', async (_name, hasFailed, restarts) => {
    const { pair, mesh, opener, accepter, accepterHolds, hash, expiry, gainSat } = await withPayment(
      'evicted',
      250_000n,
      [],
    );
    await pinOwnCommitment(pair);
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: 1_000 });
    await mineOnly(mesh);
    const isFailed = () => lifecycleOf(accepter, opener) === 'failed';
    if (hasFailed) await mineUntil(mesh, 'it fails', isFailed, () => mineOnly(mesh));
    expect(isFailed()).toBe(hasFailed);
    await evictAll(pair);
    if (restarts) await restart(mesh, accepter, true);
    expect(await isInTime(pair, expiry, 900)).toBe(true);
    await finish(pair);
    expect(gainSat()).toBeGreaterThan(200_000n);
    await mineOnly(mesh);
    expect(accepter.database.all('SELECT 1 FROM seen_commitments')).toEqual([]);
  });

  it.each(['waits in the mempool', 'is confirmed and not locked'])('beside a splice that %s', async (where) => {
    const mesh = await meshOf('evicted', ['opener', 'accepter'], {
      zeroFee: true,
      policyOf: () => ({ toSelfDelay: 6, minimumDepth: 3 }),
    });
    const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
    await mesh.outcome(mesh.openChannel(opener, accepter, 1_000_000n, { pushMsat: 400_000_000n }));
    await quiet(mesh);
    await mesh.mine(6);
    await usable(mesh);
    const accepterHolds = new Holder(accepter);
    const pair = trialOf({ mesh, opener, accepter, openerHolds: new Holder(opener), accepterHolds });
    await withCoins(mesh, accepter, []);
    await mesh.chain.setFees({ estimate: 300 });
    const spliced = await splice(mesh, opener, accepter, spliceOutTo(ELSEWHERE, 100_000n, 600));
    const hash = await hold(pair, opener, accepterHolds, 250_000_000n);
    const expiry = expiryOf(opener, accepter);
    const isConfirmed = where !== 'waits in the mempool';
    const commitment = commitmentsOn(opener, accepter)[isConfirmed ? 1 : 0]!;
    const pin = largeChild(opener, commitment, copyOf(opener, accepter).anchor, 4_000n);
    if (isConfirmed) await mineOnly(mesh, [spliced]);
    await opener.node.options.chain.submitPackage([commitment, pin]);
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    await mineOnly(mesh);
    expect(channelOf(accepter, opener).data.splices).toHaveLength(1);
    await evictAll(pair);
    await mesh.chain.setFees({ estimate: 1_000, mempoolMinimum: 0 });
    if (!isConfirmed) await mesh.chain.rpc.call('sendrawtransaction', [spliced.toHex()]);
    await restart(mesh, accepter, true);
    expect(await isInTime(pair, expiry, 900)).toBe(true);
    await finish(pair);
    expect(walletSat(accepter)).toBeGreaterThan(600_000n);
  });
});
