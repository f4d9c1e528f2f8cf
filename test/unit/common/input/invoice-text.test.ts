/** Invoices and addresses as people copy them. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import '../../../harness/property-seed.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { InvoiceError } from '../../../../protocols/invoice/errors.ts';
import { bitcoinAddress, bolt11 } from '../../../../src/api/fields.ts';
import { invoiceIn } from '../../../../src/common/input/invoice-text.ts';
import vectors from '../../../vectors/data/bolt11.json' with { type: 'json' };

const [INVOICE, OTHER] = [vectors.valid[0]!.invoice, vectors.valid[1]!.invoice];
const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const NODE = `02${'11'.repeat(32)}`;

describe('an invoice', () => {
  it.each<[string, string]>([
    ['plain', INVOICE],
    ['in capitals, from a QR code', `LIGHTNING:${INVOICE.toUpperCase()}`],
    ['as a link', `lightning://${INVOICE}`],
    ['as a link with an amount', `lightning:${INVOICE}?amount=2500`],
    ['in a BIP 21 link', `bitcoin:${ADDRESS}?amount=0.00002&label=a%20b&lightning=${INVOICE}`],
    ['in a BIP 21 link in capitals', `BITCOIN:?LIGHTNING=${INVOICE.toUpperCase()}`],
    ['with what nobody sees', `\ufeff\u200e${INVOICE}\u200b\u00a0`],
    ['in angle brackets', `<lightning:${INVOICE}>`],
    ['in quotes', `"${INVOICE}"`],
    ['after the apostrophe of a spreadsheet', `'${INVOICE}`],
    ['at the end of a sentence', `Please pay ${INVOICE}.`],
    ['in a link of Markdown', `[${INVOICE}](lightning:${INVOICE})`],
    ['with a capital of a phone', `L${INVOICE.slice(1)}`],
    ['in lines of a terminal', INVOICE.replace(/.{80}/g, '$&\n')],
    ['in a quoted mail', `> Please pay:\n> ${INVOICE.replace(/.{76}/g, '$&\n> ')}\n\nThanks`],
  ])('is found %s', (_, text) => expect(bolt11.parse(text)).toBe(INVOICE));

  it.each<[string, RegExp]>([
    [
      'lno1pqps7sjqpgtyzm3qv4uxzmtsd3jjqer9wd3hy6tsw35k7msjzfpy7nz5yqcnygrfdej82um5wf5k2uckyypwa3eyt44h6txtxquqh7lz',
      /an offer/,
    ],
    [
      'LNURL1DP68GURN8GHJ7UM9WFMXJCM99E3K7MF0V9CXJ0M385EKVCENXC6R2C35XVUKXEFCV5MKVV34X5EKZD3EV56NYD3HXQURZEPEXEJXXEPN',
      /an LNURL/,
    ],
    ['bitcoin:?lightning=LNURL1DP68GURN8GHJ7', /an LNURL/],
    ['lnurlp://example.com/pay', /an LNURL/],
    ['alice@example.com', /a Lightning address/],
    [NODE, /a node id: `runnel keysend`/],
    [ADDRESS, /a bitcoin address without an invoice: `runnel withdraw`/],
    [`bitcoin:${ADDRESS}?amount=1`, /a bitcoin address without an invoice/],
    [`${INVOICE} ${OTHER}`, /got several/],
    ['hello', /^expected a BOLT 11 invoice, which begins with ln$/],
  ])('is not %s, which the error calls by its name', (text, name) => {
    expect(bolt11.safeParse(text).error?.issues[0]?.message).toMatch(name);
  });

  it('is never changed to another, whatever is around or in it', async () => {
    const noise = fc.constantFrom(
      ' ',
      '\n',
      '>',
      '"',
      '\u200b',
      'ln',
      'lnbc1',
      'lightning=',
      'q',
      '?',
      '1',
      OTHER.slice(0, 60),
    );
    await fc.assert(
      fc.property(
        fc.array(noise, { maxLength: 8 }),
        fc.nat(INVOICE.length),
        fc.array(noise, { maxLength: 8 }),
        (a, at, b) => {
          const text = `${a.join('')}${INVOICE.slice(0, at)}${b.join('')}${INVOICE.slice(at)}`;
          const found = invoiceIn(text);
          if (found !== INVOICE) expect(() => decodeInvoice(found)).toThrow(InvoiceError);
        },
      ),
    );
  });

  it('is looked for in linear time', () => {
    for (const part of [' ', 'ln', 'lnbc1', 'lnbc1 ', '>\n', '?lightning=', 'a@a.', '\u200b']) {
      invoiceIn(part.repeat(100_000));
      bolt11.safeParse(part.repeat(100_000));
    }
  });
});

describe('a bitcoin address', () => {
  it.each([
    ADDRESS,
    ` ${ADDRESS}\u200b`,
    `bitcoin:${ADDRESS}`,
    `bitcoin:${ADDRESS}?amount=0.1&label=x`,
    `BITCOIN:${ADDRESS.toUpperCase()}`,
  ])('is found in %j', (text) => expect(bitcoinAddress.parse(text)).toBe(ADDRESS));

  it('keeps the capitals that matter', () => {
    const address = '1BvBMSEYstWetqTFn5Au4m4GFg7xJaNVN2';
    expect(bitcoinAddress.parse(`bitcoin:${address}`)).toBe(address);
  });

  it('is refused where its link asks for more', () => {
    expect(bitcoinAddress.safeParse(`bitcoin:${ADDRESS}?req-more=1`).success).toBe(false);
  });
});
