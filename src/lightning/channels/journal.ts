import { storedValue, type ChannelSnapshot, type ChannelStateValue } from '../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { SecretStore } from '../../../machines/commitment/secrets.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import { sha256OfText } from '../../../protocols/crypto/hash.ts';
import { encodeJson, type KnownTexts } from '../../../protocols/json.ts';

/**
 * The effects that need the signer to build their wire messages. The journal stores these messages in full, because a
 * replay has no private keys and so cannot rebuild the messages.
 */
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
  /** A message from the peer. `name` is the message type, and the entry's `wire` field holds the encoded message. */
  | { readonly type: 'message'; readonly name: string }
  /** The first entry of a journal. It holds everything needed to start the statechart. */
  | { readonly type: 'created'; readonly data: ChannelData; readonly policy: ChannelPolicy }
  /** The node restarted and rebuilt the channel from its stored row. `policy` applies to the entries that follow. */
  | { readonly type: 'restored'; readonly policy: ChannelPolicy }
  | Checkpoint;

/**
 * A snapshot of the channel between two turns. It allows later entries to be verified after earlier entries are pruned.
 * In a checkpoint's journal entry:
 * - `signed` holds our signatures for the latest remote commitment.
 * - `points` holds the per-commitment points of our unrevoked commitments.
 */
export interface Checkpoint {
  readonly type: 'checkpoint';
  /** The hash of the entry that precedes this checkpoint. */
  readonly previous: Uint8Array;
  /**
   * The channel's state. The HTLCs are listed in the same order as in the channel's HTLC table, because the statechart
   * processes them in that order.
   */
  readonly snapshot: ChannelSnapshot;
  readonly policy: ChannelPolicy;
  /**
   * The per-commitment secrets that we have already revealed to the peer. The points of our revoked commitments are
   * derived from these secrets.
   */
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
  /**
   * Our outgoing messages in encoded form. Includes only the messages that contain a signature, revocation secret or
   * point from the signer.
   */
  readonly signed: readonly Uint8Array[];
  /** The local per-commitment points that the statechart requested from the signer, keyed by commitment number. */
  readonly points: Readonly<Record<string, Uint8Array>>;
  /** The regions of the statechart that changed, with their new states. */
  readonly transitions: Readonly<Record<string, unknown>>;
  /**
   * The new state of each HTLC that changed during the turn, or `ended` if the HTLC was removed. Set only on the turn's
   * last entry.
   */
  readonly htlcs: Readonly<Record<string, string>>;
  /** SHA256 of the channel's row as it was written. Set only on the last entry of a turn. */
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
  // Use an object without a prototype for speed, since V8 stores it as a hash table. With an ordinary object, V8 would
  // create a new hidden class for each key.
  const states: Record<string, string> = Object.create(null);
  for (const { key, after } of changes) states[key] = after?.state ?? 'ended';
  return states;
}

/** The current end of a journal, where the next entry will be appended. */
export interface JournalHead {
  readonly length: number;
  readonly hash: Uint8Array;
  /** The sequence number of the last checkpoint, or -Infinity if the entries so far are lost. */
  readonly checkpoint: number | undefined;
}

/** Read access to journals, implemented by the node's database and by audit files. */
export interface Journals {
  journal(channelIndex: number, from: number, limit: number, skipsDamaged?: boolean): ChainedEntry[];
  journalHead(channelIndex: number): Pick<JournalHead, 'length'> | undefined;
  journalStart(channelIndex: number): number | undefined;
  /** Returns the sequence number of the last checkpoint at or before `sequence`. */
  lastCheckpoint(channelIndex: number, sequence: number): number | undefined;
}

export interface JournalLimits {
  /** The number of entries between two checkpoints. */
  readonly checkpointEntries: number;
  /** The minimum number of entries to keep. 0 disables pruning. */
  readonly keepEntries: number;
}

export const defaultJournalLimits: JournalLimits = { checkpointEntries: 1_000, keepEntries: 100_000 };

/** The all-zero value that serves as the previous hash for a journal's first entry. */
export const GENESIS = new Uint8Array(32);

/** Returns the entry's text exactly as it is hashed. */
export const entryText = (entry: JournalEntry): string => encodeJson(entry);

/**
 * Returns an entry's hash, chained to the `previous` hash. Takes the encoded text rather than the entry, since the
 * caller may have encoded the entry already.
 */
export function hashEntry(previous: Uint8Array, text: string): Uint8Array {
  return sha256OfText(previous, text);
}

/**
 * Encodes a channel's statechart state and data as the text of its database row. The journal records the hash of this
 * text.
 */
export const rowText = (snapshot: Pick<ChannelSnapshot, 'value' | 'data'>, known?: KnownTexts): string =>
  encodeJson({ value: storedValue(snapshot.value), data: snapshot.data }, known);

export const hashState = (row: string): Uint8Array => sha256OfText(new Uint8Array(), row);
