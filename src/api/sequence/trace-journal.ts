/** Replays the parts of a journal in which a payment moved, and makes its trace. Nodes and audit files share this. */
import { channelIdOf } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { encodeJson } from '../../../protocols/json.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { Journals } from '../../lightning/channels/journal.ts';
import { ChannelReplay } from '../../lightning/channels/replay.ts';
import { eventSteps, lastOutcomeOf, outcomeOf, outputsOf } from './event-steps.ts';
import { messageSteps } from './message-steps.ts';
import type { Outcome, Step, Trace, TracedHtlc } from './trace.ts';
import { keyOf, nodeOf, offererOf, rowsOf, type Standing, type StepFacts, type Transition } from './transition.ts';

/** A trace is cut after so many replayed entries, or so many steps: a peer can cause both at no cost. */
export const MAX_REPLAYED = 10_000;
export const MAX_STEPS = 1_000;
/** After this many entries, other tasks of the process get their turn. */
const ENTRIES_AT_ONCE = 20;

export interface SegmentedJournals extends Journals {
  /** Returns the first checkpoint after an entry. */
  nextCheckpoint(channelIndex: number, sequence: number): number | undefined;
}

export interface TraceRequest {
  readonly journals: SegmentedJournals;
  readonly channelIndex: number;
  readonly paymentHash: Uint8Array;
  /** These entries have the payment hash in them. They are in rising order, and none is after `last`. */
  readonly mentions: readonly number[];
  /** No entry after this one is read. */
  readonly last: number;
}

export type ChannelNames = Pick<Trace, 'channelId' | 'shortChannelId' | 'nodeId' | 'peerId'>;

export const namesOf = (data: ChannelData): ChannelNames => ({
  channelId: hexOf(channelIdOf(data)),
  ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
  nodeId: nodeOf(data, 'local'),
  peerId: nodeOf(data, 'remote'),
});

/**
 * Works through the journal by segments, each from one checkpoint to the next. A segment is replayed only if it
 * mentions the payment hash, or if the payment stands otherwise at its end than at its start. So a payment that is
 * held while thousands of others pass costs two segments.
 */
export async function traceJournal(request: TraceRequest): Promise<Omit<Trace, keyof ChannelNames>> {
  const { journals, channelIndex, mentions, last } = request;
  const tracer = new Tracer(request);
  const first = journals.journalStart(channelIndex) ?? 0;
  const segmentOf = (sequence: number | undefined): number | undefined =>
    sequence === undefined ? undefined : (journals.lastCheckpoint(channelIndex, sequence) ?? first);
  let start = segmentOf(mentions[0]);
  while (start !== undefined && start > first && standingAt(request, start) !== undefined) {
    start = segmentOf(start - 1);
    await letOthersWork();
  }
  const lacksBeginning = start !== undefined && standingAt(request, start) !== undefined;
  while (start !== undefined && start <= last && !tracer.isCut) {
    const from: number = start;
    const end = Math.min(journals.nextCheckpoint(channelIndex, from) ?? Infinity, last + 1);
    const lastMention = mentions.findLast((sequence) => sequence > from && sequence < end);
    const atEnd = end > last ? undefined : standingAt(request, end);
    const isAtRest = atEnd !== undefined && lastMention === undefined && atEnd === standingAt(request, from);
    if (!isAtRest) await tracer.replay(from, end, atEnd === undefined ? (lastMention ?? from) : end);
    start = atEnd === undefined ? segmentOf(mentions.find((sequence) => sequence >= end)) : end;
    await letOthersWork();
  }
  return { htlcs: [...tracer.htlcs.values()], steps: tracer.steps, lacksBeginning, isCut: tracer.isCut };
}

/** Returns how the payment stands at a checkpoint, as a text to compare. Returns undefined if it is not there. */
function standingAt({ journals, channelIndex, paymentHash }: TraceRequest, sequence: number): string | undefined {
  const event = journals.journal(channelIndex, sequence, 1)[0]?.entry.event;
  if (event?.type !== 'checkpoint') return undefined;
  const { value, data, htlcs } = event.snapshot;
  const rows = rowsOf(paymentHash, htlcs).map((row) => [keyOf(data, row), row.state]);
  const outputs = outputsOf(paymentHash, data);
  return rows.length + outputs.length === 0 ? undefined : encodeJson([value.lifecycle, rows, outputs]);
}

/** Collects the steps and the HTLCs of the segments that it replays. */
class Tracer {
  readonly steps: Step[] = [];
  readonly htlcs = new Map<string, TracedHtlc>();
  isCut = false;
  readonly #request: TraceRequest;
  readonly #byId = new Map<string, StepFacts>();
  #numReplayed = 0;

  constructor(request: TraceRequest) {
    this.#request = request;
  }

  /** Replays up to `end`, or until the payment has left the channel at or after the entry `earliestStop`. */
  async replay(start: number, end: number, earliestStop: number): Promise<void> {
    const { journals, channelIndex, paymentHash } = this.#request;
    const channel = new ChannelReplay({ isTrusted: true });
    let before: Standing | undefined;
    for (let from = start; from < end; from += ENTRIES_AT_ONCE) {
      const entries = journals.journal(channelIndex, from, Math.min(ENTRIES_AT_ONCE, end - from));
      // The journal may have been cut short meanwhile.
      this.isCut ||= entries[0]?.entry.sequence !== from;
      for (const chained of entries) {
        this.isCut ||= this.#numReplayed++ >= MAX_REPLAYED || this.steps.length >= MAX_STEPS;
        if (this.isCut) break;
        const { entry, sent } = channel.step(chained);
        const { data, value, htlcs: rows } = channel.snapshot;
        const after = { data, rows, isOnline: value.connection === 'online' };
        this.#take({ paymentHash, entry, sent, before: before ?? after, after });
        before = after;
        const isOver = rowsOf(paymentHash, rows).length + outputsOf(paymentHash, data).length === 0;
        if (isOver && entry.sequence >= earliestStop) return;
      }
      if (this.isCut) return;
      await letOthersWork();
    }
  }

  #take(transition: Transition): void {
    const { paymentHash, entry, before, after } = transition;
    const { data } = after;
    const note = (row: Standing['rows'][number], outcome: Outcome): void => {
      const { id: htlcId, amountMsat, cltvExpiry } = row.details;
      const key = keyOf(data, row);
      this.htlcs.set(key, {
        key,
        offererId: nodeOf(data, offererOf(row.details)),
        htlcId,
        amountMsat,
        cltvExpiry,
        outcome,
      });
    };
    // An HTLC that is still there gets its true outcome in the next line.
    for (const row of rowsOf(paymentHash, before.rows)) note(row, lastOutcomeOf(row));
    for (const row of rowsOf(paymentHash, after.rows)) note(row, outcomeOf(data, row));
    for (const facts of [...messageSteps(transition, this.#byId), ...eventSteps(transition)]) {
      this.#byId.set(facts.id, facts);
      const { sequence, time: timeMs } = entry;
      this.steps.push({ added: [], removed: [], numOtherHtlcs: 0, commitments: [], ...facts, sequence, timeMs });
    }
  }
}
