import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { hasEnded, lifecycleOf } from '../../../machines/channel/lifecycle.ts';
import type { HtlcState } from '../../../machines/htlc/htlc.machine.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { JournalEntry } from '../../lightning/channels/journal.ts';

/** This many entries are read at a time. Then other tasks of the process have their turn. */
const PAGE = 100;

/**
 * In these states the peer has revoked the commitment that still had the HTLC. So it must have received the preimage.
 */
const acknowledged: ReadonlySet<HtlcState> = new Set([
  'RCVD_REMOVE_REVOCATION',
  'RCVD_REMOVE_ACK_COMMIT',
  'SENT_REMOVE_ACK_REVOCATION',
]);

/** In these states nobody can have decided the HTLC's end yet. */
const notYetOurs: ReadonlySet<string> = new Set([
  'RCVD_ADD_HTLC',
  'RCVD_ADD_COMMIT',
  'SENT_ADD_REVOCATION',
  'SENT_ADD_ACK_COMMIT',
] satisfies HtlcState[]);

/**
 * Returns the ids of received HTLCs whose preimage this node knows, but perhaps nobody else. That is so if the peer has
 * not proven that it has the preimage, and no block shows it. Anyone else who had such a preimage could take the
 * payment on its way here.
 */
export function preimagesNotGiven({ value, data, htlcs }: ChannelSnapshot): ReadonlySet<bigint> {
  const ids = new Set<bigint>();
  if (hasEnded(lifecycleOf(value))) return ids;
  const outputs = data.outputs ?? [];
  const isShown = (id: bigint): boolean =>
    outputs.some((row) => isReceived(row, id) && row.kind === 'htlc' && row.spend?.by === 'us');
  for (const { details, state, removal } of htlcs) {
    const isKnown =
      removal?.kind === 'fulfilled' ||
      outputs.some((row) => isReceived(row, details.id) && row.paymentPreimage !== undefined);
    if (details.direction === 'received' && isKnown && !acknowledged.has(state) && !isShown(details.id))
      ids.add(details.id);
  }
  for (const { id, removal } of data.heldRemovals ?? []) if (removal.kind === 'fulfilled') ids.add(id);
  return ids;
}

const isReceived = ({ htlc }: OutputRow, id: bigint): boolean => htlc?.direction === 'received' && htlc.id === id;

/** Returns the first entry of the journal that holds one of these preimages, or undefined if there is none. */
export async function firstWithPreimage(
  store: ChannelStore,
  channelIndex: number,
  ids: ReadonlySet<bigint>,
): Promise<number | undefined> {
  const open = new Set(ids);
  const start = store.journalStart(channelIndex) ?? 0;
  let first: number | undefined;
  for (let end = store.journalHead(channelIndex)?.length ?? 0; end > start && open.size > 0; end -= PAGE) {
    const from = Math.max(start, end - PAGE);
    for (const { entry } of store.journal(channelIndex, from, end - from).reverse()) {
      if (open.size > 0 && holdsOne(entry, open)) first = entry.sequence;
      for (const id of open) if (notYetOurs.has(entry.htlcs[`received:${id}`] ?? '')) open.delete(id);
    }
    await letOthersWork();
  }
  return first;
}

function holdsOne({ event }: JournalEntry, ids: ReadonlySet<bigint>): boolean {
  if (event.type === 'removeHtlc') return event.removal.kind === 'fulfilled' && ids.has(event.id);
  if (event.type !== 'checkpoint') return false;
  const held = preimagesNotGiven(event.snapshot);
  return [...ids].some((id) => held.has(id));
}

/**
 * Returns the last entry before the given one that ends a turn, or undefined if there is none. A journal may only end
 * with such an entry.
 */
export function lastTurnBefore(
  store: ChannelStore,
  channelIndex: number,
  sequence: number,
): { readonly sequence: number; readonly hash: Uint8Array } | undefined {
  const start = store.journalStart(channelIndex) ?? 0;
  for (let end = sequence; end > start; end -= PAGE) {
    const from = Math.max(start, end - PAGE);
    const last = store.journal(channelIndex, from, end - from).findLast(({ entry }) => entry.stateHash !== undefined);
    if (last !== undefined) return { sequence: last.entry.sequence, hash: last.hash };
  }
  return undefined;
}
