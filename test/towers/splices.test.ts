// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { FORMER_FUNDING_BLOCKS } from '../../machines/tower/covered-outputs.ts';
import { HEARTBEAT_MS } from '../../machines/tower/tower-link.machine.ts';
import { journalFaults } from '../../src/devnet/testing/simulated/invariants.ts';
import { ELSEWHERE } from '../harness/channel/splices.ts';
import { walletSat } from '../harness/endings/books.ts';
import { isClosed, mine, mineUntil, quiet, usable } from '../harness/endings/endings.ts';
import { commitmentsOn, lock, REPLACEMENT, splice, SPLICE_IN, spliceOutTo } from '../harness/endings/splices.ts';
import { Guarded, stolenSat } from '../harness/towers/guarded.ts';
import { Hosted } from '../harness/towers/hosted.ts';

/** mallory gives these to a miner, who first removes so many blocks. The last one is a revoked commitment. */
interface Breach {
  readonly transactions: readonly Transaction[];
  readonly reorgBlocks?: number;
}

const spliceOut = ({ mesh, mallory, bob }: Guarded) => splice(mesh, mallory, bob, spliceOutTo(ELSEWHERE));
const kept = ({ mallory, bob }: Guarded) => commitmentsOn(mallory, bob);
const locked = ({ mesh, mallory, bob }: Guarded) => lock(mesh, mallory, bob);

const breaches: Record<string, (guarded: Guarded) => Promise<Breach>> = {
  async 'of the old funding that confirms instead of the splice'(guarded) {
    await spliceOut(guarded);
    const [old] = kept(guarded);
    await guarded.pay();
    return { transactions: [old!] };
  },
  async 'that was current when the splice was signed, in one block with the splice'(guarded) {
    const made = await spliceOut(guarded);
    const [, onSplice] = kept(guarded);
    await guarded.pay();
    return { transactions: [made, onSplice!] };
  },
  async 'of an attempt that was replaced'(guarded) {
    const first = await spliceOut(guarded);
    await splice(guarded.mesh, guarded.mallory, guarded.bob, REPLACEMENT);
    await guarded.pay(1_000_000n);
    const [, onFirst] = kept(guarded);
    await guarded.pay();
    return { transactions: [first, onFirst!] };
  },
  async 'of the new funding after the lock'(guarded) {
    await spliceOut(guarded);
    await locked(guarded);
    const transactions = kept(guarded);
    await guarded.pay();
    return { transactions };
  },
  async 'of the first funding, revoked after two locks that a reorg undoes'(guarded) {
    const { height } = guarded.mesh.chain;
    const transactions = kept(guarded);
    for (let count = 0; count < 2; count++) {
      await spliceOut(guarded);
      await locked(guarded);
    }
    await guarded.pay();
    return { transactions, reorgBlocks: guarded.mesh.chain.height - height };
  },
};

const guards: Record<string, (seed: string) => Promise<Guarded>> = {
  'the node': (seed) => Guarded.open(seed),
  'its own tower': (seed) => Guarded.watched(seed, 100),
  "somebody else's tower": async (seed) => (await Hosted.watched(seed)).guarded,
};

async function cheat({ mesh, mallory }: Guarded, { transactions, reorgBlocks }: Breach): Promise<void> {
  mallory.crash();
  if (reorgBlocks === undefined) mesh.chain.mineOnly(transactions);
  else mesh.chain.reorg(reorgBlocks, transactions);
  await mesh.everybodySees();
  await quiet(mesh);
  await mine(mesh);
}

const penaltyOf = (guarded: Guarded, commitment: Transaction): Transaction | undefined =>
  guarded.penaltyOf({ commitment, htlcTransactions: [] })?.transaction;

describe.each(Object.keys(guards))('%s punishes a revoked commitment', (guard) => {
  it.each(Object.keys(breaches))('%s', async (name) => {
    const guarded = await guards[guard]!('splices');
    const { mesh, bob, mallory, attic } = guarded;
    const beforeSat = walletSat(bob);
    await guarded.pay(1_000_000n);
    const breach = await breaches[name]!(guarded);
    const commitment = breach.transactions.at(-1)!;
    await mesh.runFor(1_000);
    if (guard !== 'the node') bob.crash();
    await cheat(guarded, breach);
    const punisher = guard === 'the node' ? bob : attic;
    expect([...punisher.broadcasts]).toContain(penaltyOf(guarded, commitment)?.getId());

    bob.start();
    await mesh.everybodySees();
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    // Somebody else's tower pays 12,175 sat for the penalty.
    expect(walletSat(bob) - beforeSat).toBeGreaterThan(stolenSat({ commitment }) + 100_000n - 15_000n);
    expect([guarded.problems, journalFaults({ nodes: [bob] })]).toEqual([[], []]);
  });
});

