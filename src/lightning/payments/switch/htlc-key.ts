import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';

/** Returns a map key that identifies an HTLC by its channel and id. */
export const htlcKey = ({ channelIndex, id }: HtlcLocation): string => `${channelIndex}/${id}`;

/** Reads a key of `htlcKey`. Returns undefined for any other text. */
export function htlcOfKey(key: string): HtlcLocation | undefined {
  const [, channelIndex, id] = /^(\d{1,15})\/(\d{1,18})$/.exec(key) ?? [];
  return id === undefined ? undefined : { channelIndex: Number(channelIndex), id: BigInt(id) };
}
