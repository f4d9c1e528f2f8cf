/** Starts a node on damaged, mixed and earlier files while its peers are away, and looks at what it broadcasts. */
// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { ownCommitment } from '../../src/api/answers/closing/pending-api.ts';
import { PAGE_BYTES } from '../../src/daemon/data-files.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { askedCases, effort } from '../harness/effort.ts';
import { historyOfBob, type History } from '../harness/storage/history.ts';
import { FILE_NAMES, type Files } from '../harness/storage/node-on-files.ts';

const FAULTS = effort({ usual: 60, thorough: 1_000 });
const SECTOR_BYTES = 512;

type Outcome = 'refused' | 'repaired' | 'doubted' | 'harmless' | 'revoked by the owner' | 'revoked by itself';

let history: History;
/** The last trial's start has thrown this. */
let refusal = '';

beforeAll(async () => void (history = await historyOfBob()));
afterAll(() => {
  history.bob.remove();
  history.mesh.end();
});

const api = () => nodeApi(history.bob.self.node);
const channels = () => [...history.bob.self.node.channels.all()];
const hasBroadcast = (channel: ReturnType<typeof channels>[number]): boolean =>
  history.bob.self.broadcasts.has(displayTxid(ownCommitment(channel)?.txid ?? new Uint8Array(32)));

async function start(files: Files): Promise<void> {
  const { bob, mesh, backup } = history;
  bob.self.broadcasts.clear();
  bob.self.backup = backup;
  await bob.start(files);
  await mesh.runFor(40_000);
}

const forceClose = (index: number): Promise<unknown> =>
  history.mesh.outcome(
    api()
      .channels({})
      .then(({ channels: all }) => api().close({ channel: all[index]!.channelId, force: true })),
  );

/** Lets the node judge its deadlines, and then has its owner force close all channels. */
async function trial(files: Files): Promise<Outcome> {
  try {
    await start(files);
  } catch (error) {
    refusal = String(error);
    return 'refused';
  }
  expect(history.bob.self.isUp, history.mesh.problems.join()).toBe(true);
  const old = channels().filter(({ index, data }) => data.localCommitmentNumber < history.numbers.get(index)!);
  if (old.some(hasBroadcast)) return 'revoked by itself';
  const { alarms, unverifiedChannels } = history.bob.self.node;
  const isSuspect = channels().some((channel) => unverifiedChannels.stateOf(channel) === 'suspect');
  for (const place of channels().keys()) await forceClose(place).catch(() => {});
  await history.mesh.runFor(1_000);
  if (old.some(hasBroadcast)) return 'revoked by the owner';
  if (alarms.list().some(({ code }) => code === 'storage_repaired')) return 'repaired';
  return isSuspect ? 'doubted' : 'harmless';
}

function flipped(bytes: Buffer, places: readonly number[], bit = 0): Buffer {
  const copy = Buffer.from(bytes);
  for (const at of places) copy[at]! ^= 1 << bit;
  return copy;
}

/** Flips a bit in the last byte of each occurrence, since free pages may hold earlier forms of a row. */
function flippedIn(files: Files, wanted: string | Uint8Array): Files {
  const [file, length] = [files['runnel.db']!, Buffer.from(wanted).length];
  const places: number[] = [];
  for (let at = file.indexOf(wanted); at >= 0; at = file.indexOf(wanted, at + 1)) places.push(at + length - 1);
  expect(places).not.toEqual([]);
  return { ...files, 'runnel.db': flipped(file, places) };
}

async function withoutRootOf(name: string): Promise<Files> {
  const { stopped } = history.latest;
  await history.bob.start(stopped);
  const sql = 'SELECT rootpage FROM sqlite_schema WHERE name = ?';
  const { rootpage } = history.bob.self.node.options.database.get<{ rootpage: number }>(sql, name)!;
  return {
    ...stopped,
    'runnel.db': Buffer.from(stopped['runnel.db']!).fill(0, (rootpage - 1) * PAGE_BYTES, rootpage * PAGE_BYTES),
  };
}

