import { RunnelError } from '../../../protocols/errors.ts';

/** Thrown if a peer cannot be reached, or ends the connection before both `init` messages are exchanged. */
export class PeerError extends RunnelError {
  declare readonly code: 'peer_unreachable' | 'peer_refused' | 'peer_not_connected';
}
