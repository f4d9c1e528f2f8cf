import { describe, expect, it, vi } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { encodeBackup } from '../../../../src/lightning/backup/backup-codec.ts';
import { backupContent } from '../../../../src/lightning/backup/backup-content.ts';
import { PeerStorage } from '../../../../src/lightning/backup/peer-storage.ts';
import { backupChannel, contentOf, nonce, ownerOf } from '../../../harness/backup/fixtures.ts';
import { fake, fakeChannels, filled, type Fake } from '../../../harness/fakes.ts';

const channel = backupChannel('alice', 2);
const contentWith = (changes: object, rest: object = {}): Fake => ({
  ...contentOf('alice', [{ ...channel, ...changes }]),
  ...rest,
});

describe('a static channel backup', () => {
  const addresses = (length: number) => Array.from({ length }, () => '/ip4/127.0.0.1/tcp/1');

  it.each<[string, unknown, unknown]>([
    ['addresses', addresses(8), addresses(9)],
    ['channelType', filled(1, 1), filled(1, 0)],
    ['channelType', filled(1, 8), filled(1, 9)],
    ['fundingSatoshis', 2_100_000_000_000_000n, 2_100_000_000_000_001n],
    ['fundingSatoshis', 0n, -1n],
    ['shortChannelId', 2n ** 64n - 1n, 2n ** 64n],
    ['localShutdownScript', filled(1, 10_000), filled(1, 10_001)],
    ['localShutdownScript', filled(1, 0), ''],
    ['openedAtHeight', 499_999_999, 500_000_000],
    ['remoteNodeId', channel.remoteNodeId, filled(9, 33)],
    ['seeksFunding', true, false],
  ])("is read only while a channel's %s is within its bounds (%#)", (name, inside, outside) => {
    expect([inside, outside].map((value) => backupContent.safeParse(contentWith({ [name]: value })).success)).toEqual([
      true,
      false,
    ]);
  });

  it('has a next index above all of its channels', () => {
    const isRead = (nextChannelIndex: number) => backupContent.safeParse(contentWith({}, { nextChannelIndex })).success;
    expect([2, 3].map(isRead)).toEqual([false, true]);
  });

  it.each([
    [{}, {}, 'v1'],
    [{}, { streams: [] }, 'v2'],
    [{ channelType: filled(1, 1) }, { streams: [] }, 'v3'],
    [{ dualFunding: {} }, {}, 'v3'],
  ])('has the lowest format version that can read it (%#)', (changes, rest, version) => {
    expect(encodeBackup(contentWith(changes, rest), ownerOf('alice'), nonce).split(' ')[1]).toBe(version);
  });
});

describe('peer storage', () => {
  const database = openDatabase({ path: ':memory:' });

  /** Returns it with the calls that reach its three parts, as `part.method`. */
  function storageOf(isPastUnknown = false) {
    const calls: string[] = [];
    const backups: Fake = { isPastUnknown, onChange: (listener: Fake) => (backups.change = listener) };
    const peers = { send: () => calls.push('send') };
    const storage: Fake = new PeerStorage(
      fake({ database, clock: new VirtualClock() }),
      fake({ channels: fakeChannels([]), backups, peers }),
      () => {},
    );
    const methods = {
      held: 'put review stop',
      copies: 'peerChanged returned channelOpened backupChanged stop',
      restorer: 'stop',
    };
    for (const [part, names] of Object.entries(methods))
      for (const name of names.split(' '))
        vi.spyOn(storage[part], name).mockImplementation(() => calls.push(`${part}.${name}`));
    vi.spyOn(storage.held, 'get').mockImplementation((nodeId) => (nodeId === 'peer' ? filled(1) : undefined));
    vi.spyOn(storage.restorer, 'expects').mockImplementation((channelId) => channelId === 'lost');
    return { storage, backups, calls };
  }

  it.each<[string, unknown[], string[]]>([
    ['peerChanged', ['peer', true], ['send', 'copies.peerChanged']],
    ['peerChanged', ['peer', false], ['copies.peerChanged']],
    ['peerChanged', ['other', true], ['copies.peerChanged']],
    ['message', ['peer', { type: 'peer_storage' }], ['held.put']],
    ['message', ['peer', { type: 'peer_storage_retrieval' }], ['copies.returned']],
    ['channelChanged', [{ lifecycle: 'normal' }, { lifecycle: 'confirming' }], ['copies.channelOpened']],
    ['channelChanged', [{ lifecycle: 'normal' }, { lifecycle: 'normal' }], []],
    ['channelChanged', [{ lifecycle: 'closed', isEnded: true }, { lifecycle: 'confirming' }], ['held.review']],
    ['stop', [], ['restorer.stop', 'copies.stop', 'held.stop']],
  ])("keeps the peers' blobs apart from its own backup at %s %j", (method, given, expected) => {
    const { storage, calls } = storageOf();
    storage[method](...given);
    expect(calls).toEqual(expected);
  });

  it('follows the backup, and takes an unknown channel for lost if a backup names it or the past is unknown', () => {
    const { storage, backups, calls } = storageOf();
    backups.change();
    expect(calls).toEqual(['copies.backupChanged']);
    expect([storage.mayBeLost('lost'), storage.mayBeLost('other'), storageOf(true).storage.mayBeLost('other')]).toEqual(
      [true, false, true],
    );
  });
});
