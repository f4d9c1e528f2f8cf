/** Messages with which a test speaks Bitcoin's P2P protocol by hand. */
import type { FrameReader } from '../../../protocols/bitcoin/framing.ts';
import { NO_HASH, PROTOCOL_VERSION, type BitcoinMessage, type MessageOf } from '../../../protocols/bitcoin/messages.ts';

const nowhere = { services: 0n, ip: new Uint8Array(16), port: 0 };

export const VERSION: MessageOf<'version'> = {
  command: 'version',
  version: PROTOCOL_VERSION,
  services: 8n,
  time: 0n,
  receiver: nowhere,
  sender: nowhere,
  nonce: 7n,
  userAgent: new Uint8Array(),
  height: 0,
  relay: true,
};

export const messagesIn = (reader: FrameReader, chunk: Uint8Array): BitcoinMessage[] =>
  [...reader.push(chunk)].flatMap(({ message }) => message ?? []);

export const getheaders = (...locator: string[]): MessageOf<'getheaders'> => ({
  command: 'getheaders',
  version: PROTOCOL_VERSION,
  locator,
  stopHash: NO_HASH,
});
