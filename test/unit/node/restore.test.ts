// @module-tag long
import { describe, expect, it } from 'vitest';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import type { BackupError } from '../../../src/lightning/backup/errors.ts';
import { rowText } from '../../../src/lightning/channels/journal.ts';
import { replayChannel } from '../../../src/lightning/channels/replay.ts';
import {
  anchorOf,
  channelsOf,
  COMMITMENT_COST_SAT,
  LossyMesh,
  paidTo,
  statesOf,
  toRemoteOf,
  walletSat,
} from '../../harness/backup/lossy-mesh.ts';

/** Alice opens a channel to bob, they use it, and one of them loses all but seed and backup. */
async function lose(
  name: 'alice' | 'bob',
  meanwhile: (mesh: LossyMesh, lost: MeshNode, peer: MeshNode) => Promise<void> = async () => {},
) {
  const lossy = await LossyMesh.create(`restore ${name}`, ['alice', 'bob']);
  const [alice, bob] = [lossy.named('alice'), lossy.named('bob')];
  await lossy.openAndPay(alice, bob);
  const lost = lossy.named(name);
  const peer = lost === alice ? bob : alice;
  const before = {
    inChannelSat: channelsOf(lost)[0]!.data.toLocalMsat / 1_000n,
    inWalletSat: walletSat(lost),
    backup: lost.backup ?? '',
  };
  await meanwhile(lossy, lost, peer);
  lost.crash();
  lost.loseData();
  return { lossy, mesh: lossy.mesh, lost, peer, ...before };
}

function restore(lost: MeshNode, backup: string): void {
  lost.recovery = { backup };
  lost.start();
}

/** The API has an answer to everything about a channel of which so little is known. */
async function expectToBeShown({ mesh }: LossyMesh, { node }: MeshNode): Promise<void> {
  const api = nodeApi(node);
  const { channels } = await api.channels({});
  expect(channels).toHaveLength(1);
  expect(channels[0]).toMatchObject({ localMsat: 0n, remoteMsat: 0n, spendableMsat: 0n });
  await api.channel({ channel: channels[0]!.channelId });
  await api.pending({});
  await api.getinfo({});
  await api.balance({});
  expect((await api.verifybackup({ backup: (await api.exportbackup({})).backup })).channels).toMatchObject([
    { known: true },
  ]);
  await expect(mesh.outcome(api.close({ channel: channels[0]!.channelId, force: true }))).rejects.toThrow();
}

/** Why a node did not start. */
async function refusalOf(lossy: LossyMesh, node: MeshNode): Promise<string> {
  node.start();
  await lossy.mesh.until('it does not start', () =>
    lossy.problems().some((problem) => problem.includes('did not start')),
  );
  return lossy.problems().join('\n');
}

