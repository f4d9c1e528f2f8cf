/** A node starts from an earlier copy of its database, whose commitments are revoked. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { hold } from '../harness/crashes/flows.ts';
import { rewrite } from '../harness/dishonest/splicing.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, usable } from '../harness/endings/endings.ts';
import { copyOf, lifecycleOf } from '../harness/endings/zero-fee.ts';
import { alarms, meshOf, pairOf, restart } from '../harness/losses/attacks.ts';
import { mineAbove, mineUntil } from '../harness/mesh/adversity.ts';
import { pays } from '../harness/opening/trio.ts';

describe('a shop that starts from a snapshot', () => {
  /** The shop is copied while its first sale is being settled. It then earns 900,000 sat, and crashes. */
  async function fromCopy(zeroFee: boolean, firstMsat: bigint | undefined) {
    const pair = await pairOf('copy', zeroFee, 0n, { policyOf: () => ({ toSelfDelay: 20 }) });
    const { mesh, opener, accepter, accepterHolds } = pair;
    const before = walletSat(accepter);
    if (firstMsat !== undefined) {
      const hash = await hold(pair, opener, accepterHolds, firstMsat);
      mesh.cut(opener, accepter);
      await accepterHolds.answer(mesh, hash);
    }
    const copy = accepter.copyDatabase();
    mesh.heal(opener, accepter);
    await restart(mesh, accepter, true);
    await usable(mesh);
    expect(await pays(mesh, opener, accepter, 900_000_000n)).toBe('succeeded');
    await mesh.mine(60);
    accepter.crash();
    accepter.database = copy;
    return { ...pair, gainSat: () => walletSat(accepter) - before };
  }

  it.each([
    [false, 1_000_000n],
    [true, 1_000_000n],
    [true, 80_000_000n],
  ])('keeps 900,000 sat while its honest peer is offline (zero-fee: %s, HTLC: %d msat)', async (zeroFee, firstMsat) => {
    const { mesh, opener, accepter, gainSat } = await fromCopy(zeroFee, firstMsat);
    mesh.cut(opener, accepter);
    accepter.start();
    await mesh.runFor(60_000);
    for (let blocks = 0; blocks < 4; blocks++) await mineAbove(mesh);
    mesh.heal(opener, accepter);
    await mesh.runFor(120_000);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    expect(gainSat()).toBeGreaterThan(890_000n);
  });

  it('gets its balance if the honest peer is online', async () => {
    const { mesh, opener, accepter, gainSat } = await fromCopy(true, 1_000_000n);
    accepter.start();
    await mesh.runFor(120_000);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    expect(gainSat()).toBeGreaterThan(890_000n);
  });

  it('loses no more than its balance and 2,500 sat to a peer that answers the old state with an error', async () => {
    const { mesh, opener, accepter, gainSat } = await fromCopy(true, undefined);
    rewrite(opener, (message) =>
      message.type === 'channel_reestablish'
        ? { type: 'error', channelId: message.channelId, data: new Uint8Array() }
        : undefined,
    );
    opener.node.sweeper.update = async () => {};
    accepter.start();
    await mesh.runFor(60_000);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    expect(gainSat()).toBeGreaterThanOrEqual(-2_500n);
  });

  it("does not broadcast its old commitment after a reorg has removed the peer's later one", async () => {
    const { mesh, opener, accepter } = await fromCopy(true, undefined);
    const { commitment } = copyOf(opener, accepter);
    opener.crash();
    mesh.chain.mineOnly([commitment]);
    accepter.start();
    await mesh.runFor(60_000);
    await mesh.reorg(1);
    await mesh.chain.setFees({ mempoolMinimum: 2_000, estimate: 2_500 });
    for (let blocks = 0; blocks < 6; blocks++) await mineAbove(mesh);
    expect(lifecycleOf(accepter, opener)).toEqual({ closing: 'ahead' });
  });
});

describe('the channel with a peer that is offline', () => {
  async function withWitness() {
    const mesh = await meshOf('witness', ['node', 'offline', 'witness', 'idle']);
    const [node, offline, witness] = [mesh.named('node'), mesh.named('offline'), mesh.named('witness')];
    const idle = mesh.named('idle');
    for (const peer of [offline, witness, idle]) await openBetween(mesh, peer, node, 1_000_000n, 0n);
    await mesh.runFor(60_000);
    const stateWith = (peer: MeshNode) => node.node.unverifiedChannels.stateOf(channelOf(node, peer));
    /** Copies the stopped node, which gives no sign of being a copy. Returns a function that starts the copy. */
    const copyStopped = async (): Promise<() => Promise<void>> => {
      await mesh.outcome(node.stop());
      const [copy, backup] = [node.copyDatabase(), node.backup];
      node.start();
      await mesh.until('it is up', () => node.isReady);
      await usable(mesh);
      return async () => {
        await mesh.outcome(node.stop());
        offline.crash();
        node.database = copy;
        node.backup = backup;
        node.start();
        await mesh.runFor(60_000);
      };
    };
    return { mesh, node, offline, witness, idle, stateWith, copyStopped };
  }

  it('becomes suspect when another peer proves data loss by channel_reestablish', async () => {
    const { mesh, node, offline, witness, idle, stateWith, copyStopped } = await withWitness();
    const startCopy = await copyStopped();
    expect(await pays(mesh, witness, node)).toBe('succeeded');
    await startCopy();
    expect([stateWith(offline), stateWith(idle)]).toEqual(['suspect', 'trusted']);
    expect(alarms(node)).toContain('state_unconfirmed');
    await restart(mesh, node, true);
    expect([stateWith(offline), stateWith(idle)]).toEqual(['suspect', 'trusted']);
    offline.start();
    await mesh.runFor(120_000);
    expect(stateWith(offline)).toBe('trusted');
  });

  it("becomes suspect when a block has another peer's later commitment", async () => {
    const { mesh, node, offline, witness, stateWith, copyStopped } = await withWitness();
    const startCopy = await copyStopped();
    expect(await pays(mesh, witness, node)).toBe('succeeded');
    await mesh.runFor(1_000);
    const { commitment } = copyOf(witness, node);
    witness.crash();
    await startCopy();
    expect(stateWith(offline)).toBe('trusted');
    mesh.chain.mineOnly([commitment]);
    await mesh.runFor(60_000);
    expect(stateWith(offline)).toBe('suspect');
  });

  it('becomes suspect when another peer returns a later peer storage backup', async () => {
    const { mesh, node, offline, stateWith, copyStopped } = await withWitness();
    const startCopy = await copyStopped();
    await openBetween(mesh, offline, node, 500_000n, 0n);
    await mesh.runFor(60_000);
    await startCopy();
    expect(stateWith(offline)).toBe('suspect');
  });

  it('stays as it is after a crash, whichever of its backups another peer returns', async () => {
    const { mesh, node, offline, witness, stateWith } = await withWitness();
    const { held } = witness.node.peerStorage;
    const earlier = held.get(node.nodeId)!;
    await openBetween(mesh, offline, node, 500_000n, 0n);
    await mesh.runFor(60_000);
    const later = held.get(node.nodeId)!;
    expect(later).not.toEqual(earlier);
    offline.crash();
    for (const blob of [earlier, later]) {
      held.get = () => blob;
      node.crash();
      node.start();
      await mesh.until('the witness has agreed', () => node.isReady && stateWith(witness) === 'trusted');
      expect(stateWith(offline)).toBe('unconfirmed');
    }
  });
});
