import { message } from './message.ts';
import { bytes32, signature, u8 } from './types.ts';

/** This bit of `flags` asks for the receiver's attestation. The other bits are ignored. */
export const WANTS_ATTESTATION = 1;

/** Runnel's own message of `option_channel_attestation`. Its type is odd, and in the experimental range (BOLT 1). */
export const attestationMessages = {
  channel_attestation: message(47919, {
    channelId: bytes32,
    nodeSignature: signature,
    fundingSignature: signature,
    flags: u8,
  }),
};
