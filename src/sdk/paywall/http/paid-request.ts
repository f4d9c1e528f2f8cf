import { isThisMachine } from '../../../common/runtime/ip-address.ts';

/** What the paywall reads of a request, whichever framework took it. */
export interface PaidRequest {
  readonly method: string;
  /** The host that the request names, in lower case and with its port. Empty if it names none. */
  readonly host: string;
  /** The whole path with its query, as the client sent it. */
  readonly target: string;
  /** True if a body, which the paywall does not read, may say what is asked for. */
  readonly mayHaveBody: boolean;
  /** What sales are counted by, such as `GET /quote/:symbol`. It is known only when the answer begins. */
  readonly route: string;
  /** Returns a header by its name in lower case. Several lines are joined by commas. */
  header(name: string): string | undefined;
  /** The client's IP address, if it is known. */
  readonly address: string | undefined;
  /** True if nobody between the client and this machine can read the request. */
  readonly isSecure: boolean;
}

/** Tells whether requests with this method may have a body. */
export const takesBody = (method: string): boolean => method !== 'GET' && method !== 'HEAD';

/** The connection over which a request came. */
export interface Connection {
  readonly address: string | undefined;
  readonly isEncrypted: boolean;
}

/** Says where requests really come from, if proxies stand in front of the app. */
export class Proxies {
  readonly #count: number;

  /** `count` proxies pass requests on, and the last one ends TLS. */
  constructor(count: number) {
    this.#count = count;
  }

  /** Each proxy adds the address that it sees at the end of the header. What stands before them, anybody can write. */
  addressOf(address: string | undefined, forwardedFor: string | undefined): string | undefined {
    if (this.#count === 0) return address;
    return forwardedFor?.split(',').at(-this.#count)?.trim() ?? address;
  }

  isSecure({ address, isEncrypted }: Connection, forwardedProtocol: string | undefined): boolean {
    if (isEncrypted) return true;
    if (this.#count === 0) return address !== undefined && isThisMachine(address);
    // A proxy that ends TLS need not say so. One that passes on plain HTTP says that.
    return forwardedProtocol?.split(',').at(-1)?.trim().toLowerCase() !== 'http';
  }
}

/**
 * Says what the URL of a request shows of its connection. The client writes the URL's host, so this serves only to
 * protect the client's own credential, and never to tell who the client is.
 */
export function connectionOf({ protocol, hostname }: URL): Connection {
  const isLocal = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
  return { isEncrypted: protocol === 'https:', address: isLocal ? '127.0.0.1' : undefined };
}
