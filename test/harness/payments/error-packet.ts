import { signFailure, wrapErrorPacket } from '../../../protocols/onion/error-packet.ts';
import type { FailureMessage } from '../../../protocols/onion/failures.ts';

/** Returns the `reason` that the node with this secret sends for a failure of its own. */
export const createErrorPacket = (sharedSecret: Uint8Array, failure: FailureMessage): Uint8Array =>
  wrapErrorPacket(sharedSecret, signFailure(sharedSecret, failure));
