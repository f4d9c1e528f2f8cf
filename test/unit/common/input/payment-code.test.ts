/** Offers, addresses and other codes as people copy them. */
import { describe, expect, it } from 'vitest';
import { writeOffer } from '../../../../protocols/offer/offer.ts';
import { code } from '../../../../src/api/fields.ts';
import vectors from '../../../vectors/data/bolt11.json' with { type: 'json' };
import { coffee, payablePath } from '../../protocols/offer/samples.ts';

const INVOICE = vectors.valid[0]!.invoice;
const OFFER = writeOffer({ ...coffee, offerPaths: [payablePath.path] });
const OTHER = writeOffer(coffee);
const payable = code(['bolt11', 'offer', 'address', 'lnurl']);
const refusal = (text: string) => payable.safeParse(text).error?.issues[0]?.message;

describe('an offer', () => {
  it.each<[string, string]>([
    ['plain', OFFER],
    ['in capitals, from a QR code', `LIGHTNING:${OFFER.toUpperCase()}`],
    ['with a capital of a phone', `L${OFFER.slice(1)}`],
    ['in a link of BIP 321', `bitcoin:?label=a+b&lno=${OFFER}&message=hi`],
    [
      'in such a link in capitals, beside an address',
      `BITCOIN:BC1QW508D6QEJXTDG4Y5R3ZARVARY0C5XW7KV8F3T4?LNO=${OFFER.toUpperCase()}`,
    ],
    ['first of two in a link', `bitcoin:?lno=${OFFER}&lno=${OTHER}`],
    ['in quotes, with what nobody sees', `\ufeff“${OFFER}”\u00a0`],
    ['at the end of a sentence', `Please pay ${OFFER}.`],
    ['within a sentence', `Please pay ${OFFER} when you can`],
    ['in a link of Markdown', `[${OFFER}](lightning:${OFFER})`],
    ['in pieces joined by +', OFFER.replace(/.{50}(?=.)/g, '$&+\n\n')],
    ['with a + in its prefix', `l+${OFFER.slice(1)}`],
    ['in lines of Windows', OFFER.replace(/.{80}/g, '$&\r\n')],
    ['in lines that became spaces', OFFER.replace(/.{80}/g, '$& ')],
    ['in a quoted mail with a greeting', `> Please pay:\n> ${OFFER.replace(/.{76}/g, '$&\n> ')}\n> Thanks\n> Bob`],
  ])('is found %s', (_, text) => expect(payable.parse(text)).toBe(OFFER));

  it('gives way to an invoice in the same link, unless only an offer will do', () => {
    const link = `bitcoin:?lno=${OFFER}&lightning=${INVOICE}`;
    expect([payable.parse(link), code(['offer']).parse(link)]).toEqual([INVOICE, OFFER]);
  });
});

it.each([
  ['Alice@Example.com', 'alice@example.com'],
  [' "₿alice@example.com" ', '₿alice@example.com'],
  ['₿ alice@example.com.', '₿alice@example.com'],
  ['⚡️alice+tips@pay.example.com', 'alice+tips@pay.example.com'],
  ['lightning:alice@example.com', 'alice@example.com'],
  ['lno1fan@example.com', 'lno1fan@example.com'],
  ['LNURLP://example.com/Pay?id=A', 'lnurlp://example.com/Pay?id=A'],
  ['lightning:LNURL1DP68GURN8GHJ7', 'lnurl1dp68gurn8ghj7'],
  ['https://example.com/?id=1&lightning=LNURL1DP68GURN8GHJ7', 'lnurl1dp68gurn8ghj7'],
])('%s is read as %s', (text, cleaned) => expect(payable.parse(text)).toBe(cleaned));

it.each([
  ['lnr1qqqq', 'got an invoice request (lnr1…): its issuer wants to pay you, and `runnel sendinvoice`'],
  ['LNP1QQQQ', 'got a payer proof (lnp1…): it proves a completed payment, and `runnel decode`'],
  ['lnurlw://example.com/w', 'got a withdraw link (lnurlw://…): `runnel claim`'],
  ['аlice@example.com', 'got an invalid Lightning address'],
  ['\u212aim@example.com', 'got an invalid Lightning address'],
  ['alice@home', 'got an invalid Lightning address'],
  [`bitcoin:?lno=${OFFER}&req-pop=app%3a`, 'got a link that requires a parameter that this node does not support'],
  [`${OFFER}\n${OTHER}`, 'got several'],
])('%s is called by its name', (text, message) => expect(refusal(text)).toContain(message));

it('a code is looked for in linear time', () => {
  for (const part of [' ', '\n', 'q ', 'q+', '+ ', 'lno1q ', 'lnurl1', ' >', 'a@a.', '&req']) {
    const text = `bitcoin:lnr1q${part.repeat(60_000 / part.length)}.`;
    expect(code(['bolt11']).safeParse(text).success).toBe(false);
  }
});
