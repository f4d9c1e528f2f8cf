/** Reads and writes a relay's messages, each of which follows its length as a varint. */
import type { Connection, Stream } from '@libp2p/interface';
import { lpStream } from '@libp2p/utils';
import { concat } from 'uint8arrays';
import { varint } from '../../../../protocols/circuit-relay.ts';

/** A message names one peer or a few addresses. */
const MAX_MESSAGE_BYTES = 4_096;

/** Reads one message. What follows it stays in the stream. */
export async function readMessage(stream: Stream, signal: AbortSignal): Promise<Uint8Array> {
  const messages = lpStream(stream, { maxDataLength: MAX_MESSAGE_BYTES });
  const message = await messages.read({ signal });
  messages.unwrap();
  return message.subarray();
}

export function sendMessage(stream: Stream, message: Uint8Array): void {
  stream.send(concat([Uint8Array.from(varint(message.length)), message]));
}

/** Opens a stream, sends one message and reads the answer. The caller ends the stream, unless this throws. */
export async function exchange(
  connection: Connection,
  protocol: string,
  message: Uint8Array,
  signal: AbortSignal,
): Promise<{ readonly stream: Stream; readonly answer: Uint8Array }> {
  const stream = await connection.newStream(protocol, { signal });
  try {
    sendMessage(stream, message);
    return { stream, answer: await readMessage(stream, signal) };
  } catch (error) {
    stream.abort(new Error('no answer'));
    throw error;
  }
}
