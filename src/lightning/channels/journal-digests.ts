/**
 * Replaces each packet in a journal entry with a placeholder that holds the packet's digest. "Packet" here means an
 * onion, an error packet, a fulfillment payload or attribution data.
 */
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import type { HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import { isPlaceholder, toPlaceholder } from '../../../protocols/onion/placeholder.ts';
import { PACKET_LENGTH } from '../../../protocols/onion/sphinx.ts';
import { encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import type { JournalEntry, JournalEvent } from './journal.ts';

type Replace = (packet: Uint8Array) => Uint8Array;

export const placeholderFor: Replace = (packet) => toPlaceholder(new Uint8Array(packet));

/**
 * Returns the packets in an encoded message, as views into `wire`. Three BOLT 2 messages carry packets:
 * `update_add_htlc`, `update_fulfill_htlc` and `update_fail_htlc`. In a fulfill or a fail, every TLV record is one.
 */
function packetsIn(wire: Uint8Array): Uint8Array[] {
  const u16At = (at: number): number => 256 * (wire[at] ?? 0) + (wire[at + 1] ?? 0);
  // `rawTlvStream` would return copies. The known types take one byte, and a length takes one or three.
  const recordsAfter = (end: number): Uint8Array[] => {
    const values: Uint8Array[] = [];
    for (let at = end; at < wire.length;) {
      const [start, length] = wire[at + 1] === 0xfd ? [at + 4, u16At(at + 2)] : [at + 2, wire[at + 1] ?? 0];
      at = start + length;
      values.push(wire.subarray(start, at));
    }
    return values;
  };
  switch (u16At(0)) {
    case 128:
      return [wire.subarray(86, 86 + PACKET_LENGTH)];
    case 130:
      return recordsAfter(74);
    case 131:
      return [wire.subarray(44, 44 + u16At(42)), ...recordsAfter(44 + u16At(42))];
    default:
      return [];
  }
}

/**
 * Encodes a peer's message for storage in the journal. Re-encoding the message drops unknown TLV records
 * (BOLT 1, "Type-Length-Value Format"), which a peer could otherwise use to fill our disk.
 */
export function journalWire(message: Message): Uint8Array {
  const wire = encodeMessage(message);
  packetsIn(wire).forEach(toPlaceholder);
  return wire;
}

export function eventWith(event: JournalEvent, replace: Replace = placeholderFor): JournalEvent {
  switch (event.type) {
    case 'addHtlc':
      return { ...event, onionRoutingPacket: replace(event.onionRoutingPacket) };
    case 'removeHtlc':
      return { ...event, removal: removalWith(event.removal, replace) };
    case 'checkpoint':
      return { ...event, snapshot: snapshotWith(event.snapshot, replace) };
    default:
      return event;
  }
}

/**
 * Applies `replace` to the packets of the snapshot's HTLCs. `snapshot.data` is left untouched, because it must
 * still match the hash recorded in the journal.
 */
export const snapshotWith = (snapshot: ChannelSnapshot, replace: Replace = placeholderFor): ChannelSnapshot => ({
  ...snapshot,
  htlcs: snapshot.htlcs.map(({ details, state, removal }) => ({
    details: { ...details, onionRoutingPacket: replace(details.onionRoutingPacket) },
    state,
    removal: removal && removalWith(removal, replace),
  })),
});

function removalWith(removal: HtlcRemoval, replace: Replace): HtlcRemoval {
  if (removal.kind === 'malformed') return removal;
  const attribution = removal.attribution && { attribution: replace(removal.attribution) };
  if (removal.kind === 'failed') return { ...removal, reason: replace(removal.reason), ...attribution };
  const payload = removal.fulfillmentPayload && { fulfillmentPayload: replace(removal.fulfillmentPayload) };
  return { ...removal, ...attribution, ...payload };
}

export function hasPlaceholder({ event, wire }: Pick<JournalEntry, 'event' | 'wire'>): boolean {
  const packets = wire === undefined ? [] : packetsIn(wire);
  eventWith(event, (packet) => (packets.push(packet), packet));
  return packets.some(isPlaceholder);
}
