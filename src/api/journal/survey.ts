/** Replays parts of journals for their transitions and their messages. Nodes and audit files share this. */
import { sha256 } from '@noble/hashes/sha2.js';
import { transitionsDuring } from '../../../machines/stepping/cached-logic.ts';
import type { Transition } from '../../../machines/stepping/configuration.ts';
import { transitionId } from '../../../machines/stepping/transition-ids.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { ChannelReplay, type ReplayStep } from '../../lightning/channels/replay.ts';
import { Waypoints } from '../../lightning/channels/waypoints.ts';
import type { Output } from '../contract.ts';
import type { SegmentedJournals } from '../sequence/trace-journal.ts';

export type Counted = Output<'journaltransitions'>;
export type Exchange = Output<'journalmessages'>;

/** Names an entry by its number, or else by how far the channel had come, which both of its ends know. */
export interface Place {
  readonly sequence?: number | undefined;
  readonly numCommitments?: number | undefined;
  readonly timeMs?: number | undefined;
}

interface Surveyed extends ReplayStep {
  readonly taken: readonly Transition[];
  readonly numCommitments: number;
}

const MOST_COUNTED = 250;
const AROUND = 100;
/** After this many entries, other tasks of the process get their turn. */
const ENTRIES_AT_ONCE = 20;

export class JournalSurvey {
  readonly #journals: SegmentedJournals;
  readonly #waypoints = new Waypoints();

  constructor(journals: SegmentedJournals) {
    this.#journals = journals;
  }

  /** Counts what the machines themselves take in a replay, so also the transitions that leave no trace in a state. */
  async transitions(channelIndex: number, asked = 0, to = Infinity): Promise<Counted> {
    const from = Math.max(asked, this.#journals.journalStart(channelIndex) ?? 0);
    const steps = await this.#replay(channelIndex, from, Math.min(to, from + MOST_COUNTED - 1));
    const counts = new Map<Transition, Counted['taken'][number]>();
    for (const { entry, taken } of steps) {
      for (const transition of taken) {
        const counted = counts.get(transition) ?? { id: transitionId(transition), count: 0, entries: [] };
        counted.count += 1;
        if (counted.entries.at(-1) !== entry.sequence) counted.entries.push(entry.sequence);
        counts.set(transition, counted);
      }
    }
    return { from, next: from + steps.length, taken: [...counts.values()] };
  }

  /** No entry after `last` is read. */
  async messages(channelIndex: number, place: Place, last = this.#lastOf(channelIndex)): Promise<Exchange> {
    const first = this.#journals.journalStart(channelIndex) ?? 0;
    const middle = place.sequence ?? (await this.#find(channelIndex, place, first, last));
    const steps = await this.#replay(channelIndex, Math.max(first, middle - AROUND), Math.min(last, middle + AROUND));
    const entries = steps.map(({ entry: { sequence, time, wire }, sent, numCommitments }) => ({
      sequence,
      timeMs: time,
      numCommitments,
      messages: [...(wire ? [named(decodeMessage(wire), false)] : []), ...sent.map((each) => named(each, true))],
    }));
    return { entries };
  }

  /** Bisects for the last entry that is not after a place. It tries checkpoints first, since they need no replay. */
  async #find(
    channelIndex: number,
    { numCommitments = Infinity, timeMs = Infinity }: Place,
    first: number,
    last: number,
  ): Promise<number> {
    let [low, high] = [first, last];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      const near = [
        this.#journals.lastCheckpoint(channelIndex, middle),
        this.#journals.nextCheckpoint(channelIndex, middle),
      ];
      const tried = near.find((each) => each !== undefined && each > low && each <= high) ?? middle;
      const [step] = await this.#replay(channelIndex, tried, tried);
      if (step !== undefined && (step.numCommitments - numCommitments || step.entry.time - timeMs) > 0)
        high = tried - 1;
      else low = tried;
    }
    return low;
  }

  /** Returns fewer steps if the journal ends before `to`, or drops the entries meanwhile. */
  async #replay(channelIndex: number, from: number, to: number): Promise<Surveyed[]> {
    if (from > Math.min(to, this.#lastOf(channelIndex))) return [];
    const start = this.#journals.lastCheckpoint(channelIndex, from) ?? 0;
    const near = this.#waypoints.nearest(channelIndex, start, from);
    const replay = near?.resume() ?? new ChannelReplay({ isTrusted: true });
    const steps: Surveyed[] = [];
    for (let next = near?.next ?? start; next <= to; next = replay.next) {
      const entries = this.#journals.journal(channelIndex, next, Math.min(ENTRIES_AT_ONCE, to - next + 1));
      if (entries[0]?.entry.sequence !== next) break;
      for (const chained of entries) {
        const [step, microsteps] = transitionsDuring(() => replay.step(chained));
        const taken = microsteps.flatMap(({ transitions }) => transitions);
        const numCommitments = replay.data.localCommitmentNumber + replay.data.remoteCommitmentNumber;
        if (chained.entry.sequence >= from) steps.push({ taken, numCommitments, ...step });
      }
      this.#waypoints.add({ channelIndex, next: replay.next, blockHeight: undefined, resume: replay.save() });
      await letOthersWork();
    }
    return steps;
  }

  #lastOf(channelIndex: number): number {
    return (this.#journals.journalHead(channelIndex)?.length ?? 0) - 1;
  }
}

const named = (message: Message, isSent: boolean) => ({
  name: message.type,
  id: hexOf(sha256(encodeMessage(message)).subarray(0, 16)),
  isSent,
});
