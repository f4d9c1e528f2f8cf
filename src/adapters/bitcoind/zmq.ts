import { connect } from 'node:net';
import { OPENING, SubscriberReader, ZmqError, subscription } from './zmtp.ts';

const HANDSHAKE_TIMEOUT_MS = 10_000;
/**
 * Keep-alive probes begin after this time without data. The operating system decides how soon it then notices that the
 * other machine is gone.
 */
const KEEP_ALIVE_MS = 30_000;

export interface ZmqSubscription {
  readonly host: string;
  readonly port: number;
  readonly topic: string;
  /** Called when the publisher has answered, so that messages may come. */
  readonly onReady: () => void;
  /** Called for each message of the topic. */
  readonly onMessage: () => void;
  /**
   * Called once, with the reason why no more messages will come. It is not called if this side ended the subscription.
   */
  readonly onEnd: (error: ZmqError) => void;
}

/** Subscribes to a topic of a ZeroMQ publisher over TCP. The returned function ends the subscription. */
export function subscribe({ host, port, topic, onReady, onMessage, onEnd }: ZmqSubscription): () => void {
  const socket = connect({ host, port });
  let isOver = false;
  const end = (): boolean => {
    const wasOver = isOver;
    isOver = true;
    clearTimeout(timer);
    socket.destroy();
    return !wasOver;
  };
  const fail = (why: string, cause?: Error): void => {
    if (end()) onEnd(new ZmqError(`${host}:${port} ${why}`, { cause }));
  };
  const timer = setTimeout(() => fail(`was not ready within ${HANDSHAKE_TIMEOUT_MS} ms`), HANDSHAKE_TIMEOUT_MS);
  const reader = new SubscriberReader(
    topic,
    () => {
      clearTimeout(timer);
      socket.write(subscription(topic));
      onReady();
    },
    onMessage,
  );
  socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS).unref();
  timer.unref();
  socket.once('connect', () => socket.write(OPENING));
  socket.on('data', (bytes: Buffer) => {
    if (isOver) return;
    try {
      reader.push(bytes);
    } catch (error) {
      if (!(error instanceof ZmqError)) throw error;
      fail(error.message);
    }
  });
  socket.on('error', (error) => fail(`cannot be reached (${error.message})`, error));
  socket.once('close', () => fail('closed the connection'));
  return () => void end();
}
