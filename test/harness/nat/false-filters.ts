/** A Bitcoin peer that hides transactions: a proxy before a bitcoind, which rewrites filters and their headers alike. */
import { connect, type Server, type Socket } from 'node:net';
import { filterHeaderOf } from '../../../protocols/bitcoin/block-filter.ts';
import { encodeFrame, FrameReader } from '../../../protocols/bitcoin/framing.ts';
import type { BitcoinMessage } from '../../../protocols/bitcoin/messages.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf, displayHash } from '../../../protocols/hex.ts';

const REGTEST_MAGIC = bytesOf('fabfb5da');
/** BIP 158: a filter without elements matches no script. */
const EMPTY_FILTER = Uint8Array.of(0);

/** The blocks whose filters are said to be empty, up to the tip. */
export interface Lie {
  readonly fromHeight: number;
  readonly blockHashes: readonly string[];
  /** The true header of the filter before the first of them, as bitcoind's RPC shows it. */
  readonly headerBefore: string;
}

export class FalseFilters {
  /** The peer is honest until this is set. */
  lie: Lie | undefined;
  /** The messages that it has falsified. */
  numLies = 0;

  constructor(server: Server, bitcoindPort: number) {
    server.on('connection', (client) => this.#serve(client, connect(bitcoindPort, '127.0.0.1')));
  }

  #serve(client: Socket, bitcoind: Socket): void {
    const [requests, answers] = [new FrameReader(REGTEST_MAGIC), new FrameReader(REGTEST_MAGIC)];
    const starts: number[] = [];
    for (const socket of [client, bitcoind]) {
      socket.setNoDelay().on('error', () => {});
      socket.on('close', () => [client, bitcoind].forEach((each) => each.destroy()));
    }
    client.on('data', (chunk) => {
      for (const request of requests.push(chunk))
        if (request.command === 'getcfheaders') starts.push(request.startHeight);
      bitcoind.write(chunk);
    });
    bitcoind.on('data', (chunk) => {
      for (const answer of answers.push(chunk)) {
        const told = this.#falsified(answer, answer.command === 'cfheaders' ? (starts.shift() ?? 0) : 0);
        if (told !== answer) this.numLies += 1;
        client.write(encodeFrame(REGTEST_MAGIC, told));
      }
    });
  }

  #falsified(message: BitcoinMessage, startHeight: number): BitcoinMessage {
    if (this.lie === undefined) return message;
    const { fromHeight, blockHashes, headerBefore } = this.lie;
    if (message.command === 'cfilter' && blockHashes.includes(message.blockHash))
      return { ...message, filter: EMPTY_FILTER };
    if (message.command !== 'cfheaders' || startHeight + message.filterHashes.length <= fromHeight) return message;
    const emptyHash = hash256(EMPTY_FILTER);
    let previous: Uint8Array = bytesOf(headerBefore).toReversed();
    for (let height = fromHeight; height < startHeight; height++) previous = filterHeaderOf(emptyHash, previous);
    return {
      ...message,
      previousHeader: startHeight > fromHeight ? displayHash(previous) : message.previousHeader,
      filterHashes: message.filterHashes.map((hash, at) =>
        startHeight + at < fromHeight ? hash : displayHash(emptyHash),
      ),
    };
  }
}
