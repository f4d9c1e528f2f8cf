/**
 * Cleans words that people paste: ids, hashes, addresses, invoices. Browsers, chats and spreadsheets add characters
 * around them that belong to no such word.
 */

/** Quotes in all their shapes, and the apostrophe that a spreadsheet puts before text. */
const QUOTES = '"\'`´‘’‚‛“”„‟«»‹›';

/** Removes characters that nobody sees: marks of byte order and direction, zero-width spaces, soft hyphens. */
export const withoutInvisible = (text: string): string => text.replace(/\p{Cf}/gu, '');

/** Removes white space and the characters of `others` from both ends. It takes linear time, unlike a regular expression. */
export function trimmed(text: string, others: string): string {
  const goes = (index: number): boolean => {
    const character = text[index] ?? '';
    return others.includes(character) || character.trim() === '';
  };
  let start = 0;
  let end = text.length;
  while (start < end && goes(start)) start++;
  while (end > start && goes(end - 1)) end--;
  return text.slice(start, end);
}

/** Returns a word without what cannot be seen, and without white space and quotes around it. */
export const pastedWord = (text: string): string => trimmed(withoutInvisible(text), QUOTES);

/** Returns an id or a hash as it is written everywhere: hex in lower case. */
export const pastedId = (text: string): string => (/^[0-9a-f]+$/.test(text) ? text : pastedWord(text).toLowerCase());
