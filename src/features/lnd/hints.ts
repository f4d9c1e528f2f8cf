/** Converts route hints between lnd's messages and Runnel's forms. */
import type { HopHint } from 'lightning/generated/lightning_pb.js';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { RouteHint } from '../../../protocols/invoice/invoice.ts';

interface LndHint {
  hopHints: Omit<HopHint, `$${string}`>[];
}

export const lndHintsOf = (hints: readonly (readonly RouteHint[])[]): LndHint[] =>
  hints.map((hops) => ({
    hopHints: hops.map(({ nodeId, shortChannelId, ...terms }) => ({
      nodeId: hexOf(nodeId),
      chanId: shortChannelId,
      ...terms,
    })),
  }));

/** Returns the hints as the field `routeHints` of Runnel's API takes them. That API validates them. */
export const hintTextsOf = (hints: readonly LndHint[]): string[] =>
  hints.map(({ hopHints }) =>
    hopHints
      .map(({ nodeId, chanId, feeBaseMsat, feeProportionalMillionths, cltvExpiryDelta }) =>
        [nodeId, formatScid(chanId), feeBaseMsat, feeProportionalMillionths, cltvExpiryDelta].join(':'),
      )
      .join('+'),
  );
