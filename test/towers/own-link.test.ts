// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { decodeOwnMessage, watchTerms, type WatchTerms } from '../../protocols/watchtower/own-messages.ts';
import { decode, encode } from '../../protocols/wire/codec.ts';
import { journalFaults } from '../../src/devnet/testing/simulated/invariants.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../src/devnet/testing/simulated/mesh.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import type { NodeApi } from '../../src/features/all/contract.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import type { LiveChannel } from '../../src/lightning/channels/live-channel.ts';
import { TowerKnowledge } from '../../src/lightning/towers/own/tower-knowledge.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, mineUntil, openBetween, quiet } from '../harness/endings/endings.ts';
import { Guarded } from '../harness/towers/guarded.ts';

const MINUTE_MS = 60_000;
const alarmsOf = ({ bob }: Guarded): string[] => bob.node.alarms.list().map(({ code }) => code);

function ask<Name extends keyof NodeApi>({ mesh, bob }: Guarded, name: Name, input: Parameters<NodeApi[Name]>[0]) {
  const method = nodeApi(bob.node)[name] as (input: unknown) => ReturnType<NodeApi[Name]>;
  return mesh.outcome(method(input) as Promise<Awaited<ReturnType<NodeApi[Name]>>>);
}

function changeTerms({ attic: { database } }: Guarded, change: Partial<WatchTerms>): void {
  const { terms } = database.get<{ terms: Uint8Array }>('SELECT terms FROM watched_channels')!;
  database.run(
    'UPDATE watched_channels SET terms = ?',
    encode(watchTerms, { ...decode(watchTerms, terms), ...change }),
  );
}

