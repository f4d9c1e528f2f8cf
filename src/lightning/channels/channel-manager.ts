import { equals } from 'uint8arrays';
import { newChannelData, type ChannelStateValue, type NewChannel } from '../../../machines/channel/channel.ts';
import { recoveredChannelData, type StaticChannel } from '../../../machines/channel/connection/recovering.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { isForgotten } from '../../../machines/channel/failures.ts';
import type { Lifecycle } from '../../../machines/channel/lifecycle.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import type { OutputHtlc } from '../../../machines/onchain/output.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { KnownTexts } from '../../../protocols/json.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { ChannelTurnEvent, Turn, TurnParticipant } from '../../common/runtime/turn.ts';
import { StorageError } from '../../common/storage/database.ts';
import { ChannelFaultError } from './channel-fault.ts';
import { ChannelIndexes } from './channel-indexes.ts';
import { ChannelOutbox, type ChannelWorld } from './channel-outbox.ts';
import { mustHaveJournal, mustLoad, type ChannelStore } from './channel-store.ts';
import { defaultJournalLimits, hashState, htlcChanges, rowText, type JournalLimits } from './journal.ts';
import { LiveChannel } from './live-channel.ts';

/** The state of a channel before this turn, and the HTLCs that the turn has changed. */
interface Touched {
  readonly value: ChannelStateValue;
  readonly lifecycle: Lifecycle;
  htlcs: readonly HtlcChange[];
}

export interface ChannelManagerOptions {
  readonly store: ChannelStore;
  readonly signer: Signer;
  readonly clock: Clock;
  readonly policy: ChannelPolicy;
  /** New channels with these peers have this delay in place of the policy's. */
  readonly toSelfDelays?: ReadonlyMap<NodeId, number> | undefined;
  readonly journalLimits?: JournalLimits;
}

/** Holds every channel that has not ended. It finds channels by their ids and takes them through turns. */
export class ChannelManager implements TurnParticipant<ChannelTurnEvent> {
  readonly #options: ChannelManagerOptions;
  readonly #indexes: ChannelIndexes;
  #startedWith: ChannelOutbox | undefined;
  readonly #channels = new Map<number, LiveChannel>();
  readonly #touched = new Map<LiveChannel, Touched>();
  readonly #frozen = new Set<number>();
  readonly #reloaded = new Set<number>();

  constructor(options: ChannelManagerOptions) {
    this.#options = options;
    this.#indexes = new ChannelIndexes(options);
    for (const index of options.store.indexes('live')) this.#channels.set(index, this.#load(index));
  }

  /** Call this once, before the first turn. The world comes separately because it may need this manager. */
  start(world: ChannelWorld): void {
    this.#startedWith = new ChannelOutbox(world);
  }

  get #outbox(): ChannelOutbox {
    if (this.#startedWith === undefined) throw new Error('expected start() before the first turn of a channel');
    return this.#startedWith;
  }

  all(): IterableIterator<LiveChannel> {
    return this.#channels.values();
  }

  get(channelIndex: number): LiveChannel | undefined {
    return this.#channels.get(channelIndex);
  }

