import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { randomSecretKey } from '../../../protocols/crypto/secret-key.ts';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { NoiseError } from '../../../protocols/noise/errors.ts';
import {
  ACT_ONE_BYTES,
  ACT_THREE_BYTES,
  ACT_TWO_BYTES,
  answer,
  initiate,
  type Answered,
  type StaticKey,
} from '../../../protocols/noise/handshake.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { messageOf, NetworkError } from '../../lightning/network/errors.ts';
import type { BytePipe, PipeEvents } from '../tcp/byte-pipe.ts';
import { Dialer } from '../tcp/dialer.ts';
import { SessionCodec } from './session-codec.ts';

/** A TCP connection after BOLT 8's handshake. */
export interface SecureSocket {
  readonly nodeId: NodeId;
  readonly pipe: SocketPipe;
  readonly codec: SessionCodec;
}

export interface HandshakeOptions {
  readonly key: StaticKey;
  readonly signal: AbortSignal;
}

/**
 * Connects to a node at an address. Both sides prove who they are.
 * @throws NetworkError `invalid_address`, `peer_unreachable`, or `peer_identity_mismatch` if another node answers
 */
export async function dial(
  nodeId: NodeId,
  publicKey: Uint8Array,
  address: NodeAddress,
  { key, signal, dialer = new Dialer() }: HandshakeOptions & { readonly dialer?: Pick<Dialer, 'dial'> },
): Promise<SecureSocket> {
  const where = toHostPort(address);
  const unreachable = (error: unknown): NetworkError =>
    new NetworkError(
      'peer_unreachable',
      `could not reach ${nodeId} at ${where}: ${messageOf(error)}`,
      { nodeId, address: where },
      { cause: error },
    );
  let socket: Socket;
  try {
    // The sessions with a tower have keys of their own, and a shared circuit would show that they belong together.
    socket = await dialer.dial(address, { signal, identity: `${hexOf(key.publicKey)} ${nodeId}` });
  } catch (error) {
    throw error instanceof NetworkError && error.code === 'invalid_address' ? error : unreachable(error);
  }
  socket.allowHalfOpen = true;
  try {
    const { actOne, readActTwo } = initiate(key, publicKey, newSecret());
    socket.write(actOne);
    const { actThree, session } = readActTwo(await read(socket, ACT_TWO_BYTES, signal));
    socket.write(actThree);
    return { nodeId, pipe: new SocketPipe(socket), codec: new SessionCodec(session) };
  } catch (error) {
    socket.destroy();
    // BOLT 8, "Act One": a node that does not have the dialled key ends the connection without an answer.
    if (!(error instanceof NoiseError)) throw unreachable(error);
    const message = `the node at ${where} is not ${nodeId}, or does not use the Lightning protocol (BOLT 8)`;
    throw new NetworkError('peer_identity_mismatch', message, { nodeId, address: where }, { cause: error });
  }
}

/**
 * Makes a peer that dialled us prove who it is.
 * @throws NoiseError, or the reason why the connection was lost. The socket is closed then.
 */
export const accept = (socket: Socket, { key, signal }: HandshakeOptions): Promise<SecureSocket> =>
  acceptWithAny(socket, [key], signal);

/**
 * Does the same for a server with several keys, and says which of them the peer has dialled. Act one does not name the
 * key, so they are tried in their order.
 */
export async function acceptWithAny<Key extends StaticKey>(
  socket: Socket,
  keys: readonly Key[],
  signal: AbortSignal,
): Promise<SecureSocket & { readonly key: Key }> {
  socket.setNoDelay(true);
  try {
    const { key, actTwo, readActThree } = await answerWithAny(keys, await read(socket, ACT_ONE_BYTES, signal), signal);
    socket.write(actTwo);
    const { remotePublicKey, session } = readActThree(await read(socket, ACT_THREE_BYTES, signal));
    return { key, nodeId: hexOf(remotePublicKey), pipe: new SocketPipe(socket), codec: new SessionCodec(session) };
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function answerWithAny<Key extends StaticKey>(
  keys: readonly Key[],
  actOne: Uint8Array,
  signal: AbortSignal,
): Promise<Answered & { readonly key: Key }> {
  const secret = newSecret();
  let fault = new NoiseError('act1_bad_tag', 'act1: this server has no key');
  for (const [index, key] of keys.entries()) {
    // A stranger's act one fits no key, and must not hold up the process while all are tried.
    if (index > 0) await nextTurn(undefined, { signal });
    try {
      return { key, ...answer(key, secret, actOne) };
    } catch (error) {
      if (!(error instanceof NoiseError) || error.code !== 'act1_bad_tag') throw error;
      fault = error;
    }
  }
  throw fault;
}

/** BOLT 8, "Handshake State": `generateKey` returns 32 bytes that are a valid secret key. */
const newSecret = (): Uint8Array => randomSecretKey((size) => new Uint8Array(randomBytes(size)));

/**
 * Reads `length` bytes, or fewer if the peer ends the connection before.
 *
 * It leaves no listener behind, since one for `readable` would keep the socket from being read otherwise. It also keeps
 * its listener until all bytes are there. A socket calls each new listener at once if some bytes wait, so a peer that
 * sends a single byte would keep the process busy without end.
 */
function read(socket: Socket, length: number, signal: AbortSignal): Promise<Uint8Array> {
  const events = ['readable', 'end', 'close'];
  return new Promise((resolve, reject) => {
    const settle = (action: () => void): void => {
      for (const event of events) socket.off(event, look);
      signal.removeEventListener('abort', look);
      action();
    };
    const look = (): void => {
      if (signal.aborted) return settle(() => reject(signal.reason as Error));
      const bytes = socket.read(length) as Uint8Array | null;
      if (bytes !== null) settle(() => resolve(new Uint8Array(bytes)));
      else if (socket.readableEnded || socket.destroyed) settle(() => resolve(new Uint8Array()));
    };
    for (const event of events) socket.on(event, look);
    signal.addEventListener('abort', look);
    look();
  });
}

/** A TCP connection as a pipe. The socket must be made with `allowHalfOpen`, and nothing else may read from it. */
class SocketPipe implements BytePipe {
  readonly #socket: Socket;
  #error: Error | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('error', (error) => (this.#error = error));
  }

  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  get isFull(): boolean {
    return this.#socket.writableNeedDrain;
  }

  listen({ onData, onDrain, onRemoteClose, onEnd }: PipeEvents): void {
    this.#socket.on('drain', onDrain);
    this.#socket.on('end', onRemoteClose);
    this.#socket.on('close', () => onEnd(this.#error?.message ?? 'the connection ended'));
    this.#socket.on('data', onData);
  }

  send(data: Uint8Array): void {
    if (!this.#socket.writable) throw this.#error ?? new Error('the connection ended');
    this.#socket.write(data);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  async close(timeoutMs: number): Promise<void> {
    if (this.#socket.closed) return;
    const timeout = new AbortController();
    const closed = once(this.#socket, 'close', { signal: timeout.signal });
    this.#socket.end();
    // A socket that is not read does not notice that the other side has ended.
    this.#socket.resume();
    try {
      await Promise.race([closed, sleep(timeoutMs, undefined, { signal: timeout.signal })]);
    } finally {
      timeout.abort();
      closed.catch(() => {});
    }
  }

  abort(): void {
    this.#socket.destroy();
  }
}
