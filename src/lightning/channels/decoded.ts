import { Transaction } from 'bitcoinjs-lib';
import { decodeAddresses } from '../../../protocols/gossip/addresses.ts';
import { toHostPort } from '../../../protocols/gossip/node-address.ts';
import { decodeAlias } from '../../../protocols/gossip/node-announcement.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { failureFromMalformed } from '../../../protocols/onion/failures.ts';
import { digestOf, isPlaceholder } from '../../../protocols/onion/placeholder.ts';
import { bolt1Messages } from '../../../protocols/wire/bolt1.ts';
import { attributionData, bolt2Messages } from '../../../protocols/wire/bolt2.ts';
import { encode } from '../../../protocols/wire/codec.ts';
import { WireError } from '../../../protocols/wire/errors.ts';
import { namedFeatures } from '../../../protocols/wire/features.ts';
import { decodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { printableText } from '../../../protocols/wire/text.ts';
import type { JournalEntry } from './journal.ts';

/** A message field, formatted for display. Its type is inferred from its name and value, so no schema is needed. */
export interface DecodedField {
  readonly name: string;
  readonly type: 'amount' | 'hex' | 'number' | 'text' | 'list';
  readonly value: string;
  readonly unit?: 'sat' | 'msat';
  /** The items of a list, or the fields of a structure. */
  readonly fields?: DecodedField[];
}

export interface Decoded {
  readonly name: string;
  /** The BOLT that defines the message, if this is a wire message. */
  readonly bolt?: string;
  readonly fields: DecodedField[];
}

/**
 * Decodes a journal entry for display. Shows the peer's message if the entry contains one, and otherwise the entry's
 * event.
 */
export function decodeEntry({ event, wire }: Pick<JournalEntry, 'event' | 'wire'>): Decoded {
  if (wire !== undefined) return decodeWire(wire);
  const { type, ...fields } = event;
  return { name: type, fields: fieldsOf(fields) };
}

/** Decodes a wire message for display. It never throws: an invalid message is shown as hex. */
export function decodeWire(bytes: Uint8Array): Decoded {
  try {
    return decodedMessage(decodeMessage(bytes));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return { name: 'unreadable', fields: [field('bytes', bytes), { name: 'reason', type: 'text', value: reason }] };
  }
}

/** Formats a message for display, with its fields in wire order. */
export function decodedMessage({ type, ...fields }: Message): Decoded {
  return {
    name: type,
    bolt: type in bolt1Messages ? 'BOLT 1' : type in bolt2Messages ? 'BOLT 2' : 'BOLT 7',
    fields: fieldsOf(fields, type),
  };
}

const fieldsOf = (values: object, message?: string): DecodedField[] =>
  Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [digestField(name, value) ?? field(name, value as unknown, message)],
  );

/**
 * The journal stores a placeholder instead of each packet (`journal-digests.ts`). If `value` is such a placeholder,
 * returns a field with the SHA-256 digest of the original bytes.
 */
function digestField(name: string, value: unknown): DecodedField | undefined {
  const bytes = name === 'attributionData' ? encode(attributionData, value as never) : value;
  if (!(bytes instanceof Uint8Array) || !isPlaceholder(bytes)) return undefined;
  return { name: `${name}Sha256`, type: 'hex', value: hexOf(digestOf(bytes)) };
}

function field(name: string, value: unknown, message?: string): DecodedField {
  if (value instanceof Uint8Array) return bytesField(name, value, message);
  if (Array.isArray(value)) return listField(name, value);
  switch (typeof value) {
    case 'bigint':
    case 'number':
      return numberField(name, value);
    case 'object':
      return value === null ? { name, type: 'text', value: 'none' } : structField(name, value);
    default:
      return { name, type: 'text', value: String(value) };
  }
}

