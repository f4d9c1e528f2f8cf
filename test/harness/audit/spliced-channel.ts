import { auditLines } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { writeAuditFile } from '../../../src/features/audit/write-file.ts';
import type { ChainedEntry } from '../../../src/lightning/channels/journal.ts';
import type { SpliceOrder } from '../../../src/lightning/channels/splicing/splicer.ts';
import { ELSEWHERE } from '../channel/splices.ts';
import { channelOf, mine, quiet, usable } from '../endings/endings.ts';

export const IN = { kind: 'in', amountSat: 500_000n, feeratePerKw: 1_000 } as const;
export const out = (amountSat: bigint): SpliceOrder => ({
  kind: 'out',
  output: { script: ELSEWHERE, amountSat },
  feeratePerKw: 1_000,
});

/** Returns the lines that `runnel audit export` writes. */
export async function exportOf({ node }: MeshNode, channelId?: string): Promise<string[]> {
  const api = nodeApi(node);
  const channel = channelId ?? (await api.channels({})).channels[0]!.channelId;
  const readPage = (from: number, limit: number) => api.journal({ channel, from, limit });
  let text = '';
  await writeAuditFile(await api.audit({ channel }), readPage, (more) => (text += more));
  return text.trimEnd().split('\n');
}

/** Alice has 700,000 sat in an announced channel, and Bob 300,000. */
export class SplicedChannel {
  readonly mesh: Mesh;
  readonly alice: MeshNode;
  readonly bob: MeshNode;

  constructor(mesh: Mesh) {
    this.mesh = mesh;
    this.alice = mesh.named('alice');
    this.bob = mesh.named('bob');
  }

  static async open(checkpointEntries = 12): Promise<SplicedChannel> {
    const policyOf = () => ({ toSelfDelay: 6, minimumDepth: 2 });
    const channel = new SplicedChannel(await Mesh.create({ seed: 'spliced', nodes: ['alice', 'bob'], policyOf }));
    const { mesh, alice, bob } = channel;
    for (const node of mesh.nodes) {
      node.options = { journalLimits: { checkpointEntries, keepEntries: 0 } };
      await mesh.outcome(node.stop());
      node.start();
    }
    await quiet(mesh);
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 300_000_000n }));
    await quiet(mesh);
    await mesh.mine(6);
    await usable(mesh);
    return channel;
  }

  /** Alice splices in, Bob splices out, and Alice splices out and replaces that. Payments go on between all steps. */
  static async splicedThrice(checkpointEntries?: number): Promise<SplicedChannel> {
    const channel = await SplicedChannel.open(checkpointEntries);
    const { mesh, alice, bob } = channel;
    await channel.pay(alice, 25_000_001n);
    await channel.splice(alice, IN);
    await channel.pay(bob, 4_000_000n);
    await channel.lock();
    await channel.splice(bob, out(100_000n));
    await channel.lock();
    await channel.pay(alice, 800_000_000n);
    await channel.splice(alice, out(50_000n));
    await channel.splice(alice, { kind: 'replace', feeratePerKw: 2_000 });
    await channel.pay(bob, 7_000_000n);
    await channel.lock();
    await mesh.mine(4);
    await mesh.runFor(1_000);
    return channel;
  }

  peerOf(node: MeshNode): MeshNode {
    return node === this.alice ? this.bob : this.alice;
  }

  async pay(payer: MeshNode, amountMsat: bigint): Promise<void> {
    await this.mesh.outcome(this.mesh.pay(payer, this.peerOf(payer), amountMsat));
    await this.mesh.runFor(1_000);
  }

  async splice(node: MeshNode, order: SpliceOrder): Promise<void> {
    await this.mesh.outcome(node.node.splicer.splice(channelOf(node, this.peerOf(node)), order));
    await this.mesh.runFor(1_000);
  }

  async lock(): Promise<void> {
    await mine(this.mesh);
    await mine(this.mesh);
  }

  entriesOf({ node }: MeshNode): ChainedEntry[] {
    return node.channelStore.journal(0, 0, 10_000);
  }

  linesOf(node: MeshNode, entries = this.entriesOf(node), data = node.node.channelStore.load(0)!.data): string[] {
    return auditLines(entries, data, node.node.options.signer);
  }
}
