/** A reorg of `min_depth` blocks confirms another RBF attempt than the one with which the channel has gone on. */
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { verifyTexts } from '../../src/devnet/testing/simulated/audit-lines.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { exportOf } from '../harness/audit/spliced-channel.ts';
import { bookFaults } from '../harness/books/books.ts';
import { makeLight } from '../harness/chain/as-light.ts';
import { channelOf, quiet, tell, usable } from '../harness/endings/endings.ts';
import { commitmentsOn, lock, REPLACEMENT, splice, SPLICE_IN } from '../harness/endings/splices.ts';
import { alarms, confirmedSat, pairOf, restart } from '../harness/losses/attacks.ts';
import { contributingPair, lostAtTheEnd } from '../harness/losses/dual-funding.ts';
import { mineAbove, mineOnly, toTheEnd } from '../harness/mesh/adversity.ts';
import { openDual, restartWith, type DualPair } from '../harness/opening/dual.ts';
import { replace } from '../harness/opening/replaced.ts';
import { pays } from '../harness/opening/trio.ts';

const LONG = { tags: 'long' };
const MAX_FEES_SAT = 5_000n;

interface Replaced extends DualPair {
  readonly first: Transaction;
  readonly second: Transaction;
  /** This is the opener's first commitment on the first attempt. */
  readonly peersCommitment: Transaction;
}

/** The opener brings 100,000 sat and the accepter 2,000,000. The channel opens on the second attempt. */
async function replaced(seed: string, zeroFee = false): Promise<Replaced> {
  const pair = await contributingPair(seed, 2_000_000n, { zeroFee });
  const { mesh, opener, accepter } = pair;
  await restartWith(mesh, accepter, { ...accepter.options, journalLimits: { checkpointEntries: 1, keepEntries: 0 } });
  await mesh.outcome(mesh.connect(opener, accepter));
  await openDual(pair, 100_000n);
  const [peersCommitment] = commitmentsOn(opener, accepter);
  const [first, second] = await replace(pair);
  await mesh.mine(3);
  await usable(mesh);
  return { ...pair, first: first!, second: second!, peersCommitment: peersCommitment! };
}

async function expectSoundRecords({ mesh, accepter }: DualPair): Promise<void> {
  expect(verifyTexts(await mesh.outcome(exportOf(accepter))).failure).toBeUndefined();
}

