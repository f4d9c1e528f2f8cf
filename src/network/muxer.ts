/** Gives yamux a mend without which a peer that hangs up at the wrong moment ends the process. */
import type { StreamMuxer, StreamMuxerFactory } from '@libp2p/interface';
import { yamux, type YamuxMuxerInit } from '@libp2p/yamux';

/** The type of frame that opens, closes or widens a stream (yamux, "Type Field"). */
const WINDOW_UPDATE = 1;

/** A muxer of yamux has this method, which libp2p's interface does not show. */
interface FrameSender {
  sendFrame(header: { readonly type: number }, data?: unknown): boolean;
}

/**
 * Returns yamux for libp2p. Version 8.0.3 announces a new stream in a microtask. If the connection has closed and the
 * muxer has not heard of it, it throws where nobody can catch it. Such a frame could reach nobody, so it is dropped.
 */
export function muxer(init: YamuxMuxerInit): () => StreamMuxerFactory {
  return () => {
    const factory: StreamMuxerFactory = yamux(init)();
    const create = factory.createStreamMuxer.bind(factory);
    factory.createStreamMuxer = (connection) => withoutLateFrames(create(connection));
    return factory;
  };
}

function withoutLateFrames(made: StreamMuxer): StreamMuxer {
  const sender = made as unknown as FrameSender;
  const send = sender.sendFrame.bind(made);
  sender.sendFrame = (header, data) => {
    try {
      return send(header, data);
    } catch (error) {
      if (header.type === WINDOW_UPDATE && (error as Error).name === 'StreamStateError') return false;
      throw error;
    }
  };
  return made;
}
