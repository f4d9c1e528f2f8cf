/**
 * The texts that a node may send to another node. A message for the owner may name balances, UTXOs or other peers, so
 * nothing that sends a text accepts a `string`. The only way to make a `PeerText` is to write it out in the source with
 * the tag `peerText`, so a search for that tag and for `ownersText` lists all that a peer can read.
 */
import { fromString } from 'uint8arrays/from-string';
import { hexOf } from '../hex.ts';

declare const isForPeer: unique symbol;
export type PeerText = string & { readonly [isForPeer]: true };

export type Value = number | bigint | Uint8Array | string;

/** Refuses a string unless it is a `PeerText`, or its type lists all its possible values, as that of a message name does. */
export type Fixed<T> = T extends PeerText
  ? T
  : T extends string
    ? Record<never, never> extends Record<T, true>
      ? never
      : T
    : T;

/**
 * Makes a text for a peer, with bytes in hex. Insert only what the peer may know: the values that it sent, the state of
 * its own channel, and the limits that it has to keep.
 */
export function peerText<const Values extends readonly Value[]>(
  words: TemplateStringsArray,
  ...values: Values & { readonly [Place in keyof Values]: Fixed<Values[Place]> }
): PeerText {
  let text = words[0];
  for (const [place, value] of values.entries())
    text += `${value instanceof Uint8Array ? hexOf(value) : value}${words[place + 1]}`;
  return text as PeerText;
}

export const joined = <Name extends string>(
  names: readonly (Name & Fixed<Name>)[],
  separator: ', ' | ' and ' | ' or ',
): PeerText => names.join(separator) as PeerText;

/** Passes on a text that the owner's own program has written for the peer. */
export const ownersText = (text: string): PeerText => text as PeerText;

const MAX_TEXT_BYTES = 1_000;

/** Encodes a text as printable ASCII of a limited length (BOLT 1, "The error and warning Messages"). */
export const printable = (text: PeerText): Uint8Array =>
  fromString(text.replace(/[^\x20-\x7e]/g, '?').slice(0, MAX_TEXT_BYTES), 'ascii');
