/**
 * Audits of channels with LDK, which gives neither an attestation nor a file of its own. The grades are those that
 * docs/operating/audit.md promises for a peer of another implementation.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import type { Grade, Verdict } from '../../src/features/audit/grading/types.ts';
import { repo } from '../harness/cluster/programs.ts';
import { EndingsWorld, type Channel } from '../harness/ldk/endings.ts';

const WAIT_MS = 60_000;
const HTLC_MSAT = 50_000_000n;
const CLOSE_CONFIRMED = expect.stringMatching(/^confirmed: The closing transaction confirmed in block \d+/);

/** The part of `audit verify --json` that these tests read. */
interface Report {
  readonly holds: boolean;
  readonly verdict: Verdict;
  readonly transactions: readonly { role: string; txid: string; isConfirmed?: boolean }[];
  readonly story: { readonly sentences: readonly { text: string; grade: Grade }[] };
}

let world: EndingsWorld;
let folder: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-audit-ldk-'));
  world = await EndingsWorld.start();
});
afterAll(async () => {
  await world?.interop.stop();
  rmSync(folder, { recursive: true });
});

/** Runs `runnel audit` against the node. Rejects unless the exit status is 0. */
async function runAudit(...args: string[]): Promise<string> {
  const program = [join(repo, 'dist/programs/runnel.js'), '--datadir', world.runnel.options.dataDir];
  return (await promisify(execFile)(process.execPath, [...program, 'audit', ...args])).stdout;
}

/** Exports the channel, and verifies the file alone and against the chain. */
async function audit(channel: Channel, closing: Transaction): Promise<{ alone: Report; onChain: Report }> {
  const file = join(folder, `${channel.channelId}.audit`);
  await runAudit('export', channel.channelId, '--out', file);
  const alone: Report = JSON.parse(await runAudit('verify', file, '--json'));
  const onChain: Report = JSON.parse(await runAudit('verify', file, '--json', '--chain'));
  for (const { holds, verdict, transactions, story } of [alone, onChain]) {
    expect(holds).toBe(true);
    // The channel's announcement proves who the peer is.
    expect(verdict.isPeerProven).toBe(true);
    expect(transactions.slice(0, 2)).toMatchObject([
      { role: 'funding', txid: channel.fundingOutpoint!.split(':')[0] },
      { role: 'close', txid: closing.getId() },
    ]);
    for (const { text, grade } of [verdict, ...story.sentences])
      expect(text.startsWith('According to '), text).toBe(grade === 'stated');
  }
  expect(onChain.transactions.filter(({ isConfirmed }) => isConfirmed !== true)).toEqual([]);
  return { alone, onChain };
}

/** Returns the sentences that are more than the exporter's word, each after its grade. */
function established({ story }: Report): string[] {
  return story.sentences.filter(({ grade }) => grade !== 'stated').map(({ grade, text }) => `${grade}: ${text}`);
}

function stated({ story }: Report): string {
  return story.sentences.flatMap(({ grade, text }) => (grade === 'stated' ? [text] : [])).join('\n');
}

/** Waits for the transaction that spends the funding output, and mines it. */
async function confirmClose(channel: Channel): Promise<Transaction> {
  await waitUntil('the closing transaction is broadcast', WAIT_MS, async () =>
    (await world.interop.cluster.chain.mempool()).length > 0 ? undefined : 'the mempool is empty',
  );
  await world.interop.mine(1);
  return world.spenderOf(channel.fundingOutpoint!);
}

/** Mines until Runnel has resolved every output, and neither node has a transaction in the mempool. */
async function resolveOnChain({ channelId }: Channel): Promise<void> {
  const { runnel, interop } = world;
  await waitUntil('the channel is closed', WAIT_MS, async () => {
    const { state } = await runnel.client.channel({ channel: channelId });
    const { length } = await interop.cluster.chain.mempool();
    if (state === 'closed' && length === 0) return undefined;
    await interop.cluster.chain.mine(10);
    await interop.synced();
    return `it is ${state}, and the mempool has ${length} transactions`;
  });
}

/** Runnel opens a channel, and has one HTLC pending that LDK holds. */
async function openWithHtlc(): Promise<{ channel: Channel; hash: string }> {
  const { channel, underway } = await world.begin('runnel', [
    { from: 'runnel', amountMsat: HTLC_MSAT, isClaimed: true },
  ]);
  return { channel, hash: underway[0]!.hash };
}

