/** Finds a code to pay or to read in what people paste, and tells its kind. */
import { OfferError } from '../../../protocols/offer/errors.ts';
import { MAX_TEXT_LENGTH } from '../../../protocols/offer/limits.ts';
import { fromText, type Prefix } from '../../../protocols/offer/text.ts';
import { decode } from '../../../protocols/wire/codec.ts';
import { WireError } from '../../../protocols/wire/errors.ts';
import { rawTlvStream } from '../../../protocols/wire/tlv.ts';
import { MAX_WAYS } from '../every-way.ts';
import { pastedWord, trimmed, withoutInvisible } from './clean.ts';
import { invoiceIn, wholeInvoicesIn } from './invoice-text.ts';
import { textInLnurl, lnurlAdvice } from './lnurl.ts';
import { requiresMore, splitLink, type PaymentLink } from './payment-link.ts';

/** Each kind has a form once it is cleaned, a name, and a verb that takes it. */
const KINDS = {
  bolt11: {
    form: /^ln(?![oirp]1|url)[a-z0-9]+$/,
    name: 'a BOLT 11 invoice',
    advice: '`runnel pay` pays it',
  },
  bolt12Invoice: { form: /^lni1[a-z0-9]+$/, name: 'a BOLT 12 invoice (lni1…)', advice: '`runnel pay` pays it' },
  offer: { form: /^lno1[a-z0-9]+$/, name: 'an offer (lno1…)', advice: '`runnel pay` pays it' },
  request: {
    form: /^lnr1[a-z0-9]+$/,
    name: 'an invoice request (lnr1…)',
    advice: 'its issuer wants to pay you, and `runnel sendinvoice` collects the payment',
  },
  proof: {
    form: /^lnp1[a-z0-9]+$/,
    name: 'a payer proof (lnp1…)',
    advice: 'it proves a completed payment, and `runnel decode` checks it',
  },
  address: {
    // A host without a dot needs a port, so that a word such as `bob@home` is not looked up.
    form: /^₿?[a-z0-9._+-]{1,64}@(?=.*[.:]|localhost$)(?:[a-z0-9_-]{1,63}(?:\.[a-z0-9_-]{1,63}){0,20}|\[[0-9a-f:]{2,39}\])(?::[0-9]{1,5})?$/,
    name: 'a Lightning address (name@domain)',
    advice: '`runnel pay` pays it',
  },
  // Only `readLnurl` and the server can tell more about `lnurl1…`.
  lnurl: {
    form: /^(?:lnurl1[a-z0-9]+|lnurlp:\/\/\S+)$/,
    name: 'an LNURL',
    advice: '`runnel decode` names the command that takes it',
  },
  withdrawLink: {
    form: /^lnurlw:\/\/\S+$/,
    name: 'a withdraw link (lnurlw://…)',
    advice: '`runnel claim` collects its money',
  },
  loginLink: {
    form: /^keyauth:\/\/\S+$/,
    name: 'a login link (keyauth://…)',
    advice: '`runnel login` signs in with it',
  },
} as const;

export type CodeKind = keyof typeof KINDS;

/** Returns the kind of a text that `codeIn` has cleaned. */
export const kindOf = (code: string): CodeKind | undefined =>
  (Object.keys(KINDS) as CodeKind[]).find((kind) => KINDS[kind].form.test(code));

export const isLnurl = (code: string): boolean => ['lnurl', 'withdrawLink', 'loginLink'].includes(kindOf(code) ?? '');

/**
 * Returns the code in a text, without what is around it: quotes, `lightning:`, a link of BIP 321, line breaks. Of a link
 * with codes of several kinds, the first of `wanted` counts. Returns the text without quotes if it has no single code.
 */
