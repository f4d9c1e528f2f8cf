/** The maker of a file knows the format and has its own keys. It must not get its words or accusations into the story. */
import { Transaction } from 'bitcoinjs-lib';
import { afterEach, describe, expect, it } from 'vitest';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { renderReport } from '../../../../src/cli/render/audit.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { hashState, rowText } from '../../../../src/lightning/channels/journal.ts';
import type { AuditReport } from '../../../../src/services/audit/report.ts';
import { rechained } from '../../../harness/audit/journal-forger.ts';
import { SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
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

/** Verifies a file that has only Alice's last checkpoint, in which she has changed the data of the closed channel. */
function forged(change: (data: ChannelData) => Partial<ChannelData>): AuditReport {
  const { entry } = channel.entriesOf(channel.alice).findLast((each) => each.entry.event.type === 'checkpoint')!;
  if (entry.event.type !== 'checkpoint') throw new Error('expected a checkpoint');
  const { snapshot } = entry.event;
  const value = { ...snapshot.value, lifecycle: 'closed' } as const;
  const data = { ...snapshot.data, ...change(snapshot.data) };
  const event = { ...entry.event, snapshot: { ...snapshot, value, data } };
  const entries = rechained([{ ...entry, event, stateHash: hashState(rowText({ value, data })) }]);
  return verifyTexts(channel.linesOf(channel.alice, entries, data));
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

describe('the story of a forged file', { timeout: 60_000 }, () => {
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
    expect(forged(accusation).story?.headline).toBe('Both sides force closed the channel');
  });
});
