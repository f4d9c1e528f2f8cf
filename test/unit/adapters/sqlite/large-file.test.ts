/** A start leaves the large tables of a large file to the check in the background. */
// @module-tag long
import { closeSync, mkdtempSync, openSync, readFileSync, readSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { checkInBackground, checkTables } from '../../../../src/adapters/sqlite/background-check.ts';
import { imageOf, restoreImage } from '../../../../src/adapters/sqlite/database-image.ts';
import { openNodeDatabase } from '../../../../src/adapters/sqlite/node-database.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import type { Database } from '../../../../src/common/storage/database.ts';
import { PAGE_BYTES } from '../../../../src/daemon/data-files.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';

let bytes: Buffer;
let path: string;

// Bob has paid, probed, forwarded and been paid, and has a payment, an invoice and a forward that wait.
beforeAll(async () => {
  const mesh = await Mesh.create({ seed: 'large', nodes: ['alice', 'bob', 'carol'], isStrict: false });
  const [alice, bob, carol] = [mesh.named('alice'), mesh.named('bob'), mesh.named('carol')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 300_000_000n }));
  await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n));
  await mesh.runFor(1_000);
  await mesh.mine(6);
  await mesh.runFor(120_000);
  for (const [payer, payee] of [
    [bob, alice],
    [alice, bob],
    [alice, carol],
  ] as const) {
    await mesh.outcome(mesh.pay(payer, payee, 5_000_000n));
    const { invoice } = await mesh.outcome(nodeApi(payee.node).holdinvoice({ amountMsat: 1_000_000n }));
    await mesh.outcome(nodeApi(payer.node).pay({ invoice: invoice!, timeoutSeconds: 1 }));
    await mesh.runFor(2_000);
  }
  await mesh.outcome(mesh.probe(bob, carol, 1_000n, false));
  await mesh.runFor(2_000);
  const { database } = bob;
  const columns = database.all<{ name: string }>("SELECT name FROM pragma_table_info('payments')");
  const copied: Record<string, string> = {
    payment_hash: "CAST(printf('%032d', value) AS BLOB)",
    description: "printf('%1500d', value)",
  };
  database.run(
    `INSERT INTO payments SELECT ${columns.map(({ name }) => copied[name] ?? name).join()}
     FROM json_each(?), payments WHERE state = 'succeeded'`,
    JSON.stringify(Array.from({ length: 3_000 }, (_, index) => index)),
  );
  const folder = mkdtempSync(join(tmpdir(), 'runnel-large-'));
  const file = openDatabase({ path: join(folder, 'runnel.db'), pageBytes: PAGE_BYTES });
  restoreImage(file, imageOf(database));
  file.close();
  bytes = readFileSync(file.path);
  rmSync(folder, { recursive: true });
  mesh.end();
});

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-large-'));
  path = join(folder, 'runnel.db');
  writeFileSync(path, bytes);
  return () => rmSync(folder, { recursive: true });
});

function start(): ReturnType<typeof openNodeDatabase> {
  const opened = openNodeDatabase(path, PAGE_BYTES);
  onTestFinished(() => opened.database.close());
  return opened;
}

/** Changes the middle one of a tree's leaves. */
function damage(tree: string, change: (page: Buffer) => unknown): void {
  const database = openDatabase({ path });
  const pages = database.all<{ at: number }>(
    "SELECT pgoffset AS at FROM dbstat WHERE name = ? AND pagetype = 'leaf'",
    tree,
  );
  database.close();
  const [{ at }, page, file] = [pages[pages.length >> 1]!, Buffer.alloc(PAGE_BYTES), openSync(path, 'r+')];
  readSync(file, page, 0, PAGE_BYTES, at);
  change(page);
  writeSync(file, page, 0, PAGE_BYTES, at);
  closeSync(file);
}

const zero = (page: Buffer): unknown => page.fill(0);
const loseEntry = (page: Buffer): unknown => page.writeUInt16BE(page.readUInt16BE(3) - 1, 3);
const flipKey = (page: Buffer): unknown => (page[page.readUInt16BE(8) + 20]! ^= 1);

/** Lets the check run for so many of its timers. Each slice seems to take long, so a pause follows it. */
async function check(database: Database, timers = 1_000): Promise<string | undefined> {
  let [nowMs, message, due] = [0, undefined as string | undefined, (): void => {}];
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 10));
  const setTimer = (_: number, callback: () => void): (() => void) => {
    due = callback;
    return () => {};
  };
  const stop = checkInBackground(database, (found) => (message = found), { now: () => 0, setTimer });
  for (let fired = 0; fired < timers; fired++) {
    due();
    await new Promise((resolve) => setImmediate(resolve));
  }
  stop();
  spy.mockRestore();
  return message;
}

it('finds nothing in a sound file, and looks each row up by its whole key', () => {
  const { database } = start();
  const all = vi.spyOn(database, 'all');
  const findings: string[] = [];
  const tables = [...checkTables(database, {}, (found) => findings.push(found))].map(({ table }) => table);
  expect(findings).toEqual([]);
  expect(tables).toEqual(expect.arrayContaining(['past_htlcs', 'payments', 'invoices', 'circuits', 'journal']));
  const statements = new Map(all.mock.calls.map(([sql, ...parameters]) => [sql, parameters]));
  const lookups = [...statements]
    .filter(([sql]) => sql.includes('is_sound'))
    .flatMap(([sql, parameters]) => database.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, ...parameters))
    .map(({ detail }) => detail);
  expect(lookups).toContainEqual(expect.stringContaining('circuits_outgoing (outgoing_channel=? AND rowid=?)'));
  expect(lookups.filter((detail) => /^SCAN b|TEMP B-TREE/.test(detail))).toEqual([]);
});

it.each([
  ['a zeroed page', zero],
  ['a lost entry', loseEntry],
  ['a flipped bit', flipKey],
])('starts with %s in an index of history, finds it later, and repairs it at the next start', async (_, change) => {
  damage('sqlite_autoindex_payments_1', change);
  const { database, repaired } = start();
  expect(repaired).toBeUndefined();
  expect(await check(database)).toBe(`${path} has damage in an index of payments`);
  database.close();
  const next = start();
  expect(next.repaired).toContain('was damaged');
  expect(await check(next.database)).toBeUndefined();
});

it('finds a damaged table although it is restarted often, and refuses it from then on', async () => {
  damage('payments', zero);
  const messages: (string | undefined)[] = [];
  while (messages.at(-1) === undefined && messages.length < 20) {
    const { database } = start();
    messages.push(await check(database, 25));
    database.close();
  }
  expect([messages[0], messages.at(-1)]).toEqual([undefined, `${path} has damage in the table payments`]);
  expect(start).toThrow('its table payments cannot be read');
  expect(() => openDatabase({ path })).toThrow('is damaged');
});

it('checks the whole file after a statement has met damage', () => {
  damage('payments', zero);
  const database = openDatabase({ path });
  expect(() => database.all('SELECT * FROM payments')).toThrow('malformed');
  database.close();
  expect(() => openDatabase({ path })).toThrow('is damaged');
});

it.each(['payments_in_flight', 'circuits_live', 'invoices_by_state', 'past_htlcs_last'])(
  'repairs %s at once if it has lost an entry',
  (index) => {
    damage(index, loseEntry);
    expect(start().repaired).toContain('was damaged');
  },
);

it('refuses a damaged table of what is live at once', () => {
  damage('htlcs', zero);
  expect(start).toThrow('its table htlcs cannot be read');
});
