/** Describes journal entries and channel failures for people. */
import type { ChannelFailure } from '../../../machines/channel/data.ts';
import { shortened } from '../../../protocols/harmless-text.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { decodeEntry, decodeWire, type DecodedField } from './decoded.ts';
import type { JournalEntry } from './journal.ts';

type Told = Pick<JournalEntry, 'event' | 'wire' | 'signed'>;

/** Returns the types of the signed messages sent for an entry. A checkpoint has a signature but sends nothing. */
export const sentWith = ({ event, signed }: Told): string[] =>
  event.type === 'checkpoint' ? [] : signed.map((bytes) => decodeWire(bytes).name);

/** Describes an entry's event, its short fields, and the messages that we sent in response. */
export function entryWords(entry: Told): string {
  // Do not print a checkpoint's state, which is arbitrary, untrusted data in an audit file.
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

/** Quotes a peer's text. If it says "this node" or "we", a note clarifies that this means the peer. */
export function peersWords(text: string): string {
  const self = /\b(?:this node|we|our|us)\b/i.exec(text)?.[0];
  return `“${text}”${self === undefined ? '' : ` (by “${self}” the peer means itself)`}`;
}

export function failureWords({ code, reason }: ChannelFailure): string {
  // The stored reason is addressed to the peer ("you"), so the owner needs a different text.
  if (code === 'data_lost') return 'the channel was restored from a static backup, without its state';
  // The stored reason must not change, since journals contain its hash. So we reword it here, for display only.
  if (code !== 'peer_error')
    return reason.replace(
      /^this node has lost state: .* a (\w+) that it does not remember$/,
      'data loss: a $1 transaction that this node has no record of is confirmed',
    );
  return reason === '' ? 'the peer sent an error without a text' : `the peer says: ${peersWords(reason)}`;
}
