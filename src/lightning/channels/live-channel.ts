import type { Transaction } from 'bitcoinjs-lib';
import {
  channelAt,
  createChannel,
  quiescenceOf,
  restoreChannel,
  snapshotOf,
  type ChannelActor,
  type ChannelSnapshot,
  type ChannelStateValue,
} from '../../../machines/channel/channel.ts';
import { localCommitment, prepareKeys } from '../../../machines/channel/commitments/requests.ts';
import { negotiated, type ChannelEnvironment } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import {
  awaitsCommitment,
  closingStateOf,
  hasEnded,
  isFunded,
  lifecycleOf,
  type Lifecycle,
} from '../../../machines/channel/lifecycle.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { remoteCommitmentTxids } from '../../../machines/channel/resolution/spending.ts';
import { violationOf } from '../../../machines/channel/rules.ts';
import { hasDeferredLock, knowsSplicing, onSplice } from '../../../machines/channel/splice/funding-views.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { secretStoreOf } from '../../../machines/commitment/secrets.ts';
import type { HtlcTable } from '../../../machines/htlc/htlc-table.ts';
import type { UpstreamExpiryOf } from '../../../machines/onchain/claim-deadlines.ts';
import type { Claim, CommitmentBump } from '../../../machines/onchain/claim.ts';
import { bumpOf, claimsOf } from '../../../machines/onchain/claims.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { DisplayTxid, NodeId } from '../../../protocols/units.ts';
import { encodeMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import type { PaidTransaction } from '../../bitcoin/wallet/types.ts';
import { signedCommitment, signedMutualClose, wireMessage, type ChannelKeys } from './channel-wire.ts';
import { journaledSecrets, pointsOf, repeatedSignature } from './checkpoint.ts';
import { eventWith, journalWire, snapshotWith } from './journal-digests.ts';
import {
  changedRegions,
  entryText,
  GENESIS,
  hashEntry,
  signerMade,
  type Checkpoint,
  type JournalEntry,
  type JournalEvent,
  type JournalHead,
  type NewEntry,
} from './journal.ts';
import { Uptime } from './uptime.ts';

/**
 * The result of sending one event to the channel. `effects` lists the effects in order. If an effect sends a message,
 * its `bytes` field holds the encoded message.
 */
export interface Outcome {
  /**
   * True if the event changed no state and produced no effects, as is the case for some `warning` messages. Such events
   * are left out of the journal, since a peer could otherwise fill our disk with them.
   */
  readonly isInert: boolean;
  readonly effects: readonly { readonly effect: ChannelEffect; readonly bytes: Uint8Array | undefined }[];
}

/** The optional fields of a journal entry. They are collected while the event is processed. */
type Noted = Partial<Pick<JournalEntry, 'wire' | 'signed' | 'points' | 'transitions'>>;

/** Returns whether a splice is being negotiated, signed or aborted. */
const isSplicing = ({ funding }: ChannelStateValue): boolean => funding === 'aborting' || typeof funding === 'object';

/** A channel in memory: its actor, its keys, and the journal entries of the current turn. */
export class LiveChannel {
  readonly index: number;
  /** The peer's node id. */
  readonly nodeId: NodeId;
  readonly keys: ChannelKeys;
  /**
   * The time at which the channel became unusable. For a channel that has not been usable since it was loaded, this is
   * the load time.
   */
  unusableSinceMs: number | undefined;
  /** Whether the channel has been online at any time since it was loaded. */
  hasBeenOnline = false;
  readonly uptime = new Uptime();
  /** Called whenever the channel may have changed. `ChannelTable` sets this to keep its lookups current. */
  onChange: () => void = () => {};
  readonly #policy: ChannelPolicy;
  #actor: ChannelActor;
  #fault: unknown;
  #effects: ChannelEffect[] = [];
  #points: Record<string, Uint8Array> = {};
  #entries: JournalEntry[] = [];
  #head: JournalHead;
  #isFromDisk: boolean;
  #isAwaited = false;
  #isAwaitedAfterSleep = false;

  private constructor(
    { channelIndex, remoteNodeId }: ChannelData,
    keys: ChannelKeys,
    policy: ChannelPolicy,
    head: JournalHead | undefined,
    start: (environment: ChannelEnvironment) => ChannelActor,
  ) {
    this.index = channelIndex;
    this.nodeId = hexOf(remoteNodeId);
    this.keys = keys;
    this.#policy = policy;
    this.#isFromDisk = head !== undefined;
    this.#head = head ?? { length: 0, hash: GENESIS, checkpoint: undefined };
    this.#actor = this.#start(start);
  }

  static create(data: ChannelData, keys: ChannelKeys, policy: ChannelPolicy, time: number): LiveChannel {
    const channel = new LiveChannel(data, keys, policy, undefined, (environment) => createChannel(data, environment));
    channel.#note(time, { type: 'created', data, policy });
    return channel;
  }

  static restore(snapshot: ChannelSnapshot, keys: ChannelKeys, policy: ChannelPolicy, head: JournalHead): LiveChannel {
    return new LiveChannel(snapshot.data, keys, policy, head, (environment) => restoreChannel(snapshot, environment));
  }

  /** Returns a copy of the channel for a dry run of an event. The copy must never be persisted. */
  copy(): LiveChannel {
    const snapshot = snapshotOf(this.#actor);
    return new LiveChannel(this.data, this.keys, this.#policy, this.#head, (environment) =>
      channelAt(snapshot, environment),
    );
  }

  /**
   * Undoes the changes that a discarded turn made to the channel. Unlike `restore`, this keeps the channel connected to
   * its peer.
   */
  rollBack(snapshot: ChannelSnapshot, head: JournalHead): void {
    this.#actor = this.#start((environment) => channelAt(snapshot, environment));
    this.#head = head;
    this.#entries = [];
    this.onChange();
  }

  /**
   * True if the channel was loaded from disk and has not received an event yet. The channel's next event must then be
   * `restored`.
   */
  get isFromDisk(): boolean {
    return this.#isFromDisk;
  }

  /**
   * If true, payments wait for the peer to reconnect rather than treating the channel as offline. `ResumptionWatch`
   * sets this flag around the time of a splice.
   */
  get isAwaited(): boolean {
    return this.#isAwaited;
  }

  set isAwaited(isAwaited: boolean) {
    if (isAwaited !== this.#isAwaited) this.onChange();
    this.#isAwaited = isAwaited;
  }

  /** The same as `isAwaited`, but `Waking` sets this flag when our computer has just woken from sleep. */
  get isAwaitedAfterSleep(): boolean {
    return this.#isAwaitedAfterSleep;
  }

  set isAwaitedAfterSleep(isAwaited: boolean) {
    this.onChange();
    this.#isAwaitedAfterSleep = isAwaited;
  }

  get data(): ChannelData {
    return this.#actor.getSnapshot().context.data;
  }

  get htlcs(): HtlcTable {
    return this.#actor.getSnapshot().context.htlcs;
  }

  get value(): ChannelStateValue {
    return this.#actor.getSnapshot().value as ChannelStateValue;
  }

  /** Returns the top-level state of the lifecycle region, such as `opening` or `normal`. */
  get lifecycle(): Lifecycle {
    return lifecycleOf(this.value);
  }

  /**
   * Whether the funding transaction is currently confirmed. If a reorg removes the funding transaction from the chain,
   * commitments cannot be enforced until that transaction confirms again.
   */
  get isConfirmed(): boolean {
    return this.data.confirmation !== undefined;
  }

  get isFunded(): boolean {
    return isFunded(this);
  }

  /**
   * Whether the channel accepts HTLCs now. It must be connected, reestablished, in the `normal` state and not
   * quiescent.
   */
  get isUsable(): boolean {
    const isOnline = this.lifecycle === 'normal' && this.value.connection === 'online';
    return isOnline && !this.isPaused && this.isFunded && !hasDeferredLock(this.data);
  }

  /** Whether the channel is quiescent or becoming quiescent. This lasts at most a minute. */
  get isPaused(): boolean {
    return quiescenceOf(this.value) !== undefined;
  }

  /**
   * Whether the channel is expected to be usable again soon, so that payments should wait for it. This is true in two
   * cases:
   * - The channel is quiescent, probably for a splice. The case does not apply if our node's owner requested quiescence
   *   without a splice.
   * - The peer is offline, but is about to reconnect.
   */
  get isBrieflyUnavailable(): boolean {
    const { value } = this;
    const pause = quiescenceOf(value);
    if (value.connection !== 'online')
      return (this.isAwaited || this.isAwaitedAfterSleep) && this.lifecycle === 'normal';
    if (pause === undefined || this.lifecycle !== 'normal') return false;
    const isByPeer = pause === 'replying' || pause === 'responder';
    return (isByPeer || isSplicing(value)) && knowsSplicing(this.data);
  }

  /** Whether payments may be routed over this channel, because it accepts HTLCs now or will do so shortly. */
  get takesPayments(): boolean {
    return this.isUsable || (this.isBrieflyUnavailable && this.isFunded);
  }

  /** Whether the channel has updates to sign. The channel signs them at the end of the turn. */
  get isReadyToSign(): boolean {
    return this.value.remoteCommitment === 'readyToSign' && this.value.connection === 'online';
  }

  /**
   * Returns the on-chain outputs that we can claim now from this channel's close. The claims' deadlines do not take the
   * expiries of upstream HTLCs into account.
   */
  get claims(): Claim[] {
    return this.claimsBeside(() => undefined);
  }

  /** Like `claims`, but each claim's deadline takes the expiry of the upstream HTLC into account. */
  claimsBeside(upstreamExpiryOf: UpstreamExpiryOf): Claim[] {
    return claimsOf(this.#actor.getSnapshot().context, upstreamExpiryOf);
  }

  get awaitsCommitment(): boolean {
    return awaitsCommitment(this, this.htlcs.size > 0);
  }

  /** Returns the txids of the remote commitments that conflict with our unconfirmed commitment. */
  get rivalTxids(): DisplayTxid[] {
    return this.awaitsCommitment ? remoteCommitmentTxids(this.#actor.getSnapshot().context).map(displayTxid) : [];
  }

  /**
   * Returns our unconfirmed commitment, so that it can be fee-bumped by CPFP. Unlike `bumpBeside`, this ignores the
   * mempool's contents and the expiries of upstream HTLCs.
   */
  get bump(): CommitmentBump | undefined {
    return this.bumpBeside(undefined, () => undefined);
  }

  /**
   * Returns the commitment to fee-bump by CPFP (see `bumpOf`). `inMempool` is the mempool transaction that spends the
   * funding output, if there is one. If `splice` is given, we use that pending splice's funding output instead of the
   * current one.
   */
  bumpBeside(
    inMempool: Transaction | undefined,
    upstreamExpiryOf: UpstreamExpiryOf,
    splice?: Splice,
  ): CommitmentBump | undefined {
    const { htlcs, environment } = this.#actor.getSnapshot().context;
    const data = splice === undefined ? this.data : onSplice(this.data, splice);
    if (!this.awaitsCommitment || data.localSignatures === undefined) return undefined;
    const request = localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest');
    const own = signedCommitment(request, data.localSignatures.signature, this.keys, this.data.localCommitmentNumber);
    return bumpOf({ data, htlcs, environment }, own, inMempool, upstreamExpiryOf);
  }

  /**
   * Returns the fully signed mutual close transaction, if it is still waiting to confirm. Returns undefined while the
   * funding transaction is unconfirmed, because until confirmation we cannot trust the funding outpoint: the peer could
   * have given us an arbitrary outpoint.
   */
  get waitingClose(): PaidTransaction | undefined {
    const { data } = this;
    const ending = closingStateOf(this.value);
    const isMutual = ending === 'mutual' || (typeof ending === 'object' && 'simple' in ending);
    if (!isMutual || !this.isConfirmed || data.fundingSpend !== undefined) return undefined;
    const transaction = signedMutualClose(data, this.keys);
    if (transaction === undefined) return undefined;
    const paidSat = transaction.outs.reduce((sum, { value }) => sum + value, 0n);
    return { transaction, feeSat: data.fundingSatoshis - paidSat };
  }

  /** Whether the channel has failed and may be forgotten to make room for a new channel. */
  get canMakeRoom(): boolean {
    return this.#actor.getSnapshot().can({ type: 'placeNeeded' });
  }

  /** Whether the channel is waiting for the peer's `funding_signed`. */
  get awaitsFundingSigned(): boolean {
    const { lifecycle } = this.value;
    return typeof lifecycle === 'object' && 'opening' in lifecycle && lifecycle.opening === 'awaitingSignature';
  }

  /** Returns whether `message` is a valid `funding_signed` for this channel, without delivering it. */
  isFundedBy(message: MessageOf<'funding_signed'>): boolean {
    // This check must have no side effects:
    // - Use a new `#points` object. The check may add per-commitment points to the object, and the last journal entry
    //   still refers to the old object.
    // - Pass a copy of the message, because `violationOf` caches its result per message object.
    this.#points = {};
    return violationOf(this.#actor.getSnapshot().context, { ...message }) === undefined;
  }

  /** Sends the event to the statechart and adds an entry to the journal. Rethrows any error from the statechart. */
  send(event: ExternalChannelEvent, wire: Uint8Array | undefined, time: number): Outcome {
    const before = this.#actor.getSnapshot();
    this.#effects = [];
    this.#points = {};
    this.#isFromDisk = false;
    this.#actor.send(event);
    this.onChange();
    if (this.#fault !== undefined) throw this.#fault;
    const effects = this.#effects.map((effect) => {
      const message = wireMessage(effect, this.data, this.keys);
      return { effect, bytes: message && encodeMessage(message) };
    });
    const transitions = changedRegions(before.value as ChannelStateValue, this.value);
    this.unusableSinceMs = this.isUsable ? undefined : (this.unusableSinceMs ?? time);
    this.hasBeenOnline ||= this.value.connection === 'online';
    this.uptime.note(this.value.connection === 'online', time);
    const isUnmoved = Object.keys(transitions).length === 0 && this.#actor.getSnapshot().context === before.context;
    if (isUnmoved && effects.length === 0) return { isInert: true, effects };
    // The journal normally stores only digests of an event's packets, such as onions.
    // However, when the channel defers an HTLC's fulfillment or failure, the full packets become part of the channel's
    // database row. In that case we store the full packets in the journal too, so that a replay arrives at the same row
    // hash.
    const isHeld = this.data.heldRemovals !== before.context.data.heldRemovals;
    this.#note(time, isHeld ? this.#journalEvent(event) : eventWith(this.#journalEvent(event)), {
      wire: wire !== undefined && event.type === 'message' ? journalWire(event.message) : undefined,
      signed: effects.flatMap(({ effect, bytes }) =>
        bytes !== undefined && signerMade.has(effect.type) ? [bytes] : [],
      ),
      points: this.#points,
      transitions,
    });
    return { isInert: false, effects };
  }

  /** Derives the keys that the next exchange of signatures will need. */
  prepareKeys(): void {
    if (this.lifecycle === 'normal') prepareKeys(this.data, (number) => this.keys.channel.perCommitmentPoint(number));
  }

  /** Returns the turn's entries, linked by their hashes. The last entry carries the hash of the channel's new row. */
  takeEntries(stateHash: Uint8Array, htlcs: Readonly<Record<string, string>>): NewEntry[] {
    const last = this.#entries.length - 1;
    const chained = this.#entries.map((entry, index) =>
      this.#chain(index === last ? { ...entry, htlcs, stateHash } : entry),
    );
    this.#entries = [];
    return chained;
  }

  /** Returns the number of entries since the last checkpoint. */
  get entriesSinceCheckpoint(): number {
    return this.#head.length - (this.#head.checkpoint ?? 0);
  }

  /**
   * Returns a checkpoint entry to append after the turn's entries. Once the checkpoint is stored, earlier entries may
   * be pruned.
   */
  takeCheckpoint(stateHash: Uint8Array, time: number): NewEntry {
    const { data, htlcs } = this;
    const { channel } = this.keys;
    const latest = data.localCommitmentNumber;
    const signature = repeatedSignature(data, htlcs);
    const message = signature && wireMessage(signature, data, this.keys);
    const event: Checkpoint = {
      type: 'checkpoint',
      previous: this.#head.hash,
      snapshot: snapshotWith(snapshotOf(this.#actor)),
      policy: this.#policy,
      revokedSecrets: secretStoreOf(journaledSecrets(data), (number) => channel.perCommitmentSecret(number, latest)),
    };
    const signed = message === undefined ? [] : [encodeMessage(message)];
    const points = pointsOf(data, (number) => channel.perCommitmentPoint(number));
    return this.#chain({ ...this.#entryOf(time, event, { signed, points }), stateHash });
  }

  /** Whether the channel is fully closed or abandoned. `ChannelManager` drops such a channel from memory. */
  get isEnded(): boolean {
    return hasEnded(this.lifecycle);
  }

  #start(start: (environment: ChannelEnvironment) => ChannelActor): ChannelActor {
    const actor = start({
      policy: this.#policy,
      localPoint: (number) => this.#point(number),
      emit: (effect) => void this.#effects.push(effect),
    });
    actor.subscribe({ error: (error) => void (this.#fault = error) });
    return actor;
  }

  /**
   * Gets a per-commitment point from the signer. Also records the point in the journal, since a replay has no signer.
   */
  #point(commitmentNumber: number): Uint8Array {
    const point = this.keys.channel.perCommitmentPoint(commitmentNumber);
    this.#points[commitmentNumber] = point;
    return point;
  }

  #chain(entry: JournalEntry): NewEntry {
    const text = entryText(entry);
    const hash = hashEntry(this.#head.hash, text);
    const { sequence, event } = entry;
    this.#head = {
      length: sequence + 1,
      hash,
      checkpoint: event.type === 'checkpoint' ? sequence : this.#head.checkpoint,
    };
    return { entry, hash, text };
  }

  #journalEvent(event: ExternalChannelEvent): JournalEvent {
    if (event.type === 'message') return { type: 'message', name: event.message.type };
    // The text for the peer changes no state, and the format of audit files has no place for it.
    if ('peerText' in event) return { type: event.type, reason: event.reason };
    return event.type === 'restored' ? { type: 'restored', policy: this.#policy } : event;
  }

  #note(time: number, event: JournalEvent, what?: Noted): void {
    this.#entries.push(this.#entryOf(time, event, what));
  }

  #entryOf(
    time: number,
    event: JournalEvent,
    { wire, signed = [], points = {}, transitions = {} }: Noted = {},
  ): JournalEntry {
    const sequence = this.#head.length + this.#entries.length;
    return { event, htlcs: {}, points, sequence, signed, stateHash: undefined, time, transitions, wire };
  }
}