describe('the link to an own tower', () => {
  it('covers the states from before the tower was added, and says so in the overview', async () => {
    const guarded = await Guarded.open('added late');
    const kept = await guarded.keepAndPay();
    expect((await ask(guarded, 'overview', {})).cover).toMatchObject({
      covered: false,
      uncovered: { numChannels: 1, balanceSat: 300_000n },
      text: expect.stringContaining('No watchtower protects'),
    });
    await guarded.attic.watchFor(guarded.bob);
    await guarded.mesh.runFor(100);
    expect((await ask(guarded, 'overview', {})).cover?.text).toBe('Watched by attic, updated 0.1 s ago; checked today');
    guarded.bob.crash();
    await guarded.cheat(kept);
    expect(guarded.attic.tower.own.breaches()).toMatchObject([{ state: 'punishing' }]);
  });

  it('sends the backlog of a long absence as one message, and payments do not wait meanwhile', async () => {
    const guarded = await Guarded.watched('backlog');
    const { mesh, attic } = guarded;
    await guarded.pay(1_000n);
    attic.crash();
    for (let payments = 0; payments < 20; payments++) await guarded.pay(1_000n);
    await mesh.runFor(4 * MINUTE_MS);
    expect(alarmsOf(guarded)).toEqual([]);
    await mesh.runFor(2 * MINUTE_MS);
    expect(alarmsOf(guarded)).toEqual(['tower_away']);
    expect(await ask(guarded, 'towers', {})).toMatchObject({
      towers: [{ state: 'away', uncovered: { numChannels: 1, balanceSat: 100_021n } }],
      cover: {
        covered: false,
        text: expect.stringMatching(/^Since .* no tower is known to watch 1 channel with 100\u202f021 sat/),
      },
    });
    const { sent } = mesh.world.towers;
    sent.length = 0;
    attic.start();
    await mesh.until('the alarm is over', () => alarmsOf(guarded).length === 0);
    expect(sent.map((bytes) => decodeOwnMessage(bytes).type)).toEqual(['hello', 'standing', 'cover', 'covered']);
    expect(decodeOwnMessage(sent[2]!)).toMatchObject({
      channels: [{ revocations: guarded.channel.data.remoteRevocations }],
    });
  });

  it('notices a connection that has died silently', async () => {
    const guarded = await Guarded.watched('silence');
    guarded.mesh.world.towers.silent.add('attic:9911');
    await guarded.mesh.runFor(45_000);
    expect(guarded.bob.node.towers.list()).toMatchObject([
      { state: 'away', problem: 'it has not answered within 10 s' },
    ]);
  });

  it('gives everything again to a tower that has lost its channels', async () => {
    const guarded = await Guarded.watched('lost rows');
    const kept = await guarded.keepAndPay();
    guarded.attic.database.run('DELETE FROM watched_channels');
    await guarded.pay(1_000n);
    expect(alarmsOf(guarded)).toEqual(['tower_refused']);
    await guarded.mesh.until('the alarm is over', () => alarmsOf(guarded).length === 0);
    guarded.bob.crash();
    await guarded.cheat(kept);
    expect(guarded.attic.tower.own.breaches()).toMatchObject([{ state: 'punishing' }]);
  });

  it('follows a tower to another host, and stays where it was if nothing answers there', async () => {
    const guarded = await Guarded.watched('moved');
    const { attic, mesh, bob } = guarded;
    await guarded.pay();
    const key = hexOf(attic.ownAddress.publicKey);
    const hosts = (): string[] => bob.node.towers.list().map(({ address }) => address.host);
    await expect(ask(guarded, 'addtower', { address: `${key}@cellar`, own: true })).rejects.toThrow('nothing answers');
    expect(hosts()).toEqual(['attic']);
    const cellar = await MeshTower.create(mesh, 'cellar');
    await cellar.stop();
    await attic.stop();
    cellar.database = attic.database;
    cellar.start();
    await quiet(mesh);
    expect(await ask(guarded, 'addtower', { address: `${key}@cellar`, own: true })).toMatchObject({ name: 'attic' });
    bob.crash();
    bob.start();
    await mesh.runFor(1_000);
    expect(hosts()).toEqual(['cellar']);
    expect((await ask(guarded, 'checktowers', {})).checks).toMatchObject([{ passed: true, numChannels: 1 }]);
  });

  it('gives no key to a tower that was added without --own, even if its address is for own nodes', async () => {
    const guarded = await Guarded.open('no consent');
    await guarded.pay();
    const address = `${hexOf(guarded.attic.ownAddress.publicKey)}@attic`;
    await expect(ask(guarded, 'addtower', { address })).rejects.toThrow('add it with --own');
    const key = guarded.bob.node.options.signer.channel(guarded.channel.index).revocationBasepointSecret();
    expect(guarded.mesh.world.towers.sent.map(hexOf).join()).not.toContain(hexOf(key));
  });

  it('can be removed and added afresh when the tower refuses every cover for a damaged row', async () => {
    const guarded = await Guarded.watched('damaged row');
    const { attic, bob } = guarded;
    await guarded.pay();
    attic.database.run('UPDATE watched_channels SET secrets = randomblob(length(secrets))');
    attic.crash();
    await guarded.pay(1_000n);
    attic.start();
    await guarded.mesh.runFor(2 * MINUTE_MS);
    expect(alarmsOf(guarded)).toEqual(['tower_refused']);
    expect(await ask(guarded, 'removetower', { tower: 'attic' })).toMatchObject({ told: true });
    await attic.watchFor(bob);
    expect((await ask(guarded, 'checktowers', {})).checks).toMatchObject([{ passed: true, numChannels: 1 }]);
  });

  it("does not take a stranger's channel that names the same funding output for the real one", async () => {
    const guarded = await Guarded.watched('twin');
    const { attic, bob, mesh } = guarded;
    await guarded.pay();
    const real = guarded.channel;
    const { channels } = bob.node;
    const local = { ...real.data.local, revocationBasepoint: real.data.local.fundingPubkey };
    const twin = { ...real.data, channelIndex: 99, local, remoteRevocations: 0, localCommitmentNumber: 0 };
    const knowledge = new TowerKnowledge({
      channels: {
        all: () => [real, { index: 99, data: twin } as LiveChannel].values(),
        get: (index) => channels.get(index),
        known: () => [],
        watch: () => channels.watch(),
      },
      signer: bob.node.options.signer,
      penaltyScript: () => real.data.localShutdownScript,
      blockHeight: () => mesh.chain.height,
    });
    mesh.world.towers.sent.length = 0;
    await attic.stop();
    attic.start();
    await mesh.runFor(2_000);
    const standing = mesh.world.towers.sent.map(decodeOwnMessage).find(({ type }) => type === 'standing');
    expect(knowledge.compare(standing?.type === 'standing' ? standing.channels : [])).toEqual({
      outdated: [],
      agreed: [real],
      unknown: [],
    });
    expect(knowledge.revocationsOf(real)).toBe(real.data.remoteRevocations);
    expect(knowledge.batch().messages).toEqual([{ type: 'cover', channels: [], isLast: true }]);
  });

  it('raises an alarm if the tower stays behind the chain', async () => {
    const guarded = await Guarded.watched('behind');
    guarded.attic.isChainAway = true;
    await guarded.mesh.mine(3);
    await guarded.mesh.runFor(6 * MINUTE_MS);
    expect(alarmsOf(guarded)).toEqual(['tower_behind']);
    expect((await ask(guarded, 'overview', {})).cover?.covered).toBe(false);
    guarded.attic.isChainAway = false;
    await guarded.mesh.until('the alarm is over', () => alarmsOf(guarded).length === 0);
  });

  it('is not kept if the tower does not answer, and leaves nothing at a tower that is removed', async () => {
    const guarded = await Guarded.open('add and remove');
    const { attic, mesh, bob } = guarded;
    await guarded.pay();
    const address = `${hexOf(attic.ownAddress.publicKey)}@attic`;
    await expect(ask(guarded, 'addtower', { address: `${address}:1`, own: true })).rejects.toThrow(
      'nothing answers at attic:1',
    );
    expect(bob.node.towers.list()).toEqual([]);
    await ask(guarded, 'addtower', { address, own: true });
    await expect(ask(guarded, 'addtower', { address, own: true })).rejects.toThrow('has that tower already');
    expect(attic.tower.own.nodes()).toMatchObject([{ channels: 1 }]);
    expect(await ask(guarded, 'removetower', { tower: ' "ATTIC:9911"' })).toMatchObject({ told: true });
    await quiet(mesh);
    expect(attic.tower.own.nodes()).toMatchObject([{ channels: 0, isConnected: false }]);
    expect(mesh.problems).toEqual([]);
  });
});

