import { pastedWord } from './clean.ts';
import { splitLink } from './payment-link.ts';

/**
 * Returns the address in a text, which may be a BIP 21 link such as `bitcoin:<address>?amount=…`. A link with a `req-`
 * parameter stays as it is, since BIP 21 forbids to ignore that.
 */
export function addressIn(text: string): string {
  const link = splitLink(text);
  const address = link?.required.length === 0 && /^[a-z0-9]+$/i.test(link.address) ? link.address : pastedWord(text);
  // BIP 173: QR codes hold an address in capitals. The capitals of other addresses matter.
  return /^(?:BC|TB|BCRT)1[0-9A-Z]+$/.test(address) ? address.toLowerCase() : address;
}
