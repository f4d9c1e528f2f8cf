import { struct, type Codec, type Fields } from './codec.ts';
import { tlvStream, type TlvRecords } from './tlv.ts';

/** The definition of a message: its type number, and the codec for the payload that follows the two-byte type. */
export interface MessageTable<P> extends Codec<P> {
  readonly typeNumber: number;
}

export type PayloadOf<T> = T extends MessageTable<infer P> ? P : never;

/**
 * Declares a message. `fields` lists its fixed fields in wire order, and `records` lists the known records of its TLV
 * stream. When decoding, we skip an unknown record with an odd type. An unknown record with an even type is an error
 * (BOLT 1, "Lightning Message Format").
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
 * Declares a signed gossip message. The signatures cover the whole rest of the message, including any extra bytes after
 * the fields that we know (BOLT 7, "The `channel_announcement` Message"). We therefore preserve the extra bytes
 * unchanged in the field `extension`.
 *
 * We do not validate the extra bytes. Newer nodes may understand them, and a peer that merely relays the message is not
 * responsible for them.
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
