import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { matchesState } from 'xstate';
import { provesDataLoss, reestablishViolation } from '../../../machines/channel/connection/rules.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { isResolvingOnChain } from '../../../machines/channel/lifecycle.ts';
import { deadlineHeight } from '../../../machines/channel/resolution/deadlines.ts';
import { attemptsOf } from '../../../machines/channel/splice/attempts.ts';
import { capacityAfter } from '../../../machines/channel/splice/funding-views.ts';
import {
  nextDoubt,
  OBJECTION_BLOCKS,
  START_EVENTS,
  type Doubt,
  type DoubtEvent,
  type DoubtState,
  type Stakes,
} from '../../../machines/doubt/doubt.machine.ts';
import { unsecuredSat } from '../../../machines/onchain/claims.ts';
import { maxOf } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import { pastUnknownIndexes } from '../backup/restore.ts';
import type { Funding } from '../chain/funding.ts';
import { nameOf, type OnchainResolver } from '../chain/onchain-resolver.ts';
import type { LightningOptions } from '../options.ts';
import type { ChannelManager } from './channel-manager.ts';
import type { LiveChannel } from './live-channel.ts';
import { UnverifiedStore, EVERY_CHANNEL } from './unverified-store.ts';

/** The upper byte of a commitment's locktime (BOLT 3, "Commitment Transaction"). No cooperative close has it. */
const COMMITMENT_LOCKTIME = 0x20;

/**
 * The number of channel indexes to skip after an unclean stop. The database may be stale, and may lack channels that
 * have used those indexes.
 */
const UNCLEAN_STOP_INDEXES = 1_000;

/** After startup, peers have this long to reconnect. We then raise an alarm for HTLCs in unverified channels. */
const ALARM_DELAY_MS = 30_000;

interface Parts {
  readonly tasks: Pick<Tasks, 'after'>;
  readonly channels: ChannelManager;
  readonly repairedIndexes: readonly number[];
  readonly dispatcher: Dispatcher;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly funding: Pick<Funding, 'broadcastChannelTx'>;
  readonly onchainResolver: Pick<OnchainResolver, 'update'>;
}

type Options = Pick<LightningOptions, 'database' | 'chainHash' | 'randomBytes' | 'repaired'>;

/**
 * Prevents force closes of unverified channels, according to `machines/doubt`. If the stored state is stale, our
 * commitment may be revoked, and broadcasting it would forfeit the whole channel. A channel is trusted again when the
 * peer's `channel_reestablish` matches our state (BOLT 2, "Message Retransmission"), or when the owner overrides.
 */
export class UnverifiedChannels {
  readonly #options: Options;
  readonly #parts: Parts;
  readonly #store: UnverifiedStore;
  #states: Map<number, Doubt>;
  readonly #withheld = new Map<number, Transaction>();
  /**
   * Channels whose state has not been confirmed by a peer or a tower since startup. Trusted channels are included. They
   * all become `suspect` if the database turns out to be stale.
   */
  readonly #uncheckedSinceStart = new Set<number>();
  #alarmsEarly = false;

  constructor(options: Options, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
    this.#store = new UnverifiedStore(options.database);
    this.#states = this.#store.all();
  }

