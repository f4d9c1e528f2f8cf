import type { Sat } from '../../../protocols/units.ts';
import { pastedWord } from './clean.ts';

/**
 * Returns the address in a text, which may be a BIP 21 link such as `bitcoin:<address>?amount=…`. A link with a `req-`
 * parameter stays as it is, since BIP 21 forbids to ignore that.
 */
export function addressIn(text: string): string {
  const word = pastedWord(text);
  const [, linked, parameters = ''] = /^bitcoin:(?:\/\/)?([a-z0-9]+)(\?.*)?$/i.exec(word) ?? [];
  const address = linked === undefined || /[?&]req-/i.test(parameters) ? word : linked;
  // BIP 173: QR codes hold an address in capitals. The capitals of other addresses matter.
  return /^(?:BC|TB|BCRT)1[0-9A-Z]+$/.test(address) ? address.toLowerCase() : address;
}

/** Returns the amount that a BIP 21 link asks for, if it names exactly one, in whole satoshi. */
export function amountIn(text: string): Sat | undefined {
  const [, query = ''] = /^bitcoin:[^?]*\?(.*)$/i.exec(pastedWord(text)) ?? [];
  const amounts = query.split('&').filter((parameter) => /^amount=/i.test(parameter));
  const [, whole, fraction = ''] = /^amount=(?=\.?\d)(\d{0,8})(?:\.(\d{0,8})0*)?$/i.exec(amounts.join()) ?? [];
  return whole === undefined ? undefined : BigInt(whole + fraction.padEnd(8, '0'));
}
