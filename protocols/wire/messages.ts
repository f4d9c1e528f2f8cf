/**
 * Invariants of decoding untrusted input. The decoders check the first four on all input.
 *
 * 1. No read passes the end of its message or TLV record. Malformed bytes throw `WireError`.
 * 2. A TLV stream of a message has rising types and minimal encodings, and no unknown even type (BOLT 1).
 * 3. An onion's payload is read only after its HMAC has matched (BOLT 4).
 * 4. A BOLT 11 invoice is decoded only if its signature is valid for the payee in the decoded result.
 * 5. Decoding does no I/O, and the bytes in a decoded message are copies that do not change with the input buffer.
 */
import { blipMessages } from './blips.ts';
import { bolt1Messages } from './bolt1.ts';
import { bolt2Messages } from './bolt2.ts';
import { bolt4Messages } from './bolt4.ts';
import { bolt7Messages } from './bolt7.ts';
import { WireError } from './errors.ts';
import { messageSet, type MessageIn } from './message-set.ts';
import { streamMessages } from './streams.ts';

export { UnknownMessageError, WireError } from './errors.ts';

/**
 * Every message that Runnel knows is declared once. The types below and both directions of the codec follow from here.
 */
export const messageTables = {
  ...bolt1Messages,
  ...bolt2Messages,
  ...bolt4Messages,
  ...bolt7Messages,
  ...blipMessages,
  ...streamMessages,
};

export type MessageName = keyof typeof messageTables;

/**
 * A message has its `type` and its fields, as in `MessageOf<'update_add_htlc'>`. Fields from TLV records are optional.
 */
export type MessageOf<N extends MessageName> = MessageIn<typeof messageTables, N>;

export type Message = { [N in MessageName]: MessageOf<N> }[MessageName];

/** A message about a stream channel between two nodes. */
export type StreamMessage = MessageOf<keyof typeof streamMessages>;

/** The type number of each message, by message name. */
export const MESSAGE_TYPE_NUMBERS = Object.fromEntries(
  Object.entries(messageTables).map(([name, { typeNumber }]) => [name, typeNumber]),
) as Readonly<Record<MessageName, number>>;

const messages = messageSet(messageTables);

/** Writes a message, with its two-byte type first. Throws `WireError` for a value that its field does not allow. */
export const encodeMessage: (message: Message) => Uint8Array = messages.encode;

/**
 * Reads a message. Throws `UnknownMessageError` for a type that is not in the tables (`ignorable` says whether it is
 * odd), and `WireError` for any other fault for which BOLT 1 closes the connection.
 */
export const decodeMessage: (bytes: Uint8Array) => Message = messages.decode;

/** Reads a message. Returns undefined if the bytes are not a known message. */
export function readMessage(bytes: Uint8Array): Message | undefined {
  try {
    return decodeMessage(bytes);
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
