import { u16Bytes } from './codec.ts';
import { message } from './message.ts';
import { point } from './types.ts';

/** The only peer message defined by BOLT 4 ("The `onion_message` Message"). */
export const bolt4Messages = {
  /**
   * We check that `pathKey` is on the curve only later, when we peel the onion. If we drop the message before then, we
   * save that curve operation.
   */
  onion_message: message(513, { pathKey: point, onionMessagePacket: u16Bytes }),
};
