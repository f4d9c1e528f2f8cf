import { scriptHashOutput, streamScript, type StreamKeys } from '../../../machines/stream/script.ts';

/**
 * Returns the output script to which the payer sends the channel's capacity. The payer can take the coins back with the
 * refund key from the expiry on, so that must be known to work before anything is sent.
 */
export const fundingOutput = (keys: StreamKeys): Uint8Array => scriptHashOutput(streamScript(keys));
