/** Gets an invoice from a web server by LNURL-pay (LUD-06). */
import { z } from 'zod';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { InvoiceError } from '../../../protocols/invoice/errors.ts';
import type { Invoice } from '../../../protocols/invoice/invoice.ts';
import { toMsat, toSatCeil, toSatFloor, type Msat } from '../../../protocols/units.ts';
import { bolt11 } from '../../api/fields.ts';
import { formatMsat } from '../../common/amounts.ts';
import { kindOfTag, requireLnurlKind, type Lnurl } from '../../common/input/lnurl.ts';
import type { FetchedInvoice, AddressRequest } from '../../lightning/payments/addresses/addresses.ts';
import { AddressError } from '../../lightning/payments/addresses/errors.ts';
import { callbackOf, callLink, fieldsAt } from './lnurl-request.ts';
import type { WebOptions } from './web-client.ts';

/** LUD-10 allows a ciphertext of 4 kB. */
const MAX_ACTION_LENGTH = 8_192;

/** Some servers write their numbers as text. */
const number = z
  .union([
    z.number(),
    z
      .string()
      .regex(/^\d{1,20}$/)
      .transform(Number),
  ])
  .pipe(z.number().min(0));

const terms = z.object({
  callback: z.string(),
  minSendable: number.transform((msat) => BigInt(Math.ceil(msat))),
  maxSendable: number.transform((msat) => BigInt(Math.floor(msat))),
  metadata: z.string(),
  commentAllowed: number.catch(0),
});

/**
 * Returns an invoice for the amount. Its description is not checked: LUD-06 no longer asks for the hash of the metadata,
 * which proves nothing, since the same server gives both.
 */
export async function fetchInvoice(
  link: Lnurl,
  { amountMsat, payerNote = '' }: AddressRequest,
  web: WebOptions,
): Promise<FetchedInvoice> {
  const { url, fields: first } = await callLink(link, {}, web);
  const { host } = url;
  if (typeof first['tag'] === 'string') requireLnurlKind(kindOfTag(first['tag']), 'payLink');
  const { data } = terms.safeParse(first);
  if (data === undefined || first['tag'] === undefined || data.minSendable > data.maxSendable) {
    throw badAnswer(host, 'is not an LNURL-pay response');
  }
  const { minSendable: least, maxSendable: most, commentAllowed } = data;

  if (amountMsat === undefined || amountMsat < least || amountMsat > most || amountMsat === 0n) {
    const range = least === most ? `exactly ${formatMsat(least)}` : `${formatMsat(least)} to ${formatMsat(most)}`;
    throw new AddressError('address_refused', `${host} accepts ${range}: specify the amount with --amount`);
  }
  // LUD-12.
  if (Array.from(payerNote).length > commentAllowed) {
    const allowed = commentAllowed === 0 ? 'no note' : `a note of at most ${commentAllowed} characters`;
    throw new AddressError('address_refused', `${host} accepts ${allowed}`);
  }

  const query = { amount: String(amountMsat), ...(payerNote !== '' && { comment: payerNote }) };
  const second = await fieldsAt(callbackOf(data.callback, url), query, web);
  const { text, invoice } = invoiceOf(host, second['pr']);
  if (invoice.amountMsat !== amountMsat) throw otherAmount(host, amountMsat, invoice.amountMsat);
  return { invoice: text, successAction: actionOf(host, second['successAction']) };
}

/** Returns the action as JSON. One that cannot be kept whole ends the payment, since it may be what the money buys. */
function actionOf(host: string, given: unknown): string | undefined {
  // Servers without an action also write null or an empty object.
  if (!given || Object.keys(given).length === 0) return undefined;
  try {
    const json = JSON.stringify(given);
    if (json.length <= MAX_ACTION_LENGTH) return json;
  } catch (error) {
    // It is nested too deeply.
    if (!(error instanceof RangeError)) throw error;
  }
  throw badAnswer(host, `has a success message that is longer than ${MAX_ACTION_LENGTH} characters`);
}

function invoiceOf(host: string, given: unknown): { text: string; invoice: Invoice } {
  const { data: text } = bolt11.safeParse(given);
  if (text === undefined) throw badAnswer(host, 'has no invoice');
  try {
    return { text, invoice: decodeInvoice(text) };
  } catch (error) {
    throw error instanceof InvoiceError ? badAnswer(host, `has a broken invoice (${error.message})`) : error;
  }
}

/** Some servers round to whole sat. The node never pays another amount than the payer has named. */
function otherAmount(host: string, askedMsat: Msat, gotMsat: Msat | undefined): AddressError {
  const got = gotMsat === undefined ? 'without an amount' : `for ${formatMsat(gotMsat)}`;
  const isRounded =
    gotMsat !== undefined && [toSatFloor(askedMsat), toSatCeil(askedMsat)].map(toMsat).includes(gotMsat);
  const advice = isRounded ? '. The server rounds to whole sat, so specify an amount in whole sat' : '';
  return badAnswer(
    host,
    `is an invoice for another amount: expected ${formatMsat(askedMsat)}, got one ${got}${advice}`,
  );
}

const badAnswer = (host: string, fault: string): AddressError =>
  new AddressError('address_bad_answer', `the answer of ${host} ${fault}`);
