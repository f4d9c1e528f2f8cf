import { ApiError } from './errors.ts';
import type { Token } from './tokens/token.ts';

/** The rights that a restricted token can have. The token in the file `api-token` may do all. */
export const rights = ['read', 'invoice', 'pay', 'refund', 'message', 'login'] as const;
export type Right = (typeof rights)[number];

/** The rights of the token behind a macaroon with full access. lnd's API has no logins. */
export const macaroonRights: readonly Right[] = rights.filter((right) => right !== 'login');

/** The rights of which a token needs one, or `all` if only the full-access token suffices. */
export type Needs = 'all' | readonly Right[];

/** Says in words which token has what is needed. */
export const needsText = (needs: Needs): string =>
  needs === 'all' ? 'the full-access token' : `a token with the ${needs.join(' or ')} permission`;

/** Tells whether a caller has one of the rights. The full-access token is no `Token`. */
export const isAllowed = (caller: Token | undefined, needs: Needs): boolean =>
  caller === undefined || (needs !== 'all' && needs.some((right) => caller.can.includes(right)));

/** Tells whether a caller may send and read the mail of a topic. */
export const mayUseTopic = (caller: Token | undefined, topic: string): boolean =>
  caller === undefined || caller.topics?.includes(topic) === true;

/** Throws `ApiError` `right_missing` unless the caller has one of the rights that `what` needs. */
export function requireRight(caller: Token | undefined, needs: Needs, what: string): void {
  if (caller === undefined || isAllowed(caller, needs)) return;
  const { name, can } = caller;
  throw new ApiError(
    'forbidden',
    'right_missing',
    `${what} needs ${needsText(needs)}; the token ${name} has only ${can.join(' and ')}`,
    { details: { needs, can }, hint: '`runnel token create --help` lists the permissions' },
  );
}
