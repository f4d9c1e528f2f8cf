/** Makes HTTP requests through a dialer, so that they obey its Tor settings. No redirect is followed here. */
import { Agent, request, type ClientRequestArgs, type IncomingMessage } from 'node:http';
import { isIP, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import type { Dialer, DialOptions } from './dialer.ts';

export interface HttpOptions
  extends Pick<DialOptions, 'signal' | 'direct'>, Pick<ClientRequestArgs, 'headers' | 'auth'> {
  readonly dialer: Dialer;
  /** The URL's host, as `Target` wants it. */
  readonly host: string;
  /** An https URL without a port means this one (default 443). */
  readonly httpsPort?: number | undefined;
  /** Certificates must come from these authorities, as PEM (default: those that Node.js trusts). */
  readonly authorities?: string | undefined;
  /** With a body the request is a POST, and else a GET. */
  readonly body?: string;
  /** Without an agent the connection serves one request. An agent must not serve both http and https. */
  readonly agent?: DiallingAgent | undefined;
  /** The request fails after more answers with a status of 1xx (default: only the signal ends them). */
  readonly maxInterim?: number;
  /** Errors call the server this (default "it"). */
  readonly serverName?: string;
}

type Dialling = ClientRequestArgs & { readonly dial?: () => Promise<Socket> };

/** Keeps connections for the next requests, and lets each request say how a new one is made. */
export class DiallingAgent extends Agent {
  override createConnection({ dial }: Dialling, done?: (error: Error | null, socket: Duplex) => void): undefined {
    const fail = done as (error: Error) => void;
    dial?.().then((socket) => done?.(null, socket), fail);
  }
}

/**
 * Adds TLS to a connection, and checks the certificate against the host.
 *
 * Node's HTTP client fails with "socket hang up" if bytes wait on a connected socket that it is given, and a quick
 * server's handshake is such bytes. So the socket counts as connecting, which delays the handshake, until the caller has
 * handed it to a request. The caller must do so before the next turn of the event loop.
 */
export function withTls(socket: Socket, host: string, ca?: string): Socket {
  Object.assign(socket, { connecting: true });
  setImmediate(() => {
    if (!socket.destroyed) Object.assign(socket, { connecting: false }).emit('connect');
  });
  return connectTls({ socket, host, ...(!isIP(host) && { servername: host }), ca });
}

/** Resolves when the head of the answer has come. The caller must read its body or destroy it. */
export async function sendRequest(url: URL, options: HttpOptions): Promise<IncomingMessage> {
  const { dialer, host, signal, direct, headers, auth, body, agent } = options;
  const { httpsPort = 443, maxInterim = Infinity, serverName = 'it' } = options;
  const isTls = url.protocol !== 'http:';
  const port = Number(url.port || (isTls ? httpsPort : 80));
  const dial = async (): Promise<Socket> => {
    const socket = await dialer.dial({ host, port }, { signal, ...(direct && { direct }) });
    return isTls ? withTls(socket, host, options.authorities) : socket;
  };
  const single = agent === undefined ? await dial() : undefined;
  const way: Dialling = single === undefined ? { agent, dial } : { createConnection: () => single };
  const target = { host, port, defaultPort: isTls ? 443 : 80, path: url.pathname + url.search };
  const method = body === undefined ? 'GET' : 'POST';
  return new Promise((resolve, reject) => {
    let interim = 0;
    const sent = request({ ...target, ...way, method, headers, auth, signal }, resolve)
      .on('error', reject)
      .on('information', () => {
        if (++interim > maxInterim) sent.destroy(new Error(`${serverName} sends too many interim (1xx) responses`));
      })
      // After status 101, Node.js gives neither a response nor an error, and no longer hears the signal.
      .on('close', () => reject(new Error(`${serverName} closed the connection`)));
    sent.end(body);
  });
}

/** Returns the body, or undefined as soon as it has more than `maxBytes`. Then the connection is ended. */
export async function readBody(response: AsyncIterable<Buffer>, maxBytes: number): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response) {
    if ((size += chunk.length) > maxBytes) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
