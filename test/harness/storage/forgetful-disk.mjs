/**
 * Loaded with `--import`, this keeps a daemon's writes to its redo log in memory until a slow sync ends. So `kill -9` is
 * a loss of power for that file. SQLite's own files need no such help, since it syncs them before a commit returns.
 *
 * A file `disk-fault` beside the log changes the syncs: with `lies` they store nothing, and with `fails` they fail.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';

const SYNC_MS = 15;

const real = { ...fs };
/** Holds each open log by its descriptor. */
const logs = new Map();

const faultOf = ({ faultPath }) => (real.existsSync(faultPath) ? real.readFileSync(faultPath, 'utf8') : undefined);

function store(file, writes) {
  for (const write of writes.filter(({ isStored }) => !isStored)) {
    real.writeSync(file, write.bytes, 0, write.bytes.length, write.at);
    write.isStored = true;
  }
  const log = logs.get(file);
  log.writes = log.writes.filter(({ isStored }) => !isStored);
}

fs.openSync = (path, flags, mode) => {
  const file = real.openSync(path, flags, mode);
  if (String(path).endsWith('.db-redo') && flags === 'w')
    logs.set(file, { writes: [], faultPath: join(dirname(path), 'disk-fault') });
  return file;
};

fs.closeSync = (file) => {
  logs.delete(file);
  real.closeSync(file);
};

fs.writeSync = (file, ...rest) => {
  if (!logs.has(file)) return real.writeSync(file, ...rest);
  const [buffer, offset, , at] = rest;
  const bytes = Buffer.from(buffer.subarray(offset));
  logs.get(file).writes.push({ bytes, at, isStored: false });
  return bytes.length;
};

fs.fdatasyncSync = (file) => (logs.has(file) ? store(file, logs.get(file).writes) : real.fdatasyncSync(file));

fs.fdatasync = (file, done) => {
  const log = logs.get(file);
  if (log === undefined) return real.fdatasync(file, done);
  // A sync promises nothing about the writes that come while it runs.
  const writes = [...log.writes];
  setTimeout(() => {
    const fault = faultOf(log);
    if (fault === 'fails')
      return done(Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO', errno: -5 }));
    if (fault !== 'lies') store(file, writes);
    done(null);
  }, SYNC_MS);
};

syncBuiltinESMExports();
