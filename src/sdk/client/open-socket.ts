import type { WebSocket } from 'ws';
import { parseJson } from '../../../protocols/parse-json.ts';
import { errorOfAnswer } from '../../api/errors.ts';
import { pinnedConnection } from './pinned-connection.ts';
import { headersOf } from './request.ts';
import { connectionError, type ClientOptions } from './transport.ts';

/**
 * Opens a WebSocket to a node, and resolves with what `listen` made of it. `listen` runs before the socket is open, so
 * that it misses no message. Rejects with `ApiError` if the node refuses, and with `ConnectionError` if no node answers.
 * The signal ends only the opening.
 */
export async function openSocket<Listener>(
  { url, token, fingerprint }: ClientOptions,
  path: string,
  listen: (socket: WebSocket) => Listener,
  signal?: AbortSignal,
): Promise<Listener> {
  const ws = await import('ws');
  signal?.throwIfAborted();
  const socket = new ws.WebSocket(new URL(path, url.replace(/^http/, 'ws')), {
    headers: headersOf(token),
    perMessageDeflate: false,
    ...(fingerprint !== undefined && { createConnection: pinnedConnection(fingerprint) }),
  });
  const listener = listen(socket);
  const abort = (): void => socket.terminate();
  signal?.addEventListener('abort', abort);
  const opened = new Promise<void>((resolve, reject) => {
    socket.once('open', resolve);
    // This listener stays. After an error on the open stream comes 'close'.
    socket.on('error', (cause) => reject(signal?.aborted === true ? signal.reason : connectionError(url, cause)));
    socket.once('unexpected-response', (_, response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        text = (text + chunk).slice(0, 10_000);
      });
      response.on('close', () => {
        reject(errorOfAnswer(url, response.statusCode ?? 0, parseJson(text)));
        socket.terminate();
      });
    });
  });
  await opened.finally(() => signal?.removeEventListener('abort', abort));
  return listener;
}
