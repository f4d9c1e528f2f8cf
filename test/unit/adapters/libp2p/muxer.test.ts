import { multiaddrConnectionPair } from '@libp2p/utils';
import { expect, it } from 'vitest';
import { muxer } from '../../../../src/adapters/libp2p/patches/muxer.ts';

// Without the mend, yamux throws in a microtask, which fails the run as an uncaught exception.
it('outlives a new stream on a connection whose end it has not heard of', async () => {
  const [near] = multiaddrConnectionPair();
  near.abort(new Error('the peer was killed'));
  const stream = await muxer({ enableKeepAlive: false })().createStreamMuxer(near).createStream();
  expect(() => stream.send(Uint8Array.of(1))).toThrow('Cannot write to a stream that is closed');
});