/** Zeroes the page with an early or the last row of a channel's journal, or with a former form of that row. */
function withoutJournalPage(order: 'ASC' | 'DESC'): Files {
  const { stopped } = history.latest;
  const file = Buffer.from(stopped['runnel.db']!);
  const path = join(mkdtempSync(join(tmpdir(), 'runnel-journal-')), 'runnel.db');
  onTestFinished(() => rmSync(dirname(path), { recursive: true }));
  writeFileSync(path, file);
  const database = openDatabase({ path, readonly: true });
  const sql = `SELECT hash FROM journal WHERE channel_index = 0 ORDER BY sequence ${order} LIMIT 1 OFFSET ${order === 'ASC' ? 6 : 0}`;
  const { hash } = database.get<{ hash: Uint8Array }>(sql)!;
  database.close();
  for (let at = file.indexOf(hash); at >= 0; at = file.indexOf(hash))
    file.fill(0, at - (at % PAGE_BYTES), at - (at % PAGE_BYTES) + PAGE_BYTES);
  return { ...stopped, 'runnel.db': file };
}

describe('a node whose files are not the latest', () => {
  const { killed, log } = { killed: () => history.latest.killed, log: () => history.latest.killed['runnel.db-wal']! };

  it.each<[string, () => Files, RegExp]>([
    [
      'a flipped bit in its write-ahead log',
      () => ({ ...killed(), 'runnel.db-wal': flipped(log(), [log().length >> 1]) }),
      /lacks its last changes/,
    ],
    ['no write-ahead log', () => ({ ...killed(), 'runnel.db-wal': undefined }), /lacks its last changes/],
    ['a lone copy of its main file', () => ({ 'runnel.db': killed()['runnel.db'] }), /copied from a running node/],
    [
      'an earlier database',
      () => ({ ...history.earlier.stopped, 'last-commit': killed()['last-commit'] }),
      /lacks its last changes/,
    ],
    [
      'an earlier main file beside the newest log',
      () => ({ ...killed(), 'runnel.db': history.earlier.stopped['runnel.db'] }),
      /damaged/,
    ],
  ])('refuses %s, and advises no older copy', async (_name, files, reason) => {
    expect(await trial(files())).toBe('refused');
    expect(refusal).toMatch(reason);
    expect(refusal).toContain('never put an older copy in its place');
  });

  it("refuses another node's database", async () => {
    expect(await trial(history.foreign)).toBe('refused');
    expect(refusal).toContain('belongs to another node');
  });

  it('broadcasts nothing without `last-commit`, until the owner confirms the state', async () => {
    await start({ ...history.latest.stopped, 'last-commit': undefined });
    expect((await history.mesh.outcome(api().channels({}))).channels.map(({ doubt }) => doubt)).toEqual([
      'suspect',
      'suspect',
    ]);
    await expect(forceClose(1)).rejects.toMatchObject({ code: 'state_unconfirmed' });
    expect(channels().map(hasBroadcast)).toEqual([false, false]);
    await history.mesh.outcome(api().confirmstate({}));
    await history.mesh.runFor(1_000);
    expect(channels().map(hasBroadcast)).toEqual([true, false]);
  });

  it('does not stake its balance for a small HTLC of a snapshot, and says so', async () => {
    await start(history.earlier.running[1]!);
    expect(channels().map(({ lifecycle }) => lifecycle)).toEqual(['failed', 'normal']);
    expect(channels().map(hasBroadcast)).toEqual([false, false]);
    expect(history.bob.self.node.alarms.list()).toContainEqual(
      expect.objectContaining({ code: 'state_unconfirmed', channelIndex: 0 }),
    );
    const [withheld] = (await history.mesh.outcome(api().pending({}))).channels;
    expect(withheld?.text).toContain('is not broadcast');
    await expect(history.mesh.outcome(api().close({ channel: withheld!.channelId }))).rejects.toMatchObject({
      hint: expect.stringContaining('confirmstate'),
    });
  });
});

