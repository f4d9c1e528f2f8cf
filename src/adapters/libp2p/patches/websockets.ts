/**
 * Fits libp2p's WebSocket transport for strangers. By itself it takes messages of 100 MiB, never pauses or resets a
 * socket, waits for a request without end, and ends the process at a malformed frame.
 */
import { once } from 'node:events';
import { isIP, type Server, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Listener, MultiaddrConnection, Upgrader } from '@libp2p/interface';
import type { tcp } from '@libp2p/tcp';
import { webSockets } from '@libp2p/websockets';
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import { WebSocket, type WebSocketServer } from 'ws';
import type { NetworkLimits } from '../../../lightning/network/limits.ts';

/** Others send at most one frame of noise in a message, which has 64 KiB. */
const MAX_SENT_BYTES = 64 * 1024;
const SOCKET_OPTIONS = { maxPayload: 4 * MAX_SENT_BYTES, perMessageDeflate: false, autoPong: false } as const;

/** The members of libp2p's objects that its interfaces do not show. */
interface InsideTransport<Made> {
  _connect(address: Multiaddr, options: { readonly signal: AbortSignal }): Promise<Made>;
}
interface InsideListener {
  readonly server: Server;
  readonly wsServer: WebSocketServer;
}
interface InsideConnection {
  readonly websocket: WebSocket;
  maxMessageSize: number;
  sendPause(): void;
  sendResume(): void;
  sendReset(): void;
}

/** Opens a TCP connection to a multiaddr of a host and a port. */
type OpenSocket = (address: Multiaddr, signal: AbortSignal) => Promise<Socket>;
type Tcp = ReturnType<typeof tcp>;

/** Returns the transport for WebSockets. It gets its sockets from the TCP transport, so both dial in the same way. */
export function webSocketTransport(tcpTransport: Tcp, limits: NetworkLimits): ReturnType<typeof webSockets> {
  return (components) => {
    const below = tcpTransport(components) as unknown as InsideTransport<Socket>;
    const openSocket: OpenSocket = async (address, signal) => (await below._connect(address, { signal })).setNoDelay();
    const transport = webSockets({ maxBufferedAmount: 4 * MAX_SENT_BYTES })(components);
    const [dial, createListener] = [transport.dial.bind(transport), transport.createListener.bind(transport)];
    (transport as unknown as InsideTransport<WebSocket>)._connect = (address, { signal }) =>
      connect(address, openSocket, signal);
    transport.dial = (address, options) => dial(address, { ...options, upgrader: mending(options.upgrader) });
    transport.createListener = (options) =>
      bounded(createListener({ ...options, upgrader: mending(options.upgrader) }), limits);
    return transport;
  };
}

async function connect(address: Multiaddr, openSocket: OpenSocket, signal: AbortSignal): Promise<WebSocket> {
  const parts = address.getComponents();
  const [host = '', port = ''] = parts.map(({ value }) => value);
  const name = parts.find((part) => part.name === 'sni')?.value ?? host;
  const isTls = parts.some((part) => part.name === 'tls' || part.name === 'wss');
  const url = new URL(`${isTls ? 'wss' : 'ws'}://${isIP(name) === 6 ? `[${name}]` : name}:${port}`);
  const socket = await openSocket(multiaddr(parts.slice(0, 2)), signal);
  // RFC 6066, "Server Name Indication": an IP address is no server name.
  const tls = { socket, host: name, ...(isIP(name) === 0 && { servername: name }) };
  const websocket = new WebSocket(url, {
    ...SOCKET_OPTIONS,
    createConnection: () => (isTls ? connectTls(tls) : socket),
  });
  websocket.binaryType = 'arraybuffer';
  // An error is followed by the end of the socket, which the connection hears of.
  websocket.on('error', () => {});
  try {
    await once(websocket, 'open', { signal });
    return websocket;
  } catch (error) {
    websocket.terminate();
    socket.destroy();
    throw error;
  }
}

/** Returns an upgrader that patches each connection first, and closes it if the upgrade fails. */
function mending(upgrader: Upgrader): Upgrader {
  const patched =
    <Options, Result>(upgrade: (connection: MultiaddrConnection, options: Options) => Promise<Result>) =>
    async (connection: MultiaddrConnection, options: Options): Promise<Result> => {
      patch(connection);
      try {
        return await upgrade(connection, options);
      } catch (error) {
        connection.abort(new Error('the upgrade has failed'));
        throw error;
      }
    };
  return Object.create(upgrader, {
    upgradeInbound: { value: patched(upgrader.upgradeInbound.bind(upgrader)) },
    upgradeOutbound: { value: patched(upgrader.upgradeOutbound.bind(upgrader)) },
  }) as Upgrader;
}

function patch(connection: MultiaddrConnection): void {
  const inside = connection as unknown as InsideConnection;
  const { websocket } = inside;
  inside.maxMessageSize = MAX_SENT_BYTES;
  inside.sendPause = () => websocket.pause();
  inside.sendResume = () => websocket.resume();
  inside.sendReset = () => websocket.terminate();
  websocket.on('error', (error) => connection.abort(error));
  // RFC 6455, "Pong": not every ping needs an answer. A peer that does not read could fill the memory with them.
  websocket.on('ping', (data) => websocket.bufferedAmount === 0 && websocket.pong(data));
}

/** Limits the sockets that have not become WebSockets yet, in number and in time. */
function bounded(listener: Listener, limits: NetworkLimits): Listener {
  const { server, wsServer } = listener as unknown as InsideListener;
  Object.assign(wsServer.options, SOCKET_OPTIONS);
  const waiting = new Map<Socket, NodeJS.Timeout>();
  const forget = (socket: Socket): void => {
    clearTimeout(waiting.get(socket));
    waiting.delete(socket);
  };
  const end = (socket: Socket): void => {
    forget(socket);
    socket.destroy();
  };
  server.on('connection', (socket) => {
    const [oldest] = waiting.keys();
    if (oldest !== undefined && waiting.size >= limits.maxConnections) end(oldest);
    waiting.set(socket, setTimeout(end, limits.handshakeTimeoutMs, socket));
    socket.setNoDelay().once('close', () => forget(socket));
  });
  wsServer.on('headers', (_headers, { socket }) => forget(socket));
  const close = listener.close.bind(listener);
  listener.close = () => {
    for (const socket of waiting.keys()) end(socket);
    return close();
  };
  return listener;
}
