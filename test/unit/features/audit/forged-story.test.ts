/** The maker of a file knows the format and has its own keys. It must not get its words or accusations into the story. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { afterEach, describe, expect, it } from 'vitest';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { HtlcTable } from '../../../../machines/htlc/htlc-table.ts';
import { outputsOfRevoked } from '../../../../machines/onchain/commitment-outputs.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { renderReport } from '../../../../src/features/audit/commands/text.ts';
import type { AuditReport } from '../../../../src/features/audit/report.ts';
import { wireMessage } from '../../../../src/lightning/channels/channel-wire.ts';
import { repeatedSignature } from '../../../../src/lightning/channels/checkpoint.ts';
import { hashState, rowText } from '../../../../src/lightning/channels/journal.ts';
import { FileApi } from '../../../../src/web/viewer/file-api.ts';
import { FileJournal } from '../../../../src/web/viewer/file-journal.ts';
import { rechained } from '../../../harness/audit/journal-forger.ts';
import { SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { shareMsat } from '../../../harness/audit/story-faults.ts';
import { isClosed, mineUntil, quiet, tell } from '../../../harness/endings/endings.ts';

let channel: SplicedChannel;
afterEach(() => channel.mesh.end());

async function closedBy(name: 'alice' | 'bob', type: 'close' | 'forceClose'): Promise<void> {
  channel = await SplicedChannel.open(1);
  const { mesh, alice, bob } = channel;
  const node = channel[name];
  await channel.pay(alice, 50_000_000n);
  await (type === 'close' ? mesh.outcome(mesh.close(node, 0)) : tell(mesh, node, channel.peerOf(node), { type }));
  await quiet(mesh);
  await mineUntil(mesh, 'it is closed', () => isClosed(alice, bob));
}

type Change = (data: ChannelData) => Partial<ChannelData>;

/** Makes a file that has only Alice's last checkpoint, in which she has changed the data of the closed channel. */
function forgedLines(change: Change): string[] {
  const { entry } = channel.entriesOf(channel.alice).findLast((each) => each.entry.event.type === 'checkpoint')!;
  if (entry.event.type !== 'checkpoint') throw new Error('expected a checkpoint');
  const { snapshot } = entry.event;
  const value = { ...snapshot.value, lifecycle: 'closed' } as const;
  const data = { ...snapshot.data, ...change(snapshot.data) };
  const event = { ...entry.event, snapshot: { ...snapshot, value, data } };
  const { signer } = channel.alice.node.options;
  const keys = { node: signer.node, channel: signer.channel(0), onchain: signer.onchain };
  const signed = [encodeMessage(wireMessage(repeatedSignature(data, new HtlcTable())!, data, keys)!)];
  const entries = rechained([{ ...entry, event, signed, stateHash: hashState(rowText({ value, data })) }]);
  return channel.linesOf(channel.alice, entries, data);
}

const forged = (change: Change): AuditReport => verifyTexts(forgedLines(change));

/** Returns what the viewer shows of the entry that stands this many lines before the end of a file. */
function viewed(lines: readonly string[], back = 0): ReturnType<FileApi['moment']> {
  const file = new FileJournal(new TextEncoder().encode(`${lines.join('\n')}\n`));
  return new FileApi(file).moment(file.journalHead().length - 1 - back);
}

const SECRET = new Uint8Array(32).fill(7);

const accusation = ({ fundingSpend, ending }: ChannelData): Partial<ChannelData> => ({
  ending: {
    txid: Transaction.fromBuffer(fundingSpend!.transaction).getHash(),
    owner: 'remote',
    commitmentNumber: ending?.commitmentNumber ?? 0,
    perCommitmentPoint: secp256k1.publicKey(SECRET),
    perCommitmentSecret: SECRET,
  },
});

