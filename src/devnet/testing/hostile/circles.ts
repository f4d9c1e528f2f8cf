/** The route of a circular payment of the victim, and how its neighbours bring the HTLC back. */
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { peelOnion } from '../../../../protocols/onion/sphinx.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { GivenHop } from '../../../lightning/payments/sending/given-routes.ts';
import type { Neighbour } from './neighbour.ts';

/** The route leads over two neighbours, which charge no fee. */
export interface Circle {
  readonly to: Neighbour;
  readonly back: Neighbour;
  /** This neighbour offers the HTLC to the victim, which must refuse it unless that is `back`. */
  readonly via: Neighbour;
  readonly expiry: number;
}

const HOP_BLOCKS = 6;
/** Neighbours have no channels with each other, and ignore this id. */
const BETWEEN_NEIGHBOURS = 1n;

const aliasOf = ({ context }: Neighbour): bigint => context.data.remoteAlias ?? 0n;

export const hopsOf = ({ to, back, expiry }: Circle, victimId: string, amountMsat: Msat): GivenHop[] => [
  { nodeId: to.nodeId, shortChannelId: aliasOf(to), amountMsat, cltvExpiry: expiry + 2 * HOP_BLOCKS },
  { nodeId: back.nodeId, shortChannelId: BETWEEN_NEIGHBOURS, amountMsat, cltvExpiry: expiry + HOP_BLOCKS },
  { nodeId: victimId, shortChannelId: aliasOf(back), amountMsat, cltvExpiry: expiry },
];

/** Returns the victim's own layer of the onion that it has sent. */
export const lastOnionOf = ({ to, back }: Circle, { onionRoutingPacket, paymentHash }: HtlcDetails): Uint8Array =>
  [to, back].reduce(
    (packet, { signer }) => peelOnion(packet, paymentHash, (key) => signer.node.ecdh(key)).next ?? packet,
    onionRoutingPacket,
  );