/** Waits until both sides have revoked every commitment with an HTLC. */
function settled({ channelId }: Channel, what: string): Promise<void> {
  return waitUntil(what, WAIT_MS, async () => {
    const { htlcs } = await world.runnel.client.channel({ channel: channelId });
    const theirs = world.ldk.channels().find((each) => each.channelId === channelId)!.pendingHtlcs;
    return htlcs.length + theirs.inbound + theirs.outbound === 0 ? undefined : 'an HTLC is pending';
  });
}

describe('the audit of a channel with LDK', () => {
  it('proves a cooperative close, and only states the amounts', async () => {
    const { channel, hash } = await openWithHtlc();
    world.ldk.claim(hash);
    await settled(channel, 'LDK is paid');
    await world.ldk.close(channel.channelId);
    const closing = await confirmClose(channel);
    await resolveOnChain(channel);

    const { alone, onChain } = await audit(channel, closing);
    expect(alone.verdict).toMatchObject({
      text: 'Both sides signed a cooperative close.',
      grade: 'proven',
      isBreach: false,
      isClear: false,
    });
    expect(onChain.verdict).toMatchObject({
      text: 'The channel was closed cooperatively.',
      grade: 'confirmed',
      isBreach: false,
      isClear: true,
    });
    expect(established(alone)).toEqual([expect.stringMatching(/^proven: .*cooperative/)]);
    expect(established(onChain)).toEqual([...established(alone), CLOSE_CONFIRMED]);
    for (const report of [alone, onChain]) expect(stated(report)).toMatch(/opened the channel.* paid .*in the end/s);
  });

  it('confirms that a force close with an HTLC happened, and only states whose it was', async () => {
    const { channel, hash } = await openWithHtlc();
    // Runnel would answer LDK's error with its own commitment, and either could confirm.
    await world.runnel.stop();
    await world.ldk.forceClose(channel.channelId);
    const closing = await confirmClose(channel);
    await world.runnel.restart();
    world.ldk.claim(hash);
    await resolveOnChain(channel);
    expect(await world.runnel.client.payment({ paymentHash: hash })).toMatchObject({ status: 'succeeded' });

    const { alone, onChain } = await audit(channel, closing);
    for (const report of [alone, onChain]) {
      expect(report.verdict).toMatchObject({ grade: 'stated', isBreach: false, isClear: false });
      expect(report.verdict.text).toMatch(/the peer \(\w+\) force closed/);
      expect(report.verdict.gaps.join()).toContain('whose commitment closed the channel');
      expect(stated(report)).toMatch(/the peer force closed.*50\s000 sat.*in the end/s);
    }
    expect(established(alone)).toEqual([]);
    expect(established(onChain)).toEqual([CLOSE_CONFIRMED]);
  });

  // This test comes last, since it leaves LDK with a stale state.
  it('only states a breach, although the chain has the revoked commitment and the penalty', async () => {
    const { ldk, runnel, holder } = world;
    const { channel } = await world.begin('runnel', []);
    const restore = ldk.snapshot();
    holder.holdPayments(false);
    const payment = await ldk.pay(await holder.invoice({ amountMsat: HTLC_MSAT }), { maxFeeMsat: 100_000n });
    expect(payment).toMatchObject({ status: 'paid' });
    await settled(channel, 'LDK has revoked its first commitment');
    await runnel.stop();
    await restore();
    await ldk.forceClose(channel.channelId);
    const closing = await confirmClose(channel);
    await ldk.stop();
    await runnel.restart();
    await resolveOnChain(channel);

    const { alone, onChain } = await audit(channel, closing);
    for (const report of [alone, onChain]) {
      expect(report.verdict).toMatchObject({ grade: 'stated', isBreach: true, isClear: false });
      expect(report.verdict.text).toMatch(/the peer \(\w+\) cheated, and was punished/);
      expect(report.verdict.gaps.join()).toContain('whether that commitment was revoked');
      expect(stated(report)).toMatch(/revoked commitment 0.*penalty transaction claimed 400\s000 sat.*got nothing/s);
    }
    expect(established(alone)).toEqual([]);
    expect(established(onChain)).toEqual([CLOSE_CONFIRMED]);
  });
});
