import { storedValue, type ChannelSnapshot, type ChannelStateValue } from '../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { SecretStore } from '../../../machines/commitment/secrets.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import { sha256OfText } from '../../../protocols/crypto/hash.ts';
import { encodeJson, type KnownTexts } from '../../../protocols/json.ts';

/** Effects whose messages need the signer. The journal stores their bytes, since a replay has no private keys. */
export const signerMade: ReadonlySet<ChannelEffect['type']> = new Set([
  'sendSigned',
  'sendRevocation',
  'sendReady',
  'sendClosingSigned',
  'sendCloseSignatures',
  'sendAnnouncementSignatures',
  'sendSpliceSignatures',
]);

/** The event of a journal entry: a statechart event, or a journal-only event such as a checkpoint. */
export type JournalEvent =
  | Exclude<ExternalChannelEvent, { readonly type: 'message' | 'restored' }>
  /** A peer's message, by its type. The entry's `wire` holds its bytes. */
  | { readonly type: 'message'; readonly name: string }
  /** The first entry holds everything that the machine starts from. */
  | { readonly type: 'created'; readonly data: ChannelData; readonly policy: ChannelPolicy }
  /** The node started again and rebuilt the channel from its row. This policy applies from then on. */
  | { readonly type: 'restored'; readonly policy: ChannelPolicy }
  | Checkpoint;

/**
 * A snapshot of the channel between two turns. It allows later entries to be verified after earlier entries are pruned.
 * The entry's `signed` has our signatures for the latest remote commitment, and its `points` has the per-commitment
 * points of our unrevoked commitments.
 */
export interface Checkpoint {
  readonly type: 'checkpoint';
  /** The hash of the entry before it. */
  readonly previous: Uint8Array;
  /** The HTLCs are in the order of the channel's table, since the machine goes through them in that order. */
  readonly snapshot: ChannelSnapshot;
  readonly policy: ChannelPolicy;
  /** Our revealed per-commitment secrets, from which the earlier points are derived. The peer already knows them. */
  readonly revokedSecrets: SecretStore;
}

/**
 * One event of a channel, and the changes that it caused. Entries form a hash chain, so altering, dropping, reordering
 * or repeating an entry is detectable.
 */
export interface JournalEntry {
  readonly sequence: number;
  /** Milliseconds since the Unix epoch. */
  readonly time: number;
  readonly event: JournalEvent;
  readonly wire: Uint8Array | undefined;
  /** The encoded messages that we sent with signatures, revocation secrets or points from the signer. */
  readonly signed: readonly Uint8Array[];
  /** Our per-commitment points that the statechart requested from the signer, by commitment number. */
  readonly points: Readonly<Record<string, Uint8Array>>;
  /** The regions of the statechart that changed, with their new states. */
  readonly transitions: Readonly<Record<string, unknown>>;
  /** The new states of the HTLCs that changed in the turn, or `ended` if removed. Set only on the turn's last entry. */
  readonly htlcs: Readonly<Record<string, string>>;
  /** SHA256 of the channel's row as it was written. Only the last entry of a turn has it. */
  readonly stateHash: Uint8Array | undefined;
}

export interface ChainedEntry {
  readonly entry: JournalEntry;
  /** SHA256 of the previous entry's hash and this entry's text. */
  readonly hash: Uint8Array;
}

/** An entry that is about to be written, together with the text that was hashed. */
export interface NewEntry extends ChainedEntry {
  readonly text: string;
}

/** Returns the regions of the statechart whose state has changed, with their new states. */
export function changedRegions(before: ChannelStateValue, after: ChannelStateValue): JournalEntry['transitions'] {
  const was: Readonly<Record<string, unknown>> = before;
  const changed: Record<string, unknown> = {};
  if (after === before) return changed;
  for (const [region, state] of Object.entries(after)) {
    if (state !== was[region] && encodeJson(state) !== encodeJson(was[region])) changed[region] = state;
  }
  return changed;
}

/** Converts HTLC changes to their journal format. */
export function htlcChanges(changes: readonly HtlcChange[]): JournalEntry['htlcs'] {
  // V8 keeps an object without a prototype as a hash table. An ordinary object would get a new hidden class for each
  // key.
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

/** Read access to journals, implemented by the node's database and by audit files. */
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
  /** The minimum number of entries to keep. 0 disables pruning. */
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

/**
 * Returns the text of a channel's row: its statechart's state and its data. The journal holds the hash of this text.
 */
export const rowText = (snapshot: Pick<ChannelSnapshot, 'value' | 'data'>, known?: KnownTexts): string =>
  encodeJson({ value: storedValue(snapshot.value), data: snapshot.data }, known);

export const hashState = (row: string): Uint8Array => sha256OfText(new Uint8Array(), row);
