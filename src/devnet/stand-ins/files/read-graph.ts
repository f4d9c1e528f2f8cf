/** Reads the graph that a user names: a file of JSON, plain or gzipped, or the copy of mainnet that Runnel ships. */
import { open, type FileHandle } from 'node:fs/promises';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { parseJson } from '../../../../protocols/json.ts';
import { userPath } from '../../../adapters/files/paths.ts';
import { markedEncoding } from '../../../common/input/decode-text.ts';
import { InputError } from '../../../common/input/errors.ts';
import { readMainnet } from '../mainnet/mainnet.ts';
import { channelEntry, Fields, nodeEntry } from './entries.ts';
import { GraphFile } from './graph-file.ts';
import { JsonEntries, type JsonEntry } from './json-entries.ts';

/** The limit applies to the file, and to what it unpacks to. */
export const MAX_GRAPH_BYTES = 2 ** 30;
const PIECE_BYTES = 65_536;

/** Throws `InputError`, which names the line and the entry that is wrong. */
export async function readGraph(source: string): Promise<GraphFile> {
  if (source === 'mainnet') return readMainnet();
  const file = new GraphFile();
  const refuse = (line: number, what: string): never => {
    throw new InputError('invalid_file', `${source}, line ${line}: ${what}`, { path: source, line });
  };
  const entries = new JsonEntries((entry) => {
    try {
      addEntry(file, entry);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      refuse(entry.line, `${entry.list}[${entry.index}]: ${error.message}`);
    }
  }, refuse);
  for await (const piece of textOf(source)) entries.write(piece);
  entries.end();
  if (file.graph.channelCount > 0) return file;
  const expected = 'the output of `lncli describegraph`, `lightning-cli listchannels` or `runnel graph --json`';
  throw new InputError('invalid_file', `${source} has no public channels: expected ${expected}`, { path: source });
}

function addEntry(file: GraphFile, { list, text }: JsonEntry): void {
  const object = parseJson(text);
  if (object === undefined) throw new InputError('invalid_value', 'this entry is not valid JSON');
  const fields = new Fields(object as object);
  if (list === 'nodes') {
    const node = nodeEntry(fields);
    if (node !== undefined) file.addAlias(...node);
    return;
  }
  const channel = channelEntry(fields, text);
  if (channel !== undefined) file.addChannel(channel);
}

/** Yields the text in pieces. An alias is the only free text, so bytes that are not UTF-8 are replaced. */
async function* textOf(path: string): AsyncGenerator<string> {
  let handle: FileHandle | undefined;
  try {
    handle = await open(userPath(path));
    let [decoder, length] = [undefined as InstanceType<typeof TextDecoder> | undefined, 0];
    for await (const bytes of await bytesOf(handle, path)) {
      if ((length += bytes.length) > MAX_GRAPH_BYTES) throw tooLarge(path);
      decoder ??= new TextDecoder(markedEncoding(bytes));
      yield decoder.decode(bytes, { stream: true });
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (error instanceof InputError) throw error;
    const hint = code === 'ENOENT' ? ": expected a file, or 'mainnet' for the graph that Runnel ships" : '';
    const why = code?.startsWith('Z_') === true ? `its gzip data is damaged (${message})` : message;
    throw new InputError('file_unreadable', `${path} cannot be read: ${why}${hint}`, { path });
  } finally {
    await handle?.close();
  }
}

/** Returns the unpacked bytes of a file, which may also be a pipe. */
async function bytesOf(handle: FileHandle, path: string): Promise<AsyncIterable<Uint8Array>> {
  const stats = await handle.stat();
  if (stats.size > MAX_GRAPH_BYTES) throw tooLarge(path);
  const read = async (length: number, position: number | null): Promise<Buffer> => {
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, position);
    return buffer.subarray(0, bytesRead);
  };
  const first = await read(PIECE_BYTES, null);
  async function* pieces(): AsyncGenerator<Buffer> {
    for (let piece = first; piece.length > 0; piece = await read(PIECE_BYTES, null)) yield piece;
  }
  if (first[0] !== 0x1f || first[1] !== 0x8b) return pieces();
  // RFC 1952: gzip ends with the unpacked size. A file that is cut short ends with anything, but cannot be that large:
  // deflate packs at most 1,032 bytes into one.
  const claimed = stats.isFile() && stats.size >= 4 ? (await read(4, stats.size - 4)).readUInt32LE() : 0;
  if (claimed > MAX_GRAPH_BYTES && claimed <= 1_032 * stats.size)
    throw tooLarge(path, ', or its gzip data is cut short');
  return pipeline(Readable.from(pieces()), createGunzip({ chunkSize: PIECE_BYTES }), () => {});
}

const tooLarge = (path: string, or = ''): InputError =>
  new InputError('file_too_large', `${path} is larger than the 1 GiB that a graph may have when unpacked${or}`, {
    path,
  });
