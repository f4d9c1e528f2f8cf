import { RunnelError } from '../../../protocols/errors.ts';

/**
 * An onion message cannot leave, for one of these reasons:
 *
 * - `message_no_way`: no nodes lead to the destination or introduction node, and no connection to it was made
 * - `message_not_hidden`: the message must have a node in between, and no way has one
 * - `message_unsupported`: that node says that it takes no onion messages
 * - `message_too_large`: the content and the way do not fit together into the large onion
 * - `message_bad_path`: the blinded path begins at an unknown channel, or at this node with data that it cannot use
 * - `message_no_reply_path`: the sender of the message that is to be answered gave no reply path
 * - `message_too_many`: answers have taken all the work that this node does for them just now
 * - `message_peer_busy`: the first peer has not yet taken what was sent to it before
 */
export class OnionMessageError extends RunnelError {
  declare readonly code:
    | 'message_no_way'
    | 'message_not_hidden'
    | 'message_unsupported'
    | 'message_too_large'
    | 'message_bad_path'
    | 'message_no_reply_path'
    | 'message_too_many'
    | 'message_peer_busy';
}

export const noDestination = (): OnionMessageError =>
  new OnionMessageError('message_no_way', 'expected a destination for the message, got none');
