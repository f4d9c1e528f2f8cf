/**
 * Manages the two files in the data folder with which a client on this machine finds the daemon and proves its access.
 */
import { readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { parseJson } from '../../../protocols/parse-json.ts';
import { pastedId } from '../../common/input/clean.ts';
import { nodeCrypto } from '../process/on-demand.ts';
import { writeFileDurably } from './files.ts';

/** This file holds the token: 32 random bytes in hex. Only its owner can read it. */
export const TOKEN_FILE = 'api-token';
/** This file holds the address of the running daemon's API. */
export const API_FILE = 'api.json';

/** Thrown if one of these files is missing, damaged or readable by others. */
export class ApiAccessError extends RunnelError {}

const REPLACE_TOKEN = 'restart the node, which then makes a new one';

interface ApiFile {
  readonly host: '127.0.0.1';
  readonly port: number;
  readonly pid: number;
}

/** Every command reads this file, and most need no zod. */
function isApiFile(json: unknown): json is ApiFile {
  const { host, port = 0, pid } = Object(json) as Partial<ApiFile>;
  return host === '127.0.0.1' && Number.isInteger(port) && port >= 1 && port <= 65_535 && Number.isSafeInteger(pid);
}

/**
 * Loads the API's token. Makes a new one if there is none, or if the old one is damaged or others could read it;
 * `onReplaced` then gets the reason. Throws `ApiAccessError` if the file cannot be read, and `StorageError` if it
 * cannot be written.
 */
export function loadOrCreateToken(dataDir: string, onReplaced: (problem: string) => void = () => {}): string {
  const path = join(dataDir, TOKEN_FILE);
  try {
    const found = readToken(path);
    if (found !== undefined) return found;
  } catch (error) {
    if (!(error instanceof ApiAccessError) || error.code === 'api_token_unreadable') throw error;
    onReplaced(error.message);
  }
  const token = nodeCrypto().randomBytes(32).toString('hex');
  writeFileDurably(path, `${token}\n`);
  return token;
}

function readToken(path: string): string | undefined {
  let text: string;
  let mode: number;
  try {
    text = readFileSync(path, 'utf8').trim();
    mode = statSync(path).mode & 0o777;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new ApiAccessError(
      'api_token_unreadable',
      `${path} cannot be read: ${(error as Error).message}`,
      { path },
      { cause: error },
    );
  }
  if (!/^[0-9a-f]{64}$/.test(pastedId(text))) {
    throw new ApiAccessError(
      'api_token_damaged',
      `${path}: expected 64 hex digits, got something else; ${REPLACE_TOKEN}`,
      { path },
    );
  }
  // Windows has no such file modes.
  if (process.platform !== 'win32' && (mode & 0o077) !== 0) {
    throw new ApiAccessError(
      'api_token_exposed',
      `${path}: expected mode 600, got ${mode.toString(8)}, so other users may have read the token; ${REPLACE_TOKEN}`,
      { path, mode: mode.toString(8) },
    );
  }
  return text;
}

/** Compares two tokens in a time that does not reveal where they differ. The length of a token is no secret. */
export function sameToken(expected: string, given: string): boolean {
  const [ours, theirs] = [Buffer.from(expected), Buffer.from(given)];
  return ours.length === theirs.length && nodeCrypto().timingSafeEqual(ours, theirs);
}

/** Writes the file with the API's address. `removeApiFile` removes it when the daemon stops. */
export function writeApiFile(dataDir: string, port: number): void {
  const content = { host: '127.0.0.1', port, pid: process.pid } satisfies ApiFile;
  writeFileDurably(join(dataDir, API_FILE), `${JSON.stringify(content)}\n`);
}

export function removeApiFile(dataDir: string): void {
  rmSync(join(dataDir, API_FILE), { force: true });
}

/**
 * Finds the address and the token of the daemon of a data folder. Returns undefined if no daemon runs. Throws
 * `ApiAccessError` if the files are damaged or this user cannot read them.
 */
export function findApi(dataDir: string): { readonly url: string; readonly token: string } | undefined {
  const path = join(dataDir, API_FILE);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw new ApiAccessError(
      'api_file_unreadable',
      `${path} cannot be read: ${(error as Error).message}`,
      { path },
      { cause: error },
    );
  }
  const api = parseJson(text);
  if (!isApiFile(api)) {
    throw new ApiAccessError(
      'api_file_damaged',
      `${path}: expected host, port and pid in JSON, got something else; restart the node, which writes the file`,
      { path },
    );
  }
  const token = readToken(join(dataDir, TOKEN_FILE));
  return token === undefined ? undefined : { url: `http://${api.host}:${api.port}`, token };
}
