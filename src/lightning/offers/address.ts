import { equals } from 'uint8arrays';
import type { BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import type { OfferKey } from '../../bitcoin/keys/signer-api.ts';
import type { Purpose, Received } from '../onion-messages/types.ts';
import { OffersError } from './errors.ts';
import type { Surroundings } from './options.ts';

/** So many random bytes make a code unique, and name its key and its paths. */
export const METADATA_BYTES = 16;
/** A second path keeps a code usable while one peer is offline. More would not fit a small QR code. */
const PATHS_PER_CODE = 2;

/** The owner chooses these terms for an offer and for a payout alike. */
export interface CodeTerms {
  readonly description?: string | undefined;
  readonly issuer?: string | undefined;
  readonly expirySeconds?: number | undefined;
  /** Whether blinded paths and a key of its own hide the node. The default is to hide a node that is not announced. */
  readonly isBlinded?: boolean | undefined;
  readonly label?: string | undefined;
  readonly tokenId?: number | undefined;
}

/** A code names this node so. */
export interface Address {
  readonly key: OfferKey;
  readonly paths: BlindedPath[] | undefined;
}

const ROLES = { offer: 'issuer', refund: 'payer' } as const;
type CodePurpose = Purpose & { readonly kind: keyof typeof ROLES };

/**
 * BOLT 12, "Requirements For Offers": chooses the key and the paths of a new code. Throws `OffersError` if the code is
 * to hide the node and cannot.
 */
export function newAddress(
  { messenger, signer, isAnnounced }: Surroundings,
  purpose: CodePurpose,
  isBlinded = !isAnnounced(),
): Address {
  if (!isBlinded) return { key: 'node', paths: undefined };
  const self = signer.publicKey('node');
  const paths = messenger
    .pathsToSelf(purpose, { count: PATHS_PER_CODE })
    .filter(({ firstNode }) => !(firstNode instanceof Uint8Array && equals(firstNode, self)));
  if (paths.length > 0) return { key: keyOf(purpose, paths), paths };
  throw new OffersError(
    'cannot_hide',
    'to hide behind a blinded path, this node needs a channel peer that forwards onion messages',
  );
}

/** Returns the key of a code. */
export const keyOf = ({ kind, data }: CodePurpose, paths: readonly BlindedPath[] | undefined): OfferKey =>
  paths === undefined ? 'node' : { role: ROLES[kind], metadata: data };

/**
 * Tells whether a message came the way that its code names. A node that answered on any other way would show that the
 * code is its own (BOLT 12, "Requirements for Invoice Requests").
 */
export const cameAsNamed = (
  { purpose }: Received,
  own: CodePurpose,
  paths: readonly BlindedPath[] | undefined,
): boolean =>
  paths === undefined ? purpose === undefined : purpose?.kind === own.kind && equals(purpose.data, own.data);

/** Returns the time at which a new code expires, as the code and as its row have it. */
export function expiryOf(nowMs: number, expirySeconds: number | undefined) {
  if (expirySeconds === undefined) return { absoluteExpiry: undefined, expiresAtMs: undefined };
  const seconds = Math.ceil(nowMs / 1_000) + expirySeconds;
  return { absoluteExpiry: BigInt(seconds), expiresAtMs: seconds * 1_000 };
}
