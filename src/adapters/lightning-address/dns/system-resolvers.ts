/** Asks the resolvers that the operating system has now. A laptop has other ones in each network. */
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns';
import { fromHostPort, type NodeAddress } from '../../../../protocols/gossip/node-address.ts';

/** A resolver has this long for its answer, and then the next one is asked. */
const DATAGRAM_MS = 2_000;
const HEADER_BYTES = 12;
/** These are flags in the third byte of a message (RFC 1035, 4.1.1). */
const IS_RESPONSE = 0x80;
const IS_TRUNCATED = 0x02;

/** A new `Resolver` reads the system's settings anew, while `dns.getServers` keeps those of the process's start. */
export const systemResolvers = (): NodeAddress[] =>
  new Resolver()
    .getServers()
    .flatMap((text) => [text, `${text}:53`, `[${text}]:53`].map(fromHostPort).find((each) => each !== undefined) ?? []);

/** Asks over UDP, which is all that many home routers answer. Returns undefined if the answer is too large for that. */
export async function exchangeDatagram(
  { type, host, port }: NodeAddress,
  question: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array | undefined> {
  signal.throwIfAborted();
  // Whoever forges an answer must guess this id, and the socket's port (RFC 5452).
  const id = randomBytes(2);
  const socket = createSocket(type === 'ipv6' ? 'udp6' : 'udp4');
  const fail = (reason: string) => (): void => void socket.emit('error', new Error(reason));
  const abort = fail('aborted');
  const timer = setTimeout(fail('it stays silent'), DATAGRAM_MS);
  signal.addEventListener('abort', abort);
  try {
    return await new Promise((resolve, reject) => {
      socket.on('error', reject).on('message', (message) => {
        if (message.length < HEADER_BYTES || !id.equals(message.subarray(0, 2))) return;
        const flags = message.readUInt8(2);
        if ((flags & IS_RESPONSE) !== 0) resolve((flags & IS_TRUNCATED) === 0 ? message : undefined);
      });
      socket.once('connect', () => socket.send([id, question.subarray(2)])).connect(port, host);
    });
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', abort);
    socket.close();
  }
}
