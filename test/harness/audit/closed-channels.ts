import { hexOf } from '../../../protocols/hex.ts';
import { verifyTexts } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { compareVerified, verifiedFile, type CompareReport } from '../../../src/features/audit/compare.ts';
import { backendLookup } from '../../../src/features/audit/on-chain/backend-lookup.ts';
import { lookUp, type ChainFindings } from '../../../src/features/audit/on-chain/findings.ts';
import { reportOf, type AuditReport } from '../../../src/features/audit/report.ts';
import { channelOf, isClosed, mineUntil, quiet, settled, tell } from '../endings/endings.ts';
import { Htlc } from '../endings/htlc.ts';
import { copyCommitment } from '../endings/revoked.ts';
import { exportOf, SplicedChannel } from './spliced-channel.ts';

export type Close = 'cooperative' | 'force' | 'breach';

export interface ClosedChannel {
  readonly channel: SplicedChannel;
  /** The lines that `runnel audit export` writes. */
  readonly alice: string[];
  readonly bob: string[];
}

/** Bob pays Alice 200,000 sat. Then he asks to close, force closes with an HTLC of Alice's in flight, or cheats. */
export async function closedChannel(close: Close): Promise<ClosedChannel> {
  const channel = await SplicedChannel.open();
  const { mesh, alice, bob } = channel;
  const channelId = hexOf(channelOf(alice, bob).data.channelId!);
  const { commitment } = copyCommitment(channelOf(bob, alice), bob.node.options.signer, () => undefined);
  await channel.pay(bob, 200_000_000n);
  if (close === 'cooperative') await mesh.outcome(mesh.close(bob, 0));
  if (close === 'breach') {
    mesh.chain.mineOnly([commitment]);
    await mesh.everybodySees();
  }
  if (close === 'force') {
    await new Htlc(mesh, alice, bob, 60_000_000n).stand();
    await settled(mesh, alice, bob);
    mesh.cut(alice, bob);
    await tell(mesh, bob, alice, { type: 'forceClose' });
  }
  await quiet(mesh);
  await mineUntil(mesh, 'it is closed', () => isClosed(alice, bob) && isClosed(bob, alice));
  return {
    channel,
    alice: await mesh.outcome(exportOf(alice, channelId)),
    bob: await mesh.outcome(exportOf(bob, channelId)),
  };
}

const verified = (lines: readonly string[]) => verifiedFile((options) => verifyTexts(lines, options));

export function findingsOf({ mesh, alice }: SplicedChannel, reports: readonly AuditReport[]): Promise<ChainFindings> {
  const { chain, clock } = alice.node.options;
  return mesh.outcome(lookUp(reports, backendLookup(chain, clock)));
}

/** Does what `runnel audit verify --chain` does. */
export async function verifyOnChain(channel: SplicedChannel, lines: readonly string[]): Promise<AuditReport> {
  const { report, audited } = verified(lines);
  return reportOf(audited, { chain: await findingsOf(channel, [report]) });
}

/** Does what `runnel audit compare` does, and with a channel what its option `--chain` does. */
export async function compared(
  one: readonly string[],
  other: readonly string[],
  channel?: SplicedChannel,
): Promise<CompareReport> {
  const pair = [verified(one), verified(other)] as const;
  return compareVerified(pair, channel && (await findingsOf(channel, [pair[0].report, pair[1].report])));
}
