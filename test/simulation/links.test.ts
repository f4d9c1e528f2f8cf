/** Tests whole nodes on virtual time over links that are slow, muted or cut. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { faultsOf, journalHashes } from '../../src/devnet/testing/simulated/invariants.ts';
import { paymentsOf } from '../../src/devnet/testing/simulated/invariants/payments.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';

const MINUTE_MS = 60_000;

/** Returns a mesh with a channel from each node to the next. */
async function line(seed: string, nodes: readonly string[]): Promise<Mesh> {
  const mesh = await Mesh.create({ seed, nodes });
  for (const [index, name] of nodes.slice(1).entries()) await open(mesh, nodes[index]!, name);
  await mesh.mine(6);
  await mesh.until('all know all channels', () =>
    mesh.nodes.every((node) => graphOf(node).length === nodes.length - 1),
  );
  await mesh.runFor(MINUTE_MS);
  return mesh;
}

const open = (mesh: Mesh, from: string, to: string): Promise<void> =>
  mesh.outcome(mesh.openChannel(mesh.named(from), mesh.named(to), 1_000_000n, { pushMsat: 500_000_000n }));

/** Returns a node's channels, each with the time of both its updates. Channels that lack one are left out. */
const graphOf = ({ node: { graph } }: MeshNode): string[] =>
  [...graph.shortChannelIds()]
    .filter((id) => graph.policy(id, 0) !== undefined && graph.policy(id, 1) !== undefined)
    .map((id) => `${id} ${graph.timestamp(id, 0)} ${graph.timestamp(id, 1)}`)
    .sort();

const isUp = (mesh: Mesh, name: string, peer: string): boolean =>
  mesh.named(name).node.peers.isUp(mesh.named(peer).nodeId);

const numPaid = (mesh: Mesh): number => paymentsOf(mesh).filter(({ payment }) => payment.status === 'succeeded').length;

/** Returns how long a payment takes until the payer has the preimage, and lets the mesh come to rest. */
async function timePayment(mesh: Mesh, payer: string, payee: string): Promise<number> {
  const [startMs, before] = [mesh.clock.now(), numPaid(mesh)];
  await mesh.outcome(mesh.pay(mesh.named(payer), mesh.named(payee), 1_000_000n));
  await mesh.until('the payment arrives', () => numPaid(mesh) > before);
  const tookMs = mesh.clock.now() - startMs;
  await mesh.until('the mesh is at rest', () => mesh.isAtRest);
  return tookMs;
}

describe('links of a simulated mesh', () => {
  it('make a payment take four latencies a hop', async () => {
    // The HTLC with its signature, the revocation with a signature, a revocation; and the preimage on the way back.
    const mesh = await line('latency', ['alice', 'bob', 'carol']);
    for (const latencyMs of [50, 400, 3_000]) {
      mesh.links.shapeAll({ latencyMs });
      for (const [hops, payee] of [[1, 'bob'] as const, [2, 'carol'] as const]) {
        const ratio = (await timePayment(mesh, 'alice', payee)) / (4 * hops * latencyMs);
        expect(Math.abs(ratio - 1), `${hops} hops of ${latencyMs} ms`).toBeLessThan(0.1);
      }
    }
  });

  it('close no channel at a latency of 9.9 s, though a node crashes under a payment', async () => {
    const mesh = await line('slow', ['alice', 'bob', 'carol']);
    mesh.links.shapeAll({ latencyMs: 9_900 });
    await mesh.outcome(mesh.pay(mesh.named('alice'), mesh.named('carol'), 1_000_000n));
    await mesh.runFor(35_000);
    mesh.named('bob').crash();
    mesh.named('bob').start();
    await mesh.until('the payment arrives', () => mesh.named('bob').isUp && numPaid(mesh) === 1);
    await mesh.runFor(10 * MINUTE_MS);
    await timePayment(mesh, 'carol', 'alice');
    // The new connections take longer than the 30 seconds after which bob warns of the waiting HTLC.
    expect(faultsOf(mesh)).toEqual([expect.stringContaining('state_unconfirmed')]);
    expect(mesh.named('bob').node.alarms.list()).toEqual([]);
  });

  it('keep gossip apart in a partition of ten minutes, and have one graph after it', async () => {
    const mesh = await line('partition', ['alice', 'bob', 'carol', 'dave']);
    mesh.links.shapeAll({ profile: 'tor' });
    mesh.links.partition([['alice', 'bob']]);
    await open(mesh, 'bob', 'alice');
    await open(mesh, 'dave', 'carol');
    await mesh.runFor(5_000);
    await mesh.mine(6);
    await mesh.runFor(10 * MINUTE_MS);
    expect(mesh.nodes.map((node) => graphOf(node).length)).toEqual([4, 4, 4, 4]);
    expect(graphOf(mesh.named('bob'))).not.toEqual(graphOf(mesh.named('carol')));
    mesh.links.heal();
    await mesh.runFor(3 * MINUTE_MS);
    expect(new Set(mesh.nodes.map((node) => graphOf(node).join())).size).toBe(1);
    expect(graphOf(mesh.named('alice'))).toHaveLength(5);
    await timePayment(mesh, 'dave', 'alice');
    expect(faultsOf(mesh)).toEqual([]);
  });

  it('hold back one direction, and deliver it when the cut is mended soon', async () => {
    const mesh = await line('muted', ['alice', 'bob']);
    mesh.links.cut('bob', 'alice', true);
    await mesh.outcome(mesh.pay(mesh.named('alice'), mesh.named('bob'), 1_000_000n));
    await mesh.runFor(5_000);
    const [channel] = mesh.named('bob').node.channels.all();
    expect([channel?.htlcs.size, numPaid(mesh), isUp(mesh, 'alice', 'bob')]).toEqual([1, 0, true]);
    mesh.links.mend('alice', 'bob');
    await mesh.runFor(200);
    expect(numPaid(mesh)).toBe(1);

    // A longer cut is found by the pings of both, and no new connection is made.
    mesh.links.cut('bob', 'alice', true);
    await mesh.runFor(3 * MINUTE_MS);
    expect([isUp(mesh, 'alice', 'bob'), isUp(mesh, 'bob', 'alice')]).toEqual([false, false]);
    await mesh.settle();
    expect(faultsOf(mesh)).toEqual([]);
  });

  it('give the same times and journals for the same seed', async () => {
    const run = async (): Promise<unknown> => {
      const mesh = await line('again', ['alice', 'bob']);
      mesh.links.shape('alice', 'bob', { profile: 'mobile', stall: 0.3 });
      return [await timePayment(mesh, 'alice', 'bob'), await timePayment(mesh, 'bob', 'alice'), journalHashes(mesh)];
    };
    expect(await run()).toEqual(await run());
  });
});
