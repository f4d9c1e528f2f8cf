/** A channel that a fault has frozen still enforces its last stored state on chain. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { journalFaults } from '../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, quiet, tell } from '../harness/endings/endings.ts';
import {
  countDiscards,
  frozenAlarms,
  heldForward,
  htlcSpender,
  inject,
  throwsAt,
  type Fault,
} from '../harness/endings/faults.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { alarms, restart } from '../harness/losses/attacks.ts';
import { mineAbove, mineOnly, mineUntil, statuses } from '../harness/mesh/adversity.ts';

const estimate = { type: 'feeEstimate', feeratePerKw: 300 } as const;
const minting: Fault = ({ name, channel }) =>
  name === 'feeEstimate' || name === 'connected' ? { data: { toLocalMsat: channel.data.toLocalMsat + 1n } } : undefined;

/** Freezes the node's channel with the peer. The fault strikes again when the peer connects after a restart. */
async function freeze(mesh: Mesh, node: MeshNode, peer: MeshNode, fault: Fault, restarts = false): Promise<void> {
  inject(node, peer, fault);
  await expect(tell(mesh, node, peer, estimate)).rejects.toThrow(/is frozen/);
  await quiet(mesh);
  if (restarts) await restart(mesh, node);
  expect(frozenAlarms(node)).toEqual([expect.stringMatching(/still claims its HTLCs on chain/)]);
}

describe.each<[string, Fault, boolean]>([
  ['whose machine threw', throwsAt('feeEstimate', 'connected'), false],
  ['that broke an invariant, before and after a restart,', minting, true],
])('a channel %s', (_how, fault, restarts) => {
  it('claims an HTLC whose preimage it learns later, before the expiry', async () => {
    const { mesh, payer, forwarder, holder, hash, upstreamExpiry } = await heldForward();
    await freeze(mesh, forwarder, payer, fault, restarts);
    const discards = countDiscards(forwarder);
    payer.crash();
    await holder.answer(mesh, hash);
    await mineUntil(mesh, 'the HTLC is spent', () => htlcSpender(forwarder, payer) !== undefined);
    expect([htlcSpender(forwarder, payer), discards()]).toEqual(['us', 0]);
    expect(mesh.chain.height).toBeLessThan(upstreamExpiry);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(forwarder, payer));
    expect([frozenAlarms(forwarder), forwarder.node.payments.liveActors.circuits]).toEqual([[], 0]);
  });

  it('passes upstream the preimage that the peer shows on chain', async () => {
    const { mesh, payer, forwarder, payee, holder, hash } = await heldForward();
    await freeze(mesh, forwarder, payee, fault, restarts);
    await holder.answer(mesh, hash);
    await mineUntil(mesh, 'the payment succeeds', () => statuses(payer)[0] === '100000000 succeeded');
    await quiet(mesh);
    expect(channelOf(forwarder, payer).lifecycle).toBe('normal');
    expect(channelOf(forwarder, payer).data.toLocalMsat).toBeGreaterThan(100_000_000n);
    expect(journalFaults(mesh)).toEqual([]);
  });

  it('times out an HTLC that it offered, and saves the channel upstream', async () => {
    const { mesh, payer, forwarder, payee } = await heldForward();
    await freeze(mesh, forwarder, payee, fault, restarts);
    payee.crash();
    await mineUntil(mesh, 'the HTLC upstream is failed', () => channelOf(forwarder, payer).htlcs.size === 0);
    expect([htlcSpender(forwarder, payee), channelOf(forwarder, payer).lifecycle]).toEqual(['us', 'normal']);
  });

  it('punishes a breach', async () => {
    const { mesh, forwarder, payee, holder, hash } = await heldForward();
    const { commitment } = copyCommitment(channelOf(payee, forwarder), payee.node.options.signer, (each) =>
      holder.preimage(each),
    );
    await holder.answer(mesh, hash);
    await freeze(mesh, forwarder, payee, fault, restarts);
    payee.crash();
    const beforeSat = walletSat(forwarder);
    await mineOnly(mesh, [commitment]);
    expect(alarms(forwarder)).toEqual(expect.arrayContaining(['peer_cheated', 'channel_frozen']));
    await mineUntil(mesh, 'the channel is closed', () => isClosed(forwarder, payee));
    expect(walletSat(forwarder) - beforeSat).toBeGreaterThan(990_000n);
  });
});