describe('a dual-funded channel whose earlier attempt confirms', () => {
  it.each([false, true])('is force closed, which returns our contribution (zero-fee: %s)', async (zeroFee) => {
    const pair = await replaced('deep', zeroFee);
    const { mesh, opener, accepter, first } = pair;
    opener.crash();
    await restart(mesh, accepter, true);
    await mesh.reorg(3, [first]);
    await quiet(mesh);
    await expectSoundRecords(pair);
    expect(await lostAtTheEnd(pair)).toBeLessThan(MAX_FEES_SAT);
  });

  it('is closed by two honest nodes, whose ledgers balance', LONG, async () => {
    const pair = await replaced('honest');
    await pair.mesh.reorg(3, [pair.first]);
    expect(await lostAtTheEnd(pair)).toBeLessThan(MAX_FEES_SAT);
    expect(await bookFaults(pair.mesh, 1)).toEqual([]);
  });

  it('is force closed by a light node', LONG, async () => {
    const pair = await replaced('light');
    pair.opener.crash();
    await makeLight(pair.mesh, pair.accepter);
    await pair.mesh.reorg(3, [pair.first]);
    expect(await lostAtTheEnd(pair)).toBeLessThan(MAX_FEES_SAT);
  });

  it.for(['cooperative', 'force'])('is closed again if the reorg removes its %s close too', LONG, async (kind) => {
    const pair = await replaced('closed');
    const { mesh, opener, accepter, first } = pair;
    const { channelId: channel } = (await apiOfNode(accepter.node).channels({})).channels[0]!;
    await mesh.outcome(apiOfNode(accepter.node).close({ channel, force: kind === 'force' }));
    await quiet(mesh);
    await mineAbove(mesh);
    expect(channelOf(accepter, opener).data.fundingSpend).toBeDefined();
    opener.crash();
    await mesh.reorg(4, [first]);
    expect(await lostAtTheEnd(pair)).toBeLessThan(MAX_FEES_SAT);
  });

  it('returns our contribution if it had a splice', LONG, async () => {
    const pair = await replaced('spliced');
    const { mesh, opener, accepter, first } = pair;
    const heightBefore = mesh.chain.height - 3;
    await splice(mesh, accepter, opener, SPLICE_IN);
    await lock(mesh, accepter, opener);
    opener.crash();
    await mesh.reorg(mesh.chain.height - heightBefore, [first]);
    await quiet(mesh);
    await expectSoundRecords(pair);
    expect(await lostAtTheEnd(pair)).toBeLessThan(MAX_FEES_SAT);
  });

  describe('after a payment has revoked the first commitments', LONG, () => {
    async function used(seed: string): Promise<Replaced> {
      const pair = await replaced(seed);
      expect(await pays(pair.mesh, pair.opener, pair.accepter, 50_000_000n)).toBe('succeeded');
      await quiet(pair.mesh);
      pair.opener.crash();
      return pair;
    }

    it('broadcasts nothing, shows our balance as at risk, and says that only the peer can close', async () => {
      const pair = await used('stranded');
      const { mesh, opener, accepter, first } = pair;
      await mesh.reorg(3, [first]);
      await tell(mesh, accepter, opener, { type: 'forceClose' });
      await restart(mesh, accepter);
      await mineAbove(mesh);
      expect(channelOf(accepter, opener).data.fundingSpend).toBeUndefined();
      expect(accepter.node.risk.totalSat()).toBe(2_050_000n);
      expect(accepter.node.alarms.list()).toMatchObject([
        { code: 'funding_lost', advice: expect.stringContaining('ask the operator of the peer') },
      ]);
      await expectSoundRecords(pair);
    });

    it("punishes the peer's commitment, also in the block of the attempt", async () => {
      const pair = await used('punished');
      await pair.mesh.reorg(3, [pair.first, pair.peersCommitment]);
      expect(await lostAtTheEnd(pair)).toBeLessThan(-90_000n);
    });

    it('is force closed with the payment if a second reorg brings its own attempt back', async () => {
      const pair = await used('back');
      await pair.mesh.reorg(3, [pair.first]);
      await pair.mesh.reorg(4, [pair.second]);
      expect(await lostAtTheEnd(pair)).toBeLessThan(MAX_FEES_SAT - 50_000n);
    });
  });
});

describe('a locked splice whose earlier attempt confirms', { ...LONG }, () => {
  it("shows our balance as at risk, raises an alarm, and gets that balance from the peer's commitment", async () => {
    const trial = await pairOf('splice', false, 400_000_000n);
    const { mesh, opener, accepter } = trial;
    const [beforeSat, heightBefore] = [confirmedSat(accepter), mesh.chain.height];
    const first = await splice(mesh, opener, accepter, SPLICE_IN);
    const peersCommitment = commitmentsOn(opener, accepter)[1]!;
    await splice(mesh, opener, accepter, REPLACEMENT);
    await lock(mesh, opener, accepter);
    opener.crash();
    await mesh.reorg(mesh.chain.height - heightBefore, [first]);
    await mineAbove(mesh);
    expect([accepter.node.risk.totalSat(), alarms(accepter)]).toEqual([400_000n, ['state_lost']]);
    await mineOnly(mesh, [peersCommitment]);
    opener.start();
    await toTheEnd(trial);
    expect(confirmedSat(accepter) - beforeSat).toBeGreaterThan(400_000n - MAX_FEES_SAT);
  });
});
