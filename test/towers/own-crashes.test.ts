// @module-tag long
import { describe, expect, it } from 'vitest';
import type { MeshProgram } from '../../src/devnet/testing/simulated/program.ts';
import { isThorough } from '../harness/effort.ts';
import { channelOf, mine, quiet } from '../harness/endings/endings.ts';
import { Guarded, stolenSat } from '../harness/towers/guarded.ts';

/** Lets time pass until something holds, and starts the program again whenever it has ended. */
async function surviving(guarded: Guarded, program: MeshProgram<unknown>, what: string, holds: () => boolean) {
  await guarded.mesh.until(what, () => {
    program.start();
    return program.isUp && holds();
  });
}

/** mallory pays and cheats while one program is killed at its `boundary`-th write, message or broadcast. */
async function play(who: 'attic' | 'bob', boundary: number): Promise<number> {
  const guarded = await Guarded.watched('crashes');
  const { mesh, mallory, bob, attic } = guarded;
  const program = guarded[who];
  const before = program.progress.boundaries;
  program.crashAfter(boundary);
  const kept = guarded.keep();
  await mesh.outcome(mesh.keysend(mallory, bob, 200_000_000n));
  await surviving(guarded, program, 'bob is paid', () => channelOf(mallory, bob).data.toRemoteMsat > 100_000_000n);
  const paidAtMs = mesh.clock.now();
  await surviving(guarded, program, 'the tower has it', () => (bob.node.towers.list()[0]?.coveredAtMs ?? 0) > paidAtMs);
  await surviving(guarded, program, 'the tower has passed its drill', () => {
    const check = bob.node.towers.list()[0]?.lastCheck;
    return check !== undefined && check.failure === undefined;
  });
  expect(bob.node.alarms.list()).toEqual([]);
  expect(guarded.channel.lifecycle).toBe('normal');
  const boundariesOfBob = bob.progress.boundaries - before;
  bob.crash();
  await guarded.cheat(kept);
  await surviving(guarded, attic, 'the penalty is broadcast', () => mesh.chain.hasUnconfirmed);
  await mine(mesh);
  await surviving(guarded, attic, 'the tower sees it', () => attic.tower.own.breaches()[0]?.state === 'punished');
  await quiet(mesh);

  const { transaction } = guarded.penaltyOf(kept)!;
  expect(transaction.outs[0]!.value + mesh.chain.feeSat(transaction)).toBe(stolenSat(kept));
  expect([...attic.broadcasts]).toEqual([transaction.getId()]);
  // A tower that is killed during its drill has failed that one.
  expect(guarded.problems.filter((problem) => !problem.includes('lost during the check'))).toEqual([]);
  return who === 'bob' ? boundariesOfBob : attic.progress.boundaries - before;
}

describe.each(['attic', 'bob'] as const)('the cheater is punished although %s is killed', (who) => {
  it('at each write, message and broadcast', async () => {
    const boundaries = await play(who, Infinity);
    expect(boundaries).toBeGreaterThan(8);
    for (let boundary = 1; boundary <= boundaries; boundary += isThorough ? 1 : 3) await play(who, boundary);
  });
});
