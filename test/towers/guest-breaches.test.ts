// @module-tag long
import { describe, expect, it } from 'vitest';
import { BLOB_BYTES } from '../../protocols/watchtower/lnd-blob.ts';
import { LATE_BLOB_BLOCKS, SeenCommitments } from '../../src/features/tower/guests/seen-commitments.ts';
import { mine, mineUntil, quiet } from '../harness/endings/endings.ts';
import { Guarded, stolenSat, TO_SELF_DELAY } from '../harness/towers/guarded.ts';
import { lootOf, PAYOUT_SCRIPT, ScriptedGuest, stateFor, type State } from '../harness/towers/scripted-guest.ts';

const [CHEAP, MIDDLE, DEAR] = [2_500, 7_500, 25_000];
/** lnd takes a justice transaction to a P2WPKH for 487 weight units. */
const feeAt = (feeratePerKw: number): bigint => (BigInt(feeratePerKw) * 487n) / 1_000n;

/** mallory has a revoked commitment, and bob is a guest of the tower who has sent nothing yet. */
async function hosted(seed: string, irrevocableDepth = 100) {
  const guarded = await Guarded.open(seed, irrevocableDepth);
  const { mesh, attic } = guarded;
  const address = await attic.invite('bob');
  const kept = await guarded.keepAndPay();
  await mesh.chain.setFees({ estimate: 1_000 });
  return {
    guarded,
    kept,
    address,
    mesh,
    attic,
    bob: guarded.bob,
    state: (feeratePerKw = CHEAP) => stateFor(guarded, kept.commitment, feeratePerKw),
    /** Sends states in a new session. */
    async send(feeratePerKw: number, ...states: State[]): Promise<ScriptedGuest> {
      const guest = new ScriptedGuest(mesh, address);
      await guest.create({ feeratePerKw });
      expect(await guest.upload(...states)).toEqual(states.map(() => 0));
      return guest;
    },
    matches: () => attic.database.all<{ state: string }>('SELECT state FROM guest_matches').map(({ state }) => state),
    feeSat: () => mesh.chain.feeSat(guarded.penaltyOf(kept)!.transaction),
  };
}

