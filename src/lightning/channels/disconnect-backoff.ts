import { awaitedAnswers } from '../../../machines/channel/connection/awaited-answers.ts';
import { promptAnswers } from '../../../machines/channel/events.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { backoff } from '../../common/runtime/tasks.ts';
import { nameOf } from '../chain/onchain-resolver.ts';
import type { ChannelManager } from './channel-manager.ts';
import type { LiveChannel } from './live-channel.ts';

/**
 * The number of consecutive disconnects that a channel may trigger without any delay. We allow a few because
 * reconnecting fixes most errors.
 */
export const IMMEDIATE_DISCONNECTS = 2;
/**
 * The initial backoff. A channel may trigger `IMMEDIATE_DISCONNECTS` disconnects without delay. Its next disconnect has
 * to wait until the connection has lasted this long. The backoff doubles with each further disconnect.
 */
export const INITIAL_BACKOFF_MS = 60_000;
/**
 * The upper limit of the backoff. We never give up on reconnecting, because some errors, such as a rejected feerate, go
 * away over time.
 */
export const MAX_BACKOFF_MS = 3_600_000;
/** The backoff is reset once the channel has worked for this long. */
export const RECOVERY_MS = 5 * 60_000;

export interface DisconnectBackoffOptions {
  readonly channels: Pick<ChannelManager, 'ofPeer' | 'get'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly clock: Clock;
  /** Returns whether something other than a Lightning channel needs the connection to a peer. */
  readonly isNeeded: (nodeId: NodeId) => boolean;
  readonly disconnectPeer: (nodeId: NodeId, reason: string) => void;
  /** Makes one channel behave as if disconnected, while the connection to its peer stays open. */
  readonly takeOffline: (channelIndex: number) => void;
}

interface BackoffState {
  readonly nodeId: NodeId;
  /** The number of consecutive connections on which the channel requested a disconnect. */
  count: number;
  hasAskedOnThisConnection: boolean;
  connectedSinceMs: number;
  cancelDisconnect: (() => void) | undefined;
  cancelRecovery: (() => void) | undefined;
}

/**
 * Rate-limits the disconnects that one channel can cause. A channel requests a disconnect after a warning or a response
 * timeout (BOLT 1, "The error and warning Messages"). If the same error occurred on every connection, the constant
 * disconnects would keep all channels with that peer offline. We therefore delay repeated disconnects with a backoff,
 * and in the meantime take only the affected channel offline.
 *
 * The channel's statechart is `offline` as soon as it requests the disconnect. While offline, the channel ignores the
 * peer's messages, but still force closes if an HTLC reaches its deadline. The timers are in this class because the
 * statechart has no clock.
 */
export class DisconnectBackoff {
  readonly #options: DisconnectBackoffOptions;
  readonly #states = new Map<number, BackoffState>();

  constructor(options: DisconnectBackoffOptions) {
    this.#options = options;
  }

  /**
   * Disconnects the channel's peer, either now or after a backoff. Call this after committing the turn in which the
   * channel requested the disconnect.
   */
  request(channel: LiveChannel, reason: string): void {
    const { clock, disconnectPeer, takeOffline } = this.#options;
    const { index, nodeId } = channel;
    const isShared = this.#isShared(channel);
    if (isOver(channel)) {
      // This channel has failed or closed, so disconnect only if nothing else needs the connection. After data loss we
      // disconnect regardless, because we need a new connection to ask the peer to force close.
      if (!isShared || channel.lifecycle === 'fallenBehind') disconnectPeer(nodeId, reason);
      return;
    }
    const state = this.#note(channel, reason);
    if (state.cancelDisconnect !== undefined) return;
    const waitMs = isShared ? state.connectedSinceMs + minConnectionMs(state.count) - clock.now() : 0;
    if (waitMs <= 0) return disconnectPeer(nodeId, reason);
    state.cancelDisconnect = clock.setTimer(waitMs, () => disconnectPeer(nodeId, reason));
    if (channel.value.connection !== 'offline') takeOffline(index);
  }

