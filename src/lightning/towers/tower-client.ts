import type { LiveChannel } from '../channels/live-channel.ts';
import type { TowerCheck } from './tower-store.ts';

/**
 * Whether the channel has suffered data loss. We can then neither send its latest states to a tower, nor verify that a
 * tower has them.
 */
export const hasLostState = ({ data }: LiveChannel): boolean =>
  data.isRecovered || data.failure?.code === 'fallen_behind';

export interface LinkStatus {
  /** `connecting` lasts only until the first attempt has an outcome. */
  readonly state: 'connecting' | 'covering' | 'away' | 'refused';
  /** Why the tower is offline or rejects us. It is printed after the tower's name and a colon. */
  readonly problem: string | undefined;
  /** When the tower last confirmed that it is up to date. Undefined if it has not done so since startup. */
  readonly coveredAtMs: number | undefined;
  /** Describes the states or blocks that a connected tower lacks. Undefined if the tower is only briefly behind. */
  readonly lag: string | undefined;
}

/** The revoked states of open channels that a third-party tower will never have, since we cannot reconstruct them. */
export interface TowerGaps {
  /** The number of commitments that were revoked before the tower was added, and the number of channels affected. */
  readonly earlierStates: number;
  readonly earlierChannels: number;
  /** The number of channels for which the tower lacks later states, for example after it lost data. */
  readonly lostChannels: number;
}

/** A watchtower client. It sends one tower the data needed to punish breaches, in that tower's protocol. */
export interface TowerClient {
  readonly status: LinkStatus;
  /** Undefined for the owner's tower, which can catch up on all states at any time. */
  readonly gaps?: TowerGaps;
  /** Whether the tower could punish every revoked commitment of the peer, apart from those still being sent. */
  covers(channel: LiveChannel): boolean;
  /** Must be called when a turn that changed the channel is on disk. */
  changed(channel: LiveChannel): void;
  /** Must be called when revoked states of this feerate have been queued on disk. Only third-party towers need this. */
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
