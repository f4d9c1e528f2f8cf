/** Says what a `bitcoin:` link asks for, and whether its parts agree. All commands and the dashboard ask here. */
import { RunnelError } from '../../../protocols/errors.ts';
import { decodePrefix } from '../../../protocols/invoice/prefix.ts';
import { fromText } from '../../../protocols/offer/text.ts';
import type { Msat } from '../../../protocols/units.ts';
import { decode } from '../../../protocols/wire/codec.ts';
import { rawTlvStream } from '../../../protocols/wire/tlv.ts';
import { formatMsat } from '../amounts.ts';
import { InputError } from './errors.ts';
import { codeIn, kindOf } from './payment-code.ts';
import { requiresMore, splitLink } from './payment-link.ts';

/** A link is paid at its address, by its offer, or by its invoice and else by any other code. */
export type Way = 'chain' | 'offer' | 'lightning';

export interface LinkTerms {
  /** The link's own amount, unless the code that is paid has a price. */
  readonly amountMsat: Msat | undefined;
  /** These sentences say what is wrong with the link. A person should see them before anything is paid. */
  readonly warnings: readonly string[];
}

/** The codes that can have a price, in the order in which `pay` prefers them. */
const PRICED = { bolt11: 'invoice', bolt12Invoice: 'invoice', offer: 'offer' } as const;
type PricedKind = keyof typeof PRICED;
/** A code has no price, one in bitcoin, or one in another currency. */
type Price = Msat | 'converted' | undefined;

/** BOLT 12, "TLV Fields for Offers" and "Invoices", gives these types to the records. */
const [OFFER_CURRENCY, OFFER_AMOUNT, INVOICE_AMOUNT] = [6n, 8n, 170n];
/** BIP 321, "Transfer amount": decimal BTC with a point, and without commas. */
const BITCOINS = /^(?=\.?[0-9])([0-9]{0,8})(?:\.([0-9]{0,11})0{0,20})?$/;

/**
 * Reads a link for a way to pay it. A text that is no link has no terms. With `isAmountOpen`, the payer has named no
 * amount and relies on the link: this then throws `InputError` if the link's amount is needed and cannot be read.
 */
export function termsOfLink(text: string, way: Way, { isAmountOpen }: { readonly isAmountOpen: boolean }): LinkTerms {
  const link = splitLink(text);
  if (link === undefined) return { amountMsat: undefined, warnings: [] };
  const codes = (Object.keys(PRICED) as PricedKind[]).flatMap((kind) => {
    const code = codeIn(text, [kind]);
    return kindOf(code) === kind ? [{ name: PRICED[kind], price: priceOf(code) }] : [];
  });
  const paid = way === 'chain' ? undefined : codes.find(({ name }) => way === 'lightning' || name === 'offer');
  const { amountMsat, fault } = amountOf(link.amounts, way);
  if (fault !== undefined && isAmountOpen && paid?.price === undefined) throw new InputError('invalid_amount', fault);

  const claims = [{ name: 'amount', price: amountMsat }, ...codes].flatMap(({ name, price }) =>
    typeof price === 'bigint' ? [{ name, price }] : [],
  );
  const dueMsat = isAmountOpen ? (paid?.price ?? amountMsat) : undefined;
  const due = typeof dueMsat === 'bigint' ? `. The amount that counts here is ${formatMsat(dueMsat)}` : '';
  const said = claims.map(({ name, price }) => `its ${name} says ${formatMsat(price)}`).join(', and ');
  // The amount of a link is rounded to whole sat, which is no contradiction.
  const isContradictory = claims.some((one) => claims.some((other) => one.price - other.price >= 1_000n));
  const warnings = [
    fault,
    isContradictory ? `the link contradicts itself: ${said}${due}` : undefined,
    requiresMore(link) ? 'the link requires a parameter that this node does not support (req-…)' : undefined,
  ];
  return {
    amountMsat: paid?.price === undefined ? amountMsat : undefined,
    warnings: warnings.filter((warning) => warning !== undefined),
  };
}

/** Reads the link's own amount. An amount of 0 leaves the choice to the payer. */
function amountOf(amounts: readonly string[], way: Way): { readonly amountMsat?: Msat; readonly fault?: string } {
  const [amount = '0', another] = new Set(amounts);
  const expected = 'expected one amount in BTC in the link, such as 0.001';
  if (another !== undefined)
    return { fault: `the link contradicts itself: ${expected}, got several. Ask for a new link` };
  const [, whole, decimals = ''] = BITCOINS.exec(amount) ?? [];
  if (whole === undefined) return { fault: `${expected}. Ask for a new link` };
  const amountMsat = BigInt(whole + decimals.padEnd(11, '0'));
  if (way === 'chain' && amountMsat % 1_000n !== 0n)
    return {
      fault: `the link asks for ${formatMsat(amountMsat)}, but on-chain amounts must be whole sat. Specify an amount`,
    };
  return amountMsat === 0n ? {} : { amountMsat };
}

/** Reads only the price, so that a browser needs no cryptography for it. The node checks the whole code. */
export function priceOf(code: string): Price {
  const kind = kindOf(code);
  try {
    if (kind === 'bolt11') return decodePrefix(code.slice(0, code.lastIndexOf('1'))).amountMsat;
    const records = decode(rawTlvStream, fromText(kind === 'offer' ? 'lno' : 'lni', code));
    if (kind === 'offer' && records.some(({ type }) => type === OFFER_CURRENCY)) return 'converted';
    const amount = records.find(({ type }) => type === (kind === 'offer' ? OFFER_AMOUNT : INVOICE_AMOUNT));
    return amount?.value.slice(0, 8).reduce((sum, byte) => sum * 256n + BigInt(byte), 0n);
  } catch (error) {
    if (error instanceof RunnelError) return undefined;
    throw error;
  }
}
