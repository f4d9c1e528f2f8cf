import { toHostPort, type NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import { u16Bytes, encode } from '../../../../protocols/wire/codec.ts';
import { AddressError } from '../../../lightning/payments/addresses/errors.ts';
import type { Dialer } from '../../tcp/dialer.ts';
import { decodeAnswer, encodeQuestion, type Ask } from './message.ts';
import { fits, showName } from './names.ts';
import { exchangeDatagram } from './system-resolvers.ts';

const NO_ERROR = 0;
const NO_SUCH_NAME = 3;
/** One look-up asks twice for each zone of each alias. A zone that needs more questions only wants to keep us busy. */
const MAX_QUESTIONS = 64;

/** Sends a question and returns the answer. Throws `AddressError`. */
type Exchange = (question: Uint8Array) => Promise<Uint8Array>;

/** The owner names one resolver, or a function that returns the system's. */
export type Resolvers = NodeAddress | (() => readonly NodeAddress[]);

/** Returns the function by which one look-up asks the DNS. */
export function askResolver(resolvers: Resolvers, dialer: Dialer, signal: AbortSignal): Ask {
  const send =
    typeof resolvers === 'function' ? withAnyOf(resolvers(), dialer, signal) : withOne(resolvers, dialer, signal);
  let questions = 0;
  return async (name, type) => {
    if (!fits(name)) return [];
    if (++questions > MAX_QUESTIONS) {
      throw new AddressError('address_bad_answer', `the look-up takes more than ${MAX_QUESTIONS} DNS queries`);
    }
    const { code, records } = decodeAnswer(await send(encodeQuestion(name, type)));
    if (code === NO_ERROR || code === NO_SUCH_NAME) return records;
    throw new AddressError('address_unreachable', `the resolver cannot look up ${showName(name)} (DNS error ${code})`);
  };
}

/** A named resolver is asked over TCP, which Tor can carry. */
function withOne(resolver: NodeAddress, dialer: Dialer, signal: AbortSignal): Exchange {
  return (question) =>
    exchange(resolver, dialer, question, signal).catch((cause: Error) => {
      const reason = signal.aborted ? 'timed out' : cause.message;
      const text = `the resolver ${toHostPort(resolver)} (addresses.resolver) does not answer over TCP: ${reason}`;
      throw new AddressError('address_unreachable', text, { cause });
    });
}

/** The system's resolvers are asked in turn, and each twice, since a datagram may get lost. */
function withAnyOf(resolvers: readonly NodeAddress[], dialer: Dialer, signal: AbortSignal): Exchange {
  let order = resolvers;
  return async (question) => {
    let problem = 'it has none, so the machine may be offline';
    for (const resolver of [...order, ...order]) {
      try {
        const message =
          (await exchangeDatagram(resolver, question, signal)) ?? (await exchange(resolver, dialer, question, signal));
        const { code } = decodeAnswer(message);
        if (code !== NO_ERROR && code !== NO_SUCH_NAME) throw new Error(`DNS error ${code}`);
        order = [...new Set([resolver, ...order])];
        return message;
      } catch (cause) {
        problem = `${toHostPort(resolver)}: ${signal.aborted ? 'timed out' : (cause as Error).message}`;
        if (signal.aborted) break;
      }
    }
    const text = `no resolver of the system gives an answer (${problem}); addresses.resolver can name another`;
    throw new AddressError('address_unreachable', text);
  };
}

/** Each message stands after its length, so an answer has at most 65535 bytes (RFC 1035, 4.2.2). */
async function exchange(
  resolver: NodeAddress,
  dialer: Dialer,
  question: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const socket = await dialer.dial(resolver, { signal });
  const abort = (): void => void socket.destroy(new Error('aborted'));
  signal.addEventListener('abort', abort);
  try {
    socket.write(encode(u16Bytes, question));
    let received = Buffer.alloc(0);
    for await (const chunk of socket) {
      received = Buffer.concat([received, chunk as Buffer]);
      const end = received.length < 2 ? Infinity : 2 + received.readUInt16BE();
      if (received.length >= end) return received.subarray(2, end);
    }
    throw new Error('it closed the connection');
  } finally {
    signal.removeEventListener('abort', abort);
    socket.destroy();
  }
}
