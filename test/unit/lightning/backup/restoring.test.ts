import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { KNOWN_BLOCKS } from '../../../../src/bitcoin/chain/identity.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { settled, VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { encodeBackup } from '../../../../src/lightning/backup/backup-codec.ts';
import { Backups } from '../../../../src/lightning/backup/backups.ts';
import { birthdayOf, firstHeightOfSeed } from '../../../../src/lightning/backup/birthday.ts';
import { encodePeerBackup } from '../../../../src/lightning/backup/peer-backup-codec.ts';
import { PeerBackupRestorer } from '../../../../src/lightning/backup/peer-backup-restorer.ts';
import { PeerBackupStore } from '../../../../src/lightning/backup/peer-backup-store.ts';
import { backupChannel, contentOf, FakeBackupFile, nonce, ownerOf } from '../../../harness/backup/fixtures.ts';
import {
  fake,
  fakeAlarms,
  fakeChannel,
  fakeChannels,
  fakeLogger,
  fakeTurn,
  filled,
  type Fake,
} from '../../../harness/fakes.ts';

const signer = signerOf('alice');
const owner = ownerOf('alice');
const lost = [
  backupChannel('alice', 2, { addresses: ['/ip4/127.0.0.1/tcp/1', '/ip4/127.0.0.1/tcp/2', '/ip4/127.0.0.1/tcp/3'] }),
  backupChannel('alice', 4),
];
const stream = {
  channelIndex: 5,
  funding: { txid: filled(5), outputIndex: 0 },
  capacitySat: 9_000n,
  expiryHeight: 900,
  payee: 'payee',
  payeeKey: signerOf('bob').node.nodeId,
  payeeSalt: filled(1, 16),
  openedAtHeight: 300,
  createdAtMs: 1,
};
const textOf = (channels: Fake[], more = {}) =>
  encodeBackup({ ...contentOf('alice', channels), ...more }, owner, nonce);
const blockAt = async (height: number) => ({ height, hash: `block ${height}` });

/** The chain is at block 500. `done` lists what a restore changes. */
function partsOf({ tip, list = [], known = [], nextIndex = 0, ...rest }: Fake = {}) {
  const done: string[] = [];
  const note = (text: string) => void done.push(text);
  const turn = fakeTurn();
  const recover = (channels: Fake[], _hash: Fake, next: number) =>
    note(`recover [${channels.map((each) => each.channelIndex)}] next ${next}`);
  const inTurn = async (work: Fake) => {
    work(turn);
    turn.commit();
  };
  return fake({
    done,
    signer,
    chainName: 'regtest',
    clock: new VirtualClock(),
    logger: fakeLogger(),
    alarms: fakeAlarms(),
    randomBytes: (size: number) => filled(0xff, size),
    onWritten: vi.fn(),
    chain: { tip: () => blockAt(500), blockAt },
    channels: {
      ...fakeChannels(list),
      nextIndex,
      known: () => known,
      storedIndexes: () => known.map((data: Fake) => data.channelIndex),
      stored: (index: number) => known.find((data: Fake) => data.channelIndex === index),
      endedIndexes: () => [],
      recover,
    },
    streams: { all: () => [], get: () => undefined, put: () => note('stream'), blockConnected: vi.fn() },
    streamStore: { known: () => [], damaged: () => [] },
    wallet: {
      reports: { firstHeight: () => undefined },
      widerGapNeeded: () => undefined,
      watchForRestore: (gap: number) => note(`gap ${gap}`),
    },
    follower: { undoStaleBlocks: async () => {} },
    feed: { tip, rewindTo: ({ height }: Fake) => note(`rewind ${height}`) },
    peers: { suggestAddress: vi.fn(), connect: vi.fn(), isUp: () => true, disconnect: vi.fn() },
    dispatcher: { inTurn, run: inTurn },
    ...rest,
  });
}

