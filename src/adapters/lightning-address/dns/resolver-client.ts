import { toHostPort, type NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import { u16Bytes, encode } from '../../../../protocols/wire/codec.ts';
import { AddressError } from '../../../lightning/payments/addresses/errors.ts';
import type { Dialer } from '../../tcp/dialer.ts';
import { decodeAnswer, encodeQuestion, type Ask } from './message.ts';
import { fits, showName } from './names.ts';

const NO_ERROR = 0;
const NO_SUCH_NAME = 3;
/** One look-up asks twice for each zone of each alias. A zone that needs more questions only wants to keep us busy. */
const MAX_QUESTIONS = 64;

/** Returns the function by which one look-up asks the resolver. It uses TCP, since signed answers are large. */
export function askResolver(resolver: NodeAddress, dialer: Dialer, signal: AbortSignal): Ask {
  let questions = 0;
  return async (name, type) => {
    if (!fits(name)) return [];
    if (++questions > MAX_QUESTIONS) {
      throw new AddressError('address_bad_answer', `the look-up takes more than ${MAX_QUESTIONS} questions to the DNS`);
    }
    const message = await exchange(resolver, dialer, encodeQuestion(name, type), signal).catch((cause: Error) => {
      const reason = signal.aborted ? 'the time is over' : cause.message;
      const text = `the resolver ${toHostPort(resolver)} (addresses.resolver) does not answer over TCP: ${reason}`;
      throw new AddressError('address_unreachable', text, { cause });
    });
    const { code, records } = decodeAnswer(message);
    if (code === NO_ERROR || code === NO_SUCH_NAME) return records;
    throw new AddressError('address_unreachable', `the resolver cannot look up ${showName(name)} (DNS error ${code})`);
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
