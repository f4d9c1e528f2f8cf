import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { encodeFrame, FrameReader } from '../../../protocols/bitcoin/framing.ts';
import type { BitcoinMessage } from '../../../protocols/bitcoin/messages.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { displayHash } from '../../../protocols/hex.ts';
import { BITCOIN_NETWORKS } from '../../../src/bitcoin/light/networks.ts';
import { messagesIn } from './p2p-messages.ts';

const { magic } = BITCOIN_NETWORKS.regtest;
const EMPTY_FILTER = Uint8Array.of(0);

/** Starts a Bitcoin peer that passes on what a real one says, but claims that every block's filter is empty. */
export async function serveFalseFilters(honest: { host: string; port: number }, host = '127.0.0.1') {
  let lies = 0;
  const falsify = (message: BitcoinMessage): BitcoinMessage => {
    if (message.command === 'cfilter') return { ...message, filter: EMPTY_FILTER };
    if (message.command !== 'cfheaders') return message;
    lies++;
    return { ...message, filterHashes: message.filterHashes.map(() => displayHash(hash256(EMPTY_FILTER))) };
  };
  const server = createServer((client) => {
    const upstream = connect(honest);
    const frames = new FrameReader(magic);
    client.pipe(upstream);
    upstream.on('data', (chunk: Uint8Array) => {
      for (const message of messagesIn(frames, chunk)) client.write(encodeFrame(magic, falsify(message)));
    });
    client.on('error', () => {}).on('close', () => upstream.destroy());
    upstream.on('error', () => {}).on('close', () => client.destroy());
  });
  await once(server.listen(0, host), 'listening');
  return { host, port: (server.address() as AddressInfo).port, lies: () => lies, stop: () => void server.close() };
}