export function codeIn(text: string, wanted: readonly CodeKind[]): string {
  if (/^ln[0-9a-z]+$/.test(text) || text.length > MAX_TEXT_LENGTH) return text;
  const word = pastedWord(text).replace(/^lightning:(?:\/\/)?/i, '');
  const address = word.replace(/^(?:(₿)|⚡\ufe0f?)\s*/u, '$1').replace(/\.$/, '');
  if (/^₿?[!-~]+$/.test(address) && kindOf(address.toLowerCase()) === 'address') return address.toLowerCase();
  // The path of a link of LUD-17 keeps its case. Some sites put such a scheme before `lnurl1…`.
  const [, scheme, rest] = /^(lnurl[pw]|keyauth):(?!\/*lnurl1[0-9a-z]+$)(.*)$/is.exec(word) ?? [];
  if (scheme !== undefined && rest !== undefined) return `${scheme.toLowerCase()}:${withoutLineBreaks(rest)}`;
  const link = splitLink(word);
  const found = codesIn(text, link);
  const kind = wanted.find((each) => found.some((code) => kindOf(code) === each)) ?? kindOf(found[0] ?? '');
  const [code, another] = found.filter((each) => kindOf(each) === kind);
  // A link may list several invoices or offers of one payee.
  if (code !== undefined && (another === undefined || link !== undefined)) return code;
  return /^ln[0-9a-z]+$/i.test(word) ? word.toLowerCase() : word;
}

function codesIn(text: string, link: PaymentLink | undefined): string[] {
  // The texts of a link are for people, and a code that they quote is not the one to pay.
  const codes = link ? text.replaceAll(/(?<=[?&])(?:message|label)=[^&\s]*/gi, '') : text;
  const others = requiresMore(link) ? [] : [...bolt12CodesIn(codes), ...lnurlsIn(codes)];
  const invoices = [invoiceIn(codes), ...(link ? wholeInvoicesIn(withoutInvisible(codes)) : [])];
  return [...new Set([...others, ...invoices])].filter((code) => kindOf(code) !== undefined);
}

/** `pay` tries the ways of a link in this order. */
const WAY_NAMES: Readonly<Partial<Record<CodeKind, string>>> = {
  bolt11: 'the invoice',
  bolt12Invoice: 'the BOLT 12 invoice',
  offer: 'the offer',
  lnurl: 'the LNURL',
};

export const wayName = (code: string): string => WAY_NAMES[kindOf(code) ?? 'address'] ?? 'the address';

export interface LinkWays {
  /** The invoices, offers and LNURLs, in the order in which `pay` tries them. */
  readonly codes: readonly string[];
  /** The on-chain address. */
  readonly address: string | undefined;
}

/** Returns the ways in which a link can be paid, or undefined if the text is no link. */
export function waysIn(text: string): LinkWays | undefined {
  const link = text.startsWith('ln') || text.length > MAX_TEXT_LENGTH ? undefined : splitLink(text);
  if (link === undefined) return undefined;
  const found = codesIn(text, link);
  const codes = Object.keys(WAY_NAMES).flatMap((kind) => found.filter((code) => kindOf(code) === kind));
  return { codes: codes.slice(0, MAX_WAYS), address: /^[a-z0-9]{14,90}$/i.exec(link.address)?.[0] };
}

/** Like `codeIn`, but a link with several ways remains a link, which then holds nothing but its ways. */
export function requestIn(text: string, wanted: readonly CodeKind[]): string {
  const { codes = [], address = '' } = waysIn(text) ?? {};
  if (codes.length < (address === '' ? 2 : 1)) return codeIn(text, wanted);
  return `bitcoin:${address}?${codes.map((code) => `${kindOf(code) === 'offer' ? 'lno' : 'lightning'}=${code}`).join('&')}`;
}

/** Returns the code that is tried first, of a text that `requestIn` has cleaned. */
export const firstWayOf = (request: string): string => waysIn(request)?.codes[0] ?? request;

/** Tells whether a text that `requestIn` has cleaned may lead to more than one invoice. */
export const mayHaveWays = (request: string): boolean => request.startsWith('bitcoin:') || request.includes('@');

const withoutLineBreaks = (text: string): string =>
  text
    .split(/[\r\n]/)
    .map((line) => trimmed(line, '>'))
    .join('');

const LNURL = /(?<![0-9a-z])lnurl1[0-9a-z]+(?:[\s>]+(?!ln[a-z]{1,4}1)[0-9a-z]+){0,64}/g;

/** An LNURL may be broken into lines, and words may follow it. Its checksum tells where it ends. */
const lnurlsIn = (text: string): string[] =>
  (withoutInvisible(text).toLowerCase().match(LNURL) ?? []).map((run) => {
    const words = run.split(/[\s>]+/);
    const [first = ''] = words;
    return [first, ...likelyCodesOf(words)].find((code) => textInLnurl(code) !== undefined) ?? first;
  });

