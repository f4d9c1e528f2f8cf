/** Serves lnd's REST API, and its streams over WebSocket. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Message } from '@bufbuild/protobuf';
import { WebSocketServer } from 'ws';
import { Hangup } from '../../common/hangup.ts';
import { MAX_REQUEST_BYTES, PINGS } from '../../features/lnd/limits.ts';
import { isDuplex, type Served } from '../../features/lnd/method.ts';
import * as mapping from '../../features/lnd/serving/rest-mapping.ts';
import type { StatusError } from '../../features/lnd/status.ts';
import { keepPinging } from './pings.ts';
import { bodyMessages, jsonObjects, socketMessages } from './requests.ts';
import { dropIfStalled, type Host } from './transport.ts';

const MACAROON_HEADER = 'grpc-metadata-macaroon';
/** A browser can set no header of a WebSocket, so it names the macaroon as a subprotocol. */
const MACAROON_PROTOCOL = /^Grpc-Metadata-Macaroon\+(\w+)/i;

const sockets = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: MAX_REQUEST_BYTES });

/** The request of a WebSocket is always a GET, so its query names the route's own method. */
function callOf({ method = '', url = '' }: IncomingMessage, isWebSocket: boolean): mapping.RestCall | StatusError {
  const [path = '', search] = url.split(/\?(.*)/s);
  const query = new URLSearchParams(search);
  const verb = isWebSocket ? (query.get('method')?.toUpperCase() ?? method) : method;
  if (isWebSocket) query.delete('method');
  try {
    return mapping.restCallOf(verb, path, query);
  } catch (error) {
    return error as StatusError;
  }
}

const bytesOf = (served: Served, response: Message | Uint8Array, end = ''): Uint8Array =>
  response instanceof Uint8Array ? response : Buffer.from(mapping.responseText(served, response) + end);

/** A call with one request ignores further messages of a WebSocket. Its path and query can be the whole request. */
async function* requestsOf(call: mapping.RestCall, messages: AsyncIterable<Buffer> | []): AsyncIterable<Message> {
  for await (const message of messages) {
    const text = message.toString();
    if (!isDuplex(call.served)) return yield mapping.requestOf(call, text);
    if (text.trim() !== '') yield mapping.requestOf(call, text);
  }
  if (!isDuplex(call.served)) yield mapping.requestOf(call, '');
}

export async function answerRest(host: Host, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const hangup = new Hangup();
  response.setHeader('content-type', 'application/json').once('close', () => hangup.announce());
  const call = callOf(request, false);
  const served = call instanceof Error ? undefined : call.served;
  const lineEnd = served === undefined || served.method.methodKind === 'unary' ? '' : '\n';
  const error =
    call instanceof Error
      ? call
      : await host.serve(call.served, request.socket, {
          macaroon: (request.headers[MACAROON_HEADER] ?? request.headers.macaroon)?.toString(),
          hangup,
          isJson: true,
          read: (end) =>
            requestsOf(
              call,
              call.hasBody ? bodyMessages(request, isDuplex(call.served) ? jsonObjects() : () => undefined, end) : [],
            ),
          send: async (message) => {
            const bytes = bytesOf(call.served, message, lineEnd);
            host.output.requireRoom(bytes);
            await host.output.write(response, bytes);
          },
        });
  if (error !== undefined && !response.headersSent) response.statusCode = mapping.httpStatusOf(error);
  response.end(error === undefined ? '' : mapping.errorText(served, error) + lineEnd);
  request.resume();
  dropIfStalled(response);
}

export function answerWebSocket(host: Host, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  sockets.handleUpgrade(request, socket, head, async (webSocket) => {
    const hangup = new Hangup();
    webSocket.on('error', () => {}).once('close', () => hangup.announce());
    const isHeldUp = (): boolean => webSocket.isPaused || webSocket.bufferedAmount > 0;
    keepPinging(request.socket, PINGS.webSocket, () => webSocket.ping('are you there?'), isHeldUp);
    const call = callOf(request, true);
    const named = MACAROON_PROTOCOL.exec(request.headers['sec-websocket-protocol'] ?? '')?.[1];
    const error =
      call instanceof Error
        ? call
        : await host.serve(call.served, request.socket, {
            macaroon: named ?? request.headers[MACAROON_HEADER]?.toString(),
            hangup,
            isJson: true,
            read: (end) => requestsOf(call, call.hasBody ? socketMessages(webSocket, end) : []),
            send: async (message) => {
              const bytes = bytesOf(call.served, message);
              host.output.requireRoom(bytes);
              await host.output.write(socket, bytes, (chunk, fin) => webSocket.send(chunk, { binary: false, fin }));
            },
          });
    if (error !== undefined) webSocket.send(mapping.errorText(call instanceof Error ? undefined : call.served, error));
    webSocket.close(1000);
  });
}