function numberField(name: string, value: bigint | number): DecodedField {
  if (/msat$/i.test(name)) return { name, type: 'amount', value: `${value}`, unit: 'msat' };
  if (/(sat|satoshis|^sats|Contribution)$/i.test(name)) return { name, type: 'amount', value: `${value}`, unit: 'sat' };
  if (/shortChannelId|alias$/i.test(name)) return { name, type: 'text', value: formatScid(BigInt(value)) };
  if (name === 'failureCode') return { name, type: 'text', value: failureText(Number(value)) };
  return { name, type: 'number', value: `${value}` };
}

function bytesField(name: string, bytes: Uint8Array, message?: string): DecodedField {
  const value = hexOf(bytes);
  // Txids are displayed in reverse byte order.
  if (/txid$/i.test(name)) return { name, type: 'hex', value: displayTxid(bytes) };
  if (/features$/i.test(name) || name === 'channelType')
    return { name, type: 'text', value: namedFeatures(bytes).join(', ') || 'none' };
  if (/transactions?$|^prevtx$/i.test(name)) return { name, type: 'hex', value, ...transactionParts(bytes) };
  switch (name) {
    case 'data':
      return message === 'error' || message === 'warning' || message === 'tx_abort'
        ? { name, type: 'text', value: printableText(bytes) }
        : { name, type: 'hex', value };
    case 'alias':
      return { name, type: 'text', value: decodeAlias(bytes) };
    case 'addresses':
      return addressesField(name, bytes);
    default:
      return { name, type: 'hex', value };
  }
}

/**
 * Formats a node's addresses for display. Falls back to hex if the addresses are malformed, so that the rest of the
 * message can still be shown.
 */
function addressesField(name: string, bytes: Uint8Array): DecodedField {
  try {
    return listField(name, decodeAddresses(bytes).addresses.map(toHostPort));
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return { name, type: 'hex', value: hexOf(bytes) };
  }
}

function listField(name: string, items: readonly unknown[]): DecodedField {
  // A field's name determines its formatting, so format each item under the singular of the list's name. For example,
  // an item of `shortChannelIds` is formatted as a `shortChannelId`.
  const singular = name.replace(/s$/, '');
  const fields = items.map((item, index) => ({ ...field(singular, item), name: `${index}` }));
  return {
    name,
    type: 'list',
    value: `${items.length} ${items.length === 1 ? 'item' : 'items'}`,
    ...(fields.length > 0 && { fields }),
  };
}

function structField(name: string, value: object): DecodedField {
  const fields = fieldsOf(value);
  return { name, type: 'list', value: `${fields.length} ${fields.length === 1 ? 'field' : 'fields'}`, fields };
}

/** Returns a transaction's txid, inputs and outputs. */
function transactionParts(bytes: Uint8Array): Pick<DecodedField, 'fields'> {
  try {
    const transaction = Transaction.fromBuffer(bytes);
    const spends = transaction.ins.map(({ hash, index }) => `${displayTxid(hash)}:${index}`);
    const pays = transaction.outs.map(({ value, script }): DecodedField => ({
      name: 'output',
      type: 'amount',
      value: `${value}`,
      unit: 'sat',
      fields: [field('scriptpubkey', script)],
    }));
    return {
      fields: [
        { name: 'txid', type: 'hex', value: transaction.getId() },
        listField('inputs', spends),
        {
          ...listField('outputs', []),
          value: `${pays.length} ${pays.length === 1 ? 'item' : 'items'}`,
          fields: pays.map((pay, index) => ({ ...pay, name: `${index}` })),
        },
      ],
    };
  } catch {
    return {};
  }
}

/** Returns the name of a failure code in `update_fail_malformed_htlc` (BOLT 4, "Failure Messages"). */
function failureText(code: number): string {
  const hex = `0x${code.toString(16).padStart(4, '0')}`;
  try {
    const { type } = failureFromMalformed(code, new Uint8Array(32));
    return type === 'unknown' ? hex : `${type} (${hex})`;
  } catch {
    return hex;
  }
}
