import { struct, type Codec, type Fields } from './codec.ts';
import { tlvStream, type TlvRecords } from './tlv.ts';

/** The definition of a message: its type number, and the codec for the payload that follows the two-byte type. */
export interface MessageTable<P> extends Codec<P> {
  readonly typeNumber: number;
}

export type PayloadOf<T> = T extends MessageTable<infer P> ? P : never;

/**
 * Declares a message: its fields in wire order, then the records of its TLV stream. An undeclared record is dropped if
 * its type is odd, and refused if its type is even (BOLT 1, "Lightning Message Format").
 */
export function message<F extends object, R extends object = Record<never, never>>(
  typeNumber: number,
  fields: Fields<F>,
  records?: TlvRecords<R>,
): MessageTable<Readonly<F> & Readonly<Partial<R>>> {
  const body = struct(fields);
  const extension = tlvStream<R>(records ?? ({} as TlvRecords<R>));
  return {
    typeNumber,
    read: (reader) => ({ ...body.read(reader), ...extension.read(reader) }),
    write(writer, payload) {
      body.write(writer, payload);
      extension.write(writer, payload);
    },
  };
}

/**
 * Declares a gossip message. Its signatures cover everything after them, including bytes after its known fields
 * (BOLT 7, "The `channel_announcement` Message"). So the field `extension` keeps those bytes exactly as they came. They
 * are not validated, since the relaying peer did not write them and newer nodes may understand them.
 */
export function signedMessage<F extends object>(
  typeNumber: number,
  fields: Fields<F>,
): MessageTable<Readonly<F> & { readonly extension?: Uint8Array }> {
  const body = struct(fields);
  return {
    typeNumber,
    read(reader) {
      const payload = body.read(reader);
      return reader.remaining === 0 ? payload : { ...payload, extension: reader.rest() };
    },
    write(writer, payload) {
      body.write(writer, payload);
      if (payload.extension !== undefined) writer.bytes(payload.extension);
    },
  };
}
