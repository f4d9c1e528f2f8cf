/**
 * Encodes and decodes the frames of Bitcoin's P2P protocol. A frame consists of the network magic, the command, the
 * payload length, the payload checksum and the payload.
 */
import { equals } from 'uint8arrays';
import { hash256 } from '../crypto/hash.ts';
import { Reader } from '../wire/reader.ts';
import { Writer } from '../wire/writer.ts';
import { BitcoinWireError, type Field } from './fields.ts';
import { MESSAGES, type BitcoinMessage, type Command } from './messages.ts';

const [COMMAND_AT, LENGTH_AT, CHECKSUM_AT, HEAD_BYTES] = [4, 16, 20, 24];
/** Bitcoin Core's limit on the payload size. It is just enough for the largest possible block. */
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
  /** The buffer for the current frame's payload. Undefined while we are still reading the frame's header. */
  #payload: Uint8Array | undefined;
  #filled = 0;

  constructor(magic: Uint8Array) {
    this.#magic = magic;
  }

  /** How many bytes of the current frame's payload have arrived so far. */
  get pendingBytes(): number {
    return this.#payload === undefined ? 0 : this.#filled;
  }

  /**
   * Buffers `chunk`, and yields every frame that is now complete. Throws a `RunnelError` for a malformed message. After
   * an error, the stream is unusable.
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

  /** Decodes a payload. Trailing bytes are ignored, because later versions of the protocol may append fields. */
  #decode(payload: Uint8Array): BitcoinMessage | undefined {
    const name = this.#head.subarray(COMMAND_AT, LENGTH_AT);
    const command = String.fromCodePoint(...(name.includes(0) ? name.subarray(0, name.indexOf(0)) : name));
    if (!Object.hasOwn(MESSAGES, command)) return undefined;
    if (!equals(checksumOf(payload), this.#head.subarray(CHECKSUM_AT)))
      throw new BitcoinWireError(`the checksum of a message ${command} is wrong`);
    // Return a block's payload as it is. The generic decoder below would copy it, and blocks are large.
    if (command === 'block') return { command, bytes: payload };
    return { command, ...MESSAGES[command as Command].read(new Reader(payload)) } as BitcoinMessage;
  }
}
