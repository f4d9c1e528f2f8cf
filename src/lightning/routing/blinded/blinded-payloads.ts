/** The rules in this file are those of BOLT 4, "`payload` format", for the writer and nodes inside a blinded route. */
import type { Route } from '../../../../machines/payment/route.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodePayload } from '../../../../protocols/onion/payload.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { framed, hopPayloads, type HopPayload } from '../hop-payloads.ts';
import type { BlindedTail } from './blinded-tail.ts';

type Path = Pick<BlindedTail, 'introduction' | 'pathKey' | 'hops'>;

interface FinalRecords {
  readonly amtToForwardMsat: Msat;
  readonly outgoingCltvValue: number;
  readonly totalAmountMsat: Msat;
}

/**
 * Returns the path key that our HTLC must carry. It has one if this node is the introduction node, and sends straight
 * to the path's next node. If other nodes lead to that one, it finds the key in its payload like an introduction node.
 */
export const pathKeyOfHtlc = (route: Route, tail: BlindedTail): Uint8Array | undefined =>
  tail.isEntered && route.hops.length === 1 ? tail.pathKey : undefined;

/** Returns the payloads of the nodes before the blinded path, and then those of the path's hops. */
export function blindedHopPayloads(route: Route, tail: BlindedTail, totalMsat: Msat): HopPayload[] {
  const final = {
    amtToForwardMsat: route.amountMsat,
    outgoingCltvValue: route.hops.at(-1)?.outgoingCltvExpiry ?? 0,
    totalAmountMsat: totalMsat,
  };
  return [...hopPayloads(route, {}).slice(0, -1), ...pathPayloads(tail, final, !pathKeyOfHtlc(route, tail))];
}

/** Heights have three bytes for the next three hundred years. */
const LATE_HEIGHT = 0xff_ffff;

/** Returns how much of an onion the hops of a path take at most, for any part of `totalMsat`. */
export function onionBytesOf(path: Path, totalMsat: Msat): number {
  const final = { amtToForwardMsat: totalMsat, outgoingCltvValue: LATE_HEIGHT, totalAmountMsat: totalMsat };
  return pathPayloads(path, final, true).reduce((sum, { payload }) => sum + framed(encodePayload(payload).length), 0);
}

/** A node that finds the path key in its payload must peel the onion without it, so that layer is for its real id. */
function pathPayloads({ introduction, pathKey, hops }: Path, final: FinalRecords, isKeyInside: boolean): HopPayload[] {
  return hops.map(({ blindedNodeId, encryptedData }, index) => {
    const isIntroduction = isKeyInside && index === 0;
    return {
      nodeId: isIntroduction ? introduction : hexOf(blindedNodeId),
      payload: {
        encryptedRecipientData: encryptedData,
        ...(isIntroduction && { currentPathKey: pathKey }),
        ...(index === hops.length - 1 && final),
      },
    };
  });
}
