import { expect, it } from 'vitest';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { exportOf } from '../../../harness/audit/spliced-channel.ts';
import { openBetween, quiet } from '../../../harness/endings/endings.ts';
import { meshOf } from '../../../harness/losses/attacks.ts';

it('the audit files of a channel that was opened at an estimate of 10 sat/vB verify', async () => {
  const mesh = await meshOf('high estimate', ['opener', 'accepter']);
  await mesh.chain.setFees({ estimate: 2_500 });
  await mesh.mine(1);
  await quiet(mesh);
  await openBetween(mesh, mesh.named('opener'), mesh.named('accepter'), 1_000_000n, 0n);
  for (const node of mesh.nodes) {
    const lines = await mesh.outcome(exportOf(node));
    expect(lines[1]).toContain('feeEstimatePerKw');
    expect(verifyTexts(lines).failure).toBeUndefined();
  }
});
