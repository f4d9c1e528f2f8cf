/** Splits a `bitcoin:` link of BIP 21 or BIP 321 into its parts. Whatever reads such a link begins here. */
import { pastedWord } from './clean.ts';

export interface PaymentLink {
  /** The address as it is written. A link of BIP 321 may have none. */
  readonly address: string;
  /** The values of `amount`, as they are written. */
  readonly amounts: readonly string[];
  /** Whether the link has an invoice, an offer or an LNURL. */
  readonly hasCode: boolean;
  /** The keys that begin with `req-`. BIP 321 forbids to use a link without understanding each of them. */
  readonly required: readonly string[];
}

/** Returns undefined for a text that is no link. Keys have no case in BIP 321. */
export function splitLink(text: string): PaymentLink | undefined {
  const [, address, query = ''] = /^bitcoin:(?:\/\/)?([^?]*)\??(.*)$/is.exec(pastedWord(text)) ?? [];
  if (address === undefined) return undefined;
  const parameters = query.split('&').map((parameter) => {
    const [key = '', ...value] = parameter.split('=');
    return { key: key.toLowerCase(), value: value.join('=') };
  });
  return {
    address,
    amounts: parameters.filter(({ key, value }) => key === 'amount' && value !== '').map(({ value }) => value),
    hasCode: parameters.some(({ key, value }) => ['lightning', 'lno', 'req-lno'].includes(key) && value !== ''),
    required: parameters.map(({ key }) => key).filter((key) => key.startsWith('req-')),
  };
}

/** Tells whether a link requires more of a payer than to read an offer. */
export const requiresMore = (link: PaymentLink | undefined): boolean =>
  link?.required.some((key) => key !== 'req-lno') === true;
