import { offerEvent, payoutEvent } from '../../api/answers/payments/offer-views.ts';
import type { CoreParts, NodeOptions } from '../../api/core-parts.ts';
import { OfferHub } from '../../lightning/offers/offer-hub.ts';

/** Makes the part for offers and payouts (BOLT 12). */
export function createOffers(
  options: NodeOptions,
  { payments, rates, messenger, channels }: Pick<CoreParts, 'payments' | 'rates' | 'messenger' | 'channels'>,
): OfferHub {
  const { database, clock, randomBytes, signer, chainHash, events, logger } = options;
  return new OfferHub({
    database,
    desk: payments.desk,
    rates,
    messenger,
    signer: signer.offers,
    clock,
    randomBytes,
    chainHash,
    logger,
    isAnnounced: () =>
      [...channels.all()].some(({ lifecycle, value }) => lifecycle === 'normal' && value.announcement === 'announced'),
    publishOffer: (offer) => events.publish(offerEvent(offer, clock.now())),
    publishPayout: (payout) => events.publish(payoutEvent(payout, clock.now())),
    onUnexpected: (unexpected) => logger.warn({ ...unexpected }, 'an actor got an event that it does not handle'),
  });
}
