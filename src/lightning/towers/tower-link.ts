import type { LiveChannel } from '../channels/live-channel.ts';
import type { TowerCheck } from './tower-store.ts';

/**
 * Whether the node has lost the latest states of a channel. It can give a tower none of them, and cannot tell whether a
 * tower had them all.
 */
export const hasLostState = ({ data }: LiveChannel): boolean =>
  data.isRecovered || data.failure?.code === 'fallen_behind';

export interface LinkStatus {
  /** `connecting` lasts only until the first attempt has an outcome. */
  readonly state: 'connecting' | 'covering' | 'away' | 'refused';
  /** Says why the tower is away or refuses, in words that follow its name and a colon. */
  readonly problem: string | undefined;
  /** The tower last confirmed that it has everything at this time. Undefined if it has not since the node's start. */
  readonly coveredAtMs: number | undefined;
  /** Says what a tower that is reached lacks: states or blocks. Undefined if it is only a moment behind. */
  readonly lag: string | undefined;
}

/** A tower of somebody else will never have some states of the open channels, since the node cannot make them again. */
export interface TowerGaps {
  /** The peers had revoked so many commitments, in so many channels, when the tower was added. */
  readonly earlierStates: number;
  readonly earlierChannels: number;
  /** The tower lacks later states of so many channels, as after a loss. */
  readonly lostChannels: number;
}

/** Keeps one tower supplied with what it needs to punish the node's peers, by the protocol that the tower speaks. */
export interface TowerLink {
  readonly status: LinkStatus;
  /** Undefined for a tower of the owner, which can be given every state at any time. */
  readonly gaps?: TowerGaps;
  /** Whether the tower could punish every commitment that the peer has revoked, but for those of the last moment. */
  covers(channel: LiveChannel): boolean;
  /** Must be called when a turn that changed the channel is on disk. */
  changed(channel: LiveChannel): void;
  /** Must be called when revoked states of this feerate have been queued on disk. A tower of the owner needs none. */
  queued?(feeratePerKw: number): void;
  /** Connects now if there is no connection. Resolves when the tower has taken this node, or the attempt has failed. */
  reach(): Promise<void>;
  /** Checks the tower now. A check that reached the tower is stored too. Never rejects. */
  check(): Promise<TowerCheck>;
  /** Sends what is left if the tower is reached, and hangs up. */
  stop(): Promise<void>;
  /** Asks the tower to delete all that it has of this node, and hangs up. Returns false if the tower was not reached. */
  leave(): Promise<boolean>;
}