  ofPeer(nodeId: NodeId): LiveChannel[] {
    return [...this.#channels.values()].filter((channel) => channel.nodeId === nodeId);
  }

  /** Finds a peer's channel by the id in its messages: the channel id, or the temporary one during the opening. */
  find(nodeId: NodeId, channelId: Uint8Array): LiveChannel | undefined {
    return this.ofPeer(nodeId).find(({ data, lifecycle }) => {
      if (data.channelId !== undefined && equals(data.channelId, channelId)) return true;
      return lifecycle === 'opening' && equals(data.temporaryChannelId, channelId);
    });
  }

  /** Returns the HTLCs that are over but may have been in this commitment of the peer. They are needed to punish it. */
  pastHtlcs(channelIndex: number, commitmentNumber: number): OutputHtlc[] {
    const standing = this.#channels.get(channelIndex)?.htlcs;
    const known = this.#options.store.htlcs.past(channelIndex, commitmentNumber);
    return known.filter(({ direction, id }) => standing?.get(direction, id) === undefined);
  }

  /** See `ChannelOutbox.linkEnded`. Call the returned function in the turn that tells the peer's channels. */
  linkEnded(nodeId: NodeId): () => void {
    return this.#outbox.linkEnded(nodeId);
  }

  get hasFrozen(): boolean {
    return this.#frozen.size > 0;
  }

  isFrozen(channelIndex: number): boolean {
    return this.#frozen.has(channelIndex);
  }

  /** Returns the first index that no channel has used. */
  get nextIndex(): number {
    return this.#indexes.next;
  }

  /** Returns an index that is never used again, for a channel of another kind. Call this within a turn. */
  takeIndex(): number {
    return this.#indexes.take();
  }

  /** Returns every channel on disk, ended or not. */
  known(): ChannelData[] {
    const { store } = this.#options;
    return (['live', 'ended'] as const).flatMap((which) =>
      store.indexes(which).map((index) => mustLoad(store, index).data),
    );
  }

  /**
   * Restores channels whose state is lost, and has each ask its peer to close. None of them may be known already.
   * Indexes below `nextIndex` count as used. Call this within a turn.
   */
  recover(channels: readonly StaticChannel[], chainHash: Uint8Array, nextIndex: number, turn: Turn): void {
    const { signer, policy, clock } = this.#options;
    this.#indexes.skipTo(nextIndex);
    for (const channel of channels) {
      const { channelIndex } = channel;
      const data = recoveredChannelData(channel, { localNodeId: signer.node.nodeId, chainHash, policy });
      const live = LiveChannel.create(data, this.#indexes.keysOf(channelIndex), policy, clock.now());
      this.#channels.set(channelIndex, live);
      this.#touch(live);
      turn.dispatch({ to: 'channel', channelIndex, event: { type: 'recover' } });
    }
  }

  /** Makes a channel that waits for its first event. Nothing of it is written before its funding may exist. */
  create(channel: Omit<NewChannel, 'channelIndex' | 'publicKeys' | 'policy' | 'localNodeId'>): LiveChannel {
    const { signer, policy: usual, toSelfDelays } = this.#options;
    const toSelfDelay = toSelfDelays?.get(hexOf(channel.remoteNodeId));
    // The journal begins with this policy, since an audit checks the channel's terms against it.
    const policy = toSelfDelay === undefined ? usual : { ...usual, toSelfDelay };
    const channelIndex = this.#indexes.take();
    const keys = this.#indexes.keysOf(channelIndex);
    const data = newChannelData({
      ...channel,
      channelIndex,
      localNodeId: signer.node.nodeId,
      publicKeys: keys.channel.publicKeys,
      policy,
    });
    const live = LiveChannel.create(data, keys, policy, this.#options.clock.now());
    this.#channels.set(channelIndex, live);
    this.#touch(live);
    return live;
  }

  handle({ channelIndex, event, bytes }: ChannelTurnEvent, turn: Turn): void {
    const channel = this.#channels.get(channelIndex);
    if (channel === undefined || this.#frozen.has(channelIndex)) return;
    if (channel.isFromDisk !== (event.type === 'restored')) {
      // A channel from disk gets `restored` exactly once, before any event that already waited in the queue.
      if (event.type === 'restored') return;
      this.handle({ to: 'channel', channelIndex, event: { type: 'restored' } }, turn);
      if (this.#frozen.has(channelIndex)) return;
    }
    const isFirst = this.#touch(channel);
    try {
      if (event.type === 'message' && event.message.type === 'revoke_and_ack') this.#outbox.world.revoking(channel);
      const { isInert, effects } = channel.send(event, bytes, this.#options.clock.now());
      if (isInert && isFirst) this.#touched.delete(channel);
      for (const { effect, bytes: message } of effects) this.#outbox.put(channel, effect, message, turn);
    } catch (error) {
      throw this.#freeze(channelIndex, error);
    }
  }

  endTurn(turn: Turn): void {
    for (const channel of this.#touched.keys()) {
      if (channel.isReadyToSign && this.#outbox.world.delaysSignature?.(channel) !== true)
        this.handle({ to: 'channel', channelIndex: channel.index, event: { type: 'turnEnded' } }, turn);
    }
    this.#outbox.endTurn(turn);
  }

  persist(): void {
    const { store } = this.#options;
    this.#indexes.persist();
    for (const [channel, before] of this.#touched) {
      if (channel.lifecycle === 'opening') continue;
      if (channel.lifecycle === 'abandoned' && isForgotten(channel.data)) {
        // A peer can fail any number of channels, so they must not fill the disk.
        store.forget(channel.index);
        continue;
      }
      // BOLT 2: an attempt that ended before its funding could leave is not remembered.
      if (channel.lifecycle !== 'abandoned' || before.lifecycle !== 'opening') before.htlcs = this.#write(channel);
    }
  }

  committed(): void {
    this.#indexes.committed();
    const touched = [...this.#touched];
    this.#touched.clear();
    for (const [channel, before] of touched) {
      if (channel.isEnded) {
        this.#channels.delete(channel.index);
        const hasSigned = channel.data.isOpener || before.lifecycle !== 'opening' || channel.data.funding !== undefined;
        if (channel.lifecycle === 'abandoned' && !hasSigned) this.#indexes.takeBack(channel.index, channel.keys);
      }
      this.#outbox.world.changed(channel, before.value, before.htlcs);
    }
  }

  /**
   * Returns the channels that came back from disk after a discarded turn, since the last call. Each must get
   * `restored`.
   */
  takeReloaded(): number[] {
    const reloaded = [...this.#reloaded];
    this.#reloaded.clear();
    return reloaded;
  }

  reset(): void {
    const outbox = this.#outbox;
    const { world } = outbox;
    const touched = [...this.#touched.keys()];
    this.#touched.clear();
    outbox.clear();
    for (const { index, nodeId } of touched) {
      if (this.#options.store.load(index) === undefined) {
        // This was an attempt to open a channel. Nothing of it is on disk, and its funding never left.
        this.#channels.delete(index);
        this.#frozen.delete(index);
        world.releaseFunding(index);
      } else {
        this.#channels.set(index, this.#load(index));
        this.#reloaded.add(index);
      }
      world.disconnect(nodeId, 'the turn could not be completed: the channel goes on from what is on disk');
    }
  }

  #freeze(channelIndex: number, error: unknown): ChannelFaultError {
    this.#frozen.add(channelIndex);
    return error instanceof ChannelFaultError ? error : new ChannelFaultError(channelIndex, error);
  }

  /** Returns whether this is the channel's first event in this turn. */
  #touch(channel: LiveChannel): boolean {
    if (this.#touched.has(channel)) return false;
    this.#touched.set(channel, { value: channel.value, lifecycle: channel.lifecycle, htlcs: [] });
    return true;
  }

  #load(index: number): LiveChannel {
    const { store, policy } = this.#options;
    return LiveChannel.restore(
      mustLoad(store, index),
      this.#indexes.keysOf(index),
      policy,
      mustHaveJournal(store, index),
    );
  }

  #write(channel: LiveChannel): readonly HtlcChange[] {
    try {
      return writeChannel(this.#options, channel);
    } catch (error) {
      // A failure of the store is not the channel's fault. Any other error is, and would come again with each turn.
      if (error instanceof StorageError && error.endsTransaction) throw error;
      throw this.#freeze(channel.index, error);
    }
  }
}

interface ChannelWriting {
  readonly store: ChannelStore;
  readonly clock: Clock;
  readonly journalLimits?: JournalLimits;
}

/** A turn replaces a few parts of a channel's data, and changes none in place. A replay checks that without these. */
const partsOfRows: KnownTexts = new WeakMap();

/**
 * Writes the channel's row, the HTLCs that changed, and the turn's journal entries. Returns those HTLCs.
 */
function writeChannel(options: ChannelWriting, channel: LiveChannel): readonly HtlcChange[] {
  const { store } = options;
  const { data, value } = channel;
  const row = rowText({ value, data }, partsOfRows);
  const stateHash = hashState(row);
  const changes = channel.htlcs.takeChanges();
  store.save(data, row, stateHash, channel.isEnded);
  store.htlcs.save(data, changes);
  store.append(channel.index, channel.takeEntries(stateHash, htlcChanges(changes)));
  writeCheckpoint(options, channel, stateHash);
  return changes;
}

/** Writes a checkpoint when enough entries have come since the last one, and drops old entries. */
function writeCheckpoint(
  { store, clock, journalLimits: { checkpointEntries, keepEntries } = defaultJournalLimits }: ChannelWriting,
  channel: LiveChannel,
  stateHash: Uint8Array,
): void {
  if (channel.entriesSinceCheckpoint < checkpointEntries) return;
  store.append(channel.index, [channel.takeCheckpoint(stateHash, clock.now())]);
  if (keepEntries > 0) store.pruneJournal(channel.index, keepEntries);
}
