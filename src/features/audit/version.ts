/**
 * Chooses the version of an audit file. A reader of version 1 would call a file wrong that names splices or a cold
 * address for a close, even if it only says that the peer can splice. With version 2 it asks for a later Runnel instead.
 * Version 3 does the same for a reader of version 2 and the events of splices that it lacks, version 4 for the
 * digests of onions, version 5 for zero-fee commitments and dual funding, and version 6 for the RBF attempts that such a
 * channel keeps. Version 7 has the node's notes in its header, version 8 a `max_htlc_outputs`, version 9 a
 * fulfillment payload, version 10 an attestation or the channel's blocks, and version 11 a Taproot input of the node.
 * All other files keep version 1, so that every reader opens them.
 */
import type { ChannelData } from '../../../machines/channel/data.ts';
import { hasNegotiated } from '../../../machines/channel/features.ts';
import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import { knowsSplicing } from '../../../machines/channel/splice/funding-views.ts';
import type { Contribution } from '../../../machines/channel/splice/splice-data.ts';
import { decodeMessage } from '../../../protocols/wire/messages.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import { hasPlaceholder } from '../../lightning/channels/journal-digests.ts';
import type { ChainedEntry, JournalEntry, JournalEvent } from '../../lightning/channels/journal.ts';
import type { HeaderExtras } from './make-header.ts';

/** Returns the version that a file needs for its header alone. */
export function versionOfHeader({ local, remote }: ChannelData, { notes, attestation, onChain }: HeaderExtras): number {
  if ((attestation ?? onChain) !== undefined) return 10;
  if ((local.maxHtlcOutputs ?? remote?.maxHtlcOutputs) !== undefined) return 8;
  return notes === undefined ? 1 : 7;
}

/** This many entries are read at a time. Then other tasks of the process have their turn. */
const PAGE = 100;

/** A peer may send these although it has not offered to splice. */
const SPLICE_MESSAGES = /^(tx_|splice_|start_batch$)/;

function needsVersion2(event: JournalEvent): boolean {
  switch (event.type) {
    case 'created':
      return knowsSplicing(event.data);
    case 'checkpoint':
      return knowsSplicing(event.snapshot.data) || event.snapshot.data.foundSplices !== undefined;
    case 'connected':
      return hasNegotiated(event, 'option_splice');
    case 'message':
      return SPLICE_MESSAGES.test(event.name);
    default:
      return ['splice', 'spliceDepth', 'spliceFound', 'outputRuledOut', 'closeTo'].includes(event.type);
  }
}

function needsVersion3(event: JournalEvent): boolean {
  if (event.type === 'splice') return event.contribution.isAll === true;
  if (event.type === 'message') return event.name === 'tx_abort';
  if (event.type === 'answerOverdue') return event.message === 'tx_abort';
  if (event.type !== 'checkpoint')
    return ['spliceApproved', 'spliceCoinsFreed', 'spliceCoinsReserved', 'rivalDepth'].includes(event.type);
  const { hasEchoedAbort, splices = [] } = event.snapshot.data;
  return Boolean(
    hasEchoedAbort ?? splices.some((each) => each.rival ?? each.isLockDeferred ?? each.contribution.isAll),
  );
}

/** A journal begins with one of these two events, and a channel keeps its format and the way in which it was funded. */
function needsVersion5(event: JournalEvent): boolean {
  if (event.type !== 'created' && event.type !== 'checkpoint') return false;
  const { data } = event.type === 'created' ? event : event.snapshot;
  return formatOf(data) === 'zero_fee' || data.dualFunding !== undefined;
}

/** Whichever side begins an RBF attempt, this node receives one of these two messages. */
function needsVersion6(event: JournalEvent): boolean {
  if (event.type === 'message') return event.name === 'tx_init_rbf' || event.name === 'tx_ack_rbf';
  if (event.type !== 'checkpoint') return false;
  const { otherOpenings, openingAttempts = [] } = event.snapshot.data;
  return otherOpenings !== undefined || openingAttempts.length > 1;
}

function needsVersion9({ event, wire }: JournalEntry): boolean {
  if (event.type === 'removeHtlc') return 'fulfillmentPayload' in event.removal;
  if (event.type === 'checkpoint') {
    const { htlcs, data } = event.snapshot;
    return [...htlcs, ...(data.heldRemovals ?? [])].some(({ removal }) => removal && 'fulfillmentPayload' in removal);
  }
  const isFulfill = event.type === 'message' && event.name === 'update_fulfill_htlc';
  return isFulfill && wire !== undefined && 'fulfillmentPayload' in decodeMessage(wire);
}

function needsVersion11(event: JournalEvent): boolean {
  const hasTaproot = ({ contribution }: { readonly contribution: Contribution }): boolean =>
    contribution.inputs.some(({ path }) => path.isTaproot);
  if (event.type === 'spliceApproved') return event.part !== undefined && hasTaproot(event.part);
  if (event.type !== 'checkpoint') return event.type === 'splice' && hasTaproot(event);
  const { spliceRequest, splices, openingAttempts, unlockedSplice } = event.snapshot.data;
  return [spliceRequest, splices, openingAttempts, unlockedSplice?.splices]
    .flat()
    .some((each) => each && hasTaproot(each));
}

export function versionFor(entries: readonly ChainedEntry[]): number {
  if (entries.some(({ entry }) => needsVersion11(entry.event))) return 11;
  if (entries.some(({ entry }) => needsVersion9(entry))) return 9;
  if (entries.some(({ entry }) => needsVersion5(entry.event)))
    return entries.some(({ entry }) => needsVersion6(entry.event)) ? 6 : 5;
  if (entries.some(({ entry }) => hasPlaceholder(entry))) return 4;
  if (entries.some(({ entry }) => needsVersion3(entry.event))) return 3;
  return entries.some(({ entry }) => needsVersion2(entry.event)) ? 2 : 1;
}

/** Returns the version for a channel's journal up to the entry `last`. */
export async function versionOfJournal(store: ChannelStore, channelIndex: number, last: number): Promise<number> {
  const start = store.journalStart(channelIndex) ?? 0;
  // Only the first entry can show that a journal needs version 5.
  const first = store.journal(channelIndex, start, 1);
  let version = versionFor(first);
  for (let end = last + 1; end > start; end -= PAGE) {
    const from = Math.max(start, end - PAGE);
    version = Math.max(version, versionFor([...first, ...store.journal(channelIndex, from, end - from)]));
    await letOthersWork();
  }
  return version;
}
