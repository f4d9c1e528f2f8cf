import { RunnelError } from '../../../../protocols/errors.ts';

export type AddressErrorCode =
  /** No DNS resolver is configured. */
  | 'address_no_resolver'
  /** The text is not an LNURL, or resolves to a payment method that we do not support. */
  | 'address_unusable'
  | 'address_unknown'
  /** The resolver or the payee's server does not respond, or too many lookups are in progress. */
  | 'address_unreachable'
  /** The DNS record failed DNSSEC validation. */
  | 'address_unproven'
  /** The payee's server is in a network that we refuse to contact, to prevent server-side request forgery (SSRF). */
  | 'address_forbidden'
  | 'address_bad_answer'
  /** The payee rejected the amount or the note, or returned an error. */
  | 'address_refused';

/** A Lightning address or an LNURL could not be resolved to an invoice or offer. No payment was sent. */
export class AddressError extends RunnelError {
  declare readonly code: AddressErrorCode;

  constructor(code: AddressErrorCode, message: string, options?: ErrorOptions) {
    super(code, message, {}, options);
  }
}
