import { offerEvent, payoutEvent } from '../../api/answers/payments/offer-views.ts';
import type { ChannelParts, CoreParts, NetworkParts, NodeOptions } from '../../api/core-parts.ts';
import type { ChannelTest } from '../../lightning/channels/channel-table.ts';
import { OfferHub } from '../../lightning/offers/offer-hub.ts';
import { Dialler } from '../../lightning/onion-messages/dialler.ts';
import { Messenger } from '../../lightning/onion-messages/messenger.ts';
import { Surroundings } from '../../lightning/onion-messages/surroundings.ts';

const isAnnounced: ChannelTest = ({ lifecycle, value }) => lifecycle === 'normal' && value.announcement === 'announced';

/** Creates the component that handles BOLT 12 offers and refunds. Runnel calls a refund a "payout". */
export function createOffers(
  options: NodeOptions,
  { payments, rates, messenger, channels }: Pick<CoreParts, 'payments' | 'rates' | 'messenger' | 'channels'>,
): OfferHub {
  const { database, clock, randomBytes, signer, chainHash, events, logger } = options;
  return new OfferHub({
    database,
    inTurnApi: payments.inTurnApi,
    rates,
    messenger,
    signer: signer.offers,
    clock,
    randomBytes,
    chainHash,
    logger,
    isAnnounced: () => channels.count(isAnnounced) > 0,
    publishOffer: (offer) => events.publish(offerEvent(offer, clock.now())),
    publishPayout: (payout) => events.publish(payoutEvent(payout, clock.now())),
    onUnexpected: (unexpected) => logger.warn({ ...unexpected }, 'an actor got an event that it does not handle'),
  });
}

export function createMessenger(
  { network, signer, clock, randomBytes, logger }: NodeOptions,
  { nodeId: self, waking, channels, peers, isNeeded, gossip }: ChannelParts & NetworkParts & Pick<CoreParts, 'nodeId'>,
): Messenger {
  const around = new Surroundings({
    self,
    peers,
    network,
    gossip: gossip.store,
    hasChannel: (nodeId) => channels.ofPeer(nodeId).some(({ isFunded }) => isFunded),
    // Match the real SCID only if the channel is public. If we matched private channels too, the sender of an onion
    // message could probe SCIDs to learn which nodes own an unannounced channel.
    peerOfChannel: (scid) =>
      channels
        .withId(scid)
        .find(({ data }) => data.localAlias === scid || (data.announce && data.shortChannelId === scid))?.nodeId,
  });
  const dialler = new Dialler({ peers, clock, isNeeded });
  const awaitsPeers = (): boolean => waking.awaitsPeers;
  return new Messenger({ awaitsPeers, around, dialler, signer: signer.node, clock, randomBytes, logger });
}
