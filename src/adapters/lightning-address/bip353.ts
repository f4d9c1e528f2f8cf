import type { Bip353Name } from '../../../protocols/offer/fields.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { AddressError } from '../../lightning/payments/addresses/errors.ts';
import { followAliases } from './dns/aliases.ts';
import { TYPES, type Ask } from './dns/message.ts';
import { nameOf } from './dns/names.ts';
import type { Validator } from './dns/validator.ts';

/**
 * Returns the `bitcoin:` link that a domain has signed for a name (BIP 353, "Resolution"), or undefined if the resolver
 * shows none. That there is none is not proven.
 */
export async function paymentLinkOf(
  { name, domain }: Bip353Name,
  ask: Ask,
  validator: Validator,
): Promise<string | undefined> {
  const { data, steps } = await followAliases(ask, nameOf(`${name}.user._bitcoin-payment.${domain}`), TYPES.TXT);
  const [link, ...others] = new Set(data.map(textOf).filter((text) => /^bitcoin:/i.test(text)));
  if (link === undefined) return undefined;
  for (const step of steps) await validator.proven(step.answer, step.name, step.type);
  if (others.length === 0) return link;
  throw new AddressError('address_bad_answer', `${name}@${domain} has several records, which BIP 353 forbids to use`);
}

/** A TXT record holds its text in pieces of up to 255 bytes. */
function textOf(data: Uint8Array): string {
  const reader = new Reader(data);
  let text = '';
  while (reader.remaining > 0) text += String.fromCodePoint(...reader.bytes(reader.uint(1)));
  return text;
}
