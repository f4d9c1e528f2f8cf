/** Plays the machine's resolver, which knows the DNS seeds of Bitcoin and of BOLT 10, and no other name. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { bech32 } from '@scure/base';
import { bytesOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { Writer } from '../../../protocols/wire/writer.ts';
import { CLASS_INTERNET, TYPES } from '../../../src/adapters/lightning-address/dns/message.ts';
import { nameBytes, nameOf, readName } from '../../../src/adapters/lightning-address/dns/names.ts';

export const RESOLVER = '127.0.0.53';
const SRV = 33;
const HEADER_BYTES = 12;
/** These flags mark an answer from a resolver (RFC 1035, 4.1.1). */
const [ANSWER, NO_SUCH_NAME] = [0x8180, 3];
/** A record names its owner by a pointer to the question (RFC 1035, 4.1.4). */
const QUESTION = 0xc000 + HEADER_BYTES;
const TTL_SECONDS = 60;

export interface LightningAddress {
  readonly nodeId: NodeId;
  readonly host: string;
  readonly port: number;
}

export class Resolver {
  readonly #records: { readonly name: string; readonly type: number; readonly data: Uint8Array }[] = [];

  addHost(name: string, host: string): void {
    this.#records.push({ name, type: TYPES.A, data: Uint8Array.from(host.split('.'), Number) });
  }

  /** BOLT 10, "Reply Construction": the record names a virtual host, whose first label is the node's id. */
  addNode(name: string, seed: string, { nodeId, host, port }: LightningAddress): void {
    const target = `${bech32.encode('ln', bech32.toWords(bytesOf(nodeId)))}.${seed}`;
    const writer = new Writer();
    for (const word of [10, 10, port]) writer.uint(word, 2);
    writer.bytes(nameBytes(nameOf(target)));
    this.#records.push({ name, type: SRV, data: writer.finish() });
    this.addHost(target, host);
  }

  async listen(): Promise<void> {
    const socket = createSocket('udp4', (query, { address, port }) => socket.send(this.#answer(query), port, address));
    await once(socket.bind(53, RESOLVER), 'listening');
  }

  #answer(query: Buffer): Uint8Array {
    const reader = new Reader(query.subarray(HEADER_BYTES));
    const name = readName(reader).join('.');
    const [type] = [reader.uint(2), reader.uint(2)];
    const named = this.#records.filter((record) => record.name === name);
    const found = named.filter((record) => record.type === type);
    const writer = new Writer();
    const flags = ANSWER | (named.length === 0 ? NO_SUCH_NAME : 0);
    for (const word of [query.readUInt16BE(0), flags, 1, found.length, 0, 0]) writer.uint(word, 2);
    writer.bytes(query.subarray(HEADER_BYTES, query.length - reader.remaining));
    for (const { data } of found) {
      for (const word of [QUESTION, type, CLASS_INTERNET, 0, TTL_SECONDS, data.length]) writer.uint(word, 2);
      writer.bytes(data);
    }
    return writer.finish();
  }
}