describe('a start', () => {
  const tip = { height: 400 };
  const unknownPast = `recover [] next ${2 ** 30 + 2 ** 29 - 1}`;

  it.each<Fake[]>([
    ['with a new seed', {}, {}, []],
    ['with a seed that it found', { seed: 'found' }, {}, [unknownPast]],
    ['with the words of a seed', { seed: 'restored' }, {}, ['gap 20000', unknownPast, 'rewind 0']],
    ['that is not the first, with a found seed', { seed: 'found' }, { tip }, []],
    ['that is not the first, with the words', { seed: 'restored' }, { tip }, []],
    ['with a rescan', { scanFromHeight: 300 }, { tip, nextIndex: 3 }, ['gap 20000', 'rewind 299']],
    ['with a rescan above its own tip', { scanFromHeight: 450 }, { tip, nextIndex: 3 }, ['gap 20000', 'rewind 400']],
    ['with a wider gap', { addressGap: 7 }, { tip, nextIndex: 3 }, ['gap 7', 'rewind 0']],
    ['with a backup', { backup: textOf(lost) }, {}, ['gap 20000', 'recover [2,4] next 100010', 'rewind 99']],
    [
      'with a backup and an earlier height',
      { backup: textOf(lost), scanFromHeight: 50 },
      { known: [lost[0]] },
      ['gap 20000', 'recover [4] next 100010', 'rewind 49'],
    ],
    [
      'with a backup of a channel and a stream channel',
      { backup: textOf([lost[0]], { streams: [stream] }) },
      {},
      ['gap 20000', 'recover [2] next 100010', 'stream', 'rewind 99'],
    ],
    ['with a backup of known channels', { backup: textOf(lost) }, { known: lost }, []],
    ['with a backup of a known stream channel', { backup: textOf([], { streams: [stream] }) }, { known: [stream] }, []],
    ['with an empty backup', { backup: textOf([]) }, {}, ['gap 20000', 'recover [] next 100010', 'rewind 99']],
    ['that is not the first, with an empty backup', { backup: textOf([]) }, { tip }, []],
  ])('%s restores and rescans only what may be missing', async (_, recovery, given, done) => {
    const parts = partsOf(given);
    await new Backups(parts).start(recovery);
    expect(parts.done).toEqual(done);
  });

  it.each<Fake[]>([[{ backup: textOf(lost) }], [{ scanFromHeight: 300 }]])(
    'refuses old blocks for a node with channels of its own (%#)',
    async (recovery) => {
      const parts = partsOf({ list: [fakeChannel(9)] });
      await expect(new Backups(parts).start(recovery)).rejects.toMatchObject({ code: 'backup_node_in_use' });
      expect(parts.done).toEqual([]);
      const restored = partsOf({ list: [fakeChannel(9, { lifecycle: 'closed', data: { isRecovered: true } })] });
      await new Backups(restored).start(recovery);
      expect(restored.done).toContain('gap 20000');
    },
  );

  it("stores each restored peer's first address, and dials its addresses until one works", async () => {
    const parts = partsOf();
    parts.peers.connect.mockRejectedValueOnce(new Error('refused'));
    const backups = new Backups(parts);
    await backups.start({ backup: textOf([lost[0], { ...lost[1], addresses: [] }]) });
    await backups.reachPeers();
    const ports = (call: Fake) => call.mock.calls.map(([, address]: Fake) => address.at(-1));
    expect([ports(parts.peers.suggestAddress), ports(parts.peers.connect)]).toEqual([['1'], ['1', '2']]);
  });

  it('warns if it sets the backup of another seed aside, or if a restore needs a wider gap', async () => {
    const file = new FakeBackupFile();
    const warnings = async (parts: Fake) => {
      await new Backups(parts).start({});
      return parts.logger.lines;
    };
    file.text = encodeBackup(contentOf('bob', []), ownerOf('bob'), nonce);
    expect(await warnings(partsOf({ file }))).toEqual([expect.stringMatching(/^warn: .*set aside/)]);
    expect(await warnings(partsOf({ file }))).toEqual([]);
    const wide = partsOf();
    wide.wallet.widerGapNeeded = () => 30_000;
    expect(await warnings(wide)).toEqual([expect.stringContaining('--rescan-gap 30000')]);
  });

  it('accepts a backup file only if the database knows all its channels, closed ones too', async () => {
    const file = Object.assign(new FakeBackupFile(), { text: textOf(lost) });
    await expect(new Backups(partsOf({ file, known: [lost[0]] })).start({})).rejects.toMatchObject({
      code: 'backup_not_restored',
    });
    await new Backups(partsOf({ file, known: lost })).start({});
    expect(file.writes).toBe(1);
  });

  it('writes no file if the node stops while it reads its many channels', async () => {
    const [file, stopping] = [new FakeBackupFile(), new AbortController()];
    const parts = partsOf({ file, schedule: (run: () => void) => run() });
    parts.channels.all = () => Array.from({ length: 200 }, (_, index) => ({ index, lifecycle: 'opening' }));
    stopping.abort(new Error('stopped'));
    await expect(new Backups(parts).start({}, stopping.signal)).rejects.toThrow('stopped');
    expect(file.writes).toBe(0);
  });

  it('raises an alarm while the backup cannot be written, and tries again with each block', async () => {
    const file = Object.assign(new FakeBackupFile(), { failure: fake(new Error('the disk is full')) });
    const parts = partsOf({ file });
    const backups = new Backups(parts);
    const changed = vi.fn();
    backups.onChange(changed);
    await backups.start({});
    expect(parts.alarms.raised).toEqual({ 'backup_outdated backup': expect.stringContaining('the disk is full') });
    file.failure = undefined;
    backups.blockConnected();
    expect([parts.alarms.raised, parts.onWritten.mock.calls, changed.mock.calls.length]).toEqual([{}, [[0]], 1]);
    expect(backups.content().scanFromHeight).toBe(500 - 144);
  });

  it('leaves the past unknown after an old seed without a backup, until the node has had a channel', () => {
    const isUnknown = (nextIndex: number, known: Fake[]) => new Backups(partsOf({ nextIndex, known })).isPastUnknown;
    expect([isUnknown(2 ** 30 - 1, []), isUnknown(2 ** 30, []), isUnknown(2 ** 30, lost)]).toEqual([
      false,
      true,
      false,
    ]);
  });

  const main = KNOWN_BLOCKS['main']!;
  it.each<Fake[]>([
    ['the birthday of Runnel', undefined, {}, 910_000],
    ['the birth height', 950_000, {}, 950_000],
    ['no block before the birthday', 5, {}, 910_000],
    ['no later block than this version knows', 99_999_999, {}, main.height],
    ['the birthday on a shorter chain', 950_000, { tip: () => blockAt(main.height - 1) }, 910_000],
    ['the birthday on another chain', 950_000, { blockAt }, 910_000],
    ['the first block of a custom signet', 950_000, { light: { isCustomSignet: true } }, 0],
  ])('with the words of a seed scans from %s', async (_, birthHeight, chain, height) => {
    expect(
      await firstHeightOfSeed({ tip: async () => main, blockAt: async () => main, ...chain }, 'main', birthHeight),
    ).toBe(height);
  });

  it("scans the default signet from a light node's checkpoint, and else from its first block", () => {
    expect([birthdayOf('signet'), birthdayOf('signet', true) > 0, birthdayOf('main', true)]).toEqual([
      0,
      true,
      910_000,
    ]);
  });
});

