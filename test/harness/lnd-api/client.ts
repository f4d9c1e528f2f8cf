/** A small client of lnd's gRPC and REST, which shows codes and fields as they are on the wire. It works with lnd too. */
import type { IncomingMessage } from 'node:http';
import { connect, type ClientHttp2Session, type ClientHttp2Stream, type IncomingHttpHeaders } from 'node:http2';
import { request as httpsRequest } from 'node:https';
import {
  create,
  fromBinary,
  toBinary,
  type DescMethod,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import type { LndAccess } from '../../../src/devnet/testing/lnd-access.ts';

export class GrpcError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

export interface Stream<Response> extends AsyncIterable<Response> {
  /** Returns the next message. Rejects if the stream ends first. */
  next(): Promise<Response>;
  /** Returns all further messages, once the stream has ended well. */
  all(): Promise<Response[]>;
  cancel(): void;
}

export interface Duplex<Request, Response> extends Stream<Response> {
  send(request: Request): void;
  /** Half-closes: no further request follows. */
  end(): void;
}

export function frame(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

export class LndClient {
  readonly access: LndAccess;
  readonly ca: Buffer;
  #session: ClientHttp2Session | undefined;

  constructor(access: LndAccess) {
    this.access = access;
    this.ca = Buffer.from(access.cert, 'base64');
  }

  /** Returns a client of the same node with another macaroon, in hex. */
  with(macaroon: string): LndClient {
    return new LndClient({ ...this.access, macaroon });
  }

  /** Makes a call with one response, or returns the last of a stream. Rejects with `GrpcError`. */
  async call<Method extends DescMethod>(
    method: Method,
    request?: MessageInitShape<Method['input']>,
  ): Promise<MessageShape<Method['output']>> {
    return (await this.stream(method, request).all()).at(-1)!;
  }

  stream<Method extends DescMethod>(
    method: Method,
    request?: MessageInitShape<Method['input']>,
  ): Stream<MessageShape<Method['output']>> {
    const call = this.duplex(method);
    call.send(request ?? (create(method.input) as MessageInitShape<Method['input']>));
    call.end();
    return call;
  }

  duplex<Method extends DescMethod>(
    method: Method,
  ): Duplex<MessageInitShape<Method['input']>, MessageShape<Method['output']>> {
    const stream = this.open(`/${method.parent.typeName}/${method.name}`);
    const messages = read(stream, (bytes) => fromBinary(method.output, bytes) as MessageShape<Method['output']>);
    return {
      [Symbol.asyncIterator]: () => messages,
      next: async () => (await messages.next()).value ?? Promise.reject(new Error(`${method.name} has ended`)),
      async all() {
        const all: MessageShape<Method['output']>[] = [];
        for await (const message of messages) all.push(message);
        return all;
      },
      send: (request) => void stream.write(frame(toBinary(method.input, create(method.input, request)))),
      end: () => void stream.end(),
      cancel: () => stream.close(8),
    };
  }

  /** Opens a stream of HTTP/2, and leaves its body to the caller. The client connects again after a restart. */
  open(path: string, headers: Record<string, string> = {}): ClientHttp2Stream {
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed) {
      this.#session = connect(`https://${this.access.socket}`, { ca: this.ca, servername: 'localhost' });
      this.#session.on('error', () => {});
    }
    const { macaroon } = this.access;
    const grpc = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    return this.#session.request({ ...grpc, ...(macaroon !== '' && { macaroon }), ...headers }).on('error', () => {});
  }

  /** Resolves with the response of a REST call once its headers have come. A string is sent as it is. */
  restResponse(route: string, body?: unknown): Promise<IncomingMessage> {
    const [method, path] = route.split(' ');
    const headers = this.access.macaroon === '' ? {} : { 'Grpc-Metadata-macaroon': this.access.macaroon };
    return new Promise((resolve, reject) => {
      httpsRequest(this.access.rest + path, { method, headers, ca: this.ca, agent: false }, resolve)
        .on('error', reject)
        .end(body === undefined || typeof body === 'string' ? body : JSON.stringify(body));
    });
  }

  /** Makes a REST call such as `GET /v1/getinfo`. For a stream, `json` is its last line. */
  async rest(route: string, body?: unknown) {
    const response = await this.restResponse(route, body);
    const text = Buffer.concat(await response.toArray()).toString();
    return { status: response.statusCode, text, json: JSON.parse(text.trim().split('\n').at(-1)!) };
  }

  close(): void {
    this.#session?.destroy();
  }
}

/** Yields the messages of a call, and throws its error. A lost connection is UNAVAILABLE. */
export function read<Response>(stream: ClientHttp2Stream, decode: (bytes: Uint8Array) => Response) {
  let status: IncomingHttpHeaders = {};
  const note = (headers: IncomingHttpHeaders) => void ('grpc-status' in headers && (status = headers));
  stream.on('response', note).on('trailers', note);
  return (async function* () {
    let buffer: Buffer = Buffer.alloc(0);
    try {
      for await (const chunk of stream) {
        buffer = buffer.length === 0 ? chunk : Buffer.concat([buffer, chunk]);
        while (buffer.length >= 5 && buffer.length >= 5 + buffer.readUInt32BE(1)) {
          const end = 5 + buffer.readUInt32BE(1);
          yield decode(new Uint8Array(buffer.subarray(5, end)));
          buffer = buffer.subarray(end);
        }
      }
    } catch {
      // The missing status tells of it.
    }
    const code = Number(status['grpc-status'] ?? 14);
    if (code !== 0) throw new GrpcError(code, decodeURIComponent(String(status['grpc-message'] ?? 'connection lost')));
  })();
}
