import { RunnelError } from '../../../../protocols/errors.ts';
import { ApiError, hintOf, kindOf } from '../../../api/errors.ts';
import type { Lnurl } from '../../../common/input/lnurl.ts';
import { noResolver } from '../../../lightning/payments/addresses/addresses.ts';

/** The JSON object that a server has sent. None of its fields can be trusted. */
export type Fields = Readonly<Record<string, unknown>>;
export type Query = Readonly<Record<string, string>>;

export interface FirstResponse {
  readonly fields: Fields;
  /** Returns the function that calls a URL which the response names. Throws if the node must not call such a URL. */
  callback(url: string): (query: Query) => Promise<Fields>;
}

/**
 * Reaches the servers of links, with the guards and limits of Lightning addresses. Requests reject with `AddressError`,
 * whose code is `address_refused` only if the server has sent LUD-01's error response.
 */
export interface LnurlWeb {
  open(link: Lnurl): Promise<FirstResponse>;
  /** Adds a query to the link's URL, and calls it. No redirect leads to another host. */
  submit(link: Lnurl, query: Query): Promise<Fields>;
}

export interface LnurlWebOption {
  readonly lnurlWeb?: LnurlWeb | undefined;
}

export const noLnurlWeb: LnurlWeb = { open: noResolver, submit: noResolver };

export const isOk = ({ status }: Fields): boolean => typeof status === 'string' && status.toUpperCase() === 'OK';

/** The usual hints of these codes are for a payer. */
const HINTS: Readonly<Partial<Record<string, string>>> = {
  address_no_resolver: 'start the node with --addresses-resolver <system, or the IP address of a DNS resolver>',
  address_unreachable: 'try again later',
  address_unknown: 'check that the link is complete, or ask its issuer for a new one',
  address_bad_answer: 'try again later, or ask the issuer for a new link',
};

/** Throws a request's error again, with advice for the holder of a link. */
export function withLinkHint(error: unknown): never {
  if (!(error instanceof RunnelError) || error instanceof ApiError) throw error;
  const hint = HINTS[error.code] ?? hintOf(error);
  throw new ApiError(kindOf(error), error.code, error.message, { details: error.details, hint, cause: error });
}