describe.each(['alice', 'bob'] as const)('%s loses its data, and has its seed and its backup', (name) => {
  it('gets to_remote of the commitment that it asks the peer for, to the satoshi, and its coins', async () => {
    const { lossy, mesh, lost, peer, inChannelSat, inWalletSat, backup } = await lose(name);
    await mesh.mine(2);
    restore(lost, backup);
    await mesh.until('the peer closes', () => statesOf(peer)[0] === 'failed');
    expect(statesOf(lost)).toEqual(['fallenBehind']);
    await expectToBeShown(lossy, lost);
    // The chain was gone through from before the channel: the wallet has its coins again.
    expect(walletSat(lost)).toBe(inWalletSat);
    const channel = channelsOf(lost)[0]!;
    await lossy.mineUntil('the commitment is in a block', () => lossy.spendOf(channel) !== undefined);
    const commitment = lossy.spendOf(channel)!;
    expect(channel.value.lifecycle).toEqual({ closing: 'ahead' });
    expect(lost.broadcasts.has(commitment.getId())).toBe(false);
    expect(peer.broadcasts.has(commitment.getId())).toBe(true);
    // BOLT 3: the opener pays for the commitment.
    const dueSat = name === 'bob' ? inChannelSat : inChannelSat - COMMITMENT_COST_SAT;
    expect(paidTo(commitment, toRemoteOf(channel))).toBe(dueSat);
    await lossy.mineUntil('all is resolved', () => channelsOf(lost).length === 0);
    const gainSat = lossy.gainSat([channel], [toRemoteOf(channel), anchorOf(channel)]);
    expect(gainSat).toBeGreaterThan(dueSat - 2_000n);
    expect(walletSat(lost)).toBe(inWalletSat + gainSat);
    expect(lossy.problems()).toEqual([]);
    // Its journal begins with what the backup knew, and tells the rest.
    const { channelStore } = lost.node;
    const replayed = replayChannel(channelStore.journal(channel.index, 0, 1_000));
    expect(replayed).toMatchObject({ ok: true });
    expect(replayed.ok && rowText(replayed.snapshot)).toBe(rowText(channelStore.load(channel.index)!));
  });

  it('finds a commitment of the peer’s that was buried before it was back', async () => {
    const { lossy, mesh, lost, peer, inWalletSat, backup } = await lose(name);
    await mesh.outcome(
      peer.node.dispatcher.inTurn((turn) =>
        turn.dispatch({ to: 'channel', channelIndex: channelsOf(peer)[0]!.index, event: { type: 'forceClose' } }),
      ),
    );
    await mesh.runFor(1_000);
    await mesh.mine(30);
    restore(lost, backup);
    await lossy.mineUntil('the node is back', () => lost.isUp && channelsOf(lost)[0]?.lifecycle === 'closing', 1);
    const channel = channelsOf(lost)[0]!;
    expect(channel.value.lifecycle).toEqual({ closing: 'ahead' });
    await lossy.mineUntil('all is resolved', () => channelsOf(lost).length === 0);
    expect(walletSat(lost)).toBe(inWalletSat + lossy.gainSat([channel], [toRemoteOf(channel), anchorOf(channel)]));
    expect(lossy.problems()).toEqual([]);
  });

  it('takes what its own commitment pays it, if it had closed the channel before', async () => {
    const { lossy, lost, inWalletSat, backup, inChannelSat } = await lose(name, async ({ mesh }, node) => {
      await mesh.outcome(
        node.node.dispatcher.inTurn((turn) =>
          turn.dispatch({ to: 'channel', channelIndex: channelsOf(node)[0]!.index, event: { type: 'forceClose' } }),
        ),
      );
      await mesh.runFor(1_000);
      await mesh.mine(1);
    });
    restore(lost, backup);
    await lossy.mineUntil('the node is back', () => lost.isUp && channelsOf(lost)[0]?.lifecycle === 'closing', 3);
    const channel = channelsOf(lost)[0]!;
    expect(channel.value.lifecycle).toEqual({ closing: 'local' });
    const commitment = lossy.spendOf(channel)!;
    const row = channel.data.outputs.find(({ kind }) => kind === 'to_local')!;
    expect(row.amountSat).toBe(name === 'bob' ? inChannelSat : inChannelSat - COMMITMENT_COST_SAT);
    await lossy.mineUntil('all is resolved', () => channelsOf(lost).length === 0);
    const ownScript = commitment.outs[row.outpoint!.outputIndex]!.script;
    expect(walletSat(lost)).toBe(inWalletSat + lossy.gainSat([channel], [ownScript, anchorOf(channel)]));
  });
});

