import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { archiveFilesIn } from '../../../src/adapters/files/archive-files.ts';
import { lockDataFolder } from '../../../src/adapters/files/lock.ts';
import { openNodeDatabase, takeDatabase } from '../../../src/adapters/sqlite/node-database.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { readAcceptedDamage } from '../../../src/daemon/doctor/accepted-damage.ts';
import { NODE_MIGRATIONS } from '../../../src/features/all/node.ts';
import { dataDir, makeFolder, runnel, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

/** Returns the path of a month's file with three lines, of which the first is damaged. */
function damagedFolder(): string {
  openDatabase({ path: join(dataDir, 'runnel.db') }).close();
  const files = archiveFilesIn(dataDir);
  for (const id of [1, 2, 3]) files.append('2026-03', `{"id":${id}}\n`);
  const bytes = readFileSync(files.fileOf('2026-03'));
  bytes[10]! |= 0b110;
  writeFileSync(files.fileOf('2026-03'), bytes);
  return files.fileOf('2026-03');
}

it('reports a damaged file beside a running node, and refuses to recover it', async () => {
  const path = damagedFolder();
  const before = readFileSync(path);
  onTestFinished(lockDataFolder(dataDir).release);
  const { status, stdout, stderr } = await runnel('doctor', '--data');
  expect(status).toBe(1);
  expect(stdout).toMatch(/^FAILED +archive +2026-03.jsonl.gz has a damaged part.* 2 intact lines.*--recover-archive/m);
  expect(stderr).toMatch(/checking the database: \d+%\n[^]*checking the archive: \d+%\n/);
  expect(await runnel('doctor', '--recover-archive')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('`runnel stop`'),
  });
  expect([readdirSync(join(dataDir, 'archive')), readFileSync(path)]).toEqual([['2026-03.jsonl.gz'], before]);
});

it('recovers the lines after the damage, and then finds none', async () => {
  const path = damagedFolder();
  expect(await runnel('doctor', '--recover-archive')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^warning +archive .* 2 intact lines.* kept as 2026-03.jsonl.gz.damaged-1/),
  });
  expect(gunzipSync(readFileSync(path)).toString()).toBe('{"id":2}\n{"id":3}\n');
  const { stdout } = await runnel('doctor', '--data', '--json');
  expect(JSON.parse(stdout).checks).toEqual([
    expect.objectContaining({ name: 'database' }),
    { name: 'archive', status: 'ok', message: 'no damage in 1 file with 2 lines' },
  ]);
});

it('continues after a file that cannot be read', async () => {
  damagedFolder();
  mkdirSync(join(dataDir, 'archive', '2026-01.jsonl.gz'));
  expect((await runnel('doctor', '--data')).stdout).toMatch(
    /2026-01.jsonl.gz cannot be read.*\n.*2026-03.jsonl.gz has/,
  );
});

it('fails for a database that the node would refuse as an earlier copy', async () => {
  const path = join(dataDir, 'runnel.db');
  const run = () => takeDatabase(openNodeDatabase(path, 1_024).database, 'id', () => {}).close();
  run();
  copyFileSync(path, `${path}.old`);
  run();
  expect((await runnel('doctor', '--data')).status).toBe(0);
  copyFileSync(`${path}.old`, path);
  expect(await runnel('doctor', '--data')).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/FAILED.*lacks its last changes/),
  });
});

it('does not advise a restart for a row that a repair could not read', async () => {
  const path = join(dataDir, 'runnel.db');
  const database = openDatabase({ path });
  database.execute("CREATE TABLE notes (text TEXT) STRICT; INSERT INTO notes VALUES ('a note')");
  database.close();
  const bytes = readFileSync(path);
  // The row's header now declares a longer text than the row has.
  bytes[bytes.indexOf('a note') - 1]! ^= 0x40;
  writeFileSync(path, bytes);
  const { status, stdout } = await runnel('doctor', '--data');
  expect([status, stdout]).toEqual([1, expect.stringContaining('close its channels before you stop it')]);
});

it('names a folder that is missing, and a node that is on another machine', async () => {
  const missing = await runnel('--datadir', join(dataDir, 'typo'), 'doctor', '--recover-archive');
  expect([missing.status, missing.stderr, readdirSync(dataDir)]).toEqual([1, expect.stringContaining('typo'), []]);
  expect(await runnel('--host', 'node.invalid', 'doctor', '--data')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining("the node's own machine"),
  });
});

it('accepts the damaged rows that it finds, keeps them, and still fails for new damage', async () => {
  const path = join(dataDir, 'runnel.db');
  const database = openDatabase({ path });
  onTestFinished(() => database.close());
  for (const [component, list] of Object.entries(NODE_MIGRATIONS)) database.migrate(component, list);
  const damage = (htlc: string) => database.run('INSERT INTO missed_htlcs VALUES (?, -77, 1, 1, NULL, NULL)', htlc);
  damage('first');
  expect(await runnel('doctor', '--data')).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/FAILED.*missed_htlcs\/first[^]*`runnel.* doctor --accept-damage`/),
  });
  expect(await runnel('doctor', '--accept-damage')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^warning.*missed_htlcs\/first[^]*restart/),
  });
  expect(await runnel('doctor', '--data', '--strict')).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('apart from 1 accepted row'),
  });
  expect([database.all('SELECT 1 FROM missed_htlcs').length, [...readAcceptedDamage(dataDir)]]).toEqual([
    1,
    ['missed_htlcs/first'],
  ]);

  damage('second');
  const { status, stdout } = await runnel('doctor', '--data');
  expect([status, stdout.includes('/first'), stdout.includes('/second')]).toEqual([1, false, true]);
  database.run("INSERT INTO chain_tip (id, height, hash, checksum) VALUES (0, 7, 'nonsense', 77)");
  expect(await runnel('doctor', '--accept-damage')).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/FAILED.*chain_tip/),
  });
});
