import type { Connection, Libp2p } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { fromHostPort } from '../../protocols/gossip/node-address.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { CHANNEL_PROTOCOL, gossipTopic } from '../../protocols/ids.ts';
import { dial } from '../../src/adapters/bolt8/secure-socket.ts';
import { createNode, nodeKey, type NodeServices } from '../../src/adapters/libp2p/create-node.ts';
import { StreamPipe } from '../../src/adapters/libp2p/stream-pipe.ts';
import type { BytePipe } from '../../src/adapters/tcp/byte-pipe.ts';
import { FrameCodec } from '../../src/adapters/tcp/framing.ts';
import { encodeHello } from '../../src/adapters/tcp/link-handshake.ts';
import type { MessageCodec } from '../../src/adapters/tcp/message-codec.ts';
import { defaultMeshLimits } from '../../src/lightning/network/limits.ts';
import { keyOf, signal } from './lightning-raw.ts';
import { chainHash, newKey, nobody } from './network-node.ts';

export interface Target {
  readonly id: string;
  readonly address: string;
}

/** A peer with a link, which sends without any limit, and reads only when it is told to. */
export interface Flooder {
  readonly id: string;
  readonly pipe: BytePipe;
  send(messages: readonly Uint8Array[]): void;
  read(onMessage?: (message: Uint8Array) => void): void;
}

const ends: (() => unknown)[] = [];

/** Makes a connection of libp2p to the target, without a link. */
export async function meshConnection({ address }: Target): Promise<[Connection, Libp2p<NodeServices>]> {
  const node = await createNode({
    privateKey: nodeKey(newKey()),
    listen: [],
    announce: [],
    topic: gossipTopic(chainHash),
    limits: defaultMeshLimits,
    misbehavingPeers: nobody,
    isKept: () => false,
  });
  await node.start();
  ends.push(() => node.stop());
  return [await node.dial(multiaddr(address)), node];
}

/** Makes a link to the target, over the transport that its address names. */
export async function flooder(target: Target): Promise<Flooder> {
  if (!target.address.startsWith('/')) {
    const key = keyOf(newKey());
    const { pipe, codec } = await dial(target.id, bytesOf(target.id), fromHostPort(target.address)!, { key, signal });
    return over(hexOf(key.publicKey), pipe, codec);
  }
  const [connection, node] = await meshConnection(target);
  const pipe = new StreamPipe(await connection.newStream(CHANNEL_PROTOCOL));
  const peer = over(hexOf(node.peerId.publicKey!.raw), pipe, new FrameCodec());
  peer.send([encodeHello(1n)]);
  return peer;
}

function over(id: string, pipe: BytePipe, codec: MessageCodec): Flooder {
  ends.unshift(() => pipe.abort('the test is over'));
  pipe.pause();
  return {
    id,
    pipe,
    send: (messages) => pipe.send(codec.encode(messages)),
    read(onMessage = () => {}) {
      const onData = (chunk: Uint8Array): void => {
        codec.push(chunk);
        for (let message = codec.next(); message !== undefined; message = codec.next()) onMessage(message);
      };
      pipe.listen({ onData, onDrain: () => {}, onRemoteClose: () => {}, onEnd: () => {} });
      pipe.resume();
    },
  };
}

export async function endFlooders(): Promise<void> {
  await Promise.all(ends.splice(0).map(async (end) => end()));
}

export const times = <T>(count: number, value: T): T[] => Array.from({ length: count }, () => value);
