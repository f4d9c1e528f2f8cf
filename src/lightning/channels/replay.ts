import { equals } from 'uint8arrays';
import {
  channelAt,
  createChannel,
  restoreChannel,
  snapshotOf,
  type ChannelActor,
  type ChannelSnapshot,
} from '../../../machines/channel/channel.ts';
import type { ChannelEnvironment } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { ruledOut } from '../../../machines/channel/ruled-out.ts';
import type { HtlcRow, HtlcTable } from '../../../machines/htlc/htlc-table.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { wireMessage } from './channel-wire.ts';
import { expectLatestSigned, expectSecretsInPlace, pointsOf, repeatedSignature } from './checkpoint.ts';
import { snapshotWith } from './journal-digests.ts';
import { JournalKeys, ReplayError } from './journal-keys.ts';
import {
  rowText,
  changedRegions,
  entryText,
  GENESIS,
  hashEntry,
  hashState,
  htlcChanges,
  type ChainedEntry,
  type Checkpoint,
  type JournalEntry,
  signerMade,
} from './journal.ts';

/** The result of a replay: the final channel state, or the first inconsistent entry. */
export type Replayed =
  | { readonly ok: true; readonly snapshot: ChannelSnapshot }
  | { readonly ok: false; readonly sequence: number; readonly reason: string };

/**
 * Rebuilds a channel from its journal, stopping at the first inconsistent entry. Never throws.
 *
 * If a journal was truncated exactly at the end of a turn, the replay still succeeds. To detect such truncation,
 * compare the resulting snapshot with the channel's stored row.
 */
export function replayChannel(entries: Iterable<ChainedEntry>): Replayed {
  const replay = new ChannelReplay();
  try {
    for (const entry of entries) replay.step(entry);
    return { ok: true, snapshot: replay.end() };
  } catch (error) {
    return { ok: false, sequence: replay.next, reason: error instanceof Error ? error.message : String(error) };
  }
}

/** The result of replaying one entry of the journal. */
export interface ReplayStep {
  readonly entry: JournalEntry;
  /** The channel's data before this entry. Undefined if this is the first entry of the replay. */
  readonly before: ChannelData | undefined;
  readonly effects: readonly ChannelEffect[];
  /** The messages that the channel sent, in order. */
  readonly sent: readonly Message[];
}

export interface ReplayOptions {
  /** If true, skip the checks whose only purpose is to detect forgery. Use this for a journal from our own disk. */
  readonly isTrusted?: boolean;
}

/**
 * Replays a channel's journal entry by entry, starting from the channel's creation or from a checkpoint. The replay
 * runs the same statecharts as a live channel, but needs no private keys.
 *
 * The replay verifies:
 * - the hash chain
 * - each statechart transition and HTLC state
 * - each stored version of the channel's row, and each checkpoint
 * - that each signature and revocation we sent matches the replayed state
 */
export class ChannelReplay {
  readonly #isTrusted: boolean;
  #actor: ChannelActor | undefined;
  #policy: ChannelPolicy | undefined;
  #fault: { readonly error: unknown } | undefined;
  #effects: ChannelEffect[] = [];
  /** The commitment numbers for which the statechart has requested a per-commitment point during the current entry. */
  #asked = new Set<number>();
  #entry: JournalEntry | undefined;
  #next: number | undefined;
  #isBetweenTurns = false;
  #hash: Uint8Array = GENESIS;
  #keys = new JournalKeys(() => this.data);

  constructor({ isTrusted = false }: ReplayOptions = {}) {
    this.#isTrusted = isTrusted;
  }