describe("a breach of a guest's channel", () => {
  it('is punished while the guest is dead, and followed until the penalty has 100 confirmations', async () => {
    const { guarded, kept, mesh, attic, bob, state, send, matches } = await hosted('dead guest');
    const guest = await send(CHEAP, state());
    bob.crash();
    await guarded.cheat(kept);
    expect([matches(), attic.alarms]).toEqual([['offered'], ['breach_found']]);
    await guest.delete();
    await mine(mesh);
    const { transaction } = guarded.penaltyOf(kept)!;
    expect(transaction.outs.map(({ script, value }) => [Uint8Array.from(script), value])).toEqual([
      [PAYOUT_SCRIPT, stolenSat(kept) - feeAt(CHEAP)],
    ]);
    expect(attic.tower.guests.breaches()).toMatchObject([
      {
        state: 'punished',
        txid: kept.commitment.getId(),
        amountSat: stolenSat(kept),
        penaltyTxids: [transaction.getId()],
      },
    ]);
    await mesh.mine(98);
    expect(matches()).toEqual(['confirmed']);
    await mine(mesh);
    expect([matches(), attic.alarms, guarded.problems]).toEqual([[], [], []]);
    await mesh.mine(LATE_BLOB_BLOCKS - 100 + 1);
    expect(attic.database.all('SELECT id FROM seen_commitments')).toEqual([]);
  });

  it('keeps its invitation from being withdrawn until it is punished, and no other', async () => {
    const { guarded, kept, mesh, attic, bob, state, send } = await hosted('withdrawn');
    await attic.invite('dave');
    await send(CHEAP, state());
    bob.crash();
    await guarded.cheat(kept);
    expect(() => attic.tower.withdraw('bob')).toThrow(/is punishing a breach for "bob".*--force/);
    attic.tower.withdraw('dave');
    await mine(mesh);
    attic.tower.withdraw('bob');
    expect(attic.tower.invitations.list()).toEqual([]);
  });

  it('is not looked for in the blobs of a session that has ended', async () => {
    const { guarded, kept, attic, bob, state, send, matches } = await hosted('ended session');
    await send(CHEAP, state());
    bob.crash();
    attic.database.run('DELETE FROM guest_sessions');
    // The blob stays, as one does that waits behind millions of others.
    attic.database.run('DELETE FROM ended_sessions');
    await guarded.cheat(kept);
    expect([matches(), new SeenCommitments(attic.database).withUntriedBlobs()]).toEqual([[], []]);
  });

  it('is punished by a tower that was down for longer than it remembers commitments', async () => {
    const { guarded, kept, mesh, attic, bob, state, send, feeSat } = await hosted('long down');
    await send(CHEAP, state());
    bob.crash();
    attic.crash();
    await guarded.cheat(kept);
    await mesh.mine(LATE_BLOB_BLOCKS + 5);
    attic.start();
    await mesh.until('the tower punishes', () => mesh.chain.hasUnconfirmed);
    await mine(mesh);
    expect(feeSat()).toBe(feeAt(CHEAP));
  });

  it('is punished at once when the blob comes after the block, also after a restart', async () => {
    const { guarded, kept, mesh, attic, bob, state, send, matches } = await hosted('late blob');
    const late = state();
    bob.crash();
    await guarded.cheat(kept);
    await mesh.mine(3);
    await mesh.outcome(attic.stop());
    attic.start();
    await quiet(mesh);
    expect(matches()).toEqual([]);
    await send(CHEAP, late);
    await mesh.runFor(100);
    expect([matches(), mesh.chain.hasUnconfirmed]).toEqual([['offered'], true]);
  });

  it('is punished wherever the tower is killed, at each write and broadcast', async () => {
    const { guarded, kept, mesh, attic, bob, state, send, matches } = await hosted('kills');
    await send(CHEAP, state());
    const second = await guarded.keepAndPay();
    bob.crash();
    for (let boundary = 1, isKilled = true; isKilled; boundary++) {
      // A reorg to another commitment empties the mempool, so each round needs a broadcast of its own.
      const forkHeight = mesh.chain.height + 1;
      attic.crashAfter(boundary);
      await guarded.cheat(kept);
      isKilled = !attic.isUp;
      attic.spare();
      attic.start();
      await quiet(mesh);
      expect(mesh.chain.hasUnconfirmed).toBe(true);
      await mine(mesh);
      expect(matches()).toEqual(['confirmed']);
      await mesh.reorg(mesh.chain.height - forkHeight + 1, [second.commitment]);
      await mesh.reorg(mesh.chain.height - forkHeight + 1);
      await quiet(mesh);
      expect(matches()).toEqual([]);
    }
    expect(attic.mishaps.crashes).toBeGreaterThanOrEqual(4);
    expect([attic.broadcasts.size, guarded.problems]).toEqual([1, []]);
  });

  it('is followed through reorgs of the penalty and of the commitment, whose place another revoked one takes', async () => {
    const { guarded, kept, mesh, attic, bob, state, send, matches } = await hosted('reorgs');
    const second = await guarded.keepAndPay();
    await send(CHEAP, state(), stateFor(guarded, second.commitment));
    bob.crash();
    await guarded.cheat(kept);
    await mine(mesh);
    await mesh.reorg(1);
    await quiet(mesh);
    expect(matches()).toEqual(['offered']);
    await mine(mesh);
    expect(matches()).toEqual(['confirmed']);

    await mesh.reorg(4, [second.commitment]);
    await quiet(mesh);
    expect(attic.tower.guests.breaches()).toMatchObject([{ state: 'punishing', txid: second.commitment.getId() }]);
    await mine(mesh);
    expect([guarded.penaltyOf(kept), matches()]).toEqual([undefined, ['confirmed']]);
    expect([attic.alarms, guarded.problems]).toEqual([['breach_found'], []]);
  });

  it("counts as punished when the guest's own penalty takes the output, before or after the blob came", async () => {
    const { guarded, kept, mesh, attic, state, send, matches } = await hosted('own penalty');
    const [early, late] = [state(1_000), state()];
    await send(1_000, early);
    await mesh.chain.setFees({ estimate: 5_000 });
    await guarded.cheat(kept);
    await mine(mesh);
    const txid = guarded.penaltyOf(kept)!.transaction.getId();
    expect(attic.broadcasts).not.toContain(txid);
    const other = new ScriptedGuest(mesh, await attic.invite('bob again'));
    await other.create();
    await other.upload(late);
    await quiet(mesh);
    expect(matches()).toEqual(['confirmed', 'confirmed']);
    expect(attic.tower.guests.breaches().map(({ penaltyTxids }) => penaltyTxids)).toEqual([[txid], [txid]]);
    expect([attic.broadcasts.size, attic.alarms, guarded.problems]).toEqual([1, ['breach_found', 'breach_found'], []]);
  });

  it('is missed when the cheater takes the output while the tower is down', async () => {
    const { guarded, kept, mesh, attic, bob, state, send } = await hosted('missed');
    const loot = lootOf(guarded, kept.commitment);
    await send(CHEAP, state());
    bob.crash();
    attic.crash();
    await guarded.cheat(kept);
    await mesh.mine(TO_SELF_DELAY);
    mesh.chain.mineOnly([loot]);
    attic.start();
    await mesh.everybodySees();
    await quiet(mesh);
    expect(attic.tower.guests.breaches()).toMatchObject([{ state: 'missed', penaltyTxids: [] }]);
    expect(attic.broadcasts.size).toBe(0);
  });
});

