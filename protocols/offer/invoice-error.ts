import { tu64 } from '../wire/bigsize.ts';
import { restBytes } from '../wire/codec.ts';
import { record } from '../wire/tlv.ts';
import type { OfferError } from './errors.ts';
import { utf8, type Having, type ValuesOf } from './fields.ts';
import { Form } from './form.ts';

/** BOLT 12, "TLV Fields for `invoice_error`". */
const FIELDS = {
  erroneousField: record(1, tu64),
  suggestedValue: record(3, restBytes),
  error: record(5, utf8),
};

/** A node refuses a request or an invoice with this. Nobody signs it. */
export type InvoiceErrorMessage = Having<ValuesOf<typeof FIELDS>, 'error'>;

const form = new Form('invoice error', FIELDS);

export function encodeInvoiceError(message: InvoiceErrorMessage): Uint8Array {
  if (message.suggestedValue !== undefined) form.having(message, 'erroneousField');
  return form.encode(message);
}

export const decodeInvoiceError = (bytes: Uint8Array): InvoiceErrorMessage => form.having(form.decode(bytes), 'error');

/** Returns the answer that tells the other side of a refusal. */
export const invoiceErrorOf = ({ message, field }: OfferError): InvoiceErrorMessage => ({
  error: message,
  erroneousField: field,
});
