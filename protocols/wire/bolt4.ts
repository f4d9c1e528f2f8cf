import { u16Bytes } from './codec.ts';
import { message } from './message.ts';
import { point } from './types.ts';

/** The only peer message defined by BOLT 4 ("The `onion_message` Message"). */
export const bolt4Messages = {
  /**
   * Decoding does not check that `pathKey` is on the curve. We defer that check until we peel the onion, so a message
   * that we drop before peeling costs no curve operation.
   */
  onion_message: message(513, { pathKey: point, onionMessagePacket: u16Bytes }),
};
