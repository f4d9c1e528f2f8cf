/** Honest exports get the verdict and the grades that docs/operating/audit.md promises. */
// @module-tag long
import { address, networks } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { p2wsh } from '../../machines/commitment/scripts.ts';
import { hexOf } from '../../protocols/hex.ts';
import { verifyTexts } from '../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh, type MeshOptions } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { verifiedFile, type VerifiedFile } from '../../src/features/audit/compare.ts';
import { readHeader } from '../../src/features/audit/header.ts';
import { judgeFiles, judgeVerified } from '../../src/features/audit/judge-files.ts';
import { rulingsOf } from '../../src/features/audit/report-words.ts';
import type { AuditReport } from '../../src/features/audit/report.ts';
import { closedChannel, compared, findingsOf, verifyOnChain } from '../harness/audit/closed-channels.ts';
import { exportOf, IN, SplicedChannel } from '../harness/audit/spliced-channel.ts';
import { channelOf, isClosed, mine, mineUntil, quiet, tell, usable } from '../harness/endings/endings.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { openDual } from '../harness/opening/dual.ts';

async function opened(): Promise<SplicedChannel> {
  const channel = await SplicedChannel.open();
  onTestFinished(() => channel.mesh.end());
  return channel;
}

async function pair(options: Partial<MeshOptions> = {}, prepare?: (mesh: Mesh) => void): Promise<SplicedChannel> {
  const policyOf = () => ({ toSelfDelay: 6 });
  const mesh = await Mesh.create({ seed: 'honest', nodes: ['alice', 'bob'], policyOf, ...options }, prepare);
  onTestFinished(() => mesh.end());
  return new SplicedChannel(mesh);
}

const idOf = ({ alice, bob }: SplicedChannel): string => hexOf(channelOf(alice, bob).data.channelId!);
const freshReport = async (channel: SplicedChannel, id?: string): Promise<AuditReport> =>
  verifyOnChain(channel, await channel.mesh.outcome(exportOf(channel.alice, id)));

describe('a new export is not called outdated or incomplete', () => {
  it.each([0, 1])('while its splice has %i of 2 confirmations', async (depth) => {
    const channel = await opened();
    await channel.splice(channel.alice, IN);
    if (depth > 0) await mine(channel.mesh);
    expect((await freshReport(channel)).verdict!.gaps.join(' ')).not.toContain('outdated or incomplete');
  });

  it('while its force close is in the mempool', async () => {
    const channel = await opened();
    await tell(channel.mesh, channel.alice, channel.bob, { type: 'forceClose' });
    await quiet(channel.mesh);
    expect((await freshReport(channel)).verdict!.gaps.join(' ')).not.toContain('outdated or incomplete');
  });
});

describe('the attestation proves', () => {
  it('the opening of a dual-funded channel to which the accepter adds nothing', async () => {
    const { mesh, alice, bob } = await pair({}, ({ nodes }) => {
      for (const node of nodes) node.options = { dualFunding: true };
    });
    await mesh.outcome(mesh.connect(alice, bob));
    await openDual({ mesh, opener: alice, accepter: bob }, 1_000_000n);
    await mesh.mine(6);
    await usable(mesh);
    const lines = await mesh.outcome(exportOf(alice));
    expect(channelOf(alice, bob).data.dualFunding).toBeDefined();
    expect(readHeader(lines[0]!).attestation).toBeDefined();
    expect(verifyTexts(lines).story!.sentences[0]).toMatchObject({ grade: 'proven' });
  });

  it("a cooperative close to a P2WSH address only with the peer's file, and says why", async () => {
    const channel = await opened();
    const { mesh, alice, bob } = channel;
    const id = idOf(channel);
    const multisig = address.fromOutputScript(p2wsh(Uint8Array.of(0x51)), networks.regtest);
    await mesh.outcome(nodeApi(alice.node).close({ channel: id, address: multisig }));
    await quiet(mesh);
    await mineUntil(mesh, 'it is closed', () => isClosed(alice, bob));
    const { verdict } = await freshReport(channel, id);
    expect([verdict!.grade, verdict!.gaps[0]]).toEqual(['stated', expect.stringContaining('could also be a splice')]);
    const both = await mesh.outcome(Promise.all([exportOf(alice, id), exportOf(bob, id)]));
    expect((await compared(...both, channel)).verdict).toMatchObject({ grade: 'confirmed' });
  });
});

