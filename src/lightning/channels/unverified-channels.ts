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
import type { Chain } from '../../bitcoin/chain/chain.ts';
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

/**
 * The upper byte of every commitment's locktime (BOLT 3, "Commitment Transaction"). We use this byte to tell a
 * commitment from a cooperative close.
 */
const COMMITMENT_LOCKTIME = 0x20;

/**
 * The minimum number of channel indexes to skip after an unclean shutdown. The database may have lost some recent
 * channels. A new channel must not reuse the index of a lost channel, since both would have the same keys.
 */
const UNCLEAN_STOP_INDEXES = 1_000;

/** How long we wait after startup for peers to reconnect, before raising alarms about HTLCs in unverified channels. */
const ALARM_DELAY_MS = 30_000;

interface Parts {
  readonly tasks: Pick<Tasks, 'after'>;
  readonly channels: ChannelManager;
  readonly repairedIndexes: readonly number[];
  readonly dispatcher: Dispatcher;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly funding: Pick<Funding, 'broadcastChannelTx'>;
  readonly onchainResolver: Pick<OnchainResolver, 'update'>;
  readonly onStale?: () => void;
}

type Options = Pick<LightningOptions, 'database' | 'chainHash' | 'randomBytes' | 'repaired'> & {
  readonly chain?: Pick<Chain, 'light'>;
  readonly signer?: Pick<LightningOptions['signer'], 'isRemote'>;
};

/**
 * Prevents force closes of unverified channels, following the rules in `machines/doubt`. If the stored state is stale,
 * our commitment may be revoked, and broadcasting it would forfeit the whole channel. A channel is trusted again when
 * the peer's `channel_reestablish` matches our state (BOLT 2, "Message Retransmission"), or when the node's owner
 * overrides this protection.
 */
export class UnverifiedChannels {
  readonly #options: Options;
  readonly #parts: Parts;
  readonly #store: UnverifiedStore;
  #states: Map<number, Doubt>;
  readonly #withheld = new Map<number, Transaction>();
  /**
   * The channels whose state has not been checked against a peer or a watchtower since startup. A channel can be in
   * this set even if we have no reason to doubt its state. If the database turns out to be stale, every channel in this
   * set becomes `suspect`.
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
    // A validating signer has its own state: it broadcasts no revoked commitment, and uses no keys twice.
    if (due !== undefined && this.#options.signer?.isRemote) {
      this.#store.save(EVERY_CHANNEL, 'trusted');
      this.#states = this.#store.all();
    } else if (due !== undefined) await this.#markEachUnverified(due);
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

  /** Must be called once all blocks up to `height` have been processed. */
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
   * Called when we have proof that the database is stale. All channels share the database, so we mark each channel as
   * `suspect` unless a peer or watchtower has verified its state since startup.
   */
  databaseIsStale(): void {
    const uncheckedSinceStart = [...this.#uncheckedSinceStart]
      .flatMap((index) => this.#parts.channels.get(index) ?? [])
      .filter((channel) => !isSettled(channel));
    this.#options.database.transaction(() => {
      for (const { index } of uncheckedSinceStart) this.#store.save(index, this.#next(index, { type: 'evidence' }));
      this.#parts.onStale?.();
    });
    this.#states = this.#store.all();
    this.#uncheckedSinceStart.clear();
    for (const channel of uncheckedSinceStart) if (!isSpent(channel)) this.#alarm(channel);
  }

  /** Whether the present turn brings the proof that the database is stale. */
  get isBeingProvedStale(): boolean {
    return this.#uncheckedSinceStart.size > 0 && this.#parts.channels.touched().some((each) => this.#provesStale(each));
  }

