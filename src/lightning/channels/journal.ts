import { storedValue, type ChannelSnapshot, type ChannelStateValue } from '../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { SecretStore } from '../../../machines/commitment/secrets.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import { sha256OfText } from '../../../protocols/crypto/hash.ts';
import { encodeJson, type KnownTexts } from '../../../protocols/json.ts';

/** A replay without secrets cannot make the wire messages of these effects, so the journal holds their bytes. */
export const signerMade: ReadonlySet<ChannelEffect['type']> = new Set([
  'sendSigned',
  'sendRevocation',
  'sendReady',
  'sendClosingSigned',
  'sendCloseSignatures',
  'sendAnnouncementSignatures',
  'sendSpliceSignatures',
]);

/** The event of an entry: one that the chart received, or one that only the journal has. */
export type JournalEvent =
  | Exclude<ExternalChannelEvent, { readonly type: 'message' | 'restored' }>
  /** A peer's message, by its type. The entry's `wire` holds its bytes. */
  | { readonly type: 'message'; readonly name: string }
  /** The first entry holds everything that the machine starts from. */
  | { readonly type: 'created'; readonly data: ChannelData; readonly policy: ChannelPolicy }
  /** The node started again and rebuilt the channel from its row. This policy holds from then on. */
  | { readonly type: 'restored'; readonly policy: ChannelPolicy }
  | Checkpoint;

/**
 * The channel's full state between two turns. Entries before it may be dropped, and those after it can still be
 * checked. The entry's `signed` holds our signatures for the peer's latest commitment, and its `points` those of our
 * commitments that are not revoked.
 */
export interface Checkpoint {
  readonly type: 'checkpoint';
  /** The hash of the entry before it. */
  readonly previous: Uint8Array;
  /** The HTLCs are in the order of the channel's table, since the machine goes through them in that order. */
  readonly snapshot: ChannelSnapshot;
  readonly policy: ChannelPolicy;
  /** The secrets with which we revoked our commitments. The peer has them, and our earlier points follow from them. */
  readonly revokedSecrets: SecretStore;
}

/**
 * One step of a channel's life: an event, and what it changed. Each entry's hash covers the one before, so nobody can
 * alter, drop, swap or repeat an entry unseen.
 */
export interface JournalEntry {
  readonly sequence: number;
  /** Milliseconds since the Unix epoch. */
  readonly time: number;
  readonly event: JournalEvent;
  readonly wire: Uint8Array | undefined;
  /**
   * The parts of sent messages that only the signer could make: signatures, revocation secrets and points, as wire
   * bytes.
   */
  readonly signed: readonly Uint8Array[];
  /** The signer's answers to the machine: public points of our own commitments, by number. */
  readonly points: Readonly<Record<string, Uint8Array>>;
  /** The regions of the chart that changed, with their new states. */
  readonly transitions: Readonly<Record<string, unknown>>;
  /** The HTLCs that changed in the turn, with their new states, on its last entry. An HTLC that is gone has `ended`. */
  readonly htlcs: Readonly<Record<string, string>>;
  /** SHA256 of the channel's row as it was written. Only the last entry of a turn has it. */
  readonly stateHash: Uint8Array | undefined;
}

export interface ChainedEntry {
  readonly entry: JournalEntry;
  /** SHA256 of the previous entry's hash and this entry's text. */
  readonly hash: Uint8Array;
}

/** An entry that is about to be written still has the text that was hashed. */
export interface NewEntry extends ChainedEntry {
  readonly text: string;
}

/** Returns the regions of the chart whose state has changed, with their new states. */
export function changedRegions(before: ChannelStateValue, after: ChannelStateValue): JournalEntry['transitions'] {
  const was: Readonly<Record<string, unknown>> = before;
  const changed: Record<string, unknown> = {};
  if (after === before) return changed;
  for (const [region, state] of Object.entries(after)) {
    if (state !== was[region] && encodeJson(state) !== encodeJson(was[region])) changed[region] = state;
  }
  return changed;
}

/** Returns changed HTLCs in the form that an entry has them. */
export function htlcChanges(changes: readonly HtlcChange[]): JournalEntry['htlcs'] {
  // V8 keeps an object without a prototype as a hash table. Any other would get a new hidden class for each key.
  const states: Record<string, string> = Object.create(null);
  for (const { key, after } of changes) states[key] = after?.state ?? 'ended';
  return states;
}

/** The end of a journal, which the next entry follows. */
export interface JournalHead {
  readonly length: number;
  readonly hash: Uint8Array;
  /** The sequence of the last checkpoint. */
  readonly checkpoint: number | undefined;
}

/** Journals are read so from a node's database, and from an audit file. */
export interface Journals {
  journal(channelIndex: number, from: number, limit: number): ChainedEntry[];
  journalHead(channelIndex: number): Pick<JournalHead, 'length'> | undefined;
  journalStart(channelIndex: number): number | undefined;
  /** Returns the last checkpoint at or before an entry. */
  lastCheckpoint(channelIndex: number, sequence: number): number | undefined;
}

export interface JournalLimits {
  /** The number of entries between two checkpoints. */
  readonly checkpointEntries: number;
  /** The number of entries that are kept at least; 0 keeps all. */
  readonly keepEntries: number;
}

export const defaultJournalLimits: JournalLimits = { checkpointEntries: 1_000, keepEntries: 100_000 };

/** The first entry's hash covers these zeros in place of an earlier hash. */
export const GENESIS = new Uint8Array(32);

/** Returns the entry's text exactly as it is hashed. */
export const entryText = (entry: JournalEntry): string => encodeJson(entry);

/** Hashes an entry by its text, which the caller may already have. */
export function hashEntry(previous: Uint8Array, text: string): Uint8Array {
  return sha256OfText(previous, text);
}

/** Returns the text of a channel's row: its chart's state and its data. The journal holds the hash of this text. */
export const rowText = (snapshot: Pick<ChannelSnapshot, 'value' | 'data'>, known?: KnownTexts): string =>
  encodeJson({ value: storedValue(snapshot.value), data: snapshot.data }, known);

export const hashState = (row: string): Uint8Array => sha256OfText(new Uint8Array(), row);
