import type { LiveChannel } from '../channels/live-channel.ts';
import type { Session } from './lnd/session-store.ts';
import type { TowerCheck } from './tower-store.ts';

/**
 * Whether the channel has suffered data loss. After data loss, we do not know the channel's latest states, so we can
 * neither send them to a tower nor verify that a tower has them.
 */
export const hasLostState = ({ data }: LiveChannel): boolean =>
  data.isRecovered || data.failure?.code === 'fallen_behind';

export interface LinkStatus {
  /**
   * The state is `connecting` only until the first connection attempt succeeds or fails. `covering` means that the
   * tower accepts our updates, and `away` means that it is unreachable.
   */
  readonly state: 'connecting' | 'covering' | 'away' | 'refused';
  /** Why the tower is offline or rejects us. The text is printed after the tower's name and a colon. */
  readonly problem: string | undefined;
  /**
   * The time at which the tower last confirmed that it is up to date. Undefined if it has not done so since our node
   * started.
   */
  readonly coveredAtMs: number | undefined;
  /**
   * Describes how far a connected tower is behind, in revoked states or in blocks. Undefined if the tower is up to date
   * or only slightly behind.
   */
  readonly lag: string | undefined;
}

/**
 * Counts the revoked states that a third-party tower is missing for our open channels. These gaps are permanent,
 * because we cannot reconstruct old states.
 */
export interface TowerGaps {
  /**
   * `earlierStates` is the number of commitments that were revoked before the tower was added. `earlierChannels` is the
   * number of channels with such commitments.
   */
  readonly earlierStates: number;
  readonly earlierChannels: number;
  /**
   * The number of channels for which the tower is missing states, for example because the tower lost data. Only states
   * that were revoked after the tower was added are considered here.
   */
  readonly lostChannels: number;
}

/** A watchtower client. It sends one tower the data needed to punish breaches, in that tower's protocol. */
export interface TowerClient {
  readonly status: LinkStatus;
  /**
   * The revoked states that the tower is permanently missing. Undefined for our own tower, because we can send that
   * tower all revocation secrets at any time.
   */
  readonly gaps?: TowerGaps;
  /** Only a third-party tower has sessions. */
  sessions?(): Session[];
  /**
   * Whether the tower could punish every commitment that the peer has revoked in this channel. A state counts as
   * covered even if its upload is still in progress.
   */
  covers(channel: LiveChannel): boolean;
  /** Must be called after a change to the channel has been committed to disk. */
  changed(channel: LiveChannel): void;
  /**
   * Must be called after revoked states have been added to the on-disk upload queue for `feeratePerKw`. Only clients of
   * third-party towers implement this method.
   */
  queued?(feeratePerKw: number): void;
  /**
   * Connects now if there is no connection. Resolves when the tower has accepted this node, or the attempt has failed.
   */
  reach(): Promise<void>;
  /** Checks the tower now, and stores the result if the tower was reachable. Never rejects. */
  check(): Promise<TowerCheck>;
  /** Sends the remaining updates if the tower is connected, and disconnects. */
  stop(): Promise<void>;
  /** Asks the tower to delete all our data, and disconnects. Returns false if the tower was unreachable. */
  leave(): Promise<boolean>;
}
