import { equals } from 'uint8arrays';
import { bytes, decode, struct, u16Array, u16Bytes } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import type { MessageOf } from '../wire/messages.ts';
import { record, tlvStream } from '../wire/tlv.ts';
import { decodeAddresses } from './addresses.ts';
import { hasRequiredFlag } from './channel-update.ts';
import type { Gossip, GossipName } from './gossip-message.ts';
import { updateExtension } from './inbound-fee.ts';

/**
 * Nodes look into these records: lnd into its fees for incoming payments, eclair into its prices of liquidity. They
 * ignore other odd ones.
 */
const EXTENSIONS = {
  channel_announcement: tlvStream({}),
  channel_update: updateExtension,
  node_announcement: tlvStream({
    fundingRates: record(1_339, struct({ rates: u16Array(bytes(20)), paymentTypes: u16Bytes })),
  }),
} satisfies Record<GossipName, unknown>;

/** eclair reads amounts as signed numbers, so this is the greatest that it can read. */
const MAX_AMOUNT_MSAT = 2n ** 63n - 1n;

/**
 * Returns whether every node can read a message. Its origin may have written anything. eclair closes the connection
 * with a node that passes on what it cannot read, and lnd does so for an extension (BOLT 1, "Lightning Message Format",
 * asks for that).
 */
export function isReadable({ message }: Pick<Gossip, 'message'>): boolean {
  try {
    if (message.extension !== undefined) decode<unknown>(EXTENSIONS[message.type], message.extension);
    if (message.type === 'channel_update') return isUpdateReadable(message);
    return message.type === 'channel_announcement' || isNodeReadable(message);
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  }
}

function isUpdateReadable(update: MessageOf<'channel_update'>): boolean {
  return (
    hasRequiredFlag(update) && update.htlcMinimumMsat <= MAX_AMOUNT_MSAT && update.htlcMaximumMsat <= MAX_AMOUNT_MSAT
  );
}

function isNodeReadable({ alias, addresses }: MessageOf<'node_announcement'>): boolean {
  return isUtf8(alias) && decodeAddresses(addresses).isKnown;
}

/** The decoder replaces bytes that are no UTF-8, so the text differs from the bytes if there are any. */
function isUtf8(bytes: Uint8Array): boolean {
  return equals(new TextEncoder().encode(new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)), bytes);
}