describe('the restore from peer storage', () => {
  const content = contentOf(
    'alice',
    lost.map((each) => ({ ...each, openedAtHeight: each.openedAtHeight + 200 })),
  );
  const peer = hexOf(signerOf('bob').node.nodeId);

  function setUp(height = 500) {
    const database = openDatabase({ path: ':memory:' });
    onTestFinished(() => database.close());
    const list: Fake[] = [];
    const parts = partsOf({ list, nextIndex: 10 });
    const { recover } = parts.channels;
    parts.channels.handle = vi.fn();
    parts.channels.recover = (channels: Fake[], hash: Fake, next: number, turn: Fake) => {
      recover(channels, hash, next);
      for (const { channelIndex } of channels) {
        list.push(fakeChannel(channelIndex, { lifecycle: channelIndex === 2 ? 'fallenBehind' : 'closed' }));
        turn.dispatch({ to: 'channel', channelIndex });
      }
    };
    const scans: Fake[] = [];
    const follow = (from: Fake, take: Fake, fail: Fake, caughtUp: Fake) => {
      const stop = vi.fn();
      const reach = async (at: number) => {
        await take({ type: 'blockConnected', block: { ...(await blockAt(at)), transactions: [] } });
        caughtUp();
        await settled();
      };
      scans.push({ from: from.height, fail, reach, stop });
      return stop;
    };
    const feed = { height, tip: { hash: `block ${height}` }, tellChannels: vi.fn() };
    const [store, onRestored] = [new PeerBackupStore(database, new VirtualClock()), vi.fn()];
    const options = {
      ...parts,
      backups: new Backups(parts),
      store,
      onRestored,
      feed,
      chain: { follow },
      startChain: { blockAt },
    };
    const restorer = new PeerBackupRestorer(options);
    const take = async (from = peer, backup = content) => {
      const isNeeded = restorer.take(from, backup, encodePeerBackup(backup, owner, from, nonce));
      await settled();
      return isNeeded;
    };
    const states = () => restorer.progress().map(({ state }) => state);
    return { ...options, restorer, options, scans, take, states };
  }

  it('skips the indexes at once, scans from 144 blocks before the oldest channel, and adopts the channels at the tip', async () => {
    const { restorer, take, scans, states, done, onRestored, peers, store, channels, feed, streams } = setUp();
    const channelId = Uint8Array.from(lost[0]!.funding.txid, (byte, at) => (at === 31 ? byte ^ 1 : byte));
    expect([await take(), await take(), scans.map(({ from }: Fake) => from)]).toEqual([true, true, [302 - 144]]);
    await scans[0].reach(499);
    expect([states(), restorer.scannedHeight, restorer.expects(channelId), restorer.expects(filled(1))]).toEqual([
      ['scanning'],
      499,
      true,
      false,
    ]);
    expect(done.splice(0)).toEqual(['recover [] next 100010', 'recover [] next 100010']);
    await scans[0].reach(500);
    await scans[0].reach(500);
    expect([done, states(), onRestored.mock.calls]).toEqual([['recover [2,4] next 100010'], ['done'], [[peer]]]);
    expect([restorer.scannedHeight, restorer.expects(channelId), store.found()[0].blob]).toEqual([
      undefined,
      false,
      undefined,
    ]);
    const calls = [
      channels.handle,
      feed.tellChannels,
      streams.blockConnected,
      peers.suggestAddress,
      peers.disconnect,
      peers.connect,
      scans[0].stop,
    ];
    expect(calls.map((each) => each.mock.calls.length)).toEqual([2, 1, 1, 2, 1, 1, 1]);
  });

  it('needs no backup without lost channels, but takes over a higher next index', async () => {
    const { take, done, states } = setUp();
    for (const nextChannelIndex of [10, 11])
      expect(await take(peer, { ...content, channels: [], nextChannelIndex })).toBe(false);
    expect([done, states()]).toEqual([['recover [] next 11'], []]);
  });

  it('leaves out a channel whose funding transaction has not confirmed within 2016 blocks', async () => {
    const { take, scans, done } = setUp(302 + 2_016);
    await take();
    await scans[0].reach(302 + 2_016);
    expect([done.at(-1), await take()]).toEqual(['recover [4] next 100010', false]);
  });

  it('restores one backup after the other, and raises an alarm for one that fails', async () => {
    const { take, scans, states, alarms, restorer } = setUp();
    await take('02'.padEnd(66, 'a'));
    await take('02'.padEnd(66, 'b'));
    await take('02'.padEnd(66, 'c'));
    expect(states()).toEqual(['scanning', 'waiting', 'waiting']);
    scans[0].fail(new Error('the block is pruned'));
    await settled();
    await scans[1].reach(480);
    expect([restorer.scannedHeight, alarms.raised]).toEqual([
      480,
      { [`restore_failed ${'02'.padEnd(66, 'a')}`]: expect.stringContaining('pruned') },
    ]);
    await scans[1].reach(500);
    await take('02'.padEnd(66, 'd'), { ...content, channels: [backupChannel('alice', 6)] });
    expect([states(), scans.length]).toEqual([['failed', 'done', 'done', 'scanning'], 3]);
  });

  it('needs no rescan for backups that a larger one covers', async () => {
    const { take, scans, states } = setUp();
    const more = [6, 7, 8].map((index) => backupChannel('alice', index));
    await take('02'.padEnd(66, 'a'));
    for (const count of [1, 2, 3])
      await take('03'.padEnd(66, String(count)), { ...content, channels: more.slice(0, count) });
    await scans[0].reach(500);
    await scans[1].reach(500);
    expect([states(), scans.length]).toEqual([['done', 'done', 'done', 'done'], 2]);
  });

  it('ends without an alarm when the node stops, and goes on after the next start', async () => {
    const { take, scans, restorer, alarms, options } = setUp();
    await take();
    restorer.stop();
    expect(scans[0].stop).toHaveBeenCalled();
    scans[0].fail(new Error('stopped'));
    new PeerBackupRestorer(options).start();
    await settled();
    expect([alarms.raised, scans.length]).toEqual([{}, 2]);
  });
});
