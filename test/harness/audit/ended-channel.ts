import { channelIdOf } from '../../../machines/channel/context.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { auditLines } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { channelOf, isClosed, mineUntil, openBetween, quiet } from '../endings/endings.ts';

export interface EndedChannel {
  readonly mesh: Mesh;
  /** The lines of the audit files of Alice and of Bob. */
  readonly files: readonly [string[], string[]];
}

/** Alice pays Bob twice, Bob pays her once, and he refuses one payment. Then he sends an error, and she closes. */
export async function endedChannel(error: string): Promise<EndedChannel> {
  const mesh = await Mesh.create({ seed: 'ended', nodes: ['alice', 'bob'], policyOf: () => ({ toSelfDelay: 6 }) });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await openBetween(mesh, alice, bob, 1_000_000n, 300_000_000n);
  for (const [payer, payee, amountMsat] of [
    [alice, bob, 250_000_001n],
    [bob, alice, 40_000_000n],
    [alice, bob, 1_500n],
  ] as const) {
    await mesh.outcome(mesh.pay(payer, payee, amountMsat));
    await quiet(mesh);
  }
  await mesh.outcome(mesh.probe(alice, bob, 7_000_000n, true));
  await quiet(mesh);
  const { index, data } = channelOf(alice, bob);
  const message = { type: 'error', channelId: channelIdOf(data), data: new TextEncoder().encode(error) } as const;
  bob.node.peers.send(alice.nodeId, [encodeMessage(message)]);
  await mineUntil(mesh, 'both have closed it', () => isClosed(alice, bob) && isClosed(bob, alice));
  const linesOf = ({ node: { channelStore, options } }: MeshNode): string[] =>
    auditLines(channelStore.journal(index, 0, 10_000), channelStore.load(index)!.data, options.signer);
  return { mesh, files: [linesOf(alice), linesOf(bob)] };
}