  /**
   * Replays the next entry. Throws if the entry is invalid, in which case this replay must not be used again. If you
   * already have the encoded entry, pass it as `text` to avoid encoding it twice.
   */
  step({ entry, hash }: ChainedEntry, text = entryText(entry)): ReplayStep {
    if (this.#next !== undefined)
      expect(entry.sequence === this.#next, `expected entry ${this.#next}, got ${entry.sequence}`);
    this.#next = entry.sequence;
    this.#chain(entry, hash, text);
    expect(
      (entry.event.type === 'message') === (entry.wire !== undefined),
      'expected wire bytes in message entries, and in no other entries',
    );
    const before = this.#actor && this.data;
    for (const [number, point] of Object.entries(entry.points)) this.#keys.notePoint(Number(number), point);
    this.#effects = [];
    this.#entry = entry;
    const sent = entry.event.type === 'checkpoint' ? this.#checkpoint(entry, entry.event) : this.#live(entry);
    this.#checkRow(entry);
    this.#isBetweenTurns = entry.stateHash !== undefined;
    this.#next += 1;
    return { entry, before, effects: this.#effects, sent };
  }

  /** Returns the channel's final state. Throws if the journal ends in the middle of a turn. */
  end(): ChannelSnapshot {
    expect(this.isBetweenTurns, 'the journal ends within a turn');
    return this.snapshot;
  }

  /**
   * Saves the current state, and returns a function that starts an independent replay from that state. Each resumed
   * replay has `isTrusted` set, because a replay that resumes in the middle of a turn cannot verify that turn's HTLC
   * changes.
   */
  save(): () => ChannelReplay {
    const { snapshot, policy, next, hash, isBetweenTurns } = this;
    const keys = this.#keys.copy(() => snapshot.data);
    return () => {
      const replay = new ChannelReplay({ isTrusted: true });
      replay.#keys = keys.copy(() => replay.data);
      replay.#watch(channelAt(snapshot, replay.#environment(policy)));
      replay.#next = next;
      replay.#hash = hash;
      replay.#isBetweenTurns = isBetweenTurns;
      return replay;
    };
  }

  /**
   * Returns the sequence number of the next journal entry to replay. If the replay has failed, returns the number of
   * the entry that failed.
   */
  get next(): number {
    return this.#next ?? 0;
  }

  get hash(): Uint8Array {
    return this.#hash;
  }

  /** Whether the last replayed entry completed a turn. A valid journal can only end at such a point. */
  get isBetweenTurns(): boolean {
    return this.#isBetweenTurns;
  }

  get snapshot(): ChannelSnapshot {
    return snapshotOf(this.#started);
  }

  get data(): ChannelData {
    return this.#started.getSnapshot().context.data;
  }

  get policy(): ChannelPolicy {
    return this.#started.getSnapshot().context.environment.policy;
  }

  get htlcs(): HtlcTable {
    return this.#started.getSnapshot().context.htlcs;
  }

  /** Returns the ids of the transitions that are currently impossible, given the channel's data. */
  ruledOut(): string[] {
    return ruledOut(this.#started.getSnapshot());
  }

  /** Returns one of our per-commitment points, if it is known from the journal. */
  localPoint(commitmentNumber: number): Uint8Array | undefined {
    return this.#keys.pointOf(commitmentNumber);
  }

  get #value(): ChannelSnapshot['value'] {
    return this.#started.getSnapshot().value as ChannelSnapshot['value'];
  }

  get #started(): ChannelActor {
    if (this.#actor === undefined)
      throw new ReplayError('expected the journal to begin with the creation of the channel, or with a checkpoint');
    return this.#actor;
  }

  #chain({ event, sequence }: JournalEntry, hash: Uint8Array, text: string): void {
    if (event.type === 'checkpoint') {
      expect(sequence > 0, 'a checkpoint cannot be entry 0');
      if (this.#actor === undefined) this.#hash = event.previous;
      expect(equals(this.#hash, event.previous), 'the checkpoint does not reference the hash of the previous entry');
    }
    if (this.#isTrusted) {
      this.#hash = hash;
      return;
    }
    this.#hash = hashEntry(this.#hash, text);
    expect(equals(this.#hash, hash), 'the entry was changed after it was written, and no longer matches its hash');
  }

  /** Sends the entry's event to the statechart, and returns the messages that the channel sent. */
  #live(entry: JournalEntry): readonly Message[] {
    this.#asked = new Set();
    const before = this.#begin(entry);
    const event = eventOf(entry);
    if (event !== undefined) this.#started.send(event);
    if (this.#fault !== undefined) throw this.#fault.error;
    expect(
      this.#asked.size === Object.keys(entry.points).length,
      'the entry has per-commitment points that the replay did not request',
    );
    expectSame('transitions', changedRegions(before, this.#value), entry.transitions);
    return this.#sent(entry.signed);
  }

  /** Creates the actor for a `created` or `restored` entry. Returns the state before the entry's event. */
  #begin({ event, sequence }: JournalEntry): ChannelSnapshot['value'] {
    expect((event.type === 'created') === (sequence === 0), `${event.type} cannot be entry ${sequence}`);
    if (event.type === 'created') this.#watch(createChannel(event.data, this.#environment(event.policy)));
    if (event.type === 'restored')
      this.#watch(restoreChannel(asFromDisk(this.snapshot), this.#environment(event.policy)));
    return this.#value;
  }

  /**
   * Handles a checkpoint entry. If it is the first entry, the replay starts from the checkpoint's state. Otherwise the
   * checkpoint must match the state replayed so far.
   */
  #checkpoint(
    { points, signed, transitions }: JournalEntry,
    { snapshot, policy, revokedSecrets }: Checkpoint,
  ): readonly Message[] {
    const isFirst = this.#actor === undefined;
    if (isFirst) {
      this.#keys = new JournalKeys(() => this.data, revokedSecrets);
      for (const [number, point] of Object.entries(points)) this.#keys.notePoint(Number(number), point);
      this.#watch(channelAt(snapshot, this.#environment(policy)));
    } else expect(this.#isBetweenTurns, 'there is a checkpoint within a turn');
    if (this.#isTrusted) return [];
    const pointOf = (number: number): Uint8Array | undefined => this.#keys.pointOf(number);
    // Replace onions with placeholders in both snapshots before comparing them. Journals written by earlier versions of
    // Runnel contain full onions.
    expectSame('checkpoint', snapshotWith(this.snapshot), snapshotWith(snapshot));
    expectSame('policy', this.#policy, policy);
    expectSecretsInPlace(this.data, revokedSecrets);
    expectSame('revoked secrets', this.#keys.revokedSecrets, revokedSecrets);
    expectSame('points', pointsOf(this.data, pointOf), points);
    expectSame('transitions', {}, transitions);
    const due = repeatedSignature(this.data, this.htlcs);
    expect(
      signed.length === (due === undefined ? 0 : 1),
      'the checkpoint does not contain exactly our latest signature',
    );
    const repeated = due === undefined ? [] : signed.map((bytes) => this.#signed(due, bytes));
    expectLatestSigned(this.data, this.htlcs, pointOf);
    if (due === undefined || !isFirst) return [];
    // The replay starts at this checkpoint, so it has not seen the earlier entries that recorded our signatures. In
    // their place, report the checkpoint's `commitment_signed` as a sent message.
    this.#effects = [due];
    return repeated;
  }

  #watch(actor: ChannelActor): void {
    actor.subscribe({ error: (error) => void (this.#fault = { error }) });
    this.#actor = actor;
  }

  #environment(policy: ChannelPolicy): ChannelEnvironment {
    this.#policy = policy;
    const emit = (effect: ChannelEffect): void => void this.#effects.push(effect);
    return { policy, localPoint: (number) => this.#point(number), emit };
  }

  #point(number: number): Uint8Array {
    const point = this.#entry?.points[number];
    if (point === undefined) throw new ReplayError(`the entry lacks the point of commitment ${number}`);
    this.#asked.add(number);
    return point;
  }

  /**
   * Returns the messages that the channel sent for the current entry. Each message with a signature or secret is
   * rebuilt by the replay, and must match the recorded bytes in `signed`.
   */
  #sent(signed: readonly Uint8Array[]): readonly Message[] {
    const messages: Message[] = [];
    let used = 0;
    for (const effect of this.#effects) {
      if (effect.type === 'send' || effect.type === 'sendReestablish') messages.push(effect.message);
      if (!signerMade.has(effect.type)) continue;
      const bytes = signed[used++];
      if (bytes !== undefined) messages.push(this.#signed(effect, bytes));
    }
    expect(used === signed.length, `expected ${used} signed messages, got ${signed.length}`);
    return messages;
  }

  #signed(effect: ChannelEffect, bytes: Uint8Array): Message {
    if (this.#isTrusted) return decodeMessage(bytes);
    const message = wireMessage(effect, this.data, this.#keys.forMessage(bytes));
    expect(
      message !== undefined && equals(encodeMessage(message), bytes),
      `the recorded ${message?.type} differs from the message that the replay sends`,
    );
    return message;
  }

  /** If the entry ends a turn, checks the recorded row hash and HTLC states against the replayed state. */
  #checkRow(entry: JournalEntry): void {
    if (entry.stateHash === undefined) {
      expect(entry.event.type !== 'checkpoint', 'the checkpoint lacks the hash of its row');
      expect(Object.keys(entry.htlcs).length === 0, 'HTLC changes are recorded before the end of a turn');
      return;
    }
    const changes = htlcChanges(this.htlcs.takeChanges());
    if (this.#isTrusted) return;
    expectSame('HTLCs', changes, entry.htlcs);
    const isRow = equals(hashState(rowText({ value: this.#value, data: this.data })), entry.stateHash);
    expect(isRow, 'the stored row does not match the replayed state');
  }
}

/**
 * Converts a journal entry to a statechart event. Returns undefined for `created` and `checkpoint`, which exist only in
 * the journal.
 */
function eventOf({ event, wire }: JournalEntry): ExternalChannelEvent | undefined {
  if (event.type === 'created' || event.type === 'checkpoint') return undefined;
  if (event.type === 'restored') return { type: 'restored' };
  if (event.type !== 'message') return event;
  const message = decodeMessage(wire ?? new Uint8Array());
  expect(message.type === event.name, `expected ${event.name}, got ${message.type}`);
  return { type: 'message', message };
}

/** Returns the snapshot as it would be loaded after a restart: decoded from JSON, with the HTLCs sorted by id. */
function asFromDisk(snapshot: ChannelSnapshot): ChannelSnapshot {
  const { value, data, htlcs } = decodeJson(encodeJson(snapshot)) as ChannelSnapshot;
  const order = ({ details: a }: HtlcRow, { details: b }: HtlcRow): number =>
    a.direction === b.direction ? Number(a.id - b.id) : a.direction < b.direction ? -1 : 1;
  return { value, data, htlcs: [...htlcs].sort(order) };
}

function expectSame(what: string, expected: unknown, got: unknown): void {
  expect(
    encodeJson(expected) === encodeJson(got),
    `expected the ${what} ${encodeJson(expected)}, got ${encodeJson(got)}`,
  );
}

function expect(holds: boolean, reason: string): asserts holds {
  if (!holds) throw new ReplayError(reason);
}