describe('the drill', () => {
  it('runs by itself once there is a revoked commitment, and again after a day, also over restarts', async () => {
    const guarded = await Guarded.watched('daily');
    const { mesh, bob, mallory, attic } = guarded;
    const lastCheck = () => bob.node.towers.list()[0]?.lastCheck;
    expect((await ask(guarded, 'checktowers', {})).checks).toMatchObject([{ passed: true, numChannels: 0 }]);
    expect(lastCheck()).toBeUndefined();
    await guarded.pay();
    const first = lastCheck()!;
    expect(first).toMatchObject({ channels: 1, failure: undefined });
    for (const program of [bob, mallory, attic]) program.crash();
    await mesh.runFor(24 * 60 * MINUTE_MS - 5 * MINUTE_MS);
    for (const program of [attic, bob]) program.start();
    await mesh.runFor(4 * MINUTE_MS);
    expect(lastCheck()).toEqual(first);
    await mesh.runFor(2 * MINUTE_MS);
    expect(lastCheck()!.atMs).toBeGreaterThan(first.atMs);
    expect(attic.broadcasts.size).toBe(0);
    expect(mesh.problems).toEqual([]);
  });

  it.each<[string, (guarded: Guarded) => void, string]>([
    [
      'has damaged secrets',
      ({ attic }) => attic.database.run('UPDATE watched_channels SET secrets = randomblob(length(secrets))'),
      'does not recognize',
    ],
    ['has another delay', (guarded) => changeTerms(guarded, { toSelfDelay: 7 }), 'does not recognize'],
    [
      'would pay somebody else',
      (guarded) => changeTerms(guarded, { payoutScript: Uint8Array.of(0, 20, ...new Uint8Array(20)) }),
      "does not pay to this node's wallet",
    ],
    ['has lost its bitcoind', ({ attic }) => void (attic.isChainAway = true), 'the chain backend was taken offline'],
  ])('fails, with an alarm that outlives a restart, for a tower that %s', async (_name, damage, failure) => {
    const guarded = await Guarded.watched('damage');
    const { mesh, bob } = guarded;
    await guarded.pay();
    damage(guarded);
    const { checks } = await ask(guarded, 'checktowers', { tower: 'attic' });
    expect(checks).toMatchObject([{ passed: false, failure: expect.stringContaining(failure) }]);
    bob.crash();
    bob.start();
    await mesh.runFor(1_000);
    expect(alarmsOf(guarded)).toEqual(['tower_check_failed']);
    expect((await ask(guarded, 'overview', {})).cover?.covered).toBe(false);
  });

  it('fails if the connection ends during it, and passes on the next one', async () => {
    const guarded = await Guarded.watched('broken');
    const { towers } = guarded.mesh.world;
    await guarded.pay();
    towers.alter = (bytes) => (decodeOwnMessage(bytes).type === 'drill' ? bytes.subarray(0, 5) : bytes);
    expect((await ask(guarded, 'checktowers', {})).checks).toMatchObject([{ passed: false }]);
    expect(alarmsOf(guarded)).toContain('tower_check_failed');
    towers.alter = (bytes) => bytes;
    await guarded.mesh.runFor(MINUTE_MS);
    expect(alarmsOf(guarded)).toEqual([]);
  });

  it('fails for a penalty whose signature is wrong', async () => {
    const guarded = await Guarded.watched('signature');
    await guarded.pay();
    guarded.mesh.world.towers.alter = (bytes) => {
      const message = decodeOwnMessage(bytes);
      if (message.type !== 'drilled') return bytes;
      // The lock time is signed, and the last field of the transaction.
      return bytes.with(bytes.length - 6, 1);
    };
    const { checks } = await ask(guarded, 'checktowers', {});
    expect(checks).toMatchObject([{ passed: false, failure: expect.stringContaining('does not satisfy the script') }]);
  });
});

