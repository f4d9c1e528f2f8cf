/**
 * Invariants for decoding untrusted input. The decoders check invariants 1 to 4 on every input.
 *
 * 1. A decoder never reads past the end of a message or TLV record. Malformed input causes a `WireError`.
 * 2. In a message's TLV stream, types are strictly increasing, encodings are minimal, and every even type is known
 *    (BOLT 1).
 * 3. An onion's payload is read only after the onion's HMAC has been verified (BOLT 4).
 * 4. Decoding a BOLT 11 invoice succeeds only if the invoice was signed by the payee that the decoder returns.
 * 5. Decoding does no I/O. A decoded message holds copies of the input bytes, so later changes to the input buffer do
 *    not affect the message.
 */
import { attestationMessages } from './attestation.ts';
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
 * The declarations of all messages that Runnel knows. The encoder, the decoder and the TypeScript types below are all
 * derived from these declarations.
 */
export const messageTables = {
  ...bolt1Messages,
  ...bolt2Messages,
  ...bolt4Messages,
  ...bolt7Messages,
  ...blipMessages,
  ...streamMessages,
  ...attestationMessages,
};

export type MessageName = keyof typeof messageTables;

/**
 * The TypeScript type of the message named `N`, for example `MessageOf<'update_add_htlc'>`. Fields that come from TLV
 * records are optional.
 */
export type MessageOf<N extends MessageName> = MessageIn<typeof messageTables, N>;

export type Message = { [N in MessageName]: MessageOf<N> }[MessageName];

/** A peer message for stream channels, which are Runnel's unidirectional (Spilman) channels. */
export type StreamMessage = MessageOf<keyof typeof streamMessages>;

/** The type number of each message, by message name. */
export const MESSAGE_TYPE_NUMBERS = Object.fromEntries(
  Object.entries(messageTables).map(([name, { typeNumber }]) => [name, typeNumber]),
) as Readonly<Record<MessageName, number>>;

const messages = messageSet(messageTables);

/** Encodes a message, starting with its two-byte type. Throws `WireError` if a field has an invalid value. */
export const encodeMessage: (message: Message) => Uint8Array = messages.encode;

/**
 * Decodes a message.
 *
 * Throws `UnknownMessageError` if the message type is unknown. The error's `ignorable` property is true for an odd
 * type. Throws `WireError` if the message is malformed, in which case BOLT 1 requires us to close the connection.
 */
export const decodeMessage: (bytes: Uint8Array) => Message = messages.decode;

/** Like `decodeMessage`, but returns undefined if the message is unknown or malformed. */
export function readMessage(bytes: Uint8Array): Message | undefined {
  try {
    return decodeMessage(bytes);
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