describe('a state that a guest has sent at several feerates', () => {
  async function atThreeFeerates(seed: string) {
    const world = await hosted(seed);
    for (const feerate of [DEAR, CHEAP, MIDDLE]) await world.send(feerate, world.state(feerate));
    world.bob.crash();
    return world;
  }

  it.each([
    [{ estimate: 1_000 }, CHEAP],
    [{ estimate: 3_000 }, MIDDLE],
    [{ estimate: 1_000, mempoolMinimum: 8_000 }, DEAR],
    [{ estimate: 40_000 }, DEAR],
  ])('is punished at the cheapest that will do: at %j that is %i', async (fees, feerate) => {
    const { guarded, kept, mesh, attic, feeSat } = await atThreeFeerates('cheapest');
    await mesh.chain.setFees(fees);
    await guarded.cheat(kept);
    await mine(mesh);
    expect([feeSat(), attic.broadcasts.size]).toEqual([feeAt(feerate), 1]);
  });

  it('gets the dear one into a block in time when fees rise tenfold and the estimates do not know', async () => {
    const { guarded, kept, mesh, attic, feeSat } = await atThreeFeerates('tenfold');
    await guarded.cheat(kept);
    const deadline = mesh.chain.height + TO_SELF_DELAY;
    while (guarded.penaltyOf(kept) === undefined && mesh.chain.height < deadline) {
      mesh.chain.mineAbove(24_000);
      await mesh.everybodySees();
      await mesh.runFor(100);
    }
    expect(guarded.penaltyOf(kept)!.height).toBeLessThan(deadline);
    expect([feeSat(), attic.broadcasts.size, guarded.problems]).toEqual([feeAt(DEAR), 3, []]);
  });
});

describe('garbage with the hint of a real commitment', () => {
  it('raises no alarm, is tried once, and does not hide the real blob behind it', async () => {
    const { guarded, kept, mesh, attic, bob, state, send, matches, feeSat } = await hosted('garbage');
    const real = state();
    const forged = (changes: Parameters<typeof stateFor>[3]) => stateFor(guarded, kept.commitment, CHEAP, changes);
    const garbage = [
      ...Array.from({ length: 300 }, () => ({ ...real, blob: mesh.random.bytes(BLOB_BYTES) })),
      forged({ toLocalSignature: new Uint8Array(64) }),
      forged({ toLocalSignature: new Uint8Array(64).fill(0xff) }),
      forged({ toSelfDelay: 0xffff_ffff }),
      forged({ payoutScript: new Uint8Array() }),
      forged({ payoutScript: new Uint8Array(22) }),
      state(DEAR),
    ];
    await send(CHEAP, ...garbage);
    await send(0xffff_ffff, real);
    bob.crash();
    const { commits } = attic.progress;
    await guarded.cheat(kept);
    expect([matches(), attic.alarms, attic.broadcasts.size, mesh.problems]).toEqual([[], [], 0, []]);
    expect(attic.progress.commits - commits).toBeLessThanOrEqual(7);

    await send(CHEAP, ...garbage, real);
    await mineUntil(mesh, 'the penalty is in a block', () => guarded.penaltyOf(kept) !== undefined);
    expect(feeSat()).toBe(feeAt(CHEAP));
  });
});
