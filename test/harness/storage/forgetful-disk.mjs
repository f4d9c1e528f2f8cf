/**
 * Loaded with `--import`, this keeps a daemon's writes to `last-commit` in memory until a sync. So `kill -9` is a loss of
 * power for that file. SQLite's own files need no such help, since it syncs them before a commit returns.
 *
 * While a file `disk-fault` lies beside it, the writes fail.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';

const real = { ...fs };
/** Holds each open file by its descriptor. */
const files = new Map();

fs.openSync = (path, flags, mode) => {
  const file = real.openSync(path, flags, mode);
  if (String(path).endsWith('last-commit') && flags === 'r+')
    files.set(file, { faultPath: join(dirname(path), 'disk-fault') });
  return file;
};

fs.closeSync = (file) => {
  files.delete(file);
  real.closeSync(file);
};

fs.writeSync = (file, ...rest) => {
  const held = files.get(file);
  if (held === undefined) return real.writeSync(file, ...rest);
  if (real.existsSync(held.faultPath))
    throw Object.assign(new Error('EIO: i/o error, write'), { code: 'EIO', errno: -5 });
  held.write = rest;
  return rest[0].length;
};

fs.fsyncSync = (file) => {
  const write = files.get(file)?.write;
  if (write !== undefined) real.writeSync(file, ...write);
  real.fsyncSync(file);
};

syncBuiltinESMExports();