const rowsOf = ({ attic }: Guarded): string[] =>
  attic.database.all<{ state: string }>('SELECT state FROM watched_channels ORDER BY id').map(({ state }) => state);

describe('a tower of the owner', () => {
  it('watches each attempt until the lock, and the former funding for 100 blocks', async () => {
    const guarded = await Guarded.watched('rows');
    const { mesh, bob, mallory, attic } = guarded;
    await guarded.pay();
    await spliceOut(guarded);
    await splice(mesh, mallory, bob, REPLACEMENT);
    expect(rowsOf(guarded)).toEqual(['open', 'open', 'open']);
    expect(attic.tower.own.nodes()).toMatchObject([{ channels: 1 }]);

    // The node restarts before it could tell the tower that the first attempt has lost.
    mesh.world.towers.silent.add('attic:9911');
    await locked(guarded);
    bob.crash();
    mesh.world.towers.silent.clear();
    bob.start();
    await usable(mesh);
    await mesh.mine(FORMER_FUNDING_BLOCKS - 2);
    await guarded.pay(1_000n);
    expect(rowsOf(guarded)).toEqual(['spliced', 'open']);
    await mesh.mine(1);
    await mesh.runFor(HEARTBEAT_MS + 1_000);
    expect(rowsOf(guarded)).toEqual(['open']);
    expect(await mesh.outcome(bob.node.towers.check(1))).toMatchObject({ channels: 1, failure: undefined });
    expect([bob.node.alarms.list(), attic.alarms, mesh.problems]).toEqual([[], [], []]);
  });

  it('forgets every funding of a channel that ends while the node is dead', async () => {
    const guarded = await Guarded.watched('all gone');
    const { mesh, bob } = guarded;
    await guarded.pay();
    await spliceOut(guarded);
    await locked(guarded);
    bob.crash();
    await cheat(guarded, { transactions: kept(guarded) });
    await mesh.mine(3);
    expect(rowsOf(guarded)).toEqual([]);
  });

  it('tells a node that its database is older than a pending splice, and keeps that splice', async () => {
    const guarded = await Guarded.watched('old database');
    const { mesh, bob, mallory } = guarded;
    await guarded.pay();
    const old = bob.copyDatabase();
    await spliceOut(guarded);
    await guarded.pay(1_000n);
    for (const node of [mallory, bob]) node.crash();
    bob.database = old;
    bob.start();
    await mesh.runFor(HEARTBEAT_MS + 1_000);
    expect([guarded.channel.lifecycle, rowsOf(guarded)]).toEqual(['fallenBehind', ['open', 'open']]);
    expect(bob.node.alarms.list().map(({ message }) => message)).toEqual([expect.stringContaining('latest state')]);
  });
});

describe("somebody else's tower", () => {
  it('gets no penalty for a former funding beyond its last commitment', async () => {
    const hosted = await Hosted.watched('quota');
    const { guarded } = hosted;
    const sent = (): number => guarded.attic.database.all('SELECT blob FROM guest_blobs').length;
    await splice(guarded.mesh, guarded.bob, guarded.mallory, SPLICE_IN);
    await hosted.pay();
    expect(sent()).toBe(4);
    await locked(guarded);
    await hosted.pay();
    expect(sent()).toBe(4 + 3);
    await hosted.pay();
    expect(sent()).toBe(4 + 3 + 2);
  });

  it('gets a held state by what the peer would gain on its own funding', async () => {
    const hosted = await Hosted.open('held');
    const { guarded } = hosted;
    const { mesh, mallory, bob } = guarded;
    bob.towerMinGainSat = 50_000n;
    await hosted.restart();
    await hosted.add(guarded.attic);
    const made = await splice(mesh, mallory, bob, spliceOutTo(ELSEWHERE, 500_000n));
    const [, onSplice] = kept(guarded);
    await hosted.pay(60_000_000n);
    bob.crash();
    await cheat(guarded, { transactions: [made, onSplice!] });
    expect([...guarded.attic.broadcasts]).toEqual([penaltyOf(guarded, onSplice!)?.getId()]);
  });
});