describe('a frozen channel', () => {
  it('drops only the blocks that its fault strikes, and discards no further turn', async () => {
    const { mesh, payer, forwarder, payee } = await heldForward();
    const lastBadHeight = mesh.chain.height + 15;
    inject(forwarder, payee, (step) =>
      mesh.chain.height <= lastBadHeight ? throwsAt('blockConnected')(step) : undefined,
    );
    const discards = countDiscards(forwarder);
    payee.crash();
    await mineUntil(mesh, 'the HTLC upstream is failed', () => channelOf(forwarder, payer).htlcs.size === 0);
    expect([htlcSpender(forwarder, payee), discards(), frozenAlarms(forwarder).length]).toEqual(['us', 1, 1]);
  });

  it('punishes after a restart a breach that its fault made it drop', async () => {
    const { mesh, forwarder, payee, holder, hash } = await heldForward();
    const { commitment } = copyCommitment(channelOf(payee, forwarder), payee.node.options.signer, (each) =>
      holder.preimage(each),
    );
    await holder.answer(mesh, hash);
    payee.crash();
    let isFixed = false;
    inject(forwarder, payee, (step) => (isFixed ? undefined : throwsAt('fundingSpent')(step)));
    const beforeSat = walletSat(forwarder);
    await mineOnly(mesh, [commitment]);
    await mineAbove(mesh);
    expect(channelOf(forwarder, payee).lifecycle).toBe('normal');
    isFixed = true;
    await restart(mesh, forwarder);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(forwarder, payee));
    expect(walletSat(forwarder) - beforeSat).toBeGreaterThan(990_000n);
  });

  it('that cannot be stored either takes no event at all, says so, and lets the node go on', async () => {
    const { mesh, forwarder, payee, other } = await heldForward();
    const { channelStore } = forwarder.node;
    const { index } = channelOf(forwarder, payee);
    const append = channelStore.append.bind(channelStore);
    channelStore.append = (channelIndex, entries) => {
      if (channelIndex === index) throw new Error('a row that does not fit');
      append(channelIndex, entries);
    };
    const discards = countDiscards(forwarder);
    await expect(tell(mesh, forwarder, payee, { type: 'forceClose' })).rejects.toThrow(/is frozen/);
    await mineAbove(mesh);
    await mesh.outcome(mesh.pay(forwarder, other, 5_000_000n));
    await quiet(mesh);
    expect([discards(), statuses(forwarder)]).toEqual([2, ['5000000 succeeded']]);
    expect(frozenAlarms(forwarder)).toEqual([expect.stringMatching(/cannot be stored: it ignores blocks/)]);
  });

  it('can be force closed by its owner, but not closed cooperatively', async () => {
    const { mesh, forwarder, other } = await heldForward();
    await freeze(mesh, forwarder, other, throwsAt('feeEstimate'));
    const close = (force: boolean) => mesh.outcome(apiOfNode(forwarder.node).close({ channel: other.nodeId, force }));
    await expect(close(false)).rejects.toMatchObject({ code: 'channel_frozen' });
    await close(true);
    await mineUntil(mesh, 'a commitment confirms', () => channelOf(forwarder, other).data.ending !== undefined);
    expect(channelOf(forwarder, other).data.ending?.owner).toBe('local');
  });

  it('broadcasts no commitment once its peer has proven data loss', async () => {
    const { mesh, forwarder, payee, holder, hash } = await heldForward();
    const old = forwarder.copyDatabase();
    await holder.answer(mesh, hash);
    await mesh.outcome(forwarder.stop());
    forwarder.database = old;
    inject(forwarder, payee, throwsAt('connected'));
    forwarder.start();
    await mesh.runFor(120_000);
    expect([frozenAlarms(forwarder).length, channelOf(forwarder, payee).lifecycle]).toEqual([1, 'fallenBehind']);
  });
});
