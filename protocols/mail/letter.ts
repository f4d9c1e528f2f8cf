/** Mail is Runnel's own content of onion messages. Its types are odd, so that other nodes ignore it. */
import { fromString } from 'uint8arrays/from-string';
import { toString } from 'uint8arrays/to-string';
import { bytes, decode, encode, restBytes, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { record, tlvStream } from '../wire/tlv.ts';

export const LETTER_TYPE = 47_915n;
/** A receipt has the id of a letter, and says that the letter is in its recipient's inbox. */
export const RECEIPT_TYPE = 47_917n;

export const LETTER_ID_BYTES = 16;

/** A topic names the app that a letter is for. Its characters are safe wherever it is shown. */
export const TOPIC = /^[a-z0-9][a-z0-9._/-]{0,63}$/;

/** People write to each other under this topic. */
export const DEFAULT_TOPIC = 'chat';

export interface Letter {
  /** The id is random. A letter that is sent again has the same one, so that its recipient keeps it once. */
  readonly id: Uint8Array;
  readonly topic: string;
  readonly body: Uint8Array;
}

export const topic: Codec<string> = {
  read: (reader) => requireTopic(toString(reader.rest(), 'ascii')),
  write: (writer, value) => writer.bytes(fromString(requireTopic(value), 'ascii')),
};

function requireTopic(text: string): string {
  if (TOPIC.test(text)) return text;
  throw new WireError('wire_bad_value', 'expected a topic of 1 to 64 small letters, digits, and . _ / -');
}

const letter = tlvStream<Letter>({
  id: record(0, bytes(LETTER_ID_BYTES)),
  topic: record(2, topic),
  body: record(4, restBytes),
});

export const encodeLetter = (value: Letter): Uint8Array => encode(letter, value);

/** Returns undefined if the bytes are no whole letter. */
export function readLetter(content: Uint8Array): Letter | undefined {
  try {
    const { id, topic: name, body } = decode(letter, content);
    return id && body && name !== undefined ? { id, topic: name, body } : undefined;
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