describe('a restore', () => {
  it('comes to the same end wherever the process ends and begins again', async () => {
    for (const boundary of [1, 2, 3, 5, 8, 20, 60, 115]) {
      const { lossy, mesh, lost, peer, inWalletSat, backup } = await lose('bob');
      restore(lost, backup);
      lost.crashAfter(boundary);
      await mesh.runFor(5_000);
      lost.spare();
      lost.start();
      await mesh.until(`the peer closes (${boundary})`, () => statesOf(peer)[0] === 'failed');
      const channel = channelsOf(lost)[0]!;
      await lossy.mineUntil('the commitment is in a block', () => lossy.spendOf(channel) !== undefined);
      await lossy.mineUntil('to_remote is taken', () => walletSat(lost) > inWalletSat + 100_000n, 20);
      expect(lossy.problems(), `boundary ${boundary}`).toEqual([]);
    }
  });

  it('changes nothing where the node knows the channel', async () => {
    const lossy = await LossyMesh.create('known', ['alice', 'bob']);
    const [alice, bob] = [lossy.named('alice'), lossy.named('bob')];
    await lossy.openAndPay(alice, bob);
    const height = alice.node.height;
    const length = alice.node.channelStore.journalHead(0)?.length;
    await lossy.mesh.outcome(alice.stop());
    restore(alice, alice.backup ?? '');
    await lossy.mesh.until('the channel is usable again', () => alice.isUp && channelsOf(alice)[0]?.isUsable === true);
    expect(alice.node.height).toBe(height);
    expect(alice.node.channels.nextIndex).toBe(1);
    expect(alice.node.channelStore.journalHead(0)!.length).toBeGreaterThanOrEqual(length!);
    await lossy.pay(alice, bob, 1_000_000n);
    expect(lossy.problems()).toEqual([]);
  });

  it('leaves all indexes behind that may have been used: later channels have other keys', async () => {
    const { lossy, mesh, lost, peer, backup } = await lose('alice');
    restore(lost, backup);
    await mesh.until('the peer closes', () => statesOf(peer)[0] === 'failed');
    await lossy.mineUntil('all is resolved', () => channelsOf(lost).length === 0 && channelsOf(peer).length === 0);
    await mesh.runFor(60_000);
    await lossy.openAndPay(lost, peer);
    const channel = channelsOf(lost)[0]!;
    expect(channel.index).toBeGreaterThan(100_000);
    expect(channel.isUsable).toBe(true);
  });

  it('works on a node that has begun anew already: it goes back in the chain', async () => {
    const { lossy, mesh, lost, peer, inWalletSat, backup } = await lose('bob');
    lost.start();
    await mesh.everybodySees();
    await mesh.mine(1);
    expect(walletSat(lost)).toBe(0n);
    expect(lost.node.wallet.tipHeight()).toBe(mesh.chain.height);
    const { address } = lost.node.wallet.newAddress();
    // To a node that knows nothing of the channel, its peer has closed it.
    await mesh.until('the peer closes', () => statesOf(peer)[0] === 'failed');
    lost.crash();
    restore(lost, backup);
    await mesh.until(
      'it went through the chain',
      () => lost.isUp && channelsOf(lost).length === 1 && lost.node.height === mesh.chain.height,
    );
    expect(walletSat(lost)).toBe(inWalletSat);
    expect(lost.node.wallet.newAddress().address).not.toBe(address);
    await lossy.mineUntil('all is resolved', () => channelsOf(lost).length === 0);
    const [ended] = lost.node.channelStore.indexes('ended');
    expect(lost.node.channelStore.load(ended ?? -1)?.value.lifecycle).toBe('closed');
    expect(walletSat(lost)).toBeGreaterThan(inWalletSat + 300_000n);
    expect(lossy.problems()).toEqual([]);
  });

  it('brings back channels with all peers, of either role', async () => {
    const lossy = await LossyMesh.create('three', ['alice', 'bob', 'carol']);
    const { mesh } = lossy;
    const [alice, bob, carol] = ['alice', 'bob', 'carol'].map((name) => lossy.named(name)) as [
      MeshNode,
      MeshNode,
      MeshNode,
    ];
    await lossy.openAndPay(alice, bob);
    await lossy.openAndPay(bob, carol);
    const inWalletSat = walletSat(bob);
    const backup = bob.backup ?? '';
    bob.crash();
    bob.loseData();
    restore(bob, backup);
    await mesh.until('both peers close', () => [alice, carol].every((node) => statesOf(node)[0] === 'failed'));
    const both = channelsOf(bob);
    expect(both.map(({ data }) => data.isOpener)).toEqual([false, true]);
    await lossy.mineUntil('all is resolved', () => channelsOf(bob).length === 0);
    for (const channel of both) expect(lossy.gainSat([channel], [toRemoteOf(channel)])).toBeGreaterThan(300_000n);
    expect(walletSat(bob)).toBe(
      inWalletSat +
        lossy.gainSat(
          both,
          both.flatMap((channel) => [toRemoteOf(channel), anchorOf(channel)]),
        ),
    );
  });

  it('goes on through a reorg that takes the peer’s commitment out', async () => {
    const { lossy, mesh, lost, peer, inWalletSat, backup } = await lose('bob');
    restore(lost, backup);
    await mesh.until('the peer closes', () => statesOf(peer)[0] === 'failed');
    const channel = channelsOf(lost)[0]!;
    await lossy.mineUntil('the commitment is in a block', () => lossy.spendOf(channel) !== undefined);
    await lossy.mineUntil('some blocks pass', () => walletSat(lost) > inWalletSat + 100_000n, 20);
    await mesh.outcome(mesh.reorg(5));
    expect(lossy.spendOf(channel)).toBeUndefined();
    await lossy.mineUntil('all is resolved', () => channelsOf(lost).length === 0);
    expect(walletSat(lost)).toBe(inWalletSat + lossy.gainSat([channel], [toRemoteOf(channel), anchorOf(channel)]));
  });

  it('is refused, before anything has changed, for a backup that is damaged or of another seed', async () => {
    for (const [changed, why] of [
      [(text: string) => text.replace(/.{5}\n$/, 'AAAA=\n'), 'damaged'],
      [(_text: string, peer: MeshNode) => peer.backup ?? '', "of this node's seed"],
    ] as const) {
      const { lossy, lost, peer, backup } = await lose('bob');
      lost.recovery = { backup: changed(backup, peer) };
      expect(await refusalOf(lossy, lost)).toContain(why);
      expect(lost.database.all('SELECT * FROM channels')).toEqual([]);
      expect(lost.database.all('SELECT * FROM chain_tip')).toEqual([]);
    }
  });
});

