/** Honest files get the grades that docs/operating/audit.md promises. Forged ones are in `dishonest-exporter.test.ts`. */
// @module-tag long
import { writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { verifyAudit } from '../../../../src/adapters/files/audit-file.ts';
import { ungrouped } from '../../../../src/common/amounts.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { briefReport, renderCompare, renderReport } from '../../../../src/features/audit/commands/text.ts';
import type { CompareReport } from '../../../../src/features/audit/compare.ts';
import type { AuditReport } from '../../../../src/features/audit/report.ts';
import { closedChannel, compared, verifyOnChain, type ClosedChannel } from '../../../harness/audit/closed-channels.ts';
import { exportOf, IN, SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { mine, tell } from '../../../harness/endings/endings.ts';

type Report = AuditReport | CompareReport;

const verdictIn = ({ verdict }: Report): string => `${verdict?.grade}: ${verdict?.text.replaceAll(/ \(\w{16}\)/g, '')}`;

/** Returns the sentences that are more than stated, and checks the form of all. */
function establishedIn({ story }: Report): string[] {
  for (const { grade, text, evidence } of story!.sentences) {
    expect(text.startsWith('According to'), text).toBe(grade === 'stated');
    if (grade !== 'stated') expect(evidence, text).not.toEqual([]);
  }
  return story!.sentences.flatMap(({ grade, text }) =>
    grade === 'stated' ? [] : `${grade}: ${ungrouped(text).replace(/block \d+/, 'block N')}`,
  );
}

const OPENED = 'proven: alice opened the channel with 1000000 sat, and pushed 300000 sat of it to bob.';
const IN_BLOCK = 'confirmed: The closing transaction confirmed in block N.';

function using(close: Parameters<typeof closedChannel>[0]): ClosedChannel {
  const closed = {} as ClosedChannel;
  beforeAll(async () => void Object.assign(closed, await closedChannel(close)));
  afterAll(() => closed.channel.mesh.end());
  return closed;
}

describe('a breach', () => {
  const closed = using('breach');
  const CHEATED =
    'proven: bob cheated: it broadcast its revoked commitment 0, with an output of 300000 sat for itself.';

  it("is proven by the victim's file alone, with the signatures and the secret", () => {
    const report = verifyTexts(closed.alice);
    expect(verdictIn(report)).toBe('proven: bob cheated: it broadcast a revoked commitment.');
    expect(report.verdict).toMatchObject({ isBreach: true, isClear: false, isPeerProven: true });
    expect(report.verdict!.text).toContain(closed.channel.bob.nodeId.slice(0, 16));
    expect(establishedIn(report)).toEqual([OPENED, CHEATED]);
    const { evidence } = report.story!.sentences.find(({ text }) => text.includes('cheated'))!;
    const secret = closed.channel.bob.node.options.signer.channel(0).perCommitmentSecret(0, 1);
    expect(evidence).toContainEqual(
      expect.objectContaining({ kind: 'secret', value: Buffer.from(secret).toString('hex') }),
    );
    for (const { value } of evidence) expect(renderReport(report)).toContain(value);
    expect(report.transactions!.every(({ hex, blockHash }) => hex !== undefined && blockHash !== undefined)).toBe(true);
    expect(report.transactions!.map(({ role }) => role).slice(0, 3)).toEqual(['funding', 'close', 'claim']);
  });

  it('is confirmed with its penalty and every amount by the chain, and is never clear', async () => {
    const report = await verifyOnChain(closed.channel, closed.alice);
    expect(verdictIn(report)).toBe('confirmed: bob cheated: it broadcast a revoked commitment, and was punished.');
    expect(establishedIn(report)).toEqual([
      OPENED,
      CHEATED,
      IN_BLOCK,
      'confirmed: A penalty transaction claimed 300000 sat for alice.',
      expect.stringMatching(/^confirmed: In the end, alice got 99\d{4} sat, and bob got nothing/),
    ]);
    expect([report.verdict!.isClear, report.chain!.hasAllTransactions]).toEqual([false, true]);
  });

  it("is only stated without the peer's attestation, until the peer's file is added", async () => {
    const { channel, bob } = closed;
    const unattested = channel.linesOf(channel.alice);
    const report = await verifyOnChain(channel, unattested);
    expect(verdictIn(report)).toBe("stated: According to this node's file, the peer cheated, and was punished.");
    expect(establishedIn(report)).toEqual([IN_BLOCK]);
    expect(briefReport(report)).toMatch(/^NOT PROVEN: [^]*Adding the peer's file would establish[^]*revoked/);
    for (const pair of [
      [unattested, bob],
      [bob, unattested],
    ] as const) {
      const both = await compared(...pair);
      expect(verdictIn(both)).toBe('proven: The peer cheated: it broadcast a revoked commitment.');
      expect(pair[both.narrator!]).toBe(unattested);
    }
  });

  it('is the verdict of `compare`, which then tells what only one file says', async () => {
    const both = await compared(closed.bob, closed.alice);
    expect(establishedIn(both)).toEqual([OPENED, 'proven: bob paid alice 200000 sat in 1 HTLC.', CHEATED]);
    expect(renderCompare(both, ['b', 'a'])).toMatch(
      /^PROVEN BY SIGNATURES: bob \(\w{16}\) cheated[^]*According to both files, the closing transaction[^]*WHAT ONLY ONE FILE SAYS[^]*According to bob's file, bob broadcast its revoked/,
    );
    expect(verifyTexts(closed.bob).verdict).toMatchObject({ grade: 'stated', isBreach: true });
  });

  it('is the example of `runnel audit view`', () => {
    const path = new URL('../../../../docs/operating/breach.audit.gz', import.meta.url).pathname;
    if (process.env.RUNNEL_WRITE_DOCS === '1') writeFileSync(path, gzipSync(`${closed.alice.join('\n')}\n`));
    expect(verdictIn(verifyAudit(path))).toBe('proven: bob cheated: it broadcast a revoked commitment.');
  });
});

describe('a force close with an HTLC', () => {
  const closed = using('force');
  const CLOSED = expect.stringMatching(/^proven: bob force closed the channel with its commitment \d\.$/);
  const TIMED_OUT =
    'confirmed: A payment was in flight at the close: an HTLC of 60000 sat timed out on chain and went back to alice.';

  it("is proven by the other side's file, and the chain confirms the HTLC", async () => {
    expect(verdictIn(verifyTexts(closed.alice))).toBe('proven: bob force closed the channel.');
    const report = await verifyOnChain(closed.channel, closed.alice);
    expect(establishedIn(report)).toEqual([OPENED, CLOSED, IN_BLOCK, TIMED_OUT]);
    expect(report.verdict).toMatchObject({ grade: 'confirmed', isBreach: false, isClear: false });
  });

  it("needs the chain in the closer's own file, which cannot show that the commitment was not revoked", async () => {
    expect(verdictIn(verifyTexts(closed.bob))).toBe("stated: According to bob's file, bob force closed the channel.");
    const { verdict } = await verifyOnChain(closed.channel, closed.bob);
    expect(verdict).toMatchObject({ grade: 'confirmed', isClear: false });
    expect(verdict!.gaps.join()).toContain('whether that commitment was revoked');
  });

  it('is clear with both files and the chain', async () => {
    const both = await compared(closed.alice, closed.bob, closed.channel);
    expect(both).toMatchObject({ agrees: true, verdict: { grade: 'confirmed', isClear: true, gaps: [] } });
    expect(establishedIn(both).slice(-2)).toEqual([TIMED_OUT, expect.stringMatching(/^confirmed: In the end, /)]);
  });
});

describe('a cooperative close', () => {
  const closed = using('cooperative');
  const SIGNED = 'proven: Both sides signed a cooperative close.';

  it('is proven as signed, and confirmed by the chain', async () => {
    expect(verdictIn(verifyTexts(closed.alice))).toBe(SIGNED);
    const report = await verifyOnChain(closed.channel, closed.alice);
    expect([verdictIn(report), report.verdict!.isClear]).toEqual([
      'confirmed: The channel was closed cooperatively.',
      true,
    ]);
    expect(establishedIn(report)).toEqual([OPENED, SIGNED, IN_BLOCK]);
  });

  it('has nothing that is only stated with both files and the chain', async () => {
    const both = await compared(closed.alice, closed.bob, closed.channel);
    expect(both.differences).toEqual([]);
    expect(establishedIn(both)).toEqual([
      OPENED,
      'proven: bob paid alice 200000 sat in 1 HTLC.',
      'proven: bob asked to close the channel.',
      SIGNED,
      IN_BLOCK,
      expect.stringMatching(/^confirmed: In the end, alice got 900000 sat, and bob got 99\d{3} sat/),
    ]);
  });
});

it('an open channel has a proven commitment, and the chain tells whether its file is outdated or reorged', async () => {
  const channel = await SplicedChannel.open();
  const { mesh, alice, bob } = channel;
  onTestFinished(() => mesh.end());
  await channel.splice(alice, IN);
  await channel.lock();
  const lines = await mesh.outcome(exportOf(alice));
  const open = await verifyOnChain(channel, lines);
  expect(verdictIn(open)).toBe('confirmed: The channel has not closed: its funding output is unspent.');
  expect(establishedIn(open)).toEqual([
    OPENED,
    'confirmed: In a splice, alice added 500000 sat, which made the capacity 1500000 sat.',
    expect.stringMatching(/^proven: bob signed commitment 0, which would pay alice 119\d{4} sat and bob 300000 sat/),
  ]);

  await tell(mesh, bob, alice, { type: 'forceClose' });
  await mine(mesh);
  const { verdict } = await verifyOnChain(channel, lines);
  expect([verdict!.grade, verdict!.gaps[0]]).toEqual(['stated', expect.stringContaining('outdated or incomplete')]);

  const closing = await mesh.outcome(exportOf(alice));
  mesh.chain.reorg(1);
  await mesh.everybodySees();
  const reorged = await verifyOnChain(channel, closing);
  const { txid } = reorged.transactions!.at(-1)!;
  expect([reorged.verdict!.grade, reorged.chain!.hasAllTransactions]).toEqual(['proven', false]);
  expect(briefReport(reorged)).toMatch(
    new RegExp(`^The file has a transaction that is not in the best chain[^]*close ${txid}: it is not in block.*reorg`),
  );
});
