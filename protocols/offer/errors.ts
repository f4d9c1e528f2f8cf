import { RunnelError } from '../errors.ts';

/**
 * An offer, invoice request, invoice or payer proof of BOLT 12 is refused for one of these reasons:
 *
 * - `bolt12_bad_text`: not the prefix and the characters of BOLT 12
 * - `bolt12_too_long`: more bytes or records than Runnel reads
 * - `bolt12_malformed`: not a TLV stream, or a record that is not allowed or does not fit its type
 * - `bolt12_missing_field`: a required field is missing
 * - `bolt12_unknown_feature`: it requires a feature that Runnel does not have
 * - `bolt12_bad_signature`: the key that it names has not signed it
 * - `bolt12_wrong_chain`: it is for another network
 * - `bolt12_expired`: its time is over
 * - `bolt12_bad_amount`, `bolt12_bad_quantity`: not what the offer or the request allows
 * - `bolt12_mismatch`: it does not answer the offer or the request that it should
 * - `bolt12_bad_proof`: a payer proof does not prove what it shows
 */
export type OfferErrorCode =
  | 'bolt12_bad_text'
  | 'bolt12_too_long'
  | 'bolt12_malformed'
  | 'bolt12_missing_field'
  | 'bolt12_unknown_feature'
  | 'bolt12_bad_signature'
  | 'bolt12_wrong_chain'
  | 'bolt12_expired'
  | 'bolt12_bad_amount'
  | 'bolt12_bad_quantity'
  | 'bolt12_mismatch'
  | 'bolt12_bad_proof';

/** Reading, making and checking the forms of BOLT 12 throws only this error. */
export class OfferError extends RunnelError {
  declare readonly code: OfferErrorCode;
  /** This is the TLV type of the field at fault, if there is one. An `invoice_error` names it. */
  readonly field: bigint | undefined;

  constructor(code: OfferErrorCode, message: string, field?: { readonly type: bigint }, options?: ErrorOptions) {
    super(code, message, field === undefined ? {} : { field: String(field.type) }, options);
    this.field = field?.type;
  }
}
