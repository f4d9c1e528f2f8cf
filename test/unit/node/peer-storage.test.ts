// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RETURN_MS } from '../../../machines/backup/peer-storage.machine.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { renderPeerBackups } from '../../../src/cli/render/backup.ts';
import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { PeerBackupStore } from '../../../src/lightning/backup/peer-backup-store.ts';
import { anchorOf, channelsOf, LossyMesh, statesOf, toRemoteOf, walletSat } from '../../harness/backup/lossy-mesh.ts';
import { BLOCKS, StreamPair } from '../../harness/streams/stream-pair.ts';

const SENT_MS = RETURN_MS + 5_000;

const shown = ({ node }: MeshNode) => nodeApi(node).peerbackups({});
const blobAt = (holder: MeshNode, owner: MeshNode) => holder.node.peerStorage.held.get(owner.nodeId);

/** Alice has opened a channel to Bob, and Carol one to Alice. */
async function setUp() {
  const lossy = await LossyMesh.create('peer storage', ['alice', 'bob', 'carol']);
  const [alice, bob, carol] = [lossy.named('alice'), lossy.named('bob'), lossy.named('carol')];
  await lossy.openAndPay(alice, bob);
  await lossy.mesh.runFor(SENT_MS);
  const oldBlob = blobAt(bob, alice)!;
  await lossy.openAndPay(carol, alice);
  await lossy.mesh.runFor(SENT_MS);
  return { lossy, mesh: lossy.mesh, alice, bob, carol, oldBlob };
}

function startFromSeed(node: MeshNode): void {
  node.crash();
  node.loseData();
  node.recovery = { seed: 'restored' };
  node.start();
}

describe('a node with its seed alone', () => {
  it('gets the money of all channels back from the copy of one peer', async () => {
    const { lossy, mesh, alice, bob, carol } = await setUp();
    expect(await shown(alice)).toMatchObject({
      copies: [bob, carol].map(({ nodeId }) => ({ nodeId, state: 'current', numChannels: 2 })),
      numHeld: 2,
    });
    const inWalletSat = walletSat(alice);
    carol.loses = (type) => type === 'peer_storage_retrieval';
    startFromSeed(alice);
    await mesh.until('both peers close', () => [bob, carol].every((peer) => statesOf(peer)[0] === 'failed'));
    const channels = channelsOf(alice);
    expect(renderPeerBackups(await shown(alice))).toMatch(/2 lost channels at .*\nThe restore is done/);
    await lossy.mineUntil('all is resolved', () => channelsOf(alice).length === 0);
    const gainSat = lossy.gainSat(channels, [...channels.map(toRemoteOf), ...channels.map(anchorOf)]);
    expect(gainSat).toBeGreaterThan(995_000n);
    expect(walletSat(alice)).toBe(inWalletSat + gainSat);
    expect([lossy.problems(), journalFaults(mesh)]).toEqual([[], []]);
  });

  it('neither replaces a copy nor has a channel closed while no copy comes', async () => {
    const { mesh, alice, bob, carol } = await setUp();
    const blob = blobAt(bob, alice)!;
    for (const peer of [bob, carol]) peer.loses = (type) => type === 'peer_storage_retrieval';
    startFromSeed(alice);
    await mesh.runFor(40_000);
    expect(alice.node.peers.isUp(bob.nodeId)).toBe(true);
    expect([blobAt(bob, alice), statesOf(bob), statesOf(carol)]).toEqual([blob, ['normal'], ['normal']]);
    expect(renderPeerBackups(await shown(alice))).toContain('`runnel connect`');
    // The copy follows channel_reestablish by half a minute, and the process ends as soon as it has seen it.
    bob.loses = () => false;
    bob.node.peers.send(alice.nodeId, [encodeMessage({ type: 'peer_storage_retrieval', blob })]);
    await mesh.until('alice has the copy', () => alice.node.peerStorage.restorer.progress().length > 0);
    expect(channelsOf(alice)).toEqual([]);
    alice.crash();
    bob.loses = (type) => type === 'peer_storage_retrieval';
    alice.start();
    await mesh.until('both peers close', () => [bob, carol].every((peer) => statesOf(peer)[0] === 'failed'));
    expect(statesOf(alice)).toEqual(['fallenBehind', 'fallenBehind']);
  });

  it('ends the closed channels of an old copy at once, beside a new channel that stays', async () => {
    const { lossy, mesh, alice, bob, carol, oldBlob } = await setUp();
    for (const { index } of channelsOf(alice)) await mesh.outcome(mesh.close(alice, index));
    await lossy.mineUntil('all is closed', () => [alice, bob, carol].every((node) => channelsOf(node).length === 0));
    for (const peer of [bob, carol]) peer.loses = (type) => type === 'peer_storage_retrieval';
    startFromSeed(alice);
    await mesh.runFor(5_000);
    await lossy.openAndPay(alice, carol);
    const inWalletSat = walletSat(alice);
    bob.loses = () => false;
    bob.node.peerStorage.held.get = () => oldBlob;
    for (let round = 0; round < 2; round++) {
      await mesh.outcome(alice.node.peers.disconnect(bob.nodeId, 'once more'));
      await mesh.runFor(1_000);
      await mesh.outcome(mesh.connect(alice, bob));
      await mesh.runFor(SENT_MS);
      expect([statesOf(alice), alice.node.channels.known().length]).toEqual([['normal'], 2]);
    }
    expect(mesh.story().match(/peer returned a backup/g)).toHaveLength(1);
    await lossy.pay(alice, carol, 1_000n);
    expect([walletSat(alice), mesh.problems, journalFaults(mesh)]).toEqual([inWalletSat, [], []]);
  });

  it('finds its stream channels too', async () => {
    const pair = await StreamPair.create('peer storage');
    const { mesh, payer, payee } = pair;
    await mesh.outcome(mesh.openChannel(payer, payee, 100_000n));
    await mesh.settle();
    const purse = await pair.fund();
    await mesh.mine(5);
    await mesh.runFor(SENT_MS);
    startFromSeed(payer);
    await mesh.runFor(SENT_MS);
    expect(await pair.shown(payer, purse)).toMatchObject({ state: 'open' });
    await mesh.mine(BLOCKS);
    await mesh.runFor(1_000);
    await mesh.mine(4);
    expect(await pair.shown(payer, purse)).toMatchObject({ state: 'refunded' });
  });
});

