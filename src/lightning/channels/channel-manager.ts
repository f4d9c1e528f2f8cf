/**
 * Invariants of running and stored channels.
 *
 * 1. [checked in each turn] If an event breaks an invariant of the statechart or of a forward, its result is never
 *    persisted. See `checkedSend`.
 * 2. A channel's row, HTLCs and journal are written together, and replaying the journal reproduces the row.
 * 3. [checked at each start] No channel is missing, damaged, or older than the last database commit. See
 *    `checkChannels`.
 * 4. Once a channel's keys have signed anything, its index is never given to another channel.
 * 5. A frozen channel accepts no update and revokes nothing. It still enforces its last stored state on chain.
 * 6. While a channel's state is unverified, we broadcast our commitment only if the rules in `machines/doubt` allow it.
 */
import { equals } from 'uint8arrays';
import { uniqueIdsOf } from '../../../machines/channel/announcement/short-ids.ts';
import { newChannelData, type ChannelStateValue, type NewChannel } from '../../../machines/channel/channel.ts';
import { recoveredChannelData, type StaticChannel } from '../../../machines/channel/connection/recovering.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { isForgotten } from '../../../machines/channel/failures.ts';
import type { Lifecycle } from '../../../machines/channel/lifecycle.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import type { OutputHtlc } from '../../../machines/onchain/output.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { type NodeId, type Sat } from '../../../protocols/units.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import type { ChannelTurnEvent, Turn, TurnParticipant } from '../../common/runtime/turn.ts';
import { StorageError } from '../../common/storage/database.ts';
import type { HtlcSlots } from '../fees/htlc-slots.ts';
import { ChannelFaultError, reasonOf } from './channel-fault.ts';
import { ChannelIndexes } from './channel-indexes.ts';
import { ChannelOutbox, type ChannelEffectHandlers, type Effects } from './channel-outbox.ts';
import { mustLoad, type ChannelStore } from './channel-store.ts';
import { ChannelTable, type KeysOf } from './channel-table.ts';
import { checkedSend, eventWhileFrozen } from './checked-send.ts';
import type { JournalLimits } from './journal.ts';
import { LiveChannel } from './live-channel.ts';
import { writeChannel } from './write-channel.ts';

/** The state that a channel had before this turn, and the HTLCs that changed during the turn. */
interface Touched {
  readonly value: ChannelStateValue;
  readonly lifecycle: Lifecycle;
  readonly isFromDisk: boolean;
  htlcs: readonly HtlcChange[];
}

export interface ChannelManagerOptions {
  readonly store: ChannelStore;
  readonly signer: Signer;
  readonly clock: Clock;
  readonly policy: ChannelPolicy;
  /** Per-peer overrides of the policy's `to_self_delay` for new channels. */
  readonly toSelfDelays?: ReadonlyMap<NodeId, number> | undefined;
  readonly journalLimits?: JournalLimits;
  /** Called when a frozen channel drops an event or an effect because processing it threw an error. */
  readonly onDropped?: (channelIndex: number, what: string, error: unknown) => void;
}

const peerOf: KeysOf<NodeId> = ({ nodeId }) => [nodeId];
const idsOf: KeysOf<bigint> = ({ data }) => uniqueIdsOf(data);

/** Manages all channels that are not fully closed: looks them up by id, delivers their events, and persists them. */
export class ChannelManager extends ChannelTable implements TurnParticipant<ChannelTurnEvent> {
  readonly #options: ChannelManagerOptions;
  readonly #indexes: ChannelIndexes;
  #startedWith: ChannelOutbox | undefined;
  readonly #touched = new Map<LiveChannel, Touched>();
  /**
   * Maps the index of each frozen channel to the error that froze the channel. Until the next restart, a frozen channel
   * acts only on chain.
   */
  readonly #frozen = new Map<number, string>();
  /**
   * The indexes of halted channels. A halted channel ignores all events. We halt a channel if it causes a turn to fail
   * even though it is already frozen. Such a failure means that the channel's state cannot be written to the database.
   */
  readonly #halted = new Set<number>();
  readonly #reloaded = new Set<number>();
  /** The events that frozen channels have dropped in this turn. */
  readonly dropped: [channelIndex: number, event: ExternalChannelEvent][] = [];

  constructor(options: ChannelManagerOptions) {
    super();
    this.#options = options;
    this.#indexes = new ChannelIndexes(options);
  }

