/** Finds the descriptor for receiving in what wallets export. */
import { pastedWord, withoutInvisible } from './clean.ts';

/** A line such as `#w9pr38fp` is no comment: it has the checksum, or the beginning of it. */
const COMMENT = /^[ \t]*(?:#(?![a-z0-9]{0,8}["']?[ \t]*$).*|```\w*[ \t]*)$/gm;
/** `bitcoin-cli listdescriptors` has each descriptor in such a field. */
const JSON_FIELD = /"desc(?:riptor)?"\s*:\s*"([^"]*)"/g;
/** A descriptor begins on a new line. */
const START = /\n(?=[ \t]*["']?(?:wpkh|wsh|tr|sh|pkh)\()/;
const ANY_DESCRIPTOR = /(?:pkh|sh|tr)\(/;
const RECEIVING = /\/(?:0\/\*|<0;1>\/\*|\*\*)/g;

/** Word processors turn the apostrophes of hardened steps, and mail programs break long lines. */
const plain = (text: string): string => pastedWord(text).replace(/\s+/g, '').replace(/[‘’′]/g, "'");

/** The descriptors of one account differ only in their branch, and so in their checksum. */
const accountOf = (descriptor: string): string =>
  descriptor.replace(/#\w*$/, '').replace(RECEIVING, '/1/*').replaceAll("'", 'h');

/**
 * Returns the one descriptor in a text, without comments, JSON and white space. Of several that belong to one account, it
 * returns that for receiving. Returns undefined for several others, since only their owner can choose.
 */
export function descriptorIn(given: string): string | undefined {
  const text = withoutInvisible(given).replace(/\r\n?/g, '\n').replace(COMMENT, '');
  const fields = Array.from(text.matchAll(JSON_FIELD), ([, field = '']) => field);
  if (fields.length > 0 && ANY_DESCRIPTOR.test(text.replace(JSON_FIELD, ''))) return undefined;
  const found = (fields.length > 0 ? fields : text.split(START)).map(plain).filter(Boolean);
  if (found.length <= 1) return found[0] ?? '';
  if (new Set(found.map(accountOf)).size > 1) return undefined;
  const receiving = found.filter((each) => !each.includes('/1/*'));
  return receiving.find((each) => each.includes('#')) ?? receiving[0];
}
