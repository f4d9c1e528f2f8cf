/** Frames Bitcoin's P2P messages: the network's magic, the command, the payload's length and checksum, the payload. */
import { equals } from 'uint8arrays';
import { hash256 } from '../crypto/hash.ts';
import { Reader } from '../wire/reader.ts';
import { Writer } from '../wire/writer.ts';
import { BitcoinWireError, type Field } from './fields.ts';
import { MESSAGES, type BitcoinMessage, type Command } from './messages.ts';

const [COMMAND_AT, LENGTH_AT, CHECKSUM_AT, HEAD_BYTES] = [4, 16, 20, 24];
/** This is Bitcoin Core's limit, which the largest block just meets. */
const MAX_PAYLOAD_BYTES = 4_000_000;

const checksumOf = (payload: Uint8Array): Uint8Array => hash256(payload).subarray(0, HEAD_BYTES - CHECKSUM_AT);
const viewOf = (head: Uint8Array): DataView => new DataView(head.buffer, head.byteOffset);

export function encodeFrame(magic: Uint8Array, message: BitcoinMessage): Uint8Array {
  const writer = new Writer();
  (MESSAGES[message.command] as Field<unknown>).write(writer, message);
  const payload = writer.finish();
  const frame = new Uint8Array(HEAD_BYTES + payload.length);
  frame.set(magic);
  frame.set(new TextEncoder().encode(message.command), COMMAND_AT);
  viewOf(frame).setUint32(LENGTH_AT, payload.length, true);
  frame.set(checksumOf(payload), CHECKSUM_AT);
  frame.set(payload, HEAD_BYTES);
  return frame;
}

/** A decoded message and its size on the wire. The message is undefined if its command is unknown. */
export interface Frame {
  readonly message: BitcoinMessage | undefined;
  readonly size: number;
}

/** Splits a byte stream into messages, buffering at most one frame. */
export class FrameReader {
  readonly #magic: Uint8Array;
  readonly #head = new Uint8Array(HEAD_BYTES);
  /** Undefined until the head is complete. */
  #payload: Uint8Array | undefined;
  #filled = 0;

  constructor(magic: Uint8Array) {
    this.#magic = magic;
  }

  /** The number of bytes received of an incomplete payload. */
  get pendingBytes(): number {
    return this.#payload === undefined ? 0 : this.#filled;
  }

  /**
   * Yields the frames that this chunk completes. Throws a `RunnelError` for a malformed message, after which the stream
   * is unusable.
   */
  *push(chunk: Uint8Array): Generator<Frame> {
    for (let at = 0; ;) {
      const target = this.#payload ?? this.#head;
      const part = chunk.subarray(at, at + target.length - this.#filled);
      target.set(part, this.#filled);
      at += part.length;
      this.#filled += part.length;
      if (this.#filled < target.length) return;
      this.#filled = 0;
      if (this.#payload === undefined) {
        this.#payload = new Uint8Array(this.#length());
      } else {
        this.#payload = undefined;
        yield { message: this.#decode(target), size: HEAD_BYTES + target.length };
      }
    }
  }

  #length(): number {
    if (!equals(this.#head.subarray(0, COMMAND_AT), this.#magic))
      throw new BitcoinWireError('it is not a Bitcoin node of this network');
    const length = viewOf(this.#head).getUint32(LENGTH_AT, true);
    if (length > MAX_PAYLOAD_BYTES)
      throw new BitcoinWireError(`expected a message of at most ${MAX_PAYLOAD_BYTES} bytes, got one of ${length}`);
    return length;
  }

  /** Later versions of the protocol may append fields, so bytes after the known ones are ignored. */
  #decode(payload: Uint8Array): BitcoinMessage | undefined {
    const name = this.#head.subarray(COMMAND_AT, LENGTH_AT);
    const command = String.fromCodePoint(...(name.includes(0) ? name.subarray(0, name.indexOf(0)) : name));
    if (!Object.hasOwn(MESSAGES, command)) return undefined;
    if (!equals(checksumOf(payload), this.#head.subarray(CHECKSUM_AT)))
      throw new BitcoinWireError(`the checksum of a message ${command} is wrong`);
    // A block is too large to be copied once more.
    if (command === 'block') return { command, bytes: payload };
    return { command, ...MESSAGES[command as Command].read(new Reader(payload)) } as BitcoinMessage;
  }
}
