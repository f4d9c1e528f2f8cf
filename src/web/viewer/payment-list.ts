import type { ChannelData } from '../../../machines/channel/data.ts';
import { htlcKey, type HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Msat } from '../../../protocols/units.ts';
import { lastOutcomeOf, outcomeOf } from '../../api/sequence/event-steps.ts';
import type { Outcome } from '../../api/sequence/trace.ts';
import type { JournalEntry } from '../../lightning/channels/journal.ts';
import type { ChannelReplay } from '../../lightning/channels/replay.ts';

/** Describes an HTLC that went through the channel. */
export interface ListedPayment {
  /** The entry in which it first appears, and that entry's time. */
  readonly sequence: number;
  readonly timeMs: number;
  readonly direction: 'offered' | 'received';
  readonly amountMsat: Msat;
  readonly paymentHash: string;
  readonly outcome: Outcome;
}

/** Collects the HTLCs of a journal while it is replayed. */
export class PaymentList {
  readonly #all: ListedPayment[] = [];
  /** The place of each live HTLC in the list, by its key. */
  readonly #places = new Map<string, number>();
  #data: ChannelData | undefined;

  get payments(): readonly ListedPayment[] {
    return this.#all;
  }

  take(entry: JournalEntry, { data, htlcs }: ChannelReplay): void {
    const isChangedOnChain = data.fundingSpend !== this.#data?.fundingSpend || data.outputs !== this.#data?.outputs;
    this.#data = data;
    // A file may begin with a checkpoint, whose HTLCs no entry has added. No entry names an HTLC that ends on chain.
    if (entry.event.type === 'checkpoint' || isChangedOnChain)
      for (const row of htlcs.rows()) this.#note(entry, data, row);
    for (const key of Object.keys(entry.htlcs)) {
      const [direction, id = ''] = key.split(':');
      const row = htlcs.get(direction === 'offered' ? 'offered' : 'received', BigInt(id));
      if (row === undefined) this.#end(key);
      else this.#note(entry, data, row);
    }
  }

  #note({ sequence, time: timeMs }: JournalEntry, data: ChannelData, row: HtlcRow): void {
    const { details, removal } = row;
    const { direction, id, amountMsat } = details;
    const key = htlcKey(direction, id);
    const paymentHash = hexOf(details.paymentHash);
    // The id of a dropped HTLC is used again, which may happen within one turn.
    if (this.#all[this.#places.get(key) ?? -1]?.paymentHash !== paymentHash) this.#end(key);
    const place = this.#places.get(key) ?? this.#all.length;
    const outcome =
      removal !== undefined && data.fundingSpend === undefined ? lastOutcomeOf(row) : outcomeOf(data, row);
    this.#places.set(key, place);
    this.#all[place] = { sequence, timeMs, ...this.#all[place], direction, amountMsat, paymentHash, outcome };
  }

  #end(key: string): void {
    const place = this.#places.get(key) ?? -1;
    const payment = this.#all[place];
    if (payment?.outcome === 'inFlight') this.#all[place] = { ...payment, outcome: 'dropped' };
    this.#places.delete(key);
  }
}
