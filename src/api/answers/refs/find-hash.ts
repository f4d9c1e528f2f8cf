import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { PaymentService } from '../../../lightning/payments/payment-service.ts';
import type { Archived } from '../../../lightning/payments/storage/archived.ts';
import type { HashMatch, Hashed } from '../../../lightning/payments/storage/hash-search.ts';
import { ApiError } from '../../errors.ts';
import { onlyCandidate } from './candidates.ts';

const HASH_DIGITS = 64;

/**
 * Returns the payment hash of the invoice, payment or probe that a person means by the first digits. Throws `ApiError`
 * if there is none, or more than one. A whole hash is returned as it is. With `tokenId`, only what this token made
 * counts, so that no list shows more.
 */
export function findHash(
  payments: Pick<PaymentService, 'searchHashes'> & { readonly archived: Pick<Archived, 'errorFor'> },
  kinds: Hashed | readonly [Hashed, ...Hashed[]],
  digits: string,
  tokenId?: number,
): Uint8Array {
  if (digits.length === HASH_DIGITS) return bytesOf(digits);
  const [kind, ...others] = typeof kinds === 'string' ? ([kinds] as const) : kinds;
  const matches = [kind, ...others].flatMap((each) => payments.searchHashes(each, digits, tokenId));
  // A payment to this node itself has the payment hash of its invoice.
  const candidates = new Map(
    matches.map((match) => {
      const id = hexOf(match.paymentHash);
      return [id, { id, label: labelOf(match), value: match.paymentHash }];
    }),
  );
  const found = onlyCandidate(kind, digits, [...candidates.values()]);
  if (found !== undefined) return found;
  const all = [kind, ...others];
  // The archive does not say which token made a record.
  const archived = tokenId === undefined ? payments.archived.errorFor(all, digits) : undefined;
  if (archived !== undefined) throw archived;
  throw new ApiError(
    'refused',
    `${kind}_unknown`,
    `no ${all.join(' or ')} has a payment hash that begins with ${digits}`,
    { hint: `see ${all.map((each) => `\`runnel ${each}s\``).join(' and ')}` },
  );
}

export const labelOf = ({ amountMsat, description }: HashMatch): string =>
  [
    amountMsat === undefined ? 'any amount' : formatMsat(amountMsat),
    ...(description === undefined || description === '' ? [] : [description]),
  ].join(', ');
