import { hexOf } from '../../../../protocols/hex.ts';
import { readInvoiceRequest, requestId } from '../../../../protocols/offer/invoice-request.ts';
import { offerId, readOffer } from '../../../../protocols/offer/offer.ts';
import type { Code, CodeStore } from '../../../lightning/offers/code-store.ts';
import { OffersError } from '../../../lightning/offers/errors.ts';
import { onlyCandidate } from './candidates.ts';

/**
 * Returns the offer or payout that a person means by its code, or by the first digits of its id. With `tokenId`, only
 * what this token made counts. Throws `OffersError` if there is none, and `ApiError` if there are several.
 */
export function findCode<Kind extends Code>(
  store: Pick<CodeStore<Kind>, 'search'>,
  kind: 'offer' | 'payout',
  ref: string,
  tokenId?: number,
): Kind {
  const digits = idOf(ref);
  const candidates = store
    .search(digits)
    .filter((code) => tokenId === undefined || code.tokenId === tokenId)
    .map((code) => ({ id: code.id, label: code.label, value: code }));
  const found = onlyCandidate(kind, digits, candidates);
  if (found !== undefined) return found;
  const maker = tokenId === undefined ? 'this node' : 'this token';
  throw new OffersError(`${kind}_unknown`, `${maker} has made no ${kind} whose id begins with ${digits.slice(0, 16)}`);
}

function idOf(ref: string): string {
  if (ref.startsWith('lno1')) return hexOf(offerId(readOffer(ref)));
  return ref.startsWith('lnr1') ? hexOf(requestId(readInvoiceRequest(ref))) : ref;
}
