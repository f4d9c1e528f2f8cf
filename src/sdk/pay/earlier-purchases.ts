import { minOf } from '../../../protocols/units.ts';
import { foregroundClock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Purchase } from './credit.ts';
import type { NodePurchase, PayerNode } from './node.ts';
import type { Order } from './settle.ts';
import { readChallenge } from './stored-challenge.ts';

/** The node is asked for at most this many purchases of a host. */
const MAX_PURCHASES = 100;

/**
 * A new payment that no request has used yet may be that of another program, which is about to use it. After this wait
 * it has, or it has ended.
 */
const USED_WITHIN_MS = 2_000;
const NEW_MS = 60_000;

/** What the programs with this token have paid to one origin. */
export interface EarlierPurchases {
  /** The oldest comes first. */
  readonly purchases: readonly { readonly creditId: string; readonly purchase: Purchase }[];
  /** A payment whose end is not known. */
  readonly inFlight: Order | undefined;
}

/** Asks the node for the credit that programs with the same token left at an origin. */
export async function earlierPurchases({ host, origin }: URL, node: PayerNode): Promise<EarlierPurchases> {
  const list = async (): Promise<readonly NodePurchase[]> => {
    const { purchases } = await node.purchases({ host, unspent: true, limit: MAX_PURCHASES });
    return purchases.filter(({ url }) => new URL(url).origin === origin);
  };
  let found = await list();
  if (found.some(isUnused)) {
    await sleep(foregroundClock, USED_WITHIN_MS);
    found = await list();
  }
  const purchases: EarlierPurchases['purchases'][number][] = [];
  let inFlight: Order | undefined;
  // The newest comes first in the answer.
  for (const {
    url,
    challenge = '',
    preimage,
    status,
    paymentHash,
    amountMsat,
    requests,
    leftMsat,
  } of found.toReversed()) {
    const known = readChallenge(challenge);
    if (known === undefined) continue;
    const { creditId, keys, method } = known;
    if (status === 'inFlight') {
      inFlight = { invoice: undefined, paymentHash, amountMsat, creditId, keys, url };
    } else if (preimage !== undefined) {
      const spentMsat = amountMsat - minOf(leftMsat, amountMsat);
      purchases.push({
        creditId,
        purchase: { keys, url, method, paymentHash, preimage, amountMsat, requests, spentMsat },
      });
    }
  }
  return { purchases, inFlight };
}

const isUnused = ({ requests, status, createdAt }: NodePurchase): boolean =>
  requests === 0 && status === 'succeeded' && Date.now() - createdAt * 1_000 < NEW_MS;