  /** Loads the stored channels. Call this once, before any other method. */
  *load(): Steps {
    for (const index of this.#options.store.indexes('live')) yield this.put(this.#load(index));
  }

  /**
   * Sets the effect handlers. Call this once, before the first turn. The handlers cannot be passed to the constructor,
   * because they depend on this manager.
   */
  start(world: ChannelEffectHandlers): void {
    this.#startedWith = new ChannelOutbox(world);
  }

  get #outbox(): ChannelOutbox {
    if (this.#startedWith === undefined) throw new Error('expected start() before the first turn of a channel');
    return this.#startedWith;
  }

  ofPeer(nodeId: NodeId): LiveChannel[] {
    return this.withKey(peerOf, nodeId);
  }

  /** Returns the channels that have, or had before a splice, this short channel id or alias of ours. */
  withId(shortChannelId: bigint): LiveChannel[] {
    return this.withKey(idsOf, shortChannelId);
  }

  /**
   * Finds one of the peer's channels by its `channel_id`. A channel that is still opening also matches its
   * `temporary_channel_id`.
   */
  find(nodeId: NodeId, channelId: Uint8Array): LiveChannel | undefined {
    return this.ofPeer(nodeId).find(({ data, lifecycle }) => {
      if (data.channelId !== undefined && equals(data.channelId, channelId)) return true;
      return lifecycle === 'opening' && equals(data.temporaryChannelId, channelId);
    });
  }

  /**
   * Returns the resolved HTLCs that may have had an output in the given remote commitment. We need these HTLCs to build
   * a penalty transaction.
   */
  pastHtlcs(channelIndex: number, commitmentNumber: number, missingSats?: readonly Sat[]): OutputHtlc[] {
    const standing = this.get(channelIndex)?.htlcs;
    const known = this.#options.store.htlcs.past(channelIndex, commitmentNumber, missingSats);
    return known.filter(({ direction, id }) => standing?.get(direction, id) === undefined);
  }

  /**
   * Drops outgoing messages to the peer until the returned function is called. Call that function in the same turn in
   * which the peer's channels learn of the disconnect. See `ChannelOutbox.connectionEnded`.
   */
  connectionEnded(nodeId: NodeId): () => void {
    return this.#outbox.connectionEnded(nodeId);
  }

  /** See `ChannelOutbox.release`. */
  release(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    this.#outbox.release(nodeId, messages);
  }

  get hasFrozen(): boolean {
    return this.#frozen.size > 0;
  }

  isFrozen(channelIndex: number): boolean {
    return this.#frozen.has(channelIndex);
  }

  /** Freezes a channel that has not connected to its peer yet. */
  freeze(channelIndex: number, reason: string): void {
    this.#frozen.set(channelIndex, reason);
  }

  /** Returns why a channel is frozen, and whether it is also halted. A halted channel no longer acts even on chain. */
  faultOf(channelIndex: number): { readonly reason: string; readonly isHalted: boolean } | undefined {
    const reason = this.#frozen.get(channelIndex);
    return reason === undefined ? undefined : { reason, isHalted: this.#halted.has(channelIndex) };
  }

  /** Returns the first index that no channel has used. */
  get nextIndex(): number {
    return this.#indexes.next;
  }

  /** Marks all indexes below `next` as used. The next turn stores this. */
  skipTo(next: number): void {
    this.#indexes.skipTo(next);
  }

  /** Allocates an index for a stream channel. Must be called within a turn. */
  takeIndex(): number {
    return this.#indexes.take();
  }

  /** Returns the indexes of all closed channels, including the damaged ones that `known` leaves out. */
  endedIndexes(): number[] {
    return this.#options.store.indexes('ended');
  }

  /** Returns all stored channels, including closed ones. */
  known(): ChannelData[] {
    return this.storedIndexes().flatMap((index) => this.stored(index) ?? []);
  }

  storedIndexes(): number[] {
    return (['live', 'ended'] as const).flatMap((which) => this.#options.store.indexes(which));
  }

  /** Returns undefined if the channel's row is damaged. */
  stored(index: number): ChannelData | undefined {
    return this.#options.store.loadIfSound(index)?.data;
  }

  /**
   * Restores channels from a static backup. Each restored channel asks its peer to force close. The channels must not
   * exist yet. Channel indexes below `nextIndex` are marked as used. Must be called within a turn.
   */
  recover(channels: readonly StaticChannel[], chainHash: Uint8Array, nextIndex: number, turn: Turn): void {
    const { signer, policy } = this.#options;
    // A validating signer knows exactly which indexes are used.
    if (!signer.isRemote) this.#indexes.skipTo(nextIndex);
    for (const channel of channels) {
      const { channelIndex } = channel;
      const data = recoveredChannelData(channel, { localNodeId: signer.node.nodeId, chainHash, policy });
      this.add(data);
      turn.dispatch({ to: 'channel', channelIndex, event: { type: 'recover' } });
    }
  }

  /**
   * Creates a channel in memory, ready for its first event. The channel is only persisted once the opening has
   * progressed far enough for the funding transaction to be broadcast.
   */
  create(
    channel: Omit<NewChannel, 'channelIndex' | 'publicKeys' | 'policy' | 'localNodeId'>,
    slots?: HtlcSlots,
  ): LiveChannel {
    const { signer, policy: usual, toSelfDelays } = this.#options;
    const toSelfDelay = toSelfDelays?.get(hexOf(channel.remoteNodeId));
    // If a `to_self_delay` is configured for this peer, put that value into the channel's policy. The journal's first
    // entry records the policy, and an audit checks the channel's terms against the recorded policy.
    const wanted = { ...usual, ...slots, ...(toSelfDelay !== undefined && { toSelfDelay }) };
    const { maxHtlcs, maxFeeratePerKw = Infinity } = this.#startedWith?.world.interceptor?.limits?.() ?? {};
    const policy =
      maxHtlcs === undefined
        ? wanted
        : { ...wanted, maxAcceptedHtlcs: Math.min(wanted.maxAcceptedHtlcs, maxHtlcs), maxOfferedHtlcs: maxHtlcs };
    const channelIndex = this.#indexes.take();
    const keys = this.#indexes.keysOf(channelIndex);
    const data = newChannelData({
      ...channel,
      feeratePerKw: Math.min(channel.feeratePerKw, maxFeeratePerKw),
      channelIndex,
      localNodeId: signer.node.nodeId,
      publicKeys: keys.channel.publicKeys,
      policy,
      ...(signer.isRemote && { signing: 'remote' }),
    });
    return this.add(data, policy, keys);
  }

  /** Like `create`, for a channel whose index and data the caller has chosen. */
  add(data: ChannelData, policy = this.#options.policy, keys = this.#indexes.keysOf(data.channelIndex)): LiveChannel {
    this.#indexes.skipTo(data.channelIndex + 1);
    const live = LiveChannel.create(data, keys, policy, this.#options.clock.now());
    this.put(live);
    this.#touch(live);
    return live;
  }

  handle({ channelIndex, event, bytes }: ChannelTurnEvent, turn: Turn): void {
    const channel = this.get(channelIndex);
    if (channel === undefined) return;
    if (this.#halted.has(channelIndex)) return void this.dropped.push([channelIndex, event]);
    // A channel loaded from disk must receive `restored` exactly once, before any queued event.
    if (channel.isFromDisk) this.#step(channel, { type: 'restored' }, undefined, turn);
    if (event.type !== 'restored') this.#step(channel, event, bytes, turn);
  }

  endTurn(turn: Turn): void {
    for (const channel of this.#touched.keys()) {
      if (channel.isReadyToSign && this.#outbox.world.delaysSignature?.(channel) !== true)
        this.handle({ to: 'channel', channelIndex: channel.index, event: { type: 'turnEnded' } }, turn);
    }
    this.#outbox.endTurn(turn);
  }

  /** Returns the channels that the present turn has touched. */
  touched(): LiveChannel[] {
    return [...this.#touched.keys()];
  }

  persist(): void {
    const { store } = this.#options;
    this.#indexes.persist();
    for (const [channel, before] of this.#touched) {
      if (channel.lifecycle === 'opening') continue;
      if (channel.lifecycle === 'abandoned' && isForgotten(channel.data)) {
        // Delete the abandoned channel. Otherwise a peer could fill our disk by repeatedly opening and failing
        // channels.
        store.forget(channel.index);
        continue;
      }
      // BOLT 2: do not persist a channel that failed before its funding transaction could be broadcast.
      if (channel.lifecycle !== 'abandoned' || before.lifecycle !== 'opening') before.htlcs = this.#write(channel);
    }
  }

  committed(): void {
    this.#indexes.committed();
    this.dropped.length = 0;
    this.#outbox.clear();
    const touched = [...this.#touched];
    this.#touched.clear();
    for (const [channel, before] of touched) {
      if (channel.isEnded) {
        this.remove(channel.index);
        const hasSigned = channel.data.isOpener || before.lifecycle !== 'opening' || channel.data.funding !== undefined;
        if (channel.lifecycle === 'abandoned' && !hasSigned) this.#indexes.takeBack(channel.index, channel.keys);
      }
      this.#outbox.world.changed(channel, before.value, before.htlcs);
    }
  }

  /**
   * Returns and clears the list of channels that were reloaded from disk after a turn was discarded. The caller must
   * send the `restored` event to each of these channels.
   */
  takeReloaded(): number[] {
    const reloaded = [...this.#reloaded];
    this.#reloaded.clear();
    return reloaded;
  }

  reset(isRepeated = false): void {
    const { store } = this.#options;
    const outbox = this.#outbox;
    const { world } = outbox;
    this.dropped.length = 0;
    const touched = [...this.#touched];
    this.#touched.clear();
    for (const [channel, before] of touched) {
      const { index, nodeId } = channel;
      const stored = store.load(index);
      const staysConnected = isRepeated && !before.isFromDisk && !outbox.wasDisconnectedInTurn(nodeId);
      if (stored === undefined) {
        // The channel was still opening. It was never persisted, and its funding transaction was never broadcast.
        this.remove(index);
        this.#frozen.delete(index);
        world.releaseFunding(index);
      } else if (staysConnected && !this.#frozen.has(index)) {
        // The turn failed because of another channel, and will be retried. The retry delivers this channel's messages
        // again, so none are lost and the peer can stay connected.
        channel.rollBack({ ...stored, value: before.value }, store.headToContinue(index));
        continue;
      } else {
        this.put(this.#load(index));
        this.#reloaded.add(index);
      }
      world.disconnect(nodeId, 'the turn could not be completed, so the channel was reloaded from disk');
    }
    outbox.clear();
  }

  #step(channel: LiveChannel, event: ExternalChannelEvent, bytes: Uint8Array | undefined, turn: Turn): void {
    const { world } = this.#outbox;
    try {
      if (this.#frozen.has(channel.index)) return this.#stepFrozen(channel, event, turn);
      if (event.type === 'addHtlc') {
        const { reference } = event;
        const refusal = world.interceptor?.refuseOffer?.(channel, event);
        if (refusal) return this.#outbox.put(channel, { type: 'htlcRefused', reference, ...refusal }, undefined, turn);
      }
      if (event.type === 'message' && event.message.type === 'revoke_and_ack') world.revoking(channel);
      const screened = world.interceptor?.screen?.(channel, event) ?? event;
      for (const { effect, bytes: message } of this.#send(channel, screened, screened === event ? bytes : undefined))
        this.#outbox.put(channel, effect, message, turn);
    } catch (error) {
      throw this.#freeze(channel, error);
    }
  }

  /**
   * Delivers an event to a frozen channel. Any event could trigger the same bug that froze the channel, so we first try
   * the event on a copy of the channel. If the event or one of its effects throws, we drop that event or effect. The
   * error therefore does not roll back the whole turn, and the channel can keep processing blocks.
   */
  #stepFrozen(channel: LiveChannel, given: ExternalChannelEvent, turn: Turn): void {
    const { clock, onDropped } = this.#options;
    const { world } = this.#outbox;
    const succeeds = (what: string, work: () => unknown): boolean => {
      try {
        work();
        return true;
      } catch (error) {
        onDropped?.(channel.index, what, error);
        return false;
      }
    };
    const event = eventWhileFrozen(channel, given);
    if (event === undefined) return;
    if (!succeeds(event.type, () => checkedSend(channel.copy(), event, undefined, clock.now(), world)))
      return void this.dropped.push([channel.index, event]);
    for (const { effect, bytes } of this.#send(channel, event, undefined))
      succeeds(effect.type, () => this.#outbox.put(channel, effect, bytes, turn));
  }

  /** Sends an event to the statechart, and returns the effects to perform. */
  #send(channel: LiveChannel, event: ExternalChannelEvent, bytes: Uint8Array | undefined): Effects {
    const { world } = this.#outbox;
    const before = channel.data;
    const isFirst = this.#touch(channel);
    const { isInert, effects } = checkedSend(channel, event, bytes, this.#options.clock.now(), world);
    if (isInert && isFirst) this.#touched.delete(channel);
    return world.interceptor?.intercept(channel, event, before, effects) ?? effects;
  }

  #freeze({ index }: LiveChannel, error: unknown): ChannelFaultError {
    if (this.#frozen.has(index)) this.#halted.add(index);
    this.#frozen.set(index, reasonOf(error));
    return new ChannelFaultError(index, error);
  }

  /** Records the channel's state before its first event of the turn. Returns false if the state is already recorded. */
  #touch(channel: LiveChannel): boolean {
    if (this.#touched.has(channel)) return false;
    this.#touched.set(channel, {
      value: channel.value,
      lifecycle: channel.lifecycle,
      isFromDisk: channel.isFromDisk,
      htlcs: [],
    });
    return true;
  }

  #load(index: number): LiveChannel {
    const { store, policy } = this.#options;
    return LiveChannel.restore(
      mustLoad(store, index),
      this.#indexes.keysOf(index),
      policy,
      store.headToContinue(index),
    );
  }

  #write(channel: LiveChannel): readonly HtlcChange[] {
    try {
      return writeChannel(this.#options, channel);
    } catch (error) {
      // If the database itself failed, rethrow the error, since this channel is not to blame. For any other error,
      // freeze the channel, because the error would recur in every turn.
      if (error instanceof StorageError && error.endsTransaction) throw error;
      throw this.#freeze(channel, error);
    }
  }
}