describe('the backup in the data folder', () => {
  it('is written when a channel is added, confirmed and over, and for no payment', async () => {
    const lossy = await LossyMesh.create('writes', ['alice', 'bob']);
    const { mesh } = lossy;
    const [alice, bob] = [lossy.named('alice'), lossy.named('bob')];
    const seen: string[] = [];
    const numbers: number[] = [];
    alice.node.options.events.subscribe((event) => {
      if (event.type === 'backup') numbers.push(event.numChannels);
      if (event.type === 'backup') seen.push(alice.backup ?? '');
    });
    await lossy.openAndPay(alice, bob);
    const atOpening = seen.length;
    // Added, and confirmed; more only if the peer was found at another address meanwhile.
    expect(numbers.slice(0, 2)).toEqual([1, 1]);
    for (let i = 0; i < 5; i++) await lossy.pay(alice, bob, 1_000_000n);
    await mesh.mine(3);
    expect(seen).toHaveLength(atOpening);
    await mesh.outcome(mesh.close(alice, 0));
    await lossy.mineUntil('it is over', () => channelsOf(alice).length === 0);
    expect(numbers.at(-1)).toBe(0);
    expect(alice.node.backups.verify(alice.backup ?? '').content.channels).toEqual([]);
  });

  it('is on disk before the funding transaction is out', async () => {
    const lossy = await LossyMesh.create('before', ['alice', 'bob']);
    const { mesh } = lossy;
    const [alice, bob] = [lossy.named('alice'), lossy.named('bob')];
    const channelsWhen: { alice: number; bob: number }[] = [];
    const count = (node: MeshNode): number => node.node.backups.verify(node.backup ?? '').content.channels.length;
    const add = alice.broadcasts.add.bind(alice.broadcasts);
    alice.broadcasts.add = (txid) => {
      channelsWhen.push({ alice: count(alice), bob: count(bob) });
      return add(txid);
    };
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
    await mesh.runFor(1_000);
    expect(channelsWhen[0]).toEqual({ alice: 1, bob: 1 });
  });

  it('keeps a node from starting that has lost the channels in it, and is not overwritten', async () => {
    const { lossy, lost, backup } = await lose('bob');
    lost.backup = backup;
    expect(await refusalOf(lossy, lost)).toContain('has channels that are missing in the database');
    expect(lost.backup).toBe(backup);
  });

  it('tells what it would restore, here and on an empty node', async () => {
    const { lossy, lost, peer, backup } = await lose('bob');
    const own = peer.node.backups.verify(peer.node.backups.current().text);
    expect(own.plan).toMatchObject({ restored: [], refused: [{ channelIndex: 0, isOpener: true }] });
    lost.start();
    await lossy.mesh.runFor(1_000);
    const { plan } = lost.node.backups.verify(backup);
    expect(plan).toMatchObject({ restored: [{ channelIndex: 0, isOpener: false }], refused: [] });
    expect(() => lost.node.backups.verify(peer.backup ?? '')).toThrow(
      expect.objectContaining({ code: 'backup_of_another_seed' } satisfies Partial<BackupError>),
    );
    expect(channelsOf(lost)).toEqual([]);
  });
});
