import { RunnelError } from '../errors.ts';

/**
 * The reasons why an invoice cannot be decoded or created:
 *
 * - `invoice_not_bech32`: the text is not Bech32, has a wrong checksum, or is too long
 * - `invoice_unknown_prefix`: the prefix is not `ln` followed by a known currency
 * - `invoice_bad_amount`: the amount is malformed, is not a whole number of millisatoshis, or exceeds the bitcoin
 *   supply
 * - `invoice_truncated`: the invoice is too short, or a field extends into the signature
 * - `invoice_bad_field`: a field's contents are invalid for its type
 * - `invoice_missing_field`: a required field is missing
 * - `invoice_conflicting_fields`: the invoice has both a description and a description hash, or both route hints and
 *   blinded paths
 * - `invoice_unknown_feature`: the invoice requires a feature that Runnel does not support
 * - `invoice_missing_dependency`: the invoice sets a feature but omits a dependency of that feature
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

/** The only error that is thrown when decoding or encoding an invoice. */
export class InvoiceError extends RunnelError {
  declare readonly code: InvoiceErrorCode;

  /**
   * `place` names the invalid field, if there is one. The error message reads "<place>: expected <expected>, got
   * <actual>".
   */
  constructor(
    code: InvoiceErrorCode,
    fault: { readonly place?: string; readonly expected: string; readonly actual: string },
    options?: ErrorOptions,
  ) {
    const { place, expected, actual } = fault;
    super(code, `${place ?? 'invoice'}: expected ${expected}, got ${actual}`, fault, options);
  }
}