describe('an old copy of the database, with the peer away', () => {
  /** bob is down, with a copy from before the last payment. */
  async function withOldCopy(seed: string, meanwhile = (guarded: Guarded) => guarded.pay()): Promise<Guarded> {
    const guarded = await Guarded.watched(seed);
    await guarded.pay();
    const old = guarded.bob.copyDatabase();
    await meanwhile(guarded);
    guarded.mallory.crash();
    guarded.bob.crash();
    guarded.bob.database = old;
    guarded.bob.backup = undefined;
    return guarded;
  }

  const forceClose = (guarded: Guarded) =>
    ask(guarded, 'close', { channel: hexOf(guarded.channel.data.channelId!), force: true });

  it('is found out at the start: the node refuses to close by force, and gets its money when the peer is back', async () => {
    const guarded = await withOldCopy('old copy');
    const { mesh, bob, mallory } = guarded;
    bob.start();
    await mesh.runFor(1_000);
    expect(guarded.channel.lifecycle).toBe('fallenBehind');
    expect(alarmsOf(guarded)).toEqual(['state_lost']);
    await expect(forceClose(guarded)).rejects.toMatchObject({ code: 'channel_fallen_behind' });
    expect(bob.broadcasts.size).toBe(0);
    expect(journalFaults({ nodes: [bob] })).toEqual([]);

    mallory.start();
    await mesh.until('mallory closes', () => mesh.chain.hasUnconfirmed);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    const [sweep] = mesh.chain.transactions.filter(({ transaction }) => bob.broadcasts.has(transaction.getId()));
    expect(walletSat(bob) + mesh.chain.feeSat(sweep!.transaction)).toBe(COIN_SAT * BigInt(COINS_PER_NODE) + 500_000n);
  });

  it('broadcasts nothing for an HTLC whose deadline has passed in the old state', async () => {
    const guarded = await Guarded.watched('old deadline');
    const { mesh, bob, mallory } = guarded;
    await mesh.outcome(mesh.keysend(bob, mallory, 20_000_000n));
    await mesh.until('the HTLC is signed', () => guarded.channel.data.localCommitmentNumber > 0);
    const old = bob.copyDatabase();
    await mesh.runFor(2_000);
    expect(channelOf(mallory, bob).htlcs.size).toBe(0);
    mallory.crash();
    bob.crash();
    bob.database = old;
    await mesh.mine(200);
    bob.start();
    await mesh.runFor(2 * MINUTE_MS);
    await mesh.mine(1);
    expect(guarded.channel.htlcs.size).toBe(1);
    expect(guarded.channel.lifecycle).toBe('fallenBehind');
    expect(bob.broadcasts.size).toBe(0);
  });

  it('is found out by `close --force` if the tower was away at the start', async () => {
    const guarded = await withOldCopy('tower back');
    const { mesh, bob, attic } = guarded;
    attic.crash();
    bob.start();
    await mesh.runFor(65_000);
    attic.start();
    await mesh.runFor(100);
    expect(guarded.channel.lifecycle).toBe('normal');
    await expect(forceClose(guarded)).rejects.toMatchObject({ code: 'channel_fallen_behind' });
    expect(bob.broadcasts.size).toBe(0);
  });

  it('stops paying for a commitment that it has broadcast, when the tower comes back', async () => {
    const guarded = await withOldCopy('too late');
    const { mesh, bob, attic } = guarded;
    attic.crash();
    bob.start();
    await mesh.runFor(1_000);
    await forceClose(guarded);
    expect(guarded.channel.lifecycle).toBe('failed');
    attic.start();
    await mesh.runFor(MINUTE_MS);
    expect(guarded.channel).toMatchObject({ lifecycle: 'fallenBehind', bump: undefined });
    expect(alarmsOf(guarded)).toEqual(['state_lost']);
    expect(journalFaults({ nodes: [bob] })).toEqual([]);
  });

  it('from before the first payment leaves the later secrets at the tower, which alone can punish', async () => {
    const guarded = await Guarded.watched('before all', 100);
    const { mesh, bob, mallory, attic } = guarded;
    const old = bob.copyDatabase();
    await guarded.pay();
    const kept = await guarded.keepAndPay();
    mallory.crash();
    bob.crash();
    bob.database = old;
    bob.start();
    await mesh.runFor(1_000);
    await guarded.cheat(kept);
    const own = async (): Promise<void> => {
      const waiting = (await mesh.chain.rpc.call('getrawmempool')) as string[];
      const raw = waiting
        .filter((txid) => bob.broadcasts.has(txid))
        .map((txid) => mesh.chain.rpc.call('getrawtransaction', [txid]));
      mesh.chain.mineOnly((await Promise.all(raw)).map((hex) => Transaction.fromHex(String(hex))));
      await mesh.everybodySees();
      await quiet(mesh);
    };
    for (let blocks = 0; blocks < 6; blocks++) await own();
    expect(isClosed(bob, mallory)).toBe(true);
    expect(await ask(guarded, 'removetower', { tower: 'attic' })).toMatchObject({ told: true });
    expect(attic.tower.own.breaches()).toMatchObject([{ state: 'punishing' }]);
  });

  it('is told that it lacks a channel, which the tower goes on watching', async () => {
    const guarded = await withOldCopy('lacks a channel', async ({ mesh, mallory, bob }) => {
      await openBetween(mesh, mallory, bob, 2_000_000n, 0n);
      await mesh.outcome(mesh.keysend(mallory, bob, 1_500_000_000n));
      await mesh.runFor(2_000);
    });
    guarded.bob.start();
    await guarded.mesh.runFor(MINUTE_MS);
    expect(guarded.bob.node.alarms.list()).toContainEqual(
      expect.objectContaining({
        code: 'state_lost',
        message: expect.stringContaining("this node's database lacks (1,"),
      }),
    );
    expect(guarded.attic.tower.own.nodes()).toMatchObject([{ channels: 2 }]);
  });
});
