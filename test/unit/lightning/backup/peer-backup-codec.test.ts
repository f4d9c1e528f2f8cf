// @module-tag long
import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import {
  PEER_BACKUP_BYTES,
  peerBackupFor,
  decodePeerBackup,
  encodePeerBackup,
  withoutUnfunded,
} from '../../../../src/lightning/backup/peer-backup-codec.ts';
import { backupChannel, contentOf, nonce, ownerOf } from '../../../harness/backup/fixtures.ts';

const KEYS = ['fundingPubkey', 'revocationBasepoint', 'paymentBasepoint', 'delayedPaymentBasepoint', 'htlcBasepoint'];
const alice = ownerOf('alice');
const [bob, carol] = [hexOf(signerOf('bob').node.nodeId), hexOf(signerOf('carol').node.nodeId)];
const content = contentOf('alice', [backupChannel('alice', 0), backupChannel('alice', 1)]);
const blob = encodePeerBackup(content, alice, bob, nonce);

describe('a copy of the backup for a peer', () => {
  it('fills a message, whatever it holds, and comes back as it was', () => {
    expect(encodeMessage({ type: 'peer_storage', blob })).toHaveLength(65_535);
    expect(encodePeerBackup(contentOf('alice', []), alice, bob, nonce)).toHaveLength(PEER_BACKUP_BYTES);
    expect(decodePeerBackup(blob, alice, bob)).toEqual(content);
  });

  it('is foreign with another seed, network or holder, and when altered', () => {
    const altered = [0, 30, PEER_BACKUP_BYTES - 1].map((at) =>
      blob.map((byte, index) => (index === at ? byte ^ 1 : byte)),
    );
    expect([
      decodePeerBackup(blob, ownerOf('carol'), bob),
      decodePeerBackup(blob, ownerOf('alice', 'signet'), bob),
      decodePeerBackup(blob, alice, carol),
      ...[...altered, blob.subarray(1), new Uint8Array()].map((each) => decodePeerBackup(each, alice, bob)),
    ]).toEqual(Array.from({ length: 8 }, () => 'foreign'));
  });

  it('is unreadable with a channel of a later version, or with an index twice', () => {
    const [first] = content.channels;
    for (const other of [{ ...backupChannel('alice', 1), unknown: 1 }, first]) {
      const later = encodePeerBackup({ ...content, channels: [first!, other!] }, alice, bob, nonce);
      expect(decodePeerBackup(later, alice, bob)).toBe('unreadable');
    }
  });

  it('is unreadable, and not foreign, with fields of a later version', () => {
    const later = { ...content, splices: [] };
    expect(decodePeerBackup(encodePeerBackup(later, alice, bob, nonce), alice, bob)).toBe('unreadable');
  });

  it('leaves out what a peer opened until a block confirms it', () => {
    const unconfirmed = content.channels.map((channel) => ({ ...channel, shortChannelId: undefined }));
    expect(withoutUnfunded(contentOf('alice', unconfirmed)).channels).toMatchObject([{ isOpener: true }]);
    expect(withoutUnfunded(content)).toEqual(content);
  });

  it('leads from any peer to all channels where they do not fit into one', () => {
    const template = content.channels[0]!;
    const channels = Array.from({ length: 200 }, (_, channelIndex) => {
      const secret = (name: string): Uint8Array => sha256(new TextEncoder().encode(`${name} ${channelIndex}`));
      const key = (name: string): Uint8Array => secp256k1.publicKey(secret(name));
      const keysOf = (side: string) => Object.fromEntries(KEYS.map((name) => [name, key(`${side} ${name}`)]));
      return {
        ...template,
        channelIndex,
        remoteNodeId: key('node'),
        funding: { txid: secret('funding'), outputIndex: 0 },
        localShutdownScript: secret('script'),
        local: { ...template.local, ...keysOf('local') },
        remote: { ...template.remote, ...keysOf('remote') },
      };
    });
    const all = { ...contentOf('alice', channels), nextChannelIndex: channels.length };
    const peersAt = (holder: string): string[] => {
      const copy = decodePeerBackup(encodePeerBackup(peerBackupFor(all, holder), alice, holder, nonce), alice, holder);
      return typeof copy === 'string' ? [] : copy.channels.map(({ remoteNodeId }) => hexOf(remoteNodeId));
    };
    const ids = channels.map(({ remoteNodeId }) => hexOf(remoteNodeId)).sort();
    const first = peersAt(ids[150]!);
    expect(first.length).toBeGreaterThan(100);
    expect(first.length).toBeLessThan(channels.length);
    expect(first).toContain(ids[150]);
    expect(first).toContain(ids[50]);
    expect(new Set([...first, ...peersAt(ids[50]!)]).size).toBe(channels.length);
  });
});
