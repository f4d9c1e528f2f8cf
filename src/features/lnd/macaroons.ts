/**
 * A macaroon is a second form of a token. Its identifier has lnd's format, and names the token. Its root key follows
 * from the node's seed and the token, so nothing is stored, and a standby accepts the same macaroons.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { MacaroonIdSchema } from 'lightning/generated/lightning_pb.js';
import { toString } from 'uint8arrays';
import { RunnelError } from '../../../protocols/errors.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { decodeMacaroon, isMacaroonOf } from '../../../protocols/http402/macaroon.ts';
import { macaroonRights, type Right } from '../../api/rights.ts';
import type { NewToken } from '../../api/tokens/token-store.ts';
import type { Token } from '../../api/tokens/token.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Node } from '../../node/node.ts';
import { ALL_PERMISSIONS, ID_VERSION, mint, NONCE_BYTES, OWNER_ID } from './macaroon-format.ts';
import { ENTITIES, type Permission } from './method.ts';
import { failure } from './status.ts';

/** A client sends the same macaroon with every call, so its signature is checked only once. */
const MAX_REMEMBERED = 256;

const READ = ENTITIES.filter((entity) => entity !== 'signer').map((entity) => `${entity}:read` as const);
/** What a restricted token's macaroon names. The token's own rights are checked as well, and may allow less. */
const PERMISSIONS_OF: Readonly<Record<Right, readonly Permission[]>> = {
  read: READ,
  invoice: ['invoices:read', 'invoices:write', 'info:read', 'offchain:read'],
  pay: ['offchain:read', 'offchain:write', 'info:read'],
  refund: [],
  message: [],
  login: [],
};

const permissionsOf = (token: Token): readonly Permission[] =>
  token.hasFullAccess === true ? ALL_PERMISSIONS : token.can.flatMap((right) => PERMISSIONS_OF[right]);

/** What a macaroon with a valid signature says. */
export interface Claim {
  readonly tokenId: number | undefined;
  /** Each is `entity:action`. */
  readonly permissions: ReadonlySet<string>;
  readonly caveats: readonly string[];
}

export class Macaroons {
  readonly #node: Pick<Node, 'tokens' | 'options'>;
  readonly #ownerKey: Uint8Array | undefined;
  readonly #verified = new BoundedMap<string, Claim>(MAX_REMEMBERED);

  constructor(node: Pick<Node, 'tokens' | 'options'>, ownerKey?: Uint8Array) {
    this.#node = node;
    this.#ownerKey = ownerKey;
  }

  /** Returns the token's macaroon, which is the same each time. */
  of(token: Token): Uint8Array {
    return mint(this.#rootKeyOf(token.id), token.id, permissionsOf(token));
  }

  /** Returns the other form in which a macaroon file may hold the token. */
  withoutNonce(token: Token): Uint8Array {
    return mint(this.#rootKeyOf(token.id), token.id, permissionsOf(token), new Uint8Array());
  }

  /** Returns another macaroon each time, since some apps tell their users apart by their macaroons. */
  bake(token: Token, permissions: readonly string[]): Uint8Array {
    return mint(this.#rootKeyOf(token.id), token.id, permissions, this.#node.options.randomBytes(NONCE_BYTES));
  }

  /** Returns the token behind one of lnd's macaroon files, or behind a root key id. Makes it if it does not exist. */
  standingToken(kind: 'admin' | 'readonly' | 'invoice' | `key-${bigint}`): Token {
    const { tokens } = this.#node;
    const can =
      kind === 'readonly' ? (['read'] as const) : kind === 'invoice' ? (['invoice'] as const) : macaroonRights;
    const hasFullAccess = can === macaroonRights;
    const wanted: NewToken = { name: `lnd-${kind}`, can, hasFullAccess, budget: undefined, expiresAtMs: undefined };
    const found = tokens.list().find(({ name }) => name === wanted.name);
    if (found === undefined) return tokens.create(wanted).token;
    if ((found.hasFullAccess === true) === hasFullAccess && String(found.can) === String(can)) return found;
    const message = `lnd's API needs the name ${found.name}, but another token has it: revoke that token`;
    throw new RunnelError('token_name_taken', message);
  }

  /** Checks the signature of a macaroon in hex. The caller must check its caveats, and that its token is valid. */
  verify(hex: string): Claim {
    const known = this.#verified.get(hex);
    if (known !== undefined) return known;
    const { macaroon, id } = parse(hex);
    const tokenId = Number(toString(id.storageId));
    const rootKey = tokenId === OWNER_ID ? this.#ownerKey : this.#rootKeyOf(tokenId);
    if (rootKey === undefined || !isMacaroonOf(rootKey, macaroon)) throw signatureMismatch();
    const claim = {
      tokenId: tokenId === OWNER_ID ? undefined : tokenId,
      permissions: new Set(id.ops.flatMap(({ entity, actions }) => actions.map((action) => `${entity}:${action}`))),
      caveats: macaroon.caveats.map((caveat) => toString(caveat)),
    };
    this.#verified.set(hex, claim);
    return claim;
  }

  /** The token's random hash is part of the key, since a database that is restored from the seed uses its ids again. */
  #rootKeyOf(tokenId: number): Uint8Array {
    const secretHash = this.#node.tokens.secretHashOf(tokenId);
    if (secretHash === undefined) throw signatureMismatch();
    return this.#node.options.signer.node.macaroonKey(secretHash);
  }
}

const signatureMismatch = (): Error => failure('verification failed: signature mismatch after caveat verification');

function parse(hex: string) {
  try {
    const macaroon = decodeMacaroon(bytesOf(hex.toLowerCase()));
    if (macaroon.identifier[0] !== ID_VERSION) throw new Error('its identifier is not in the format of lnd');
    return { macaroon, id: fromBinary(MacaroonIdSchema, macaroon.identifier.subarray(1)) };
  } catch (error) {
    throw failure(`cannot read the macaroon, which must be sent in hex: ${(error as Error).message.slice(0, 200)}`);
  }
}
