/** Patches yamux twice: for a peer that disconnects at the wrong moment, and for a stream that is paused again. */
import type { Stream, StreamMuxer, StreamMuxerFactory } from '@libp2p/interface';
import { yamux, type YamuxMuxerInit } from '@libp2p/yamux';

/** The type of frame that opens, closes or widens a stream (yamux, "Type Field"). */
const WINDOW_UPDATE = 1;

/** A muxer of yamux has this method, which libp2p's interface does not show. */
interface FrameSender {
  sendFrame(header: { readonly type: number }, data?: unknown): boolean;
}

/** A stream of yamux has this method, which opens the peer's window again. */
interface Resumable {
  sendResume(): void;
}

/**
 * Returns yamux for libp2p. Version 8.0.3 announces a new stream in a microtask. If the connection has closed and the
 * muxer has not heard of it, it throws where nobody can catch it. Such a frame could reach nobody, so it is dropped.
 */
export function muxer(init: YamuxMuxerInit): () => StreamMuxerFactory {
  return () => {
    const factory: StreamMuxerFactory = yamux(init)();
    const create = factory.createStreamMuxer.bind(factory);
    factory.createStreamMuxer = (connection) => withLastingPauses(withoutLateFrames(create(connection)));
    return factory;
  };
}

/**
 * A stream that resumes first delivers what it holds, and then opens the window, even if the reader has paused it again
 * meanwhile. The peer would go on at full speed, until the stream is reset for its full buffer.
 */
function withLastingPauses(made: StreamMuxer): StreamMuxer {
  const maker = made as unknown as { _newStream(...parameters: unknown[]): Stream & Resumable };
  const create = maker._newStream.bind(made);
  maker._newStream = (...parameters) => {
    const stream = create(...parameters);
    const resume = stream.sendResume.bind(stream);
    stream.sendResume = () => (stream.readStatus === 'paused' ? undefined : resume());
    return stream;
  };
  return made;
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
