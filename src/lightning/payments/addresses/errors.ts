import { RunnelError } from '../../../../protocols/errors.ts';

export type AddressErrorCode =
  /** The node has no resolver, so it looks up nothing. */
  | 'address_no_resolver'
  /** The text is no LNURL, or leads to something that this node does not pay. */
  | 'address_unusable'
  | 'address_unknown'
  /** The resolver or the payee's server does not answer, or too many look-ups are under way. */
  | 'address_unreachable'
  /** DNSSEC does not prove the record. */
  | 'address_unproven'
  /** The payee's server is in a network that a stranger must not reach through this node. */
  | 'address_forbidden'
  | 'address_bad_answer'
  /** The payee does not take this amount or this note, or says no for a reason of its own. */
  | 'address_refused';

/** A Lightning address or an LNURL gives nothing to pay. Nothing was sent. */
export class AddressError extends RunnelError {
  declare readonly code: AddressErrorCode;

  constructor(code: AddressErrorCode, message: string, options?: ErrorOptions) {
    super(code, message, {}, options);
  }
}