describe('a node whose files are the latest', () => {
  it('has no doubt after a clean stop', async () => {
    await start(history.latest.stopped);
    expect(channels().map(hasBroadcast)).toEqual([true, false]);
  });

  it('force closes after a crash for an owner whose peers are gone, after a warning', async () => {
    await start(history.latest.killed);
    const [, { channelId: channel }] = (await history.mesh.outcome(api().channels({}))).channels as [
      unknown,
      { channelId: string },
    ];
    const estimate = await history.mesh.outcome(api().estimatefee({ action: 'close', channel, force: true }));
    expect(estimate.doubtWarning).toContain('did not shut down cleanly');
    for (const place of [0, 1]) await forceClose(place);
    await history.mesh.runFor(1_000);
    expect(channels().map(hasBroadcast)).toEqual([true, true]);
  });

  it.each<[string, () => Promise<Files> | Files]>([
    ['a zeroed page of an index', () => withoutRootOf('invoices_by_time')],
    ['a zeroed page of the gossip', () => withoutRootOf('gossip_updates')],
    ['a zeroed page early in a journal', () => withoutJournalPage('ASC')],
    ['a flipped bit in a balance', () => flippedIn(history.latest.stopped, '"toLocalMsat":{"$n":"7')],
    [
      'a flipped bit in the payment hash of an HTLC',
      () => flippedIn(history.latest.stopped, Buffer.concat([Buffer.of(0x0f, 0x42, 0x40), history.heldHash])),
    ],
  ])('repairs %s, and keeps its channels as they were', async (_name, damaged) => {
    const shown = async () =>
      (await history.mesh.outcome(api().channels({}))).channels.map(({ localMsat, closing }) => [
        localMsat,
        closing?.txid,
      ]);
    await start(history.latest.stopped);
    const sound = await shown();
    await start(await damaged());
    expect(history.bob.self.node.alarms.list().map(({ code }) => code)).toContain('storage_repaired');
    expect(await shown()).toEqual(sound);
    await start(await history.bob.stop());
    expect(history.bob.self.node.alarms.list().map(({ code }) => code)).not.toContain('storage_repaired');
  });

  it('refuses a zeroed page at the end of a journal', async () => {
    expect(await trial(withoutJournalPage('DESC'))).toBe('refused');
    expect(refusal).toMatch(/the journal of the channel with the index \d+ cannot be read/);
  });

  it('starts with a flipped bit in the name of a migration', async () => {
    await start(flippedIn(history.latest.stopped, 'checksums of rows'));
    expect(channels().map(hasBroadcast)).toEqual([true, false]);
  });

  it('refuses a zeroed page of the channels', async () => {
    expect(await trial(await withoutRootOf('channels'))).toBe('refused');
    expect(refusal).toContain('its table channels cannot be read');
  });
});

it(`broadcasts no revoked commitment after ${FAULTS} random faults, unless \`last-commit\` is old too`, async () => {
  const { earlier, latest, foreign } = history;
  const counts: Record<string, Partial<Record<Outcome, number>>> = {};
  for (let seed = 1; seed <= FAULTS; seed++) {
    const random = new Seeded(`disk ${seed}`);
    const files = { ...random.pick([latest.killed, latest.stopped]) };
    const name = random.pick(
      ([...FILE_NAMES, 'runnel.db', 'runnel.db'] as const).filter((each) => files[each]?.length),
    );
    const bytes = files[name]!;
    const at = random.below(bytes.length);
    const sector = at - (at % SECTOR_BYTES);
    const copy = random.pick([...earlier.running, earlier.stopped]);
    const kind = random.pick([
      'flipped bit',
      'flipped bit',
      'zeroed sector',
      'lost file',
      'foreign file',
      'some files earlier',
      'all files earlier',
    ]);
    if (kind === 'flipped bit') files[name] = flipped(bytes, [at], random.below(8));
    if (kind === 'zeroed sector')
      files[name] = Buffer.from(bytes).fill(0, sector, Math.min(sector + SECTOR_BYTES, bytes.length));
    if (kind === 'lost file') files[name] = undefined;
    if (kind === 'foreign file') files[name] = foreign[name];
    if (kind === 'some files earlier')
      for (const each of random.shuffled(FILE_NAMES).slice(random.between(1, 2))) files[each] = copy[each];
    const outcome = await trial(kind === 'all files earlier' ? copy : files);
    const isNoteOld = kind === 'all files earlier' || files['last-commit'] === copy['last-commit'];
    if (!isNoteOld) expect(outcome, `seed ${seed}: ${kind}, ${name}`).not.toMatch(/revoked/);
    if (copy !== earlier.stopped) expect(outcome, `seed ${seed}: ${kind}, ${name}`).not.toBe('revoked by itself');
    // A whole copy is what a crash at that moment would have left.
    if (kind === 'all files earlier') expect(outcome, refusal).not.toBe('refused');
    counts[kind] = { ...counts[kind], [outcome]: (counts[kind]?.[outcome] ?? 0) + 1 };
  }
  if (askedCases !== undefined) process.stdout.write(`${JSON.stringify(counts)}\n`);
});
