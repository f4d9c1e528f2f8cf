/** Opens WebSockets to Nostr relays through the node's dialer, so that they obey its Tor settings. */
import type { Socket } from 'node:net';
import { clearTimeout, setTimeout } from 'node:timers';
import type { WebSocket } from 'ws';
import { MAX_RELAY_MESSAGE_BYTES, type RelayHandlers, type RelaySocket } from '../../features/nwc/transport.ts';
import { messageOf } from '../../lightning/network/errors.ts';
import type { Dialer, Target } from '../tcp/dialer.ts';
import { withTls } from '../tcp/http.ts';

const OPEN_MS = 10_000;
/** This is more than all that a link sends again on a new socket. */
const MAX_UNSENT_BYTES = 16 * 1_024 * 1_024;

export const targetOf = ({ hostname, port, protocol }: URL): Target => ({
  host: hostname.replaceAll(/^\[|\]$|\.$/g, ''),
  port: Number(port || (protocol === 'ws:' ? 80 : 443)),
});

export function openRelaySocket(
  dialer: Pick<Dialer, 'dial' | 'timeFor'>,
  address: string,
  handlers: RelayHandlers,
): RelaySocket {
  const url = new URL(address);
  const { host, port } = targetOf(url);
  const isPlain = url.protocol === 'ws:';
  const closing = new AbortController();
  const { signal } = closing;
  const timer = setTimeout(() => fail('it does not answer'), dialer.timeFor(host, OPEN_MS));
  let webSocket: WebSocket | undefined;

  function close(): void {
    clearTimeout(timer);
    closing.abort();
    webSocket?.terminate();
  }

  function fail(reason: string): void {
    if (signal.aborted) return;
    close();
    handlers.onClose(reason);
  }

  function hear(text: string): void {
    if (!signal.aborted) handlers.onMessage(text);
  }

  function failWith(error: unknown): void {
    const message = messageOf(error);
    if (/wrong version number|packet length too long/.test(message)) fail('it speaks no TLS, so write it with ws://');
    else fail(message.replace('Unexpected server response:', 'it opens no WebSocket, and answers with HTTP status'));
  }

  async function open(): Promise<void> {
    const ws = await import('ws');
    const socket = await dialer.dial({ host, port }, { signal });
    if (signal.aborted) return void socket.destroy();
    const createConnection = (): Socket => (isPlain ? socket : withTls(socket, host));
    webSocket = new ws.WebSocket(url, {
      createConnection,
      maxPayload: MAX_RELAY_MESSAGE_BYTES,
      perMessageDeflate: false,
      headers: { 'user-agent': 'Runnel' },
    })
      .on('open', () => {
        clearTimeout(timer);
        handlers.onOpen();
      })
      .on('message', (data: Buffer) => hear(data.toString()))
      .on('ping', () => hear(''))
      .on('pong', () => hear(''))
      .on('error', failWith)
      .on('close', () => fail('it closed the connection'));
  }

  open().catch(failWith);
  return {
    close,
    send(text) {
      if (webSocket === undefined || webSocket.bufferedAmount <= MAX_UNSENT_BYTES) webSocket?.send(text);
      else queueMicrotask(() => fail('it does not read what the node sends'));
    },
  };
}
