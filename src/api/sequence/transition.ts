import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { Side } from '../../../machines/htlc/htlc-states.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { digestOf } from '../../../protocols/onion/placeholder.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Message } from '../../../protocols/wire/messages.ts';
import type { JournalEntry } from '../../lightning/channels/journal.ts';
import type { Step } from './trace.ts';

/** A channel has this data and these HTLCs between two entries. */
export interface Standing {
  readonly data: ChannelData;
  readonly rows: readonly HtlcRow[];
  readonly isOnline: boolean;
}

/** One entry of a journal took its channel from one standing to the next. */
export interface Transition {
  readonly paymentHash: Uint8Array;
  readonly entry: JournalEntry;
  readonly sent: readonly Message[];
  readonly before: Standing;
  readonly after: Standing;
}

/** A step has these facts of its own. The rest is the entry's, or empty. */
export type StepFacts = Pick<Step, 'id' | 'kind' | 'actorId'> & Partial<Step>;

export const rowsOf = (paymentHash: Uint8Array, rows: readonly HtlcRow[]): HtlcRow[] =>
  rows.filter(({ details }) => equals(details.paymentHash, paymentHash));

export const nodeOf = (data: ChannelData, side: Side): NodeId =>
  hexOf(side === 'local' ? data.localNodeId : data.remoteNodeId);

export const offererOf = ({ direction }: Pick<HtlcDetails, 'direction'>): Side =>
  direction === 'offered' ? 'local' : 'remote';

/** Names a side as both ends of the channel do. */
export const roleOf = (data: ChannelData, side: Side): string =>
  (side === 'local') === data.isOpener ? 'opener' : 'accepter';

/** Names an HTLC. The id of a dropped HTLC is used again, so the beginning of the onion's digest is part of the name. */
export const keyOf = (data: ChannelData, { details }: HtlcRow): string =>
  `${roleOf(data, offererOf(details))}:${details.id}:${hexOf(digestOf(details.onionRoutingPacket).subarray(0, 8))}`;