describe('a breach', () => {
  it("in the cheater's own file has a verdict that says what would prove it", async () => {
    const { channel, bob } = await closedChannel('breach');
    onTestFinished(() => channel.mesh.end());
    const { verdict } = await verifyOnChain(channel, bob);
    expect(verdict).toMatchObject({ grade: 'stated', isBreach: true });
    expect(verdict!.gaps.join(' ')).toMatch(/whose commitment|revoked/);
  });

  it('remains stated if the cheater had no output for the secret to unlock, and says why', async () => {
    const channel = await pair();
    const { mesh, alice, bob } = channel;
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
    await quiet(mesh);
    await mesh.mine(6);
    await usable(mesh);
    const id = idOf(channel);
    const { commitment } = copyCommitment(channelOf(bob, alice), bob.node.options.signer, () => undefined);
    await channel.pay(alice, 200_000_000n);
    mesh.chain.mineOnly([commitment]);
    await mesh.everybodySees();
    await mineUntil(mesh, 'it is closed', () => isClosed(alice, bob));
    const lines = await mesh.outcome(exportOf(alice, id));
    expect((await verifyOnChain(channel, lines)).verdict).toMatchObject({
      isBreach: true,
      grade: 'stated',
      gaps: expect.arrayContaining([expect.stringContaining('do not show whose commitment it is')]),
    });
  });
});

describe('with several exports of one channel', () => {
  async function files() {
    const channel = await opened();
    const { mesh, alice, bob } = channel;
    const id = idOf(channel);
    const both = () => mesh.outcome(Promise.all([exportOf(alice, id), exportOf(bob, id)]));
    const [oldAlice, oldBob] = await both();
    await channel.pay(bob, 200_000_000n);
    await mesh.outcome(mesh.close(bob, 0));
    await quiet(mesh);
    await mineUntil(mesh, 'it is closed', () => isClosed(alice, bob) && isClosed(bob, alice));
    const [newAlice, newBob] = await both();
    const chain = await findingsOf(channel, [verifyTexts(newAlice)]);
    const judge = (...all: string[][]) =>
      judgeFiles(
        all.map((lines) => (options) => verifyTexts(lines, options)),
        chain,
      );
    return { oldAlice, oldBob, newAlice, newBob, judge };
  }

  it('exports of one end are not graded pair by pair', async () => {
    const { oldAlice, newAlice } = await files();
    let numReads = 0;
    const counted = [oldAlice, newAlice, newAlice].map((lines): VerifiedFile => {
      const { audited, ...file } = verifiedFile((options) => verifyTexts(lines, options));
      return {
        ...file,
        get audited() {
          numReads++;
          return audited;
        },
      };
    });
    expect(judgeVerified(counted).comparisons).toEqual([]);
    expect(numReads).toBe(counted.length);
  });

  it("a file's grades do not depend on the order of the files", async () => {
    const { oldBob, newAlice, newBob, judge } = await files();
    const grades = (...others: string[][]) =>
      judge(newAlice, ...others).reports[0]!.story!.sentences.map(({ grade }) => grade);
    expect(grades(newBob, oldBob)).toEqual(grades(oldBob, newBob));
  });

  it('the channel has one verdict', async () => {
    const { oldAlice, oldBob, newAlice, newBob, judge } = await files();
    const texts = rulingsOf(judge(oldAlice, oldBob, newAlice, newBob)).map(({ verdict }) => verdict.text);
    expect(texts).toEqual(['The channel was closed cooperatively.']);
  });
});