describe('a node that has lost nothing', () => {
  it('makes no copies again for a channel that a peer has opened and no block has funded', async () => {
    const { mesh, alice, bob } = await setUp();
    const compared = vi.spyOn(PeerBackupStore.prototype, 'digestAt');
    onTestFinished(() => compared.mockRestore());
    await mesh.outcome(mesh.openChannel(bob, alice, 100_000n));
    await mesh.runFor(SENT_MS);
    expect(statesOf(alice)).toContain('confirming');
    // Only Bob, whose money is in the channel, has something new to store.
    expect(new Set(compared.mock.calls.flat())).toEqual(new Set([alice.nodeId]));
  });

  it('replaces an old copy, garbage and the blob of another node, and leaves a current copy alone', async () => {
    const { mesh, alice, bob, carol, oldBlob } = await setUp();
    const { nextIndex } = alice.node.channels;
    const reconnect = async (): Promise<void> => {
      await mesh.outcome(alice.node.peers.disconnect(bob.nodeId, 'once more'));
      await mesh.runFor(60_000);
    };
    for (const blob of [oldBlob, Uint8Array.of(1, 2, 3), blobAt(alice, carol)!]) {
      bob.node.peerStorage.held.put(alice.nodeId, blob);
      await reconnect();
      expect(blobAt(bob, alice)).not.toEqual(blob);
    }
    const current = blobAt(bob, alice);
    await reconnect();
    expect(blobAt(bob, alice)).toEqual(current);
    const { copies, restores } = await shown(alice);
    expect([copies[0], restores]).toMatchObject([{ state: 'current', returnedAt: expect.any(Number) }, []]);
    expect([statesOf(alice), alice.node.channels.nextIndex]).toEqual([['normal', 'normal'], nextIndex]);
    expect(mesh.problems).toEqual([]);
    const sent = mesh.story().match(/(?<=bob sends )(peer_storage_retrieval|channel_reestablish)/g);
    expect(sent?.slice(-2)).toEqual(['peer_storage_retrieval', 'channel_reestablish']);
  });
});