/** Returns the few runs of words that may be a code in lines, longest first. Its lines are long, except the last one. */
function likelyCodesOf(words: readonly string[]): string[] {
  const short = words.findIndex((each, index) => index > 0 && each.length < 20);
  const end = short < 0 ? words.length : short + 1;
  return [end, end - 1, end - 2].filter((count) => count > 0).map((count) => words.slice(0, count).join(''));
}

/** The code goes on in the next word, unless a blank line or another code comes first. */
const BOLT12 = /(?<![0-9a-z])ln[oirp]1[0-9a-z]+(?:[ \t]*[ \t\n][ \t>]*(?!ln[a-z]{1,4}1)[0-9a-z]+)*/g;

/** A code of BOLT 12 has no checksum. Where words follow it, it is the longest run of them that has whole records. */
function bolt12CodesIn(text: string): string[] {
  const plain = withoutInvisible(text)
    .replaceAll(/[A-Z]+/g, (run) => run.toLowerCase())
    .replaceAll('\r', '')
    .replaceAll(/[^\S\n]+/g, ' ')
    .replaceAll(/(?<=[0-9a-z])(?:\+|%2b)[\s>]*(?=[0-9a-z])/g, '');
  return (plain.match(BOLT12) ?? []).map((run) => {
    const candidates = likelyCodesOf(run.split(/[\s>]+/));
    return candidates.find(hasWholeRecords) ?? candidates[0] ?? run;
  });
}

function hasWholeRecords(code: string): boolean {
  try {
    decode(rawTlvStream, fromText(code.slice(0, 3) as Prefix, code));
    return true;
  } catch (error) {
    if (error instanceof OfferError || error instanceof WireError) return false;
    throw error;
  }
}

const OTHERS: readonly (readonly [form: RegExp, name: string])[] = [
  [/^lnurl(?![pw])[a-z]:/i, lnurlAdvice('otherLink')],
  [/^mail1[0-9a-z]{28}/i, 'a mail address, which cannot receive payments: `runnel message` writes to it'],
  [/^0[23][0-9a-f]{64}(?:@|$)/i, 'a node id: `runnel keysend` pays a node without an invoice'],
  [
    /^[^\s@:/]{1,64}@[^\s@:/]{1,253}$/,
    'an invalid Lightning address: it needs a domain such as example.com, and only a to z, digits and . _ - + (punycode for others)',
  ],
  [
    /^bitcoin:.*[?&]req-/i,
    'a link that requires a parameter that this node does not support (req-…): ask the payee for an invoice',
  ],
  [
    /^bitcoin:|^(?:bc|tb|bcrt)1[0-9a-z]{8,87}$|^[123mn][1-9a-km-zA-HJ-NP-Z]{25,34}$/i,
    'a bitcoin address without an invoice: `runnel withdraw` pays it on chain',
  ],
  [/ln(?:bc|tb|[oirp]1)[^]*ln(?:bc|tb|[oirp]1)/i, 'several'],
];

/** Says what was wanted, what the text is instead, and what to do with that. */
export function wrongKind(text: string, wanted: readonly CodeKind[]): string {
  const names = wanted.map((kind) => KINDS[kind].name);
  const list = names.length === 1 ? names.join('') : `${names.slice(0, -1).join(', ')} or ${names.at(-1)}`;
  const expected = `expected ${list}${wanted.join() === 'bolt11' ? ', which begins with ln' : ''}`;
  const kind = kindOf(text);
  const start = text.slice(0, 8_000);
  const got = kind ? `${KINDS[kind].name}: ${KINDS[kind].advice}` : OTHERS.find(([form]) => form.test(start))?.[1];
  return got === undefined ? expected : `${expected}, got ${got}`;
}

/**
 * An invoice has a payment hash, by which the node pays it once, and so has a link with an invoice. Any other code gives
 * a new invoice each time.
 */
export const isInvoice = (request: string): boolean =>
  ['bolt11', 'bolt12Invoice'].includes(kindOf(firstWayOf(request)) ?? '');
