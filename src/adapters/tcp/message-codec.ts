import { MAX_BOLT_MESSAGE_BYTES, NetworkError, messageTooLarge } from '../../lightning/network/errors.ts';

/** Encodes and decodes the BOLT messages of one stream. */
export interface MessageCodec {
  /**
   * Encodes several messages into one array for a single write, in order.
   * @throws NetworkError `message_too_large`, or `stream_failed` if a message is too short to have a type
   */
  encode(messages: readonly Uint8Array[]): Uint8Array;
  /** Takes the next bytes that arrived. */
  push(chunk: Uint8Array): void;
  /**
   * The number of bytes that were pushed and not yet looked at. It is 0 after `next` has found that a message is not
   * complete.
   */
  readonly bufferedBytes: number;
  /**
   * Returns the next whole message, or undefined if it has not arrived yet. The result is a copy, so that a short
   * message does not keep the large buffer that it arrived in alive.
   * @throws NetworkError `stream_failed` if the bytes cannot be a message; the rest of the stream cannot be read then
   */
  next(): Uint8Array | undefined;
}

/** BOLT 1, "Lightning Message Format": a message starts with its 2-byte type. */
const MIN_MESSAGE_BYTES = 2;

/** @throws NetworkError `message_too_large`, or `stream_failed` if a message is too short to have a type */
export function checkMessageLength(length: number): void {
  if (length > MAX_BOLT_MESSAGE_BYTES) throw messageTooLarge(length);
  if (length >= MIN_MESSAGE_BYTES) return;
  throw new NetworkError('stream_failed', `a message has at least ${MIN_MESSAGE_BYTES} bytes, this one has ${length}`, {
    length,
  });
}
