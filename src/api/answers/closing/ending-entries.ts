import { hexOf } from '../../../../protocols/hex.ts';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import { letOthersWork } from '../../../common/runtime/other-work.ts';
import type { JournalEntry, Journals } from '../../../lightning/channels/journal.ts';
import { hasBegunToEnd } from './why.ts';

/**
 * The number of entries that one search reads before other work of this process gets its turn, and the most that it
 * reads in all.
 */
const PAGE = 100;
const MAX_SEARCHED = 20_000;
/** The number of channels whose findings are kept. A new search would cost as much as the first one. */
const MAX_KEPT = 50;

/** The journal entries about a channel's end. */
export interface EndingEntries {
  /** The entries that moved the lifecycle after the channel was last usable, in order. */
  readonly moves: readonly JournalEntry[];
  /** The sequence of each `revoke_and_ack` of the peer, by its secret in hex. */
  readonly revocations: ReadonlyMap<string, number>;
}

interface Found {
  readonly moves: JournalEntry[];
  readonly revocations: Map<string, number>;
  /** The length of the journal up to which it was searched. */
  searched: number;
}

/**
 * Searches the journals of closing channels. The first search goes back from the journal's end, and later ones read
 * only new entries.
 */
export class EndingSearch {
  readonly #found = new Map<number, Found>();

  /** No entry from `length` on is read. */
  async of(
    store: Journals,
    channelIndex: number,
    length = store.journalHead(channelIndex)?.length ?? 0,
  ): Promise<EndingEntries> {
    const found = this.#found.get(channelIndex) ?? (await lookBack(store, channelIndex, length));
    while (found.searched < length) {
      const page = store.journal(channelIndex, found.searched, Math.min(PAGE, length - found.searched), true);
      for (const { entry } of page) take(found, entry);
      // Entries that were dropped in the meantime are skipped.
      found.searched = (page.at(-1)?.entry.sequence ?? length - 1) + 1;
      await letOthersWork();
    }
    this.#found.delete(channelIndex);
    this.#found.set(channelIndex, found);
    for (const oldest of this.#found.keys()) {
      if (this.#found.size <= MAX_KEPT) break;
      this.#found.delete(oldest);
    }
    return found;
  }
}

/** Goes back from the end of the journal to where the channel was last usable, but not further than `MAX_SEARCHED`. */
async function lookBack(store: Journals, channelIndex: number, length: number): Promise<Found> {
  const start = store.journalStart(channelIndex) ?? 0;
  let begin = length;
  while (begin > start && length - begin < MAX_SEARCHED) {
    const from = Math.max(start, begin - PAGE);
    const page = store.journal(channelIndex, from, begin - from, true);
    begin = from;
    if (page.some(({ entry: { transitions } }) => 'lifecycle' in transitions && !hasBegunToEnd(transitions.lifecycle)))
      break;
    await letOthersWork();
  }
  return { moves: [], revocations: new Map(), searched: begin };
}

function take({ moves, revocations }: Found, entry: JournalEntry): void {
  const { event, wire, transitions, sequence } = entry;
  if ('lifecycle' in transitions) {
    // Earlier entries belong to another close, which a reorg has undone.
    if (!hasBegunToEnd(transitions.lifecycle)) moves.length = 0;
    else moves.push(entry);
  }
  if (event.type !== 'message' || event.name !== 'revoke_and_ack' || wire === undefined) return;
  const message = decodeMessage(wire);
  if (message.type === 'revoke_and_ack') revocations.set(hexOf(message.perCommitmentSecret), sequence);
}
