import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';

/** Returns an HTLC's channel and id as the key of a map. */
export const htlcKey = ({ channelIndex, id }: HtlcLocation): string => `${channelIndex}/${id}`;
