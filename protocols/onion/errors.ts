import { RunnelError } from '../errors.ts';
import type { BadOnionFailure, FailureMessageOf } from './failures.ts';

/**
 * Thrown when we cannot peel an onion. In that case we have no shared secret with the sender, and so cannot create an
 * error packet. We respond with `update_fail_malformed_htlc` instead.
 *
 * `failure.sha256OfOnion` is the hash of the onion. Both `failure.type` and `code` hold the name of the failure:
 * `invalid_onion_version`, `invalid_onion_hmac` or `invalid_onion_key`.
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
 * Thrown when we have peeled an onion, but our payload is invalid. We report `failure` to the sender in an error
 * packet, encrypted with the onion's shared secret.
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
 * The reasons why an onion packet cannot be built for a route:
 *
 * - `onion_no_hops`: the route is empty
 * - `onion_too_large`: the combined payloads do not fit into one packet
 * - `onion_bad_payload`: a payload is shorter than two bytes or has an invalid field value, so any hop would reject it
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
