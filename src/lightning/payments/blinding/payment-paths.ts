/** Builds the blinded paths over which an invoice is paid (BOLT 4, "`payload` format"). */
import { relayedMsat, totalRelay } from '../../../../machines/forwarding/blinded-relay.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { BlindedPayInfo, PayablePath } from '../../../../protocols/onion/blinded-path.ts';
import { blindPath } from '../../../../protocols/onion/blinding.ts';
import { encodePadded, type PaymentRelay, type RecipientData } from '../../../../protocols/onion/recipient-data.ts';
import { MAX_MSAT, maxOf, minOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import type { InboundChannel } from '../switch/directory.ts';
import { roundedDown, type InboundRoute } from './path-choice.ts';

export interface PathTerms {
  readonly self: NodeId;
  /** A secret that only we can decrypt. It proves that a payment arrived over one of the invoice's paths. */
  readonly pathId: Uint8Array;
  readonly amountMsat: Msat | undefined;
  readonly minFinalCltvExpiryDelta: number;
  readonly expirySeconds: number;
  readonly blockHeight: number;
}

interface PlannedPath {
  readonly hops: readonly { readonly nodeId: NodeId; readonly data: RecipientData }[];
  readonly payInfo: BlindedPayInfo;
}

/**
 * A CLTV margin for blocks that are mined while the HTLC is in flight. We add the margin to the path's CLTV delta,
 * since some payers add no margin of their own.
 */
const TRAVEL_BLOCKS = 3;
/** A payer may add up to this many blocks to an expiry, to hide how far away the payee is. */
const SHADOW_BLOCKS = 1_008;
/**
 * The block interval that we assume when we compute a blinded path's expiry height. We use half the target block time,
 * so that the path outlasts its invoice even if blocks are mined twice as fast.
 */
const SECONDS_PER_FAST_BLOCK = 300;
const FREE: PaymentRelay = { cltvExpiryDelta: 0, feeProportionalMillionths: 0, feeBaseMsat: 0n };

/** Builds a blinded path for each route. The encrypted data of all hops is padded to the same length. */
export function paymentPaths(routes: readonly InboundRoute[], terms: PathTerms, random: RandomBytes): PayablePath[] {
  const planned = routes.map((route) => planPath(route, terms));
  const padded = encodePadded(planned.flatMap(({ hops }) => hops.map(({ data }) => data)));
  return planned.map(({ hops, payInfo }) => {
    const clear = hops.map(({ nodeId }) => ({ nodeId: bytesOf(nodeId), data: padded.shift() ?? new Uint8Array() }));
    return { path: blindPath(clear, random(32)), payInfo };
  });
}

/**
 * Computes the hop data and the aggregated policy of a path. If the path starts at one of our peers, we add our own
 * node as a dummy hop, so that the path appears to cross two channels.
 */
function planPath(route: InboundRoute, terms: PathTerms): PlannedPath {
  const { self, pathId, blockHeight, expirySeconds } = terms;
  const { channels } = route;
  const forwarders = [
    ...channels.map((channel) => ({
      nodeId: channel.from,
      next: { shortChannelId: channel.shortChannelId },
      paymentRelay: relayOf(channel),
    })),
    ...(channels.length === 1 ? [{ nodeId: self, next: { nextNodeId: bytesOf(self) }, paymentRelay: FREE }] : []),
  ];
  const finalDelta = terms.minFinalCltvExpiryDelta + TRAVEL_BLOCKS;
  const lastHeight = blockHeight + Math.ceil(expirySeconds / SECONDS_PER_FAST_BLOCK) + SHADOW_BLOCKS;
  const htlcMinimumMsat = channels.reduce((max, channel) => maxOf(max, channel.htlcMinimumMsat), 1n);
  const relayFrom = (index: number) => totalRelay(forwarders.slice(index).map(({ paymentRelay }) => paymentRelay));
  const constraintsAt = (index: number) => ({
    maxCltvExpiry: lastHeight + finalDelta + relayFrom(index).cltvExpiryDelta,
    htlcMinimumMsat,
  });
  const total = relayFrom(0);
  return {
    hops: [
      ...forwarders.map(({ nodeId, next, paymentRelay }, index) => ({
        nodeId,
        data: { ...next, paymentRelay, paymentConstraints: constraintsAt(index) },
      })),
      { nodeId: self, data: { pathId, paymentConstraints: constraintsAt(forwarders.length) } },
    ],
    payInfo: {
      ...total,
      cltvExpiryDelta: total.cltvExpiryDelta + finalDelta,
      htlcMinimumMsat,
      htlcMaximumMsat: maxOf(htlcMinimumMsat, maximumMsat(route, terms.amountMsat)),
      features: new Uint8Array(),
    },
  };
}

/**
 * Returns a channel's fees and CLTV delta, each increased by 10 %. With this margin, the path keeps working after small
 * policy changes. Without the margin, a payer could identify the channel by watching which `channel_update` breaks the
 * path (BOLT 4, "Route Blinding").
 */
function relayOf({ cltvExpiryDelta, feeProportionalMillionths, feeBaseMsat }: InboundChannel): PaymentRelay {
  const raised = (value: number): number => value + Math.ceil(value / 10);
  return {
    cltvExpiryDelta: raised(cltvExpiryDelta),
    feeProportionalMillionths: raised(feeProportionalMillionths),
    feeBaseMsat: BigInt(raised(feeBaseMsat)),
  };
}

/**
 * Returns the largest HTLC that the path can deliver. The result is capped at twice the invoice amount, since we reject
 * larger payments.
 */
function maximumMsat({ channels, receivableMsat }: InboundRoute, amountMsat: Msat | undefined): Msat {
  // Each node deducts its fee from the amount that it receives.
  const carriedMsat = channels.reduce(
    (before, channel) => minOf(relayedMsat(before, relayOf(channel)), channel.htlcMaximumMsat),
    MAX_MSAT,
  );
  const limitMsat = receivableMsat === undefined ? carriedMsat : roundedDown(minOf(carriedMsat, receivableMsat));
  return minOf(limitMsat, amountMsat === undefined ? MAX_MSAT : 2n * amountMsat);
}
