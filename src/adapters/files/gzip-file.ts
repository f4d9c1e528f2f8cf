/**
 * Reads a gzip file member by member (RFC 1952, section 2.2). Unlike `zcat`, it continues after a damaged member.
 * Its memory use depends on neither the size of the file nor the size of a member.
 */
import { open, type FileHandle } from 'node:fs/promises';
import { crc32, createInflateRaw } from 'node:zlib';

/** A member without content. It follows each addition, and so shows where a member with a damaged header begins. */
export const EMPTY_MEMBER: Buffer = Buffer.from('1f8b08000000000000ff03000000000000000000', 'hex');

const MAGIC = EMPTY_MEMBER.subarray(0, 3);
const FIXED_HEADER_BYTES = 10;
const MAX_HEADER_BYTES = 128 * 1_024;
const TRAILER_BYTES = 8;
const FLAGS = { headerCrc: 2, extra: 4, name: 8, comment: 16, reserved: 0xe0 } as const;
const BLOCK_BYTES = 512 * 1_024;
/** Deflate expands its input about 1,000 times at most, so one step yields at most 17 MB. */
const STEP_BYTES = 16 * 1_024;
const NEWLINE = 0x0a;

/** A range of the file: either a member with a correct checksum, or the bytes up to the next possible member. */
export interface Member {
  readonly start: number;
  readonly end: number;
  readonly isSound: boolean;
  readonly numLines: number;
  /** The position of the compressed data. */
  readonly dataStart: number;
  /** The position up to which the compressed data unpacks without an error. */
  readonly dataEnd: number;
}

export class GzipFile {
  /** The size at the time of opening. Bytes that are appended later are not read. */
  readonly size: number;
  readonly #handle: FileHandle;
  readonly #signal: AbortSignal | undefined;
  #block: { readonly start: number; readonly bytes: Buffer } = { start: 0, bytes: Buffer.alloc(0) };

  private constructor(handle: FileHandle, size: number, signal: AbortSignal | undefined) {
    this.#handle = handle;
    this.size = size;
    this.#signal = signal;
  }

  /** Opens the file for the duration of `work`. Reads throw once `signal` is aborted. */
  static async read<T>(path: string, work: (file: GzipFile) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const handle = await open(path, 'r');
    try {
      return await work(new GzipFile(handle, (await handle.stat()).size, signal));
    } finally {
      await handle.close();
    }
  }

  /** Yields ranges that cover the whole file, in order. */
  async *members(onProgress?: (position: number) => void): AsyncGenerator<Member> {
    for (let start = 0; start < this.size;) {
      const member = await this.#memberAt(start, onProgress);
      start = member.end;
      onProgress?.(start);
      yield member;
    }
  }

  /** Yields a member's content. For a damaged member, that is whatever unpacks, and it may be wrong. */
  async *content({ dataStart, dataEnd }: Member): AsyncGenerator<Buffer> {
    for await (const { output } of this.#inflate(dataStart, dataEnd)) yield* output;
  }

  /** Yields a member as it is stored. */
  async *bytes({ start, end }: Member): AsyncGenerator<Buffer> {
    for (let at = start; at < end; at += STEP_BYTES) yield await this.#read(at, Math.min(STEP_BYTES, end - at));
  }

  async #memberAt(start: number, onProgress?: (position: number) => void): Promise<Member> {
    const head = await this.#read(start, MAX_HEADER_BYTES);
    const headerBytes = headerLength(head);
    const dataStart = start + (headerBytes ?? FIXED_HEADER_BYTES);
    if (head.subarray(0, EMPTY_MEMBER.length).equals(EMPTY_MEMBER))
      return { start, end: start + EMPTY_MEMBER.length, isSound: true, numLines: 0, dataStart, dataEnd: Infinity };
    let [dataEnd, checksum, length, numLines, isFinished] = [dataStart, 0, 0, 0, false];
    for await (const step of this.#inflate(dataStart)) {
      ({ position: dataEnd, isFinished } = step);
      for (const chunk of step.output) {
        checksum = crc32(chunk, checksum);
        length += chunk.length;
        for (let at = chunk.indexOf(NEWLINE); at !== -1; at = chunk.indexOf(NEWLINE, at + 1)) numLines += 1;
      }
      onProgress?.(dataEnd);
    }
    const trailer = Buffer.alloc(TRAILER_BYTES);
    trailer.writeUInt32LE(checksum, 0);
    trailer.writeUInt32LE(length % 2 ** 32, 4);
    const isSound = headerBytes !== undefined && isFinished && trailer.equals(await this.#read(dataEnd, TRAILER_BYTES));
    // Damaged data may have swallowed later members, so the search for the next member begins right after `start`.
    const end = isSound ? dataEnd + TRAILER_BYTES : await this.#findMagic(start + 1);
    return { start, end, isSound, numLines, dataStart, dataEnd };
  }

  /**
   * Unpacks deflate data until it finishes, fails, or reaches the end of the file. zlib discards the output of a step
   * that fails, so the steps from `carefulFrom` on take one byte each.
   */
  async *#inflate(
    start: number,
    carefulFrom = Infinity,
  ): AsyncGenerator<{ readonly output: Buffer[]; readonly position: number; readonly isFinished: boolean }> {
    const inflater = createInflateRaw();
    const output: Buffer[] = [];
    const collect = (): void => {
      for (let chunk: Buffer | null; (chunk = inflater.read()) !== null;) output.push(chunk);
    };
    let onError = (): void => {};
    inflater.on('readable', collect).on('error', () => onError());
    try {
      for (let fed = start; fed < this.size;) {
        const input = await this.#read(fed, Math.max(1, Math.min(STEP_BYTES, carefulFrom - fed)));
        fed += input.length;
        const hasFailed = await new Promise<boolean>((resolve) => {
          onError = () => resolve(true);
          inflater.write(input, (error) => resolve(Boolean(error)));
        });
        collect();
        const position = start + inflater.bytesWritten;
        // zlib leaves the input after the end of the deflate data unread.
        const isFinished = !hasFailed && position < fed;
        yield { output: output.splice(0), position, isFinished };
        if (hasFailed || isFinished) return;
      }
    } finally {
      inflater.destroy();
    }
  }

