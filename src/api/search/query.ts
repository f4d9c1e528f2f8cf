/** Reads what a person has typed or pasted into a search. Nodes and the viewer of audit files share this. */
import { RunnelError } from '../../../protocols/errors.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { readInvoiceTerms } from '../../../protocols/invoice/terms.ts';
import { readStoredInvoice } from '../../../protocols/offer/invoice.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { codeIn, kindOf } from '../../common/input/payment-code.ts';
import { shortChannelIdIn } from '../../common/input/short-channel-id.ts';

/** One text may be read in several ways: `cafe` is a name and the beginning of an id. */
export interface Query {
  /** The text as a name, in lower case. */
  readonly name: string;
  /** The first hex digits of an id, and its last ones if it was shortened as `1a2b3c4d…5e6f`. */
  readonly digits: { readonly first: string; readonly last: string } | undefined;
  readonly shortChannelId: string | undefined;
}

/** An id may be shortened, and a txid may come with the index of an output. */
const ID = /^(?:0x)?([0-9a-f]{4,66})(?:(?:…|\.\.\.)([0-9a-f]*))?(?::[0-9]{1,5}|@.+)?$/;

export function readQuery(text: string): Query {
  const name = comparable(pastedWord(text));
  const compact = name.replaceAll(' ', '');
  const [, first, last = ''] = ID.exec(hashOfInvoice(text) ?? compact) ?? [];
  return { name, digits: first === undefined ? undefined : { first, last }, shortChannelId: scidIn(compact) };
}

/** Returns a name as it is compared. */
export const comparable = (name: string): string => name.normalize('NFKC').toLowerCase().replaceAll(/\s+/g, ' ');

/** Reads Runnel's form, the one with colons, and lnd's single number. */
function scidIn(word: string): string | undefined {
  if (/^[0-9]{13,19}$/.test(word)) return formatScid(BigInt(word));
  return shortChannelIdIn(word);
}

function hashOfInvoice(text: string): string | undefined {
  const code = codeIn(text, ['bolt11', 'bolt12Invoice']);
  try {
    if (kindOf(code) === 'bolt11') return hexOf(readInvoiceTerms(code).paymentHash);
    return kindOf(code) === 'bolt12Invoice' ? hexOf(readStoredInvoice(code).invoicePaymentHash) : undefined;
  } catch (error) {
    // An alias may begin like an invoice.
    if (error instanceof RunnelError) return undefined;
    throw error;
  }
}
