import { LSPS_CODES, LspsRefusal } from '../../../protocols/lsps/errors.ts';
import type { Counts } from './sale-store.ts';

const QUOTAS = {
  'unpaid orders': { own: 20, all: 5_000 },
  reservations: { own: 500, all: 50_000 },
} as const;
/** Once half of all places are taken, a stranger gets only this many. Filling the rest takes many more node ids. */
const WHEN_CROWDED = 2;

export const rejection = (message: string): LspsRefusal =>
  new LspsRefusal(LSPS_CODES.clientRejected, 'Client rejected', { message });

/** Throws `LspsRefusal` if a buyer may have no more entries. Nothing is evicted, and no crowd keeps out a peer with a channel. */
export function checkQuota(what: keyof typeof QUOTAS, { own, all }: Counts, hasChannel: boolean): void {
  const quota = QUOTAS[what];
  if (own >= quota.own) throw rejection(`a node may have ${quota.own} ${what} at once: wait until one expires`);
  if (!hasChannel && (all >= quota.all || (2 * all >= quota.all && own >= WHEN_CROWDED)))
    throw rejection(`the provider has too many ${what}: try again later`);
}
