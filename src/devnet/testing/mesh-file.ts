/**
 * Writes the image of a mesh to a file, and reads it again. The file begins with the line `runnel-mesh <version>`. The
 * rest is JSON in gzip, whose checksum shows any damage.
 */
import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { z } from 'zod';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { userPath } from '../../adapters/files/paths.ts';
import { normalizeMnemonic } from '../../bitcoin/keys/mnemonic.ts';
import { asJson, MAX_NODES, nodeFields } from '../topology/topology.ts';
import { MeshError } from './mesh-error.ts';
import type { MeshImage } from './mesh-image.ts';

const VERSION = 1;
const FIRST_LINE = /^runnel-mesh ([0-9]{1,6})\n/;
/** A file leaves this table out: each of its rows has 64 kB that do not pack, and peers send their backups again. */
const PEERS_BACKUPS = 'peer_blobs';
const MIB = 1_024 * 1_024;
export const MAX_FILE_BYTES = 32 * MIB;
export const MAX_UNPACKED_BYTES = 128 * MIB;

/** JSON has neither bytes nor bigints. Hex packs better than base64, since equal bytes stay equal text. */
function jsonOf(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const own = this[key];
  if (own instanceof Uint8Array) return { hex: Buffer.from(own).toString('hex') };
  return typeof value === 'bigint' ? { integer: String(value) } : value;
}

const bytes = z
  .object({ hex: z.string().regex(/^[0-9a-f]*$/) })
  .transform(({ hex }) => new Uint8Array(Buffer.from(hex, 'hex')));
const integer = z.object({ integer: z.string().regex(/^-?[0-9]{1,19}$/) }).transform((json) => BigInt(json.integer));
const count = z.int().nonnegative();

const chain = z.object({
  records: z.array(
    z.discriminatedUnion('type', [
      z.object({ type: z.literal('block'), raw: bytes, verified: z.boolean() }),
      z.object({ type: z.enum(['invalidate', 'reconsider']), hash: z.string() }),
    ]),
  ),
  mempool: z.array(bytes),
  floorSatPerKvb: integer,
  estimateSatPerKvb: integer.optional(),
  fundedHeight: count,
});

const value = z.union([z.number(), z.string(), z.null(), bytes, integer]);
const table = z.object({ name: z.string(), columns: z.array(z.string()), rows: z.array(z.array(value)) });
const node = z.object({
  settings: nodeFields,
  words: z.string().transform(normalizeMnemonic),
  isUp: z.boolean(),
  database: z.object({ schema: z.array(z.string()), tables: z.array(table) }),
  backup: z.string().optional(),
});

const imageSchema = z.object({
  seed: z.string(),
  generation: count,
  timeMs: z
    .number()
    .nonnegative()
    .max(2 ** 32 * 1_000),
  chain,
  nodes: z
    .array(node)
    .max(MAX_NODES)
    .refine(
      (nodes) => new Set(nodes.map(({ settings }) => settings.name)).size === nodes.length,
      'a name is there twice',
    ),
  parts: z.record(z.string(), z.unknown()),
});

/** Replaces a saved mesh as a whole, but no other file, and makes its folder. Throws `MeshError`. */
export function writeMeshFile(path: string, image: MeshImage): void {
  const nodes = image.nodes.map(({ settings, database: { schema, tables }, ...rest }) => ({
    ...rest,
    settings: asJson(settings),
    database: { schema, tables: tables.filter(({ name }) => name !== PEERS_BACKUPS) },
  }));
  const json = Buffer.from(JSON.stringify({ ...image, nodes }, jsonOf));
  const content = Buffer.concat([Buffer.from(`runnel-mesh ${VERSION}\n`), gzipSync(json)]);
  if (json.length > MAX_UNPACKED_BYTES || content.length > MAX_FILE_BYTES) throw tooLarge(path);
  try {
    const file = userPath(path);
    if (!isReplaceable(file)) throw new Error('it exists, and is not a saved mesh; choose another name, or delete it');
    mkdirSync(dirname(file), { recursive: true });
    writeFileDurably(file, content);
  } catch (cause) {
    throw refusal('unwritable', path, `cannot be written: ${(cause as Error).message}`, cause);
  }
}

function isReplaceable(file: string): boolean {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats === undefined) return true;
  if (!stats.isFile() || stats.size > MAX_FILE_BYTES) return false;
  return stats.size === 0 || hasMark(readFileSync(file));
}

const hasMark = (content: Buffer): boolean => content.toString('latin1', 0, 12) === 'runnel-mesh ';

/** Throws `MeshError` for a file that is missing, foreign, newer, too large or damaged. */
export function readMeshFile(path: string): MeshImage {
  const content = contentOf(path);
  const [line, version] = FIRST_LINE.exec(content.toString('latin1', 0, 32)) ?? [];
  if (line === undefined) {
    if (hasMark(content))
      throw damagedFile(path, new Error('its line ends were changed; mark it as binary in .gitattributes'));
    throw refusal('foreign', path, 'is not a saved mesh: expected a file that mesh.save(path) wrote');
  }
  if (Number(version) > VERSION)
    throw refusal('newer', path, `has version ${version}, and this Runnel reads up to ${VERSION}: update Runnel`);
  try {
    const json = gunzipSync(content.subarray(line.length), { maxOutputLength: MAX_UNPACKED_BYTES });
    const { data, error } = imageSchema.safeParse(JSON.parse(json.toString()));
    if (error === undefined) return data;
    throw new Error(`${error.issues[0]?.path.join('.')}: ${error.issues[0]?.message}`);
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE' ? tooLarge(path) : damagedFile(path, error);
  }
}

/** Returns the error for a file that could be read, but whose chain or databases no mesh could start with. */
export function loadingError(path: string, error: unknown): unknown {
  const { code, syscall } = error as NodeJS.ErrnoException;
  if (syscall !== undefined || code === 'needs_processes') return error;
  if (code === 'storage_newer') return refusal('newer', path, 'was saved by a newer version: update Runnel', error);
  return damagedFile(path, error);
}

const damagedFile = (path: string, cause: unknown): MeshError =>
  refusal('damaged', path, `is damaged (${(cause as Error).message.slice(0, 300)}): save the mesh again`, cause);

function contentOf(path: string): Buffer {
  try {
    const file = userPath(path);
    // A pipe or a device could be read for ever.
    const stats = statSync(file);
    if (!stats.isFile()) throw new Error('it is not a file');
    if (stats.size <= MAX_FILE_BYTES) return readFileSync(file);
  } catch (cause) {
    throw refusal('unreadable', path, `cannot be read: ${(cause as Error).message}`, cause);
  }
  throw tooLarge(path);
}

const tooLarge = (path: string): MeshError =>
  refusal(
    'too_large',
    path,
    `is too large: a saved mesh may have ${MAX_FILE_BYTES / MIB} MiB, and ${MAX_UNPACKED_BYTES / MIB} MiB unpacked`,
  );

const refusal = (why: string, path: string, what: string, cause?: unknown): MeshError =>
  new MeshError(`mesh_file_${why}`, `${path} ${what}`, { path }, { cause });
