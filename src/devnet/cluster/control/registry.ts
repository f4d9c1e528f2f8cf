/**
 * Lets commands find the clusters that run on this machine. Each cluster has a file in the temporary folder, which only
 * its user can read, since it holds the token.
 */
import { randomBytes } from 'node:crypto';
import { lstatSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../../../protocols/json.ts';
import { isAlive } from '../../../adapters/files/is-alive.ts';
import { userPath } from '../../../adapters/files/paths.ts';
import { shellWord } from '../../../adapters/process/shell.ts';
import { ApiError, ConnectionError } from '../../../api/errors.ts';
import { pastedWord } from '../../../common/input/clean.ts';
import type { ControlPlace } from './client.ts';

const FILE_NAME = /^runnel-cluster-[0-9a-f]{12}\.json$/;
const LINK = /^(http:\/\/(?:127\.0\.0\.1|localhost):[0-9]{1,5})\/?#(?:.*[?&])?token=([0-9a-f]{64})$/;

const entrySchema = z.object({ folder: z.string(), link: z.string().regex(LINK), pid: z.int().positive() });
type Entry = z.output<typeof entrySchema>;

/** Makes this process's cluster known. The returned function ends this. */
export function registerCluster(folder: string, link: string): () => void {
  const path = join(tmpdir(), `runnel-cluster-${randomBytes(6).toString('hex')}.json`);
  writeFileSync(path, JSON.stringify({ folder, link, pid: process.pid } satisfies Entry), { mode: 0o600, flag: 'wx' });
  return () => rmSync(path, { force: true });
}

/**
 * Returns the control server of the cluster that `named` means: its folder, or the link to its dashboard. Without a
 * name, that is the only cluster that runs. Throws `ApiError`.
 */
export function findCluster(named: string | undefined): ControlPlace {
  if (named !== undefined && /^\W*https?:/i.test(named)) return placeOf(pastedWord(named));
  const running = runningClusters();
  const wanted = named === undefined ? undefined : `${userPath(named)}${sep}`;
  const [only, ...others] = running.filter(({ folder }) => wanted?.startsWith(`${folder}${sep}`) ?? true);
  if (only !== undefined && others.length === 0) return placeOf(only.link);
  const choices = `add ${running.map(({ folder }) => `--cluster ${shellWord(folder)}`).join(' or ')}`;
  if (only !== undefined) {
    throw new ApiError('invalid', 'several_clusters', `${running.length} clusters are running`, { hint: choices });
  }
  throw new ConnectionError('unreachable', '', `no cluster is running${named === undefined ? '' : ` in ${named}`}`, {
    hint: running.length > 0 ? choices : 'start one with `runnel cluster`, without --no-dashboard and --check',
  });
}

function placeOf(link: string): ControlPlace {
  const [, url, token] = LINK.exec(link) ?? [];
  if (url !== undefined && token !== undefined) return { url, token };
  throw new ApiError('invalid', 'invalid_link', 'expected a link such as http://127.0.0.1:41234/#token=<64 digits>', {
    hint: 'copy the whole link that the cluster printed, in quotes',
  });
}

/** Also deletes the files of clusters that were killed. */
function runningClusters(): Entry[] {
  const paths = readdirSync(tmpdir()).flatMap((name) => (FILE_NAME.test(name) ? join(tmpdir(), name) : []));
  return paths.flatMap((path) => {
    // All users share the folder. Another user's file must not lead a command to that user's server.
    const file = lstatSync(path, { throwIfNoEntry: false });
    if (file?.isFile() !== true || file.uid !== (process.getuid?.() ?? file.uid)) return [];
    const { data: entry } = entrySchema.safeParse(parseJson(readFileSync(path, 'utf8')));
    if (entry === undefined) return [];
    if (isAlive(entry.pid)) return entry;
    rmSync(path, { force: true });
    return [];
  });
}
