import { Chunks } from './chunks.ts';
import { checkMessageLength, type MessageCodec } from './message-codec.ts';

/**
 * The bytes of a frame's prefix. A frame is a BOLT message after its length in 2 bytes, big-endian, so the prefix can
 * hold exactly the lengths that BOLT 1 allows.
 */
const PREFIX_BYTES = 2;

/**
 * Puts several messages into frames, in one array for a single write.
 * @throws NetworkError `message_too_large`, or `stream_failed` if a message is too short to have a type
 */
export function encodeFrames(messages: readonly Uint8Array[]): Uint8Array {
  const size = messages.reduce((sum, message) => sum + PREFIX_BYTES + message.length, 0);
  const frames = new Uint8Array(size);
  let offset = 0;
  for (const message of messages) {
    checkMessageLength(message.length);
    frames[offset] = message.length >> 8;
    frames[offset + 1] = message.length & 0xff;
    frames.set(message, offset + PREFIX_BYTES);
    offset += PREFIX_BYTES + message.length;
  }
  return frames;
}

/**
 * Finds the messages in a stream of bytes that arrives in chunks of any size.
 *
 * It holds the chunks that were pushed and not yet read, and at most one unfinished message.
 */
export class FrameDecoder {
  readonly #chunks = new Chunks();
  readonly #prefix = new Uint8Array(PREFIX_BYTES);
  #prefixFilled = 0;
  #message: Uint8Array | undefined;
  #messageFilled = 0;

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
  }

  /** The number of bytes that were pushed and not yet read. */
  get bufferedBytes(): number {
    return this.#chunks.bufferedBytes;
  }

  /** Whether the bytes that were read so far end inside a frame. */
  get insideFrame(): boolean {
    return this.#prefixFilled > 0;
  }

  /**
   * Returns the next whole message, or undefined if it has not arrived yet.
   * @throws NetworkError `stream_failed` if a frame is too short for a message; the rest of the stream cannot be read
   * then
   */
  next(): Uint8Array | undefined {
    if (this.#message === undefined) {
      this.#prefixFilled = this.#chunks.fill(this.#prefix, this.#prefixFilled);
      if (this.#prefixFilled < PREFIX_BYTES) return undefined;
      const length = ((this.#prefix[0] ?? 0) << 8) | (this.#prefix[1] ?? 0);
      checkMessageLength(length);
      this.#message = new Uint8Array(length);
    }
    const message = this.#message;
    this.#messageFilled = this.#chunks.fill(message, this.#messageFilled);
    if (this.#messageFilled < message.length) return undefined;
    this.#message = undefined;
    this.#messageFilled = 0;
    this.#prefixFilled = 0;
    return message;
  }
}

/** The codec of libp2p's streams, which carry messages in frames. */
export class FrameCodec extends FrameDecoder implements MessageCodec {
  encode(messages: readonly Uint8Array[]): Uint8Array {
    return encodeFrames(messages);
  }
}
