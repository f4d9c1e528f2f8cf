import { restBytes } from './codec.ts';
import { message } from './message.ts';

export const blipMessages = {
  /** A client and its liquidity provider exchange JSON-RPC here (bLIP 50, "Lightning Peer-To-Peer Transport"). */
  lsps: message(37913, { payload: restBytes }),
};
