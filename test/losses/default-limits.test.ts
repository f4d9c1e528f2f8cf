/** The figures of losses.md for dust and for a node that is offline, at the default settings. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { defaultPolicy } from '../../machines/channel/policy.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, settled } from '../harness/endings/endings.ts';
import { copyOf } from '../harness/endings/zero-fee.ts';
import { meshOf } from '../harness/losses/attacks.ts';
import { mineOnly, mineUntil } from '../harness/mesh/adversity.ts';
import { pays } from '../harness/opening/trio.ts';

describe('with the default settings', () => {
  it('a peer gets the preimages for at most 50,000 sat of dust before it force closes', async () => {
    const policyOf = (name: string) => (name === 'peer' ? { maxDustHtlcExposureMsat: 10n ** 12n } : {});
    const mesh = await meshOf('dust', ['peer', 'node'], { policyOf });
    const [peer, node] = [mesh.named('peer'), mesh.named('node')];
    await openBetween(mesh, peer, node, 1_000_000n, 0n);
    const hashes = await mesh.outcome(
      Promise.all(Array.from({ length: 150 }, () => mesh.pay(peer, node, 350_000n, {}))),
    );
    await mesh.runFor(130_000);
    const accepted = hashes.filter((hash) => node.node.payments.getInvoice(hash).status === 'accepted');
    expect([BigInt(accepted.length) * 350n, node.node.risk.report().partsSat.dust]).toEqual([49_700n, 49_700n]);
  });

  it('a node that is back 142 blocks after a revoked commitment still takes the whole channel', async () => {
    const mesh = await meshOf('offline', ['peer', 'node'], {
      policyOf: () => ({ toSelfDelay: defaultPolicy.toSelfDelay }),
    });
    const [peer, node] = [mesh.named('peer'), mesh.named('node')];
    await openBetween(mesh, peer, node, 1_000_000n, 0n);
    const { commitment } = copyOf(peer, node);
    expect(await pays(mesh, peer, node, 900_000_000n)).toBe('succeeded');
    await settled(mesh, peer, node);
    const beforeSat = walletSat(node);
    peer.crash();
    await mesh.outcome(node.stop());
    await mineOnly(mesh, [commitment]);
    // The peer's delayed output can be spent in the 144th block after its commitment.
    const lastHeight = mesh.chain.height + 143;
    await mesh.mine(142);
    node.start();
    await mesh.until('it is up', () => node.isReady);
    await mesh.runFor(40_000);
    await mesh.mine(1);
    const penalty = channelOf(node, peer).data.outputs.find(({ kind }) => kind === 'revoked_to_local')?.spend;
    expect(penalty).toMatchObject({ by: 'us', blockHeight: lastHeight });
    await mineUntil(mesh, 'it is closed', () => isClosed(node, peer));
    expect(walletSat(node) - beforeSat).toBeGreaterThan(990_000n);
  });
});
