import { concat } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { encodeFrame, FrameReader } from '../../../protocols/bitcoin/framing.ts';
import { INVENTORY, MESSAGES, type BitcoinMessage } from '../../../protocols/bitcoin/messages.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { getheaders, messagesIn, VERSION } from '../../harness/chain/p2p-messages.ts';

const MAGIC = Uint8Array.of(1, 2, 3, 4);
const HASH = '0123456789abcdef'.repeat(4);
const messages: BitcoinMessage[] = [
  VERSION,
  { command: 'verack' },
  getheaders(HASH, HASH),
  { command: 'inv', items: Array.from({ length: 300 }, () => ({ type: INVENTORY.wtx, hash: HASH })) },
  { command: 'addrv2', addresses: [{ time: 1, services: 1_097n, network: 1, address: MAGIC, port: 8_333 }] },
  { command: 'cfilter', filterType: 0, blockHash: HASH, filter: MAGIC },
];

describe("the frames of Bitcoin's P2P protocol", () => {
  it('give the same messages wherever the stream is cut', () => {
    const random = new Seeded('cuts');
    const stream = concat(messages.map((message) => encodeFrame(MAGIC, message)));
    for (let round = 0; round < 50; round++) {
      const [reader, read] = [new FrameReader(MAGIC), [] as BitcoinMessage[]];
      for (let at = 0; at < stream.length;)
        read.push(...messagesIn(reader, stream.subarray(at, (at += 1 + random.below(10 * round + 1)))));
      expect(read).toEqual(messages);
    }
  });

  it.each(Object.keys(MESSAGES))('with any payload for %s give a message or an error of ours', (command) => {
    const random = new Seeded(command);
    for (let round = 0; round < 200; round++) {
      const payload = random.bytes(random.below(200));
      const frame = encodeFrame(MAGIC, { command: 'tx', bytes: payload }).fill(0, 4, 16);
      frame.set(new TextEncoder().encode(command), 4);
      let outcome: unknown;
      try {
        outcome = messagesIn(new FrameReader(MAGIC), frame)[0]?.command;
      } catch (error) {
        outcome = error instanceof RunnelError ? command : error;
      }
      expect(outcome).toBe(command);
    }
  });
});
