import { RunnelError } from '../errors.ts';
import type { BadOnionFailure, FailureMessageOf } from './failures.ts';

/**
 * Thrown when we cannot peel an onion. We respond with `update_fail_malformed_htlc`, since an error packet needs the
 * secret shared with the sender. `failure.type` names the failure code, and `failure.sha256OfOnion` is the hash of the
 * packet. The error's code is the failure's name: `invalid_onion_version`, `invalid_onion_hmac` or `invalid_onion_key`.
 */
export class OnionError extends RunnelError {
  declare readonly code: BadOnionFailure['type'];
  readonly failure: BadOnionFailure;

  constructor(failure: BadOnionFailure, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(failure.type, message, details);
    this.failure = failure;
  }
}

/**
 * Thrown when a peeled payload is invalid. We respond with `failure`, in an error packet encrypted with the hop's
 * shared secret.
 */
export class OnionPayloadError extends RunnelError {
  declare readonly code: 'invalid_onion_payload';
  readonly failure: FailureMessageOf<'invalid_onion_payload'>;

  constructor(tlvType: bigint, offset: number, message: string, options?: ErrorOptions) {
    super('invalid_onion_payload', message, { tlvType, offset }, options);
    this.failure = { type: 'invalid_onion_payload', tlvType, offset };
  }
}

/**
 * No packet can be made for a route, for one of these reasons:
 *
 * - `onion_no_hops`: the route is empty
 * - `onion_too_large`: the payloads do not fit together into one packet
 * - `onion_bad_payload`: no hop would accept the payload: it is shorter than two bytes, or has a value that its field
 *   does not allow
 */
export type OnionRouteErrorCode = 'onion_no_hops' | 'onion_too_large' | 'onion_bad_payload';

/** Thrown when no packet can be made for a route. */
export class OnionRouteError extends RunnelError {
  declare readonly code: OnionRouteErrorCode;

  constructor(
    code: OnionRouteErrorCode,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
    options?: ErrorOptions,
  ) {
    super(code, message, details, options);
  }
}