  /** Whether there is evidence that the database lacks writes, which a channel's peer has yet to refute. */
  get isSuspect(): boolean {
    return [...this.#states].some(([index, doubt]) => doubt === 'suspect' && this.isWaiting(index));
  }

  /**
   * Returns true if the channel's stored state may be stale, and we are still waiting for the peer to verify that
   * state. We cannot safely enforce the HTLCs of such a channel on chain.
   */
  isWaiting(index: number): boolean {
    const channel = this.#states.has(index) ? this.#parts.channels.get(index) : undefined;
    if (channel === undefined || isSpent(channel)) return false;
    // Being listed in `#states` does not prove that the channel is still unverified, because we update `#states` only
    // after the turn is committed. We therefore check the connection too: if the channel is online and has not failed,
    // `channel_reestablish` has already verified its state.
    return channel.lifecycle === 'failed' || channel.value.connection !== 'online';
  }

  /**
   * Returns the channel's verification state, as shown to the node's owner. Before `start` has run, a single
   * `EVERY_CHANNEL` entry may mark all channels as unverified. We therefore check that entry as well as the channel's
   * own entry.
   */
  stateOf({ index }: Pick<LiveChannel, 'index'>): Exclude<DoubtState, 'awaitingPeer' | 'crashed'> {
    const both = [this.#states.get(index), this.#states.get(EVERY_CHANNEL)];
    if (both.includes('suspect')) return 'suspect';
    return both.some((doubt) => doubt !== undefined) ? 'unconfirmed' : 'trusted';
  }

  /**
   * Returns true if we must withhold `transaction` instead of broadcasting it. We withhold our own commitment when the
   * channel is unverified, meaning that its stored state may be stale.
   */
  withholds(transaction: Transaction): boolean {
    const [input] = transaction.ins;
    if (input === undefined || transaction.locktime >>> 24 !== COMMITMENT_LOCKTIME) return false;
    const isInput = ({ funding }: Pick<ChannelData, 'funding'>): boolean =>
      funding?.outputIndex === input.index && equals(funding.txid, input.hash);
    // Find the channel by any of its funding outputs: current, pending or former. Checking only the current output is
    // not enough, because we rebroadcast a commitment at every block, even after a splice or a reorg has changed the
    // funding output.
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
   * Checks the peer's `channel_reestablish` against our state. We cannot rely on the channel's statechart for this,
   * because the statechart skips the check once the channel has failed. A channel can fail while it is unverified, for
   * example when one of its HTLCs expires.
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

  /** Call this for each channel that a turn changed, once the turn is on disk. */
  changed(channel: LiveChannel): void {
    if (this.#provesStale(channel)) this.databaseIsStale();
    if (!this.has(channel)) return;
    if (isSettled(channel)) this.#send(channel.index, { type: 'settled' });
    else if (isSpent(channel)) {
      // Keep the channel marked as unverified, even though the funding output is spent. If a reorg undoes the spend, we
      // must again refuse to broadcast our commitment.
      this.#withheld.delete(channel.index);
      this.#parts.alarms.clear('state_unconfirmed', String(channel.index));
    }
  }

  /**
   * Records the result of comparing our database with the owner's watchtower. `agreed` lists the channels whose state
   * matched.
   *
   * Must be called before we send any update to the watchtower. After an update, the watchtower's data would come from
   * our own database, so a match would prove nothing.
   */
  compared(agreed: LiveChannel[]): void {
    this.end('towerAgrees', agreed);
    for (const index of this.#states.keys()) this.#send(index, { type: 'towerLacks' });
  }

  /**
   * Sends `reason` as an event to the `doubtMachine` of each channel in `channels`. The event may make us trust a
   * channel's stored state again. If so, we broadcast any commitment that we had withheld for that channel. Returns the
   * channels that became trusted.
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

  /**
   * Replaces the `EVERY_CHANNEL` entry, which marks all channels as unverified, with one entry per channel. Skips the
   * channels whose stored state cannot be stale.
   */
  async #markEachUnverified(doubt: Doubt): Promise<void> {
    const { channels, dispatcher } = this.#parts;
    const { database, chainHash, randomBytes } = this.#options;
    // Skip a range of channel indexes. A stale database may be missing channels that used those indexes, and reusing an
    // index would reuse that channel's keys. The size of the range is random, so that restoring the same stale database
    // twice does not lead to the same indexes. We skip fewer indexes if the node merely crashed, since crashes may be
    // frequent.
    const [high = 0, low = 0] = randomBytes(2);
    const nextIndex =
      doubt === 'suspect'
        ? pastUnknownIndexes(channels.nextIndex + 256 * high + low)
        : channels.nextIndex + UNCLEAN_STOP_INDEXES + 256 * (high % 16) + low;
    // Skip the channels that are stored as failed or closing. Such a channel stopped accepting updates when it entered
    // that state. Its stored commitment is therefore the latest, even if the database is stale.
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

  #provesStale(channel: LiveChannel): boolean {
    return this.#uncheckedSinceStart.has(channel.index) && showsDataLoss(channel);
  }

  #channels(): LiveChannel[] {
    return [...this.#states.keys()].flatMap((index) => this.#parts.channels.get(index) ?? []);
  }

  #next(index: number, event: DoubtEvent): DoubtState {
    return nextDoubt(this.#states.get(index) ?? 'trusted', event);
  }

  /**
   * Sends an event to the statechart that tracks whether a channel's stored state may be stale. Returns true if the
   * event makes us trust the stored state again.
   */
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

  /**
   * Raises an alarm for each unverified channel whose HTLCs we would not enforce on chain, because our commitment may
   * be revoked. No alarm is needed if the HTLCs are valuable enough that we would force close despite that risk.
   * Raising the alarm early gives the node's owner time to act.
   */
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
    if (this.#options.chain?.light?.hadDamagedHeaders === true)
      repairs.push('its block headers were damaged, and were corrected or are being fetched again');
    if (repairs.length > 0)
      alarms.raise('storage_repaired', 'database', { message: `the database was repaired: ${repairs.join('; ')}` });
  }
}

/**
 * Returns true if the channel will never broadcast a commitment again. A spent funding output does not guarantee this,
 * since a reorg may undo the spend.
 */
const isSettled = ({ isEnded, lifecycle }: LiveChannel): boolean => isEnded || lifecycle === 'fallenBehind';

/**
 * Returns true if we have proof of a channel state that is newer than our stored state. The proof can come from the
 * peer, a watchtower or the chain, but must include one of our own secrets or signatures. An unknown funding or splice
 * transaction is not proof, since the peer could have created it without us.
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
