import { bytes, restArray, restBytes, u16Bytes } from './codec.ts';
import { message } from './message.ts';
import { record } from './tlv.ts';
import { bytes32, u16 } from './types.ts';

/**
 * The all-zero channel id, which refers to the whole connection rather than to one channel
 * (BOLT 1, "The `error` and `warning` Messages").
 */
export const ALL_CHANNELS = new Uint8Array(32);

/** The setup and control messages of BOLT 1. */
export const bolt1Messages = {
  warning: message(1, { channelId: bytes32, data: u16Bytes }),
  peer_storage: message(7, { blob: u16Bytes }),
  peer_storage_retrieval: message(9, { blob: u16Bytes }),
  init: message(
    16,
    { globalfeatures: u16Bytes, features: u16Bytes },
    {
      /** The chain hashes of the networks that the sender is interested in. */
      networks: record(1, restArray(bytes(32))),
      /** The recipient's address as seen by the sender, encoded as a BOLT 7 address descriptor. */
      remoteAddr: record(3, restBytes),
    },
  ),
  error: message(17, { channelId: bytes32, data: u16Bytes }),
  ping: message(18, { numPongBytes: u16, ignored: u16Bytes }),
  pong: message(19, { ignored: u16Bytes }),
};
