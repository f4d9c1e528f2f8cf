// @module-tag long
import { equals } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { sampled } from '../harness/effort.ts';
import { closingOf, duesOf, sweepsOf, walletFaults } from '../harness/endings/books.ts';
import { channelOf, mine, mineUntil, quiet } from '../harness/endings/endings.ts';
import { isTold, meshFor, openFor, revive, telling } from '../harness/endings/pair.ts';
import { casesOf, nameOf, type EndingCase } from '../harness/endings/table.ts';

/** Plays a case of the table of endings with its victim dead until the tower has done all that it can. */
async function play(end: EndingCase): Promise<string[]> {
  const mesh = await meshFor(end);
  return telling(mesh, async () => {
    const attic = await MeshTower.create(mesh, 'attic', 100);
    const { channel } = await openFor(mesh, end);
    const victim = channel.nodes[channel.peer];
    await attic.watchFor(victim);
    await channel.prepare();
    await quiet(mesh);
    const { localShutdownScript } = channelOf(victim, channel.nodes[end.by]).data;
    victim.crash();
    await channel.toTheChain();
    await mine(mesh);
    if (end.reorg) await channel.orphan();
    if (end.fate === 'taken by the cheater') await channel.cheatAgain();
    await mine(mesh);
    if (end.reorg) {
      await channel.reorg(1);
      await mine(mesh);
    }

    const cheaters = duesOf(channel.facts).filter(({ output }) => output === 'to_local' || output === 'second stage');
    const penalties = new Map(
      sweepsOf(mesh, channel.facts).map(({ transaction }) => [transaction.getId(), transaction]),
    );
    for (const cheat of channel.facts.cheats) penalties.delete(cheat);
    let takenSat = 0n;
    for (const [txid, penalty] of penalties) {
      expect(attic.broadcasts).toContain(txid);
      expect(penalty.outs.map(({ script }) => equals(script, localShutdownScript))).toEqual([true]);
      takenSat += penalty.outs[0]!.value + mesh.chain.feeSat(penalty);
    }
    expect(takenSat).toBe(cheaters.reduce((sum, { amountSat }) => sum + amountSat, 0n));
    expect(attic.tower.own.breaches()).toMatchObject([
      { state: 'punished', amountSat: takenSat, txid: closingOf(mesh, channel.facts)!.transaction.getId() },
    ]);

    // The victim returns, takes the rest, and has paid the tower's fees.
    victim.start();
    await mesh.everybodySees();
    await mineUntil(mesh, 'the channel is closed', () => channel.isOver);
    await revive(mesh);
    for (const txid of attic.broadcasts) victim.broadcasts.add(txid);
    const problems = mesh.problems.filter((problem) => !isTold(end, problem) && !problem.includes('breach_found'));
    return [...walletFaults(mesh, [channel.facts]), ...problems, ...attic.alarms];
  });
}

describe('a revoked commitment, with the victim dead', () => {
  const cases = casesOf('revoked');
  const chosen = new Set([...sampled(cases), cases.find(({ fate }) => fate === 'taken by the cheater')!]);
  it.each([...chosen].map((end) => [nameOf(end), end] as const))('%s', async (_name, end) => {
    expect(await play(end)).toEqual([]);
  });
});
