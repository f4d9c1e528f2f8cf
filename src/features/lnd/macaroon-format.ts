/** Writes macaroons as lnd does. A test mesh makes one before it has loaded lnd's definitions, so this needs none. */
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { concat, fromString } from 'uint8arrays';
import { hmacSha256 } from '../../../protocols/crypto/hash.ts';
import { encodeMacaroon, mintMacaroon } from '../../../protocols/http402/macaroon.ts';
import { ENTITIES, type Permission } from './method.ts';

/** lnd's macaroons begin their identifier with this version. The message `MacaroonId` follows. */
export const ID_VERSION = 3;
const [NONCE, STORAGE_ID, OPS, ENTITY, ACTIONS] = [1, 2, 3, 1, 2];
export const NONCE_BYTES = 16;

/** No token has this id. It stands for the key that a test mesh holds for each of its nodes. */
export const OWNER_ID = 0;

export const ALL_PERMISSIONS: readonly Permission[] = [
  ...ENTITIES.flatMap((entity) => [`${entity}:read`, `${entity}:write`] as const),
  'macaroon:generate',
  'signer:generate',
];

/**
 * Each permission is `entity:action`. The token's id takes the place of lnd's root key id. The default nonce follows from
 * the key, so that every start and every standby makes the same macaroon.
 */
export function mint(
  rootKey: Uint8Array,
  tokenId: number,
  permissions: readonly string[],
  nonce: Uint8Array = hmacSha256(rootKey, fromString('nonce')).subarray(0, NONCE_BYTES),
): Uint8Array {
  const pairs = [...new Set(permissions)].sort().map((permission) => permission.split(':'));
  const id = new BinaryWriter();
  if (nonce.length > 0) id.tag(NONCE, WireType.LengthDelimited).bytes(nonce);
  id.tag(STORAGE_ID, WireType.LengthDelimited).bytes(fromString(String(tokenId)));
  for (const entity of new Set(pairs.map(([each = '']) => each))) {
    id.tag(OPS, WireType.LengthDelimited).fork().tag(ENTITY, WireType.LengthDelimited).string(entity);
    for (const [each, action = ''] of pairs)
      if (each === entity) id.tag(ACTIONS, WireType.LengthDelimited).string(action);
    id.join();
  }
  const identifier = concat([Uint8Array.of(ID_VERSION), id.finish()]);
  return encodeMacaroon(mintMacaroon(rootKey, { location: 'lnd', identifier, caveats: [] }));
}

/** Makes a macaroon with full access that no token backs, so that it outlasts the reverts of a test mesh. */
export const ownerMacaroon = (ownerKey: Uint8Array): Uint8Array => mint(ownerKey, OWNER_ID, ALL_PERMISSIONS);
