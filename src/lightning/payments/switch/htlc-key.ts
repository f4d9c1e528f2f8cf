import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';

/** Returns a map key that identifies an HTLC by its channel and id. */
export const htlcKey = ({ channelIndex, id }: HtlcLocation): string => `${channelIndex}/${id}`;
