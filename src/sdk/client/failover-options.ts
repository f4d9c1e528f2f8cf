import { ApiError } from '../../api/errors.ts';
import type { ClientOptions } from './transport.ts';

/** A takeover needs about 10 seconds at a daemon's default settings. */
const TAKEOVER_SECONDS = 30;

/** The address of one daemon, with the token and the fingerprint that hold only for it. */
export type DaemonAddress = Pick<ClientOptions, 'url'> & Partial<ClientOptions>;

/** A client of a node that has standbys needs the address of each daemon. */
export interface FailoverOptions {
  /** The APIs of the leader and its standbys in any order, or that of a load balancer in front of them. */
  readonly urls: readonly (string | DaemonAddress)[];
  /** The token for each address that has none of its own. One of `runnel token create` is valid on all machines. */
  readonly token?: string | undefined;
  /** The fingerprint for each address that has none of its own. */
  readonly fingerprint?: string | undefined;
  /** A call waits this long for a leader, and then rejects with `no_leader`. The default is 30. */
  readonly takeoverSeconds?: number | undefined;
}

export interface CheckedFailover {
  readonly addresses: readonly ClientOptions[];
  readonly takeoverMs: number;
}

const wrong = (message: string): ApiError => new ApiError('invalid', 'invalid_request', message);

/** Throws `ApiError`. A mistake in a standby's address would otherwise show only when the leader is gone. */
export function checkFailover(options: FailoverOptions): CheckedFailover {
  const { urls, takeoverSeconds = TAKEOVER_SECONDS } = options;
  const addresses = Array.isArray(urls) ? urls.map((each) => addressOf(each, options)) : [];
  if (addresses.length === 0) throw wrong('urls: expected a list with at least one address');
  if (typeof takeoverSeconds !== 'number' || !(takeoverSeconds > 0))
    throw wrong(`takeoverSeconds: expected a number above 0, got ${takeoverSeconds}`);
  return { addresses, takeoverMs: takeoverSeconds * 1_000 };
}

function addressOf(given: string | DaemonAddress, shared: FailoverOptions): ClientOptions {
  const own: Partial<DaemonAddress> = typeof given === 'string' ? { url: given } : (given ?? {});
  const { url = '', token = shared.token, fingerprint = shared.fingerprint } = own;
  if (!/^https?:\/\/[^/]/.test(url) || !URL.canParse(url))
    throw wrong(`urls: expected an address such as https://node.example:9738, got ${JSON.stringify(url)}`);
  if (typeof token !== 'string' || token.trim() === '') throw wrong(`token: expected one for ${url}, got none`);
  return { url, token: token.trim(), ...(fingerprint !== undefined && { fingerprint }) };
}
