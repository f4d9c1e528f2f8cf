import { RunnelError } from '../errors.ts';

/**
 * A text is not an invoice that can be paid, or an invoice cannot be made, for one of these reasons:
 *
 * - `invoice_not_bech32`: not Bech32 at all, a wrong checksum, or longer than any invoice needs to be
 * - `invoice_unknown_prefix`: not `ln` and a currency that Runnel knows
 * - `invoice_bad_amount`: not a valid amount, not a whole number of millisatoshis, or more than all bitcoin
 * - `invoice_truncated`: too short, or a field runs into the signature
 * - `invoice_bad_field`: the contents of a field do not fit its tag
 * - `invoice_missing_field`: a required field is missing
 * - `invoice_conflicting_fields`: both a description and the hash of one, or both route hints and blinded paths
 * - `invoice_unknown_feature`: it requires a feature that Runnel does not have
 * - `invoice_missing_dependency`: it sets a feature but omits a dependency of that feature
 * - `invoice_bad_signature`: the signature is invalid, or was not made with the payee's key
 */
export type InvoiceErrorCode =
  | 'invoice_not_bech32'
  | 'invoice_unknown_prefix'
  | 'invoice_bad_amount'
  | 'invoice_truncated'
  | 'invoice_bad_field'
  | 'invoice_missing_field'
  | 'invoice_conflicting_fields'
  | 'invoice_unknown_feature'
  | 'invoice_missing_dependency'
  | 'invoice_bad_signature';

/** Reading and making invoices throws only this error. */
export class InvoiceError extends RunnelError {
  declare readonly code: InvoiceErrorCode;

  /** `place` is the field's name, if any. The message has the form "expected `expected`, got `actual`". */
  constructor(
    code: InvoiceErrorCode,
    fault: { readonly place?: string; readonly expected: string; readonly actual: string },
    options?: ErrorOptions,
  ) {
    const { place, expected, actual } = fault;
    super(code, `${place ?? 'invoice'}: expected ${expected}, got ${actual}`, fault, options);
  }
}
