/** A forwarder on real files crashes, and its next hop stays offline with the preimage. */
// @module-tag long
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { commitPathOf } from '../../src/adapters/sqlite/commit-file.ts';
import { identityOf, MAX_WRITE_DELAY_MS, stampOf } from '../../src/adapters/sqlite/file-stamp.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { expiryOf, Holder } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, settled } from '../harness/endings/endings.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { alarms, meshOf } from '../harness/losses/attacks.ts';
import { mineAbove, mineOnly, mineUntil } from '../harness/mesh/adversity.ts';
import { NodeOnFiles } from '../harness/storage/node-on-files.ts';

/** The node forwards 1,590,000 sat into a channel of 16,000,000 sat, which is just below a tenth. */
async function forwarding() {
  const mesh = await meshOf('crash', ['payer', 'payee'], { zeroFee: true });
  const [payer, payee, files] = [mesh.named('payer'), mesh.named('payee'), new NodeOnFiles(mesh, 'node')];
  onTestFinished(() => files.remove());
  const node = files.self;
  node.opensZeroFee = true;
  await files.start({});
  mesh.chain.fund(
    [17_000_000n, 500_000n].map((amountSat) => ({ script: node.node.wallet.newAddress().script, amountSat })),
  );
  await mesh.everybodySees();
  await openBetween(mesh, payer, node, 2_000_000n, 0n);
  await openBetween(mesh, node, payee, 16_000_000n, 0n);
  const beforeSat = walletSat(node) + 16_000_000n;
  const holder = new Holder(payee);
  const hash = await mesh.outcome(mesh.pay(payer, payee, 1_590_000_000n));
  await mesh.until('it stands', () => holder.holds(hash));
  await settled(mesh, node, payee);
  const [outgoing, incoming] = [expiryOf(node, payee), expiryOf(node, payer)];
  const theirs = copyCommitment(channelOf(payee, node), payee.node.options.signer, (each) => holder.preimage(each));

  /** Lets both HTLCs expire. The payee then takes its own, if it still can. Returns the node's loss. */
  const lossSat = async (): Promise<bigint> => {
    await mesh.mine(outgoing - mesh.chain.height);
    while (mesh.chain.height <= incoming) await mineAbove(mesh);
    if (node.node.channels.ofPeer(payee.nodeId).some(({ data }) => data.fundingSpend === undefined))
      await mineOnly(mesh, [theirs.commitment, ...theirs.htlcTransactions]);
    await mineUntil(mesh, 'it is closed', () => isClosed(node, payee));
    return beforeSat - walletSat(node) - (node.node.channels.ofPeer(payer.nodeId)[0]?.data.toLocalMsat ?? 0n) / 1_000n;
  };
  /** Gives `last-commit` the stamp that it would have if the present process had written it in this boot. */
  const stamp = (boot?: string): void => {
    const path = commitPathOf(files.path);
    writeFileSync(path, `${readFileSync(path, 'utf8').split('\n')[0]}\n${stampOf(identityOf(path, boot))}`);
  };
  const state = () => node.node.unverifiedChannels.stateOf(channelOf(node, payee));
  const mine = async (blocks: number): Promise<void> => {
    for (let each = 0; each < blocks; each++) await mineAbove(mesh);
  };
  return { mesh, files, node, payee, holder, hash, outgoing, lossSat, stamp, state, mine };
}

describe('a forwarder whose process is killed', () => {
  it('loses no HTLC, although its next hop stays offline', async () => {
    const { mesh, files, node, payee, lossSat, mine } = await forwarding();
    payee.crash();
    files.kill();
    await files.startAgain();
    await mesh.runFor(40_000);
    expect(alarms(node)).toEqual([]);
    await mine(2);
    expect(await lossSat()).toBeLessThan(5_000n);
  });

  it('trusts its state after two blocks, also if it is killed after each', async () => {
    const { files, payee, state, mine } = await forwarding();
    payee.crash();
    const states: string[] = [];
    for (let blocks = 0; blocks < 2; blocks++) {
      files.kill();
      await files.startAgain();
      await mine(1);
      states.push(state());
    }
    expect(states).toEqual(['unconfirmed', 'trusted']);
  });

  it('broadcasts nothing while the peer can still show that the filesystem was rolled back', async () => {
    const { mesh, files, node, payee, holder, hash, outgoing, stamp, mine } = await forwarding();
    const snapshot = files.copy();
    await holder.answer(mesh, hash);
    await mesh.mine(outgoing + 5 - mesh.chain.height);
    files.kill();
    files.overwrite(snapshot);
    stamp();
    mesh.cut(node, payee);
    await files.startAgain();
    await mesh.runFor(60_000);
    await mine(1);
    expect(channelOf(node, payee).lifecycle).toBe('failed');
    expect(channelOf(payee, node).lifecycle).toBe('normal');
    mesh.heal(node, payee);
    await mesh.runFor(120_000);
    expect(channelOf(node, payee).lifecycle).toBe('fallenBehind');
  });
});

describe('a forwarder that cannot tell its files from a snapshot', () => {
  type Scene = Awaited<ReturnType<typeof forwarding>>;
  const reboot = ({ files, stamp }: Scene): Promise<void> => {
    files.kill();
    stamp('an earlier boot');
    return files.startAgain();
  };

  it.each<[string, (scene: Scene) => Promise<void>]>([
    ['a reboot', reboot],
    ['a copy to another folder', ({ files }) => files.start(files.copy())],
    [
      'a copy that is written over the same files',
      async ({ files }) => {
        const copy = files.copy();
        files.kill();
        await sleep(MAX_WRITE_DELAY_MS + 100);
        files.overwrite(copy);
        await files.startAgain();
      },
    ],
  ])('does not trust its state after %s, nor after a further crash', async (_name, start) => {
    const scene = await forwarding();
    scene.payee.crash();
    await start(scene);
    scene.files.kill();
    await scene.files.startAgain();
    await scene.mine(3);
    expect(scene.state()).toBe('unconfirmed');
  });

  it('counts the HTLC against its limits, and loses at most a tenth of the capacity', async () => {
    const scene = await forwarding();
    scene.payee.crash();
    await reboot(scene);
    const { risk } = await scene.mesh.outcome(nodeApi(scene.node.node).balance({ risk: true }));
    expect(risk?.parts?.unverifiedSat).toBeGreaterThanOrEqual(1_590_000n);
    expect(risk?.countedSat).toBe(risk?.parts?.unverifiedSat);
    expect(await scene.lossSat()).toBeLessThan(1_600_000n);
  });

  it('raises the alarm within a minute, and loses nothing if its owner then confirms the state', async () => {
    const scene = await forwarding();
    const { mesh, node, payee, outgoing } = scene;
    payee.crash();
    await reboot(scene);
    await mesh.runFor(40_000);
    const message = expect.stringMatching(
      new RegExp(`HTLCs of 1\u202f590\u202f000 sat need a force close at block ${outgoing + 2}`),
    );
    expect(node.node.alarms.list()).toMatchObject([{ code: 'state_unconfirmed', message }]);
    await mesh.outcome(nodeApi(node.node).confirmstate({}));
    expect([alarms(node), node.node.risk.report().countedSat]).toEqual([[], 0n]);
    expect(await scene.lossSat()).toBeLessThan(5_000n);
  });
});
