/** Reads the channels that `runnel open --many` is to open. */
import type { Given } from '../command.ts';
import { readNamedFile } from '../files.ts';
import type { ListKind } from './list-kind.ts';
import { itemsOfText, itemsOfWords, type Warn } from './list.ts';

/** Somebody who gives only this has forgotten the amount, and means no file. */
const NODE_ID = /^0[23][0-9a-f]{64}$/i;

const CHANNELS: ListKind = {
  does: 'opens a channel',
  doesNothing: 'opens no channel',
  payee: { expected: 'a node id', noun: 'node', example: '02ab…=100000' },
  gives: "A list gives only each channel's node and capacity",
  id: /0[23][0-9a-f]{64}/i,
  // An id is safer than an alias.
  headings: [/pub.?key|public.key|(?:node|peer).?id/i, /^(?:node|peer)s?$/i, /node|peer/i, /alias|name/i],
  amounts: /amount|capacity|size|value|sat|btc/i,
  notes: /note|comment|remark|memo|description|label|reason|alias|name|date|contact|^(?:#|no\.?|nr\.?|id|row)$/i,
  terms: /^(?:push\w*|remote|inbound|fees?|feerate|private|public|unannounced)$/,
};

/** Reads the words `<node id>=<amount>`, or the rows of a file. Throws `NotDoneError` that names the wrong word or line. */
export function withChannels(given: Given, { warn }: { readonly warn: Warn }): Given {
  const words = given.channels as string[];
  const [file = ''] = words;
  const isFile = words.length === 1 && !file.includes('=') && !NODE_ID.test(file);
  const items = isFile ? itemsOfText(CHANNELS, readNamedFile(file), file, warn) : itemsOfWords(CHANNELS, words);
  return { ...given, channels: items.map(({ payee, amountSat }) => ({ nodeId: payee, amountSat: String(amountSat) })) };
}
