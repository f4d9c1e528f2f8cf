import { u16Bytes } from './codec.ts';
import { message } from './message.ts';
import { point } from './types.ts';

/** BOLT 4 has one message of its own ("The `onion_message` Message"). */
export const bolt4Messages = {
  /** The path key is validated later, during peeling, so that a dropped message costs no curve operation. */
  onion_message: message(513, { pathKey: point, onionMessagePacket: u16Bytes }),
};
