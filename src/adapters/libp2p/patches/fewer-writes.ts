/** Each write to a socket costs a system call and wakes the peer. libp2p by itself makes six for a batch of messages. */
import type { ConnectionProtector, Stream } from '@libp2p/interface';

/**
 * Makes a connection write each encrypted frame at once. The transport would write its length, header, content and tag
 * one by one. A protector is libp2p's only hook between the transport and the encryption.
 */
export const wholeFrames = (): ConnectionProtector => ({
  protect(connection) {
    const send = connection.send.bind(connection);
    connection.send = (data) => send(data.subarray());
    return Promise.resolve(connection);
  },
});

/** A stream of yamux has these members, which libp2p's interface does not show. */
interface WindowedStream {
  readonly recvWindow: number;
  readonly recvWindowCapacity: number;
  sendWindowUpdate(): void;
}

/**
 * Makes an open stream give the peer's window back only once half of it is used, as yamux for Go does. This yamux would
 * answer each frame that it reads with a frame of its own.
 */
export function updateWindowWhenHalfUsed(stream: Stream & Partial<WindowedStream>): void {
  const update = stream.sendWindowUpdate?.bind(stream);
  if (update === undefined) return;
  stream.sendWindowUpdate = () => {
    const { recvWindow = 0, recvWindowCapacity = 0 } = stream;
    if (recvWindowCapacity <= recvWindow / 2) update();
  };
}
