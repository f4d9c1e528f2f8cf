import { LSPS_CODES, LspsRefusal } from '../../../protocols/lsps/errors.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import type { Counts } from './sale-store.ts';
import type { SellingSettings } from './settings.ts';

/** The maximum number of entries for one buyer, and for all buyers together. */
export interface Quota extends Counts {
  readonly what: 'unpaid orders' | 'reservations';
}

export const ORDER_QUOTA: Quota = { what: 'unpaid orders', own: 20, all: 5_000 };

export const reservationQuota = ({ maxReservations }: SellingSettings): Quota => ({
  what: 'reservations',
  own: 500,
  all: maxReservations,
});

/** Once half of all places are taken, a stranger gets only this many. Filling the rest takes many more node ids. */
const WHEN_CROWDED = 2;

export const rejection = (message: PeerText): LspsRefusal =>
  new LspsRefusal(LSPS_CODES.clientRejected, peerText`Client rejected`, { message });

/** Throws `LspsRefusal` if a buyer may have no more entries. Nothing is evicted, and no crowd keeps out a peer with a channel. */
export function checkQuota(quota: Quota, { own, all }: Counts, hasChannel: boolean): void {
  const { what } = quota;
  if (own >= quota.own) throw rejection(peerText`a node may have ${quota.own} ${what} at once: wait until one expires`);
  if (!hasChannel && (all >= quota.all || (2 * all >= quota.all && own >= WHEN_CROWDED)))
    throw rejection(peerText`the provider has too many ${what}: try again later`);
}