  /** Call this when a connection begins or ends. */
  peerChanged(nodeId: NodeId): void {
    for (const state of this.#states.values()) {
      if (state.nodeId !== nodeId) continue;
      cancelTimers(state);
      state.hasAskedOnThisConnection = false;
      state.connectedSinceMs = this.#options.clock.now();
    }
  }

  /**
   * If the channel is back online, starts the timer that will reset its backoff. If the channel has failed or closed,
   * clears the backoff now. Call this for each channel that a turn touched, once the turn is on disk.
   */
  changed(channel: LiveChannel): void {
    const state = this.#states.get(channel.index);
    if (state === undefined) return;
    if (isOver(channel)) this.#forget(channel.index, state);
    else if (isOnline(channel) && state.cancelRecovery === undefined) this.#awaitRecovery(channel, state);
  }

  #isShared({ index, nodeId }: LiveChannel): boolean {
    const { channels, isNeeded } = this.#options;
    return isNeeded(nodeId) || channels.ofPeer(nodeId).some((other) => other.index !== index && !isOver(other));
  }

  #note(channel: LiveChannel, reason: string): BackoffState {
    const { alarms, clock } = this.#options;
    const { index, nodeId } = channel;
    const state = this.#states.get(index) ?? {
      nodeId,
      count: 0,
      hasAskedOnThisConnection: false,
      connectedSinceMs: clock.now(),
      cancelDisconnect: undefined,
      cancelRecovery: undefined,
    };
    this.#states.set(index, state);
    if (state.hasAskedOnThisConnection) return state;
    cancelTimers(state);
    state.hasAskedOnThisConnection = true;
    state.count += 1;
    if (state.count > IMMEDIATE_DISCONNECTS) {
      const name = nameOf(channel);
      alarms.raise('channel_stalled', String(index), {
        message: `channel ${name} cannot carry payments, since it had an error on each of the last ${state.count} connections to its peer: ${reason}`,
        advice: `ask the peer's operator to fix the error, or force close the channel with \`runnel close ${name} --force\`; the node tries again at least once an hour`,
        channelIndex: index,
      });
    }
    return state;
  }

  /**
   * Sets a timer that resets the backoff after `RECOVERY_MS`. If either of the following is true when the timer fires,
   * we instead keep the backoff and restart the timer:
   * - The channel is quiescent.
   * - The channel has been waiting for the same response from the peer ever since the timer was set.
   */
  #awaitRecovery(channel: LiveChannel, state: BackoffState): void {
    const before = awaitedBy(channel);
    state.cancelRecovery = this.#options.clock.setTimer(RECOVERY_MS, () => {
      state.cancelRecovery = undefined;
      const now = this.#options.channels.get(channel.index);
      if (now === undefined || !isOnline(now)) return;
      const awaited = awaitedBy(now);
      const isWaiting = promptAnswers.some((name) => awaited[name] !== undefined && awaited[name] === before[name]);
      if (isWaiting || now.isPaused) this.#awaitRecovery(now, state);
      else this.#forget(now.index, state);
    });
  }

  #forget(channelIndex: number, state: BackoffState): void {
    cancelTimers(state);
    this.#states.delete(channelIndex);
    this.#options.alarms.clear('channel_stalled', String(channelIndex));
  }
}

const minConnectionMs = (count: number): number =>
  count <= IMMEDIATE_DISCONNECTS ? 0 : backoff(INITIAL_BACKOFF_MS, MAX_BACKOFF_MS, count - IMMEDIATE_DISCONNECTS - 1);

const isOnline = ({ value }: LiveChannel): boolean => value.connection === 'online';

/** Whether the channel has failed or closed, and so no longer needs its peer. */
const isOver = ({ isEnded, value, data }: LiveChannel): boolean =>
  isEnded || value.connection === 'refusing' || data.fundingSpend !== undefined;

const awaitedBy = ({ value, data, htlcs }: LiveChannel): ReturnType<typeof awaitedAnswers> =>
  awaitedAnswers(value, data, htlcs.size > 0);

function cancelTimers(state: BackoffState): void {
  state.cancelDisconnect?.();
  state.cancelRecovery?.();
  state.cancelDisconnect = undefined;
  state.cancelRecovery = undefined;
}
