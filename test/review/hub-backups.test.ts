// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../protocols/hex.ts';
import { encodeJson } from '../../protocols/json.ts';
import { encodeFeatures } from '../../protocols/wire/features.ts';
import { decodeMessage } from '../../protocols/wire/messages.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { VirtualClock } from '../../src/devnet/testing/virtual-clock.ts';
import { decodeBackup, encodeBackup } from '../../src/lightning/backup/backup-codec.ts';
import type { BackupChannel } from '../../src/lightning/backup/backup-content.ts';
import { contentJson } from '../../src/lightning/backup/backup-json.ts';
import { BackupRing } from '../../src/lightning/backup/backup-ring.ts';
import { decodePeerBackup, encodePeerBackup, peerBackupFor } from '../../src/lightning/backup/peer-backup-codec.ts';
import { PeerBackupSender } from '../../src/lightning/backup/peer-backup-sender.ts';
import { PeerBackupStore } from '../../src/lightning/backup/peer-backup-store.ts';
import { backupChannel, contentOf, nonce, ownerOf } from '../harness/backup/fixtures.ts';
import { fake, fakeLogger, type Fake } from '../harness/fakes.ts';

const KEYS = ['fundingPubkey', 'revocationBasepoint', 'paymentBasepoint', 'delayedPaymentBasepoint', 'htlcBasepoint'];
const owner = ownerOf('alice');
const template = backupChannel('alice', 0);
const secret = (index: number) => sha256(new TextEncoder().encode(`${index}`));
const keys = Array.from({ length: 2_001 }, (_, index) => secp256k1.publicKey(secret(index)));
const keysAt = (start: number) => Object.fromEntries(KEYS.map((name, at) => [name, keys[(start + at) % keys.length]]));
const [added, ...all] = keys.map((remoteNodeId, channelIndex) => ({
  ...template,
  channelIndex,
  remoteNodeId,
  funding: { txid: secret(channelIndex), outputIndex: 0 },
  local: { ...template.local, ...keysAt(10 * channelIndex) },
  remote: { ...template.remote, ...keysAt(10 * channelIndex + 5) },
})) as [BackupChannel, ...BackupChannel[]];
const peerOf = ({ remoteNodeId }: BackupChannel) => hexOf(remoteNodeId);
const backupOf = (channels: BackupChannel[]) => ({ ...contentOf('alice', [...channels]), nextChannelIndex: 3_000 });

/** All peers have reconnected, and have returned a blob that is on record as their current backup. */
function hubOf(count: number) {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  const clock = new VirtualClock();
  const [store, channels] = [new PeerBackupStore(database, clock), all.slice(0, count)];
  const sent: { to: string; atMs: number; blob: Uint8Array }[] = [];
  const peers = fake({
    features: () => encodeFeatures({ option_provide_storage: 'optional' }),
    isWanted: () => true,
    send: (to, [bytes]) => sent.push({ to, atMs: clock.now(), blob: fake(decodeMessage(bytes)).blob }),
  });
  const content = vi.fn(() => backupOf(channels));
  const sender = new PeerBackupSender(
    fake({
      clock,
      store,
      peers,
      backups: { owner, content },
      logger: fakeLogger(),
      randomBytes: () => nonce,
      isNeeded: () => true,
      tried: (use) => use(),
    }),
  );
  const ring = new BackupRing(backupOf(channels));
  const transaction = vi.spyOn(database, 'transaction');
  for (const nodeId of channels.map(peerOf)) {
    store.record(
      { nodeId, digest: ring.digestFor(nodeId), numChannels: 1, madeAtMs: 1, returnedAtMs: undefined },
      hexOf(sha256(nonce)),
    );
    sender.peerChanged(nodeId, true);
    sender.returned(nodeId, nonce);
  }
  sender.peerChanged(peerOf(added), true);
  clock.advance(11_000);
  const open = () => {
    channels.push(added);
    sender.backupChanged();
  };
  return { clock, sender, sent, content, ring, open, database, transaction };
}

describe("a hub's backups", () => {
  it('are noted as returned in one commit', () => {
    const { database, transaction } = hubOf(200);
    expect(transaction).toHaveBeenCalledTimes(1);
    expect(database.all('SELECT 1 FROM backup_copies WHERE returned_at NOT NULL')).toHaveLength(200);
  });

  it.each([200, 2_000])('cost no upload at a start, and six spaced uploads for channel %i + 1', (count) => {
    const { clock, sent, content, open } = hubOf(count);
    expect([sent.length, content.mock.calls.length]).toEqual([0, 1]);
    open();
    clock.advance(5_000);
    expect([sent.length, new Set(sent.map(({ atMs }) => atMs)).size, content.mock.calls.length]).toEqual([6, 6, 2]);
    clock.advance(60_000);
    expect(sent).toHaveLength(9);
  });

  it('lead from one peer to all 2,001 channels, while most peers lack the newest', () => {
    const { clock, sent, ring, open } = hubOf(2_000);
    open();
    clock.advance(5_000);
    const peersAt = (holder: string): string[] => {
      const blob =
        sent.find(({ to }) => to === holder)?.blob ??
        encodePeerBackup(peerBackupFor(ring, holder), owner, holder, nonce);
      return (decodePeerBackup(blob, owner, holder) as Fake).channels.map(peerOf).sort();
    };
    const found = new Set<string>();
    for (let holder = peerOf(all[0]!), round = 0; round < 18; round++) {
      const peers = peersAt(holder);
      for (const peer of peers) found.add(peer);
      holder = peers.findLast((peer) => peer < holder) ?? peers.at(-1)!;
    }
    // A restore asks every peer that it finds, and so also the one just before the new channel.
    for (const peer of peersAt([...found].sort().findLast((each) => each < peerOf(added))!)) found.add(peer);
    expect(found.size).toBe(2_001);
  });

  it('are all current again some minutes after a change', () => {
    const { clock, sender, open } = hubOf(40);
    const states = () => new Set(sender.status().map(({ state }) => state));
    open();
    clock.advance(5_000);
    expect(states()).toEqual(new Set(['current', 'outdated']));
    clock.advance(300_000);
    expect(states()).toEqual(new Set(['current']));
  });

  it('do not overwrite a needed backup that comes back while the upload is queued', () => {
    const { clock, sender, sent } = hubOf(2);
    const [first, late] = all.map(peerOf) as [string, string];
    for (const peer of [first, late]) sender.peerChanged(peer, true);
    clock.advance(10_000);
    sender.returned(late, encodePeerBackup(backupOf([added]), owner, late, nonce));
    clock.advance(60_000);
    expect(sent.map(({ to }) => to)).toEqual([first]);
  });

  it('have the keys of each channel checked once, however many peers return it', () => {
    const { sender, ring } = hubOf(40);
    const checks = vi.spyOn(secp256k1, 'isPublicKey');
    onTestFinished(() => checks.mockRestore());
    const [first = 0, second] = all.slice(0, 2).map((channel) => {
      const holder = peerOf(channel);
      sender.peerChanged(holder, true);
      checks.mockClear();
      sender.returned(holder, encodePeerBackup(peerBackupFor(ring, holder), owner, holder, nonce));
      return checks.mock.calls.length;
    });
    expect([first > 400, second]).toEqual([true, 1]);
  });

  it('fit into one file, whose JSON is that of earlier versions', () => {
    const content = backupOf(all);
    const text = encodeJson(content);
    expect(new TextDecoder().decode(contentJson(content)) === text).toBe(true);
    expect(encodeJson(decodeBackup(encodeBackup(content, owner, nonce), owner)) === text).toBe(true);
  });
});
