import { inContext, UnknownMessageError, WireError } from './errors.ts';
import type { MessageTable, PayloadOf } from './message.ts';
import { Reader } from './reader.ts';
import { Writer } from './writer.ts';

/** The maximum message size, set by the transport's two-byte length field (BOLT 1, "Lightning Message Format"). */
const MAX_MESSAGE_LENGTH = 65535;

type Flatten<T> = { [K in keyof T]: T[K] };

/**
 * A decoded message. The `type` field holds the message name. The other fields are defined by the message's
 * `MessageTable`.
 */
export type MessageIn<Tables, N extends keyof Tables = keyof Tables> = N extends keyof Tables
  ? Flatten<{ readonly type: N } & PayloadOf<Tables[N]>>
  : never;

/** Encodes and decodes the messages of one protocol. Each encoded message starts with its two-byte type. */
export interface MessageSet<M> {
  /** Throws `WireError` if a field has an invalid value. */
  readonly encode: (message: M) => Uint8Array;
  /**
   * Throws `UnknownMessageError` if the message type is not in this set, and `WireError` if the message is malformed.
   */
  readonly decode: (bytes: Uint8Array) => M;
}

export function messageSet<Tables extends Record<string, MessageTable<object>>>(
  tables: Tables,
): MessageSet<MessageIn<Tables>> {
  const entries = Object.entries(tables);
  const byName = new Map(entries);
  const byNumber = new Map(entries.map(([name, table]) => [table.typeNumber, { name, table }]));
  return {
    encode(message) {
      const { type } = message as { readonly type: string };
      const table = byName.get(type);
      if (table === undefined) throw new WireError('wire_bad_value', `no message is called ${String(type)}`);
      const writer = new Writer();
      writer.uint(table.typeNumber, 2);
      try {
        table.write(writer, message);
      } catch (error) {
        throw inContext(error, type, { messageType: type });
      }
      requireMessageLength(writer.length);
      return writer.finish();
    },
    decode(bytes) {
      requireMessageLength(bytes.length);
      const reader = new Reader(bytes);
      const typeNumber = reader.uint(2);
      const entry = byNumber.get(typeNumber);
      if (entry === undefined) throw new UnknownMessageError(typeNumber);
      try {
        return { type: entry.name, ...entry.table.read(reader) } as MessageIn<Tables>;
      } catch (error) {
        throw inContext(error, entry.name, { messageType: entry.name });
      }
    },
  };
}

function requireMessageLength(length: number): void {
  if (length <= MAX_MESSAGE_LENGTH) return;
  throw new WireError('wire_too_long', `expected a message of at most ${MAX_MESSAGE_LENGTH} bytes, got ${length}`);
}
