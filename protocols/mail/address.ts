/** A mail address is text for blinded paths to a node: a TLV stream in Bech32m, of any length. */
import { bech32m } from '@scure/base';
import { RunnelError } from '../errors.ts';
import { blindedPath, type BlindedPath } from '../onion/blinded-path.ts';
import { decode, encode, restArray } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { record, tlvStream } from '../wire/tlv.ts';
import { topic } from './letter.ts';

export interface MailAddress {
  /** The paths take letters of this topic only. */
  readonly topic: string;
  readonly paths: readonly BlindedPath[];
}

const PREFIX = 'mail';
const MAX_ADDRESS_LENGTH = 8_192;

const address = tlvStream<MailAddress>({ topic: record(2, topic), paths: record(4, restArray(blindedPath)) });

/** Tells an address from a node's id or alias, which has at most 32 bytes. The address may still be damaged. */
export const looksLikeAddress = (text: string): boolean => /^mail1.{28}/is.test(text);

export const writeAddress = (value: MailAddress): string =>
  bech32m.encode(PREFIX, bech32m.toWords(encode(address, value)), MAX_ADDRESS_LENGTH);

/** Reads an address in either case, also one that was broken into lines. Throws `invalid_mail_address`. */
export function readAddress(text: string): MailAddress {
  const decoded = bech32m.decodeUnsafe(text.replace(/\s/g, '').toLowerCase(), MAX_ADDRESS_LENGTH);
  const bytes = decoded?.prefix === PREFIX ? bech32m.fromWordsUnsafe(decoded.words) : undefined;
  if (!bytes) throw invalid('its checksum is wrong, so it is cut off or altered; copy it again');
  try {
    const { topic: name, paths = [] } = decode(address, bytes);
    if (name === undefined || paths.length === 0) throw invalid('it lacks a topic or a path');
    return { topic: name, paths };
  } catch (error) {
    throw error instanceof WireError ? invalid(error.message) : error;
  }
}

const invalid = (why: string): RunnelError =>
  new RunnelError('invalid_mail_address', `the mail address cannot be read: ${why}`);
