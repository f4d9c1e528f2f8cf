/** Shows the parts of a channel that need nothing of its node. */
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { stageOf } from '../../../../machines/htlc/htlc-states.ts';
import type { HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { decodeEntry } from '../../../lightning/channels/decoded.ts';
import { sentWith } from '../../../lightning/channels/entry-words.ts';
import { entryText, type ChainedEntry } from '../../../lightning/channels/journal.ts';
import type { Output } from '../../contract.ts';

type JournalEntryView = Output<'journal'>['entries'][number];

export function htlcViews(htlcs: readonly HtlcRow[]): Output<'channel'>['htlcs'] {
  return htlcs.map(({ details, state }) => ({
    htlcId: details.id,
    direction: details.direction,
    amountMsat: details.amountMsat,
    paymentHash: hexOf(details.paymentHash),
    cltvExpiry: details.cltvExpiry,
    state,
    inLocalCommitment: stageOf(state, 'local') === 'in',
    inRemoteCommitment: stageOf(state, 'remote') === 'in',
  }));
}

/** Whether something of a channel in this state has gone to the chain, or may go there. */
export function isPendingIn(value: ChannelSnapshot['value']): boolean {
  const lifecycle = lifecycleOf(value);
  return lifecycle !== 'normal' && lifecycle !== 'abandoned';
}

/** The confirmations of the funding transaction at a height of the chain. */
export const confirmationsOf = ({ confirmation }: ChannelData, height: number): number =>
  confirmation === undefined ? 0 : Math.max(0, height - confirmation.blockHeight + 1);

/** With `isDecoded` the view also has the message field by field. */
export function entryView({ entry, hash }: ChainedEntry, isDecoded = false): JournalEntryView {
  const sent = sentWith(entry);
  return {
    sequence: entry.sequence,
    timeMs: entry.time,
    event: entry.event.type === 'message' && 'name' in entry.event ? entry.event.name : entry.event.type,
    ...(sent.length > 0 && { sent }),
    ...(entry.wire && { wire: hexOf(entry.wire) }),
    ...(isDecoded && { decoded: decodeEntry(entry) }),
    transitions: entry.transitions as JournalEntryView['transitions'],
    htlcs: Object.fromEntries(
      Object.entries(entry.htlcs).map(([key, state]) => [key, state === 'ended' ? null : state]),
    ),
    text: entryText(entry),
    hash: hexOf(hash),
  };
}
