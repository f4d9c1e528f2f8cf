import { RunnelError } from '../../../protocols/errors.ts';

/** BOLT 1, "Lightning Message Format": type and payload together fit into 65,535 bytes. */
export const MAX_BOLT_MESSAGE_BYTES = 65_535;

/**
 * The network could not do what it was asked to do, for one of these reasons.
 *
 * - `network_stopped`: the network has not started yet, or has stopped
 * - `invalid_address`: the address is not a multiaddr that this node can dial, or the node id is not one
 * - `invalid_config`: a key, or an address to listen on, announce or bootstrap from, is not valid
 * - `listen_failed`: a listen address could not be opened
 * - `peer_is_self`: the node was asked to connect to itself
 * - `peer_unknown_address`: no address was given and none was found
 * - `peer_unreachable`: nobody answered at the peer's addresses in time
 * - `peer_identity_mismatch`: another node answers at the address
 * - `not_connected`: there is no link to the peer
 * - `stream_failed`: the peer refused a stream, broke its rules, or lost it
 * - `message_too_large`: the message is longer than BOLT 1 allows
 */
export type NetworkErrorCode =
  | 'network_stopped'
  | 'invalid_address'
  | 'invalid_config'
  | 'listen_failed'
  | 'peer_is_self'
  | 'peer_unknown_address'
  | 'peer_unreachable'
  | 'peer_identity_mismatch'
  | 'not_connected'
  | 'stream_failed'
  | 'message_too_large';

export class NetworkError extends RunnelError {
  declare readonly code: NetworkErrorCode;

  constructor(
    code: NetworkErrorCode,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
    options?: ErrorOptions,
  ) {
    super(code, message, details, options);
  }
}

/** Returns the message of whatever was thrown. libp2p throws the `close` event if a stream ends during a call. */
export function messageOf(error: unknown): string {
  if (error instanceof Error) return error.message;
  return error instanceof Event ? `the stream ended (${error.type})` : String(error);
}

/** Returns the error for a message whose length BOLT 1 does not allow. */
export function messageTooLarge(length: number): NetworkError {
  const expected = `a message has at most ${MAX_BOLT_MESSAGE_BYTES} bytes`;
  return new NetworkError('message_too_large', `${expected}, this one has ${length}`, { length });
}
