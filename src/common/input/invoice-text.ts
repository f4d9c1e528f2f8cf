/** Finds the invoice in what people copy from chats, mails, wallets and web pages. */
import { bech32 } from '@scure/base';
import { pastedWord, withoutInvisible } from './clean.ts';

/** BOLT 11, "Human-Readable Part": an invoice begins with `ln` and the prefix of its network. */
const INVOICES = /(?<![0-9a-z])ln(?:bc|tb)[0-9a-z]+/gi;

/**
 * Returns the invoice in a text, in lower case and without what is around it: quotes, a link, a BIP 21 address. If
 * several lines hold it, they are joined. A checksum decides, so nothing else is taken for an invoice. Returns the text
 * without white space and quotes if there is no whole invoice in it, or more than one.
 */
export function invoiceIn(text: string): string {
  if (/^ln[0-9a-z]+$/.test(text)) return text;
  const visible = withoutInvisible(text);
  const [invoice, another] = wholeInvoicesIn(visible);
  if (another !== undefined) return pastedWord(text);
  if (invoice !== undefined) return invoice;
  const [paragraph = ''] = visible.slice(Math.max(0, visible.search(INVOICES))).split(/\n\s*\n/, 1);
  const [joined] = wholeInvoicesIn(paragraph.replace(/[\s>]+/g, ''));
  return joined ?? pastedWord(text).replace(/^lightning:(?:\/\/)?/i, '');
}

/** Returns the invoices with a valid checksum. */
export function wholeInvoicesIn(text: string): string[] {
  const found = (text.match(INVOICES) ?? []).map((invoice) => invoice.toLowerCase());
  return [...new Set(found)].filter((invoice) => {
    try {
      bech32.decode(invoice as `${string}1${string}`, false);
      return true;
    } catch {
      return false;
    }
  });
}