  async #findMagic(from: number): Promise<number> {
    for (let start = from; start < this.size; start += STEP_BYTES) {
      const at = (await this.#read(start, STEP_BYTES + MAGIC.length - 1)).indexOf(MAGIC);
      if (at !== -1) return start + at;
    }
    return this.size;
  }

  /** Returns fewer bytes only at the end of the file. */
  async #read(start: number, length: number): Promise<Buffer> {
    this.#signal?.throwIfAborted();
    const end = Math.min(start + length, this.size);
    if (start >= end) return Buffer.alloc(0);
    if (start < this.#block.start || end > this.#block.start + this.#block.bytes.length) {
      const bytes = Buffer.alloc(Math.min(BLOCK_BYTES, this.size - start));
      const { bytesRead } = await this.#handle.read(bytes, 0, bytes.length, start);
      if (bytesRead < bytes.length) throw new Error('the file has become shorter while it was being read');
      this.#block = { start, bytes };
    }
    return this.#block.bytes.subarray(start - this.#block.start, end - this.#block.start);
  }
}

/** Returns the length of a member's header (RFC 1952, section 2.3), or undefined if the header is invalid. */
function headerLength(head: Buffer): number | undefined {
  if (head.length < EMPTY_MEMBER.length || !head.subarray(0, MAGIC.length).equals(MAGIC)) return undefined;
  const has = (flag: number): boolean => (head.readUInt8(3) & flag) !== 0;
  if (has(FLAGS.reserved)) return undefined;
  let length = FIXED_HEADER_BYTES;
  if (has(FLAGS.extra)) length += 2 + head.readUInt16LE(length);
  for (const text of [FLAGS.name, FLAGS.comment]) {
    if (has(text)) length = head.indexOf(0, length) + 1;
    if (length === 0) return undefined;
  }
  if (length + 2 > head.length) return undefined;
  if (!has(FLAGS.headerCrc)) return length;
  return head.readUInt16LE(length) === crc32(head.subarray(0, length)) % 2 ** 16 ? length + 2 : undefined;
}

const BATCH_BYTES = 1_024 * 1_024;
/** No line of the archive is nearly this long. The limit bounds the memory that a file without line ends takes. */
const MAX_BATCH_BYTES = 16 * BATCH_BYTES;

/**
 * Regroups text into batches of whole lines. A batch ends with the first line end after 1 MB, however the text was
 * chunked. Regrouping a batch therefore yields the same batch.
 */
export async function* lineBatches(chunks: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<Buffer> {
  let [pending, length]: [Buffer[], number] = [[], 0];
  for await (let chunk of chunks) {
    for (;;) {
      const lineEnd = chunk.indexOf(NEWLINE, Math.max(0, BATCH_BYTES - length)) + 1;
      const end = Math.min(lineEnd || Infinity, MAX_BATCH_BYTES - length);
      if (end > chunk.length) break;
      yield Buffer.concat([...pending, chunk.subarray(0, end)]);
      [pending, length, chunk] = [[], 0, chunk.subarray(end)];
    }
    pending.push(chunk);
    length += chunk.length;
  }
  if (length > 0) yield Buffer.concat(pending);
}
