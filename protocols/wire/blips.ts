import { restBytes } from './codec.ts';
import { message } from './message.ts';

export const blipMessages = {
  /** Carries JSON-RPC between a client and its LSP (bLIP 50, "Lightning Peer-To-Peer Transport"). */
  lsps: message(37913, { payload: restBytes }),
};