  /** Must be called before any channel receives a block or a peer message. */
  async start(): Promise<void> {
    const { channels } = this.#parts;
    this.#reportRepairs();
    const due = this.#states.get(EVERY_CHANNEL);
    if (due !== undefined) await this.#markEachUnverified(due);
    for (const [index, doubt] of this.#states) {
      const channel = channels.get(index);
      if (channel === undefined || isSettled(channel)) this.#send(index, { type: 'settled' });
      else if (doubt === 'suspect' && !isSpent(channel)) this.#alarm(channel);
    }
    for (const channel of channels.all()) {
      const mayBeOld = this.has(channel) || !isResolvingOnChain(channel.lifecycle);
      if (mayBeOld && !isSettled(channel) && !isSpent(channel)) this.#uncheckedSinceStart.add(channel.index);
    }
    if (this.#states.size === 0) return;
    this.#parts.tasks.after(ALARM_DELAY_MS, () => {
      this.#alarmsEarly = true;
      this.#alarmWaiting();
    });
  }

  /** Must be called when all blocks up to `height` are processed. */
  watch(height: number): void {
    if ([...this.#states.values()].includes('crashed')) {
      const due = this.#store.crashedFor(OBJECTION_BLOCKS, height);
      this.end(
        'nobodyObjects',
        due.flatMap((index) => this.#parts.channels.get(index) ?? []),
      );
    }
    if (this.#alarmsEarly) this.#alarmWaiting();
  }

  /**
   * Called on proof that the database is stale. All channels share the database, so every channel whose state has not
   * been confirmed since startup becomes `suspect`.
   */
  databaseIsStale(): void {
    const uncheckedSinceStart = [...this.#uncheckedSinceStart]
      .flatMap((index) => this.#parts.channels.get(index) ?? [])
      .filter((channel) => !isSettled(channel));
    this.#options.database.transaction(() => {
      for (const { index } of uncheckedSinceStart) this.#store.save(index, this.#next(index, { type: 'evidence' }));
    });
    this.#states = this.#store.all();
    this.#uncheckedSinceStart.clear();
    for (const channel of uncheckedSinceStart) if (!isSpent(channel)) this.#alarm(channel);
  }

  /**
   * Returns whether a channel is unverified and still awaits its peer. While it waits, we must not enforce its HTLCs on
   * chain.
   */
  isWaiting(index: number): boolean {
    const channel = this.#states.has(index) ? this.#parts.channels.get(index) : undefined;
    if (channel === undefined || isSpent(channel)) return false;
    // If the channel is online, `channel_reestablish` has verified its state, even if the turn is not committed yet.
    return channel.lifecycle === 'failed' || channel.value.connection !== 'online';
  }

  /** Returns the verification state to show to the owner. Before `start`, the `EVERY_CHANNEL` mark applies too. */
  stateOf({ index }: Pick<LiveChannel, 'index'>): Exclude<DoubtState, 'awaitingPeer' | 'crashed'> {
    const both = [this.#states.get(index), this.#states.get(EVERY_CHANNEL)];
    if (both.includes('suspect')) return 'suspect';
    return both.some((doubt) => doubt !== undefined) ? 'unconfirmed' : 'trusted';
  }

  /** Returns whether a transaction is our commitment for an unverified channel, and must not be broadcast. */
  withholds(transaction: Transaction): boolean {
    const [input] = transaction.ins;
    if (input === undefined || transaction.locktime >>> 24 !== COMMITMENT_LOCKTIME) return false;
    const isInput = ({ funding }: Pick<ChannelData, 'funding'>): boolean =>
      funding?.outputIndex === input.index && equals(funding.txid, input.hash);
    // Check all funding outputs, since a commitment is rebroadcast at each block, even after a splice or a reorg.
    const channel = this.#channels().find(({ data }) =>
      [data, ...attemptsOf(data), ...(data.formerFundings ?? [])].some(isInput),
    );
    if (channel === undefined || channel.rivalTxids.includes(transaction.getId())) return false;
    const { index, data } = channel;
    if (data.failure?.code === 'peer_error' && this.#send(index, { type: 'peerAsksToClose' })) return false;
    if (this.#send(index, { type: 'broadcast', ...stakesOf(channel) })) return false;
    this.#withheld.set(index, transaction);
    this.#alarm(channel);
    return true;
  }

  has({ index }: LiveChannel): boolean {
    return this.#states.has(index);
  }

  /**
   * Checks the peer's `channel_reestablish` against our state. The channel's statechart skips this check once the
   * channel has failed. An unverified channel fails, for example, when one of its HTLCs expires.
   */
  heard(channel: LiveChannel, message: MessageOf<'channel_reestablish'>, turn: Turn): void {
    if (!this.has(channel) && !this.#uncheckedSinceStart.has(channel.index)) return;
    const { data, index: channelIndex, lifecycle } = channel;
    const localPoint = (number: number): Uint8Array => channel.keys.channel.perCommitmentPoint(number);
    if (reestablishViolation(data, message, localPoint) === undefined)
      turn.afterCommit(() => this.end('peerAgrees', [channel]));
    else if (message.nextRevocationNumber <= data.localCommitmentNumber)
      turn.afterCommit(() => this.end('peerAsksToClose', [channel]));
    else if (lifecycle === 'failed' && provesDataLoss(data, message, localPoint))
      turn.dispatch({ to: 'channel', channelIndex, event: { type: 'outdated' } });
  }

  /** Must be called when a turn that changed the channel is on disk. */
  changed(channel: LiveChannel): void {
    if (this.#uncheckedSinceStart.has(channel.index) && showsDataLoss(channel)) this.databaseIsStale();
    if (!this.has(channel)) return;
    if (isSettled(channel)) this.#send(channel.index, { type: 'settled' });
    else if (isSpent(channel)) {
      // The channel stays unverified, since a reorg may undo the spend. We must then withhold the commitment again.
      this.#withheld.delete(channel.index);
      this.#parts.alarms.clear('state_unconfirmed', String(channel.index));
    }
  }

  /**
   * Must be called before we send any update to the owner's tower. `agreed` lists the channels for which the tower has
   * the same state as our database.
   */
  compared(agreed: LiveChannel[]): void {
    this.end('towerAgrees', agreed);
    for (const index of this.#states.keys()) this.#send(index, { type: 'towerLacks' });
  }

  /**
   * Marks channels as trusted if `reason` is sufficient for them, and broadcasts their withheld commitments. Returns
   * the channels that became trusted.
   */
  end(
    reason: Exclude<DoubtEvent['type'], 'processCrashed' | 'uncleanStop' | 'evidence' | 'broadcast' | 'towerLacks'>,
    channels = this.#channels(),
  ): LiveChannel[] {
    const ended = channels.filter(({ index }) => {
      const commitment = this.#withheld.get(index);
      if (reason === 'peerAgrees' || reason === 'towerAgrees') this.#uncheckedSinceStart.delete(index);
      const isOver = this.#send(index, { type: reason });
      if (isOver && commitment !== undefined) this.#parts.funding.broadcastChannelTx(commitment);
      return isOver;
    });
    if (ended.length > 0) this.#parts.onchainResolver.update();
    return ended;
  }

  /** Replaces the `EVERY_CHANNEL` mark by a mark on each channel whose stored state could be stale. */
  async #markEachUnverified(doubt: Doubt): Promise<void> {
    const { channels, dispatcher } = this.#parts;
    const { database, chainHash, randomBytes } = this.#options;
    // Skip indexes that lost channels may have used, since keys must not be reused. The gap is random, in case the same
    // stale database is restored twice. The gap is smaller after a crash, since crashes may be frequent.
    const [high = 0, low = 0] = randomBytes(2);
    const nextIndex =
      doubt === 'suspect'
        ? pastUnknownIndexes(channels.nextIndex + 256 * high + low)
        : channels.nextIndex + UNCLEAN_STOP_INDEXES + 256 * (high % 16) + low;
    // A channel that had failed or was closing accepted no update afterwards, so its commitment is the latest.
    const open = [...channels.all()].filter(({ lifecycle }) => !isResolvingOnChain(lifecycle));
    await dispatcher.inTurn((turn) => channels.recover([], chainHash, nextIndex, turn));
    database.transaction(() => {
      this.#store.save(EVERY_CHANNEL, 'trusted');
      for (const { index } of open) {
        const next = this.#next(index, START_EVENTS[doubt]);
        if (next !== this.#states.get(index)) this.#store.save(index, next);
      }
    });
    this.#states = this.#store.all();
  }

  #channels(): LiveChannel[] {
    return [...this.#states.keys()].flatMap((index) => this.#parts.channels.get(index) ?? []);
  }

  #next(index: number, event: DoubtEvent): DoubtState {
    return nextDoubt(this.#states.get(index) ?? 'trusted', event);
  }

  /** Sends an event to an unverified channel's verification statechart. Returns whether it became trusted. */
  #send(index: number, event: DoubtEvent): boolean {
    const doubt = this.#states.get(index);
    if (doubt === undefined) return false;
    const next = nextDoubt(doubt, event);
    if (next !== doubt) this.#store.save(index, next);
    if (next !== 'trusted') {
      this.#states.set(index, next);
      return false;
    }
    this.#states.delete(index);
    this.#withheld.delete(index);
    this.#parts.alarms.clear('state_unconfirmed', String(index));
    return true;
  }

  /** Raises an alarm for HTLCs that we will not enforce by a force close, while the owner still has time to act. */
  #alarmWaiting(): void {
    for (const channel of this.#channels()) {
      const { index } = channel;
      if (this.#states.get(index) === 'crashed' || !this.isWaiting(index)) continue;
      const stakes = stakesOf(channel);
      if (stakes.stakeSat > 0n && this.#next(index, { type: 'broadcast', ...stakes }) !== 'trusted')
        this.#alarm(channel);
    }
  }

  #alarm(channel: LiveChannel): void {
    const [stakeSat, height] = [unsecuredSat(channel), deadlineHeight(channel)];
    const when = height === undefined ? '' : ` at block ${height}`;
    const loss =
      stakeSat === 0n ? '' : `; HTLCs of ${formatSat(stakeSat)} need a force close${when}, and can be lost without it`;
    const why =
      this.stateOf(channel) === 'suspect'
        ? 'its latest state may be missing'
        : 'its peer has not confirmed its state since an unclean stop';
    this.#parts.alarms.raise('state_unconfirmed', String(channel.index), {
      message: `channel ${nameOf(channel)}: ${why}, so the node does not force close it${loss}`,
      channelIndex: channel.index,
    });
  }

  #reportRepairs(): void {
    const { alarms, repairedIndexes } = this.#parts;
    const rows = `the rows of ${repairedIndexes.length} of its channels were damaged, and were rebuilt from their journals`;
    const repairs = [this.#options.repaired ?? [], repairedIndexes.length > 0 ? rows : []].flat();
    if (repairs.length > 0)
      alarms.raise('storage_repaired', 'database', { message: `the database was repaired: ${repairs.join('; ')}` });
  }
}

/**
 * Returns whether the channel can never broadcast a commitment again. A spent funding output is not enough, since a
 * reorg may undo the spend.
 */
const isSettled = ({ isEnded, lifecycle }: LiveChannel): boolean => isEnded || lifecycle === 'fallenBehind';

/**
 * Returns whether the peer, a tower or the chain has proven a later channel state, with one of our own secrets or
 * signatures. An unknown funding or splice transaction is not proof, since the peer could have created it alone.
 */
function showsDataLoss({ value: { lifecycle }, data }: LiveChannel): boolean {
  if (lifecycle === 'fallenBehind') return data.seeksFunding !== true && data.foundSplices === undefined;
  const isLater = (data.ending?.commitmentNumber ?? 0) > data.remoteCommitmentNumber;
  return matchesState({ closing: 'ahead' }, lifecycle) && data.confirmation !== undefined && isLater;
}

const stakesOf = (channel: LiveChannel): Stakes => ({
  stakeSat: unsecuredSat(channel),
  capacitySat: attemptsOf(channel.data).reduce(
    (max, each) => maxOf(max, capacityAfter(channel.data, each)),
    channel.data.fundingSatoshis,
  ),
});

const isSpent = ({ data }: LiveChannel): boolean => data.fundingSpend !== undefined;