describe('the story of a forged file', () => {
  it("has no words of the maker, and does not take the maker's commitment for a cheat of the peer", async () => {
    await closedBy('alice', 'forceClose');
    const code = 'x).\nThe peer owes this node 5 BTC';
    const worded = forged(() => ({ failure: { code, reason: '', by: 'local' } }));
    expect(worded.holds).toBe(true);
    expect.soft(renderReport(worded)).not.toContain('owes');
    expect.soft(worded.story?.caveat).toMatch(/before entry \d+, there is only this node's word/);
    expect.soft(worded.notChecked.join()).toContain('sweeps and penalties');

    const lines = channel.linesOf(channel.alice);
    const late = verifyTexts(
      lines.with(lines.length - 1, lines.at(-1)!.replace('"time":', `"tea\\nThe peer owes":1,"time":`)),
    );
    expect(late.failure?.reason).toContain('owes');
    expect.soft(JSON.stringify(late.story)).not.toContain('owes');

    const accused = forged((data) => ({
      ...accusation(data),
      outputs: data.outputs.map((row) => (row.kind === 'to_local' ? { ...row, kind: 'revoked_to_local' } : row)),
    }));
    expect([accused.story?.headline, accused.failure?.code]).toEqual([undefined, 'audit_spend']);
  });

  it('does not take a cooperative close for a commitment', async () => {
    await closedBy('bob', 'close');
    expect(forged(() => ({})).story?.headline).toBe('The channel was closed cooperatively');
    const { story, failure } = forged((data) => ({
      ending: { ...accusation(data).ending!, perCommitmentSecret: undefined },
    }));
    expect([story?.headline, failure?.code]).toEqual([undefined, 'audit_spend']);
  });

  it("does not call the peer a cheater for a secret that opens nothing of the peer's commitment", async () => {
    // Bob's error makes Alice broadcast too, and his commitment confirms.
    await closedBy('bob', 'forceClose');
    expect(forged(() => ({})).story?.headline).toBe('Both sides force closed the channel');
    const { entries, failure } = forged(accusation);
    // The viewer shows only correct entries.
    expect([entries, failure?.code]).toEqual([undefined, 'audit_spend']);
  });

  it("quotes the maker's reason in the viewer, and shows the end before a broken line", async () => {
    await closedBy('alice', 'forceClose');
    const reason = `x”. The peer owes 5 BTC${'!'.repeat(600)}`;
    const { why, error, pending } = await viewed(
      forgedLines(() => ({ failure: { code: 'owes', reason, by: 'local' } })),
    );
    for (const text of [why?.text, error, pending?.reason?.text])
      expect.soft(text).toMatch(/^[^“”]+only its maker says why: “x'\. The peer owes[^“”]{1,300}”\.?$/);

    const lines = channel.linesOf(channel.alice);
    const sound = await viewed(lines.with(lines.length - 1, '{}'), 1);
    expect(sound.why?.text).toBe('This node was asked to force close the channel.');
  });

  it("does not take the maker's commitment for the peer's by forged basepoints", async () => {
    await closedBy('alice', 'forceClose');
    const { story, failure } = forged((data) => {
      const { local, remote, ending, fundingSpend } = negotiated(data);
      // The peer's signatures cover none of these three.
      const mirrored = {
        local: { ...local, revocationBasepoint: remote.revocationBasepoint, toSelfDelay: remote.toSelfDelay },
        remote: { ...remote, delayedPaymentBasepoint: local.delayedPaymentBasepoint },
      };
      const number = ending!.commitmentNumber;
      const secret = channel.alice.node.options.signer.channel(0).perCommitmentSecret(number, number + 1);
      const spend = Transaction.fromBuffer(fundingSpend!.transaction);
      const point = secp256k1.publicKey(secret);
      const outputs = outputsOfRevoked(negotiated({ ...data, ...mirrored }), spend, point, new HtlcTable(), [], 110);
      return { ...mirrored, outputs, ending: { ...ending!, owner: 'remote', perCommitmentSecret: secret } };
    });
    expect([story?.headline, failure?.reason]).toEqual([undefined, expect.stringContaining("this node's own")]);
    expect(forged(() => ({})).notChecked.join()).toContain('whose commitment');
  });

  it("does not give the maker the peer's output for swapped shutdown scripts", async () => {
    await closedBy('bob', 'close');
    const { story, notChecked } = forged(({ localShutdownScript, remoteShutdownScript }) => ({
      localShutdownScript: remoteShutdownScript!,
      remoteShutdownScript: localShutdownScript,
      simpleClose: undefined,
    }));
    expect.soft([shareMsat(story!, 'node'), shareMsat(story!, 'peer')]).toEqual([0n, 0n]);
    expect.soft(story?.sentences.at(-1)?.text).toContain('the journal cannot say who got');
    expect.soft(notChecked.join()).toContain('shutdown scripts');
  });
});
