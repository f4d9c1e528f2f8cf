/** Builds human-readable descriptions of journal entries and channel failures. */
import type { ChannelFailure } from '../../../machines/channel/data.ts';
import { shortened } from '../../../protocols/harmless-text.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { decodeEntry, decodeWire, type DecodedField } from './decoded.ts';
import type { JournalEntry } from './journal.ts';

type Told = Pick<JournalEntry, 'event' | 'wire' | 'signed'>;

/**
 * Returns the types of the signed messages that we sent for this entry. Returns none for a checkpoint, because a
 * checkpoint's signed message is only recorded and never sent.
 */
export const sentWith = ({ event, signed }: Told): string[] =>
  event.type === 'checkpoint' ? [] : signed.map((bytes) => decodeWire(bytes).name);

/**
 * Describes a journal entry in one line: the event, any fields that are short enough to print, and the messages that we
 * sent in response.
 */
export function entryWords(entry: Told): string {
  // Do not print a checkpoint's state. If the entry comes from an audit file, the state is untrusted and could contain
  // anything.
  if (entry.event.type === 'checkpoint') return entry.event.type;
  const { name, fields } = decodeEntry(entry);
  const facts = fields.flatMap(fieldWords).join(', ');
  const event = `${entry.wire === undefined ? '' : 'the peer sent '}${name}${facts === '' ? '' : ` (${facts})`}`;
  const sent = [...new Set(sentWith(entry))].map((each) => `the node sent ${each}`);
  return [...(name === 'turnEnded' && sent.length > 0 ? [] : [event]), ...sent].join('; ');
}

const MAX_TEXT = 80;

function fieldWords({ name, type, value, unit }: DecodedField): string[] {
  if (type === 'amount')
    return [
      `${name.replace(/(?:Msat|Sat|Satoshis)$/, '')} ${unit === 'sat' ? formatSat(BigInt(value)) : formatMsat(BigInt(value))}`,
    ];
  if (type === 'hex') return name === 'paymentHash' ? [`${name} ${value.slice(0, 16)}…`] : [];
  if (type === 'text' && name === 'data') return [`${name} “${shortened(value, MAX_TEXT)}”`];
  return type === 'list' || name === 'reference' ? [] : [`${name} ${value.slice(0, MAX_TEXT)}`];
}

/**
 * Puts a peer's text in quotes. If the text contains words like "this node" or "we", appends a note that those words
 * refer to the peer.
 */
export function peersWords(text: string): string {
  const self = /\b(?:this node|we|our|us)\b/i.exec(text)?.[0];
  return `“${text}”${self === undefined ? '' : ` (by “${self}” the peer means itself)`}`;
}

export function failureWords({ code, reason }: ChannelFailure): string {
  // The stored reason was written for the peer, and addresses the peer as "you". Show the node's owner a different
  // text.
  if (code === 'data_lost') return 'the channel was restored from a static backup, without its state';
  // Reword the reason for display only. The stored reason must not change, because the state hashes in existing
  // journals depend on its exact text.
  if (code !== 'peer_error')
    return reason.replace(
      /^this node has lost state: .* a (\w+) that it does not remember$/,
      'data loss: a $1 transaction that this node has no record of is confirmed',
    );
  return reason === '' ? 'the peer sent an error without a text' : `the peer says: ${peersWords(reason)}`;
}
