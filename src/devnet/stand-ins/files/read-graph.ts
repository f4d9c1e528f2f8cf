/** Reads a graph file in pieces. lnd's description of mainnet has over 100 MB, which is too much to parse at once. */
import { open, type FileHandle } from 'node:fs/promises';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { Tokenizer, TokenParser } from '@streamparser/json';
import { userPath } from '../../../adapters/files/paths.ts';
import { markedEncoding } from '../../../common/input/decode-text.ts';
import { InputError } from '../../../common/input/errors.ts';
import type { KeyedGraph } from '../keyed-graph.ts';
import { channelEntry, nodeEntry } from './entries.ts';

/** The first limit applies to the file, and to what it unpacks to. */
const [MAX_GRAPH_BYTES, MAX_ENTRY_BYTES, PIECE_BYTES] = [2 ** 30, 2 ** 22, 2 ** 16];
const TOO_LARGE = 'is larger than the 1 GiB that a graph may have when unpacked';
const EXPECTED = 'expected the output of `lncli describegraph`, `lightning-cli listchannels` or `runnel graph --json`';
/** A response of Core Lightning's JSON-RPC has its list under `result`. */
const PATHS = ['$.nodes.*', '$.edges.*', '$.channels.*', '$.result.channels.*'];

/** Keeps the digits of each number, since a channel id has more than a float can hold. */
class ExactTokenizer extends Tokenizer {
  protected override parseNumber = (digits: string): number => digits as unknown as number;
}

/** Adds the file's channels and aliases to a graph. Throws `InputError`, which names the entry that is wrong. */
export async function readGraph(path: string, keyed: KeyedGraph): Promise<void> {
  const refuse = (code: InputError['code'], what: string): never => {
    throw new InputError(code, `${path} ${what}`, { path });
  };
  const [tokens, parser] = [new ExactTokenizer(), new TokenParser({ paths: PATHS, keepStack: false, separator: '' })];
  let [place, numBytes, entryStart] = ['at its start', 0, 0];
  tokens.onToken = (token) => parser.write(token);
  parser.onValue = ({ value, key, stack }) => {
    const list = String(stack.at(-1)?.key);
    [place, entryStart] = [`after ${list}[${key}]`, numBytes];
    try {
      const channel = list === 'nodes' ? keyed.addAlias(...nodeEntry(value)) : channelEntry(value);
      if (channel !== undefined) keyed.addChannel(channel);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      refuse('invalid_file', `has a broken entry, ${list}[${key}]: ${error.message}`);
    }
  };
  tokens.onError = (error) => {
    throw error instanceof InputError ? error : refuse('invalid_file', `is not valid JSON ${place}: ${EXPECTED}`);
  };
  let handle: FileHandle | undefined;
  try {
    handle = await open(userPath(path));
    let decoder: InstanceType<typeof TextDecoder> | undefined;
    for await (const bytes of await unpacked(handle, (what) => refuse('file_too_large', what))) {
      if ((numBytes += bytes.length) > MAX_GRAPH_BYTES) refuse('file_too_large', TOO_LARGE);
      if (numBytes > entryStart + MAX_ENTRY_BYTES)
        refuse('invalid_file', `has no entry in 4 MiB ${place}: ${EXPECTED}`);
      // An alias is the only free text, so bytes that are not UTF-8 are replaced.
      tokens.write((decoder ??= new TextDecoder(markedEncoding(bytes))).decode(bytes, { stream: true }));
    }
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (error instanceof InputError) throw error;
    if (code === 'ENOENT') refuse('file_unreadable', "does not exist: expected a file, or 'mainnet'");
    refuse('file_unreadable', `${code.startsWith('Z_') ? 'has damaged gzip data' : 'cannot be read'}: ${message}`);
  } finally {
    await handle?.close();
  }
  parser.onError = () => refuse('invalid_file', `ends in the middle of the graph, ${place}: export it again`);
  parser.end();
  if (keyed.graph.channelCount === 0) refuse('invalid_file', `has no public channels: ${EXPECTED}`);
}

/** Returns the unpacked bytes of a file, which may also be a pipe. */
async function unpacked(handle: FileHandle, refuse: (what: string) => never): Promise<AsyncIterable<Uint8Array>> {
  const { size } = await handle.stat();
  if (size > MAX_GRAPH_BYTES) refuse(TOO_LARGE);
  const read = async (length: number, position: number | null): Promise<Buffer> => {
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, position);
    return buffer.subarray(0, bytesRead);
  };
  const first = await read(PIECE_BYTES, null);
  async function* pieces(): AsyncGenerator<Buffer> {
    for (let piece = first; piece.length > 0; piece = await read(PIECE_BYTES, null)) yield piece;
  }
  if (first[0] !== 0x1f || first[1] !== 0x8b) return pieces();
  // RFC 1952: gzip ends with the unpacked size. Deflate packs at most 1,032 bytes into one.
  const claimed = size >= 4 ? (await read(4, size - 4)).readUInt32LE() : 0;
  if (claimed > MAX_GRAPH_BYTES && claimed <= 1_032 * size) refuse(`${TOO_LARGE}, or its gzip data is cut short`);
  return pipeline(pieces(), createGunzip({ chunkSize: PIECE_BYTES }), () => {});
}
