import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { decodePeerBackup, encodePeerBackup } from '../../../../src/lightning/backup/peer-backup-codec.ts';
import { PeerBackupSender } from '../../../../src/lightning/backup/peer-backup-sender.ts';
import { PeerBackupStore } from '../../../../src/lightning/backup/peer-backup-store.ts';
import { backupChannel, contentOf, nonce, ownerOf } from '../../../harness/backup/fixtures.ts';
import { fake, fakeLogger, filled, type Fake } from '../../../harness/fakes.ts';

const owner = ownerOf('alice');
const peer = hexOf(signerOf('bob').node.nodeId);
const channel = backupChannel('alice', 2);
const backupAt = (createdAtMs: number, port = 1) => ({
  ...contentOf('alice', [{ ...channel, addresses: [`/ip4/127.0.0.1/tcp/${port}`] }]),
  createdAtMs,
});

function setUp() {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  const clock = new VirtualClock();
  const [store, onDatabaseOld] = [new PeerBackupStore(database, clock), vi.fn()];
  const world = { content: backupAt(1_000), isNeeded: false, isWanted: true, isUp: true, stores: true };
  const sent: Fake[] = [];
  const peers = fake({
    features: () => encodeFeatures(world.stores ? { option_provide_storage: 'optional' } : {}),
    isWanted: () => world.isWanted,
    isUp: () => world.isUp,
    send: (to, [bytes]) => sent.push(decodePeerBackup(fake(decodeMessage(bytes)).blob, owner, to)),
  });
  const backups = { owner, content: () => world.content };
  const copies = new PeerBackupSender(
    fake({
      clock,
      store,
      peers,
      backups,
      onDatabaseOld,
      logger: fakeLogger(),
      randomBytes: () => nonce,
      isNeeded: () => world.isNeeded,
      tried: (use) => use(),
    }),
  );
  const returns = (content: Fake) => copies.returned(peer, encodePeerBackup(content, owner, peer, nonce));
  const sentAfter = (delayMs: number) => {
    clock.advance(delayMs);
    return sent.splice(0).map(({ createdAtMs }) => createdAtMs);
  };
  const change = (createdAtMs: number, port: number) => {
    world.content = backupAt(createdAtMs, port);
    copies.backupChanged();
  };
  const states = () => copies.status().map(({ state }) => state);
  copies.peerChanged(peer, true);
  return { copies, clock, store, world, onDatabaseOld, returns, sentAfter, change, states };
}

describe('the backup in peer storage', () => {
  it('is sent after the peer has had ten seconds to return its own, and again only if a channel has changed', () => {
    const { sentAfter, change, states, copies } = setUp();
    expect([sentAfter(9_999), states(), sentAfter(1), states()]).toEqual([[], ['none'], [1_000], ['current']]);
    change(2_000, 1);
    expect(sentAfter(2_000)).toEqual([]);
    change(3_000, 2);
    expect([states(), sentAfter(2_000), copies.status()[0]?.numLeftOut]).toEqual([['outdated'], [3_000], 0]);
  });

  it('is sent again to a peer that returns none, or has just opened a channel', () => {
    const { sentAfter, copies } = setUp();
    sentAfter(10_000);
    copies.peerChanged(peer, true);
    expect(sentAfter(10_000)).toEqual([1_000]);
    copies.channelOpened('offline');
    copies.channelOpened(peer);
    expect(sentAfter(2_000)).toEqual([1_000]);
  });

  it('is not sent to a peer that returns the current one, and replaces one that comes late and is outdated', () => {
    const current = setUp();
    current.returns(backupAt(500));
    expect([current.clock.pending, current.sentAfter(20_000), current.store.records()]).toMatchObject([
      1,
      [],
      [{ returnedAtMs: 0 }],
    ]);
    const late = setUp();
    late.sentAfter(10_000);
    late.returns(backupAt(500, 2));
    expect(late.sentAfter(2_000)).toEqual([1_000]);
  });

  it('stays at the peer while it has lost channels, whatever the peer returns next', () => {
    const { world, returns, sentAfter, copies, store } = setUp();
    world.isNeeded = true;
    returns(backupAt(500, 2));
    returns(backupAt(600, 3));
    expect([sentAfter(60_000), store.records()]).toMatchObject([[], [{ madeAtMs: 500 }]]);
    copies.restored(peer);
    expect(sentAfter(2_000)).toEqual([1_000]);
  });

  it('stays if a later version made it, and replaces a blob that is not ours', () => {
    const later = setUp();
    later.returns({ ...backupAt(500), unknownField: true });
    const foreign = setUp();
    foreign.copies.returned(peer, filled(1));
    expect([later.sentAfter(60_000), foreign.sentAfter(9_999), foreign.sentAfter(1)]).toEqual([[], [], [1_000]]);
  });

  it('proves an old database, once, if it is later than the last one sent', () => {
    const { sentAfter, returns, copies, onDatabaseOld } = setUp();
    sentAfter(10_000);
    const proofs = [999, 1_000, 1_001, 1_001].map((createdAtMs) => {
      copies.peerChanged(peer, true);
      returns(backupAt(createdAtMs));
      return onDatabaseOld.mock.calls.length;
    });
    expect(proofs).toEqual([0, 0, 1, 1]);
  });

  it('is sent ten times in a burst, and then once a minute', () => {
    const { sentAfter, change } = setUp();
    const counts = Array.from({ length: 11 }, (_, port) => {
      change(port, port + 1);
      return sentAfter(port === 0 ? 10_000 : 2_000).length;
    });
    expect([counts.join(''), sentAfter(36_000), sentAfter(6_000)]).toEqual(['11111111110', [], [10]]);
  });

  it('goes only to connected peers that offer storage and have a channel', () => {
    const [unwanted, empty, stopped, lacking] = [setUp(), setUp(), setUp(), setUp()];
    unwanted.world.isWanted = false;
    empty.world.content = { ...backupAt(1), channels: [] };
    stopped.copies.stop();
    lacking.world.stores = false;
    lacking.copies.peerChanged(peer, true);
    expect(stopped.clock.pending).toBe(0);
    stopped.returns(backupAt(1, 2));
    expect([unwanted, empty, stopped, lacking].flatMap(({ sentAfter }) => sentAfter(60_000))).toEqual([]);
    expect(lacking.states()).toEqual(['unsupported']);
    lacking.world.isUp = false;
    expect(lacking.states()).toEqual(['none']);
  });
});
