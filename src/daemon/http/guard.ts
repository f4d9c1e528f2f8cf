import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';
import { sameToken } from '../../adapters/files/access.ts';
import { ApiError } from '../../api/errors.ts';
import type { Token } from '../../api/tokens/token.ts';

const TOKEN_HINT =
  'send `Authorization: Bearer <token>` with a token from `runnel token create`, or with the token in the file ' +
  'api-token of the data folder';

/** The restricted tokens. */
export interface LimitedTokens {
  /** Finds a token by its secret. Throws `TokenError` if it has expired or was revoked. */
  find(secret: string): Token | undefined;
  isValid(token: Token): boolean;
  /** Finds a token by its number. Throws as `find` does. */
  valid(id: number): Token | undefined;
}

/** Used by servers that know no restricted tokens. */
export const noLimitedTokens: LimitedTokens = { find: () => undefined, isValid: () => false, valid: () => undefined };

export interface GuardOptions {
  /** The full-access token. */
  readonly token: string;
  readonly tokenHint?: string;
  readonly limited: LimitedTokens;
  /** The port on 127.0.0.1. */
  readonly port: number;
  /** The names by which other machines may call the server over TLS. */
  readonly names: readonly string[];
  /** The origins of foreign pages that may call the server with a restricted token. */
  readonly origins: ReadonlySet<string>;
}

/**
 * Refuses requests that do not come from a user of this node. A request must call this machine by one of its own names,
 * must not come from a foreign web page unless its origin is allowed, and must have a token. The host is checked because
 * of DNS rebinding: a web page can make its own name point to this machine, but its requests then carry that name.
 */
export class Guard {
  readonly #token: string;
  readonly #tokenHint: string;
  readonly #hosts: ReadonlySet<string>;
  readonly #names: ReadonlySet<string>;
  readonly #limited: LimitedTokens;
  readonly #origins: ReadonlySet<string>;

  constructor({ token, tokenHint = TOKEN_HINT, limited, port, names, origins }: GuardOptions) {
    this.#token = token;
    this.#limited = limited;
    this.#origins = origins;
    this.#names = new Set(['localhost', ...names.map((name) => name.toLowerCase())]);
    this.#tokenHint = tokenHint;
    this.#hosts = new Set([`127.0.0.1:${port}`, `localhost:${port}`]);
  }

  /** Throws `ApiError` unless the request names this machine as host, and no origin that is foreign and not allowed. */
  checkOrigin(request: IncomingMessage): void {
    const host = request.headers.host ?? '';
    const isSecure = request.socket instanceof TLSSocket;
    if (isSecure ? !this.#isOwnName(host) : !this.#hosts.has(host)) {
      const expected = isSecure ? ['an address', ...this.#names] : [...this.#hosts];
      throw new ApiError(
        'forbidden',
        'forbidden_host',
        `expected a request to ${expected.join(' or ')}, got one to ${JSON.stringify(host)}`,
        isSecure ? { hint: 'add the host name to the setting remote.names' } : {},
      );
    }
    const origin = foreignOrigin(request);
    if (origin !== undefined && !this.#origins.has(origin)) {
      throw new ApiError(
        'forbidden',
        'forbidden_origin',
        `expected a request from this node's own pages, got one from ${JSON.stringify(origin)}`,
      );
    }
  }

  /**
   * Throws `ApiError` unless the request carries a valid token, as a header or (a WebSocket from a browser) as a
   * subprotocol. Returns the token if it has limits, and undefined for the one that may do all. Foreign pages need one
   * with limits.
   */
  checkToken(request: IncomingMessage): Token | undefined {
    const given =
      // RFC 9110, "Authentication Scheme": the case of `Bearer` does not matter.
      /^bearer +["']?([0-9a-f]+)["']?$/i.exec(request.headers.authorization ?? '')?.[1]?.toLowerCase() ??
      /(?:^|[ ,])token\.([0-9a-f]+)(?:$|[ ,])/.exec(request.headers['sec-websocket-protocol'] ?? '')?.[1];
    if (given === undefined) {
      throw new ApiError('unauthorized', 'token_missing', 'expected the token of the API, got none', {
        hint: this.#tokenHint,
      });
    }
    if (sameToken(this.#token, given)) {
      const origin = foreignOrigin(request);
      if (origin === undefined) return undefined;
      const message = `pages from ${origin} may use the API only with a restricted token, but this is the full-access token`;
      throw new ApiError('forbidden', 'token_without_limits', message, {
        hint: '`runnel token create` creates a restricted token',
      });
    }
    const limited = this.#limited.find(given);
    if (limited !== undefined) return limited;
    throw new ApiError('unauthorized', 'token_wrong', "expected this node's token, got another one", {
      hint: this.#tokenHint,
    });
  }

  /**
   * Tells whether other machines may call the server by this name. Any IP address will do, since only a name can be
   * rebound. The port does not matter either: a router may change it.
   */
  #isOwnName(host: string): boolean {
    const [, ipv6, name = ''] = /^(?:\[(.*)\]|([^:]*))(?::[0-9]{1,5})?$/.exec(host) ?? [];
    return isIP(ipv6 ?? name) !== 0 || this.#names.has(name.toLowerCase());
  }
}

/** Returns the origin of the page that makes the request, unless it is a page of this server. */
function foreignOrigin({ headers, socket }: IncomingMessage): string | undefined {
  const own = `${socket instanceof TLSSocket ? 'https' : 'http'}://${headers.host}`;
  return headers.origin === own ? undefined : headers.origin;
}
